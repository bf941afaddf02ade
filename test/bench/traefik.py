"""Runs Traefik with its etcd provider, and wraps it in the subset of rig.HAProxy's interface that the benchmarks use.

Its timeouts, retries and health checks match packaging/haproxy.cfg and shoal's server options. Traefik is started only
in an isolated network namespace, and with its version check and usage statistics turned off."""
import collections
import http.client
import json
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
from rig import POOL, check, etcd, free_port, wait_until  # noqa: E402

PROGRAM = os.environ.get("TRAEFIK_BIN") or "traefik"
FIRST_NETWORK = os.readlink("/proc/self/ns/net")
SERVICE = f"traefik/http/services/{POOL}/loadBalancer"
ROUTING = {
    f"traefik/http/routers/{POOL}/rule": "PathPrefix(`/`)",
    f"traefik/http/routers/{POOL}/entryPoints/0": "web",
    f"traefik/http/routers/{POOL}/service": POOL,
    f"{SERVICE}/healthCheck/path": "/health",
    f"{SERVICE}/healthCheck/interval": "2s",
    f"{SERVICE}/healthCheck/timeout": "1s",
    f"{SERVICE}/passiveHealthCheck/failureWindow": "10s",  # Both passiveHealthCheck values are Traefik's defaults.
    f"{SERVICE}/passiveHealthCheck/maxFailedAttempts": "1",
}
RETRIES = {
    f"traefik/http/routers/{POOL}/middlewares/0": "retry",
    "traefik/http/middlewares/retry/retry/attempts": "4",
    # Traefik returns 502 for a broken connection and 504 for a timeout. In these cases it retries only idempotent
    # requests.
    "traefik/http/middlewares/retry/retry/status/0": "502",
    "traefik/http/middlewares/retry/retry/status/1": "504",
}
LEAST_TIME = {f"{SERVICE}/strategy": "leasttime"}
NO_CALLS = ["--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"]
OPTIONS = [
    *NO_CALLS, "--api.insecure=true", "--api.dashboard=false", "--log.level=ERROR",
    "--providers.providersThrottleDuration=10ms",  # By default, Traefik waits up to 2 s between two changes.
    "--serversTransport.forwardingTimeouts.dialTimeout=1s",
    "--serversTransport.forwardingTimeouts.responseHeaderTimeout=30s",
]

Server = collections.namedtuple("Server", "name in_rotation")


def has_way_out():
    """Returns True if this process might reach the internet.

    That is ruled out only if it has moved to a new network namespace that has no default route."""
    with open("/proc/self/net/route", encoding="ascii") as f:
        has_default_route = any(line.split()[1] == "00000000" for line in f)
    return has_default_route or os.readlink("/proc/self/ns/net") == FIRST_NETWORK


class Proxy:
    """Runs one Traefik process. With `bare`, it does not retry requests."""

    def __init__(self, cluster, bare=False):
        check(not has_way_out(), "Traefik runs only in a network namespace of its own")
        self._cluster, self._names, self.program = cluster, {}, None
        self.http_port, self._api_port = free_port(), free_port()
        # Without a default certificate, Traefik generates an RSA key at each change, which takes tenths of a second.
        files = etcd.Certificates(cluster.scene, "traefik-tls").server
        tls = {f"traefik/tls/stores/default/defaultCertificate/{key}": path
               for key, path in zip(("certFile", "keyFile"), files)}
        cluster.put_many({**ROUTING, **tls, **({} if bare else RETRIES)}.items())
        self.start()

    def entry(self, name, address):
        """Returns the etcd key and value that add a server to Traefik."""
        url = f"http://{address}"
        self._names[url] = name
        return f"{SERVICE}/servers/{len(self._names)}/url", url

    def start(self, wait=True):
        self.program = self._cluster.scene.run("traefik", [
            os.path.abspath(shutil.which(PROGRAM)), *OPTIONS,
            f"--providers.etcd.endpoints={self._cluster.nodes[0].address}",
            f"--entryPoints.web.address=127.0.0.1:{self.http_port}",
            f"--entryPoints.traefik.address=127.0.0.1:{self._api_port}"], env={})
        if wait:
            wait_until(lambda: self.servers() is not None or not self.program.running(), 30, "Traefik's API")
            check(self.program.running(), "Traefik did not start:\n" + self.program.log.tail())

    def kill(self):
        self.program.kill()

    def servers(self):
        """Returns the servers that Traefik's API lists, or None if the API is down or does not list the service yet.

        Traefik updates its API at the same moment as its routing."""
        connection = http.client.HTTPConnection("127.0.0.1", self._api_port, timeout=5)
        try:
            connection.request("GET", f"/api/http/services/{POOL}@etcd")
            answer = connection.getresponse()
            if answer.status != 200:
                return None
            states = json.load(answer).get("serverStatus", {})
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        return [Server(self._names[url], state == "UP") for url, state in states.items()]
