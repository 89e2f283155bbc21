"""Runs clang-tidy on the files that standard input names, except those that have passed with the same content and project headers."""

from __future__ import annotations

import functools
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.cache import CACHE, digest

FLAGS = ("-x", "c", "-std=gnu2x", "-D_GNU_SOURCE", '-DRINGMAIN_VERSION="lint"', "-I.")
PASSED = CACHE / "clang-tidy"
FILES_PER_PROCESS = 8


@functools.cache
def scan(file: str) -> tuple[str, list[str]]:
    """The digest of a file, and the project's files that it includes under any condition."""
    text = Path(file).read_text()
    names = re.findall(r'#\s*include\s*["<]([^">\n]+)', text)
    places = (os.path.normpath(os.path.join(folder, name)) for name in names for folder in (os.path.dirname(file), "."))
    return digest([file, text]), list(filter(os.path.isfile, places))


def marker_of(file: str, version: str) -> Path:
    inputs, waiting = {".clang-tidy"}, [file]
    while waiting:
        if (name := waiting.pop()) not in inputs:
            inputs.add(name)
            waiting += scan(name)[1]
    return PASSED / digest([file, version, *FLAGS, *(scan(name)[0] for name in sorted(inputs))])


def main() -> int:
    version = subprocess.check_output(["clang-tidy", "--version"], text=True)
    markers = {file: marker_of(file, version) for file in sys.stdin.read().splitlines()}
    changed = [file for file, marker in markers.items() if not marker.exists()]
    print(f"clang-tidy: {len(markers) - len(changed)} of {len(markers)} files have passed before", flush=True)
    PASSED.mkdir(parents=True, exist_ok=True)

    def check(files: list[str]) -> bool:
        if subprocess.run(["clang-tidy", "--quiet", *files, "--", *FLAGS], stderr=subprocess.DEVNULL).returncode != 0:
            return False
        for file in files:
            markers[file].touch()
        return True

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        verdicts = list(pool.map(check, (changed[i : i + FILES_PER_PROCESS] for i in range(0, len(changed), FILES_PER_PROCESS))))
    return int(not all(verdicts))


if __name__ == "__main__":
    sys.exit(main())
