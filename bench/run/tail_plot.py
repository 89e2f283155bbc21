"""Draws the latency of acknowledgements over time, with one panel for each event and one logarithmic axis for all."""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence

import tail_report
from chart import INK, KAFKA, text
from tail_events import ROWS
from tail_measure import STEP_S, Run

WIDTH, LEFT, TOP, COLUMNS = 780, 62, 76, 3
PANEL_WIDTH, PANEL_HEIGHT, COLUMN_GAP, ROW_GAP = 220, 130, 20, 52
COLORS, KAFKA_COLORS, GRID = ("#1f5fd0", "#8a93a3", "#0a7a3d", "#8e44ad"), (KAFKA, "#e0a030"), "#dde1e8"
SMALL = 'font-size="11"'


def _median_run(runs: Sequence[Run]) -> Run:
    """Of two, the one with the higher p99."""
    return sorted(runs, key=lambda run: run.ack["p99"])[len(runs) // 2]


def _y(ms: float, powers: range) -> float:
    return PANEL_HEIGHT * (powers[-1] - math.log10(ms)) / (len(powers) - 1)


def _panel(runs: Sequence[Run], colors: dict[str, str], powers: range) -> list[str]:
    first_s, last_s = min(run.timeline[0][0] for run in runs), max(run.timeline[-1][0] for run in runs) + STEP_S

    def x(seconds: float) -> float:
        return PANEL_WIDTH * (seconds - first_s) / (last_s - first_s)

    parts = [text(0, -8, ROWS[runs[0].row].title, 'font-size="12"'), f'<rect width="{max(0, x(0)):.1f}" height="{PANEL_HEIGHT}" fill="#f1f3f6"/>']
    parts += [f'<path d="M0 {_y(10**power, powers):.1f}h{PANEL_WIDTH}" stroke="{GRID}"/>' for power in powers]
    step = next(step * 10**power for power in itertools.count() for step in (1, 2, 5) if last_s < 5 * step * 10**power)
    parts += [text(x(mark), PANEL_HEIGHT + 15, f"{mark} s", f'{SMALL} text-anchor="middle"') for mark in range(0, math.ceil(last_s), step)]
    for run in reversed(runs):
        points = " ".join(f"{x(seconds + STEP_S / 2):.1f},{_y(ms, powers):.0f}" for seconds, ms in run.timeline)
        dashes = "" if run.is_warm else ' stroke-dasharray="3 2"'
        parts.append(f'<polyline points="{points}" fill="none" stroke="{colors[run.program]}" stroke-width="1.4" stroke-linejoin="round"{dashes}/>')
    return parts


def _legend(runs: Sequence[Run], colors: dict[str, str]) -> list[str]:
    parts = [text(16, 26, f"The slowest acknowledgement in each {STEP_S * 1000:.0f} ms, with acks=all", 'font-size="16" font-weight="bold"'),
             text(16, 45, f"The event begins at 0 s. The drive is a model ({runs[0].setup.drive})."
                  + ("" if all(run.is_warm for run in runs) else " A dashed line is a JVM that was not warm."), 'font-size="12"')]
    x = 16
    for program, color in colors.items():
        parts += [f'<path d="M{x} 62h18" stroke="{color}" stroke-width="3"/>', text(x + 23, 66, program)]
        x += 45 + 7 * len(program)
    return parts


def draw(runs: Sequence[Run]) -> str:
    """The runs have one setup."""
    ours, kafkas = itertools.cycle(COLORS), itertools.cycle(KAFKA_COLORS)
    colors = {program: next(kafkas if "kafka" in program.lower() else ours) for program in tail_report.programs_of(runs)}
    panels = [[_median_run(chosen) for program in colors if (chosen := tail_report.select(runs, program, row))]
              for row in ROWS if any(run.row == row for run in runs)]
    exponents = [math.log10(ms) for panel in panels for run in panel for _, ms in run.timeline]
    powers = range(math.floor(min(exponents)), math.floor(max(exponents)) + 2)
    parts = _legend(runs, colors)
    for number, panel in enumerate(panels):
        line, column = divmod(number, COLUMNS)
        parts += [f'<g transform="translate({LEFT + column * (PANEL_WIDTH + COLUMN_GAP)} {TOP + 26 + line * (PANEL_HEIGHT + ROW_GAP)})">',
                  *_panel(panel, colors, powers)]
        for ms in (10**power for power in powers if column == 0):
            parts.append(text(-6, _y(ms, powers) + 4, f"{ms:g} ms" if ms < 1000 else f"{ms / 1000:g} s", f'{SMALL} text-anchor="end"'))
        parts.append("</g>")
    height = TOP + math.ceil(len(panels) / COLUMNS) * (PANEL_HEIGHT + ROW_GAP)
    size = f'width="{WIDTH}" height="{height}"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" '
                      f'font-size="13" fill="{INK}">', f'<rect {size} fill="white"/>', *parts, "</svg>\n"])
