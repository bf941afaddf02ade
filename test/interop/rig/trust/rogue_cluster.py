"""Starts the cluster that a Rogue attacks. It has a proxy and two services:

    shop.test   is the victim. Its only task is shop-1, so any harm to that task costs requests.
    blog.test   has been broken into. Its token also names rogue.test. Its task is blog-1.
"""
import base64
import contextlib
import itertools
import json
import os
import signal
import subprocess

from rig import KEY, KEY_TEXT, PYTHON, SHOAL, WORKER, Failure, accepts_tcp, check, free_port, hold_true, wait_until
from rig.gossip.wire import unpack
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, routed_task
from rig.trust.rogue import Rogue, gossip_port
from rig.trust.rogue_wire import Token

SHOP, BLOG, OWN = "shop.test", "blog.test", "rogue.test"


class Cluster:
    def __init__(self, scene, with_tokens=True):
        self.scene, self.with_tokens, self._numbers = scene, with_tokens, itertools.count(1)
        scene.key = None if with_tokens else KEY_TEXT
        self.proxy = Proxy(scene, more={"trust": {"require_token": True}} if with_tokens else None)
        self.port = gossip_port(self.proxy)
        self.shop_token = self.token("--route", SHOP)
        self.stolen_token = self.token("--route", BLOG, "--route", OWN)
        self.key = self.stolen_token.gossip_key if with_tokens else KEY
        self.key_text = base64.b64encode(self.key).decode()
        self.own_port = free_port()  # A rogue announces this port when it does not claim the victim's.
        scene.run("blog-2", [PYTHON, WORKER, "--name", "blog-2", "--listen-elsewhere", str(self.own_port)])
        self.shop = self.task("shop-1", SHOP, self.shop_token).start()
        self.blog = self.task("blog-1", BLOG, self.stolen_token).start()
        self.proxy.wait_serving(self.shop, self.blog)
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.own_port}"), 20, "the rogue's worker")
        self._asker = Rogue("asker", self.key, None)
        self._rogues = [self._asker]
        self.load = self.expected = None

    def token(self, *flags):
        return Token(self.proxy.command("token", *flags)) if self.with_tokens else None

    def task(self, name, route, token, seed=None):
        more = {"node.tags": {"version": "v1"}, **({"trust": {"token": token.text}} if token else {})}
        return routed_task(self.scene, seed or self.proxy, name, route, more=more, start=False)

    def operate(self, token, *words):
        """Runs a command as a pipeline does, which reaches the cluster by gossip."""
        env = {"SHOAL_TOKEN": token.text} if token else {"SHOAL_GOSSIP_KEY": self.key_text}
        done = subprocess.run([SHOAL, *words, "--join", self.proxy.gossip], env=env, capture_output=True, text=True,
                              timeout=30, check=False)
        check(done.returncode == 0, f"shoal {' '.join(words)} ended with {done.returncode}: {done.stderr}")

    def rogue(self, name=None, tags=None):
        """Returns a new rogue that has joined the cluster, and has its sessions if the proxy uses tokens."""
        rogue = Rogue(name or f"rogue-{next(self._numbers)}", self.key, self.stolen_token, tags)
        self._rogues.append(rogue)
        for port in self.ports:
            rogue.exchange(port)
        if self.with_tokens:
            rogue.enter(self.port)
        if not name and not tags:
            # The first answer says that the rogue has nothing to announce, and would cancel a claim that overtakes it.
            wait_until(lambda: "solicit" in rogue.answered, 20, f"the proxy to solicit {rogue.name}")
        return rogue

    @property
    def ports(self):
        """Returns the gossip ports of the proxy and of the victim."""
        return self.port, self.shop.port

    @property
    def shop_worker_port(self):
        return self.shop.worker.lines("start")[-1]["port"]

    def victims_connections(self):
        """Returns the local addresses of the victim's connections to the proxy's gossip port. One is its lifeline."""
        listed = subprocess.run(["ss", "-Htnp", "state", "established", "dst", self.proxy.gossip], capture_output=True,
                                text=True, timeout=10, check=True)
        return {line.split()[2] for line in listed.stdout.splitlines() if f"pid={self.shop.pid}," in line}

    def kill_sidecar(self):
        """Crashes the proxy's sidecar, and waits for its successor. HAProxy keeps serving meanwhile."""
        old = self.proxy.sidecar_pid
        os.kill(old, signal.SIGKILL)
        wait_until(lambda: self.proxy.sidecar_pid not in (None, old), 30, "a new sidecar")
        self.proxy.wait_for_control_socket()

    def _keys_of(self, port):
        answer = self._asker.query(port, "_serf_list-keys", b"", timeout=10)
        return answer and unpack(answer, 1)[0]["Keys"]

    def state(self):
        """Returns all that a rogue must not be able to change. The keys are asked by gossip and first, so both
        processes have then handled the datagrams that were sent to them earlier."""
        if not self.shop.running():
            return {"task": "ended"}
        keys = [self._keys_of(port) for port in self.ports]
        get, status = self.proxy.get, self.shop.get("/v1/status")
        worker = f"127.0.0.1:{self.shop_worker_port}"
        members = [m for m in get("/v1/members")["members"] if m["port"] in self.ports and m["status"] == "alive"]
        return {
            "keys": keys,
            "routes": [[row[k] for k in row if k != "tasks"] for row in get("/v1/routes")["routes"]
                       if row["route"] not in (BLOG, OWN)],
            "servers": [[row.get(k) for k in ("node", "pool", "address", "weight", "state", "tags")]
                        for row in get("/v1/servers")["servers"]
                        if row["proxies_in_rotation"]
                        and (row["pool"] not in (BLOG, OWN) or row["address"] == worker)],
            "shares": [(row["backend"], row["rule"]) for row in get("/v1/shares")["backends"]],
            "members": sorted((m["port"], m["tags"].get("role", ""), m["tags"].get("wish", "")) for m in members
                              if m["tags"].get("role") != "unproven"),
            "task": [status["name"], *(status["task"][k] for k in ("state", "weight", "wish")),
                     [one["pid"] for one in status["task"]["workers"]]],
            "task's proxies": [(row["address"], row["member"]) for row in status["task"]["sidecars"]],
        }

    def watch(self):
        """Takes the present state as the right one, and starts the load. A request for blog.test that shop-1 answers
        counts as failed."""
        self.expected = self.state()
        self.load = RoutedLoad([self.proxy.client], {SHOP: "shop", BLOG: "blog"}, threads=2)

    def harm(self):
        """Describes what has changed since `watch`, or returns an empty string."""
        found = {k: f"{self.expected[k]} -> {v}" for k, v in self.state().items() if v != self.expected[k]}
        if self.load.faults:
            found["requests"] = self.load.faults[:4]
        return json.dumps(found) if found else ""

    def check_unharmed(self, by, seconds=0):
        """Checks the state after some more requests, and keeps doing so for `seconds`."""
        def is_unharmed():
            harm = self.harm()
            check(not harm, f"{by}: {harm}")
            return True
        self.load.wait(10)
        is_unharmed()
        hold_true(is_unharmed, seconds, by, every=0.2)

    def close(self):
        """Ends the threads of the load and of the rogues. Only a test with several clusters needs this."""
        for rogue in self._rogues:
            rogue.close()
        if self.load:
            with contextlib.suppress(Failure):
                self.load.finish()
