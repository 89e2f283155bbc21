"""A small git repository, for the tests of this folder."""

from __future__ import annotations

import contextlib
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path

from tests.ci.git import git
from tests.harness.runner import Case, Tier
from tests.harness.scheduler import Mode


def write(top: Path, files: Mapping[str, str]) -> None:
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)


@contextlib.contextmanager
def repository(files: Mapping[str, str]) -> Iterator[Path]:
    """The files are committed to the branch main."""
    with tempfile.TemporaryDirectory() as folder:
        write(top := Path(folder), files)
        identity = ("-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false")
        for words in (("init", "--initial-branch=main"), ("add", "."), (*identity, "commit", "-m", "Begin")):
            assert git(top, *words) is not None, words
        yield top


def case(name: str, source: str, tier: Tier = Tier.PRODUCT, mode: Mode = Mode.SHARED) -> Case:
    return Case(name, tier, (), 1, list, "part", mode=mode, sources=(source,))
