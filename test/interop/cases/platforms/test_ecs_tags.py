"""Tests the setting node.ecs_tags, with which shoal reads its `zone` and `version` tags from ECS. A mock on loopback
stands in for ECS's task metadata endpoint."""
import http.server
import json
import signal
import threading

from rig import POOL, RotationWatch, check, etcd, free_port, merged, test, toml_text, wait_until
from rig.cli import doctor

ON = {"node": {"ecs_tags": True}}
WARNING = "starting without tags from ECS"
MISSING = "tags from ECS are missing"
BUSY = b"HTTP/1.1 429 Too Many Requests\r\n\r\n"


def answer(chunked=False, **fields):
    """Returns an HTTP response with task metadata, modelled on the examples at
    docs.aws.amazon.com/AmazonECS/latest/developerguide/task-metadata-endpoint-v4-fargate-examples.html."""
    body = json.dumps({"Cluster": "shoal", "Family": "web", "Revision": "7", "Limits": {"CPU": 0.25},
                       "Containers": [{"Name": "x" * 100_000}], "AvailabilityZone": "eu-1a", **fields}).encode()
    if not chunked:
        return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
    pieces = [body[at:at + 2048] for at in range(0, len(body), 2048)] + [b""]
    chunks = b"".join(b"%x\r\n%s\r\n" % (len(piece), piece) for piece in pieces)
    return b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks


class Metadata(http.server.ThreadingHTTPServer):
    """Mocks the metadata endpoint. Each keyword argument maps a container's name to the raw HTTP response that it gets.
    None means that the mock never responds, and a list holds the responses to successive requests."""

    def __init__(self, **answers):
        self.asked = asked = []
        self.answers = answers

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                asked.append(self.path)
                said = answers[self.path.split("/")[2]]
                said = said.pop(0) if isinstance(said, list) else said
                try:
                    self.rfile.read() if said is None else self.wfile.write(said)
                except ConnectionError:
                    pass  # shoal may close the connection before it has read the whole response.
        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def env(self, name):
        return {"ECS_CONTAINER_METADATA_URI_V4": f"http://127.0.0.1:{self.server_port}/v4/{name}"}


def start_sidecar(scene, haproxy, env, **more):
    proxy = scene.sidecar(haproxy, more={**ON, "haproxy": {"prefer": "zone"}, **more}, start=False)
    proxy.env = env
    return proxy.start()


def tags_of(proxy):
    return {name: (one["tags"].get("zone"), one["tags"].get("version")) for name, one in proxy.members().items()}


def weight(haproxy, node):
    return int(haproxy.tell(f"get weight {POOL}/{haproxy.server_of(node).name}").split()[0])


@test(seconds=60)
def test_ecs_gives_both_roles_zone_and_version_unless_they_have_their_own_and_sighup_keeps_them(scene):
    ecs = Metadata(proxy=answer(Revision="2"), near=answer(chunked=True), far=answer(AvailabilityZone="eu-1b"))
    haproxy = scene.haproxy()
    proxy = start_sidecar(scene, haproxy, ecs.env("proxy"))
    for name, node in (("near", {}), ("near2", {"tags": {"version": "blue"}}), ("far", {}),
                       ("own", {"tags": {"zone": "x", "version": "y"}}), ("off", {"ecs_tags": False})):
        scene.task(proxy, name, more={"node": {"ecs_tags": True, **node}}, env=ecs.env(name.rstrip("2")))
    haproxy.wait_in_rotation("near", "near2", "far", "own", "off")
    expected = {"proxy": ("eu-1a", "2"), "near": ("eu-1a", "7"), "near2": ("eu-1a", "blue"), "far": ("eu-1b", "7"),
                "own": ("x", "y"), "off": (None, None)}
    check(tags_of(proxy) == expected, f"{tags_of(proxy)}")
    wait_until(lambda: weight(haproxy, "near") > weight(haproxy, "far"), 10, "the own zone to be preferred")
    proxy.settings["haproxy"]["prefer"] = "version"
    proxy.settings["haproxy"]["shares"] = [f"{POOL} version=blue 90%"]
    with open(proxy.config, "w", encoding="utf-8") as f:
        f.write(toml_text(proxy.settings))
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: weight(haproxy, "near2") > weight(haproxy, "near") == weight(haproxy, "far"), 10, "the reload")
    check(tags_of(proxy) == expected and not proxy.log.find("need a restart"), f"after SIGHUP: {tags_of(proxy)}")
    check(sorted(ecs.asked) == [f"/v4/{name}/task" for name in ("far", "near", "near", "proxy")], f"{ecs.asked}")


