"""Tests with a real HAProxy that the problems that `shoal doctor` finds in haproxy.cfg exist, and that its fixes work.

The hold is a Lua rule that makes requests wait while a backend has no servers. The hand-over forwards requests from the
old HAProxy process to the new process after a reload."""
import collections
import os
import pathlib
import re
import signal
import threading

from rig import POOL, HAProxy, check, free_port, http_get, test, wait_until
from rig.cli.doctor import apply_diff, of, wait_for
from rig.haproxy.hand_over import HTTP_BACKENDS, answers_across_a_reload, use_earlier_form, with_servers
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy, wait_for_master


def edit(haproxy, old, new):
    config = pathlib.Path(haproxy.config)
    check(old in config.read_text(), f"the configuration has no {old}")
    config.write_text(config.read_text().replace(old, new))


def append(haproxy, *lines):
    with open(haproxy.config, "a", encoding="utf-8") as f:
        f.writelines(f"    {line}\n" for line in lines)


def static_worker(name):
    """Returns the port and the configuration of a frontend that responds with `name` in the X-Worker header."""
    port = free_port()
    return port, (f"frontend {name}\n    bind 127.0.0.1:{port}\n"
                  f"    http-request return status 200 hdr X-Worker {name}\n")


def quoted(finding, start):
    """Returns the snippets in the finding's suggested fix that are in backticks and begin with `start`."""
    return re.findall(rf"`({start}[^`]*)`", finding["fix"])


def expect(sidecar, pattern, severity):
    finding, _ = wait_for(sidecar, pattern)
    check(finding["severity"] == severity and re.search(r"\.cfg:\d+", f"{finding['about']} {finding['seen']}"),
          f"{finding}")
    return finding


def expect_nothing(sidecar):
    wait_until(lambda: not of(sidecar), 20, f"no finding; there are {of(sidecar)}", every=0.2)


def finding_of(scene, haproxy, pattern, severity):
    """Starts a temporary sidecar without tasks, and returns doctor's finding that matches `pattern`."""
    sidecar = scene.sidecar(haproxy)
    finding = expect(sidecar, pattern, severity)
    sidecar.kill()
    return finding


def reload(haproxy):
    haproxy.wait_gone(haproxy.reload(), 20)


def patch(scene, haproxy):
    apply_diff(scene.dir, haproxy.config)


def hand_over(haproxy, backends=(POOL,)):
    """Reloads HAProxy while one request waits for each backend, and returns the responses. Restores HAProxy's
    configuration afterwards."""
    config = pathlib.Path(haproxy.config)
    text = config.read_text()
    answers = answers_across_a_reload(haproxy, backends, with_servers(text, backends))
    config.write_text(text)
    reload(haproxy)
    return answers


@test(seconds=60)
def test_doctor_finds_nothing_in_several_backends_as_shipped_or_patched_from_the_earlier_form(scene):
    for name in ("shipped", "earlier"):
        haproxy = HAProxy(scene, name=name, pools=HTTP_BACKENDS, tcp_pools=["db"])
        if name == "earlier":
            use_earlier_form(haproxy, HTTP_BACKENDS)
            patch(scene, haproxy)
        sidecar = scene.sidecar(haproxy.start(), name=f"{name}-proxy")
        for backend in (*HTTP_BACKENDS, "db"):
            scene.task(sidecar, f"{name}-{backend}", more={"task": {"backend": backend}})
            haproxy.wait_in_rotation(f"{name}-{backend}", pool=backend)
        expect_nothing(sidecar)


@test(seconds=60)
def test_doctor_finds_the_copied_hand_over_that_leads_to_another_service(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS)
    use_earlier_form(haproxy, HTTP_BACKENDS)
    edit(haproxy, f"server next unix@{scene.path('api.next')}", f"server next unix@{scene.path('web.next')}")
    finding_of(scene, haproxy.start(), "`server next` of the backend api leads .* to the backend web", "error")
    answers = hand_over(haproxy, HTTP_BACKENDS)
    check(answers == ["web:", "web:"], f"answers: {answers}")
    patch(scene, haproxy)
    reload(haproxy)
    answers = hand_over(haproxy, HTTP_BACKENDS)
    check(answers == ["web:", "api:"], f"answers with the patch: {answers}")


@test(seconds=60)
def test_doctor_finds_a_hand_over_that_user_and_chroot_keep_from_its_socket(scene):
    jail = pathlib.Path(scene.path("jail"))
    jail.mkdir(mode=0o755)
    os.chmod(scene.dir, 0o755)
    socket = scene.path("haproxy-next.sock")
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1]).as_root().add_global("user haproxy").start()
    finding = finding_of(scene, haproxy, "may not connect", "warning")
    check(hand_over(haproxy) == [503], "the request got through")
    edit(haproxy, f"bind unix@{socket}", f"bind unix@{socket} {quoted(finding, 'user')[0]}")
    # A master that is still starting dies immediately on SIGTERM, and may leave its child process running.
    wait_for_master(haproxy.pid)
    haproxy.program.signal(signal.SIGTERM)
    haproxy.program.wait(20)
    haproxy.start()
    check(hand_over(haproxy) == ["web:"], f"{finding['fix']} does not help")

    reload(haproxy.add_global(f"chroot {jail}"))
    finding = finding_of(scene, haproxy, "cannot reach .* `chroot`", "error")
    check(hand_over(haproxy) == [503], "the request got through")
    patch(scene, haproxy)
    reload(haproxy)
    check(hand_over(haproxy) == ["web:"], f"{finding['fix']} does not help")
    sidecar = scene.sidecar(haproxy)
    scene.task(sidecar, "a")
    expect_nothing(sidecar)


