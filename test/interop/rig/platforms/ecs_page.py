"""Runs the commands of the ECS manual (docs/ecs.md and docs/reference/ecs.md) in one shell against a simulated AWS
account, and sends requests to the two services that those commands create."""
import collections
import http.client
import os
import pathlib
import random
import re
import socket
import ssl
import subprocess
import sys
import threading

from rig import ROOT, SHOAL, Log, check, children_of, documents, wait_until
from rig.platforms import tools
from rig.platforms.ecs import VALUES, document
from rig.platforms.ecs_cloud import Cloud
from rig.platforms.ecs_images import PLAIN_SERVER, base, haproxy_image, server_image
from rig.proxy.authorities import Authority

SERVICES = ("shop", "admin")
ON_EC2 = {"$(fargate sg-worker)": "--launch-type EC2"}
Answer = collections.namedtuple("Answer", "service status version task")


class Site:
    """Site sets up the simulated account with its images and its secrets. Use it as a context manager."""

    def __init__(self, scene, speed=4, worker_file="worker-task.json", admin_server=PLAIN_SERVER):
        aws = tools.folder_of("aws")
        self.scene, self.cloud = scene, Cloud(scene, speed)
        self.services, self.answers = self.cloud.services, []
        # These replacements are applied to the manual's commands. They are the changes that the manual tells a reader
        # to make for the chosen task file.
        self._edits = {"worker-task.json": worker_file, **(ON_EC2 if "ec2" in worker_file else {})}
        self._has_shoal = worker_file not in ("worker-task-attached.json", "worker-task-volume.json")
        self._tls, self._stop_load = None, threading.Event()
        self.cloud.images.update({"shoal-haproxy:1": haproxy_image(), "shoal:1": base("shoal")})
        self.push("shop:1")
        self.push("admin:1", server=admin_server)
        os.symlink(SHOAL, scene.path("shoal"))
        os.symlink(f"{aws}/bin/aws", scene.path("aws"))
        os.symlink(os.path.join(ROOT, "packaging"), scene.path("packaging"))
        self._log, self._typed = Log(scene.path("shell.log")), 0
        with open(self._log.path, "ab") as log:
            self._shell = subprocess.Popen(
                ["bash", "-eo", "pipefail"], stdin=subprocess.PIPE, stdout=log, stderr=log, text=True, cwd=scene.dir,
                env={"PATH": f"{scene.dir}:/usr/bin:/bin", "HOME": scene.dir, **self.cloud.env})

    def __enter__(self):
        self.follow("gossip_key_arn=$(")
        self.follow("shop_token_arn=$(")
        self.follow("register() {")
        return self

    def __exit__(self, *_):
        self._stop_load.set()
        self.cloud.close()

    def push(self, name, **options):
        self.cloud.images[name] = server_image(name, has_shoal=self._has_shoal, **options)

    def wait(self, question, what, timeout=150):
        def ask():
            check(not self.cloud.fault, f"the simulation has ended: {self.cloud.fault}")
            return question()
        return wait_until(ask, timeout, what, every=0.1)

    def wait_stable(self):
        self.wait(lambda: all(one.is_stable() for one in list(self.services.values())), "all services to be stable")

    # ---- the shell

    def type(self, text):
        self._typed += 1
        pathlib.Path(self.scene.path("commands.sh")).write_text(text, encoding="utf-8")
        print(f". ./commands.sh </dev/null; echo done {self._typed}", file=self._shell.stdin, flush=True)
        self.wait(lambda: self._log.find(f"done {self._typed}$") or self._shell.poll() is not None, text)
        check(self._shell.poll() is None, f"{text}failed:\n{self._log.tail(10)}")

    def follow(self, words):
        """Runs the manual's `sh` block that contains the text `words`. Exactly one block must match."""
        found = [one.text for one in documents.read(document())[0] if one.language == "sh" and words in one.text]
        check(len(found) == 1, f"the ECS manual has {len(found)} blocks with {words}")
        for old, new in self._edits.items():
            check(new in document(), f"the ECS manual does not mention {new}")
            found[0] = found[0].replace(old, new)
        self.type(found[0])

    def start_haproxy(self, file="haproxy-task.json"):
        if "two-containers" in file:
            self.cloud.images["shoal-haproxy:1"] = haproxy_image(has_shoal=False)
            self._edits |= {"haproxy-task.json": file,
                            "command-task.json": "command-task.json haproxy_image=$registry/shop:1"}
        self.follow("register haproxy haproxy-task.json")

    def start_proxy(self):
        """Starts `shoal proxy`, with certificates placed on the EFS volume as if it had already obtained them by
        ACME."""
        authority, folder = Authority(self.scene), self.cloud.efs(VALUES["file_system_id"], "HAProxy") / "acme"
        (folder / "certificates").mkdir(parents=True)
        for host in (f"{name}.example.com" for name in SERVICES):
            for suffix, text in zip(("crt", "key"), authority.issue(host)):
                (folder / "certificates" / f"{host}.{suffix}").write_text(text, encoding="ascii")
        for path in (folder, *folder.rglob("*")):
            os.chown(path, 99, 99)
        self._tls = ssl.create_default_context(cafile=authority.ca_file)
        self.follow("register haproxy proxy-task.json")

    def start_workers(self):
        """Creates both services, waits until they serve requests, and starts the background load."""
        self.follow("create shop")
        self.wait_stable()
        self.wait(lambda: all(self.is_served_everywhere(name) for name in SERVICES), "each HAProxy to serve both")
        threading.Thread(target=self._load, daemon=True).start()

    def deploy_shop(self, **options):
        """Deploys the image shop:2, and returns the deployment."""
        self.push("shop:2", **options)
        self.follow("shop:2")
        return self.services["shop"].deployments[-1]

    def commands(self, action):
        """Calls `action`, waits for the one-off ECS tasks that it starts, and returns their logs. Each task must
        succeed."""
        before = set(self.cloud.tasks)
        action()
        tasks = [task for name, task in list(self.cloud.tasks.items()) if name.startswith("command") and
                 name not in before]
        self.wait(lambda: all(task.is_stopped for task in tasks), "the commands to end")
        check(tasks and all(map(has_succeeded, tasks)), [task.log() for task in tasks])
        return [task.log() for task in tasks]

    def first_commands(self):
        """Makes an operator's token, and returns the logs of the manual's first commands on Fargate."""
        self.follow("operator_token_arn=$(")
        return self.commands(lambda: self.follow("on_fargate() {"))

    # ---- clients

    def _entrances(self):
        return self.cloud.entrances(8443 if self._tls else 8080)

    def ask(self, service, address=None):
        # This audit event keeps runner/verdict.py from rerunning a failed test, because a rerun could hide a lost
        # request.
        sys.audit("shoal.request")
        host = f"{service}.example.com"
        connection = http.client.HTTPConnection(host)
        try:
            address = address or random.choice(self._entrances())
            connection.sock = socket.create_connection((address, 8443 if self._tls else 8080), 8)
            if self._tls:
                connection.sock = self._tls.wrap_socket(connection.sock, server_hostname=host)
            connection.request("GET", "/page")
            answer = connection.getresponse()
            return Answer(service, answer.status, answer.getheader("x-worker", ""), answer.getheader("x-task"))
        except (OSError, IndexError, http.client.HTTPException) as error:
            return Answer(service, repr(error), "", None)
        finally:
            connection.close()

    def is_served_everywhere(self, service):
        return all(self.ask(service, address).status == 200 for address in self._entrances())

    def _load(self):
        """Sends 10 requests a second to each service, until the test ends."""
        while not self._stop_load.wait(0.1):
            for name in SERVICES:
                threading.Thread(target=lambda name=name: self.answers.append(self.ask(name)), daemon=True).start()

    def next_answers(self, service, count=20):
        mark = len(self.answers)

        def answers():
            return [one for one in self.answers[mark:] if one.service == service]
        self.wait(lambda: len(answers()) >= count, f"{count} answers of {service}")
        return answers()

    def check_answers(self, may_fail=()):
        """Checks that no request reached the wrong service, and that only requests to services in `may_fail` failed."""
        answers = list(self.answers)
        strays = [one for one in answers if one.version and not one.version.startswith(f"{one.service}:")]
        check(not strays, f"{len(strays)} of {len(answers)} requests have reached the wrong service: {strays[:3]}")
        failed = [one for one in answers if one.status != 200 and one.service not in may_fail]
        check(len(answers) > 20 and not failed, f"{len(failed)} of {len(answers)} requests have failed: {failed[:3]}")


def has_succeeded(command):
    """The simulation has no certificate authority, so `shoal doctor` may report that the proxies' orders fail."""
    findings = re.findall(r"(?m)^\S.* \[(?:error|warning)\]$", command.log())
    is_excused = findings and all("its certificate cannot be ordered" in line for line in findings)
    return set(command.exit_codes().values()) == {1 if is_excused else 0}


def uvicorn_children(task):
    """Returns the pids of the children of uvicorn's master process. The master is the container's PID 1 if shoal has a
    separate container, and otherwise shoal's child."""
    first = task.containers["worker"].pid
    master = first if "shoal" in task.containers else children_of(first)[0]
    return children_of(master)
