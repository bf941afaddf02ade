"""Defines the steps of the switch test. Each step tells the clients what they may get, acts as an operator, and checks
the command's exit code against what the clients get afterwards."""
import itertools
import signal

from rig import check, wait_until
from rig.proxy.restarts import replace
from rig.switch.clients import APP
from rig.switch.site import Version

KINDS = ("deploy deploy_keep_old deploy_exits deploy_crashes deploy_errors deploy_allow rollback "
         "renew renew_exits renew_crashes renew_errors restart_tasks restart_proxy new_service "
         "absent_deploy absent_renew absent_rollback").split()


class Steps:
    """Has a method for each name in KINDS."""

    def __init__(self, site, rng):
        self._site, self._clients, self._rng, self._services = site, site.clients, rng, itertools.count(1)

    def take(self, kind):
        getattr(self, kind)()
        site = self._site
        self._clients.expect(f"after {kind}", site.serving.build)
        for version in filter(None, (site.other, site.serving, site.previous)):
            check(version.running() == version.tasks, f"a task of {version.name} has ended")

    def _conclude(self, result, code, *builds, **options):
        """Checks that the clients get only `builds` from now on, and that the command has exited with `code`."""
        self._clients.expect(f"after `{result.line}` exited with {result.code}", *builds, **options)
        check(result.code == code, f"`{result.line}` exited with {result.code} instead of {code}:\n{result.output}")

    def _crashing(self):
        return f"crashes {self._rng.uniform(2, 3.5):.1f}"

    # ---- deployments

    def _switch_to(self, new, keeps_old):
        site, old = self._site, self._site.serving
        self._clients.allow(f"during the deployment of {new.name}", old.build, new.build)
        self._conclude(site.deploy(new, "--keep-old" if keeps_old else ""), 0, new.build)
        site.serving, site.previous = new, old if keeps_old else None
        if keeps_old:
            site.retire(old)
        else:
            wait_until(lambda: not old.running(), 30, f"the end of the tasks of {old.name}")

    def deploy(self):
        self._switch_to(self._site.new_version(), keeps_old=False)

    def deploy_keep_old(self):
        self._switch_to(self._site.new_version(), keeps_old=True)

    def _deploy_bad(self, behaviour):
        site, bad = self._site, self._site.new_version(behaviour)
        self._clients.allow(f"during the deployment of {bad.name}", site.serving.build, bad.build)
        self._conclude(site.deploy(bad, "--timeout 40s"), 1, site.serving.build)
        bad.stop()
        site.previous = None
        return bad

    def deploy_exits(self):
        self._deploy_bad("exits")

    def deploy_crashes(self):
        self._deploy_bad(self._crashing())

    def deploy_errors(self):
        """Deploys a version that answers 500. The service manager then starts the rejected version again, and the good
        version restarts beside it."""
        bad = self._deploy_bad("errors")
        bad.start()
        self._site.wait_known(bad, states=("standby",))
        self._site.retire(bad)
        self._restart([self._site.serving.tasks])

    def deploy_allow(self):
        """Deploys a version whose `allow` excludes the clients, and rolls back. That version must never respond."""
        site, old = self._site, self._site.serving
        new = site.new_version(route_option=["allow=192.0.2.0/24"])
        self._clients.allow(f"during the deployment of {new.name}", old.build, own_statuses=(403,))
        result = site.deploy(new, "--keep-old")
        if result.code in (0, 75):  # The workers get no traffic, so they do not fail the probation.
            self._conclude(result, result.code, own_statuses=(403,))
            self._clients.allow("during the rollback", old.build, own_statuses=(403,))
            self._conclude(site.run(f"deploy {APP} --rollback"), 0, old.build)
        else:
            self._conclude(result, 1, old.build)
        site.previous = None
        site.retire(new)

    # ---- rollbacks

    def _prepare_rollback(self):
        if self._site.previous is None:
            self.deploy_keep_old()
        return self._site.serving, self._site.previous

    def _note_rollback(self):
        site = self._site
        site.idle.remove(site.previous)
        site.retire(site.serving)
        site.serving, site.previous = site.previous, None

    def rollback(self):
        new, old = self._prepare_rollback()
        self._clients.allow("during the rollback", new.build, old.build)
        self._conclude(self._site.run(f"deploy {APP} --rollback"), 0, old.build)
        self._note_rollback()

    # ---- renewals

    def renew(self, *earlier_builds):
        version = self._site.serving
        build = version.install("good")
        self._clients.allow(f"during the renewal to {build}", version.build, build, *earlier_builds)
        self._conclude(self._site.run(f"renew --backend {APP}"), 0, build)
        version.build = build

    def _renew_bad(self, behaviour):
        version = self._site.serving
        build = version.install(behaviour)
        # While the only task fails every request, any other version may stand in (test/sim/laws/README.md).
        stand_ins = self._site.idle if behaviour == "errors" and len(version.tasks) == 1 else []
        self._clients.allow(f"during the renewal to {build}", version.build, build, *(each.build for each in stand_ins))
        result = self._site.run(f"renew --backend {APP}")
        version.install("good", version.build)
        self._conclude(result, 1, version.build)
        tasks = {request.task for request in self._clients.requests if request.build == build}
        check(len(tasks) <= 1, f"the renewal went on after its first casualty, and {tasks} have run {build}")

    def renew_exits(self):
        self._renew_bad("exits")

    def renew_crashes(self):
        self._renew_bad(self._crashing())

    def renew_errors(self):
        self._renew_bad("errors")

    # ---- restarts and reloads

    def _restart(self, groups):
        """Restarts the serving tasks, one group after the other. While none runs, requests must wait."""
        version = self._site.serving
        self._clients.allow(f"during the restart of {version.name}", version.build)
        for group in groups:
            for task in group:
                task.signal(signal.SIGTERM)
            for task in group:
                check(task.wait(40) == 0, f"{task.name} has not stopped well")
                task.start()
            self._site.wait_known(version)

    def restart_tasks(self):
        tasks = self._site.serving.tasks
        self._restart(self._rng.choice(([tasks], [[task] for task in tasks])))

    def restart_proxy(self):
        site, proxy = self._site, self._rng.choice(self._site.proxies)
        way = self._rng.choice(("--replace", "SIGALRM", "SIGTERM"))
        site.scene.say(f"    {proxy.name} restarts by {way}")
        self._clients.allow(f"during the restart of {proxy.name}", site.serving.build,
                            stopped=proxy.name if way == "SIGTERM" else "")
        if way == "--replace":
            check(replace(proxy) == 0, f"{proxy.name} has not stopped well")
        else:
            site.stop_sidecar(proxy) if way == "SIGALRM" else proxy.stop()
            proxy.start()
        site.wait_known(site.other, site.serving)

    def new_service(self):
        """Starts and stops a third service, whose new backend makes both proxies reload HAProxy."""
        name = f"third{next(self._services)}"
        third = Version(self._site, name, 1, host=f"{name}.test")
        self._clients.allow("during the reload for a new service", self._site.serving.build)
        third.start()
        self._site.wait_known(third)
        third.stop()

    # ---- commands while one HAProxy serves without its sidecar

    def _while_absent(self, act, old_build, new_build):
        """Runs `act` without one sidecar. The command may refuse, or change what it can reach. But no request may fail,
        and the command may exit with 0 only if both HAProxies serve the new build."""
        site, proxy = self._site, self._rng.choice(self._site.proxies)
        self._clients.allow(f"while the sidecar of {proxy.name} is absent", old_build, new_build)
        site.stop_sidecar(proxy)
        result = act()
        builds = [new_build] if result.code == 0 else [old_build, new_build]
        self._conclude(result, 0 if result.code == 0 else 1, *builds)
        site.start_sidecar(proxy)

    def absent_deploy(self):
        site, new = self._site, self._site.new_version()
        self._while_absent(lambda: site.deploy(new, "--timeout 10s"), site.serving.build, new.build)
        self._switch_to(new, keeps_old=False)  # The operator repeats the command.

    def absent_renew(self):
        if self._site.serving.where != "port":  # A renewal on the passed socket can succeed without the sidecar.
            self._switch_to(self._site.new_version(where="port"), keeps_old=False)
        version = self._site.serving
        build = version.install("good")
        self._while_absent(lambda: self._site.run(f"renew --backend {APP} --timeout 30s"), version.build, build)
        self.renew(build)

    def absent_rollback(self):
        """Checks that a rollback acts at once where it can, names the other proxy, and reaches that one later."""
        new, old = self._prepare_rollback()
        site, proxy = self._site, self._rng.choice(self._site.proxies)
        self._clients.allow(f"while the sidecar of {proxy.name} is absent", new.build, old.build)
        site.stop_sidecar(proxy)
        result = site.run(f"deploy {APP} --rollback")
        at = {} if result.code == 0 else {proxy.name: (new.build, old.build)}
        self._conclude(result, 1, old.build, at=at)
        check(proxy.name in result.output, f"the rollback does not name {proxy.name}:\n{result.output}")
        self._note_rollback()
        site.start_sidecar(proxy)
        site.wait_known(old)
        site.wait_known(new, states=("standby",))
