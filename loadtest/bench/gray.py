"""Runs the trials of gray failures side by side, and saves each, so that the table can be measured in pieces."""
import hashlib
import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Optional

from clusters import OUT, Failure

SCRIPT = Path(__file__).with_name("gray_trial.py")
FOLDER = OUT / "gray"
LAG_MAX_S = 0.5  # of the client's own timer; beyond it, the machine may have caused a gap


@dataclass(frozen=True)
class Plan:
    faults: list[str]
    stores: list[str]
    jobs: int
    is_resumed: bool  # saved trials are not repeated


@dataclass(frozen=True)
class Trial:
    fault: str
    store: str
    number: int

    def __str__(self) -> str:
        return f"{self.fault}, {self.store}, run {self.number + 1}"

    def path(self, suffix: str) -> Path:
        return FOLDER / f"{self.fault}.{self.store}.{self.number + 1}.{suffix}"


class Store:
    def __init__(self, *command: object) -> None:
        self.command = list(map(str, command))
        if (program := shutil.which(self.command[0])) is None:
            raise Failure(f"{self.command[0]} is missing")
        self.digest = hashlib.sha256(Path(program).read_bytes()).hexdigest()

    def read(self, trial: Trial) -> Optional[dict[str, float]]:
        """The saved figures, unless they are those of another build."""
        saved = json.loads(trial.path("json").read_text()) if trial.path("json").exists() else {}
        return saved["figures"] if saved.get("digest") == self.digest else None

    def measure(self, trial: Trial) -> Optional[str]:
        """Saves the figures, or returns why there are none."""
        trial.path("log").unlink(missing_ok=True)
        done = subprocess.run([SCRIPT, trial.fault, trial.path("log"), *self.command], text=True, capture_output=True)
        print(f"  {trial}: {(done.stdout or done.stderr).strip()}", file=sys.stderr)
        if done.returncode != 0:
            return f"{trial}: {done.stderr.strip()[-1000:]}; see {trial.path('log')}"
        figures = json.loads(done.stdout)
        if figures["lag_s"] > LAG_MAX_S and not figures["lost_writes"]:
            return (f"{trial}: the machine held up the client for {figures['lag_s']:.1f} s. "
                    "Repeat it with GRAY_RESUME=1, and perhaps fewer GRAY_JOBS")
        trial.path("json").write_text(json.dumps({"digest": self.digest, "figures": figures}))
        return None


def measure_trials(plan: Plan, stores: dict[str, Store], runs: int) -> list[str]:
    """Returns the problems. The stores take turns, so that they run under the same background load."""
    FOLDER.mkdir(exist_ok=True)
    trials = [Trial(fault, store, number) for number in range(runs) for fault in plan.faults for store in plan.stores]
    if not plan.is_resumed:
        for trial in trials:
            trial.path("json").unlink(missing_ok=True)
    due = [trial for trial in trials if stores[trial.store].read(trial) is None]
    print(f"  {len(due)} trials, {plan.jobs} at a time", file=sys.stderr)
    with ThreadPoolExecutor(plan.jobs) as pool:  # after a signal, map() drops the trials that have not begun
        return [problem for problem in pool.map(lambda trial: stores[trial.store].measure(trial), due) if problem]
