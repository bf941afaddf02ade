"""Replays a transcript from test/vectors/recorded, and compares shoal's output with it or records the output anew.

A transcript lists questions (commands or HTTP requests) with their expected answers. Each question begins with a
prompt, such as `NAME$`, that selects the shoal process to ask."""
import difflib
import itertools
import os
import pathlib
import re
import shlex
import socket
import subprocess
import time

from rig import ROOT, SHOAL, check
from rig.recorded import masks, transcript

FOLDER = pathlib.Path(ROOT, "test", "vectors", "recorded")
IS_RECORDING = bool(os.environ.get("SHOAL_TEST_RECORD"))
SETTLE_SECONDS = 40  # The cluster has this long to reach the state that the transcript expects.
STEADY_SECONDS = 3  # An answer is recorded once it has stayed the same for this long.
USUAL_HEADERS = ("Content-Type: application/json", "Cache-Control: no-store", "X-Content-Type-Options: nosniff",
                 "Connection: close")


def exchange(address, request):
    """Sends a raw HTTP request to a UNIX socket path or to HOST:PORT, and returns the response's (head, body)."""
    host, _, port = address.rpartition(":")
    is_unix = address.startswith("/")
    with socket.socket(socket.AF_UNIX if is_unix else socket.AF_INET) as peer, peer.makefile("rb") as answer:
        peer.settimeout(30)
        peer.connect(address if is_unix else (host, int(port)))
        peer.sendall(request.encode())
        head, _, body = answer.read().partition(b"\r\n\r\n")
    return head.decode(), body


def request_of(text):
    if r"\r\n" in text:
        return text.replace(r"\r\n", "\r\n")
    method, path, body = (text.split(" ", 2) + [""])[:3]
    length = f"Content-Length: {len(body.encode())}\r\n" if body or method == "POST" else ""
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{length}\r\n{body}"


class Player:
    def __init__(self, scene, environment=None):
        self._scene = scene
        inherited = {name: os.environ[name] for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS") if name in os.environ}
        self._environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", **inherited, **(environment or {})}
        self._flags = {"": []}  # Maps each prompt to the flags that are appended to its commands.
        self._addresses = {}  # Maps each prompt to the address for its HTTP requests.
        self._placeholders = {"<dir>": scene.dir}

    def add_prompt(self, name, *flags):
        self._flags[name] = flags

    def add_port(self, name, address):
        self._placeholders[f"<{name}>"] = str(address).rpartition(":")[2]

    def add(self, shoal):
        """Registers prompts for this shoal process, and placeholders such as <NAME.gossip> for its ports. Returns
        `shoal`."""
        self.add_prompt(shoal.name, "--control-socket", shoal.control_socket)
        self._addresses[shoal.name] = shoal.control_socket
        for table, key in (("gossip", "bind"), ("task", "listen"), ("proxy", "http"), ("http", "bind")):
            if address := shoal.settings.get(table, {}).get(key):
                self.add_port(f"{shoal.name}.{table}", address)
        if "http" in shoal.settings:
            self._addresses[f"{shoal.name}:public"] = "127.0.0.1:" + self._placeholders[f"<{shoal.name}.http>"]
        return shoal

    def play(self, name):
        path = FOLDER / f"{name}.txt"
        entries = transcript.parse(path.read_text(encoding="utf-8"))
        check(entries, f"{path.name} has no questions")
        if IS_RECORDING:
            for _, group in itertools.groupby(entries, lambda entry: entry.only_reads):
                self._record(list(group))
            path.write_text(transcript.to_text(entries), encoding="utf-8")
            return
        differences = []
        for entry in entries:
            answer = self._settled_answer(entry, 0 if differences else SETTLE_SECONDS)
            if answer != entry.answer:
                differences += [entry.question, *list(difflib.unified_diff(entry.answer, answer, n=1, lineterm=""))[3:]]
        check(not differences, "\n".join([f"the answers (+) differ from {path.name} (-)", *differences,
                                          "if that is intended, run this test with SHOAL_TEST_RECORD=1"]))

    def _settled_answer(self, entry, seconds):
        deadline = time.monotonic() + seconds
        while (answer := self._ask(entry)) != entry.answer and entry.only_reads and time.monotonic() < deadline:
            time.sleep(0.2)
        return answer

    def _record(self, entries):
        for _ in range(SETTLE_SECONDS // STEADY_SECONDS):
            before = [entry.answer for entry in entries]
            if entries[0].only_reads:
                time.sleep(STEADY_SECONDS)
            for entry in entries:
                entry.answer = self._ask(entry)
            changing = [entry.question for entry, old in zip(entries, before) if entry.answer != old]
            if not changing or not entries[0].only_reads:
                return
        check(False, f"these answers keep changing, and need a mask: {changing}")

    def _ask(self, entry):
        text = re.sub(r"<[\w.-]+>", lambda found: self._placeholders.get(found[0], found[0]), entry.text)
        return self._request(entry.target, text) if entry.is_http else self._run(entry.target, text)

    def _masked(self, question, output):
        return masks.masked(question, output.decode(), self._placeholders)

    def _run(self, target, text):
        words = shlex.split(text)
        start = words.index("shoal")
        environment = self._environment | dict(word.split("=", 1) for word in words[:start])
        done = subprocess.run([SHOAL, *words[start + 1:], *self._flags[target]], env=environment, cwd=self._scene.dir,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=60, check=False)
        check(done.returncode >= 0, f"`{text}` has ended by signal {-done.returncode}: {done.stderr}")
        lines = []
        for mark, output in (("|", done.stdout), ("!", done.stderr)):
            lines += transcript.quoted(mark, self._masked(text, output))
            if output and not output.endswith(b"\n"):
                lines.append("= no final newline")
        return [*lines, f"= exit {done.returncode}"]

    def _request(self, target, text):
        head, body = exchange(self._addresses[target], request_of(text))
        status, *headers = self._masked("", head.encode()).split("\r\n")
        usual = [*USUAL_HEADERS, f"Content-Length: {len(body)}"]
        names = {header.partition(":")[0] for header in headers}
        return [f"= {status}", *(f"= {header}" for header in headers if header not in usual),
                *(f"= no {header}" for header in usual if header.partition(":")[0] not in names),
                *transcript.quoted("|", self._masked(text, body))]
