"""Tests the ExecReload command of the proxy's and the sidecar's units, which must apply everything or fail."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import socket
import subprocess

from rig import KEY_TEXT, ROOT, SHOAL, HAProxy, check, free_port, http_get, runtime, test, wait_until
from rig.haproxy.supervised import Supervised
from rig.haproxy.written_file import Reloading, Written
from rig.proxy.proxy import Proxy
from rig.unit_reload import PATH, rewrite

NEW_KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s="
USER = "alice:$5$salt$Gcm6FsVtF/Qa77ZKD.iwsJlCVPY0XSMgLJL0Hnww/c1\n"


def reload(shoal, *says, code=None, env=None, words=()):
    """Runs the unit's command as systemd would. It must print all of `says`, and by default fail if there are any."""
    unit = pathlib.Path(ROOT, f"packaging/systemd/shoal-{shoal.settings['role']}.service").read_text(encoding="utf-8")
    line = re.search(r"(?m)^ExecReload=/usr/bin/shoal (.*)", unit)[1].replace("$MAINPID", str(shoal.pid))
    variables = {"PATH": PATH, "MAINPID": str(shoal.pid), "SYSTEMD_EXEC_PID": "1",
                 **(shoal.env or {}), **(env or {})}
    done = subprocess.run([SHOAL, *line.split(), *words], capture_output=True, text=True, timeout=100, check=False,
                          env={name: value for name, value in variables.items() if value is not None})
    text = done.stdout + done.stderr
    check(done.returncode == (int(bool(says)) if code is None else code) and all(word in text for word in says),
          f"the reload has ended with {done.returncode}, and should say {says}:\n{text}")
    return text


def answering(text, **more):
    lines = {"frontend": f"http-request return status 200 content-type text/plain string {text}"}
    return {"proxy": {"lines": lines, **more}}


def answer_of(port):
    return str(http_get(port)[2])


@test()
def test_a_proxys_unit_reload_applies_everything_or_fails(scene):
    proxy = Proxy(scene, more={"control": {"socket": "off"}})
    rewrite(proxy, answering("first"))
    check("HAProxy has reloaded" in reload(proxy), "the reload of HAProxy is not reported")
    check("first" in answer_of(proxy.http_port), "the command has returned before the lines were in force")

    pathlib.Path(proxy.config).write_text("[proxy\n", encoding="utf-8")
    reload(proxy, f"{proxy.config}:1", "stay as they are")
    rewrite(proxy, {"proxy": {"lines": {"frontend": "no-such-keyword"}}})
    reload(proxy, "proxy.lines", "no-such-keyword")
    reload(proxy, "proxy.lines", "no-such-keyword")
    check("first" in answer_of(proxy.http_port), "the last good lines are gone")

    address = f"127.0.0.1:{free_port()}"
    rewrite(proxy, {**answering("second", http=address), "http": None})
    reload(proxy, "these changed settings need a restart", "proxy.http", "http.bind", "restart the proxy")
    check("second" in answer_of(proxy.http_port), "the other change is not in force")

    users, pages = pathlib.Path(scene.path("users")), pathlib.Path(scene.path("pages"))
    rewrite(proxy, {"proxy": {"auth": {"staff": f"basic {users}"}, "error_pages": str(pages),
                              "routes": ["new.example.com web auth=staff"]}})
    reload(proxy, "proxy.auth", str(users), "proxy.error_pages", str(pages))
    users.write_text(USER, encoding="ascii")
    pages.mkdir()
    (pages / "404.html").write_text("lost", encoding="ascii")
    check(json.loads(reload(proxy, words=["-o", "json"])) == {"result": "reloaded", "problems": []}, "the JSON")
    check("new.example.com" in proxy.tell(f"show map {proxy.dir}/routes.map"), "HAProxy lacks the new route")

    sidecar = proxy.sidecar_pid
    os.kill(sidecar, signal.SIGSTOP)
    reload(proxy, "not known", "timed out", words=["--timeout", "1s"])
    os.kill(sidecar, signal.SIGCONT)