@test(seconds=60)
def test_a_task_that_gets_no_tags_from_ecs_says_why_and_serves(scene):
    ecs = Metadata(silent=None, moved=b"HTTP/1.1 302 Found\r\nLocation: /v4/other/task\r\n\r\n", cut=answer()[:-1],
                   long=answer(Cluster="x" * 2**20), zoneless=answer(AvailabilityZone=None), full=answer(),
                   stopped=None, httpd=None)
    cases = {"silent": "no answer within 5 s", "moved": "status 302", "cut": "was complete", "long": "than 1024 KiB",
             "zoneless": "has no AvailabilityZone", "full": "no room for version", "unset": "is not set",
             "closed": "nothing is listening there", "named": "with an IP address"}
    variable = "ECS_CONTAINER_METADATA_URI_V4"
    envs = {"unset": {}, "closed": {variable: f"http://127.0.0.1:{free_port()}/v4/a"},
            "named": {variable: f"http://localhost:{ecs.server_port}/v4/named"}}
    haproxy = scene.haproxy()
    proxy = start_sidecar(scene, haproxy, {})
    padding = {"node": {"ecs_tags": True, "tags": {"a": "x" * 255, "b": "x" * 185}}}
    tasks = {name: scene.task(proxy, name, more=padding if name == "full" else ON, env=envs.get(name, ecs.env(name)))
             for name in cases}
    # A stop signal that arrives while shoal waits for the metadata must lead to a clean exit. The signal must neither
    # be ignored nor kill the process.
    stopped = scene.task(proxy, "stopped", more=ON, env=ecs.env("stopped"), start=False).start(wait=False)
    httpd = scene.task(proxy, "httpd", more=merged(ON, {"task": {"drain_on": ["SIGWINCH"]}}), env=ecs.env("httpd"),
                       start=False).start(wait=False)
    wait_until(lambda: {"/v4/stopped/task", "/v4/httpd/task"} <= set(ecs.asked), 10, "the requests")
    httpd.signal(signal.SIGWINCH)
    check(stopped.stop(20) == 0, "SIGTERM during the wait did not end the task with 0")
    check(httpd.wait(20) == 0, "a signal of task.drain_on during the wait did not end the task with 0")
    haproxy.wait_in_rotation(*cases)
    for name, reason in cases.items():
        check(tasks[name].log.find(f"{WARNING}.*{reason}"), f"{name} does not say: {reason}")
        doctor.wait_for(tasks[name], f"{MISSING}.*{reason}")
    some = {name: tags for name, tags in tags_of(proxy).items() if any(tags)}
    check(some == {"zoneless": (None, "7"), "full": ("eu-1a", None)}, f"{some}")
    times = [ecs.asked.count(f"/v4/{name}/task") for name in ("zoneless", "full", "other", "named")]
    check(times == [1, 1, 0, 0], f"{ecs.asked}")
    # A sidecar that has no zone tag must not treat tasks without a zone tag as being in its own zone.
    check(proxy.log.find(WARNING) and weight(haproxy, "full") == weight(haproxy, "unset"), "a zone is preferred")


@test(seconds=60)
def test_tags_from_ecs_reach_the_sidecar_through_etcd(scene):
    ecs = Metadata(web=answer())
    settings = merged(etcd.Cluster(scene).settings(), ON)
    proxy = scene.sidecar(scene.haproxy(), more=settings)
    scene.task((), "web", more=merged(settings, {"etcd": {"value": "json"}}), env=ecs.env("web"))
    servers = wait_until(lambda: json.loads(proxy.command("servers", "-o", "json"))["servers"], 20, "a server", 0.1)
    check(servers[0].get("tags") == {"zone": "eu-1a", "version": "7"}, f"{servers}")


