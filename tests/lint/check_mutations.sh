#!/bin/sh
# Each mutation still applies to the code. Running them takes hours, so nothing else would notice one that does not.
cd "$(dirname "$0")/../.." && exec python3 tests/mutation/run.py --check
