"""Tests that the proxy starts and recovers after a power cut has damaged its files.

By default each kind of damage hits all files at once. With SHOAL_TEST_SOAK=1 it also hits each file alone."""
import concurrent.futures
import os
import pathlib
import re
import time

from rig import IS_SOAK, check, servers_in, test, wait_until
from rig.certificates import AUTHORITY, Certificate
from rig.cli.commands import said
from rig.proxy.authorities import Authority
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy, routed_task

APP = "app.example.com"
API = f"{APP}/api"
ROUTES_LOST = "stored routes are damaged|damaged.*routes.map"


def zeroed(data, begin, end):
    begin, end = int(len(data) * begin), int(len(data) * end)
    return data[:begin] + bytes(end - begin) + data[end:]


def without_last_item(data):
    """Cuts the file where the rest looks whole: before the route API, the last certificate, or the last line."""
    starts = [found.start() for pattern in (rb"\n(?=.)", rb"\n-----BEGIN", rb"\n#@ \S+/api")
              for found in list(re.finditer(pattern, data))[-1:]]
    return data[:starts[-1] + 1] if starts else b""


DAMAGES = {
    "zeroed": lambda data: zeroed(data, 0, 1),
    "empty": lambda data: b"",
    "zeroed at the start": lambda data: zeroed(data, 0, 0.3),
    "zeroed in the middle": lambda data: zeroed(data, 0.4, 0.8),
    "zeroed at both ends": lambda data: zeroed(zeroed(data, 0, 0.3), 0.5, 1),
    "cut in half": lambda data: data[:len(data) // 2],
    "cut between items": without_last_item,
}


def answers(client, wanted):
    try:
        return all(client.who(url) == who for url, who in wanted.items())
    except OSError:
        return False


@test(seconds=900 if IS_SOAK else 180)
def test_the_proxy_recovers_from_any_damage_to_its_files(scene):
    authority = Authority(scene)
    leaf = Certificate.existing(authority.ca_file).issue("middle", AUTHORITY).issue("app", f"subjectAltName=DNS:{APP}")
    folder = pathlib.Path(scene.path("certificates"))
    folder.mkdir()
    (folder / "app.pem").write_bytes(pathlib.Path(leaf.key).read_bytes() + pathlib.Path(leaf.chain).read_bytes())
    lines = {"frontend": "http-after-response set-header X-Lines yes"}
    proxy = Proxy(scene, https=True, more={"proxy": {"certificates": str(folder), "lines": lines}})
    secure, directory = Client(proxy.https_port, authority.ca_file), pathlib.Path(proxy.dir)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP), routed_task(scene, proxy, "api", API))
    wait_until(lambda: all(path.exists() and path.read_bytes().count(b"127.0.0.1") >= 2
                           for path in (directory / "pool.json", directory / "haproxy.cfg")), 30, "the saved servers")
    proxy.kill()
    whole = {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}
    check({"routes.map", "crt.list", "lines.json"} < {path.name for path in whole}, f"the files are {list(whole)}")
    for kind, damage in DAMAGES.items():
        copies = [path for path in whole if path.parent.name == "loaded"]
        alone = [[path] for path in whole if whole[path]] if IS_SOAK else [copies] * (kind == "cut between items")
        for hit in [list(whole), *alone]:
            what = f"{[path.name for path in hit]} {kind}"
            for path, data in whole.items():
                path.write_bytes(damage(data) if path in hit else data)
            mark = proxy.log.mark()
            proxy.start()
            wait_until(lambda: answers(secure, {APP: "web", API: "api"}), 60, f"the recovery from {what}", every=0.05)
            check(secure.get(APP).headers["X-Lines"], f"the lines are lost with {what}")
            check(bool(proxy.log.find(ROUTES_LOST, mark)) == (directory / "routes.map" in hit), f"the log with {what}")
            proxy.kill()


@test()
def test_the_first_requests_after_a_power_cut_wait_for_their_tasks(scene):
    proxy = Proxy(scene)
    names = {f"{name}.test": name for name in "abc"}
    tasks = [routed_task(scene, proxy, name, host) for host, name in names.items()]
    proxy.wait_serving(*tasks)
    saved = pathlib.Path(f"{proxy.dir}/haproxy.cfg")
    wait_until(lambda: saved.read_bytes().count(b"server shoal-") == len(tasks), 30, "the saved servers")
    for program in (proxy, *tasks):
        program.kill()

    def first_answer(host):
        def attempt():
            try:
                return proxy.client.who(host)
            except ConnectionRefusedError:
                return None
        return wait_until(attempt, 30, f"an answer for {host}", every=0.005)

    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        answered = pool.map(first_answer, names)
        proxy.start()
        time.sleep(1)
        for task in tasks:
            task.start(wait=False)
        found = list(answered)
    check(found == list(names.values()), f"the first requests have got {found}")


@test()
def test_what_is_left_of_the_routes_does_not_take_the_requests_of_lost_ones(scene):
    proxy = Proxy(scene)
    tasks = [routed_task(scene, proxy, name, route) for name, route in (("a", "a.test"), ("web", APP), ("api", API))]
    proxy.wait_serving(*tasks)
    proxy.kill()
    for task in tasks:
        task.kill()
    path = pathlib.Path(f"{proxy.dir}/routes.map")
    path.write_bytes(without_last_item(path.read_bytes()))
    proxy.start()
    proxy.client.expect({"a.test": 503, APP: 404, API: 404})


@test()
def test_a_damaged_map_of_somebody_else_is_not_overwritten(scene):
    proxy = Proxy(scene, start=False)
    os.mkdir(proxy.dir)
    path = pathlib.Path(f"{proxy.dir}/routes.map")
    for data in (b"shop.test/ shop\n" + bytes(100), b"# shoal routes 2\n" + bytes(100)):
        path.write_bytes(data)
        code, _, errors = said("-c", proxy.config)
        check(code != 0 and "routes.map" in errors and path.read_bytes() == data, f"exit code {code}: {errors}")
    path.write_bytes(data := bytes(100) + b"\nshop.test/ shop\n")
    proxy.start()
    check(pathlib.Path(f"{path}.damaged").read_bytes() == data, "the remains of unknown origin are not kept")


@test()
def test_a_sidecar_recovers_from_a_zeroed_route_map(scene):
    proxy = Proxy(scene, more={"haproxy": {"backends": ["web"]}}, start=False)
    pathlib.Path(scene.path("own.cfg")).write_text(said("proxy", "--print", "-c", proxy.config)[1], encoding="utf-8")
    path, admin = pathlib.Path(f"{proxy.dir}/routes.map"), f"{proxy.dir}/admin.sock"
    path.write_bytes(bytes(4096))
    scene.run("haproxy", ["haproxy", "-db", "-f", scene.path("own.cfg")])
    wait_until(lambda: servers_in(admin, "web") is not None, 20, "HAProxy")
    sidecar = scene.sidecar(name="sidecar", socket_path=admin,
                            more={"haproxy": {"route_map": str(path), "backends": ["web"]}})
    routed_task(scene, sidecar, "web", APP, backend="web")
    wait_until(lambda: answers(proxy.client, {APP: "web"}), 30, "the route")
    check(sidecar.log.find(ROUTES_LOST) and 0 not in path.read_bytes(), "the loss is not logged or not mended")
