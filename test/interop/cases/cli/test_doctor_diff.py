"""Tests the patches from `shoal doctor --diff` with the real `patch` and `haproxy -c`.

SHOAL_TEST_DIFFS sets the number of random configurations to try."""
import contextlib
import http.client
import os
import pathlib
import random
import re
import subprocess

from rig import POOL, ROOT, SEED, check, free_port, test, wait_until
from rig.cli.doctor import apply_diff, diff, doctor, of
from rig.clients import Load
from rig.haproxy import made_up
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy

DIFFS = int(os.environ.get("SHOAL_TEST_DIFFS", "12"))
PLAIN = """global
    httpclient.ssl.verify none
    stats socket {socket} mode 600 level admin

defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
    default-server maxconn 50 on-marked-down shutdown-sessions

frontend www
    bind 127.0.0.1:{port}
    http-request set-var(txn.count) str(web),nbsrv
    http-request return status 418 if {{ var(txn.count) -m int eq 0 }}
    default_backend web

backend web
    balance static-rr
"""
STICKY = """global
    httpclient.ssl.verify none
    stats socket {socket} mode 600 level admin
    localpeer here

peers all
    peer here 127.0.0.1:{peer}

defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s

frontend old-worker
    bind 127.0.0.1:{worker}
    http-request return status 200 hdr x-worker old

frontend www
    bind 127.0.0.1:{port}
    default_backend web

backend web
    stick-table type ip size 1k peers all
    stick on src
    server old 127.0.0.1:{worker}
"""


def contents(folder):
    return {path: path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file()}


def complaints(*texts):
    """Returns the warnings and alerts of `haproxy -c` for the concatenated texts, without line numbers."""
    text = b"\n".join(text.removeprefix(b"\xef\xbb\xbf") for text in texts) + b"\n"
    with open(os.memfd_create("haproxy.cfg"), "wb", buffering=0) as file:
        file.write(re.sub(rb"default-path\s+config", b"", text))
        done = subprocess.run(["haproxy", "-c", "-f", f"/dev/fd/{file.fileno()}"], pass_fds=[file.fileno()],
                              capture_output=True, timeout=30, check=False)
    return set(re.findall(rb"\[(?:ALERT|WARNING)\].*", re.sub(rb"\d", b"", done.stderr)))


def check_layout(before, after, habits):
    comments = re.findall(rb"# Gr[^\r\n]*", before)
    check(re.findall(rb"# Gr[^\r\n]*", after) == comments, "the comments have changed")
    check({ending.decode() for ending in re.findall(rb"\r?\n", after)} <= {*habits.endings} or b"\n" not in before,
          "there is a foreign line ending")
    for indentation in re.findall(rb"(?m)^([ \t]*)(?:use-server next|retry-on|lua-load)", after):
        check(indentation.decode() == habits.indentation, f"a line is indented by {indentation}")


def try_made_up_files(folder, chance):
    sections = made_up.sections(chance, "/run/made-up")
    cut = chance.choice([len(sections), 1, 3])
    habits = {}
    (folder / "conf d").mkdir(parents=True)
    for name, parts in (("haproxy.cfg", sections[:cut]), ("conf d/more.cfg", sections[cut:]),
                        ("sidecar.toml", [chance.choice(made_up.SETTINGS).split(";")])):
        if parts:
            habits[folder / name] = made_up.Habits(chance, ["utf-8", "utf-8-sig"] + ["cp1252"] * name.endswith("cfg"))
            (folder / name).write_bytes(habits[folder / name].save(parts))
    before = contents(folder)
    words = ["-c", "sidecar.toml", "--backend", "web,api,db.example", "haproxy.cfg", "conf d"]
    said = apply_diff(folder, *words)
    check(not re.search(rb"(?m)^ .*SECRET", said.stdout), "the diff shows a password")
    check(not re.search(rb"by hand: .*\[error\]", said.stderr), f"an error is left: {said.stderr.decode()}")
    for path, habit in habits.items():
        check_layout(before[path], path.read_bytes(), habit)
    configs = [path for path in habits if path.suffix == ".cfg"]
    old, new = complaints(*map(before.get, configs)), complaints(*(path.read_bytes() for path in configs))
    check(new <= old and not any(b"parsing" in line and b"ALERT" in line for line in old), f"{old} became {new}")


@test(seconds=60 + 5 * DIFFS)
def test_the_diff_applies_to_files_as_people_save_them(scene):
    for number in range(DIFFS):
        try_made_up_files(pathlib.Path(scene.path(str(number))), random.Random(f"{SEED} {number}"))


def plain_file(scene, more=""):
    path = pathlib.Path(scene.path("etc/haproxy.cfg"))
    path.parent.mkdir(exist_ok=True)
    path.write_text(PLAIN.format(socket=scene.path("a.sock"), port=8080) + more)
    return path


