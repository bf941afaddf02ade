"""Sends requests to the site of docs/django.md and to a second service, until it is killed. It runs inside the guest,
and prints one JSON line for each request: the kind, the time at which it began, a fault or "", and a detail."""
import http.client
import json
import ssl
import sys
import threading
import time
import uuid

TLS = ssl.create_default_context(cafile="/etc/test/root.crt")
PAUSE = 0.05
OUTPUT = threading.Lock()


class Client:
    """Keeps a connection for ten requests, so that both new and reused connections are tested. It never retries."""

    def __init__(self, host):
        self.connection, self.count = http.client.HTTPSConnection(host, timeout=30, context=TLS), 0

    def ask(self, path, body=None):
        self.count += 1
        if self.count % 10 == 0:
            self.connection.close()
        self.connection.request("POST" if body else "GET", path, body)
        response = self.connection.getresponse()
        text = response.read().decode()
        if response.status != 200:
            raise ValueError(f"status {response.status} for {path}")
        return text


def read_page(client):
    """Fetches a page and then its style sheet, which must be of the same version."""
    page = json.loads(client.ask("/notes/"))
    if client.ask(page["style"]) != f"/* {page['version']} */\n":
        raise ValueError(f"the style sheet of {page} is of another version")
    return page["version"]


def post_note(client):
    note = uuid.uuid4().hex
    if client.ask("/notes/", note) != note:
        raise ValueError("the answer is for another note")
    return note


def ask_bystander(client):
    if client.ask("/") != "bystander":
        raise ValueError("another service has answered")


def repeat(action, host):
    client = Client(host)
    while True:
        began, fault, detail = time.monotonic(), "", None
        try:
            detail = action(client)
        except (OSError, ValueError, http.client.HTTPException) as error:
            fault = repr(error)
            client.connection.close()
        with OUTPUT:
            print(json.dumps([action.__name__, began, fault, detail]), flush=True)
        time.sleep(PAUSE)


if __name__ == "__main__":
    site, other = sys.argv[1:]
    for job in ((read_page, site), (post_note, site), (post_note, site), (ask_bystander, other)):
        threading.Thread(target=repeat, args=job).start()
