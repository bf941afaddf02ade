"""Describes what a running shoal does with its stored files. store.py records these views for a release, and
test_stored_files.py compares them with those of the current build."""
import html
import json
import subprocess

from rig import runtime
from rig.core.haproxy import Server
from rig.proxy.client import Client

SHOWN_HEADERS = ("Location", "X-Lines", "X-Powered-By", "Content-Encoding", "WWW-Authenticate")


def settings(program, role, file):
    """Returns the value of each setting that `file` sets, or None if `program` refuses the file."""
    done = subprocess.run([program, "config", "print", role, "-c", file, "-o", "json"], env={}, capture_output=True,
                          timeout=30, check=False)
    if done.returncode != 0:
        return None
    return {key: row["value"] for key, row in json.loads(done.stdout).items() if str(file) in json.dumps(row)}


def servers(socket_path):
    """Returns the name and weight of each server of shoal's that HAProxy has up, by its backend and port."""
    rows = [line.split() for line in runtime(socket_path, "show servers state").splitlines()]
    found = [Server(words) for words in rows if len(words) > 18 and words[3].startswith("shoal-")]
    return {f"{one.backend} {one.port}": f"{one.name} weight {one.weight}" for one in found
            if one.operational == 2 and not one.admin & 1}


def rules(shoal):
    return {row["backend"]: row["rule"] for row in shoal.get("/v1/shares")["backends"]}


def routes(proxy):
    return {route: " ".join([row["backend"], *sorted(row.get("options") or [])])
            for route, row in proxy.routes().items()}


def tokens(proxy):
    """A token's dates are part of its text and cannot be moved, so they are left out."""
    return {row["id"]: [row["kind"], row["name"], row["routes"], row["backends"], row["state"] == "revoked",
                        "expires_ms" in row] for row in proxy.get("/v1/tokens")["tokens"]}


def response(proxy, ca_file, request):
    """Sends a request of the form "URL" or "URL | HEADER: VALUE", and describes the response in one line."""
    url, *headers = request.split(" | ")
    scheme, _, url = url.partition("://")
    client = Client(proxy.https_port, ca_file) if scheme == "https" else proxy.client
    answer = client.get(url, [header.split(": ") for header in headers], "HEAD" if "gzip" in request else "GET")
    parts = [str(answer.status), *(f"{name}: {answer.headers[name]}" for name in SHOWN_HEADERS if answer.headers[name])]
    parts += ["with a cookie"] if answer.headers["Set-Cookie"] else []
    if answer.body.startswith("{"):
        seen = json.loads(answer.body)
        parts += [f"{seen['worker']} gets {seen['target']}", *seen["headers"].get("x-team", [])]
    parts += [line for line in html.unescape(answer.body).replace("<", "\n").splitlines() if "Back at" in line][:1]
    if scheme == "https":
        parts.append(f"certificate {client.serial(url.partition('/')[0])}")
    return ", ".join(parts)
