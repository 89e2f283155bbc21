"""Finds the tests that are new or have changed since a commit."""

from __future__ import annotations

import ast
import posixpath
from collections.abc import Iterable

from tests.ci.git import git
from tests.ci.inputs import Inputs
from tests.harness.runner import Case
from tests.harness.scheduler import Mode

SHARED_FOLDERS = ("tests/harness/", "tests/support/")  # Nearly every test uses them.
OTHER_STATEMENTS = ""  # in place of a name, for those that define none


def _definitions(text: str) -> dict[str, list[ast.stmt]]:
    """The statements of a module, by the name that they define. Imports are left out."""
    found: dict[str, list[ast.stmt]] = {}
    for statement in ast.parse(text).body:
        match statement:
            case ast.Import() | ast.ImportFrom() | ast.Expr(value=ast.Constant()):
                names = []
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
                names = [name]
            case ast.Assign() | ast.AnnAssign():
                names = [node.id for node in ast.walk(statement) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)]
            case _:
                names = [OTHER_STATEMENTS]
        for name in names:
            found.setdefault(name, []).append(statement)
    return found


def is_function_changed(name: str, old_text: str, new_text: str) -> bool:
    """Or anything of its module that it uses. For a function that the module generates, every change counts."""
    old, new = _definitions(old_text), _definitions(new_text)
    used: set[str] = set()
    waiting = {name, OTHER_STATEMENTS} & set(new) if name in new else set(new)
    while waiting:
        used.add(each := waiting.pop())
        names = {node.id for statement in new[each] for node in ast.walk(statement) if isinstance(node, ast.Name)}
        waiting |= (names & set(new)) - used
    return any(list(map(ast.dump, new[each])) != list(map(ast.dump, old.get(each, []))) for each in used)


class Changes:
    """Since the current branch has left `revision`, with the uncommitted ones."""

    def __init__(self, inputs: Inputs, revision: str) -> None:
        base = git(inputs.top, "merge-base", revision, "HEAD")
        if base is None:
            raise ValueError(f"{revision} is not in the history of this clone")
        listed = (git(inputs.top, *words) or "" for words in (("diff", "-z", "--name-only", base), ("ls-files", "-z", "-o", "--exclude-standard")))
        self.inputs, self.base = inputs, base
        self.files = {file for text in listed for file in text.split("\0")} & inputs.files

    def _has_own_change(self, files: Iterable[str]) -> bool:
        return any(not file.startswith(SHARED_FOLDERS) and not file.endswith(".md") for file in self.files.intersection(files))

    def unit_tests(self) -> list[str]:
        """The programs whose source or fixtures have changed."""
        sources = (file for file in self.inputs.files if file.startswith("tests/unit/") and file.endswith("_test.c"))
        return sorted(source for source in sources if self._has_own_change(self.inputs.of([source], is_exact=True)))

    def has_scenario(self, case: Case) -> bool:
        """Its function has changed, or another file of its folder that it uses, such as its fixtures."""
        file, function = case.sources[0], case.name.partition(".")[2].partition("[")[0]
        if self._has_own_change(each for each in self.inputs.of([file]) - {file} if posixpath.dirname(each) == posixpath.dirname(file)):
            return True
        if file not in self.files:
            return False
        return is_function_changed(function, git(self.inputs.top, "show", f"{self.base}:{file}") or "", (self.inputs.top / file).read_text())

    def has_suite(self, case: Case) -> bool:
        """Its program has changed, or a file of that folder that it uses. Suites that only compute always give the same result."""
        programs = {file for file in self.inputs.named_by(case.sources[:1]) if file.endswith((".py", ".sh"))}
        folders = tuple(posixpath.dirname(program) + "/" for program in programs)
        own = (file for file in self.inputs.of(programs) if file.startswith(folders))
        return case.mode != Mode.BACKGROUND and (bool(programs & self.files) or self._has_own_change(own))
