"""Waits until HAProxy, the sidecars and the tasks agree on the cluster's state. A change reaches each of them at a
different moment."""
from rig.core.checks import TimedOut, wait_until


def task_disagreements(task, sidecars, haproxies):
    status = task.get("/v1/status")["task"]
    if not any(haproxy.in_rotation(task.node, status["pool"]) for haproxy in haproxies):
        return
    if not any(row.get("proxies_in_rotation") for row in status["sidecars"]):
        yield f"{task.name} has not heard that it is in rotation"
    answered = {row["name"] for row in status["sidecars"] if row.get("answered_ms") is not None}
    yield from (f"{task.name} has no answer from {each.name}" for each in sidecars if each.node not in answered)


def view_disagreements(views):
    """Yields a message for each outdated view. `views` maps each member to {node name: tags} for the nodes that it
    considers alive. Tags are compared because they can still be spreading when a task is already in rotation."""
    for member, view in views.items():
        for other, own_view in views.items():
            if other.node not in view:
                yield f"{member.name} does not see {other.name} alive"
            elif view[other.node] != own_view.get(other.node):
                yield f"{member.name} has old tags of {other.name}: {view[other.node]}"


def disagreements(members, haproxies):
    members = [member for member in members if member.gossips and member.running()]
    sidecars = [member for member in members if member.settings["role"] != "task"]
    views = {}
    for member in members:
        try:
            rows = member.get("/v1/members")["members"]
            views[member] = {row["name"]: row["tags"] for row in rows if row["status"] == "alive"}
            if member not in sidecars:
                yield from task_disagreements(member, sidecars, haproxies)
        except OSError as error:
            yield f"{member.name} does not answer: {error}"
    yield from view_disagreements(views)


def settle(members, haproxies, timeout):
    try:
        wait_until(lambda: not any(disagreements(members, haproxies)), timeout, "all to agree")
    except TimedOut as failure:
        raise TimedOut(f"{failure}: {'; '.join(disagreements(members, haproxies))}") from None
