"""Tests sticky routes with the real socket.io, whose sessions break if a request reaches another instance."""
import base64
import collections
import json

from rig import KEY, PROGRAMS, check, test, wait_until
from rig.platforms import tools
from rig.proxy.proxy import Proxy, routed_task

TOOLS = ["socketio"]
HOST = "chat.test"
RESIDENTS = 8  # This many of the clients in clients.js stay connected.


class Chat:
    """Two proxies, two instances of a socket.io server, and clients that use both proxies in turn."""

    def __init__(self, scene, options):
        self._scene, self._options = scene, options
        self._env = {"NODE_PATH": f"{tools.folder_of('socketio')}/node_modules"}
        scene.key = base64.b64encode(KEY).decode()
        first = Proxy(scene, "first")
        self.proxies = [first, Proxy(scene, "second", join=[first])]
        self.instances = [self.add_instance(name) for name in ("old-1", "old-2")]
        self._clients = scene.run("clients", ["node", f"{PROGRAMS}/socketio/clients.js", HOST,
                                              *(proxy.http_port for proxy in self.proxies)], env=self._env)

    def add_instance(self, name):
        # Clients that stay connected make a drain use its whole time, so this test shortens that time.
        task = routed_task(self._scene, self.proxies, name, HOST, route_option=self._options, drain_timeout="6s",
                           listen=None, start=False, more={"worker": {
                               "command": ["node", f"{PROGRAMS}/socketio/server.js", name], "socket": "reserve"}})
        task.env = self._env
        task.start()
        for proxy in self.proxies:
            proxy.wait_serving(task)
        return task

    def events(self):
        check(self._clients.running(), f"the clients have ended:\n{self._clients.log.tail()}")
        return [json.loads(line) for line in self._clients.log.text().split("\n")[:-1]]

    def errors(self):
        return [event for event in self.events() if event["event"] != "echo"]

    def check_works(self, servers, stopped=()):
        """Waits until every resident, and 20 more visitors, have exchanged messages, and all `servers` have taken part.
        No client may ever have had an error, except in a session that one of the servers `stopped` had begun."""
        start = len(self.events())

        def have_all_spoken():
            errors = [event for event in self.errors() if event["server"] not in stopped]
            check(not errors, f"{len(errors)} errors, such as {errors[:5]}")
            echoes = [event for event in self.events()[start:] if event["event"] == "echo"]
            kinds = collections.Counter(name.partition("-")[0] for name in {event["client"] for event in echoes})
            return (kinds["resident"] == RESIDENTS and kinds["visitor"] >= 20 and
                    {event["server"] for event in echoes} >= set(servers))
        wait_until(have_all_spoken, 60, f"messages between all clients and {servers}", every=0.2)


@test(seconds=200)
def test_socketio_keeps_its_sessions_through_two_proxies_a_reload_and_a_deployment(scene):
    chat = Chat(scene, ["sticky=true"])
    chat.check_works(["old-1", "old-2"])

    before = [proxy.haproxy_pid() for proxy in chat.proxies]
    other = routed_task(scene, chat.proxies, "other", "other.test")
    for proxy, pid in zip(chat.proxies, before):
        proxy.wait_serving(other)
        check(proxy.haproxy_pid() != pid, f"the new service has not reloaded the HAProxy of {proxy.name}")
    chat.check_works(["old-1", "old-2"])

    serving, stopped = ["old-1", "old-2"], []
    for old, name in zip(chat.instances, ("new-1", "new-2")):
        serving.append(chat.add_instance(name).name)
        chat.check_works(serving, stopped)
        check(old.stop() == 0, f"the exit code of {old.name}")
        stopped.append(serving.pop(0))
        chat.check_works(serving, stopped)
    scene.say(f"clients of stopped instances saw {dict(collections.Counter(e['event'] for e in chat.errors()))}")


@test()
def test_socketio_has_connection_errors_on_a_route_that_is_not_sticky(scene):
    """This is the control for the test above. It shows that these clients notice a request to the wrong instance."""
    chat = Chat(scene, None)
    wait_until(lambda: sum(event["event"] == "connect_error" and "400" in event["detail"]
                           for event in chat.errors()) >= 10, 40, "ten connections to fail with status 400", every=0.2)
