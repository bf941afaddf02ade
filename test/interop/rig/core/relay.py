"""Records what shoal sends to HAProxy's runtime socket."""
import re
import socket
import threading
import time

_CHANGES = re.compile(rb"add |del |set |enable |disable ")
_NAME = r"[A-Za-z0-9_.:-]{1,128}"
_ADDRESS = r"(\d{1,3}\.){3}\d{1,3}:\d{1,5}|\[[0-9a-f:.]{2,45}\]:\d{1,5}"
_ITS_SERVER = rf"{_NAME}/shoal-{_NAME}"
RUNTIME_WHITELIST = re.compile(
    r"prompt|show cli level|show info(;show env HAPROXY_CFGFILES)?|show backend|show fd 0"
    r"|show info;show env;show backend"
    rf"|show servers (state|conn)( {_NAME})?"
    rf"|show stat {_NAME} [46] -?\d+|show stat -1 2 -1|show ssl (ca-file|crl-file|cert)"
    r"|get var proc\.shoal_hold_until|experimental-mode on"
    r"|set var proc\.shoal_(hold|serve)_until (int\((0|-1)\)|date\(\d+,ms\))"
    rf"|add server {_ITS_SERVER} ({_ADDRESS})( [a-z0-9.-]+)*"
    rf"|(enable|disable) (server|health) {_ITS_SERVER}"
    rf"|set server {_ITS_SERVER} (state (ready|drain|maint)|weight \d{{1,3}}%?|health (up|down|stopping))"
    rf"|enable dynamic-cookie backend {_NAME}|set dynamic-cookie-key backend {_NAME} [A-Za-z0-9+/]{{56}}"
    rf"|set maxconn server {_ITS_SERVER} \d+"
    rf"|del server {_ITS_SERVER}")


class Relay:
    """A UNIX socket that forwards to HAProxy's runtime socket and records the traffic with timestamps. Each response is
    delayed by `hold` seconds."""

    def __init__(self, scene, haproxy, name="relay", hold=0.0):
        self.path, self._target, self.hold = scene.path(f"{name}.sock"), haproxy.socket, hold
        self._cut = None
        self.lines = []    # Each entry is (monotonic time, command line as bytes).
        self.answers = []  # Each entry is (monotonic time, bytes forwarded from HAProxy to shoal).
        self._lock = threading.Lock()
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(self.path)
        self._listener.listen(32)
        threading.Thread(target=self._accept, daemon=True).start()

    def next_target(self):
        return self._target

    def commands(self):
        with self._lock:
            return [line for _, line in self.lines]

    def when(self, pattern):
        """Returns the timestamps of the commands that match `pattern`."""
        with self._lock:
            return [t for t, line in self.lines if re.search(pattern, line.decode("latin-1"))]

    def cut_after(self, changes, then):
        """Schedules a disconnect. The relay forwards `changes` more commands that modify HAProxy's state. It drops the
        next such command, calls `then`, and closes that command's connection."""
        with self._lock:
            self._cut = [changes, then]

    def cut_off(self):
        """Cancels the disconnect that `cut_after` scheduled. Returns true if it was still pending."""
        with self._lock:
            cut, self._cut = self._cut, None
        return cut is not None

    def _pass_until_the_cut(self, whole, far):
        for line in whole:
            with self._lock:
                cut = self._cut
                if cut is not None and _CHANGES.match(line):
                    cut[0] -= 1
                    if cut[0] < 0:
                        self._cut = None
                        break
                self.lines.append((time.monotonic(), line))
            far.sendall(line + b"\n")
        else:
            return True
        cut[1]()
        return False

    def _accept(self):
        while True:
            near, _ = self._listener.accept()
            far = socket.socket(socket.AF_UNIX)
            try:
                far.connect(self.next_target())
            except OSError:
                near.close()
                far.close()
                continue
            threading.Thread(target=self._to_haproxy, args=(near, far), daemon=True).start()
            threading.Thread(target=self._to_shoal, args=(far, near), daemon=True).start()

    def _to_haproxy(self, near, far):
        rest = b""
        try:
            while data := near.recv(65536):
                rest += data
                *whole, rest = rest.split(b"\n")
                if self._cut is None:
                    with self._lock:
                        self.lines += [(time.monotonic(), line) for line in whole]
                    far.sendall(b"".join(line + b"\n" for line in whole))
                elif not self._pass_until_the_cut(whole, far):
                    break
        except OSError:
            pass
        if rest:
            with self._lock:
                self.lines.append((time.monotonic(), rest))
        self._shut(far)

    def _to_shoal(self, far, near):
        try:
            while data := far.recv(65536):
                if self.hold:
                    time.sleep(self.hold)  # This sleep simulates a slow HAProxy.
                with self._lock:
                    self.answers.append((time.monotonic(), data))
                near.sendall(data)
        except OSError:
            pass
        self._shut(near)

    @staticmethod
    def _shut(s):
        try:
            s.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass


def unexpected_lines(relay):
    """Returns the recorded lines that are not exactly one of the commands that shoal is allowed to send."""
    out = []
    for line in relay.commands():
        text = line.decode("latin-1")
        if len(line) > 4096 or not RUNTIME_WHITELIST.fullmatch(text):
            out.append(line)
    return out
