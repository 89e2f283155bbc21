"""Runs git."""

from __future__ import annotations

import subprocess
from pathlib import Path


def git(top: Path, *words: str) -> str | None:
    """Its output, or None if it fails."""
    done = subprocess.run(["git", *words], cwd=top, capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else None
