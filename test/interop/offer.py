#!/usr/bin/python3
"""Records the public interface of a shoal release as JSON, so that later versions can be checked for compatibility.

    SHOAL_BIN=PROGRAM offer.py > test/vectors/released/COMMIT.json

PROGRAM is the released executable. Run the script in a checkout of the same commit, because it takes the log's events
from the source, and the metrics from docs/reference/metrics.md.

Everything else is recorded by running the program: its settings, help and exit codes, and the responses of live tasks
and sidecars. Each file is written once, at the time of its release. The script needs HAProxy, etcd, lego and Pebble,
and permission to create a network namespace.

test_released.py runs the same commands against the current program, and reports what is missing."""
import functools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import tomllib

from rig import (KEY_TEXT, ROOT, SHOAL, Failure, Log, Scene, check, documents, free_port, offer_acme, offer_cluster,
                 offer_options, offer_proxy, offer_shares, offer_tokens, toml_text, wait_until)
from rig.core.privileges import drop_for_all_children
from rig.offer_cluster import fields

RELEASED = os.path.join(ROOT, "test", "vectors", "released")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "SHOAL_CONTROL_SOCKET": "off"}
NEW_KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s="
IN_USE = "PORT-IN-USE"  # In a command's arguments, this is replaced by a local port that is already in use.


