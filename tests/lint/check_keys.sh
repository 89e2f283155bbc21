#!/bin/sh
# Every configuration key that the manual documents as working is read by the product.
cd "$(dirname "$0")/../.." && exec python3 tests/lint/key_readers.py
