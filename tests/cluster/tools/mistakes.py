"""Mistakes on the command line. The subcommands, their arguments and their options are read from --help.

The scenarios have only their own loopback interface, on which nothing listens. A client therefore exits with 1 when it has accepted its
arguments. Commands that could change the machine get a folder that does not exist."""

from __future__ import annotations

import itertools
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.cluster.tools.advice import CLIENTS
from tests.harness.nodes import Cluster
from tests.harness.programs import build_release
from tests.harness.scenario import Need, Tier, scenario

RELEASE_0_7 = "129ee32"
ADDED_SINCE_0_7: dict[tuple[str, ...], set[str]] = {  # options that it knew by name, and refused for these subcommands
    ("client", "list"): {"--user", "--client-id", "--ip"},
    ("group", "reset-offsets"): {"--export", "--from-file", "--shift-by", "--to-current"},
}
USAGE_ERRORS = (2, 64)
COMMON = ("--bootstrap", "--command-config", "--profile", "--timeout", "--json")
SAMPLES = {  # by option, or by what the help calls a value; any other is 1
    "HOST:PORT": "127.0.0.1:1", "KEY=VALUE": "a=1", "KEY=NUMBER": "producer_byte_rate=1", "PRINCIPAL": "User:a", "DURATION": "1ms",
    "--ip": "127.0.0.1", "--type": "share", "--mechanism": "SCRAM-SHA-256", "--iterations": "4096", "--sort": "memory",
    "--operation": "All", "--resource-pattern-type": "literal", "--gap-offsets": "1000000000", "NAME=LEVEL": "a=1",
    "NAME=SUBJECT:N": "a=b:1", "URL": "http://127.0.0.1:1", "--record-bytes": "100", "--compression": "none", "TIME": "now",
    "KEY": "producer_byte_rate",
}


@dataclass(frozen=True)
class Syntax:
    words: tuple[str, ...]  # the command, and its subcommand if it has any
    arguments: tuple[str, ...]  # samples of those that it needs
    options: dict[str, tuple[str, ...]]  # each with a sample of its value


class Program:
    def __init__(self, binary: str, cluster: Cluster) -> None:
        self.binary, self.folder = binary, cluster.folder

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.binary, *words], cwd=self.folder, env={}, input="", capture_output=True, text=True, timeout=60)

    def try_out(self, syntax: Syntax, *more: str) -> subprocess.CompletedProcess[str]:
        """It ends soon, and changes nothing."""
        ending = {("cluster", "wait"): ["--max-wait", "0"], ("tune",): ["--root", "absent"]}
        words = ending.get(syntax.words, ending.get(syntax.words[:1], []))
        return self.run(*syntax.words, *more, *words, *(["--timeout", "1"] if "--timeout" in syntax.options else []))

    def listed(self, *words: str) -> list[str]:
        text = self.run(*words, "--help").stdout
        section = text.partition("\nsubcommands:\n")[2].partition("\n\n")[0] if words else text
        return re.findall(r"^  ([a-z][a-z-]*) ", section, re.M)

    def syntax(self, *words: str) -> Syntax:
        text = self.run(*words, "--help").stdout
        needed = [each for each in text.partition("\n")[0].split()[2 + len(words):] if not each.startswith("[")]
        arguments = [each.partition("|")[0] if each.islower() else SAMPLES.get(each, "1") for each in needed]
        options = re.findall(r"^  (?:-\w, )?(--[\w-]+)(?: (\S+))? ", text, re.M)
        return Syntax(words, tuple(arguments),
                      {name: (name, SAMPLES.get(name, SAMPLES.get(value, "1"))) if value else (name,) for name, value in options})

    def subcommands(self) -> Iterator[tuple[Syntax, Syntax]]:
        """Each with its command."""
        for name in self.listed():
            command = self.syntax(name)
            yield from ((self.syntax(name, each), command) for each in self.listed(name))

    def valid_arguments(self, syntax: Syntax) -> list[str]:
        """Follows the reasons of the refusals."""
        words = list(syntax.arguments)
        for _ in range(5):
            missing = re.match(rf"ringmain: {' '.join(syntax.words)} needs ([\w-]+)", self.try_out(syntax, *words).stderr)
            if not missing:
                break
            words += syntax.options.get(missing[1], ("1",))
        return words


def mistyped(name: str) -> str:
    return name + name[-1]


def check_refusal(done: subprocess.CompletedProcess[str], expected: str) -> list[str]:
    """One line has the reason, and one the synopsis."""
    lines = done.stderr.splitlines()
    if done.returncode in USAGE_ERRORS and not done.stdout and len(lines) == 2 and expected in lines[0] and lines[1].startswith("usage: "):
        return []
    return [f"`{' '.join(done.args[1:])}` should be refused with '{expected}', but exits with {done.returncode}: {done.stderr[:300]}"]


