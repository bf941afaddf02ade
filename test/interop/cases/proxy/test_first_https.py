"""Tests that the manual's commands set up working HTTPS from scratch."""
import subprocess

from rig import PYTHON, SHOAL, WORKER, check, keeping, own_run_directory, test, wait_until
from rig.cli.browser import Browser
from rig.proxy.authorities import Pebble
from rig.proxy.client import Client

APP = "app.example.com"


@test(seconds=120)
def test_three_commands_lead_to_https_that_curl_and_chromium_verify(scene):
    """The proxy and the tasks use their default ports and socket paths."""
    own_run_directory()
    pebble = Pebble(scene, http_port=80)
    env = {"PATH": "/usr/bin:/usr/sbin", "SHOAL_ACME_SERVER": pebble.url, "SHOAL_ACME_CA_FILE": pebble.own_ca_file,
           "SHOAL_PROXY_DIR": scene.path("state")}
    scene.run("proxy", [*keeping("net_bind_service"), SHOAL, "proxy", "--local", "--proxy-domains", "example.com",
                        "--acme-email", "ops@example.com", "--acme-accept-terms"], env=env)
    for name, route in (("web", APP), ("api", f"{APP}/api")):
        scene.run(name, [SHOAL, "task", "--local", "--route", route, "--", PYTHON, WORKER, "--name", name])
    secure = Client(443, pebble.ca_file)
    secure.wait_certificate(APP, timeout=60)
    wait_until(lambda: (secure.who(APP), secure.who(f"{APP}/api")) == ("web", "api"), 30, "both services")
    browser = Browser(scene, "example.com", pebble.ca_file)
    for path, name in (("/", "web"), ("/api/x", "api")):
        done = subprocess.run(["curl", "-sSfL", "--noproxy", "*", "--cacert", pebble.ca_file, "--connect-to",
                               f"{APP}::127.0.0.1:", "-w", "%{url_effective}", f"http://{APP}{path}"],
                              capture_output=True, text=True, timeout=30)
        check(done.stdout.split()[::3] == [name, f"https://{APP}{path}"], f"{done}")
        browser.open(f"http://{APP}{path}")
        page = ("[location.href, isSecureContext, performance.getEntriesByType('navigation')[0]?.nextHopProtocol, "
                "document.body?.innerText.split(' ')[0]]")
        wait_until(lambda: browser.look(page) == [f"https://{APP}{path}", True, "h2", name], 30, f"{name} in Chromium")
    check(pebble.orders() == 1, f"{pebble.orders()} orders for one host")
