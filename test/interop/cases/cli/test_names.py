"""Tests that a command acts on a task only if the given name exactly matches the task or its HAProxy server."""
from rig import POOL, Failure, check, free_port, test, wait_until


def refusal(shoal, *words):
    try:
        shoal.command(*words)
    except Failure as failure:
        check("ended with 1:" in str(failure), str(failure))
        return str(failure)
    raise Failure(f"shoal {' '.join(words)} was carried out")


def wish_of(task):
    return task.members()[task.name]["tags"].get("wish", "")


@test(seconds=90)
def test_a_name_that_only_resembles_a_tasks_is_refused_with_the_nearest(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    api, web = scene.task(sidecar, "api"), scene.task(sidecar, "web")
    haproxy.wait_in_rotation("api", "web")
    web.wait_status("api", "alive", 20)
    server = haproxy.server_of("api").name
    for asked in (sidecar, api, web):
        for words in (["drain", "--stop"], ["maint"], ["ready"], ["force-leave"], ["explain"]):
            said = refusal(asked, *words, "billing-api-2")
            check("did you mean api?" in said, said)
        for name in (server[:-1], f"x{server}", f"other/{server}", "shoal-api-1"):
            check("did you mean" in refusal(asked, "drain", name, "--stop"), f"no suggestion for {name}")
    check(not wish_of(api) and haproxy.in_rotation("api"), "api was touched")


@test(seconds=90)
def test_any_member_knows_a_task_by_its_server_in_any_haproxy(scene):
    first, second = scene.haproxy(), scene.haproxy(name="second")
    sidecar = scene.sidecar(first)
    edge = scene.sidecar(second, "edge", more={"gossip": {"join": [sidecar.gossip]},
                                               "haproxy": {"server_prefix": "edge_"}})
    port = free_port()
    task = scene.task(sidecar, "needs a hash", more={"task": {"listen": f"127.0.0.1:{port}"}})
    other = scene.task(sidecar, "other")
    servers = [wait_until(lambda h=haproxy: next((s.name for s in h.servers() if s.port == port), None), 20, "a server")
               for haproxy in (first, second)]
    for asked in (sidecar, other):
        for member in (edge, task):
            asked.wait_status(member.name, "alive", 20)
        task.wait_status(asked.name, "alive", 20)  # A task accepts commands only from members that it knows.
        for server in servers:
            asked.command("drain", server)
            check(wish_of(task) == "drain", f"{server} was not drained")
            asked.command("ready", f"{POOL}/{server}")
            check(not wish_of(task), f"{server} is not ready")
    check(task.name in sidecar.command("explain", f"{POOL}/{servers[0]}"), "explain does not know BACKEND/SERVER")


@test(seconds=60)
def test_a_slot_that_two_backends_have_is_named_with_its_backend(scene):
    haproxy = scene.haproxy(pools=(POOL, "api"), slots=2)
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"method": "slots"}})
    one, two = scene.task(sidecar, "one"), scene.task(sidecar, "two", more={"task": {"backend": "api"}})
    wait_until(lambda: all(any(s.name == "shoal-1" and s.in_rotation for s in haproxy.servers(pool))
                           for pool in (POOL, "api")), 20, "the first slot of both backends in rotation")
    said = refusal(sidecar, "drain", "shoal-1", "--stop")
    check("one, two" in said, said)
    sidecar.command("maint", "api/shoal-1")
    check((wish_of(one), wish_of(two)) == ("", "maint"), "the wrong task was taken out")
