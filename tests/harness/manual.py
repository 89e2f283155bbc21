"""Reads the manual, so that tests run what it says."""

from __future__ import annotations

import re

from tests.harness.nodes import TOP


def code_blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", (TOP / page).read_text(), re.M | re.S)


def code_block_with(page: str, language: str, text: str) -> str:
    """The only block that contains the text."""
    (block,) = (block for block in code_blocks(page, language) if text in block)
    return block


def printed(page: str, pattern: str) -> str:
    """The only match, or its group."""
    (found,) = re.findall(pattern, (TOP / page).read_text(), re.M)
    return str(found)
