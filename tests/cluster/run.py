"""Runs the scenarios below this folder, each on a new cluster of real processes. tests/harness/scenario.py says how to add one."""

from __future__ import annotations

import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[0] = str(HERE.parents[1])

from tests.harness import runner, scenario


def cases(binary: str, nodes: str | None = None, kafka: str | None = None) -> list[runner.Case]:
    for folder in sorted({path.parent for path in HERE.rglob("*.py")}):
        package = ".".join(folder.relative_to(HERE.parents[1]).parts)
        runner.import_all((path for path in folder.glob("*.py") if path != HERE / "run.py"), package + ".")
    return scenario.cases(binary, nodes, kafka)


def main() -> int:
    parser = runner.make_parser(__doc__)
    parser.add_argument("--nodes", help="for example Abc,Rbc,Rb: R is Ringmain, A is Apache Kafka; b is a broker, c a controller")
    parser.add_argument("--kafka", metavar="VERSION", help="the version of the Apache Kafka nodes, for example 4.3.1")
    arguments = parser.parse_intermixed_args()
    return runner.run_cases("cluster", cases(arguments.binary, arguments.nodes, arguments.kafka), arguments)


if __name__ == "__main__":
    sys.exit(main())
