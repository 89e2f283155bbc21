"""Finds the files that a test depends on, without running it.

They are the product's sources, and what the test's own file or command leads to: imports, includes, and paths in the code. A path with a
variable in it stands for all files that it can match, and a folder for all files below it. Comments and pages lead nowhere."""

from __future__ import annotations

import ast
import fnmatch
import hashlib
import posixpath
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

from tests.ci.git import git

PRODUCT = re.compile(r"Makefile|(core|io|net|replication|tuning/profiles)/.*|tuning/(\w+\.mk|revision\.sh)")
NO_INPUTS = {"tests/ci/run.py", "tests/harness/costs.txt"}  # They only choose and order the tests.
DISCOVERY = re.compile(r"\w*\*\.(py|list)")  # With such a pattern a runner finds all its tests, which do not depend on each other.
PATH = re.compile(r"[\w.*/-]+")
SHELL_VARIABLE = re.compile(r"\$\{[^}]*\}|\$\([^()]*\)|\$\w+|\{[^{}\s]*\}")


def _pattern_of(node: ast.expr) -> str:
    """The text of a string or of a path that is joined with `/`, with a wildcard for each part that is computed."""
    match node:
        case ast.Constant(value=str(text)):
            return text
        case ast.JoinedStr(values=parts):
            return "".join(map(_pattern_of, parts))
        case ast.BinOp(op=ast.Div()):
            return f"{_pattern_of(node.left)}/{_pattern_of(node.right)}"
    return "*"


def _python_texts(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.Expr(value=ast.Constant()):  # a docstring
            return
        case ast.Import(names=names):
            yield from (f"{name.name.replace('.', '/')}.py" for name in names)
        case ast.ImportFrom(module=str(module), names=names):
            yield from (f"{module.replace('.', '/')}{suffix}.py" for suffix in ("", "/__init__", *(f"/{name.name}" for name in names)))
        case ast.Constant() | ast.JoinedStr() | ast.BinOp(op=ast.Div()):
            yield _pattern_of(node)
            yield from _texts_of_computed_parts(node)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from _python_texts(child)


def _texts_of_computed_parts(node: ast.AST) -> Iterator[str]:
    for child in ast.iter_child_nodes(node):
        is_joined = isinstance(child, ast.Constant | ast.JoinedStr) or isinstance(child, ast.BinOp) and isinstance(child.op, ast.Div)
        yield from _texts_of_computed_parts(child) if is_joined else _python_texts(child)


def _texts_of(file: str, content: str) -> Iterable[str]:
    match posixpath.splitext(file)[1]:
        case ".py":
            return _python_texts(ast.parse(content, file))
        case ".c" | ".h" | ".def":
            strings = (re.sub(r"%\w+", "*", string) for string in re.findall(r'"([\w./%-]+)"', content))
            linked = "tests/support/**/*.c" if file.startswith("tests/support/") else ""  # They are one library.
            return [*strings, posixpath.splitext(file)[0] + ".c", linked]
        case ".sh" | ".list" | "":
            return [re.sub(r"(^|\s)# .*", "", content)]
    return ()


class Inputs:
    def __init__(self, top: Path) -> None:
        listed = git(top, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
        if listed is None:
            raise RuntimeError(f"git cannot list the files of {top}")
        self.top = top
        self.files = {file for file in listed.split("\0") if (top / file).is_file()} - NO_INPUTS
        self.product = {file for file in self.files if PRODUCT.fullmatch(file)}
        self._children: dict[str, set[str]] = defaultdict(set)
        for file in self.files:
            while file:
                file, name = posixpath.split(file)
                self._children[file].add(name)
        self._references: dict[tuple[str, bool], set[str]] = {}
        self._digests: dict[tuple[str, int], bytes] = {}

    def _match(self, folder: str, parts: list[str]) -> Iterator[str]:
        """Files and folders. A name that is missing can be a program that make builds from a source or a folder."""
        if not parts:
            yield folder
            return
        children = self._children.get(folder, set())
        if parts[0] == "..":
            yield from self._match(posixpath.dirname(folder), parts[1:])
        elif parts[0] == "**":
            yield from self._match(folder, parts[1:])
            yield from (found for name in children for found in self._match(posixpath.join(folder, name), parts))
        names = fnmatch.filter(children, parts[0]) if "*" in parts[0] else {parts[0], parts[0] + ".c"} & children
        for name in names:
            yield from self._match(posixpath.join(folder, name), parts[1:])
        if not names and parts == [posixpath.basename(folder)]:
            yield folder

    def _below(self, path: str) -> Iterator[str]:
        if path in self.files:
            yield path
        for name in self._children.get(path, ()):
            yield from self._below(posixpath.join(path, name))

    def _resolve(self, token: str, folder: str, is_exact: bool) -> Iterator[str]:
        """A path can be relative to the top, or to any folder above the file that has it. A single word names no folder."""
        path = re.sub(r"^(\**/|\./|[\w-]+/(?=tests/|bench/\w+/))+", "", token)
        parts = [part for part in path.split("/") if part not in ("", ".")]
        if not re.search(r"\w\w", path) or DISCOVERY.fullmatch(token) or (is_exact and "*" in path):
            return
        bases = {"", *(str(parent) for parent in Path(folder, "x").parents if parent.name and (parent.parent.name or len(parts) > 1))}
        for found in (found for base in bases for found in self._match(base, parts)):
            if found in self.files:
                yield found
            elif not is_exact and "/" in token.lstrip("/") and "*" not in parts[0] and found not in ("", "tests"):
                yield from self._below(found)

    def _named_in(self, texts: Iterable[str], folder: str, is_exact: bool) -> set[str]:
        tokens = {token for text in texts for token in PATH.findall(SHELL_VARIABLE.sub("*", text)) + PATH.findall(text)}
        return {file for token in tokens for file in self._resolve(token, folder, is_exact)} - self.product

    def _referenced_by(self, file: str, is_exact: bool) -> set[str]:
        if (file, is_exact) not in self._references:
            texts = _texts_of(file, (self.top / file).read_text(errors="replace"))
            self._references[file, is_exact] = self._named_in(texts, posixpath.dirname(file), is_exact)
        return self._references[file, is_exact]

    def named_by(self, sources: Iterable[str]) -> set[str]:
        return self._named_in(sources, "", is_exact=False)

    def of(self, sources: Iterable[str], *, is_exact: bool = False) -> set[str]:
        """The inputs besides the product, from commands and paths. With `is_exact`, only files that are named in full."""
        found: set[str] = set()
        waiting = self._named_in(sources, "", is_exact)
        while waiting:
            found.add(file := waiting.pop())
            waiting |= self._referenced_by(file, is_exact) - found
        return found

    def digest(self, files: Iterable[str]) -> str:
        """Of their names, contents and execute bits, as they are now."""
        total = hashlib.sha256()
        for file in sorted(files):
            try:
                status = (self.top / file).stat()
                if (file, status.st_ctime_ns) not in self._digests:
                    header = f"{file} {status.st_mode & 0o100}\0".encode()
                    self._digests[file, status.st_ctime_ns] = hashlib.sha256(header + (self.top / file).read_bytes()).digest()
                total.update(self._digests[file, status.st_ctime_ns])
            except FileNotFoundError:
                continue
        return total.hexdigest()
