"""Tests HAProxy configurations that keep a task out of rotation. shoal must give the cause and the fix, in its logs or
in `shoal health --ready`."""
import os
import pathlib
import re
import subprocess

from rig import Failure, check, hold_true, test, wait_until

OFF = "\nbackend off\n    disabled\n"
RING = "\nbackend ring\n    balance source\n"


def own_certificate(scene):
    """Creates a self-signed certificate that HAProxy's configuration does not mention, and returns its path."""
    path = scene.path("ca.pem")
    words = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", scene.path("key.pem"), "-out", path,
             "-days", "2", "-subj", "/CN=test"]
    subprocess.run(words, check=True, capture_output=True)
    return path


def not_ready(sidecar):
    """Returns the error from `shoal health --ready`, or "" if the sidecar is ready."""
    try:
        sidecar.command("health", "--ready")
        return ""
    except Failure as failure:
        return str(failure)


def wait_for_reason(sidecar, *words):
    """Waits until both `shoal health --ready` and the sidecar's log contain every string in `words`."""
    wait_until(lambda: all(w in not_ready(sidecar) for w in words), 10, f"health --ready with {words}")
    line = sidecar.log.wait_for("HAProxy's configuration keeps tasks out", 5)
    check(all(w in line for w in words), f"the log does not say {words}: {line}")


def wait_told(who, *words):
    wait_until(lambda: any(all(w in line for w in words) for line in who.log.text().splitlines()
                           if re.search("refused|not in rotation", line)), 15, f"{who.name} says {words}")


@test(seconds=60)
def test_a_pool_that_does_not_exist_is_named_before_the_first_task_with_those_that_do(scene):
    haproxy = scene.haproxy(pools=("api", "static"))
    proxy = scene.sidecar(haproxy)
    wait_for_reason(proxy, "no backend `web`", "haproxy.backend", "api, static")
    wait_told(scene.task(proxy, "one"), "no backend `web`", "task.backend", "api, static")


@test(seconds=60)
def test_a_disabled_pool_is_called_disabled(scene):
    haproxy = scene.haproxy(extra_backends=OFF)
    proxy = scene.sidecar(haproxy, more={"haproxy": {"backend": "off"}})
    wait_for_reason(proxy, "`off` is `disabled`")
    wait_told(scene.task(proxy, "one", more={"task": {"backend": "off"}}), "`off` is `disabled`")
    served = scene.task(proxy, "two")
    haproxy.wait_in_rotation("two")
    check(served.running(), "the task of the other pool ended")


@test(seconds=60)
def test_a_static_balance_is_named_with_the_one_line_that_cures_it(scene):
    haproxy = scene.haproxy(extra_backends=RING, balance="static-rr")
    proxy = scene.sidecar(haproxy)
    wait_for_reason(proxy, "`web` takes no servers at run time", "balance roundrobin")
    wait_told(scene.task(proxy, "one", more={"task": {"backend": "ring"}}), "`ring` takes no servers", "consistent")


@test(seconds=60)
def test_a_ca_file_that_haproxy_has_not_loaded_is_named_and_the_cure_works(scene):
    """HAProxy cannot open a CA file after it has started, with or without the `chroot` of Debian's configuration."""
    ca = own_certificate(scene)
    haproxy = scene.haproxy()
    more = {"haproxy": {"server_options": f"ssl verify required ca-file {ca}"}}
    proxy = scene.sidecar(haproxy, more=more)
    wait_for_reason(proxy, ca, "has not loaded", "`disabled`")
    wait_told(scene.task(proxy, "one"), ca, "has not loaded")
    # Apply the fix that the message suggests. It has to work with an empty chroot directory like Debian's.
    haproxy.kill()
    os.mkdir(scene.path("jail"))
    haproxy.as_root().add_global(f"chroot {scene.path('jail')}")
    with open(haproxy.config, "a", encoding="utf-8") as f:
        f.write(f"\nbackend files\n    server ca 127.0.0.1:1 disabled ssl verify required ca-file {ca}\n")
    haproxy.start()
    wait_until(lambda: haproxy.server_of("one"), 20, "the server in HAProxy")
    wait_until(lambda: not not_ready(proxy), 10, "health --ready")


@test(seconds=60)
def test_tls_files_that_are_loaded_through_the_runtime_socket_end_the_fault(scene):
    """HAProxy starts with no CA file and no client certificate loaded. The test uses the same path for both."""
    path = own_certificate(scene)
    certificate, key = (pathlib.Path(each).read_text("ascii") for each in (path, scene.path("key.pem")))
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"server_options": f"ssl crt {path} ca-file {path}"}})
    for kind, text in (("ca-file", certificate), ("cert", certificate + key)):
        wait_for_reason(proxy, path, "has not loaded")
        hold_true(lambda: not_ready(proxy), 2, f"not ready without the {kind}", every=0.2)
        haproxy.tell(f"new ssl {kind} {path}")
        haproxy.tell(f"set ssl {kind} {path} <<\n{text}")
        answer = haproxy.tell(f"commit ssl {kind} {path}")
        check("Success" in answer, answer)
    wait_until(lambda: not not_ready(proxy), 10, "health --ready")
    scene.task(proxy, "one")
    wait_until(lambda: haproxy.server_of("one"), 20, "the server in HAProxy")


@test(seconds=60)
def test_an_option_that_this_haproxy_refuses_is_named_with_what_to_change(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"server_options": "ssl"}})
    wait_told(scene.task(proxy, "one"), "no CA file", "add `ca-file FILE` or `verify none` to haproxy.server_options")


@test(seconds=60)
def test_a_check_of_the_backend_that_the_worker_does_not_pass_is_told_with_its_result(scene):
    haproxy = scene.haproxy(extra_backends="\nbackend checked\n    option httpchk\n    http-check expect status 418\n")
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "one", more={"task": {"backend": "checked"}})
    wait_told(proxy, "health check of 127.0.0.1:", "wrong status, code 200", "the check of the backend `checked`")
