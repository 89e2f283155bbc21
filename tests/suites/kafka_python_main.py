"""Runs pytest in kafka-python's source distribution, which lacks two files: test/__init__.py, and test/service.py, whose
classes start broker processes. The tests are given a listener of a running broker instead: the one whose protocol they request,
or else SASL_SSL. PORT_<protocol> has its port, KAFKA_ROOT has ca-cert, and RINGMAIN is the binary."""

import importlib
import json
import os
import subprocess
import sys
import types

import pytest

package, service = types.ModuleType("test"), types.ModuleType("test.service")
package.__path__ = ["test"]
service.__dict__.update(ExternalService=lambda host, port: types.SimpleNamespace(dump_logs=lambda: None), SpawnedService=None)
sys.modules.update({"test": package, "test.service": service})
sys.path[0] = "."
fixture = importlib.import_module("test.integration.fixtures").KafkaFixture
instance = fixture.instance


def running_broker(broker_id: int, transport: str = "SASL_SSL", sasl_mechanism: str = "SCRAM-SHA-512", **_: object) -> object:
    mechanism = sasl_mechanism if transport.startswith("SASL") else None
    port = int(os.environ[f"PORT_{transport}"])
    broker = instance(broker_id, host="127.0.0.1", port=port, external=True, transport=transport, sasl_mechanism=mechanism)
    broker.ssl_dir = os.environ["KAFKA_ROOT"]
    command = [os.environ["RINGMAIN"], "topic", "list", "--json", "--bootstrap", f"127.0.0.1:{os.environ['PORT_PLAINTEXT']}"]
    broker.get_topic_names = lambda: json.loads(subprocess.check_output(command))  # instead of kafka-topics.sh
    return broker


fixture.instance = running_broker
sys.exit(pytest.main())
