"""Helps to test that, after a reload, the old HAProxy process forwards its waiting requests to the new process."""
import http.client
import pathlib
import re
from concurrent.futures import ThreadPoolExecutor

from rig import free_port, wait_until

HTTP_BACKENDS, TCP_BACKENDS = ("web", "api"), ("db", "cache")
# Earlier releases configured the forwarding like this. Each backend has all the rules, and its own frontend and socket.
EARLIER_FORM = """
frontend {name}-next
    bind unix@{socket} mode 600 accept-proxy
    default_backend {name}

backend {name}
    balance roundrobin
    retry-on conn-failure empty-response response-timeout
    http-request disable-l7-retry unless {{ method GET HEAD OPTIONS TRACE PUT DELETE }}
    http-request lua.shoal_hold if {{ nbsrv le 1 }} {{ be_conn_free eq 0 }} !{{ stopping }} {{ be_conn lt 1000 }}
    use-server next if {{ stopping }} {{ be_conn_free eq 0 }}
    server next unix@{socket} send-proxy-v2 weight 0 non-stick maxconn 1000
"""


def use_earlier_form(haproxy, backends):
    config = pathlib.Path(haproxy.config)
    text = re.sub(r"(?m)^(defaults shoal-http|frontend next|backend)\b.*\n( .*\n)+", "", config.read_text())
    config.write_text(text + "".join(
        EARLIER_FORM.format(name=name, socket=haproxy.scene.path(f"{name}.next")) for name in backends))


def with_servers(text, backends):
    """Returns the configuration `text` with a server added to each backend. The server responds with the backend's name
    and any Shoal-Backend header that it received. That header tells the new process a forwarded request's backend."""
    for name in backends:
        port = free_port()
        text = re.sub(rf"(?m)^(backend|listen) {name}\b.*\n", rf"\g<0>    server one 127.0.0.1:{port}\n", text)
        text += (f"\nfrontend worker-{name}\n    bind 127.0.0.1:{port}\n    http-request return status 200 "
                 f"content-type text/plain lf-string {name}:%[req.hdr(Shoal-Backend)]\n")
    return text


def ask(haproxy, backend, headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", haproxy.tcp_ports.get(backend, haproxy.http_port), timeout=20)
    connection.request("GET", "/", headers={"Host": backend, **(headers or {})})
    response = connection.getresponse()
    return response.read().decode() if response.status == 200 else response.status


def answers_across_a_reload(haproxy, backends, next_config, headers=None):
    """Sends one request to each backend while it has no servers. Once all requests are waiting, reloads HAProxy with
    `next_config` and returns the responses."""
    with ThreadPoolExecutor(len(backends)) as pool:
        answers = [pool.submit(ask, haproxy, name, None if name in TCP_BACKENDS else headers) for name in backends]
        wait_until(lambda: all(haproxy.tell("show sess").count(f" be={name} ") for name in backends), 4,
                   "a waiting request in each backend")
        pathlib.Path(haproxy.config).write_text(next_config)
        haproxy.reload()
        return [answer.result() for answer in answers]
