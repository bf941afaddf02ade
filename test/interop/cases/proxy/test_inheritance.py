"""Tests that a route's protection covers the narrower routes of its backend, and that no client names its user."""
import dataclasses
import itertools
import random

from rig import SEED, check, test, wait_until
from rig.cli import doctor
from rig.proxy.options import login, option_task, seen, serving, user_line
from rig.proxy.proxy import Proxy

APP = "app.test"
ALICE = login("alice", "secret")
LISTS = {"one": ("alice", "carol"), "two": ("bob", "carol")}
RANGES = {"10.1.0.0/16,10.3.0.0/16": ("10.1.0.1", "10.3.0.1"), "10.2.0.0/15": ("10.2.0.1", "10.3.0.1")}
VALUES = {"auth": ["off", *LISTS], "allow": ["off", *RANGES]}


def with_lists(scene, **more):
    auth = {name: "basic " + " ".join(user_line(user, "secret") for user in users) for name, users in LISTS.items()}
    return Proxy(scene, more={"proxy": more, "proxy.auth": auth})


@test()
def test_a_narrower_route_keeps_the_protection_of_its_backend(scene):
    proxy = with_lists(scene, routes=["fixed.test fixed auth=one"])
    narrower = {f"{APP}/admin/upload": "max_body=1G", f"{APP}/admin/open": "auth=off"}
    serving(scene, proxy, "web", APP, f"{APP}/admin", *narrower, backend="web",
            options=[f"{APP}/admin auth=one", *(f"{route} {option}" for route, option in narrower.items())])
    serving(scene, proxy, "fixed", "fixed.test/x", backend="fixed", options=["auth=off"])
    serving(scene, proxy, "other", f"{APP}/admin/oauth2", "fixed.test/other")
    proxy.client.expect({APP: "web", f"{APP}/admin/upload/x": 401, f"{APP}/admin/open": "web", "fixed.test/x": 401,
                         f"{APP}/admin/oauth2": "other", "fixed.test/other": "other"})
    check(proxy.client.get(f"{APP}/admin/upload/x", ALICE, method="POST").worker == "web", "the password")
    check("auth=one" in proxy.routes()[f"{APP}/admin/upload"]["options"], "`shoal routes` shows the protection")
    doctor.wait_for(proxy, "auth=off.*has no effect.*proxy.routes")


@test()
def test_a_named_host_keeps_the_protected_path_of_its_wildcard(scene):
    proxy = with_lists(scene)
    serving(scene, proxy, "web", "*.app.test/shop", "*.app.test/shop/admin", "big.app.test/shop", strip_prefix=True,
            options=["*.app.test/shop/admin auth=one", "big.app.test/shop request_header=X-Size: big"])
    serving(scene, proxy, "canary", "big.app.test/shop", options=["match_header=X-Canary: 1"])
    proxy.client.expect({"big.app.test/shop": "web", "big.app.test/shop/admin/x": 401, "big.app.test/shop//admin": 400})
    arrived = seen(proxy.client, "big.app.test/shop/admin/x", ALICE)
    check((arrived["target"], arrived["headers"]["x-size"]) == ("/admin/x", ["big"]), arrived)
    canary = [("X-Canary", "1")]
    answers = [proxy.client.get("big.app.test/shop/admin", headers) for headers in (canary, canary + ALICE)]
    check([answer.worker or answer.status for answer in answers] == [401, "canary"], answers)


@test(seconds=120)
def test_a_host_that_repeats_the_value_of_its_wildcard_keeps_the_stricter_path(scene):
    proxy = with_lists(scene, routes=["*.set.test set auth=one", "*.set.test/admin set auth=two",
                                      "v.set.test set auth=one", "v.half.test half auth=one"])
    serving(scene, proxy, "web", "*.app.test", "*.app.test/admin", "*.app.test/health", "v.app.test", "open.app.test",
            options=["auth=one", "*.app.test/admin auth=two", "*.app.test/health auth=off", "open.app.test auth=off"])
    serving(scene, proxy, "off", "*.off.test", "*.off.test/admin", "v.off.test",
            options=["auth=off", "*.off.test/admin auth=two"])
    serving(scene, proxy, "half", "*.half.test", "*.half.test/admin", backend="half",
            options=["auth=one", "*.half.test/admin auth=two"])
    serving(scene, proxy, "set", backend="set")
    everyone = {"alice", "bob", "carol"}
    wanted = {"v.app.test": {"alice", "carol"}, "v.app.test/admin": {"bob", "carol"},
              "v.app.test/health": {"alice", "carol"}, "open.app.test/admin": everyone,
              "v.off.test": everyone, "v.off.test/admin": {"bob", "carol"},
              "v.set.test/admin": {"bob", "carol"}, "v.half.test/admin": {"carol"}}
    for url, users in wanted.items():
        admitted = {user for user in everyone if proxy.client.get(url, login(user, "secret")).status == 200}
        check(admitted == users, f"{url} admits {admitted}")


