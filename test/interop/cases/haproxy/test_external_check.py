"""Tests backends with `option external-check`, where adding a health-checked server at run time crashes HAProxy. The
other backends must keep working."""
import itertools
import pathlib

from rig import POOL, HAProxy, Relay, check, etcd, hold_true, merged, test, wait_until
from rig.cli import doctor
from rig.cli.commands import run
from rig.cli.settings_file import rewrite
from rig.haproxy.reloads import ReloadedHAProxy

OPTION = "    option external-check\n    external-check command /bin/true\n"
PLAIN = "backend checked\n    balance roundrobin\n"
EXTERNAL = PLAIN + OPTION
# Without `noepoll`, HAProxy 2.6 answers some requests with 502 while it forks for a check.
GLOBAL = ("external-check", "insecure-fork-wanted", "noepoll")
CHECKED = {"task": {"backend": "checked"}}
REFUSAL = "would crash HAProxy.*server-template"
# Depending on thread timing, HAProxy crashes either at `add server` or when the server's check starts.
SAID = "HAProxy has died twice when it (began to check the|got) servers of this pool"


def external(scene, backends=EXTERNAL):
    return HAProxy(scene, extra_backends=backends).add_global(*GLOBAL)


def wait_refused(haproxy, shoal):
    wait_until(lambda: shoal.log.find(REFUSAL) or haproxy.servers("checked") or not haproxy.running(), 20, "a refusal")
    check(haproxy.servers("checked") == [], "the server was added")


@test(seconds=60)
def test_a_task_is_refused_with_the_fix_until_its_server_has_no_check(scene):
    haproxy = external(scene, f"defaults\n    mode http\n{OPTION}{PLAIN}").start()
    proxy = scene.sidecar(haproxy)
    service = {"name": "http", "backend": [POOL, "checked"], "listen": "127.0.0.1:0"}
    task = scene.task(proxy, "web", more={"task": {"backend": None, "listen": None, "service": [service]}})
    wait_refused(haproxy, task)
    wait_until(lambda: haproxy.in_rotation("web"), 15, "the task in its other backend")
    for shoal in (proxy, task):
        doctor.wait_for(shoal, REFUSAL)
    run(proxy, "explain web", 0, ["would crash HAProxy"])
    rewrite(proxy, {"haproxy": {"server_options": "maxconn 50"}})
    haproxy.wait_in_rotation("web", pool="checked")


@test(seconds=60)
def test_a_key_in_etcd_is_refused_by_a_backend_with_external_checks(scene):
    haproxy, settings = external(scene).start(), etcd.Cluster(scene).settings()
    scene.task((), "web", more=merged(settings, {**CHECKED, "etcd": {"value": "json"}}))
    wait_refused(haproxy, scene.sidecar(haproxy, more=settings))


@test(seconds=90)
def test_reloads_add_external_checks_give_them_slots_and_remove_them(scene):
    haproxy = ReloadedHAProxy(scene, "SIGUSR2 to the master", extra_backends=PLAIN).add_global(*GLOBAL).start()
    config = pathlib.Path(haproxy.config)
    plain = config.read_text()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "web", more=CHECKED)
    haproxy.wait_in_rotation("web", pool="checked")
    config.write_text(plain + OPTION)
    haproxy.reload()
    wait_refused(haproxy, proxy)
    doctor.wait_for(task, REFUSAL)
    config.write_text(plain + OPTION + "    server-template shoal- 1-2 127.0.0.1:1 disabled check inter 200\n")
    haproxy.reload()
    wait_until(lambda: any(slot.in_rotation for slot in haproxy.servers("checked")), 20, "a slot in rotation")
    check(len(haproxy.servers("checked")) == 2, "a server was added beside the slots")
    # `option httpchk` overrides the earlier `option external-check`.
    config.write_text(plain + OPTION + "    option httpchk\n")
    haproxy.reload()
    haproxy.wait_in_rotation("web", pool="checked")


@test(seconds=60)
def test_no_server_is_added_while_the_previous_process_answers_for_the_configuration(scene):
    old, new = scene.haproxy(name="old", extra_backends=PLAIN), external(scene).start()
    proxy = scene.sidecar(socket_path=scene.path("relay.sock"))
    scene.task(proxy, "web", more=CHECKED).log.wait_for("HAProxy is unreachable", 20)
    targets = itertools.chain([new.socket, old.socket, old.socket], itertools.repeat(new.socket))

    class Reloading(Relay):
        def next_target(self):
            return next(targets)
    Reloading(scene, new)
    wait_refused(new, proxy)


@test(seconds=60)
def test_servers_do_not_wait_for_ever_for_a_configuration_that_cannot_be_asked_for(scene):
    haproxy = scene.haproxy()
    relay, targets = Relay(scene, haproxy), iter([haproxy.socket])
    relay.next_target = lambda: next(targets, scene.path("nobody.sock"))
    scene.task(scene.sidecar(socket_path=relay.path), "web")
    haproxy.wait_in_rotation("web")


@test(seconds=120)
def test_a_pool_with_external_checks_does_not_take_the_others_down_for_ever(scene):
    """HAProxy reads its configuration from stdin, so the sidecar cannot see the option and learns only from crashes."""
    haproxy = external(scene)

    def start():
        haproxy.program = scene.run("haproxy", ["sh", "-c", 'exec haproxy -db -f /dev/stdin <"$0"', haproxy.config])
    start()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"server_options": "check inter 500 downinter 200"}})
    scene.task(proxy, "fine")
    haproxy.wait_in_rotation("fine")
    scene.task(proxy, "checked", more=CHECKED)
    deaths = 0
    while not proxy.log.find(SAID):
        wait_until(lambda: not haproxy.running() or proxy.log.find(SAID), 25, f"HAProxy's death after {deaths} others")
        if not haproxy.running():
            scene.programs.remove(haproxy.program)  # The crash is expected, so it must not fail the test.
            deaths += 1
            check(deaths <= 4, "HAProxy dies again and again")
            start()
    haproxy.wait_in_rotation("fine")
    hold_true(lambda: haproxy.running() and haproxy.in_rotation("fine"), 5, "the other pool in rotation")
