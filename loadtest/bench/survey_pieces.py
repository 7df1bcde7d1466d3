"""The saved samples of the survey, by which runs of a few rows each add up to the whole."""
import hashlib
import json
import shutil
from pathlib import Path
from typing import Iterable

from clusters import OUT

PATH = OUT / "survey-pieces.json"

Piece = dict[str, dict[str, list[float]]]  # the samples of one family of jobs: by figure, then by system


class Pieces(dict[str, Piece]):
    """By the name of the family's first job. Samples of other programs are dropped."""

    def __init__(self, programs: Iterable[object]) -> None:
        self.programs = [hashlib.sha256(Path(shutil.which(str(program)) or str(program)).read_bytes()).hexdigest()
                         for program in programs]
        saved = json.loads(PATH.read_text()) if PATH.exists() else {}
        if saved.get("programs") == self.programs:
            self.update(saved["pieces"])

    def save(self) -> None:
        (new := PATH.with_suffix(".new")).write_text(json.dumps({"programs": self.programs, "pieces": self}))
        new.replace(PATH)
