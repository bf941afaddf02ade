"""Sends requests to shoal's HTTP port and parses its metrics."""
import re
import urllib.error
import urllib.request


def http(port, path, host=None, timeout=5):
    """Sends a GET request and returns (status, headers, body), even if the status is an error."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Host": host} if host else {})
    try:
        with urllib.request.urlopen(request, timeout=timeout) as answer:
            return answer.status, dict(answer.headers), answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, dict(error.headers), error.read().decode()


def with_http(port):
    return {"http": {"bind": str(port)}}


def sample(text, name, **labels):
    """Returns the value of the first series with this name and these labels in a page of Prometheus metrics."""
    for line in text.splitlines():
        found = re.fullmatch(rf"{name}(?:\{{(.*)\}})? (\S+)", line)
        if found and all(f'{key}="{value}"' in (found.group(1) or "") for key, value in labels.items()):
            return float(found.group(2))
    raise AssertionError(f"no {name} {labels}")
