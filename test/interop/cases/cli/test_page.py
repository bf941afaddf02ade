"""Tests in a real browser that the status page follows changes in the cluster, and that it is accessible."""
import os
import pathlib
import time

from rig import POOL, check, etcd, free_port, http_get, merged, test, wait_until
from rig.cli.browser import Browser
from rig.cli.commands import begin
from rig.clients import Traffic
from rig.proxy.authorities import Authority
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.shares.releases import BadCanary
from rig.workers import EJECT, FailingBackend

PICTURES = os.environ.get("SHOAL_TEST_PICTURES")  # If set, screenshots are saved in this directory.

ROWS = """[...document.querySelectorAll('.tasks tbody tr:not(.more)')]
  .map(row => [...row.cells].map(cell => cell.textContent))"""
NO_ROUTES = "!document.querySelector('.routes')"
# This script finds words that are split across lines.
BROKEN_WORDS = """(() => {
  const out = [], range = new Range(), texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) for (const word of texts.currentNode.data.matchAll(/[!-~]+/g)) {
    range.setStart(texts.currentNode, word.index);
    range.setEnd(texts.currentNode, word.index + word[0].length);
    if (new Set([...range.getClientRects()].map((box) => box.top)).size > 1) out.push(word[0]);
  }
  return out;
})()"""
CONTRASTS = """(() => {
  const number = (text) => text.match(/[0-9.]+/g).slice(0, 3).map((part) => {
    const c = part / 255;
    return c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4;
  });
  const light = (text) => { const [r, g, b] = number(text); return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
  const back = (node) => {
    while (node && getComputedStyle(node).backgroundColor === 'rgba(0, 0, 0, 0)') node = node.parentElement;
    return node ? getComputedStyle(node).backgroundColor : 'rgb(255, 255, 255)';
  };
  const out = {};
  for (const node of document.querySelectorAll('body *')) {
    if (!node.childNodes.length || !node.offsetParent || ![...node.childNodes].some((n) => n.nodeType === 3 &&
        n.textContent.trim())) continue;
    const [a, b] = [light(getComputedStyle(node).color), light(back(node))];
    const ratio = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
    if (ratio < 4.5) out[node.tagName + ' ' + node.textContent.slice(0, 40)] = ratio;
  }
  return out;
})()"""


def heard(browser):
    """Returns the number of data rows in each table, by name, as a screen reader sees them."""
    nodes = {node["nodeId"]: node for node in browser.tell("Accessibility.getFullAXTree")["nodes"]}

    def rows(node):
        if node.get("role", {}).get("value") == "row":
            return any(nodes[c].get("role", {}).get("value") in ("cell", "gridcell") for c in node["childIds"])
        return sum(rows(nodes[c]) for c in node.get("childIds", ()) if c in nodes)
    tables = [node for node in nodes.values() if node.get("role", {}).get("value") == "table"]
    return {table["name"]["value"]: rows(table) for table in tables}


def browser_at(scene, port):
    browser = Browser(scene)
    browser.tell("Log.enable")
    browser.screen(1280, 900, "light")
    browser.open(f"http://127.0.0.1:{port}/")
    return browser


def check_readable(browser, picture, table, rows):
    """Checks contrast, layout and screen reader output, at desktop and phone widths."""
    for name, width, scheme in ((picture, 1280, "light"), (f"{picture}-phone", 390, "dark")):
        browser.screen(width, 1300, scheme)
        check(browser.look(CONTRASTS) == {}, f"{name}: text that is hard to read")
        check(browser.look("document.documentElement.scrollWidth <= innerWidth"), f"{name}: it scrolls sideways")
        check(heard(browser).get(table) == rows, f"{name}: a screen reader hears {heard(browser)}")
        check(width < 1280 or not browser.look(BROKEN_WORDS), f"{name}: it breaks {browser.look(BROKEN_WORDS)}")
        if PICTURES:
            browser.picture(os.path.join(PICTURES, name + ".png"))


def states(browser):
    return {row[0]: row[1] for row in browser.look(ROWS)}