@test(seconds=120)
def test_a_new_host_is_compared_with_the_protection_that_its_wildcard_gave_it(scene):
    proxy = with_lists(scene)
    routes, options = ["*.app.test", "*.app.test/admin"], ["*.app.test/admin auth=two"]
    serving(scene, proxy, "old", *routes, backend="web", options=options)
    serving(scene, proxy, "new", *routes, "same.app.test", "v.app.test", backend="web",
            options=[*options, "v.app.test auth=off"])
    proxy.log.wait_for('protection is loosened.*"v.app.test/admin".*"from":"auth=two"', 20)
    check(proxy.log.text().count("protection is loosened") == 1, "a host that keeps its protection is called loosened")


@test(seconds=120)
def test_doctor_finds_a_host_that_loses_the_max_body_of_a_path_of_its_wildcard(scene):
    proxy = with_lists(scene)
    serving(scene, proxy, "web", "*.app.test/up", "v.app.test", "any.app.test", "own.app.test/other",
            options=["*.app.test/up max_body=1K", "*.app.test/up auth=one", "any.app.test max_body=0"])
    finding, _ = doctor.wait_for(proxy, r"^v.app.test .*max_body of \*.app.test/up")
    check("more like it" not in finding["seen"], f"a route that loses no limit is counted: {finding}")


@test()
def test_doctor_finds_a_route_that_is_too_long_to_inherit_headers(scene):
    value = "v" * 3000
    proxy = with_lists(scene, routes=[f"{APP} web response_header=A:{value}", f"{APP}/x web response_header=B:{value}"])
    finding, _ = doctor.wait_for(proxy, f"^{APP}/x .*too long to inherit")
    check("more like it" not in finding["seen"], f"a route that has all its headers is counted: {finding}")


@test(seconds=120)
def test_a_canary_gets_the_protected_path_of_a_wildcard(scene):
    proxy = with_lists(scene)
    serving(scene, proxy, "web", "*.app.test", "*.app.test/admin", options=["*.app.test/admin auth=one"])
    serving(scene, proxy, "canary", "v.app.test", options=["match_header=X-Canary: 1"])
    check(proxy.client.get("v.app.test/admin", [("X-Canary", "1")]).status == 401, "the canary's path is open")


@test(seconds=120)
def test_doctor_finds_an_open_exact_route(scene):
    proxy = with_lists(scene)
    serving(scene, proxy, "shop", "shop.test/admin", options=["auth=one"])
    serving(scene, proxy, "page", "shop.test/admin[exact]")
    serving(scene, proxy, "login", "shop.test/admin/[exact]", options=["auth=off"])
    proxy.client.expect({"shop.test/admin": "page", "shop.test/admin/x": 401})
    finding, _ = doctor.wait_for(proxy, r"^shop.test/admin\[exact. .*from shop.test/admin,")
    check("more like it" not in finding["seen"], f"a route that is open on purpose is counted: {finding}")


@test(seconds=120)
def test_a_narrower_route_has_the_max_body_of_the_wider_one_unless_it_has_its_own(scene):
    proxy = with_lists(scene, routes=[f"{APP} web max_body=1K", f"{APP}/free web max_body=0", f"{APP}/set web"])
    serving(scene, proxy, "web", APP, f"{APP}/hook", f"{APP}/big", f"{APP}/any", f"{APP}/set", backend="web",
            options=[f"{APP}/big max_body=1G", f"{APP}/any max_body=0", f"{APP}/set max_body=0"])
    serving(scene, proxy, "other", f"{APP}/other")

    def upload(path):
        connection = proxy.client.connect(APP)
        connection.request("POST", path, b"x" * 2000, {"Host": APP})
        return connection.getresponse().status
    wanted = {"/hook": 413, "/free": 200, "/big": 200, "/any": 200, "/set": 200, "/other": 200}
    got = {path: upload(path) for path in wanted}
    check(got == wanted, f"the uploads have got {got}")


@test(seconds=120)
def test_doctor_finds_an_open_route_of_another_backend_below_a_protected_path(scene):
    proxy = with_lists(scene)
    serving(scene, proxy, "web", f"{APP}/admin", options=["auth=one"])
    serving(scene, proxy, "users", f"{APP}/admin/users", f"{APP}/admin/users/new", f"{APP}/administration")
    serving(scene, proxy, "login", f"{APP}/admin/login", options=["auth=off"])
    finding, _ = doctor.wait_for(proxy, "^app.test/admin/users .*from app.test/admin,")
    check("more like it" not in finding["seen"], f"a route that is open on purpose is counted: {finding}")


