"""Checks a history that run.py has kept. usage: check.py HISTORY"""

from __future__ import annotations

import gc
import sys
from collections import Counter, defaultdict
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.results import Results
from tests.histories import anomalies, history, known
from tests.histories.facts import Facts
from tests.histories.traffic import WRITES

EXAMPLES = 10


def _summarize(facts: Facts) -> None:
    for title, words in (
        ("faults", (event["name"] for event in facts.events["fault"])),
        ("records", (sent.outcome for sent in facts.sent.values())),
        ("transactions", (transaction.outcome for transaction in facts.transactions.values())),
        ("writes without a response", (each.api for each in facts.traffic.requests if each.api in WRITES and not each.is_delivered)),
        ("error codes", (error for each in facts.traffic.requests for error in each.errors)),
        ("transactions of replaced producers", (event["session"].partition(".")[0] for event in facts.events["replaced"])),
        ("replaced clients", (event["session"].partition(".")[0] for event in facts.events["stopped"])),
    ):
        print(f"{title}: {', '.join(f'{count} {word}' for word, count in Counter(words).most_common()) or 'none'}")
    for event in facts.events["rules"]:
        print(f"rules for responses: {', '.join(f'{count} {rule}' for rule, count in event['applied'].items())}")


def report(path: Path) -> set[str]:
    """Prints all anomalies, and returns the kinds of those that have no known cause."""
    gc.disable()  # The facts have no cycles, and searching for them would double the time.
    facts = Facts(history.read(path))
    _summarize(facts)
    found: dict[str, list[anomalies.Anomaly]] = defaultdict(list)
    explained: dict[tuple[str, str, str], list[anomalies.Anomaly]] = defaultdict(list)
    for anomaly in anomalies.find(facts):
        cause = known.explain(facts, anomaly)
        (explained[cause, anomaly.kind, anomaly.session.partition(".")[0]] if cause else found[anomaly.kind]).append(anomaly)
    for (cause, kind, _), cases in sorted(explained.items()):
        print(f"KNOWN {cause}: {kind}, {len(cases)} times\n  {cases[0].session} {cases[0].text:.300}")
    for kind, cases in found.items():
        print(f"ANOMALY {kind}, {len(cases)} times", *(f"  {case.session} {case.text}" for case in cases[:EXAMPLES]), sep="\n")
    return set(found)


def count_promises(found: set[str], results: Results) -> None:
    for promise, kinds in anomalies.PROMISES.items():
        results.check(f"promise {promise}:", found.isdisjoint(kinds), ", ".join(kind for kind in kinds if kind in found))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    totals = Results("histories")
    count_promises(report(Path(sys.argv[1])), totals)
    sys.exit(totals.finish())
