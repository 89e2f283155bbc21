"""Finds tests that no run would execute: scripts that nothing calls, and tests that their runner would not find."""

from __future__ import annotations

import ast
import fnmatch
import re
from collections import Counter
from collections.abc import Iterable, Iterator

from tests.ci.inputs import Inputs

# By these patterns the Makefile, tests/lint/run.sh and tests/fuzz/run.sh find their programs.
DISCOVERED = ("tests/unit/*_test.c", "tests/lint/check_*.sh", "tests/fuzz/fuzz_*.c")
HAS_C_TESTS = re.compile(r"cmocka_run_group_tests|LLVMFuzzerTestOneInput")


def _matches(file: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatch(file, pattern) for pattern in patterns)


def files(inputs: Inputs, sources: Iterable[str]) -> list[str]:
    """`sources` are the commands and files of all scheduled tests. Clients are no tests."""
    tests = sorted(file for file in inputs.files if file.startswith("tests/") and "/clients/" not in file)
    reached = inputs.of([*sources, *(file for file in tests if _matches(file, DISCOVERED))], is_exact=True)
    scripts = [file for file in tests if file.endswith((".py", ".sh", ".list")) and not file.endswith("/__init__.py")]
    programs = [file for file in tests if file.endswith(".c") and HAS_C_TESTS.search((inputs.top / file).read_text())]
    return [file for file in (*scripts, *programs) if file not in reached]


def functions(inputs: Inputs, scenario_files: Iterable[str]) -> Iterator[str]:
    """Those without a decorator that nothing mentions, such as a scenario that has lost its decorator."""
    texts = {file: (inputs.top / file).read_text() for file in inputs.files if file.startswith("tests/") and file.endswith(".py")}
    mentions = Counter(word for text in texts.values() for word in re.findall(r"\w+", text))
    for file in sorted(set(scenario_files)):
        for node in ast.parse(texts[file]).body:
            if isinstance(node, ast.FunctionDef) and not node.decorator_list and mentions[node.name] == 1:
                yield f"{file}: {node.name}"
