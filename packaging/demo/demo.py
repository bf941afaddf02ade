#!/usr/bin/python3
"""The demo behind packaging/demo/run. It plays on the same stage as the interop tests: test/interop/rig
starts and ends the programs, programs/worker.py is the HTTP worker on descriptor 3, test/interop/load.py sends
the requests."""
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "test", "interop"))
from rig import GRACE_SECONDS, PROGRAMS, PYTHON, SHOAL, Failure, Scene, servers_in, wait_until  # noqa: E402
from rig.clients import UNLIMITED, Load  # noqa: E402
from rig.proxy.proxy import Proxy, routed_task, serving_task  # noqa: E402

BEGUN = time.monotonic()
HOST = "app.example.com"  # A route, and so the name of its backend.
LOCAL = {"node": {"local": True}, "log": {"level": "info", "format": "text"}}


def tell(text):
    print(f"\n[{time.monotonic() - BEGUN:5.1f} s] {text}", flush=True)


def servers(proxy):
    """Of HOST's backend, as HAProxy itself lists them."""
    return servers_in(f"{proxy.dir}/admin.sock", HOST) or []


def show_table(proxy):
    """The columns of `show servers state` that a person reads."""
    print(f"    {'server':<24} {'address':<18} {'weight':>6}  state")
    for server in sorted(servers(proxy), key=lambda s: s.name):
        state = "in rotation" if server.in_rotation else "maintenance" if server.admin & 1 else "not in rotation"
        print(f"    {server.name:<24} {server.address + ':' + str(server.port):<18} {server.weight:>6}  {state}")
    sys.stdout.flush()


def show_answers(proxy, url, requests):
    answers = {}
    for _ in range(requests):
        answer = proxy.client.get(url)
        who = answer.worker if answer.status == 200 else f"status {answer.status}"
        answers[who] = answers.get(who, 0) + 1
    print(f"    {url:<28} " + ", ".join(f"{who}: {count}" for who, count in sorted(answers.items())), flush=True)
    return answers


def show_file(shoal):
    with open(shoal.config, encoding="utf-8") as f:
        print("".join(f"    {line}" for line in f), end="", flush=True)


def show_command(proxy, *words, expected=0):
    print(f"    $ shoal {' '.join(words)}", flush=True)
    argv = [SHOAL, *words, "--control-socket", proxy.settings["control"]["socket"]]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
        try:
            for line in command.stdout:
                print(f"    {line}", end="", flush=True)
        except KeyboardInterrupt:
            command.kill()
            raise
    if command.returncode != expected:
        raise Failure(f"shoal {words[0]} exited {command.returncode}")


def play_bad_release(scene, proxy):
    tell("Version v2 answers a fifth of its requests with 500, but nobody knows yet. It starts on standby:")
    show_command(proxy, "share", HOST, "version=v2", "0%")
    with open(scene.path("canary.mode"), "w", encoding="ascii") as f:
        f.write("20")
    worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), "canary", f.name]
    routed_task(scene, proxy, "canary", HOST,
                more={"node": {"local": True, "tags": {"version": "v2"}}, "worker": {"command": worker}})
    show_command(proxy, "wait", "--backend", HOST, "--tag", "version=v2", "--serving", "1", "--timeout", "30s")

    tell("It is rolled out under load:")
    load = Load(proxy.http_port, host=HOST, seconds=60, clients=2, posts=False)
    show_command(proxy, "rollout", HOST, "version=v2", "--steps", "5,25,100", "--hold", "8s", "--timeout", "40s",
                 expected=1)
    result = load.result()
    print(f"    it exited 1; {result['failed']} of {result['ok'] + result['failed']} requests failed meanwhile")
    tell("300 requests after the rollback; answers came from:")
    if set(show_answers(proxy, f"{HOST}/", 300)) != {"one", "four"}:
        raise Failure("the bad version still gets requests")


