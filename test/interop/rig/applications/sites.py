"""Runs a real application behind `shoal proxy` in three ways: from a shell, under systemd, or with Compose.

The methods `renew` and `deploy` install a version of the application, start the command that activates it, and return
that command's process without waiting. `renew` replaces the application's process under the running `shoal task`,
whereas `deploy` starts a new task."""
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

from rig import AS_ROOT, ROOT, SHOAL, own_run_directory, toml_text, wait_until
from rig.applications.sources import ENVIRONMENT
from rig.applications.users import HOST
from rig.documents import text_of
from rig.platforms.engine import PACKAGING, base_images
from rig.platforms.release_program import releases

_command_numbers = itertools.count(1)


def start_command(scene, argv, **options):
    return scene.run(f"command-{next(_command_numbers)}", argv, **options)


class ShellSite:
    """Runs the application with the README's commands, using the default gossip ports and control sockets."""
    port = 8080

    def __init__(self, scene, application, *flags):
        own_run_directory()
        self.scene, self.application, self.flags = scene, application, flags
        self.env = {**ENVIRONMENT, "HOME": scene.dir, "JAVA_TOOL_OPTIONS": f"-Djava.io.tmpdir={scene.dir}"}
        scene.run("proxy", [SHOAL, "proxy", "--local", "--proxy-http", self.port],
                  env={**self.env, "SHOAL_PROXY_DIR": scene.path("state"), "SHOAL_PROXY_ACCESS_LOG": "false"})
        self.folder = application.install(scene.path("app"), "v1")
        self.task = self.start_task()

    def _task_command(self, *flags):
        return [SHOAL, "task", "--local", "--route", HOST, *self.flags, *flags, "--", *self.application.command.split()]

    def start_task(self):
        return self.scene.run("task", self._task_command(), env=self.env, folder=self.folder)

    def shoal(self, *words, folder=None):
        return start_command(self.scene, [SHOAL, *words], env=self.env, folder=folder)

    def renew(self, version):
        self.application.install(self.folder, version)
        return self.shoal("renew", "--backend", HOST)

    def deploy(self, version, *flags):
        folder = self.application.install(self.scene.path(f"app-{version}"), version)
        return self.shoal("deploy", HOST, f"version={version}", *flags, "--",
                          *self._task_command("--tag", f"version={version}"), folder=folder)


class SystemdSite:
    """Runs the application with the shipped systemd units. Each version is an instance of shoal-task@.service."""
    port = 80

    def __init__(self, scene, machine, application):
        self.scene, self.machine, self.application = scene, machine, application
        self.root = f"/proc/{machine.first}/root"
        shutil.copy(releases()[0].path, f"{self.root}/usr/bin/shoal")
        for unit in pathlib.Path(PACKAGING, "systemd").glob("*.service"):
            shutil.copy(unit, f"{self.root}/usr/lib/systemd/system")
        settings = pathlib.Path(PACKAGING, "systemd/proxy.toml").read_text(encoding="utf-8")
        machine.write("/etc/shoal/proxy.toml", settings.replace("#local = true", "local = true"))
        machine.run("systemctl daemon-reload && systemctl disable --now haproxy")
        machine.run(f"systemctl enable --now shoal-proxy {self._add_unit('v1')}")

    def _install(self, name, version):
        shutil.copytree(self.application.install(self.scene.path("app"), version), f"{self.root}/srv/{name}",
                        dirs_exist_ok=True)
        self.machine.run("chmod -R a+rX /srv")

    def _add_unit(self, version):
        name = f"app-{version}"
        self._install(name, version)
        self.machine.write(f"/etc/shoal/{name}.toml", toml_text({
            "role": "task", "node": {"local": True}, "node.tags": {"version": version}, "task": {"route": [HOST]},
            "worker": {"command": self.application.command.split(), "dir": f"/srv/{name}"}}))
        return f"shoal-task@{name}"

    def _start(self, command):
        return start_command(self.scene, self.machine.shell(command))

    def renew(self, version, command="systemctl reload shoal-task@app-v1"):
        self._install("app-v1", version)
        return self._start(command)

    def deploy(self, version):
        return self._start(f"shoal deploy {HOST} version={version} --keep-old -- "
                           f"systemctl enable --now {self._add_unit(version)}")

    def disable(self, version):
        self.machine.run(f"systemctl disable --now shoal-task@app-{version}")


class ComposeSite:
    """Uses the commands of docs/reference/containers.md with the shipped files. Each version gets an image."""
    port = 8080

    def __init__(self, scene, engine, application):
        self.scene, self.engine, self.application = scene, engine, application
        engine.env["SHOAL_GOSSIP_KEY"] = subprocess.check_output([SHOAL, "keygen"], text=True).strip()
        (engine.folder / "bin/shoal").symlink_to(SHOAL)
        engine.load_release()
        engine.build_targets("haproxy")
        tree = shlex.quote(os.path.join(base_images("server"), "server"))
        engine.run("sh", "-c", f"tar -C {tree} --exclude=jvm -c . | podman import - server", timeout=600)
        engine.compose("compose.yaml", "up", "--detach", "haproxy")
        engine.wait_healthy("shoal-haproxy-1")

    def deploy(self, version):
        folder = self.application.install(self.scene.path("app"), version)
        pathlib.Path(folder, "Dockerfile").write_text(f"""FROM server
            COPY --from=shoal /usr/bin/shoal /usr/bin/shoal
            COPY --chown=65532 . /app
            WORKDIR /app
            USER 65532:65532
            ENTRYPOINT {json.dumps(["/usr/bin/shoal", "task", "--", *self.application.command.split()])}
            """, encoding="utf-8")
        self.engine.build("--layers=false", f"--tag=docker.io/library/my-app:{version}", folder)
        page = text_of("docs/reference/containers.md")
        commands = re.search(r"(?s)test/long deploys runs it -->\n```sh\n(.*?)```", page)[1]
        return start_command(self.scene, [*AS_ROOT, "sh", "-ec", commands.replace("v2", version)],
                             env=self.engine.env, folder=ROOT)

    def wait_stopped(self, version):
        wait_until(lambda: not self.engine.podman("ps", "--quiet", f"--filter=name=app-{version}-"), 60,
                   f"the end of the containers of {version}", every=0.5)
