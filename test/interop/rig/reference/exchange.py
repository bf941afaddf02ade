"""Registers the scenarios ("exchanges") that compare `shoal proxy` with nginx and Caddy.

An exchange is a function that takes the proxy under test. It raises Failure if the client or the worker sees a wrong
result."""
import collections
import functools

from rig import check

Exchange = collections.namedtuple("Exchange", "name client run group is_promised")
EXCHANGES = []


def exchange(name, clients=(None,), group="quick", is_promised=False, **arguments):
    """Returns a decorator that registers a function once for each of `clients`, which it receives as `client`. If
    `is_promised` is true, shoal must pass even if nginx and Caddy both fail."""
    def add(function):
        for client in clients:
            run = functools.partial(function, **arguments, **({"client": client} if client else {}))
            EXCHANGES.append(Exchange(name, client.name if client else "", run, group, is_promised))
        return function
    return add


def expect(reply, status=200, body=b"ok"):
    check(reply.status == status, f"{reply.status or reply.error}")
    check(not reply.error, reply.error)
    check(reply.body == body, f"a body of {len(reply.body)} bytes, not {len(body)}")


def expect_deliveries(script, most=1):
    check(1 <= len(script.requests) <= most, f"delivered {len(script.requests)} times")
    return script.requests[-1]
