"""Each `ringmain` command that the manual, the alerts, the console or a message recommends passes the argument parser.

A command that is a client is run as it stands. The scenario has only its own loopback interface, on which nothing
listens, so the command fails when it has accepted its arguments. Any other command could change the machine, so it gets --help as its
last argument, which checks its options but not their combination."""

from __future__ import annotations

import re
import shlex
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.harness.nodes import TOP, Cluster
from tests.harness.scenario import Need, Tier, scenario

CLIENTS = ("topic", "config", "produce", "consume", "sql", "schema", "group", "txn", "user", "acl", "token", "cluster",
           "log-dirs", "features", "client", "quota", "top", "slow", "scrub")
OTHERS = ("start", "setup", "demo", "secure", "format", "rest", "tier", "tune", "bench", "dump", "bundle", "recover")
RUNBOOKS = ("docs/monitoring.md", "docs/troubleshooting.md", "docs/lost-controllers.md")
USAGE_ERROR = 2
STRING = r'"(?:[^"\\\n]|\\.)*"'
QUOTED = r"`(?:sudo (?:-u \S+ )?)?ringmain\s+([^`]+?)\\?`"
UNQUOTED = rf"""(?<![`/\w-])ringmain ((?:{"|".join(CLIENTS + OTHERS)})\b[^`]*?)(?:[.,;:](?![\w/])|["()]|$)"""
COMPUTED = ("schema %s", "start %s %s", "acl remove %s")  # the subcommand or the options are not in the message
OPTIONAL = r"\[[^]]*\]|\.\.\.|(?<=\w)(?:%s)+"
PLACEHOLDER = r"%[.*l]*[sdu]|\$\{.*?\}|\{\{.*?\}\}|\$\w+|(?<![\w-])(?:N|ID|NODE|BROKER|MS|COUNT|RATE|BYTES|PORT)(?![\w-])"
# What the console computes, by the start of its expression. Any other expression stands for one name or number.
CONSOLE_SAMPLES = {
    "`--${permission}-principal`": "--deny-principal", "`--${permission}-host`": "--deny-host", "acl.principal": "User:a",
    "camelCase(acl.operation)": "Read", "...(acl.resource": "--topic a", "acl.pattern": "literal", "...entity": "--user a",
    "...limits": "--set producer_byte_rate=1",
    "...user": "--user a", "...id": "--client-id a", "row.address": "127.0.0.1", "...file": "FILE --type avro",
    "decoding": "--decode", "...form.options": "--to-earliest", "...(resets.checked": "--delete retention.ms",
}


@dataclass(frozen=True)
class Advice:
    path: str
    text: str  # without "ringmain"
    may_be_a_name: bool = False  # as in "`ringmain topic create` refuses such a topic", which lacks the arguments


def from_script(path: str, script: str) -> Iterator[Advice]:
    start = r"(?:^[ $]*|\| |&& |\$\(|; |do )(?:[A-Z_]+=\S+ )*(?:sudo (?:-u \S+ )?)?(?:[\w./-]*/)?ringmain "
    piece = r"""(?:'[^']*'|"(?:[^"\\]|\\.)*"|[^\n'"|;&<>)#])"""
    yield from (Advice(path, each) for each in re.findall(rf"{start}({piece}+)", script.replace("\\\n", " "), re.M))


def from_page(path: str, text: str) -> Iterator[Advice]:
    pieces = re.split(r"^ *```(\w*)\n(.*?)^ *```", text, flags=re.M | re.S)
    for language, block in zip(pieces[1::3], pieces[2::3], strict=True):
        if language in ("sh", "console"):
            yield from from_script(path, block)
    for verb, command in re.findall(rf"(\b[Rr]un\s+)?{QUOTED}", "\n".join(pieces[::3])):
        yield Advice(path, command, may_be_a_name=not verb and path not in RUNBOOKS)


def from_message(path: str, text: str) -> Iterator[Advice]:
    """A command without backticks reaches to the end of its clause. The descriptions in a .def file are documentation."""
    for command in re.findall(QUOTED, text) + re.findall(UNQUOTED, text, re.M):
        yield Advice(path, command, may_be_a_name=path.endswith(".def"))