@test(seconds=120)
def test_a_task_that_drops_an_exemption_is_protected_at_once(scene):
    proxy = with_lists(scene)
    routes = (APP, f"{APP}/api")
    serving(scene, proxy, "old", *routes, options=[f"{APP} auth=one", f"{APP}/api auth=off"])
    proxy.client.expect({f"{APP}/api": "old"})
    serving(scene, proxy, "new", *routes, options=[f"{APP} auth=one"])
    proxy.client.expect({f"{APP}/api": 401})


@test()
def test_a_client_cannot_send_the_headers_of_the_authentication_server_on_any_route(scene):
    headers = "X-User,X-Token,Authorization,Cookie"
    proxy = Proxy(scene, more={"proxy.auth": {"sso": f"forward backend://sso/check headers={headers}"}})
    server = serving(scene, proxy, "sso", backend="sso")
    serving(scene, proxy, "web", APP, f"{APP}/api", "alias.test",
            options=[f"{APP} auth=sso", f"{APP}/api auth=off", "alias.test auth=off"])
    serving(scene, proxy, "other", "other.test")
    serving(scene, proxy, "canary", f"{APP}/api", options=["match_header=X-Canary: 1"])
    forged = [(name, "boss") for name in ("X-User", "x_user", "X.User", "X-Users")]
    own = [("Authorization", "Bearer mine"), ("Cookie", "session=good"), ("Accept-Encoding", "identity")]

    def names_with(value, arrived):
        return sorted(name for name, values in arrived["headers"].items() if value in values)
    for url in (f"{APP}/api", "alias.test"):
        arrived = seen(proxy.client, url, forged + own)
        check(names_with("boss", arrived) == ["x-users"], f"{url}: {arrived}")
        check(names_with("Bearer mine", arrived) and names_with("session=good", arrived), f"{url}: {arrived}")
    arrived = seen(proxy.client, f"{APP}/api", [*forged, ("X-Canary", "1")])
    check((arrived["worker"], names_with("boss", arrived)) == ("canary", ["x-users"]), arrived)
    check(len(names_with("boss", seen(proxy.client, "other.test", forged))) == 4, "another backend loses the headers")
    arrived = seen(proxy.client, APP, forged + own)
    check(names_with("boss", arrived) == ["x-users"] and arrived["headers"]["x-user"] == ["alice"], arrived)
    asked = server.requests()[-1]
    check(names_with("boss", asked) == ["x-users"] and names_with("Bearer mine", asked), f"the server gets {asked}")


@dataclasses.dataclass
class Route:
    """A route of the model. `task` and `settings` map auth and allow to the values that each of the two gives it."""
    host: str
    path: str
    is_exact: bool
    backend: str
    task: dict
    settings: dict

    def __str__(self):
        return self.host + self.path + ("[exact]" if self.is_exact else "")

    def matches(self, host, path):
        wildcard, _, domain = self.host.partition(".")
        has_host = {"*": host.partition(".")[2] == domain, "**": host.endswith("." + domain)}.get(
            wildcard, host == self.host)
        return has_host and (path == self.path if self.is_exact else f"{path}/".startswith(f"{self.path}/"))


def deciding_value(valued, members):
    """Returns the value that applies. `valued` has each matching route that has a value, with it, best match first."""
    def covers(wider, route):
        return len(wider.path) <= len(route.path) and (route.is_exact or not wider.is_exact)

    def unless_repeated(route, value):
        wider = [pair for pair in valued if pair[0].host.count("*") > route.host.count("*")]
        is_repeated = next((other for one, other in wider if covers(one, route)), None) == value
        return unless_repeated(*wider[0]) if is_repeated else (route, value)
    if not valued:
        return "off"
    route, value = unless_repeated(*valued[0])
    return value if value in members and not covers(route, valued[0][0]) else valued[0][1]


def matching(routes, host, path):
    return sorted((route for route in routes if route.matches(host, path)),
                  key=lambda route: (route.host.count("*"), -len(route.path), not route.is_exact))


def inherited_values(own, option, members):
    """Returns the values that a request has to pass by inheritance. `own` are its backend's matching routes."""
    stated = [(route, route.settings.get(option) or route.task.get(option)) for route in own]
    nearest = deciding_value([(route, value) for route, value in stated if value], members)
    demanded = deciding_value([(route, value) for route, value in stated if option in route.settings], members)
    return {nearest, demanded} - {"off"}


