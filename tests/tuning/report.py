#!/usr/bin/env python3
"""`ringmain tune report` on this machine, with short runs. usage: report.py BINARY"""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.tuning import machines
from tests.tuning.support import binary, check, run_tests, tune, wait_until


def a_report_measures_the_drive_and_each_number_of_shards(folder: Path) -> None:
    def report(*words: str) -> subprocess.Popen[str]:
        return subprocess.Popen([binary, "tune", "report", *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                preexec_fn=lambda: os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2]))

    scratch, quick = folder / "scratch", ("--rounds", "1", "--seconds", "1", "--shards", "2")
    scratch.mkdir()
    (folder / "meta.properties").touch()
    for words, message in (((), "needs --data"), (("--data", str(folder)), "is a broker's log directory"),
                           (("--data", str(folder / "absent")), "Cannot use"), (("--data", str(scratch)) * 2, "is given twice")):
        with report(*words) as process:
            errors = process.communicate(timeout=600)[1]
        check(f"{words} is refused", process.returncode == 2 and message in errors, errors)
    for sign in ("limits", "data"):
        with report("--data", str(scratch), *quick) as process:
            wait_until((scratch / "ringmain-measure" / sign).exists)
            process.send_signal(signal.SIGINT)
            errors = process.communicate(timeout=600)[1]
        check("Ctrl-C leaves nothing behind", process.returncode == 1 and "interrupted" in errors and not any(scratch.iterdir()), errors)
    with report("--data", str(scratch), *quick) as process:
        text, errors = process.communicate(timeout=600)
    saved = {path.suffix: path.read_text() for path in scratch.iterdir()}
    if not check("only the report is left", process.returncode == 0 and saved.keys() == {".txt", ".json"} and saved[".txt"] in text, errors):
        return
    figures = json.loads(saved[".json"])
    drive, rows = figures["drives"][0], figures["broker"]
    check("each run is announced", re.findall(r"^\[(\d)/8, ", errors, re.M) == list("12345678"), errors)
    check("the drive has figures", 0 < drive["p50_us"] <= drive["p99_us"] and drive["bytes_per_s"] == figures["drives_bytes_per_s"] > 0, drive)
    check("each number of shards has its runs", [row["data_shards"] for row in rows] == [1, 2] and all(
        row[run]["p50_us"] <= row[run]["p99_us"] for row in rows for run in ("small_batches", "large_batches", "half_load")), rows)
    check("records were produced", any(row["small_batches"]["bytes_per_s"] > 0 for row in rows), rows)
    check("two CPUs are too few, and it says so", "With 1 shard, the benchmark " in text, text)
    share = 100 * rows[1]["small_batches"]["bytes_per_s"] / drive["bytes_per_s"]
    check("the text has them beside the drive's limit", re.search(rf"^ +2 +\d+ +{share:.0f}% ", text, re.M), text)


def a_report_keeps_to_the_cpus_of_its_caller(folder: Path) -> None:
    machine = machines.one_socket(folder)
    machine.put("/proc/1/status", "Cpus_allowed_list:\t0-15")
    machine.put("/proc/self/status", "Cpus_allowed_list:\t0-1")
    done = tune(machine, "report", "--data", "/data one", "--rounds", "1", "--seconds", "1")
    check("it measures one shard, and names the limit", "[5/5, " in done.stderr and "could use only the CPUs 0-1." in done.stdout, done)


if __name__ == "__main__":
    sys.exit(run_tests(__doc__, [], [a_report_measures_the_drive_and_each_number_of_shards, a_report_keeps_to_the_cpus_of_its_caller]))