def check_mistyped_option(program: Program, syntax: Syntax) -> list[str]:
    """With --help at the end, nothing is executed. Nothing is similar enough to a name of two letters."""
    name = next(name for name in syntax.options if len(name) > len("--id"))
    return check_refusal(program.run(*syntax.words, mistyped(name), "--help"), f"Did you mean {name}?")


def check_numbers(program: Program, syntax: Syntax) -> list[str]:
    """Only of clients, which end when they cannot connect. Any refusal has a reason."""
    numbers = [name for name, words in syntax.options.items() if words[1:] == ("1",) and name not in COMMON]
    tried = [program.try_out(syntax, *syntax.arguments, name, "-7") for name in numbers if syntax.words[0] in CLIENTS]
    return [f"`{' '.join(done.args[1:])}` gives no reason" for done in tried if done.returncode and not done.stderr.startswith("ringmain")]


def check_subcommand(program: Program, syntax: Syntax, command: Syntax) -> list[str]:
    name, title = syntax.words[1], " ".join(syntax.words)
    problems = check_refusal(program.run(command.words[0], mistyped(name), *syntax.arguments), f"Did you mean {name}?")
    problems += check_mistyped_option(program, syntax)
    if syntax.arguments:
        problems += check_refusal(program.try_out(syntax, *syntax.arguments[:-1]), f"{title} needs the argument")
    valid = program.valid_arguments(syntax)
    for option in command.options.keys() - syntax.options.keys():
        done = program.try_out(syntax, *valid, *command.options[option])
        if f"Warning: {title} ignores {option}." not in done.stderr and (option != "--yes" or done.returncode != 1):
            problems += check_refusal(done, option)
    return problems


@scenario(Tier.CI, nodes="", needs=[Need.NAMESPACES])
def every_mistake_gets_one_line_with_its_reason(cluster: Cluster) -> list[str]:
    program = Program(cluster.binary, cluster)
    commands, subcommands = program.listed(), list(program.subcommands())
    problems = [] if len(commands) > 30 and len(subcommands) > 80 else [f"the help lists only {commands} and {len(subcommands)} subcommands"]
    for name in commands:
        problems += check_refusal(program.run(mistyped(name)), f"Did you mean {name}?")
        if not program.listed(name):
            syntax = program.syntax(name)
            problems += check_mistyped_option(program, syntax) + check_numbers(program, syntax)
    offered = {(syntax.words[0], option) for syntax, _ in subcommands for option in syntax.options}
    problems += {f"no subcommand of {command.words[0]} has {option}" for _, command in subcommands for option in command.options
                 if (command.words[0], option) not in offered}
    with ThreadPoolExecutor(2) as pool:
        return problems + [problem for found in pool.map(lambda each: check_subcommand(program, *each), subcommands) for problem in found]


def command_lines(program: Program, syntax: Syntax, command: Syntax) -> Iterator[list[str]]:
    """Up to three arguments with one of its options, and a valid command line with any option, or with two of its own."""
    own = [words for name, words in syntax.options.items() if name not in COMMON]
    for count, option in itertools.product(range(4), [(), *own]):
        yield [*(*syntax.arguments, "1", "1", "1")[:count], *option]
    valid = program.valid_arguments(syntax)
    yield from ([*valid, *option] for name, option in command.options.items() if name not in COMMON)
    yield from ([*valid, *first, *second] for first, second in itertools.combinations(own, 2))


@scenario(Tier.PRODUCT, nodes="", needs=[Need.NAMESPACES, Need.PREVIOUS_RELEASE], prepare=lambda: build_release(RELEASE_0_7), seconds=900)
def command_lines_of_release_0_7_keep_their_exit_codes(cluster: Cluster) -> list[str]:
    new, old = Program(cluster.binary, cluster), Program(build_release(RELEASE_0_7), cluster)

    def compare(syntax: Syntax, command: Syntax) -> list[str]:
        problems = []
        for words in command_lines(new, syntax, command):
            before = old.try_out(syntax, *words)
            if "is an unknown option" in before.stderr:  # A new one, such as --watch, may never end.
                continue
            if before.returncode in USAGE_ERRORS and ADDED_SINCE_0_7.get(syntax.words, set()) & set(words):
                continue
            now = new.try_out(syntax, *words)
            if before.returncode != now.returncode:
                problems.append(f"`{' '.join(now.args[1:])}` exited with {before.returncode}, and now with {now.returncode}: {now.stderr[:200]}")
        return problems

    released = {name: re.findall(r"[a-z-]+", old.run(name, "--help").stdout) for name in old.listed()}
    with ThreadPoolExecutor(2) as pool:
        subcommands = [each for each in new.subcommands() if each[0].words[1] in released.get(each[0].words[0], [])]
        return [problem for found in pool.map(lambda each: compare(*each), subcommands) for problem in found]
