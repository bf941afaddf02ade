"""Drives a headless Chromium through its DevTools protocol over a pipe."""
import base64
import json
import os
import select
import subprocess
import time

from rig import Failure, die_with_parent, wait_until


def wait_for_final_addresses():
    """Waits until the test's new network interfaces have finished IPv6's duplicate address detection, which takes up to
    2 s. Chromium aborts its requests with ERR_NETWORK_CHANGED when an address becomes usable."""
    def pending():
        listed = subprocess.check_output(["ip", "-6", "-oneline", "address", "show", "tentative", "up"], text=True)
        return [line for line in listed.splitlines() if "dadfailed" not in line]
    wait_until(lambda: not pending(), 10, "the end of duplicate address detection")


class Browser:
    """A browser with a single page. Like every child process, it is killed when the test ends."""

    def __init__(self, scene, domain=None, ca_file=None):
        """Starts a browser that resolves subdomains of `domain` to 127.0.0.1 and trusts the CA in `ca_file`."""
        wait_for_final_addresses()
        home = scene.path("browser-home")
        if ca_file:
            os.makedirs(f"{home}/.pki/nssdb")
            for words in (["-N", "--empty-password"], ["-A", "-n", "test", "-t", "C,,", "-i", ca_file]):
                subprocess.run(["certutil", "-d", f"sql:{home}/.pki/nssdb", *words], check=True)
        known = f"MAP *.{domain} 127.0.0.1, " if domain else ""
        to_browser, self._out = os.pipe()
        self._in, from_browser = os.pipe()

        def with_pipe():  # Chromium reads commands from descriptor 3 and writes responses to descriptor 4.
            die_with_parent()
            os.dup2(to_browser, 13)
            os.dup2(from_browser, 14)
            os.dup2(13, 3)
            os.dup2(14, 4)
        self._log = open(scene.path("browser.log"), "wb")
        self.process = subprocess.Popen(
            ["chromium", "--headless=new", "--no-sandbox", "--remote-debugging-pipe", "--disable-gpu", "--no-first-run",
             "--disable-dev-shm-usage", "--disable-background-networking", "--disable-component-update",
             f"--host-resolver-rules={known}MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
             f"--user-data-dir={scene.path('browser')}", "about:blank"],
            stdin=subprocess.DEVNULL, stdout=self._log, stderr=self._log, preexec_fn=with_pipe, close_fds=False,
            start_new_session=True, env={**os.environ, "HOME": home} if ca_file else None)
        os.close(to_browser)
        os.close(from_browser)
        self._rest, self._last, self._session, self.events = b"", 0, None, []
        target = self.tell("Target.createTarget", url="about:blank", timeout=30)["targetId"]
        self._session = self.tell("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.tell("Page.enable")
        self.tell("Runtime.enable")

    def tell(self, method, timeout=15, **params):
        """Calls a DevTools method and returns its result. Events that arrive meanwhile are appended to `events`."""
        self._last += 1
        message = {"id": self._last, "method": method, "params": params}
        if self._session:
            message["sessionId"] = self._session
        os.write(self._out, json.dumps(message).encode() + b"\0")
        deadline = time.monotonic() + timeout
        while True:
            answer = self._next(deadline, method)
            if answer.get("id") == self._last:
                if "error" in answer:
                    raise Failure(f"{method}: {answer['error']}")
                return answer["result"]
            self.events.append(answer)

    def _next(self, deadline, method):
        while b"\0" not in self._rest:
            if not select.select([self._in], [], [], max(0, deadline - time.monotonic()))[0]:
                raise Failure(f"the browser does not answer to {method}")
            part = os.read(self._in, 1 << 20)
            if not part:
                raise Failure(f"the browser has ended before its answer to {method}")
            self._rest += part
        text, self._rest = self._rest.split(b"\0", 1)
        return json.loads(text)

    def look(self, expression):
        """Evaluates a JavaScript expression in the page and returns its value."""
        result = self.tell("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise Failure(f"{expression}: {result['exceptionDetails']}")
        return result["result"].get("value")

    def open(self, url):
        self.tell("Page.navigate", url=url)

    def press(self, key, text=None):
        for kind in ("keyDown", "keyUp"):
            self.tell("Input.dispatchKeyEvent", type=kind, key=key, code=key,
                      **({"text": text} if text and kind == "keyDown" else {}),
                      windowsVirtualKeyCode=9 if key == "Tab" else 0)

    def screen(self, width, height, scheme):
        """Sets the size of the viewport and the preferred colour scheme, which is "light" or "dark"."""
        self.tell("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                  mobile=width < 600)
        self.tell("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def picture(self, path):
        data = self.tell("Page.captureScreenshot", format="png", timeout=30)["data"]
        with open(path, "wb") as f:
            f.write(base64.b64decode(data))

    def errors(self):
        """Returns the page's script exceptions. If the caller has sent `Log.enable`, the result also has the browser's
        log entries, such as Content Security Policy and network errors."""
        self.look("0")  # This round trip collects the pending events.
        return [e for e in self.events if e.get("method") in ("Runtime.exceptionThrown", "Log.entryAdded")]
