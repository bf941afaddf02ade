"""Lists the documented cases in which `shoal proxy` may do worse than nginx, Traefik or Caddy.

Each row allows one error message (`fault`) in one test scenario (`exchange`), as long as the manual contains the row's
quotation (`words`)."""
import collections
import re

from rig.chaos.limits import is_stated

SECTION = "reference/proxy.md#differences-from-nginx-and-caddy"
FORWARD_AUTH = "reference/route-options.md#forward-authentication"
# A row applies only to HAProxy versions below `before`, which is the first version that was seen to pass. A row
# with an `option` applies only to routes that have this option. `section` is where the quotation stands.
Difference = collections.namedtuple("Difference", "exchange client fault words before option section",
                                    defaults=[(99, 0), None, SECTION])
DIFFERENCES = [
    Difference("a query in UTF-8", "curl/1.1", "400", "a URL has bytes above 127"),
    Difference("a query in UTF-8", "curl/2", "400", "also if a proxy in front has got it by HTTP/2", option="behind"),
    Difference("a response header with a space in its name", None, "502", "a response has an invalid header name"),
    Difference("the case of header names", None, "lower case", "Header names arrive in lower case"),
    Difference("a worker that dies between two chunks", "curl/2", "the client takes half for the whole",
               "an HTTP/2 client is not told", before=(3, 0)),
    Difference("103 Early Hints in one packet with the final headers", None, "the body does not arrive",
               "an interim response and the final headers arrive together", before=(3, 2)),
    Difference("lines of HTML that arrive one by one", None, "timed out",
               "With `compress`, HAProxy 2.6 holds back the last bytes of each part of a streamed page", before=(3, 0),
               option="compress"),
    Difference("a refused POST", None, "curl: (92) HTTP/2 stream 1 was not closed cleanly: CANCEL (err 8)",
               "an HTTP/2 client may get a reset instead of the status", before=(3, 0)),
    Difference("a refusal with a body of 100 kB", None, "a body of 0 bytes, not 100000", "with a body of up to 48 kB",
               section=FORWARD_AUTH),
    Difference("a response of 2 MB, and 40 kB of cookies from the server", None, "the client gets another set-cookie",
               "Those cookies may have 15 kB together", section=FORWARD_AUTH),
    Difference("a server that answers 500", None, "503", "5xx, or none within 10 s | The client gets 503",
               section=FORWARD_AUTH),
]


def is_excused(exchange, fault, front):
    """Returns true if a row of DIFFERENCES allows this error of the shoal proxy `front`."""
    version = tuple(map(int, re.match(r"(\d+)\.(\d+)", front.haproxy).groups()))
    return any((row.exchange, row.fault) == (exchange.name, fault) and row.client in (None, exchange.client) and
               version < row.before and row.option in (None, *front.options) and is_stated(row.section, row.words)
               for row in DIFFERENCES)
