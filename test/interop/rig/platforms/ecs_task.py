"""Runs one task of the simulated ECS. The task's containers are run as the ECS agent would run them, with their users,
files, volumes, start order, health checks, restart policy and stop timeouts. Nothing here blocks. Instead, ecs_cloud.py
calls `tick` periodically."""
import contextlib
import os
import pathlib
import re
import shlex
import signal
import subprocess
import time

from rig import AS_ROOT, check, children_of
from rig.hosts import inside

HEALTHY, UNHEALTHY, UNKNOWN = "HEALTHY", "UNHEALTHY", "UNKNOWN"
# Simulated time runs `cloud.speed` times as fast as real time. The durations in these variables are divided by that
# factor, like ECS's own intervals. ECS's timeouts for stops and health checks are not shortened.
SCALED = ("SHOAL_WORKER_READY_TIMEOUT", "SHOAL_TASK_ATTACH_TIMEOUT", "SHOAL_WORKER_HEALTH_INTERVAL",
          "SHOAL_WORKER_HEALTH_TIMEOUT")


class Container:
    def __init__(self, task, spec):
        self.task, self.spec, self.name = task, spec, spec["name"]
        self.image = task.cloud.image(spec["image"])
        self.uid, self.gid = spec.get("user", self.image.user).split(":")
        self.is_essential = spec.get("essential", True)
        self.program = self.exit_code = self._check = self._kill_at = None
        self.health, self._failures, self._checked = UNKNOWN, 0, 0
        self.env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", **task.env}
        self.env |= {one["name"]: one["value"] for one in spec.get("environment", [])}
        self.env |= {one["name"]: task.cloud.secrets[one["valueFrom"]] for one in spec.get("secrets", [])}
        for name in set(SCALED) & set(self.env):
            number, unit = re.fullmatch(r"(\d+)([sm])", self.env[name]).groups()
            self.env[name] = f"{int(number) * {'s': 1000, 'm': 60000}[unit] // task.cloud.speed}ms"

    @property
    def runs(self):
        return self.program is not None and self.exit_code is None

    @property
    def pid(self):
        """Returns the host's pid for the container's PID 1, or None if that process does not exist."""
        return next(iter(children_of(self.program.pid)), None)

    def _mounts(self):
        """Returns a dict from each mount point in the container to (source path on the host, whether it is
        read-only)."""
        mounts = {path: (source, True) for path, source in {**self.image.binds, **self.task.binds}.items()}
        declared = {path: {"sourceVolume": f"{self.name}{number}"} for number, path in enumerate(self.image.volumes)}
        for path, mount in (declared | {one["containerPath"]: one for one in self.spec.get("mountPoints", [])}).items():
            folder = self.task.volume(mount["sourceVolume"])
            if path in declared:  # A local volume belongs to root unless the image declares its path with VOLUME.
                os.chown(folder, *map(int, self.image.user.split(":")))
            mounts[path] = (folder, mount.get("readOnly", False))
        return mounts

    def start(self):
        top = self.task.folder / self.name
        top.mkdir(exist_ok=True)
        script = [f"mount -t tmpfs tmpfs {top}; cd {top}; mkdir root upper work",
                  f"mount -t overlay -o lowerdir={self.image.folder}:/,upperdir=upper,workdir=work overlay root",
                  "mount -t proc proc root/proc; mount --rbind /dev root/dev"]
        for path, (source, is_read_only) in self._mounts().items():
            script.append(f"[ -e root{path} ] || mkdir -p root{path}; "
                          f"mount --bind -o {'ro' if is_read_only else 'rw'} {shlex.quote(str(source))} root{path}")
        if self.spec.get("readonlyRootFilesystem"):
            script.append("mount -o remount,bind,ro root")
        script.append(f"exec chroot root setpriv --reuid={self.uid} --regid={self.gid} --clear-groups "
                      '--inh-caps=-all --bounding-set=-all "$@"')
        words = self.spec.get("entryPoint", []) + self.spec.get("command", []) or self.image.command
        self.program = self.task.cloud.scene.run(f"{self.task.name}-{self.name}", [
            *AS_ROOT, *inside(self.task.host.name), "unshare", "--mount", "--pid", "--fork", "--kill-child",
            "sh", "-ec", "\n".join(script), "sh", *words], env=self.env)
        self.exit_code, self.health, self._failures, self._checked = None, UNKNOWN, 0, time.monotonic()

    def uptime(self):
        return time.monotonic() - self.program.started

    def _age(self, since):
        """Returns the simulated seconds that have passed since the monotonic time `since`."""
        return (time.monotonic() - since) * self.task.cloud.speed

    def signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid or self.program.pid, number)

    def stop(self):
        if self._kill_at is None:
            self._kill_at = time.monotonic() + self.spec.get("stopTimeout", 30)
            self.signal(self.image.stop_signal)
        elif time.monotonic() > self._kill_at:
            self.signal(signal.SIGKILL)

    def tick(self):
        if not self.program.running():
            self.exit_code = self.program.wait(0)
            policy = self.spec.get("restartPolicy", {})
            if (policy.get("enabled") and not self.task.stop_reason and
                    self.exit_code not in policy.get("ignoredExitCodes", []) and
                    self._age(self.program.started) >= policy.get("restartAttemptPeriod", 300)):
                self.start()
        elif "healthCheck" in self.spec:
            self._check_health(self.spec["healthCheck"])

    def _check_health(self, rule):
        if self._check is None:
            if self._age(self._checked) >= rule["interval"] and (pid := self.pid):
                check(rule["command"][0] == "CMD", "the simulation runs only CMD")
                self._checked = time.monotonic()
                self._check = subprocess.Popen(
                    [*AS_ROOT, "nsenter", f"--target={pid}", "--mount", "--net", "--pid", "--root", "--wd",
                     f"--setuid={self.uid}", f"--setgid={self.gid}", *rule["command"][1:]],
                    env=self.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            return
        if self._check.poll() is None and time.monotonic() - self._checked < rule["timeout"]:
            return
        self._check.kill()
        has_passed, self._check = self._check.wait() == 0, None
        if has_passed:
            self.health, self._failures = HEALTHY, 0
        elif self.health != UNKNOWN or self._age(self.program.started) >= rule["startPeriod"]:
            self._failures += 1
            if self._failures >= rule["retries"]:
                self.health = UNHEALTHY


class Task:
    def __init__(self, cloud, name, definition, host, env, binds):
        """`env` and `binds` are the environment variables and bind mounts that ECS adds to each container."""
        self.cloud, self.name, self.definition, self.host = cloud, name, definition, host
        self.env, self.binds = env, binds
        self.folder = pathlib.Path("/run/tasks", name)
        self.folder.mkdir(parents=True)
        self.containers = {spec["name"]: Container(self, spec) for spec in definition["containerDefinitions"]}
        self.stop_reason, self._signal_at = None, 0

    def volume(self, name):
        efs = next((one.get("efsVolumeConfiguration") for one in self.definition.get("volumes", [])
                    if one["name"] == name), None)
        folder = self.cloud.efs(efs["fileSystemId"], self.host.group) if efs else self.folder / f"{name}.volume"
        folder.mkdir(exist_ok=True)
        return folder

    @property
    def health(self):
        states = {one.health if "healthCheck" in one.spec else HEALTHY if one.runs else UNKNOWN
                  for one in self.containers.values() if one.is_essential}
        return next(state for state in (UNHEALTHY, UNKNOWN, HEALTHY) if state in states)

    @property
    def is_stopped(self):
        return self.stop_reason is not None and not any(one.runs for one in self.containers.values())

    def exit_codes(self):
        return {name: one.exit_code for name, one in self.containers.items()}

    def log(self):
        return "".join(one.program.log.text() for one in self.containers.values() if one.program)

    def stop(self, reason, delay=0):
        if self.stop_reason is None:
            self.stop_reason, self._signal_at = reason, time.monotonic() + delay
            self.cloud.note(f"{self.name} stops: {reason}")

    def _is_met(self, dependency):
        other = self.containers[dependency["containerName"]]
        return {"START": other.program is not None, "HEALTHY": other.health == HEALTHY,
                "COMPLETE": other.exit_code is not None, "SUCCESS": other.exit_code == 0}[dependency["condition"]]

    def tick(self):
        containers = self.containers.values()
        for one in containers:
            if one.runs:
                one.tick()
            elif one.program is None and not self.stop_reason and all(map(self._is_met, one.spec.get("dependsOn", []))):
                one.start()
            if one.is_essential and one.exit_code is not None:
                self.stop("exited")
        if self.stop_reason and time.monotonic() >= self._signal_at:
            # Containers stop in the reverse order of their dependencies.
            needed = {dependency["containerName"] for one in containers if one.runs
                      for dependency in one.spec.get("dependsOn", [])}
            for one in containers:
                if one.runs and one.name not in needed:
                    one.stop()