@test()
def test_a_unit_reload_fails_if_haproxy_cannot_load_its_configuration(scene):
    proxy, parent = Proxy(scene), Supervised(scene)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        section = f"frontend more\n    bind 127.0.0.1:{taken.getsockname()[1]}\n"
        rewrite(proxy, {"proxy": {"lines": {"sections": section}}})
        with open(parent.haproxy.config, "a", encoding="utf-8") as f:
            f.write(section)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(reload, [proxy, parent.shoal], ["is in use", "HAProxy is not reloaded"]))
    before = parent.answering()
    reload(parent.shoal)
    check(parent.answering() != before, "the command has returned before HAProxy's reload")
    rewrite(proxy)
    reload(proxy)
    reload(Supervised(scene, words=["-db"], haproxy=HAProxy(scene, "single"), name="alone").shoal, "write -W")


@test()
def test_a_sidecars_unit_reload_checks_its_template(scene):
    supervised = Written(scene, name="supervised")
    os.rename(supervised.template, scene.path("supervised.template"))
    supervised.template, reloading = scene.path("supervised.template"), Reloading(scene)
    parent = Supervised(scene, haproxy=supervised.haproxy, more=supervised.settings())
    sidecar = reloading.sidecar()
    wait_until(lambda: sidecar.log.count("configuration file is written"), 20, "the first file")
    reloading.start()
    for written, shoal in (supervised, parent.shoal), (reloading, sidecar):
        written.write_template(written.original + "    balanse first\n")
        reload(shoal, "haproxy.template", "balanse")
        written.write_template(written.original + "backend added\n")
        reload(shoal)
        check("added" in runtime(written.haproxy.socket, "show backend"), f"{shoal.name} has not loaded the template")


@test()
def test_a_unit_reload_fails_for_variables_that_are_not_in_force(scene):
    # The sidecar has no HAProxy, which is a fault, but none of the reload's.
    sidecar = scene.member("sidecar", more={"gossip": {"key": None}}, start=False)
    sidecar.env = {"SHOAL_GOSSIP_KEY": KEY_TEXT, "DNS_TOKEN": "old-secret", "WATCHDOG_USEC": "1"}
    sidecar.start()
    check("warning" not in reload(sidecar, env={"WATCHDOG_USEC": None, "SHOAL_LOG_FORMAT": "json"}), "a warning")
    changed = {"DNS_TOKEN": "new-secret", "ADDED": "a-secret", "SHOAL_GOSSIP_KEY": NEW_KEY, "SHOAL_LOG_LEVEL": "secret"}
    text = reload(sidecar, *changed, "restart", env=changed)
    check("secret" not in text and NEW_KEY not in text, f"a value is printed: {text}")
    reload(sidecar, env={**changed, "MAINPID": "1"})
    reload(sidecar, env={**changed, "INVOCATION_ID": "of-another-unit"})
    reload(sidecar, env={"SHOAL_WORKER_PROBATION": "3s"})
    reload(sidecar, "warning", "DNS_TOKEN", env={"DNS_TOKEN": None}, code=0)
    sidecar.command("keys", "install", NEW_KEY)
    reload(sidecar, "SHOAL_GOSSIP_KEY", env={"SHOAL_GOSSIP_KEY": NEW_KEY})
    sidecar.command("keys", "use", NEW_KEY)
    reload(sidecar, env={"SHOAL_GOSSIP_KEY": NEW_KEY})

    proxy = Proxy(scene, more={"gossip": {"key": KEY_TEXT}}, start=False)
    proxy.env = {"PASSWORD": "the-secret"}
    rewrite(proxy.start(), {"proxy": {"lines": {"frontend": '"${PASSWORD}" on'}}})
    check("secret" not in reload(proxy, "proxy.lines", "$PASSWORD"), "HAProxy's alert shows the value")
    rewrite(proxy, {"gossip": {"key": NEW_KEY}})
    check(NEW_KEY not in reload(proxy, "gossip.key"), "the key is printed")
    for step in "install", "use":
        proxy.command("keys", step, NEW_KEY)
    reload(proxy)
