"""Tests that a haproxy.cfg patched by `shoal doctor --diff` never serves clients worse than the original file does.

Each file is built from traits, such as a small maxconn. The original and the patched file then go through the same
stress scenarios, called ordeals. CI runs selected cases. test/long also runs all ordeals on each trait and on random
mixtures of traits."""
import os
import pathlib
import re
import subprocess

from rig import SEED, SHOAL, check, free_port, test, wait_until
from rig.cli.doctor import CLEAN
from rig.core.privileges import AS_ROOT, as_user, need_capabilities
from rig.twin.ordeals import ALL_ORDEALS, Trial
from rig.twin.whole_file import TRAITS, random_traits

MIXTURES = 12
# Maps a case's name to (traits, ordeal). A patch of shoal's has once failed most of these cases.
CHOSEN = {
    "a_small_maxconn": ("small_process", "empty_backend"),
    "a_small_maxconn_in_a_frontend": ("small_frontend", "empty_backend"),
    "a_sorry_page_for_a_backend_without_tasks": ("sorry", "idle_clients"),
    "a_backend_without_tasks": ("legacy", "idle_clients"),
    "server_lines_that_stay": ("", "replaced_line"),
    "idle_clients": ("rules", "many_reloads"),
    "long_idle_clients": ("long_client", "many_reloads"),
    "an_inherited_observe": ("observe", "some_errors"),
    "a_patient_check": ("http_check patient_check", "failing_check"),
    "compression": ("compression", "two_dead_workers"),
    "a_queue_without_a_timeout": ("small_servers no_connect_timeout", "long_queue"),
    "the_clients_tls_name": ("client_tls", "idle_clients"),
    "a_frontends_variable": ("frontend_variable", "idle_clients"),
    "an_overridden_httpclose": ("close_then_keep_alive", "kept_connections"),
    "httpclose_overridden_by_server_close": ("close_then_server_close", "kept_connections"),
    "a_late_request_and_the_clients_tls_name": ("client_tls_on_lines", "late_requests"),
    "a_late_request_and_the_proxy_protocol": ("client_tls_by_proxy_protocol", "late_requests"),
    "a_late_request_and_a_frontends_variable": ("frontend_variable", "late_requests"),
    "a_route_by_a_servers_cookie": ("cookie_route", "returning_clients"),
    "a_computed_server": ("computed_server", "new_clients"),
    "connslots": ("connslots", "new_clients"),
    "a_response_that_names_its_server": ("server_in_response", "late_requests"),
    "forwardfor_and_ipv6": ("ipv6_forwardfor", "late_requests"),
    "originalto_and_ipv6": ("ipv6_originalto", "late_requests"),
    "option_forwarded": ("forwarded", "late_requests"),
}
SLOW = ("long_idle_clients", "a_patient_check", "a_queue_without_a_timeout", "httpclose_overridden_by_server_close",
        "a_late_request_and_the_proxy_protocol", "a_response_that_names_its_server", "forwardfor_and_ipv6",
        "originalto_and_ipv6", "option_forwarded")
# This configuration is typical for HAProxy's official image, which starts HAProxy as an unprivileged user.
WITHOUT_SOCKET = """global
    httpclient.ssl.verify none
{more}
defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s

frontend www
    bind 127.0.0.1:{port}
    default_backend web

backend web
    server a 127.0.0.1:1

listen db
    mode tcp
    bind 127.0.0.1:{tcp_port}
    server a 127.0.0.1:1
"""


def add(name, function, **marks):
    function.__name__ = f"test_twin_{name}"
    globals()[function.__name__] = test(seconds=300, **marks)(function)


def faults_of(scene, traits, ordeals, spoil=None):
    scene.say(f"traits: {' '.join(traits)}")
    return Trial(scene, traits, keeps_lines="replaced_line" in ordeals, spoil=spoil).run(ordeals)


def case(traits, ordeals):
    def run(scene):
        faults = faults_of(scene, traits, ordeals)
        check(not faults, "\n".join(f"FAULT {fault}" for fault in faults))
    return run


def add_cases():
    for name, (traits, ordeal) in CHOSEN.items():
        add(f"patch_is_no_worse_with_{name}", case(traits.split(), [ordeal]),
            home="long-twin" if name in SLOW else None)
    for trait in TRAITS:
        add(f"patch_is_nowhere_worse_with_the_trait_{trait}", case([trait], ALL_ORDEALS), home="long-twin")
    for number in range(MIXTURES):
        add(f"patch_is_nowhere_worse_with_mixture_{number}", case(random_traits(f"{SEED} {number}", 6), ALL_ORDEALS),
            home="long-twin")


add_cases()


@test(seconds=120)
def test_twin_finds_a_patch_that_closes_kept_connections(scene):
    def spoil(text):
        return re.sub(r"(?m)^ *option idle-close-on-response.*\n", "", text)
    faults = faults_of(scene, [], ["kept_connections"], spoil)
    check(any("closes a keep-alive connection" in fault for fault in faults), f"the faults are {faults}")


def refusals_without_root(scene, spoil=str):
    """Starts an unprivileged HAProxy, with a private /dev/shm, on each of two patched files. `spoil` edits their text.
    Returns the log of each HAProxy that fails to start."""
    need_capabilities("sys_admin")
    os.chmod(scene.dir, 0o755)
    refusals = []
    for number, more in enumerate(["", f"    stats socket ipv4@127.0.0.1:{free_port()} level admin\n"]):
        path, port = pathlib.Path(scene.path(f"etc{number}/haproxy.cfg")), free_port()
        path.parent.mkdir()
        path.write_text(WITHOUT_SOCKET.format(more=more, port=port, tcp_port=free_port()))
        diff = subprocess.run([SHOAL, "doctor", "--diff", path.name], cwd=path.parent, env=CLEAN, capture_output=True,
                              timeout=60, check=False).stdout
        subprocess.run(["patch", "-p0"], cwd=path.parent, input=diff, capture_output=True, timeout=30, check=True)
        check(len(re.findall(r"(?m)^ +server next", path.read_text())) == 2, "the patch has no hand-over")
        path.write_text(spoil(path.read_text()))
        haproxy = scene.run(f"haproxy{number}", [
            *AS_ROOT, "unshare", "--mount", "sh", "-c", 'mount -t tmpfs tmpfs /dev/shm && exec "$@"', "sh", *as_user(),
            "haproxy", "-W", "-db", "-f", str(path)])
        wait_until(lambda: not haproxy.running() or "Loading success" in haproxy.log.text(), 20, "HAProxy's start")
        refusals += [] if haproxy.running() else [haproxy.log.tail()]
    return refusals


@test(seconds=120)
def test_twin_patch_is_no_worse_with_a_haproxy_that_no_root_starts(scene):
    refusals = refusals_without_root(scene)
    check(not refusals, f"HAProxy does not start: {refusals}")


@test(seconds=120, home="long-twin")
def test_twin_finds_a_patch_whose_sockets_only_root_can_create(scene):
    refusals = refusals_without_root(scene, lambda text: text.replace("/dev/shm", "/var/run"))
    check(len(refusals) == 2 and all("/var/run" in said for said in refusals), f"HAProxy says: {refusals}")
