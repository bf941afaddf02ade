"""Gives the healthy answers of a mock control socket.

The cluster has a proxy and two tasks in the backend web: web-1 with version=v1, and web-2 with version=v2. Each answer
starts from one that a real shoal gave, which is stored in socket-answers.json. MockCluster edits it to reflect the
changes that the command has asked for. No answer depends on the time."""
import json
import re

from rig.recorded.player import FOLDER

REAL_ANSWERS = (FOLDER / "socket-answers.json").read_text(encoding="utf-8")
WHOLE = 10000  # The API gives shares in hundredths of a percent.
CHANGES = """certificates/renew event force-leave keys/install keys/remove keys/use maintenance/set renew/begin
    renew/reload routes/remove share/set steer tokens/create tokens/revoke""".split()


def described(path, body):
    """Returns a short description of a request, such as "members" or "steer web-1 drain". The first word is the path
    without /v1/. Where one path serves several purposes, that word also names the purpose, as in "share/set"."""
    name = path.removeprefix("/v1/").partition("?")[0]
    if name == "share" and "rule" in body:
        return f"share/set {body['rule'] or '(no rule)'}"
    if name == "maintenance" and body.get("wish"):
        return f"maintenance/set {body['wish']}"
    if name == "renew":
        return f"renew/{body['action']} {body['name']}"
    if name == "steer":
        return f"steer {body['name']} {'stop' if body.get('stop') else body.get('wish') or body['weight']}"
    return name


class MockCluster:
    """`rule` is the backend's traffic rule, and `states` maps tasks to the states of their servers. If `is_task` is
    set, the socket belongs to web-1 instead of the proxy. `absent` holds the tasks that have not joined yet."""

    def __init__(self, rule="", states=(), is_task=False, absent=()):
        self._rule, self._version = rule, int(bool(rule))
        self._states, self._is_task, self.absent = dict(states), is_task, set(absent)
        self._maintenance = {}
        self._served = set()  # This holds the descriptions of the requests that have been answered.

    def answer(self, request, body):
        """Returns the status and the JSON value of the answer to the request that described() calls `request`."""
        name = request.split()[0]
        real = json.loads(REAL_ANSWERS)
        key = "status of a task" if name == "status" and self._is_task else re.sub(r"/set$|(?<=^renew)/.*", "", name)
        if key == "servers":
            return 200, {"servers": self._survey(real["survey"], request, body)["sidecars"][0]["servers"]}
        if key not in real:
            return 404, {"error": "there is no such path", "code": "unsupported"}
        edit = {"certificates": self._certificates, "events": self._events, "maintenance": self._maintain,
                "members": self._members, "renew": self._renew, "routes": self._routes, "share": self._share,
                "steer": self._steer, "survey": self._survey}.get(key)
        answer = edit(real[key], request, body) if edit else real[key]
        self._served.add(request)
        return 200, answer

    def _amounts(self):
        """Returns each tag's share of the requests. The empty tag stands for the tasks that the rule does not name."""
        written = {tag: int(percent) * WHOLE // 100 for tag, percent in re.findall(r"(\S+=\S+) (\d+)%", self._rule)}
        rest = WHOLE - sum(amount for amount in written.values() if amount != WHOLE)
        amounts = {tag: rest if amount == WHOLE else amount for tag, amount in written.items()}
        return amounts | {"": WHOLE - sum(amounts.values())}

    def _state(self, task):
        amounts = self._amounts()
        has_share = amounts.get(f"version=v{task[-1]}", amounts[""]) > 0
        return self._states.get(task, "serving" if has_share else "standby")

    def _steer(self, answer, _, body):
        if body.get("wish") == "ready":
            self._states.pop(body["name"], None)
        elif body.get("wish"):
            self._states[body["name"]] = "gone" if body["stop"] else "out"
        return answer

    def _members(self, answer, *_):
        answer["members"] = [member for member in answer["members"] if member["name"] not in self.absent]
        for member in answer["members"]:
            member["status"] = "left" if self._states.get(member["name"]) == "gone" else "alive"
        return answer

    def _survey(self, answer, *_):
        proxy = answer["sidecars"][0]
        proxy["servers"] = [server for server in proxy["servers"] if server["node"] not in self.absent]
        for server in proxy["servers"]:
            state = self._state(server["node"])
            server.update(state=state, by_hand=state == "out", proxies_in_rotation=int(state == "serving"),
                          proxies_standby=int(state == "standby"))
        return answer

    def _share(self, answer, _, body):
        """The answer to a new rule says that HAProxy does not have it yet, so that the command has to poll."""
        proxy = answer["sidecars"][0]
        backend = proxy["backends"][0]
        if "rule" in body:
            self._rule, self._version = body["rule"], self._version + 1
            backend["waits_for"] = "HAProxy does not have the weights yet"
        tasks = {f"version=v{task[-1]}": self._state(task) for task in ("web-1", "web-2") if task not in self.absent}
        amounts, sides = self._amounts(), []
        for tag, amount in amounts.items():
            count = sum(state != "gone" for own, state in tasks.items() if (own if own in amounts else "") == tag)
            sides.append(backend["sides"][0] | {"tag": tag, "wanted": amount, "possible": amount, "tasks": count,
                                                "healthy": count})
        backend.update(rule=self._rule, version=self._version, counting_id=self._version + 1, sides=sides,
                       serving=[tag for tag, state in tasks.items() if self._rule and state == "serving"])
        if body["backend"] == "web":
            answer.update(rule=self._rule, version=self._version)
        elif body["backend"]:
            backend.update(backend=body["backend"], exists=False, sides=[])
        elif not self._rule:
            proxy["backends"] = []
        return answer

    def _maintain(self, answer, request, body):
        """The proxy confirms a change only when it is asked for the second time."""
        if body["wish"]:
            self._maintenance = {"version": 1, "is_applied": request in self._served}
            self._maintenance |= {"message": body["message"]} if body["wish"] == "maint" else {}
        answer["sidecars"][0]["maintenance"].update(self._maintenance)
        return answer

    def _renew(self, answer, _, body):
        if body["action"] in ("begin", "reload"):
            answer.update(state="running", reason="starting the new worker", backends="")
        elif body["action"] == "poll":
            servers = json.loads(REAL_ANSWERS)["survey"]["sidecars"][0]["servers"]
            ports = [int(server["address"].rpartition(":")[2]) for server in servers if server["node"] == body["name"]]
            answer.update(state="renewed", ports=ports, backends="", probation_ms=10000)
        return answer

    def _routes(self, answer, *_):
        return {"routes": []} if "routes/remove" in self._served else answer

    def _events(self, answer, *_):
        return answer | {"events": []} if "events" in self._served else answer

    def _certificates(self, answer, *_):
        answer["certificates"][0].update(state="valid", name="app.localhost", source="acme", fault="", fix="",
                                         revision="new" if "certificates/renew" in self._served else "old")
        return answer