def model(routes, hosts, host, path, user, address):
    """Returns the backend that gets a request, or None, and the statuses that the client may get. There are several
    only if the request's route has a value, and another of `hosts` has another one for the same page."""
    if not matching(routes, host, path):
        return None, {404}
    backend = matching(routes, host, path)[0].backend
    own = {one: [route for route in matching(routes, one, path) if route.backend == backend] for one in hosts}
    statuses = set()
    for option, members, client, refusal in (("allow", RANGES, address, 403), ("auth", LISTS, user, 401)):
        values = {one: inherited_values(own[one], option, members) for one in hosts}
        admits = {one: all(client in members[value] for value in values[one]) for one in hosts}
        if not any(route.settings or route.task for route in own[host]):
            outcomes = {all(admits.values())}
        else:
            outcomes = {admits[host], *(admits[one] for one in hosts if values[one])}
        statuses |= {refusal} if False in outcomes else set()
        if True not in outcomes:
            return backend, statuses
    return backend, statuses | {200}


def made_up_routes(rng, domain):
    def options(chance):
        return {name: rng.choice(values) for name, values in VALUES.items() if rng.random() < chance}
    places = [(f"{label}.{domain}", path, is_exact) for label in ("a", "*", "**")
              for path, is_exact in (("", False), ("/m", False), ("/m", True), ("/m/n", False), ("/o", False))]
    return [Route(*place, f"{domain}-{int(number >= 6)}", options(0.4), options(0.15))
            for number, place in enumerate(rng.sample(places, 8))]


@test(seconds=180)
def test_who_gets_in_is_what_a_model_of_inheritance_says(scene):
    rng = random.Random(SEED)
    worlds = {f"w{number}.test": made_up_routes(rng, f"w{number}.test") for number in range(8)}
    every = [route for routes in worlds.values() for route in routes]
    proxy = with_lists(scene, trusted=["127.0.0.1"], routes=[
        " ".join([str(route), route.backend, *map("=".join, route.settings.items())])
        for route in every if route.settings])
    tasks = []
    for backend, group in itertools.groupby(every, lambda route: route.backend):
        own = list(group)
        options = [f"{route} {name}={value}" for route in own for name, value in route.task.items()]
        tasks.append(option_task(scene, proxy, backend, *map(str, own), backend=backend, options=options))
    proxy.wait_serving(*tasks, timeout=90)
    wait_until(lambda: all(row["state"] == "active" for row in proxy.routes().values()), 30, "all routes")

    statuses = set()
    for domain, routes in worlds.items():
        hosts = [f"{label}.{domain}" for label in ("a", "b", "a.b")]
        for host, path, user, address in itertools.product(
                hosts, ("/", "/m", "/m/z", "/m/n/z", "/mm", "/o"), (None, "alice", "bob", "carol"),
                ("10.1.0.1", "10.2.0.1", "10.3.0.1")):
            headers = [("X-Forwarded-For", address), *(login(user, "secret") if user else [])]
            backend, wanted = model(routes, hosts, host, path, user, address)
            what = f"with the seed {SEED}, {user} at {address} asks for {host}{path} among {routes}"
            answer = proxy.client.get(host + path, headers)
            status = answer.status
            check(status in wanted and answer.worker == (backend if status == 200 else None),
                  f"{what}, and gets {status} from {answer.worker} instead of {wanted} from {backend}")
            if status in (401, 403):
                check(proxy.client.get(f"{host}/{path}", headers).worker != backend, f"{what}, and two slashes get in")
            statuses.add(status)
    check(statuses >= {200, 401, 403}, f"the routes gave only {statuses}")


@test()
def test_doctor_names_the_protections_that_lock_clients_out_by_accident(scene):
    users = scene.path("old.htpasswd")
    with open(users, "w", encoding="ascii") as f:
        f.write("a:$apr1$x$y\nb:$apr1$x$y\nc\n")
    proxy = Proxy(scene, more={"proxy.auth": {"one": "basic " + user_line("alice", "secret"),
                                              "two": "basic " + user_line("bob", "secret"), "old": f"basic {users}"}})
    doctor.wait_for(proxy, r"line 1 has a password of a.*\(3 lines are wrong in all\)")
    serving(scene, proxy, "v1", APP, options=["auth=one"])
    v2 = serving(scene, proxy, "v2", APP, f"{APP}/blog", options=["auth=two"])
    doctor.wait_for(proxy, "no user is in every list of the route's auth=one,two")
    check(v2.stop() == 0, "the task's exit code")
    doctor.wait_for(proxy, "the route is protected, and no running task claims it")
