"""A single Ringmain node as a user starts it: `ringmain start` with a few overrides, on a free loopback port."""

from __future__ import annotations

import json
import os
import re
import resource
import signal
import socket
import subprocess
import threading
from pathlib import Path
from typing import Any

from tests.harness.nodes import end_with_parent, wait_for
from tests.harness.ports import free_port

START_SECONDS, STOP_SECONDS = 60, 130


class Broker:
    """Its data is in folder/data and the output of all its runs in folder/log. Later settings override earlier ones.

    `descriptors` limits its open files. A broker that `is_measured` pins its threads as by default, and is spawned without the
    cost of forking the interpreter."""

    def __init__(self, binary: str, folder: Path | str, *settings: str, descriptors: int = 0, is_measured: bool = False) -> None:
        self.binary, self.folder, self.settings = binary, Path(folder), settings
        self.descriptors, self.is_measured = descriptors, is_measured
        self.port = free_port("127.0.0.1")
        self.data, self.log_path = self.folder / "data", self.folder / "log"
        self._run_begins_at = 0
        self.folder.mkdir(parents=True, exist_ok=True)

    def __enter__(self) -> Broker:
        return self.start()

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.kill()

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    def prepare_process(self) -> None:
        """Runs in the child, before the broker is executed."""
        if self.descriptors > 0:
            resource.setrlimit(resource.RLIMIT_NOFILE, (self.descriptors, self.descriptors))

    def launch(self) -> None:
        """Starts the process without waiting for it."""
        settings = [f"listeners=PLAINTEXT://{self.address}", f"log.dirs={self.data}", "ringmain.metrics.port=0"]
        settings += [] if self.is_measured else ["ringmain.pin.threads=false"]
        command = [self.binary, "start", *(word for setting in (*settings, *self.settings) for word in ("--override", setting))]
        is_main_thread = threading.current_thread() is threading.main_thread()  # another thread may end before the broker should

        def prepare() -> None:
            if is_main_thread:
                end_with_parent()
            self.prepare_process()

        with self.log_path.open("ab") as log:
            self._run_begins_at = log.tell()
            self.process = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=None if self.is_measured else prepare)

    def try_start(self) -> bool:
        self.launch()
        return wait_for(lambda: self.logged('msg="ready"') or not self.is_running(), START_SECONDS, 0.01) and self.is_running()

    def start(self) -> Broker:
        if not self.try_start():
            self.kill()
            raise RuntimeError("the broker did not start: " + self.log_tail())
        return self

    def refuses_to_start(self) -> bool:
        """True if it exits with one of its error codes. A crash or a hang is not a refusal."""
        self.try_start()
        status = self.process.poll()
        self.kill()
        return status in (1, 2)

    def is_running(self) -> bool:
        return self.process.poll() is None

    def stop(self, how: signal.Signals = signal.SIGTERM) -> bool:
        """Returns whether the shutdown was clean."""
        self.process.send_signal(how)
        return self.process.wait(STOP_SECONDS) == 0 and self.logged("clean=true")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(STOP_SECONDS)

    def log(self) -> str:
        """The output since the last start."""
        with self.log_path.open("rb") as log:
            log.seek(self._run_begins_at)
            return log.read().decode(errors="replace")

    def logged(self, text: str) -> bool:
        return text in self.log()

    def log_tail(self) -> str:
        return "\n" + "\n".join(self.log().splitlines()[-5:])

    def metrics_url(self) -> str:
        assert wait_for(lambda: self.logged("url=http://"), 10), "the broker has not logged the URL of its metrics"
        return str(re.findall(r"url=(http://\S+)", self.log())[0])

    def resident_bytes(self) -> int:
        return int(Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def connect(self, seconds: float = 30) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), seconds)

    def run(self, *words: str, text: str = "", seconds: float = 60) -> subprocess.CompletedProcess[str]:
        """A command of Ringmain's command line, with `text` as its input."""
        command = [self.binary, *words, "--bootstrap", self.address]
        return subprocess.run(command, input=text, capture_output=True, text=True, errors="replace", timeout=seconds)

    def query(self, *words: str) -> Any:
        """The JSON output of a command, or None if it printed nothing."""
        output = self.run(*words, "--json").stdout
        return json.loads(output) if output.strip() else None