def services(browser):
    """Maps each service's name to all of its text, in the page's order."""
    return dict(browser.look("""[...document.querySelectorAll('.service')]
        .map(card => [card.querySelector('h3').textContent, card.textContent])"""))


def wait_shown(browser, service, *words):
    wait_until(lambda: all(word in services(browser).get(service, "") for word in words), 30,
               f"{service} to show {words}", every=0.3)


def set_filter(browser, text):
    browser.look(f"filter.value = '{text}'; filter.dispatchEvent(new Event('input'))")


@test(seconds=120)
def test_the_page_shows_each_servers_errors_with_a_plot(scene):
    port = free_port()
    cluster = FailingBackend(scene, more={"haproxy": {"eject": False}, "http": {"bind": str(port)}})
    cluster.set(100, "t2")
    with cluster.traffic():
        browser = browser_at(scene, port)
        labels = "[...document.querySelectorAll('.tasks svg')].map(plot => plot.getAttribute('aria-label'))"
        wait_until(lambda: len(browser.look(labels)) == 4 and browser.look(ROWS)[0][0] == "t2", 40, "four plots",
                   every=0.5)
        rows, plots = browser.look(ROWS), browser.look(labels)
        wait_shown(browser, POOL, "fails requests", "degraded", "% errors")
        if PICTURES:
            browser.picture(os.path.join(PICTURES, "page-traffic.png"))
    check([row[6] for row in rows] == ["100 %", "0 %", "0 %", "0 %"], f"{rows}")
    check([plot.endswith(" 0 failed") for plot in plots] == [False, True, True, True], f"{plots}")
    sums = "document.getElementById('sums').textContent"
    check("Ejected0" in browser.look(sums), f"the sums: {browser.look(sums)}")
    check(browser.errors() == [], f"errors: {browser.errors()}")
    cluster.sidecar.kill()
    scene.sidecar(cluster.haproxy, "ejecting", more={**EJECT, "http": {"bind": str(port)},
                                                     "gossip": {"join": [cluster.tasks["t1"].gossip]}})
    with cluster.traffic():
        wait_until(lambda: "Ejected1" in browser.look(sums), 60, "the ejected server in the sums", every=0.5)


@test(seconds=120)
def test_the_page_shows_each_sides_share_and_errors(scene):
    odd = "<img/src=x>"
    release = BadCanary(scene, f"version={odd} 0%", version=odd)
    browser = browser_at(scene, release.port)
    sides = ROWS.replace(".tasks", ".shares")
    wait_until(lambda: browser.look(sides) == [[f"version={odd}", "0 %", "0 %", "", "0", "", "1 of 1"],
                                               ["all others", "100 %", "100 %", "", "0", "", "1 of 1"]], 30, "standby")
    wait_until(lambda: states(browser) == {"old": "serving", "new": "standby"}, 15, "the tasks")
    wait_shown(browser, POOL, "version=v1 (1 of 1 in rotation)", f"version={odd} (0 of 1 in rotation)")
    check(browser.look("document.querySelectorAll('.tasks td.good').length") == 2, "standby does not look healthy")

    release.set_rules(f"{POOL} version={odd} 25% version=v3 5%")
    wait_until(lambda: len(browser.look(sides)) == 3, 15, "the new rule")
    with Traffic(release.haproxy.http_port):
        wait_until(lambda: int(browser.look(sides)[0][4]) >= 20, 30, "requests", every=0.5)
        new, absent, others = browser.look(sides)
    check((new[1], new[5], others[5], absent[6]) == ("25 %", "100 %", "0 %", "0 of 0"), f"{new} {absent} {others}")
    check(15 < float(new[3].rstrip(" %")) < 40, f"measured: {new}")
    text = services(browser)[POOL]
    check(f"settings: version={odd} 25% version=v3 5%" in text and "no task with version=v3 is healthy" in text, text)
    check_readable(browser, "page-shares", f"Shares of {POOL}", 3)
    check(browser.look("document.images.length") == 0, "a tag became markup")
    release.set_rules()
    wait_until(lambda: browser.look("!document.querySelector('.shares')"), 15, "no rule, no table")
    browser.open(f"http://127.0.0.1:{release.task_port}/")
    wait_shown(browser, POOL, "This task offers it at 127.0.0.1:", "2 of 2 in rotation")
    check(browser.errors() == [], f"errors: {browser.errors()}")


