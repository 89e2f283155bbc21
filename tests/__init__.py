"""Makes `tests.harness` importable from the root of the repository."""
