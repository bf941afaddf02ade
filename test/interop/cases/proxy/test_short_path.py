"""Tests that the savings for a request without options skip none of the operator's lines."""
from rig import check, test, wait_until
from rig.proxy.options import seen, serving
from rig.proxy.proxy import Proxy


def marking(place):
    """Returns lines that leave a header in each stage of an exchange."""
    return "\n".join(f"{stage} add-header X-{stage} {place}"
                     for stage in ("http-request", "http-response", "http-after-response"))


def marks(proxy, host):
    answer = proxy.client.get(host)
    return [sorted(values or []) for values in (seen(proxy.client, host)["headers"].get("x-http-request"),
                                                answer.headers.get_all("X-http-response"),
                                                answer.headers.get_all("X-http-after-response"))]


@test(seconds=90)
def test_lines_apply_to_plain_requests_in_every_place(scene):
    proxy = Proxy(scene, more={"proxy.lines": {"frontend": marking("frontend")},
                               "haproxy.backend.own": {"lines": marking("own")}})
    serving(scene, proxy, "plain", "plain.test", backend="plain")
    serving(scene, proxy, "own", "own.test", backend="own")
    check(marks(proxy, "plain.test") == [["frontend"]] * 3, marks(proxy, "plain.test"))
    check(marks(proxy, "own.test") == [["frontend", "own"]] * 3, marks(proxy, "own.test"))
    proxy.change({"proxy.lines": {"backend": marking("all")}})
    wait_until(lambda: marks(proxy, "plain.test") == [["all", "frontend"]] * 3, 20, "the lines for all backends")
    check(marks(proxy, "own.test") == [["all", "frontend", "own"]] * 3, marks(proxy, "own.test"))


@test(seconds=60)
def test_lines_may_change_the_host_and_the_source_of_each_request_on_a_connection(scene):
    proxy = Proxy(scene, more={"proxy.lines": {"frontend": "\n".join([
        "http-request set-header Host %[req.hdr(X-To)] if { req.hdr(X-To) -m found }",
        "http-request set-src req.hdr_ip(X-From) if { req.hdr(X-From) -m found }"])}})
    serving(scene, proxy, "one", "one.test", backend="one")
    serving(scene, proxy, "two", "two.test", backend="two", options=["allow=192.0.2.0/24"])
    connection = proxy.client.connect("one.test")
    for headers, status, worker in (([], 200, "one"), ([("X-To", "two.test"), ("X-From", "192.0.2.1")], 200, "two"),
                                    ([("X-To", "two.test"), ("X-From", "198.51.100.1")], 403, None), ([], 200, "one")):
        answer = proxy.client.get("one.test", headers, connection=connection)
        check((answer.status, answer.worker) == (status, worker), f"{headers}: {answer}")