@test(seconds=120)
def test_the_page_shows_a_proxys_routes_with_those_in_trouble_first(scene):
    proxy = Proxy(scene, https=True)
    browser = browser_at(scene, proxy.metrics_port)
    wait_until(lambda: browser.look("document.title") == "proxy – shoal", 15, "the proxy's status")
    check(browser.look(NO_ROUTES), "a table without routes")

    authority = Authority(scene)
    pathlib.Path(proxy.certificates, "app.pem").write_text("".join(authority.issue("app.example.com")), "ascii")
    serving_task(scene, proxy, "web", "app.example.com")
    serving_task(scene, proxy, "api", "app.example.com/api", strip_prefix=True)
    wait_shown(browser, "app.example.com", "degraded", "untrusted: ")
    proxy.change({"proxy": {"routes": ["www.example.com legacy"], "roots_file": authority.ca_file}})
    expiry_ms = wait_until(lambda: proxy.routes()["app.example.com"].get("certificate_expires_ms"), 15, "a certificate")
    until = time.strftime("until %F %R UTC", time.gmtime(expiry_ms / 1000))
    routes = ROWS.replace(".tasks", ".routes")
    wanted = [["www.example.com from the settings", "empty", "none"],
              ["app.example.com", "active", until],
              ["app.example.com/api prefix stripped", "active", until]]
    wait_until(lambda: browser.look(routes) == wanted, 30, "a row for each route", every=0.2)
    check_readable(browser, "page-routes", "Routes of app.example.com", 1)

    browser.look(f"Date.now = () => {expiry_ms}; 0")
    wait_until(lambda: browser.look(routes)[-1][2] == until.replace("until", "expired"), 15, "the expiry", every=0.2)
    proxy.change({"proxy": {"routes": [f"h{number}.example.com legacy" for number in range(150)]}})
    wait_shown(browser, "legacy", "first 100 of 150")
    check(len(browser.look(routes)) == 102, "a long table is not cut")

    proxy.change({"proxy": {"routes": [f"h{number}.example.com service-{number}" for number in range(100)]}})
    wait_until(lambda: len(services(browser)) == 102 and "legacy" not in services(browser), 30, "all", every=0.3)
    check("h99.example.com" not in services(browser)["service-99"], "all of a hundred services are open")
    browser.look("window.last = [...document.querySelectorAll('summary')].at(-3); last.focus(); last.click()")
    proxy.command("maint", "web", "--yes")
    wait_shown(browser, "app.example.com", "in maintenance", "0 of 1 in rotation")
    check("h99.example.com" in services(browser)["service-99"] and browser.look("document.activeElement === last"),
          "an update has closed a service, or taken its focus")
    check_readable(browser, "page-many", "Routes of service-99", 1)
    set_filter(browser, "h77.")
    check([row[0] for row in browser.look(routes)] == ["h77.example.com from the settings"], "the filter by route")
    check(browser.errors() == [], f"errors: {browser.errors()}")


