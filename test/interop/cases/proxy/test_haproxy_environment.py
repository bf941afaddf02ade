"""Tests that HAProxy does not inherit the environment variables that are meant for the ACME client lego."""
import os
import pathlib
import shutil
import signal

from rig import SHOAL, check, children_of, free_port, test, wait_until
from rig.proxy.proxy import Proxy

SECRETS = {"DO_AUTH_TOKEN": "secret", "LEGO_EAB_HMAC": "secret", "LATER": "later"}


def header_line(*variables):
    return {"proxy": {"lines": {"frontend": "\n".join(f'http-after-response set-header X-{name} "is-${{{name}}}"'
                                                      for name in variables)}}}


def names_of(pid):
    return {entry.partition("=")[0] for entry in pathlib.Path(f"/proc/{pid}/environ").read_text().split("\0")}


class Watched:
    """Runs a proxy whose `haproxy` is a script that records its arguments and environment."""

    def __init__(self, scene, **acme):
        self.runs = pathlib.Path(scene.path("runs"))
        self.runs.mkdir()
        script = pathlib.Path(scene.path("bin/haproxy"))
        script.parent.mkdir()
        script.write_text(f'#!/bin/sh\n{{ echo "$*"; env; }} > {self.runs}/$$\nexec {shutil.which("haproxy")} "$@"\n')
        script.chmod(0o755)
        acme = {"email": "ops@example.com", "accept_terms": True, "server": f"https://127.0.0.1:{free_port()}/", **acme}
        lines = header_line("NAMED")["proxy"]
        self.proxy = Proxy(scene, https=True, start=False,
                           more={"acme": acme, "proxy": {"domains": ["example.com"], **lines}})
        self.proxy.env = {"PATH": f"{script.parent}:/usr/bin:/bin", "NAMED": "named", **SECRETS}
        self.proxy.start()

    def reload(self):
        before = self.proxy.haproxy_pid()
        self.proxy.signal(signal.SIGHUP)
        wait_until(lambda: self.proxy.haproxy_pid() != before, 30, "the reload")

    def check_secrets(self, wanted):
        worker = self.proxy.haproxy_pid()
        master = next(pid for pid in children_of(self.proxy.pid) if int(worker) in children_of(pid))
        for pid in (master, worker):
            names = wait_until(lambda pid=pid: "NAMED" in (found := names_of(pid)) and found, 10, "NAMED in HAProxy")
            check(names & set(SECRETS) == wanted, f"HAProxy has {names}")
        runs = [text.splitlines() for path in self.runs.iterdir() if "PATH=" in (text := path.read_text())]
        check({"-vv", "-c", "-W"} <= {word for run in runs for word in run[0].split()}, f"the runs are {runs}")
        for words, *variables in runs:
            names = {variable.partition("=")[0] for variable in variables}
            check(names & {"NAMED", *SECRETS} == {"NAMED", *wanted}, f"`haproxy {words}` has {names}")


@test()
def test_with_a_dns_provider_haproxy_gets_only_the_variables_that_it_needs(scene):
    watched = Watched(scene, dns="digitalocean")
    proxy = watched.proxy
    watched.reload()
    watched.check_secrets(set())
    check(set(SECRETS) <= names_of(proxy.sidecar_pid), "the sidecar lacks the variables for lego")

    def expect_refusal(cause):
        mark = proxy.log.mark()
        cause()
        proxy.log.wait_for("proxy.lines are refused.*LATER.*start it again", 30, mark)
        headers = proxy.client.get("a.test").headers
        check(headers["X-NAMED"] == "is-named" and "X-LATER" not in headers, f"the headers are {headers}")

    def replace():
        proxy.program = scene.run(proxy.name, [SHOAL, "-c", proxy.config, "--replace"], env=proxy.env)

    expect_refusal(lambda: proxy.change(header_line("NAMED", "LATER")))
    expect_refusal(lambda: os.kill(proxy.sidecar_pid, signal.SIGKILL))
    expect_refusal(replace)
    proxy.stop()
    proxy.start()
    check(proxy.client.get("a.test").headers["X-LATER"] == "is-later", "a restart does not bring the variable")


@test()
def test_without_a_dns_provider_haproxy_lacks_only_the_variables_of_lego(scene):
    watched = Watched(scene)
    watched.reload()
    watched.check_secrets({"DO_AUTH_TOKEN", "LATER"})
