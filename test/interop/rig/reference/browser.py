"""Defines the Chromium scenarios ("exchanges") that compare `shoal proxy` with nginx and Caddy.

Chromium uses HTTP/2, sends each cookie as a separate header field, and retries requests on its own."""
import json

from rig import check
from rig.reference.exchange import exchange, expect_deliveries
from rig.reference.options import CREDENTIALS, PASSWORD, USER, USER_AGENT
from rig.reference.sizes import STICKY_COOKIE, cookies
from rig.reference.worker import Script, echo_websocket

HTML = [("Content-Type", "text/html")]


def visit(front, service="app"):
    """Clears the browser's cookies and opens a page of the service through the proxy `front`."""
    page = Script(lambda request: request.answer(headers=HTML))
    front.browser.tell("Network.clearBrowserCookies")
    front.browser.tell("Network.setUserAgentOverride", userAgent=USER_AGENT[1])
    # Chromium remembers a password from a URL for later requests. It does not let such a page use fetch(), so the page
    # is then opened again without the password.
    for login in [f"{USER}:{PASSWORD}@"] * (CREDENTIALS in front.headers) + [""]:
        front.browser.tell("Page.navigate", url=f"https://{login}{service}.tls.test:{front.https}{page.path}",
                           timeout=60)
    return front.browser


def status_of(browser, script, **options):
    return browser.look(f"fetch('{script.path}', {json.dumps(options)}).then(r => r.status, e => `${{e}}`)")


@exchange("Chromium: a sign-on with four cookies of 3.9 kB", group="browser", values=cookies(4, 3900))
@exchange("Chromium: 150 small cookies", group="browser", values=cookies(150, 10))
def sign_on(front, values):
    browser, later = visit(front), Script()
    headers = [("Set-Cookie", f"{value}; Path=/") for value in values]
    for script in (Script(lambda request: request.answer(headers=headers)), later):
        status = status_of(browser, script)
        check(status == 200, f"{status}")
    found = [value for value in expect_deliveries(later).header("cookie").split("; ")
             if not value.startswith(STICKY_COOKIE)]
    check(sorted(found) == sorted(values), "other cookies")


@exchange("Chromium: a websocket beside HTTP/2", group="browser")
def websocket(front):
    echo = visit(front).look(f"""new Promise(done => {{
        const socket = new WebSocket(`wss://${{location.host}}{Script(echo_websocket).path}`);
        socket.onopen = () => socket.send('hello');
        socket.onmessage = socket.onclose = event => done(event.data || 'closed');
    }})""")
    check(echo == "hello", echo)


@exchange("Chromium: a GET that ends each worker", group="browser", is_promised=True, method="GET", most=2)
@exchange("Chromium: a POST that ends each worker", group="browser", is_promised=True, method="POST", most=1)
def deadly_request(front, method, most):
    script = Script(lambda request: request.close())
    status_of(visit(front, "four"), script, method=method)
    expect_deliveries(script, most)


@exchange("Chromium: an upload that is refused unread", group="browser")
def refused_upload(front):
    def refuse(request):
        request.answer(413)
        request.read()
    status = visit(front).look(f"fetch('{Script(refuse).path}', {{method: 'POST', body: new Uint8Array(3e6)}})"
                               ".then(r => r.status, e => `${e}`)")
    check(status == 413, f"{status}")


@exchange("Chromium: 40 files from `python3 -m http.server`", group="browser")
def burst(front):
    """Sends 40 parallel requests to Python's http.server, whose listen backlog is only five."""
    statuses = visit(front, "small").look("""Promise.all(Array.from({length: 40}, (_, number) =>
        fetch(`/?${number}`).then(r => r.status, e => 0)))""")
    check(set(statuses) == {200}, f"{sum(status != 200 for status in statuses)} fail")
