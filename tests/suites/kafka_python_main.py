"""Runs pytest in kafka-python's source distribution, which lacks two files: test/__init__.py, and test/service.py, whose
classes start broker processes. The tests are given a running broker instead."""

import sys
import types

import pytest

package, service = types.ModuleType("test"), types.ModuleType("test.service")
package.__path__ = ["test"]
service.__dict__.update(ExternalService=lambda host, port: types.SimpleNamespace(dump_logs=lambda: None), SpawnedService=None)
sys.modules.update({"test": package, "test.service": service})
sys.path[0] = "."
sys.exit(pytest.main())
