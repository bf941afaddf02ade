"""node.ecs_tags, with a mock of ECS's task metadata endpoint on loopback."""
import http.server
import json
import signal
import threading

from rig import POOL, check, etcd, free_port, merged, test, toml_text, wait_until

ON = {"node": {"ecs_tags": True}}
WARNING = "starting without tags from ECS"


def answer(chunked=False, **fields):
    """As in docs.aws.amazon.com/AmazonECS/latest/developerguide/task-metadata-endpoint-v4-fargate-examples.html."""
    body = json.dumps({"Cluster": "shoal", "Family": "web", "Revision": "7", "Limits": {"CPU": 0.25},
                       "Containers": [{"Name": "x" * 100_000}], "AvailabilityZone": "eu-1a", **fields}).encode()
    if not chunked:
        return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
    pieces = [body[at:at + 2048] for at in range(0, len(body), 2048)] + [b""]
    chunks = b"".join(b"%x\r\n%s\r\n" % (len(piece), piece) for piece in pieces)
    return b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks


class Metadata(http.server.ThreadingHTTPServer):
    """Gives each container the bytes under its name, or never an answer if they are None."""

    def __init__(self, **answers):
        self.asked = asked = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                asked.append(self.path)
                said = answers[self.path.split("/")[2]]
                try:
                    self.rfile.read() if said is None else self.wfile.write(said)
                except ConnectionError:
                    pass  # shoal has had enough.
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
                   long=answer(Cluster="x" * 2**20), zoneless=answer(AvailabilityZone=None), full=answer())
    cases = {"silent": "no answer within 5 s", "moved": "status 302", "cut": "is incomplete", "long": "than 1 MiB",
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
    # A stop during the wait is neither lost nor the end of the process by the signal.
    stopped = scene.task(proxy, "stopped", more=ON, env=ecs.env("silent"))
    httpd = scene.task(proxy, "httpd", more=merged(ON, {"task": {"drain_on": ["SIGWINCH"]}}), env=ecs.env("silent"))
    wait_until(lambda: ecs.asked.count("/v4/silent/task") == 3, 10, "the requests")
    httpd.signal(signal.SIGWINCH)
    check(stopped.stop(20) == 0, "SIGTERM during the wait did not end the task with 0")
    check(httpd.wait(20) == 0, "a signal of task.drain_on during the wait did not end the task with 0")
    haproxy.wait_in_rotation(*cases)
    for name, reason in cases.items():
        check(tasks[name].log.find(f"{WARNING}.*{reason}"), f"{name} does not say: {reason}")
    some = {name: tags for name, tags in tags_of(proxy).items() if any(tags)}
    check(some == {"zoneless": (None, "7"), "full": ("eu-1a", None)}, f"{some}")
    check(len(ecs.asked) == 8, f"{ecs.asked}")
    # A sidecar without a zone does not prefer the tasks that have none either.
    check(proxy.log.find(WARNING) and weight(haproxy, "full") == weight(haproxy, "unset"), "a zone is preferred")


@test(seconds=60)
def test_tags_from_ecs_reach_the_sidecar_through_etcd(scene):
    ecs = Metadata(web=answer())
    settings = merged(etcd.Cluster(scene).settings(), ON)
    proxy = scene.sidecar(scene.haproxy(), more=settings)
    scene.task((), "web", more=merged(settings, {"etcd": {"value": "json"}}), env=ecs.env("web"))
    proxy.wait_for_control_socket()
    servers = wait_until(lambda: json.loads(proxy.command("servers", "-o", "json"))["servers"], 20, "a server", 0.1)
    check(servers[0].get("tags") == {"zone": "eu-1a", "version": "7"}, f"{servers}")
