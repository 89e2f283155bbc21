#!/bin/sh
# Installs what check_new.sh uses: Debian's packages, and ruff, mypy and actionlint into build/lint. Their versions are fixed,
# so that lint cannot begin to fail without a commit. Go is needed only for new Go files.
set -eu
cd "$(dirname "$0")/../.."
tests/support/deps.sh clang-format clang-tidy shellcheck python3-venv
[ -x build/lint/bin/pip ] || python3 -m venv build/lint
build/lint/bin/pip install -q --disable-pip-version-check ruff==0.17.9 mypy==2.5.0
actionlint=1.7.12
[ -x build/lint/actionlint-$actionlint/bin/actionlint ] || tests/support/conda.sh build/lint/actionlint-$actionlint actionlint=$actionlint
ln -sf ../actionlint-$actionlint/bin/actionlint build/lint/bin/actionlint
