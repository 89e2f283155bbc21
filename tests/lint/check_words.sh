#!/bin/sh
# New names use the standard terms of docs/GLOSSARY.md. With --update, it regenerates the list of exceptions.
cd "$(dirname "$0")/../.." && exec python3 tests/lint/private_words.py "$@"