@test(seconds=60)
def test_the_id_of_an_ecs_task_is_shown_and_selects_it(scene):
    ids = {"proxy": "0" * 32, "web": "158d1c8083dd49d6b527399fd6414f5c", "keyed": "e9028f8d5d8e4f258373e7b93ce9a3c3"}
    ecs = Metadata(**{name: answer(TaskARN=f"arn:aws:ecs:eu-west-1:111122223333:task/shoal/{its}")
                      for name, its in ids.items()})
    store, haproxy = etcd.Cluster(scene), scene.haproxy()
    proxy = start_sidecar(scene, haproxy, ecs.env("proxy"), etcd=store.settings()["etcd"])
    scene.task(proxy, "web", more=ON, env=ecs.env("web"))
    scene.task((), "keyed", more=merged(store.settings(value="json"), ON), env=ecs.env("keyed"))
    for command, names in (("servers", ("web", "keyed")), ("members", ("proxy", "web"))):
        wait_until(lambda c=command, n=names: all(f"ecs_task={ids[name]}" in proxy.command(c) for name in n), 20,
                   f"the ids in `shoal {command}`", 0.2)
    chosen = proxy.command("servers", "--tag", f"ecs_task={ids['web']}")
    check(ids["web"] in chosen and ids["keyed"] not in chosen, chosen)


@test(seconds=60)
def test_a_few_failures_of_ecs_are_retried_before_the_start(scene):
    ecs = Metadata(a=[BUSY, b"", answer()], b=[b"HTTP/1.1 500 Error\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n{}", answer()])
    for name in ecs.answers:
        tags = tags_of(scene.task((), name, more=ON, env=ecs.env(name)))
        check(tags == {name: ("eu-1a", "7")}, f"{tags}")


def check_rules_during_an_outage(scene, settings):
    ecs = Metadata(early=BUSY, late=b"")
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=settings)

    def task(name, node):
        more = merged(settings, {**node, "etcd": {"value": "json"}}) if settings else node
        return scene.task(() if settings else proxy, name, more=more, env=ecs.env(name))

    def wait_weights(**wanted):
        """Waits until each named task is in rotation (value 1) or is kept out of rotation by a `shoal share` rule
        (value 0)."""
        def weights():
            rows = json.loads(proxy.command("servers", "-o", "json"))["servers"]
            serving = {server.name for server in haproxy.servers() if server.in_rotation}
            return {name: row["server"] in serving for name in wanted for row in rows
                    if name in row["server"] and row["state"] in ("serving", "standby")}
        wait_until(lambda: weights() == wanted, 30, f"{wanted}", 0.2)

    stable, early = task("stable", {"node": {"tags": {"version": "6"}}}), task("early", ON)
    wait_weights(stable=1, early=1)
    proxy.command("share", POOL, "version=7", "0%")
    wait_weights(stable=1, early=0)
    watch = RotationWatch(haproxy)
    late = task("late", ON)
    wait_weights(stable=1, early=0, late=0)
    for shoal in (proxy, late):
        doctor.wait_for(shoal, MISSING)
    ecs.answers["late"] = answer()
    wait_until(lambda: "zone=eu-1a" in proxy.command("servers"), 30, "the tags", 0.2)
    check(stable.stop() == 0, "the stop has failed")
    # Only tasks that the rule keeps out remain, but a rule never leaves a backend without servers. The sidecar prefers
    # `early`, whose version is still unknown, to `late`, whose version is known to have 0%.
    wait_weights(early=1, late=0)
    ecs.answers["early"] = answer(Revision="6")
    wait_until(lambda: MISSING not in str([doctor.of(proxy), doctor.of(early)]), 30, "the end of the finding", 0.5)
    check(not any("late" in name for _, names in watch.stop() for name in names), "version 7 was in rotation")
    proxy.command("share", POOL, "version=7", "100%")
    wait_weights(early=0, late=1)


@test(seconds=120)
def test_a_task_that_waits_for_its_tags_does_not_slip_past_a_rule(scene):
    check_rules_during_an_outage(scene, {})


@test(seconds=120)
def test_a_task_that_waits_for_its_tags_does_not_slip_past_a_rule_in_etcd(scene):
    check_rules_during_an_outage(scene, etcd.Cluster(scene).settings())


@test(seconds=60)
def test_a_sidecar_prefers_its_zone_once_ecs_has_told_it(scene):
    ecs = Metadata(proxy=BUSY)
    haproxy = scene.haproxy()
    proxy = start_sidecar(scene, haproxy, ecs.env("proxy"))
    for name, zone in (("near", "eu-1a"), ("near2", "eu-1a"), ("far", "eu-1b")):
        scene.task(proxy, name, more={"node": {"tags": {"zone": zone}}})
    haproxy.wait_in_rotation("near", "near2", "far")
    ecs.answers["proxy"] = answer()
    wait_until(lambda: weight(haproxy, "near") > weight(haproxy, "far"), 30, "the own zone to be preferred", 0.1)
    check(tags_of(proxy)["proxy"] == ("eu-1a", "7"), f"{tags_of(proxy)}")