@test(seconds=60)
def test_the_diff_of_a_file_alone_writes_nothing_and_brings_what_it_needs(scene):
    path, link = plain_file(scene), pathlib.Path(scene.path("elsewhere/link.cfg"))
    before = contents(scene.dir)
    said = diff(path.parent, "haproxy.cfg")
    check(contents(scene.dir) == before, "it has written something")
    check(said.returncode == 1 and b"accepts the result" in said.stderr, f"{said}")
    for finding in doctor(str(path)):
        for line in re.findall(r"(?:write|add) `([^`]*)`", finding["fix"]):
            check(line.encode() in said.stdout, f"the diff lacks `{line}`")
    link.parent.mkdir()
    link.symlink_to(path)
    check(b"patch -p0 -d /" in apply_diff(link.parent, "link.cfg").stderr, "it does not say how to apply it")
    script = pathlib.Path(re.search(r"lua-load (\S+)", path.read_text())[1])
    check(script.read_bytes() == pathlib.Path(ROOT, "packaging/hold.lua").read_bytes(), f"{script} is not hold.lua")
    check('default_backend = "web"' in path.with_name("shoal.toml").read_text(), "the settings name no backend")
    again = diff(path.parent, "haproxy.cfg")
    check(again.returncode == 0 and not doctor(str(path)), f"something is left: {again}")


@test(seconds=60)
def test_the_diff_is_for_the_backends_that_get_requests_and_names_them(scene):
    path = plain_file(scene, "    server a 10.0.0.1:80\nbackend votes\n    server v 10.0.0.2:80 check\n"
                             "listen page\n    bind :8404\n    balance roundrobin\n    stats uri /stats\n")
    check(b"tasks are taken to fill web;" in apply_diff(path.parent, "haproxy.cfg").stderr, "it names other backends")
    web, _, others = path.read_text().partition("backend web from shoal-http\n")[2].partition("backend votes")
    check("server next" in web and "shoal" not in others and "weight" not in others, f"patched: {web}{others}")


@test(seconds=60)
def test_the_diff_is_withheld_where_it_would_be_of_no_use(scene):
    def refusal(*words):
        said = diff(scene.dir, *words)
        check(said.returncode in (64, 69) and not said.stdout, f"{said}")
        return said.stderr.decode()

    path = plain_file(scene, "frontend shoal-next\n    bind 127.0.0.1:8081\n")
    check(re.search(rf"(?s){path}:\d+.*HAProxy refuses the result", refusal(path)), "a broken patch passes")
    check("only web" in refusal("--backend", "wbe", path), "it does not name the backends")
    check("missing.cfg" in refusal("missing.cfg") and "not JSON" in refusal("-o", "json", path), "no reason")
    path.write_bytes(path.read_text().encode("utf-16"))
    check("save it as UTF-8" in refusal(path), "it does not name the encoding")
    said = diff(scene.dir, plain_file(scene, "    errorfile 500 /no/such/page\n"))
    check(said.stdout and re.search(rb"not checked.*/no/such/page", said.stderr), f"{said}")


@test(seconds=60)
def test_doctor_says_that_a_file_is_a_template_or_is_generated(scene):
    path = plain_file(scene, "{% for host in web %}\n    server {{ host }} {{ host }}:80\n{% endfor %}\n")
    said = diff(scene.dir, path)
    check(said.returncode == 69 and not said.stdout and b"is a template (line 20 has" in said.stderr, f"{said}")
    found = doctor(str(path))
    check(len(found) == 1 and "is a template" in found[0]["seen"], f"{found}")
    path.write_text("# Ansible managed\n" + plain_file(scene).read_text())
    check(any("is generated" in finding["seen"] for finding in doctor(str(path))), "doctor does not say so")
    check(b'is generated (line 1 has "Ansible managed")' in apply_diff(scene.dir, path).stderr, "--diff is silent")
    check(b"a template for shoal" in diff(scene.dir, plain_file(scene, "    # shoal: servers\n")).stderr, "no note")


@test(seconds=60)
def test_the_diff_replaces_an_earlier_hold_script(scene):
    path = plain_file(scene)
    apply_diff(path.parent, path.name)
    script = path.with_name("hold.lua")
    script.write_text(script.read_text().replace("proc.shoal_maxconn", "proc.other"))
    check(any("earlier release" in finding["seen"] for finding in doctor(str(path))), "doctor calls the script good")
    apply_diff(path.parent, path.name)
    loaded = pathlib.Path(re.search(r"lua-load (\S+)", path.read_text())[1])
    check(loaded.read_bytes() == pathlib.Path(ROOT, "packaging/hold.lua").read_bytes(), f"{loaded} is not hold.lua")


