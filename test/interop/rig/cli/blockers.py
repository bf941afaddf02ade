"""Checks that shoal reports a blocker (a fault that stops its work) in its log, status, health, doctor and metrics."""
import json
import re
import subprocess

from rig import check, free_port, wait_until
from rig.cli.doctor import of
from rig.cli.http_port import http, with_http as http_on


def with_http():
    return http_on(free_port())


def ask(shoal, *words):
    """Runs a shoal command, and returns its exit code and its combined stdout and stderr."""
    done = subprocess.run([*shoal.inside, shoal.binary, *words, "-c", shoal.config], capture_output=True, text=True,
                          timeout=40, check=False, env={"PATH": "/usr/sbin:/usr/bin:/bin"})
    return done.returncode, done.stdout + done.stderr


def get(shoal, path):
    status, _, body = http(shoal.settings["http"]["bind"], path)
    return status, body


def warnings_of(shoal):
    return [line for line in shoal.log.text().splitlines() if re.search('"level":"(warn|error)"', line)]


def wait_for_all(shoal, places, what, timeout):
    """Waits for each predicate in `places` in turn. shoal updates its reports at different moments, and caches its HTTP
    responses."""
    for place, look in places.items():
        wait_until(look, timeout, f"{shoal.name}: {what} in {place}", every=0.25)


def wait_shown(shoal, cause, pattern, is_ready, timeout=30):
    """Waits until every report shows the blocker, with a reason that matches the regular expression `pattern`."""
    def says(text):
        return re.search(pattern, text)

    def rows():
        return [b for b in json.loads(get(shoal, "/v1/status")[1])["blockers"]
                if b["cause"] == cause and says(b["reason"]) and b["fix"] and b["fails_ready"] != is_ready]

    def answers(answer, good, bad):
        return answer[0] == (good if is_ready else bad) and says(answer[1])
    wait_for_all(shoal, {
        "the log": lambda: any(map(says, warnings_of(shoal))),
        "the status as JSON": rows,
        "the status": lambda: re.search(rf"(?m)^blocked .*({pattern}).*\n +fix ", ask(shoal, "status")[1]),
        "health --ready": lambda: answers(ask(shoal, "health", "--ready"), 0, 1),
        "/readyz": lambda: answers(get(shoal, "/readyz"), 200, 503),
        "doctor": lambda: any(says(f["seen"]) and f["fix"] and f["severity"] != "info" for f in of(shoal)),
        "the metrics": lambda: f'shoal_blocked{{cause="{cause}"}} 1' in get(shoal, "/metrics")[1],
    }, f"/{pattern}/", timeout)


def check_lives(shoal):
    check(ask(shoal, "health")[0] == 0 and get(shoal, "/livez")[0] == 200, f"{shoal.name}: {ask(shoal, 'health')}")


def wait_over(shoal, event="work is no longer blocked", timeout=60):
    wait_for_all(shoal, {
        "the status as JSON": lambda: json.loads(get(shoal, "/v1/status")[1])["blockers"] == [],
        "the metrics": lambda: not re.search(r"(?m)^shoal_blocked\S+ 1", get(shoal, "/metrics")[1]),
        "health --ready": lambda: re.match(r"ready: [^;]*$", ask(shoal, "health", "--ready")[1]),
        "the log": lambda: shoal.log.find(f'"event":"{event}'),
    }, "the end", timeout)
