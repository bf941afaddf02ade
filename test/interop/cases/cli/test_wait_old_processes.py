"""Tests that `--wait` and `shoal wait` count the requests that old HAProxy processes still serve after a reload."""
import signal

from rig import POOL, check, etcd, freeze, merged, test, wait_until
from rig.cli.commands import begin, end, run
from rig.cli.pipeline import Pipeline
from rig.clients import HeldRequest
from rig.haproxy.reloads import BY_HAND, BY_MASTER, ReloadedHAProxy
from rig.haproxy.written_file import Written

OLD_PROCESS = '"event":"an old HAProxy process goes on'
GONE = "wait --tag name=go --gone"


class Deployment:
    """Runs two tasks, `go` and `stay`, each with a request in flight. After a reload, the request to `stay` keeps the
    old HAProxy process alive until the test ends."""

    def __init__(self, scene, haproxy, sidecar, of_etcd=None):
        self.scene, self.haproxy, self.sidecar = scene, haproxy, sidecar
        self.go, _ = (scene.task(() if of_etcd else sidecar, name, more=merged({"node.tags": {"name": name}}, of_etcd))
                      for name in ("go", "stay"))
        self.requests = []
        self.hold_requests()

    def hold_requests(self):
        run(self.sidecar, "wait --serving 2 --timeout 30s")
        new = []
        while len({request.worker for request in new}) < 2:
            check(len(new) < 20, "one task gets all requests")
            new.append(HeldRequest(self.scene, self.haproxy.http_port, "POST"))
        self.requests += new

    def reload(self):
        before = self.sidecar.log.count(OLD_PROCESS)
        old = self.haproxy.reload()
        wait_until(lambda: self.sidecar.log.count(OLD_PROCESS) > before, 20, "the sidecar to notice the reload")
        return old

    def check_waits(self, line, reason=None):
        """Repeats the shoal command `line` until its output contains `reason`, and checks that each run times out. The
        default reason is the number of requests in flight to the task `go`."""
        reason = reason or f"with {sum(request.worker == 'go' for request in self.requests)} request"

        def gives_reason():
            answer = run(self.sidecar, f"{line} --timeout 700ms -o json", 1)
            return reason in answer and "draining in" in answer
        wait_until(gives_reason, 30, f"`{line}` to say: {reason}")

    def finish(self, waiting=None):
        waiting = waiting or begin(self.sidecar, *GONE.split())
        check(waiting.poll() is None, "the wait has ended before the requests")
        self.release("go")
        end(waiting)
        self.release("stay")

    def release(self, worker):
        answers = {request.release() for request in self.requests if request.worker == worker}
        check(answers == {200}, f"the requests at {worker} got {answers}")


def deploy(scene, way=BY_MASTER[0], by_master=False, of_etcd=None, **options):
    haproxy = ReloadedHAProxy(scene, way, **options).start()
    sidecar = scene.sidecar(haproxy, socket_path=f"master@{haproxy.master_socket}" if by_master else None, more=of_etcd)
    return Deployment(scene, haproxy, sidecar, of_etcd)


@test(seconds=90)
def test_every_wait_counts_the_requests_of_two_old_processes(scene):
    it = deploy(scene)
    it.reload()
    it.hold_requests()
    it.reload()
    it.check_waits("drain go --wait")
    it.check_waits(GONE)
    outside = Pipeline()
    outside.key = None
    said = outside.run("drain", "go", "--wait", "--timeout", "1s", join=it.sidecar.gossip, code=1)
    check("timed out" in said, said)
    it.check_waits("maint --tag name=go --wait")
    it.finish()


@test(seconds=60)
def test_a_reload_during_a_wait_for_a_slot_does_not_end_it(scene):
    it = deploy(scene, by_master=True, slots=4)
    waiting = begin(it.sidecar, "drain", "go", "--wait")
    it.check_waits(GONE)
    it.reload()
    it.check_waits(GONE)
    it.finish(waiting)


@test(seconds=90)
def test_a_wait_counts_the_old_process_that_its_own_drain_leaves_in_reload_mode(scene):
    written = Written(scene)
    haproxy = written.haproxy
    haproxy.program = scene.run(haproxy.name, ["haproxy", "-W", "-db", "-f", written.file])
    wait_until(lambda: haproxy.servers() is not None, 15, "HAProxy's runtime socket")
    settings = written.settings("reload", reload_command=["sh", "-c", f"kill -USR2 {haproxy.pid}"])
    it = Deployment(scene, haproxy, scene.sidecar(haproxy, more=settings))
    it.check_waits("drain go --wait")
    it.finish()


@test(seconds=60)
def test_with_etcd_alone_a_wait_counts_an_old_process_whoever_drains_the_server(scene):
    it = deploy(scene, BY_HAND[0], of_etcd=etcd.Cluster(scene).settings(value="json"))
    it.reload()
    run(it.sidecar, "wait --serving 2 --timeout 30s")
    name = next(server.name for server in it.haproxy.servers() if "go-" in server.name)
    it.haproxy.tell(f"set server {POOL}/{name} state drain")
    it.check_waits(GONE)
    run(it.go, "drain go")
    it.check_waits(GONE)
    it.finish()


@test(seconds=60)
def test_a_wait_does_not_take_a_frozen_old_process_for_idle(scene):
    it = deploy(scene, BY_HAND[0])
    old = it.haproxy.program
    freeze(it.reload())
    try:
        it.check_waits("maint go --wait", "has not counted its requests yet")
    finally:
        old.signal(signal.SIGCONT)
    it.finish()


@test(seconds=90)
def test_a_wait_says_that_an_old_process_was_given_up(scene):
    it = deploy(scene)
    for _ in range(5):
        it.reload()
        it.hold_requests()
    it.release("go")
    it.check_waits("maint go --wait", "cannot be asked for its requests")
    it.release("stay")


@test(seconds=60)
def test_a_wait_counts_a_haproxy_that_stops_while_another_serves(scene):
    stops, serves = (scene.haproxy(name=name) for name in ("stops", "serves"))
    it = Deployment(scene, stops, scene.sidecar(stops, more={"haproxy": {"socket": [stops.socket, serves.socket]}}))
    stops.program.signal(signal.SIGUSR1)
    run(it.sidecar, "wait --tag name=none --gone --timeout 30s")
    it.sidecar.log.wait_for(OLD_PROCESS, 20)
    it.check_waits("maint go --wait")
    it.finish()
