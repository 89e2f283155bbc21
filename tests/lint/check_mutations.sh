#!/bin/sh
# Each mutation still applies to the code. CI does not run them, so it would not notice one that does not.
cd "$(dirname "$0")/../.." && exec python3 tests/mutation/run.py --check