@test(seconds=60)
def test_doctor_finds_a_hand_over_that_inherits_ssl_and_the_shipped_one_does_not(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    edit(haproxy, "    use-server next", "    default-server ssl verify none check\n    use-server next")
    check(hand_over(haproxy.start()) == ["web:"], "the shipped hand-over fails")
    edit(haproxy, " no-check no-ssl", "")
    reload(haproxy)
    finding_of(scene, haproxy, "`server next` .* has `ssl`", "error")
    check(hand_over(haproxy) == [503], "the request got through")


@test(seconds=60)
def test_doctor_gives_the_server_options_that_default_server_would_have_given(scene):
    haproxy = HAProxy(scene)
    append(haproxy, "default-server maxconn 7 proto h2")
    sidecar = scene.sidecar(haproxy.start())
    finding = expect(sidecar, "do not get `maxconn`, `proto` from `default-server`", "error")
    sidecar.kill()
    options = re.search(r'server_options = "(.*?)"', finding["fix"]).group(1)
    sidecar = scene.sidecar(haproxy, name="advised", more={"haproxy": {"server_options": options}})
    scene.task(sidecar, "a")
    wait_until(lambda: re.search(r"(?m)^web,shoal-a-\w+,(\d*,){4}7,", haproxy.tell("show stat")), 15, "maxconn 7")
    check(not [f for f in of(sidecar) if "default-server" in f["seen"]], "doctor objects to its own advice")


@test(seconds=60)
def test_doctor_says_nothing_about_a_check_that_the_sidecar_can_read(scene):
    haproxy = HAProxy(scene)
    append(haproxy, "option httpchk GET /status")
    sidecar = scene.sidecar(haproxy.start())
    scene.task(sidecar, "a")
    expect_nothing(sidecar)


@test(seconds=60)
def test_doctor_gives_the_share_of_a_task_beside_static_servers(scene):
    port, section = static_worker("static")
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1])
    append(haproxy, *(f"server s{number} 127.0.0.1:{port}" for number in range(3)), section)
    sidecar = scene.sidecar(haproxy.start())
    scene.task(sidecar, "a")
    haproxy.wait_in_rotation("a")
    finding = expect(sidecar, "97 % of the requests go to 1 of 4 servers", "warning")
    answers = collections.Counter(http_get(haproxy.http_port)[1]["x-worker"] for _ in range(206))
    check(answers["a"] >= 195, f"{answers}")
    edit(haproxy, "server s0 ", f"{quoted(finding, 'default-server weight')[0]}\n    server s0 ")
    reload(haproxy)
    expect_nothing(sidecar)


@test(seconds=60)
def test_doctor_finds_a_backup_server(scene):
    port, section = static_worker("page")
    haproxy = HAProxy(scene, extra_backends=f"    server page 127.0.0.1:{port} backup\n{section}").start()
    check(http_get(haproxy.http_port, timeout=4)[1]["x-worker"] == "page", "the hold keeps requests from the backup")
    finding_of(scene, haproxy, "the `backup` server page", "error")


def status_when_a_server_comes(haproxy, port, path, backend):
    """Starts HAProxy, sends a request, and enables the server `late` up to 1 s later. Returns the response's status, or
    None if the connection fails."""
    status = []

    def request():
        try:
            # The timeout exceeds every `inspect-delay` in these tests.
            status.append(http_get(port, path, timeout=15)[0])
        except OSError:
            status.append(None)
    haproxy.start()
    client = threading.Thread(target=request)
    client.start()
    client.join(1)  # If HAProxy does not make the request wait, the request fails within this second.
    haproxy.tell(f"enable server {backend}/late")
    client.join()
    return status[0]


@test(seconds=60)
def test_the_advised_hold_keeps_monitor_fail_from_seeing_the_empty_backend(scene):
    haproxy = HAProxy(scene, extra_backends="    server late 127.0.0.1:1 disabled\n")
    edit(haproxy, "frontend www\n", "frontend www\n    monitor-uri /up\n    monitor fail if { nbsrv(web) lt 1 }\n"
         "    http-request lua.shoal_hold_at_start web if { nbsrv(web) lt 1 }\n")
    check(status_when_a_server_comes(haproxy, haproxy.http_port, "/up", POOL) == 503, "an HTTP rule holds it")
    finding = finding_of(scene, haproxy, "`monitor fail` in www", "error")
    haproxy.kill()
    patch(scene, haproxy)
    check(status_when_a_server_comes(haproxy, haproxy.http_port, "/up", POOL) == 200, finding["fix"])


@test(seconds=60)
def test_doctor_finds_a_tcp_hold_that_cannot_wait(scene):
    port, section = static_worker("worker")
    haproxy = HAProxy(scene, tcp_pools=["db"], extra_backends=f"    server late 127.0.0.1:{port} disabled\n{section}")
    check(status_when_a_server_comes(haproxy, haproxy.tcp_ports["db"], "/", "db") == 200, "the shipped hold fails")
    haproxy.kill()
    edit(haproxy, "tcp-request inspect-delay 6s", "")
    check(status_when_a_server_comes(haproxy, haproxy.tcp_ports["db"], "/", "db") is None, "it waits all the same")
    finding_of(scene, haproxy, "the hold in db cannot wait", "error")
