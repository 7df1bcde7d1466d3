"""The plots: bars of throughput, and percentiles of latency."""
import math
from html import escape
from statistics import median

from groups import BARE, OURS, TWIN
from tables import BEHIND, Samples, Table, short

WIDTH, MARGIN, LEFT, RIGHT = 820, 20, 270, 730
BAR, GAP, CURVES = 13, 12, 240  # heights
COLORS = {OURS: "#0072b2", "etcd": "#e69f00"}  # safe for color blindness
CURVE_COLORS = {**COLORS, TWIN: "#56b4e9", BARE: "#555"}
PERCENTS = (50, 90, 99, 99.9)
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

    def line(self, color: str, *points: tuple[float, float], width: float = 1.3) -> None:
        joined = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
        self.parts.append(f'<polyline points="{joined}" fill="none" stroke="{color}" stroke-width="{width}"/>')

    def heading(self, title: str, note: str) -> None:
        self.text(MARGIN, self.y + 26, title, size=16)
        self.text(MARGIN, self.y + 44, note)
        self.y += 60


def draw_legend(drawing: Drawing) -> None:
    for index, (system, color) in enumerate(COLORS.items()):
        drawing.bar(RIGHT - 140 + 110 * index, 16, 20, color)
        drawing.text(RIGHT - 114 + 110 * index, 26, system)


def draw_bars(drawing: Drawing, samples: Samples) -> None:
    draw_legend(drawing)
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


def find_curve(samples: Samples, row: str, system: str) -> list[tuple[float, float]]:
    """Percents and milliseconds, or nothing if the system fell behind in a turn."""
    if math.inf in samples[f"{row}.p50_ms"].get(system, []):
        return []
    return sorted((float(figure.removeprefix(f"{row}.at_")), median(values[system]))
                  for figure, values in samples.items() if figure.startswith(f"{row}.at_") and system in values)


def draw_percentiles(drawing: Drawing, table: Table, samples: Samples) -> None:
    drawing.heading(table.title, "Percentiles of a put's latency: the median of the turns. Both axes are logarithmic.")
    curves = {system: find_curve(samples, table.groups, system) for system in CURVE_COLORS}
    times = [ms for curve in curves.values() for _, ms in curve] or [1]
    low, high = math.floor(math.log10(min(times))), math.floor(math.log10(max(times))) + 1
    left, right, bottom = 90, WIDTH - 190, drawing.y + CURVES

    def place(percent: float, ms: float) -> tuple[float, float]:
        share = math.log((100 - percent) / (100 - PERCENTS[0]), (100 - PERCENTS[-1]) / (100 - PERCENTS[0]))
        return left + (right - left) * share, bottom - CURVES * (math.log10(ms) - low) / (high - low)

    for ms in (step * 10.0 ** decade for decade in range(low, high + 1) for step in (1, 3)[:1 + (decade < high)]):
        drawing.line("#ddd", place(PERCENTS[0], ms), place(PERCENTS[-1], ms))
        drawing.text(left - 8, place(PERCENTS[0], ms)[1] + 4, f"{short(ms)} ms", "end")
    for percent in PERCENTS:
        drawing.line("#ddd", place(percent, 10.0 ** low), place(percent, 10.0 ** high))
        drawing.text(place(percent, 1)[0], bottom + 18, f"p{percent:g}", "middle")
    for system, curve in reversed(curves.items()):  # ours on top
        if curve:
            drawing.line(CURVE_COLORS[system], *(place(*point) for point in curve), width=2)
    for index, (system, curve) in enumerate(curves.items()):
        drawing.bar(right + 24, drawing.y + 22 * index, 20, CURVE_COLORS[system])
        drawing.text(right + 50, drawing.y + 22 * index + 10, system if curve else f"{system} {BEHIND}")
    drawing.y = bottom + 30


def draw(table: Table, samples: Samples) -> str:
    """The plot has its own background, so that it is readable on light and dark pages."""
    drawing = Drawing()
    if table.groups == "etcd":
        draw_bars(drawing, samples)
    else:
        draw_percentiles(drawing, table, samples)
    height = round(drawing.y + 8)
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
                      f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" fill="#222">',
                      '<rect width="100%" height="100%" rx="8" fill="#fff"/>', *drawing.parts, "</svg>\n"])