def play_second_service(scene, proxy):
    tell(f"A second service claims {HOST}/api. The proxy's routes:")
    serving_task(scene, proxy, "api", f"{HOST}/api", more=LOCAL)
    show_command(proxy, "routes")
    tell("The longest route wins; a host that nobody has claimed gets 404:")
    for url, who in ((f"{HOST}/api/users", "api"), ("other.example.com/", "status 404")):
        if set(show_answers(proxy, url, 10)) != {who}:
            raise Failure(f"{url} is misrouted")


def play(scene):
    tell("`shoal -c proxy.toml` runs HAProxy. There is no haproxy.cfg to write:")
    # Ejection could end the bad release before the rollout has compared the versions.
    proxy = Proxy(scene, more={**LOCAL, "proxy": {"access_log": False}, "haproxy": {"eject": False}})
    show_file(proxy)

    tell("Three tasks, each `shoal -c task.toml` with a route and an HTTP server as its worker. The file of the first:")
    tasks = {name: routed_task(scene, proxy, name, HOST, worker=["--slow", "2"], more=LOCAL)
             for name in ("one", "two", "three")}
    show_file(tasks["one"])
    proxy.wait_serving(*tasks.values())
    play_second_service(scene, proxy)
    tell(f"HAProxy's table for {HOST}:")
    show_table(proxy)
    tell("300 requests through HAProxy; answers came from:")
    answers = show_answers(proxy, f"{HOST}/", 300)
    if set(answers) != set(tasks) or min(answers.values()) < 50:
        raise Failure("the answers are not balanced")

    tell("Starting continuous load (GET, which HAProxy may retry; keep-alive and new connections).")
    load = Load(proxy.http_port, host=HOST, seconds=120, posts=False, rate=UNLIMITED)
    time.sleep(2)  # So that a reader sees three workers at work.
    tell("`two` is stopped: SIGTERM to its shoal.")
    begun = time.monotonic()
    status = tasks["two"].stop(timeout=25)
    took = time.monotonic() - begun
    print(f"    it left rotation, its worker was told to stop, and it exited {status}: {took:.2f} s")
    show_table(proxy)

    tell("`three` is killed: SIGKILL to its shoal, its worker dies with it.")
    begun = time.monotonic()
    tasks["three"].kill()
    wait_until(lambda: all(s.admin & 1 for s in servers(proxy) if s.belongs_to("three")), 20,
               "the killed task's server in maintenance")
    print(f"    the proxy noticed, and HAProxy has it in maintenance: {time.monotonic() - begun:.1f} s")
    show_table(proxy)

    tell("`four` arrives.")
    begun = time.monotonic()
    serving_task(scene, proxy, "four", HOST, worker=["--slow", "2"], more=LOCAL)
    print(f"    in rotation {time.monotonic() - begun:.2f} s after its start")
    show_table(proxy)

    tell(f"Servers that have gone are deleted from HAProxy once they have been {GRACE_SECONDS} s in maintenance ...")
    wait_until(lambda: len(servers(proxy)) == 2, 90, "the deletion of both servers", every=0.05)
    show_table(proxy)
    result = load.result()
    sent = result["ok"] + result["failed"]
    tell(f"{sent} requests were sent meanwhile, {result['failed']} failed. Answers came from:")
    print("    " + ", ".join(f"{who}: {count}" for who, count in sorted(result["by_worker"].items())))
    for error in result["errors"]:
        print(f"    failed: {error}")
    if result["failed"]:
        raise Failure("requests failed")
    play_bad_release(scene, proxy)


def main():
    def stop(*_):
        raise KeyboardInterrupt
    signal.signal(signal.SIGTERM, stop)
    scene = Scene()
    try:
        play(scene)
    except KeyboardInterrupt:
        tell("Stopped.")
        return 130
    except Failure as failure:
        tell(f"This went wrong: {failure}")
        print(scene.logs())
        return 1
    finally:
        scene.close(remove=True)
    tell("Done; all processes have been stopped.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