def from_source(path: str, text: str) -> Iterator[Advice]:
    text = re.sub(r'" [A-Z_]+ "', "1", text)  # a macro between two literals
    for literals in re.findall(rf"/\*.*?\*/|'(?:\\.|[^'])'|((?:{STRING}[\s\\]*)+)", text, re.S):
        escaped = "".join(each[1:-1] for each in re.findall(STRING, literals))
        message = re.sub(r"\\(.)", lambda found: "\n" if found[1] == "n" else found[1], escaped)
        if not re.match(r"(usage: )?ringmain .*\[[A-Z-]", message):  # a synopsis
            examples = list(from_script(path, message)) if re.search(r"^  .*ringmain ", message, re.M) else []
            yield from examples or from_message(path, message)


def from_console(path: str, text: str) -> Iterator[Advice]:
    """The commands that the console offers to copy are arrays of words."""
    for words in re.findall(rf'(?<!href\()\[("(?:{"|".join(CLIENTS)})", (?:[^][]|\[(?:[^][]|\[[^][]*\])*\])*)\]', text):
        expressions = re.findall(rf"(?:{STRING}|\(.*?\)|: |[^,\s])+", words)
        yield Advice(path, " ".join(map(console_word, expressions)))


def console_word(expression: str) -> str:
    if expression.startswith('"'):
        return expression
    return next((sample for start, sample in CONSOLE_SAMPLES.items() if expression.startswith(start)), "1")


SOURCES = (
    (from_page, ["README.md", "docs/**/*.md"]),
    (from_message, ["tuning/monitoring/alerts.yml", "tuning/monitoring/dashboard.json", "net/http/console/*.js"]),
    (from_console, ["net/http/console/*.js"]),
    (from_source, [f"{layer}/**/*.{kind}" for layer in ("core", "io", "net", "replication") for kind in ("c", "h", "def")]),
)


def check(cluster: Cluster, advice: Advice) -> str:
    """The problem, or an empty string."""
    def run(words: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run([cluster.binary, *words], cwd=cluster.folder, env={}, input="", capture_output=True,
                              text=True, timeout=60)

    text = re.sub(PLACEHOLDER, "1", re.sub(OPTIONAL, "", advice.text))
    text = text.replace("ADDRESS", "127.0.0.1").replace("LEVEL", "FULL")
    try:
        words = shlex.split(text.split(" | ")[0])
    except ValueError as error:
        return f"{advice.path}: `ringmain {advice.text}`: {error}"
    if words[:2] == ["cluster", "wait"] or "--max-wait" in words:  # It would wait for a broker.
        at = words.index("--max-wait") if "--max-wait" in words else len(words)
        words[at:at + 2] = ["--max-wait", "0"]
    if words[0] in CLIENTS:
        done = run([words[0], "--timeout", "1", *words[1:]])
    else:
        done = run([*words, "--help", "--help"])  # the first may be taken for a value
    if done.returncode == USAGE_ERROR and (advice.may_be_a_name or len(words) == 1):
        usage = run([words[0], "--help"]).stdout
        named = [word for index, word in enumerate(words) if index < 2 and word.islower() or word.startswith("--")]
        if all(re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", usage) for word in named):
            return ""
    is_accepted = done.returncode in (0, 1)
    return "" if is_accepted else f"{advice.path}: `ringmain {advice.text}`: {done.stderr.splitlines()[:1]}"


@scenario(Tier.CI, nodes="", needs=[Need.NAMESPACES])
def recommended_commands_can_be_typed(cluster: Cluster) -> list[str]:
    problems = []
    for reader, patterns in SOURCES:
        files = sorted(file for pattern in patterns for file in TOP.glob(pattern))
        found = [each for file in files for each in reader(str(file.relative_to(TOP)), file.read_text())]
        distinct = {(" ".join(each.text.split()), each.may_be_a_name): each for each in found if each.text not in COMPUTED}
        if not distinct:
            problems.append(f"no command was found in {patterns}")
        with ThreadPoolExecutor(4) as pool:
            problems += filter(None, pool.map(lambda each: check(cluster, each), distinct.values()))
    return problems
