"""A headless Chromium with one tab, driven through the DevTools protocol on a pipe, so that no driver package is needed."""

from __future__ import annotations

import base64
import fcntl
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

SECONDS = 60
OPTIONS = [
    "--headless",
    "--no-sandbox",  # CI runs as root
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-extensions",
    "--no-first-run",
    "--no-proxy-server",
    "--hide-scrollbars",
    "--remote-debugging-pipe",
]


class Browser:
    def __init__(self, *options: str) -> None:
        self.errors: list[str] = []  # uncaught exceptions, violations of the content security policy, and dialogs
        self.urls: list[str] = []  # of all requests
        self._profile = tempfile.mkdtemp(prefix="ringmain-browser-")
        self._received, self._last_id, self._session = b"", 0, ""
        their_input, self._output = os.pipe()
        self._input, their_output = os.pipe()

        def connect_pipes() -> None:
            copies = [fcntl.fcntl(end, fcntl.F_DUPFD_CLOEXEC, 10) for end in (their_input, their_output)]
            os.dup2(copies[0], 3)
            os.dup2(copies[1], 4)

        command = ["chromium", *OPTIONS, f"--user-data-dir={self._profile}", *options, "about:blank"]
        quiet = subprocess.DEVNULL
        self._process = subprocess.Popen(command, stdout=quiet, stderr=quiet, close_fds=False, preexec_fn=connect_pipes, start_new_session=True)
        os.close(their_input)
        os.close(their_output)

    def __enter__(self) -> Browser:
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self._session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.resize(1360, 900)
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        os.close(self._input)
        os.close(self._output)
        shutil.rmtree(self._profile, ignore_errors=True)

    def _receive(self) -> Any:
        while b"\0" not in self._received:
            piece = os.read(self._input, 1 << 20) if select.select([self._input], [], [], SECONDS)[0] else b""
            if not piece:
                raise RuntimeError("Chromium does not respond")
            self._received += piece
        message, self._received = self._received.split(b"\0", 1)
        return json.loads(message)

    def _note(self, method: str, event: Any) -> None:
        if method == "Network.requestWillBeSent":
            self.urls.append(event["request"]["url"])
        elif method == "Runtime.exceptionThrown":
            self.errors.append(event["exceptionDetails"].get("exception", {}).get("description", str(event)))
        elif method == "Page.javascriptDialogOpening":
            raise RuntimeError(f"the page opened a dialog: {event['message']}")
        elif method == "Log.entryAdded" and event["entry"]["level"] == "error" and event["entry"]["source"] != "network":
            self.errors.append(event["entry"]["text"])

    def call(self, method: str, **parameters: object) -> Any:
        self._last_id += 1
        session = {"sessionId": self._session} if self._session else {}
        os.write(self._output, json.dumps({"id": self._last_id, "method": method, "params": parameters, **session}).encode() + b"\0")
        while (message := self._receive()).get("id") != self._last_id:
            self._note(message.get("method", ""), message.get("params"))
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def evaluate(self, expression: str) -> Any:
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise RuntimeError(f"{expression}: {result['result'].get('description')}")
        return result["result"].get("value")

    def open(self, url: str) -> None:
        self.call("Page.navigate", url=url)

    def resize(self, width: int, height: int, scale: float = 1) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=False)

    def text(self) -> str:
        return str(self.evaluate("document.querySelector('main')?.innerText ?? ''"))

    def wait_for_text(self, *texts: str) -> None:
        deadline = time.monotonic() + SECONDS
        while missing := [text for shown in [self.text()] for text in texts if text not in shown]:
            if time.monotonic() > deadline:
                raise RuntimeError(f"the page lacks {missing}; errors: {self.errors}; it shows: {self.text()[:1500]!r}")
            time.sleep(0.05)

    def click(self, selector: str, text: str = "") -> None:
        """Clicks the first element that matches the selector and contains the text."""
        self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})].find(e => e.textContent.includes({json.dumps(text)})).click()")

    def enter(self, selector: str, value: str) -> None:
        """Sets the value of an input or a select."""
        events = "for (const name of ['input', 'change']) e.dispatchEvent(new Event(name))"
        self.evaluate(f"{{ const e = document.querySelector({json.dumps(selector)}); e.value = {json.dumps(value)}; {events} }}")

    def screenshot(self, path: Path) -> None:
        path.write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
