"""Tests that forward authentication reuses its connections, and that no client gets the verdict of another."""
import concurrent.futures
import http.server
import os
import threading

from rig import check, free_port, test, wait_until
from rig.proxy.options import seen, serving
from rig.proxy.proxy import Proxy, serving_task

APP = "app.test"
# A body of this kind looks like another answer, which a proxy would find if it lost its place in the connection.
DECOY = b"HTTP/1.1 200 OK\r\nx-user: decoy\r\ncontent-length: 0\r\n\r\n"
FRAMINGS = ("empty", "length", "chunks", "close", "huge", "huge-chunks", "hints")


class Judge(http.server.BaseHTTPRequestHandler):
    """The header X-Case has the user, the status and the framing of the answer."""
    protocol_version = "HTTP/1.1"
    asked = 0

    def setup(self):
        super().setup()
        self.server.connections.append(self.client_address)

    def do_GET(self):
        self.asked += 1
        self.server.questions += 1
        if self.headers.get("X-Case") == "deadly" or (self.server.drops_reused and self.asked > 1):
            self.close_connection = True
            return
        user, status, framing = self.headers.get("X-Case", "nobody 401 empty").split()
        body = DECOY * (0 if framing == "empty" else 5000 if framing.startswith("huge") else 2)
        head = f"HTTP/1.1 {status} Verdict\r\nX-User: {user}\r\n"
        if framing == "hints":
            head = "HTTP/1.1 103 Early Hints\r\n\r\n" + head
        if framing.endswith("chunks"):
            head += "Transfer-Encoding: chunked\r\n"
            body = b"%x\r\n%s\r\n0\r\nX-Trailer: 1\r\n\r\n" % (len(body), body)
        elif framing != "close":
            head += f"Content-Length: {len(body)}\r\n"
        self.close_connection = framing == "close"
        self.wfile.write(head.encode() + b"\r\n" + body)

    def log_message(self, *_):
        pass


class JudgeServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", free_port()), Judge)
        self.connections, self.questions, self.drops_reused = [], 0, False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """The proxy closes a connection instead of reading a huge body."""


def guarded_proxy(scene, is_task=False):
    judge = JudgeServer()
    url = "backend://sso/" if is_task else f"http://127.0.0.1:{judge.server_port}/"
    proxy = Proxy(scene, more={"proxy.auth": {"sso": f"forward {url} headers=X-User"}})
    if is_task:
        serving_task(scene, proxy, "sso", backend="sso", attach=str(judge.server_port), listen=None,
                     more={"worker": {"command": None}})
    serving(scene, proxy, "web", APP, options=["auth=sso"])
    return judge, proxy


def admitted_as(proxy, user, framing="empty"):
    return seen(proxy.client, APP, [("X-Case", f"{user} 200 {framing}")])["headers"]["x-user"]


def reuse_connections(scene, is_task):
    judge, proxy = guarded_proxy(scene, is_task)
    for number in range(200):
        check(admitted_as(proxy, f"u{number}") == [f"u{number}"], f"request {number} has another user")
    check(len(judge.connections) < 100, f"200 requests have opened {len(judge.connections)} connections")
    old = proxy.haproxy_pid()
    serving(scene, proxy, "other", "other.test")
    wait_until(lambda: admitted_as(proxy, "alice") == ["alice"] and not os.path.exists(f"/proc/{old}"), 30,
               "the old process to exit")


@test(seconds=90)
def test_connections_are_reused_and_do_not_keep_an_old_process(scene):
    reuse_connections(scene, is_task=False)


@test(seconds=90)
def test_connections_to_an_authentication_task_are_reused_too(scene):
    reuse_connections(scene, is_task=True)


def close_reused_connections(scene, is_task):
    judge, proxy = guarded_proxy(scene, is_task)
    with concurrent.futures.ThreadPoolExecutor(6) as clients:
        def ask_many():
            users = [f"u{number}" for number in range(100)]
            check(list(clients.map(lambda user: admitted_as(proxy, user)[0], users)) == users, "a wrong user")
        ask_many()  # This leaves several idle connections, each of which then fails.
        judge.drops_reused = True
        ask_many()
    judge.drops_reused, judge.questions = False, 0
    check(proxy.client.get(APP, [("X-Case", "deadly")]).status == 503, "a question without an answer")
    check(judge.questions <= (2 if is_task else 4), f"it was delivered {judge.questions} times")


@test(seconds=90)
def test_an_authentication_server_may_close_its_idle_connections(scene):
    close_reused_connections(scene, is_task=False)


@test(seconds=90)
def test_an_authentication_task_may_close_its_idle_connections(scene):
    close_reused_connections(scene, is_task=True)


@test(seconds=120)
def test_each_client_gets_its_own_verdict_however_the_answers_are_framed(scene):
    _, proxy = guarded_proxy(scene)

    def ask(number):
        user, framing = f"u{number}", FRAMINGS[number % len(FRAMINGS)]
        if number % 2:
            return check(admitted_as(proxy, user, framing) == [user], f"{user} ({framing}) is admitted as another")
        answer = proxy.client.get(APP, [("X-Case", f"{user} 403 {framing}")])
        check((answer.status, answer.headers["X-User"]) == (403, user), f"{user} ({framing}): {answer}")
    with concurrent.futures.ThreadPoolExecutor(6) as clients:
        list(clients.map(ask, range(700)))
