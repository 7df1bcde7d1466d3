"""The plots: bars of throughput, and the slowest request of each interval of the stall runs."""
import math
from html import escape
from statistics import median

from groups import OURS
from tables import Samples, short

WIDTH, MARGIN, LEFT, RIGHT = 820, 20, 270, 730
BAR, GAP, TIMELINE = 13, 12, 180  # heights
COLORS = {OURS: "#0072b2", "etcd": "#e69f00"}  # safe for color blindness
BARS = {"grpc_put_64": "put over gRPC, 64 in flight",
        "grpc_put": "put over gRPC, 1,024 in flight", "grpc_get": "get over gRPC, 1,024 in flight",
        "json_put": "put over JSON, 64 connections"}


class Drawing:
    """An SVG drawing. Each new part is added below the previous one."""

    def __init__(self) -> None:
        self.parts: list[str] = []
        self.y = 0.0

    def text(self, x: float, y: float, words: str, anchor: str = "start", size: int = 12) -> None:
        self.parts.append(f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" font-size="{size}">'
                          f'{escape(words)}</text>')

    def bar(self, x: float, y: float, width: float, color: str) -> None:
        self.parts.append(f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="{BAR - 2}" fill="{color}"/>')

    def line(self, color: str, *points: tuple[float, float]) -> None:
        joined = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
        self.parts.append(f'<polyline points="{joined}" fill="none" stroke="{color}" stroke-width="1.3"/>')

    def heading(self, title: str, note: str) -> None:
        self.text(MARGIN, self.y + 26, title, size=16)
        self.text(MARGIN, self.y + 44, note)
        self.y += 60


def draw_legend(drawing: Drawing) -> None:
    for index, (system, color) in enumerate(COLORS.items()):
        drawing.bar(RIGHT - 140 + 110 * index, 16, 20, color)
        drawing.text(RIGHT - 114 + 110 * index, 26, system)


def draw_bars(drawing: Drawing, samples: Samples) -> None:
    drawing.heading("Operations per second", "Medians and ranges. Each row has its own scale.")
    for row, label in BARS.items():
        rates = samples.get(f"{row}.rate")
        if not rates:
            continue
        scale = (RIGHT - LEFT) / max(max(rates[system]) for system in COLORS)
        drawing.text(LEFT - 10, drawing.y + BAR * len(COLORS) / 2 + 3, label, "end")
        for system in COLORS:
            values, middle = rates[system], drawing.y + BAR / 2 - 1
            drawing.bar(LEFT, drawing.y, median(values) * scale, COLORS[system])
            drawing.line("#222", (LEFT + min(values) * scale, middle), (LEFT + max(values) * scale, middle))
            drawing.text(LEFT + max(values) * scale + 6, middle + 4, short(median(values)), size=11)
            drawing.y += BAR
        drawing.y += GAP


def draw_timeline(drawing: Drawing, samples: Samples) -> None:
    seconds, longest = samples["timeline.second"], samples["timeline.longest_ms"]
    rates = " and ".join(f"{system} at {short(rate[0])}/s" for system, rate in samples["stall.rate"].items())
    drawing.heading("Slowest put of each interval, at half load", f"Timed from when each was due, with {rates}.")
    left, right, bottom = 90, WIDTH - 2 * MARGIN, drawing.y + TIMELINE
    end = max(each[-1] + each[0] for each in seconds.values())  # the times are the middles of the intervals
    decades = max(1, math.ceil(math.log10(max(map(max, longest.values())))))

    def place(second: float, ms: float) -> tuple[float, float]:
        return left + (right - left) * second / end, bottom - TIMELINE * math.log10(max(ms, 1)) / decades

    for ms in (10 ** decade for decade in range(decades + 1)):
        drawing.line("#ddd", place(0, ms), place(end, ms))
        drawing.text(left - 8, place(0, ms)[1] + 4, f"{ms:,} ms", "end")
    for second in (end * step / 5 for step in range(6)):
        drawing.text(place(second, 1)[0], bottom + 18, f"{short(second)} s", "middle")
    for system in seconds:  # an interval without a response has no latency
        drawing.line(COLORS[system], *(place(at, ms) for at, ms in zip(seconds[system], longest[system]) if ms > 0))
    drawing.y = bottom + 30


def draw(name: str, samples: Samples) -> str:
    """The plot has its own background, so that it is readable on light and dark pages."""
    drawing = Drawing()
    draw_legend(drawing)
    {"etcd.svg": draw_bars, "stalls.svg": draw_timeline}[name](drawing, samples)
    height = round(drawing.y + 8)
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
                      f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" fill="#222">',
                      '<rect width="100%" height="100%" rx="8" fill="#fff"/>', *drawing.parts, "</svg>\n"])