def run(words, variables=None, folder=None):
    """Runs shoal with these arguments until it exits, and returns (exit status, stdout)."""
    done = subprocess.run([SHOAL, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                          timeout=30, env={**ENVIRONMENT, **(variables or {})}, cwd=folder)
    return (done.returncode if done.returncode >= 0 else 128 - done.returncode), done.stdout


def as_answer(status, out, is_json=True):
    return {"exit status": int(status), **(fields(json.loads(out)) if is_json and out.strip() else {})}


def released(commit):
    """Returns the recorded interface of the release at `commit`."""
    with open(os.path.join(RELEASED, f"{commit}.json"), encoding="utf-8") as f:
        return json.load(f)


def bound_to(commit, function):
    @functools.wraps(function)
    def run_test(scene):
        function(scene, commit)
    return run_test


def for_releases(function, commits):
    """Defines a test NAME_since_COMMIT that calls `function(scene, commit)`, for each release in `commits`."""
    for commit in sorted(commits):
        made = bound_to(commit, function)
        made.__name__ += f"_since_{commit}"
        made.shoal_test = {**function.shoal_test, "alone": False}
        setattr(sys.modules[function.__module__], made.__name__, made)


def for_each_release(function):
    """Defines a test for each release whose interface is recorded."""
    for_releases(function, [name.removesuffix(".json") for name in os.listdir(RELEASED)])


# --- Settings


def values_worth_trying(setting):
    """Returns a setting's example, its default, each of its choices, and the limits of its range."""
    tried = [tomllib.loads(f"value = {setting['example']}")["value"]]
    words = re.fullmatch(r"[a-z-]+(\|[a-z-]+)+", setting["value"])
    tried += [{"true": True, "false": False}.get(w, w) for w in (setting["value"].split("|") if words else [])]
    if setting["default"] and isinstance(tried[0], str):
        tried.append(setting["default"])
    if setting["limits"] and not isinstance(tried[0], list):
        tried += [type(tried[0])(end) for end in setting["limits"].split(" to ")]
    return [value for i, value in enumerate(tried) if value not in tried[:i]]


def as_file(key, value):
    table, _, name = key.rpartition(".")
    if isinstance(value, dict):
        return toml_text({key: value})
    return toml_text({table: {name: value}} if table else {name: value})


def as_words(value):
    if isinstance(value, dict):
        return [f"{name}={text}" for name, text in value.items()]
    if isinstance(value, list) and isinstance(value[0], dict):  # Only services are lists of tables.
        return [";".join(",".join(f"{key}={','.join(as_words(v))}" for key, v in one.items()) for one in value)]
    return [str(word).lower() if isinstance(word, bool) else str(word)
            for word in (value if isinstance(value, list) else [value])]


# Each of these settings is valid only together with the settings in the given variables.
COMPANIONS = {
    "acme.email": {"SHOAL_ACME_ACCEPT_TERMS": "true", "SHOAL_PROXY_DOMAINS": "example.com"},
    "proxy.proxy_protocol": {"SHOAL_PROXY_TRUSTED": "10.0.0.0/16"},
    "haproxy.prefer": {"SHOAL_NODE_TAGS": "zone=a"},
    "gossip.enabled": {"SHOAL_ETCD_ENDPOINTS": "127.0.0.1"},
    "etcd.user": {"SHOAL_ETCD_PASSWORD_FILE": "password"}, "etcd.password_file": {"SHOAL_ETCD_USER": "user"},
    "etcd.cert_file": {"SHOAL_ETCD_KEY_FILE": "key"}, "etcd.key_file": {"SHOAL_ETCD_CERT_FILE": "certificate"},
    "haproxy.template": {"SHOAL_HAPROXY_CONFIG_FILE": "out"}, "haproxy.config_file": {"SHOAL_HAPROXY_TEMPLATE": "in"},
    "haproxy.mode": {"SHOAL_HAPROXY_TEMPLATE": "in", "SHOAL_HAPROXY_CONFIG_FILE": "out",
                     "SHOAL_HAPROXY_RELOAD_COMMAND": '["true"]'},
}


def ways_to_say(setting, value):
    """Yields inputs for printed() that set the same value in the settings file, in a variable and with flags."""
    role = setting["for"] if setting["for"] in ("sidecar", "proxy") else "task"
    is_command = setting["value"].startswith("COMMAND")
    base = {"role": role, "key": setting["key"], "file": "", "variables": {}, "flags": []}
    if role == "task" and setting["key"] not in ("worker.command", "task.attach"):
        base["variables"] = {"SHOAL_WORKER_COMMAND": '["./server"]'}
    base["variables"].update(COMPANIONS.get(setting["key"], {}))
    yield {**base, "file": as_file(setting["key"], value)}
    if setting["value"] == "JSON-ARRAY":
        value = json.dumps(value)
    if setting["variable"]:
        text = json.dumps(value) if is_command else ",".join(as_words(value))
        yield {**base, "variables": {**base["variables"], setting["variable"]: text}}
    if is_command:
        yield {**base, "flags": ["--", *value]}
    elif setting["flag"]:
        yield {**base, "flags": [word for text in as_words(value) for word in (setting["flag"], text)]}


def printed(way, folder):
    """Returns the setting's value as `shoal config print` shows it, or None if shoal rejects the input `way`."""
    path = os.path.join(folder, "offer.toml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(way["file"])
    status, out = run(["config", "print", way["role"], "-c", path, "-o", "json", *way["flags"]], way["variables"])
    return json.loads(out).get(way["key"], {}).get("value") if status == 0 else None


def settings():
    return {s["key"]: {name: s[name] for name in ("flag", "variable", "value", "limits", "default", "for", "example")}
            for s in documents.settings().values()}


def values(folder):
    ways = [way for key, setting in settings().items() for value in values_worth_trying(setting)
            for way in ways_to_say({"key": key, **setting}, value)]
    tried = [{**way, "printed": printed(way, folder)} for way in ways]
    return [way for way in tried if way["printed"] is not None]


def defaults():
    """Returns each role's default settings, except those whose value differs at each start."""
    found = {}
    for role, variables in (("task", {"SHOAL_WORKER_COMMAND": '["./server"]'}), ("sidecar", {})):
        first, second = (json.loads(run(["config", "print", role, "-o", "json"], variables)[1]) for _ in range(2))
        found[role] = {key: row["value"] for key, row in first.items() if row == second[key]}
    return found


# --- Commands and their exit codes


def commands():
    """Returns a dict that maps each command, such as "keys list", to its flags."""
    return {f"{first} {second}".strip(): sorted(documents.flags_of(first))
            for first, second in sorted(documents.commands())}


TASK = ["task", "--bind", "127.0.0.1", "--listen", "127.0.0.1:0"]
ENDS = [
    [], ["sidecra"], ["status", "more"], ["task", "--no-such-flag"],
    ["config", "check", "task"], ["config", "check", "task", "--weight", "0", "--", "true"],
    ["config", "check", "task", "--", "true"], ["config", "check", "sidecar"], ["-c", "no-such-file.toml"],
    ["--version"], ["--help"], ["version", "-o", "json"], ["keygen", "-o", "json"],
    ["config", "reference", "-o", "json"], ["config", "print", "sidecar", "-o", "json"],
    ["config", "check", "task", "-o", "json"], ["config", "check", "sidecar", "-o", "json"],
    ["status", "--control-socket", "@nobody-is-there"], ["health", "--control-socket", "@nobody-is-there"],
    [*TASK, "--", "./no-such-worker"], [*TASK, "--", "/etc/passwd"],
    [*TASK, "--", "sh", "-c", "exit 7"], [*TASK, "--", "sh", "-c", "kill -9 $$"],
    [*TASK, "--", "sh", "-c", "exit {fd}"],
    [*TASK, "--", "sh", "-c", "test {addr}:{port} = $SHOAL_ADDR:$SHOAL_PORT && exit 5"],
    [*TASK, "--worker-ready-timeout", "200ms", "--", "sleep", "60"],
    ["task", "--bind", "127.0.0.1", "--listen", f"127.0.0.1:{IN_USE}", "--", "true"],
    ["sidecar", "--bind", f"127.0.0.1:{IN_USE}"],
]


def end_of(words, folder):
    """Runs a command, and returns its exit status and the fields of its JSON output."""
    with socket.socket() as listener, socket.socket(type=socket.SOCK_DGRAM) as datagrams:
        port = free_port()
        listener.bind(("127.0.0.1", port))
        datagrams.bind(("127.0.0.1", port))
        listener.listen()
        return as_answer(*run([word.replace(IN_USE, str(port)) for word in words], folder=folder),
                         is_json="json" in words)


# --- Responses of running tasks and sidecars


class Members:
    """Runs an encrypted cluster of a sidecar and three tasks, two of which are then suspended.

    The sidecar is configured for two HAProxies, of which only one exists."""

    def __init__(self, scene):
        scene.key = KEY_TEXT
        haproxy = scene.haproxy()
        sockets = [haproxy.socket, scene.path("no-haproxy.sock")]
        self.sidecar = scene.sidecar(haproxy, "sidecar", more={"haproxy": {"socket": sockets}})
        self.task, *others = [scene.task(self.sidecar, name) for name in ("task", "second", "third")]
        haproxy.wait_in_rotation("task", "second", "third")
        for other in others:  # The first task must know the other tasks before it can see them fail.
            self.task.wait_status(other.name, "alive", 40)
        # Suspend only the `shoal task` processes. Gossip declares them failed, but their workers keep serving, so the
        # sidecar can keep the workers in rotation.
        for other in others:
            other.signal(signal.SIGSTOP)
        wait_until(lambda: json.loads(self.sidecar.command("status", "-o", "json"))["sidecar"]["held"], 40,
                   "a server that is held in rotation", every=0.1)
        # `shoal keys` fails as long as an unresponsive member still counts as alive.
        for one in (self.sidecar, self.task):
            for other in others:
                one.wait_status(other.name, "failed", 40)

    def ask(self, whom, words):
        """Sends a command or HTTP request. Returns the response's field types, plus the exit code or HTTP status."""
        place = getattr(self, whom).settings["control"]["socket"]
        if words[0].startswith("/"):  # Request an HTTP path directly from the control socket.
            done = subprocess.run(["curl", "-s", "-w", "\n%{http_code}", "--unix-socket", place,
                                   f"http://localhost{words[0]}"], capture_output=True, text=True, check=False)
            out, _, status = done.stdout.rpartition("\n")
        else:
            status, out = run([*words, "--control-socket", place, "-o", "json"])
        return as_answer(status, out)

    def ask_until(self, whom, words, wanted=None):
        """Calls ask() and, for a read-only request, repeats it to collect fields that appear late.

        It stops when all `wanted` fields have appeared, or when nothing new has appeared for five seconds."""
        seen = self.ask(whom, words)
        until = time.monotonic() + 5
        while words[0] in LOOKS and (wanted is None or wanted.items() - seen.items()) and time.monotonic() < until:
            now = {**seen, **self.ask(whom, words)}
            until = time.monotonic() + 5 if now != seen else until
            seen = now
            time.sleep(0.2)
        return seen


LOOKS = ("status", "members", "health", "/v1/status", "/v1/members", "/v1/health", "/v1/ready", "/v1/nothing")
# The order matters, because some commands change the state that later ones see.
QUESTIONS = [
    *[(whom, [word]) for whom in ("task", "sidecar") for word in LOOKS],
    *[(whom, words) for whom in ("task", "sidecar")
      for words in (["health", "--ready"], ["keys", "list"], ["/v1/keys"])],
    ("task", ["event", "deploy", "now", "--coalesce"]),
    ("sidecar", ["drain", "task"]), ("task", ["maint", "task"]), ("sidecar", ["ready", "task"]),
    ("task", ["drain", "nobody"]),
    ("sidecar", ["keys", "remove", KEY_TEXT]),  # shoal refuses to remove the key that is in use.
    ("sidecar", ["force-leave", "second", "--prune"]),
    ("task", ["keys", "install", NEW_KEY]), ("task", ["keys", "use", NEW_KEY]), ("task", ["keys", "remove", KEY_TEXT]),
    ("sidecar", ["drain", "task", "--stop"]),
]


def answers(stage):
    return [{"of": whom, "words": words, "answer": stage.ask_until(whom, words)} for whom, words in QUESTIONS]


def log_fields(folder):
    """Maps each event in the directory's logs to the fields that all its lines have. Debug lines are ignored."""
    found = {}
    for name in sorted(os.listdir(folder)):
        for text in Log(os.path.join(folder, name)).text().splitlines() if name.endswith(".log") else []:
            line = json.loads(text) if text.startswith('{"time"') and text.endswith("}") else {"level": "debug"}
            if line["level"] != "debug":
                here = fields(line)
                seen = found.setdefault(line["event"], here)
                found[line["event"]] = {field: kind for field, kind in seen.items() if here.get(field) == kind}
    return found


# --- The worker's environment


def given_to_worker(scene):
    """Returns the environment variables and descriptors that a worker gets, for each value of worker.socket."""
    found = {}
    for way, words in (("pass", []), ("reserve", ["--bind", "reuse"]), ("reserve-close", ["--bind", "plain"])):
        task = scene.task([f"127.0.0.1:{free_port()}"], f"worker-{way}", worker=words,
                          more={"worker": {"socket": way}})
        start = task.worker.wait_for("start")
        found[way] = {"variables": sorted(start["env"]), "descriptors": start["fds"]}
    return found


def in_own_scene(record):
    scene = Scene()
    try:
        return record(scene)
    finally:
        scene.close(remove=True)


def events():
    """Returns the first words of each event that the source logs.

    documents.events_of_the_source() misses an event whose name is not written directly in the call that logs it, so
    the names from earlier recordings and from the manual come first. A new name ends at a comma or semicolon."""
    known = documents.events_of(documents.text_of("docs/reference/log.md"))
    for name in os.listdir(RELEASED):
        known.update(released(name.removesuffix(".json"))["events"])
    known = documents.still_logged(known)
    # A name of one word, such as "worker", does not stand for the longer events that begin with it.
    starts = tuple(name for name in known if " " in name)
    new = {event for event in documents.events_of_the_source() if not event.startswith(starts)}
    return sorted(known | {re.split("[,;] ", event)[0] for event in new})


def main():
    logged = events()
    shares, lease_flags = in_own_scene(offer_shares.shares), in_own_scene(offer_shares.lease_flags)
    proxy = in_own_scene(lambda own: offer_proxy.FullProxy(own).offer())
    options = in_own_scene(lambda own: offer_options.OptionsProxy(own).offer())
    tokens = in_own_scene(lambda own: offer_tokens.TokenCluster(own).offer())
    acme = in_own_scene(lambda own: offer_acme.AcmeProxy(own).offer())
    scene = Scene()
    try:
        found = {
            "shares": shares, "lease flags": lease_flags, "proxy": proxy,
            "options": options, "tokens": tokens, "acme": acme,
            "version": json.loads(run(["version", "-o", "json"])[1])["version"],
            "settings": settings(), "defaults": defaults(), "values": values(scene.dir), "commands": commands(),
            "ends": [{"words": words, "answer": end_of(words, scene.dir)} for words in ENDS],
            "worker": given_to_worker(scene), "answers": answers(Members(scene)),
            "cluster": offer_cluster.FullCluster(scene).steady_offer(),
            "metrics": offer_cluster.documented_metrics(os.path.join(ROOT, "docs", "reference", "metrics.md")),
            "events": logged, "log": log_fields(scene.dir),
        }
    except Failure as failure:
        sys.exit(f"{failure}\n{scene.logs()}")
    finally:
        scene.close(remove=True)
    check(all(found.values()), "nothing was found of " + ", ".join(name for name in found if not found[name]))
    print(json.dumps(found, indent=1, sort_keys=True))


if __name__ == "__main__":
    drop_for_all_children()
    main()