@test()
def test_the_page_shows_options_and_a_maintenance(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", "app.example.com", route_option=["timeout=5m", "request_header=X-Key: hunter2"])
    browser = browser_at(scene, proxy.metrics_port)
    proxy.command("maint", "--backend", "app.example.com", "--yes", "--message", "<b>Soon</b>")
    wait_shown(browser, "app.example.com", "in maintenance", "<b>Soon</b>", "timeout=5m", "X-Key: (hidden)")
    check_readable(browser, "page-maintenance", "Routes of app.example.com", 1)
    check(browser.errors() == [], f"errors: {browser.errors()}")


@test()
def test_the_page_does_not_let_a_redirect_hide_a_dead_service(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "web", "app.example.com", route_option=["redirect_from=www.example.com"])
    browser = browser_at(scene, proxy.metrics_port)
    wait_shown(browser, "app.example.com", "serving", "www.example.com")
    task.stop()
    wait_until(lambda: browser.look("document.querySelector('.service summary .bad')?.textContent") == "down", 30,
               "the service to be headed as dead", every=0.3)


def start_rollout(scene, proxy, route, source=None):
    """Starts two tasks, and runs `shoal rollout` through one, so that the proxy learns of the rollout indirectly."""
    tasks = [routed_task(scene, [] if source else proxy, f"shop-{version}-ip-10-0-113-27.eu-west-1.compute.internal",
                         route, backend="shop", more={**(source or {}), "node": {"tags": {"version": version}}})
             for version in ("v1", "v2")]
    proxy.wait_serving(*tasks)
    return begin(tasks[0], "rollout", "shop", "version=v2", "--steps", "25,50,100", "--hold", "10m")


@test(seconds=120)
def test_the_page_shows_a_service_with_its_rollout_until_that_is_killed(scene):
    proxy, route = Proxy(scene), "checkout-service.staging.eu-west-1.shop.example.com/api/v2/payment-methods"
    routed_task(scene, proxy, "late", "late.test", worker=["--never-accept"], more={"worker": {"ready": "notify"}})
    rollout = start_rollout(scene, proxy, route)
    try:
        browser = browser_at(scene, proxy.metrics_port)
        for _ in range(20):
            proxy.client.who(route)
        wait_shown(browser, "shop", route, "rollout at step 1 of 3", "version=v2 25%", "shop-v1-", "requests/s", " ms")
        wait_shown(browser, "late.test", "starting", "not ready yet")
        check_readable(browser, "page-rollout", "Shares of shop", 2)
    finally:
        rollout.kill()
    wait_shown(browser, "shop", "version=v2 25%", "no rollout reports progress")
    check("rollout at" not in services(browser)["shop"] and browser.errors() == [], f"errors: {browser.errors()}")


@test()
def test_the_page_hears_of_a_rollout_through_etcd(scene):
    source = etcd.Cluster(scene).settings(value="json")
    proxy = Proxy(scene, more=source)

    def progress():
        return [backend.get("rollout") for backend in proxy.get("/v1/shares")["backends"]]
    rollout = start_rollout(scene, proxy, "shop.test", source)
    try:
        wait_until(lambda: progress() == [{"step": 1, "steps": 3}], 30, "the first step", every=0.2)
    finally:
        rollout.kill()


@test(seconds=120)
def test_the_page_shows_each_change_while_it_is_open(scene):
    port, odd = free_port(), "<img src=x onerror=document.title='taken'>"
    haproxy = scene.haproxy(pools=(POOL, "api"))
    proxy = scene.sidecar(haproxy, more={"http": {"bind": str(port)}})
    for name, pool in (("web-1", POOL), ("web-3", POOL), ("api-1", "api")):
        scene.task(proxy, name, more={"task": {"backend": pool}})
    web_2 = scene.task(proxy, "web-2")
    haproxy.wait_in_rotation("web-1", "web-2", "web-3")
    haproxy.wait_in_rotation("api-1", pool="api")
    proxy.command("maint", "web-3")
    haproxy.wait_out_of_rotation("web-3")
    browser = browser_at(scene, port)
    all_of = {"web-1": "serving", "web-2": "serving", "web-3": "out", "api-1": "serving"}
    wait_until(lambda: states(browser) == all_of, 15, "a row for each task")
    check(browser.look("document.title") == "proxy – shoal", "the title")
    check([name for name, text in services(browser).items() if "api-1" in text] == ["api"], "the tasks by service")
    check(browser.look(NO_ROUTES), "a sidecar without routes has their table")
    sums = browser.look("document.getElementById('sums').textContent")
    check("In rotation3" in sums and "Disabled by operator1" in sums, f"the sums: {sums}")
    check("server in rotation" in browser.look("document.getElementById('events').textContent"), "the events")
    for name, width, height, scheme in (("page", 1280, 900, "light"), ("page-dark", 1280, 900, "dark"),
                                        ("page-phone", 390, 844, "light"), ("page-phone-dark", 390, 844, "dark")):
        browser.screen(width, height, scheme)
        faint = browser.look(CONTRASTS)
        check(faint == {}, f"{name}: text that is hard to read: {faint}")
        check(browser.look("document.documentElement.scrollWidth <= innerWidth"), f"{name}: it scrolls sideways")
        check(heard(browser).get(f"Tasks of {POOL}") == 4, f"{name}: a screen reader hears {heard(browser)}")
        if PICTURES:
            browser.picture(os.path.join(PICTURES, name + ".png"))

    # The filter must be usable with only the keyboard.
    browser.press("Tab")
    check(browser.look("document.activeElement.id") == "filter", "the filter is not the first stop")
    for letter in "web-1":
        browser.press(letter, letter)
    check(list(states(browser)) == ["web-1"], "the filter")
    set_filter(browser, "")

    scene.task(proxy, odd)
    wait_until(lambda: states(browser).get(odd) == "serving", 15, "a name that looks like markup")
    check(browser.look("document.images.length") == 0, "it became markup")
    scene.task(proxy, "grüß\u202e\x9b")
    wait_until(lambda: "grüß??" in states(browser), 15, "a name with control characters")
    wait_until(lambda: "grüß??" in browser.look("document.getElementById('events').textContent"), 15, "its events")
    check("\u202e" not in browser.look("document.body.innerText"), "it can reorder the page")
    scene.task(proxy, "long", more={"node": {"name": "W" * 128}})
    wait_until(lambda: "W" * 128 in states(browser), 15, "the longest name")
    for width in (1280, 390):
        browser.screen(width, 900, "light")
        check(browser.look(f"document.documentElement.scrollWidth <= {width}"), "a long name widens the page")
    check(web_2.stop() == 0, "web-2")
    wait_until(lambda: states(browser).get("web-2", "gone") == "gone", 15, "web-2 leaves the page")
    haproxy.kill()
    wait_until(lambda: browser.look("document.getElementById('ready').textContent") == "not ready", 15, "not ready")
    blockers = browser.look("document.getElementById('blockers').textContent")
    check("HAProxy does not answer" in blockers and "Fix: start HAProxy" in blockers, f"the blockers: {blockers}")
    check(browser.errors() == [], f"errors: {browser.errors()}")
    proxy.kill()
    wait_until(lambda: "No answer since" in browser.look("document.getElementById('alarm').textContent"), 15, "alarm")


@test(seconds=120)
def test_the_page_shows_the_errors_of_a_service_without_tasks(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "shop-1", "shop.test", backend="shop")
    check(task.stop() == 0, "the task's exit code")
    wait_until(lambda: not proxy.server_row(task), 60, "the proxy to forget the server", every=0.2)
    browser = browser_at(scene, proxy.metrics_port)
    wait_shown(browser, "shop", "down", "no task")
    check(proxy.client.who("shop.test") == 503, "the route is served")
    wait_shown(browser, "shop", "no task", "100 % errors")
    check(list(services(browser)) == ["shop"] and browser.errors() == [], f"errors: {browser.errors()}")


@test(seconds=120)
def test_the_page_adds_up_two_haproxies_of_a_sidecar_that_uses_etcd(scene):
    source, port = etcd.Cluster(scene).settings(), free_port()
    first, second = scene.haproxy(hold=False), scene.haproxy(name="second", hold=False)
    scene.sidecar(first, more=merged(source, {"haproxy": {"socket": [first.socket, second.socket]},
                                              "http": {"bind": str(port)}}))
    scene.task([], "web", more=source)
    wait_until(lambda: etcd.served_ports(first) and etcd.served_ports(second), 30, "the server in both HAProxies")
    browser = browser_at(scene, port)
    for haproxy in (first, second) * 4:
        check(http_get(haproxy.http_port, "/")[0] == 200, "a request has failed")
    wait_until(lambda: [row[4] for row in browser.look(ROWS)] == ["8"], 30, "the requests of both", every=0.3)
    wait_shown(browser, POOL, "serving")
    second.kill()
    wait_shown(browser, POOL, "degraded", "HAProx")
    check_readable(browser, "page-etcd", f"Tasks of {POOL}", 1)
    check(browser.errors() == [], f"errors: {browser.errors()}")
