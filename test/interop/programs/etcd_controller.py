#!/usr/bin/python3
"""Keeps HAProxy's servers in sync with etcd, like the hand-written controllers in setups without shoal.

    etcd_controller.py --etcd URL[,URL...] --template FILE --config FILE [--prefix PREFIX] [--take-over SOCKET]

Whenever a key changes, the controller replaces the template's line `# servers` with the current servers, validates the
result, and starts a new HAProxy child process with -sf. It ignores a change that would leave no servers.

--take-over gives the path of HAProxy's runtime socket, through which each new HAProxy process takes over the listening
sockets of the old process."""
import argparse
import base64
import json
import os
import re
import socket
import subprocess
import sys
import time
import urllib.request

from etcd_backend import Store


def server_lines(values):
    lines = [f"    server {re.sub('[^A-Za-z0-9_.-]', '-', name)} {place} check inter 2s fall 3"
             for name, place in sorted(values.items()) if re.fullmatch(r"[0-9.]+:[0-9]+", place)]
    return "\n".join(lines)


class Controller:
    def __init__(self, options):
        self._options, self._urls = options, options.etcd.split(",")
        self._store = Store(self._urls)
        prefix = options.prefix.encode()
        end = prefix[:-1] + bytes([prefix[-1] + 1])
        self._range = {"key": base64.b64encode(prefix).decode(), "range_end": base64.b64encode(end).decode()}
        self._haproxy, self._old, self._text = None, [], None

    def read(self):
        """Returns ({key without the prefix: value}, etcd's revision at the time of the read)."""
        answer = self._store.ask("kv/range", **self._range)
        skip = len(self._options.prefix)
        values = {base64.b64decode(kv["key"]).decode()[skip:]: base64.b64decode(kv["value"]).decode()
                  for kv in answer.get("kvs", [])}
        return values, int(answer["header"]["revision"])

    def apply(self, values):
        lines = server_lines(values)
        if not lines and self._haproxy:
            return
        with open(self._options.template, encoding="utf-8") as f:
            text = re.sub(r"(?m)^ *# servers$", lambda _: lines, f.read())
        fresh = f"{self._options.config}.new"
        with open(fresh, "w", encoding="utf-8") as f:
            f.write(text)
            f.flush()
            os.fsync(f.fileno())
        if subprocess.run(["haproxy", "-c", "-q", "-f", fresh], check=False).returncode != 0:
            print("HAProxy refuses the new file", flush=True)
            return
        os.rename(fresh, self._options.config)
        # Pass every running HAProxy process to -sf, not just the latest. If the latest is still starting up, it may be
        # stopped before it has signalled its own predecessor.
        self._old = [process for process in [*self._old, self._haproxy] if process and process.poll() is None]
        take_over = ["-x", self._options.take_over] if self._options.take_over else []
        words = [*take_over, "-sf", *(str(process.pid) for process in self._old)] if self._old else []
        self._haproxy = subprocess.Popen(["haproxy", "-db", "-f", self._options.config, *words])
        print(f"{time.time():.3f} {len(lines.splitlines())} servers", flush=True)
        if take_over:
            self._wait_for_new_process()

    def _wait_for_new_process(self):
        """Waits until the newest HAProxy process responds on the runtime socket.

        Otherwise the next reload could try to take the listening sockets from a process that is about to exit."""
        deadline, answers = time.monotonic() + 5, 0
        while answers < 3 and self._haproxy.poll() is None and time.monotonic() < deadline:
            try:
                with socket.socket(socket.AF_UNIX) as s:
                    s.settimeout(2)
                    s.connect(self._options.take_over)
                    s.sendall(b"show info\n")
                    is_new = b"\nPid: %d\n" % self._haproxy.pid in s.recv(65536)
            except OSError:
                is_new = False
            answers = answers + 1 if is_new else 0
            time.sleep(0.002)

    def follow(self):
        values, revision = self.read()
        self.apply(values)
        watch = {"create_request": {**self._range, "start_revision": revision + 1}}
        request = urllib.request.Request(f"{self._urls[0]}/v3/watch", json.dumps(watch).encode())
        with urllib.request.urlopen(request) as answers:
            for line in answers:
                if "events" in json.loads(line).get("result", {}):
                    self.apply(self.read()[0])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--etcd", required=True)
    parser.add_argument("--template", required=True)
    parser.add_argument("--config", required=True)
    parser.add_argument("--prefix", default="/services/backend/")
    parser.add_argument("--take-over")
    controller = Controller(parser.parse_args())
    while True:
        try:
            controller.follow()
        except (OSError, KeyError, ValueError) as error:
            print(f"{error}; again in a second", file=sys.stderr, flush=True)
        time.sleep(1)


if __name__ == "__main__":
    main()
