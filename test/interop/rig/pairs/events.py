"""Defines the events, such as crashes and reloads, that the pair tests combine with shoal's features.

The cluster has four `shoal task` processes: a, b, c and d. The SUBJECTS, a and b, share a version and a zone. Several
events affect first a and then b, to test both a partial and a complete failure of that group."""
import signal
import time

from rig import POOL, wait_until
from rig.pairs.cluster import OTHER
from rig.pairs.features import MarkByHand
from rig.pairs.model import DRAIN, ERRING, HEALTHY, SUBJECTS, TASKS, UNHEALTHY, UNKNOWN


def kill(cluster):
    """Kills the tasks a and b, and replaces them.

    With --attach, a worker is not its task's child and survives it. In that case all four tasks are killed, to check
    that the backend keeps serving without any task."""
    model, victims = cluster.model, TASKS if cluster.is_attached else SUBJECTS
    for names in (victims[0], victims[1:]):
        with cluster.step(f"SIGKILL to {', '.join(names)}"):
            for name in names:
                if cluster.is_attached:
                    cluster.tasks[name].kill()
                    model.states[name] = UNKNOWN
                else:
                    cluster.kill(name)
    with cluster.step("gossip declares a failed"):
        wait_until(lambda: any(row["name"] == cluster.tasks["a"].node and row["status"] == "failed"
                               for row in cluster.sidecar.get("/v1/members")["members"]), 60, "a to fail", every=0.2)
    with cluster.step("new tasks start at the same addresses"):
        for name in victims:
            cluster.start_task(name, cluster.ports[name])
            model.states[name] = HEALTHY
        model.closed.clear()
        if any(isinstance(feature, MarkByHand) for feature in cluster.features):
            # The old task a was taken out by a command on HAProxy's socket, and its replacement may or may not inherit
            # that state. The state lasts until the sidecar forgets the old task, and with `server-template` it applies
            # to any task at the same address.
            model.states["a"] = UNKNOWN


def errors(cluster):
    """Makes a and b return 500 at the same time, so that neither has a healthy peer in its version or zone."""
    with cluster.step("a and b answer 500"):
        cluster.set_state(SUBJECTS, ERRING)


def unhealthy(cluster):
    for name in SUBJECTS:
        with cluster.step(f"{name} is unhealthy"):
            cluster.set_state(name, UNHEALTHY)
    with cluster.step("both recover"):
        cluster.set_state(SUBJECTS, HEALTHY)


def address_reuse(cluster):
    with cluster.step("a task of another backend takes a's address") as step:
        cluster.kill("a")
        cluster.start_task("member", cluster.ports["a"], OTHER)
        cluster.wait_answers(["member"], OTHER)
        step.unseen_owner_until = time.monotonic()
    with cluster.step("SIGKILL to b"):
        cluster.kill("b")
        wait_until(lambda: all(row.admin & 1 for row in cluster.rows_of("b")), 30, "b in maintenance", every=0.1)
    with cluster.step("a program without shoal takes b's address"):
        cluster.start_server("stranger", cluster.ports["b"])


def put_features_to_work(cluster):
    """Makes some workers fail if a feature under test, such as ejection, only acts on failing servers. Events that
    cause no failure themselves call this first."""
    for names, state in (feature.acts_on for feature in cluster.features if feature.acts_on):
        with cluster.step(f"{', '.join(names)} {state}"):
            cluster.set_state(names, state)


def reload(cluster):
    put_features_to_work(cluster)
    for turn in ("first", "second"):  # The second reload starts from the state that shoal restored after the first.
        with cluster.step(f"the {turn} reload"):
            cluster.haproxy.reload()


def sidecar_restart(cluster):
    put_features_to_work(cluster)
    with cluster.step("the sidecar restarts") as step:
        step.forgets_ejections = True
        cluster.sidecar.signal(signal.SIGQUIT)
        cluster.sidecar.wait(30)
        cluster.sidecar.start()
        cluster.scene.settle()
    # This step shows that the new sidecar works. A sidecar that did nothing would pass the previous step.
    with cluster.step("the new sidecar drains d") as step:
        step.forgets_ejections = True
        cluster.sidecar.command("drain", cluster.tasks["d"].node)
        cluster.model.closed["d"] = DRAIN


def new_settings(cluster):
    put_features_to_work(cluster)
    with cluster.step("new server options, and the features' settings are undone"):
        cluster.change_settings(server_options="check inter 1s")
        for feature in cluster.features:
            feature.turn_off_in_settings(cluster)
    with cluster.step("a rule in the settings"):
        cluster.change_settings(shares=[f"{POOL} version=v2 80%"])
        cluster.model.share = 0.8


EVENTS = {event.__name__: event
          for event in (kill, errors, unhealthy, address_reuse, reload, sidecar_restart, new_settings)}