@test(seconds=120)
def test_the_diff_for_a_running_sidecar_makes_a_plain_file_lose_nothing(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    pathlib.Path(haproxy.config).write_text(PLAIN.format(socket=haproxy.socket, port=haproxy.http_port))
    sidecar = scene.sidecar(haproxy.start())
    wait_until(lambda: any("no hold" in finding["seen"] for finding in of(sidecar)), 20, "the sidecar's findings")
    apply_diff(scene.dir, "--control-socket", sidecar.settings["control"]["socket"])
    options = re.search(r'(?m)^server_options = "(.* maxconn 50)"', pathlib.Path(sidecar.config).read_text())
    check(options, "the sidecar's own settings file is not patched")
    sidecar.kill()
    haproxy.wait_gone(haproxy.reload(), 20)
    sidecar = scene.sidecar(haproxy, name="patched", more={"haproxy": {"server_options": options[1]}})
    first = scene.task(sidecar, "a")
    haproxy.wait_in_rotation("a")
    load = Load(haproxy.http_port, 100)
    for name in "bc":
        haproxy.wait_requests(50, POOL)
        haproxy.reload()
        scene.task(sidecar, name)
        haproxy.wait_in_rotation(name)
    first.stop()
    result = load.result(more_than=300)
    check(result["failed"] == 0 and result["cut"] == 0, f"{result}")
    wait_until(lambda: not of(sidecar), 20, f"no finding; there are {of(sidecar)}", every=0.2)


@test(seconds=60)
def test_the_diff_keeps_a_fallback_for_an_empty_backend_in_a_replaced_process(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    pathlib.Path(haproxy.config).write_text(PLAIN.format(socket=haproxy.socket, port=haproxy.http_port))
    apply_diff(scene.dir, haproxy.config)
    scene.sidecar(haproxy.start())
    client = http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=20)

    def status():
        client.request("GET", "/")
        with client.getresponse() as response:
            return response.status

    check(status() == 418, "the backend is not empty")
    wait_until(lambda: "type=sint" in haproxy.tell("get var proc.shoal_serve_until"), 20, "the lease", every=0.1)
    haproxy.reload()
    check(status() == 418, "the old process takes the empty backend for a full one")


@test(seconds=60)
def test_the_diff_keeps_that_fallback_for_an_idle_client_while_no_sidecar_runs(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    pathlib.Path(haproxy.config).write_text(PLAIN.format(socket=haproxy.socket, port=haproxy.http_port))
    said = apply_diff(scene.dir, haproxy.config).stderr
    check(all(words in said for words in (b"waits for up to 5 s", b"repeated once", b"idle keep-alive")), f"{said}")
    haproxy.start()
    client = http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=20)
    for process in ("first", "replaced"):
        client.request("GET", "/")
        with client.getresponse() as response:
            check(response.status == 418, f"the {process} process answers {response.status}")
        haproxy.reload()


@test(seconds=60)
def test_the_diff_lets_the_clients_of_a_deleted_server_line_move_to_a_task(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    config = pathlib.Path(haproxy.config)
    ports = {"port": haproxy.http_port, "peer": free_port(), "worker": free_port()}
    config.write_text(STICKY.format(socket=haproxy.socket, **ports))
    apply_diff(scene.dir, "--backend", POOL, haproxy.config)
    sidecar = scene.sidecar(haproxy.start())

    def worker():
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=20)) as client:
            client.request("GET", "/")
            response = client.getresponse()
            return response.getheader("x-worker", response.status)

    check(worker() == "old", "the `server` line does not answer")
    scene.task(sidecar, "new")
    haproxy.wait_in_rotation("new")
    # HAProxy passes its stick tables to a new process only after its own initial sync with peers has timed out.
    wait_until(lambda: int(re.search(r"flags=(\w+)", haproxy.tell("show peers"))[1], 16) & 3 == 3, 30, "the peers",
               every=0.2)
    config.write_text(re.sub(r" +server old .*\n", "", config.read_text()))
    haproxy.reload()
    wait_until(lambda: "key=127.0.0.1" in haproxy.tell(f"show table {POOL}"), 20, "the old process's stick table")
    answer = worker()
    check(answer == "new", f"a client of the deleted line got {answer}")


@test(seconds=60)
def test_the_diff_keeps_a_computed_backend_for_the_clients_of_a_replaced_process(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    text = PLAIN.format(socket=haproxy.socket, port=haproxy.http_port)
    pathlib.Path(haproxy.config).write_text(text.replace("str(web),nbsrv", "req.hdr(x-backend),nbsrv"))
    apply_diff(scene.dir, haproxy.config)
    scene.task(scene.sidecar(haproxy.start()), "a")
    haproxy.wait_in_rotation("a")
    client = http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=20)
    client.connect()
    wait_until(lambda: int(haproxy.info()["CurrConns"]) > 0, 10, "HAProxy to accept the client")
    haproxy.reload()
    client.request("GET", "/", headers={"x-backend": POOL})
    response = client.getresponse()
    check(response.getheader("x-worker") == "a", f"the old process answers {response.status}")
