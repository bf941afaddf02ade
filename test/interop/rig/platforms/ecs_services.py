"""Mocks the service calls of the ECS API on loopback. Unlike moto (a general mock of AWS), this mock runs the services'
tasks, as real shoal processes. Each change is complete when its API call returns."""
import http.server
import itertools
import json
import os
import threading

from rig import PROGRAMS, PYTHON, check

FAMILY = "arn:aws:ecs:eu-central-1:123456789012:task-definition/shoal-worker"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps(self.server.call(self.headers["X-Amz-Target"].rpartition(".")[2], request)).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Services(http.server.HTTPServer):
    """Services is the mock's HTTP server.

    A task of revision N runs failing_worker.py with the name N. The file N.mode in the test's directory controls how
    that worker fails. Tasks of a revision in `unstartable` never start, and an update to such a revision has no effect,
    as if ECS's circuit breaker had rolled it back."""

    def __init__(self, scene, sidecar):
        super().__init__(("127.0.0.1", 0), Handler)
        self._scene, self._sidecar, self._numbers = scene, sidecar, itertools.count()
        self.services, self.tasks, self.unstartable = {}, {}, set()
        self.env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.server_port}", "AWS_EC2_METADATA_DISABLED": "true",
                    "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_MAX_ATTEMPTS": "1",
                    "AWS_DEFAULT_REGION": "eu-central-1", "HOME": scene.dir}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def revisions(self):
        """Returns a dict from each active service's name to its task definition revision."""
        return {name: revision_of(one) for name, one in self.services.items() if one["status"] == "ACTIVE"}

    def call(self, action, request):
        check(request.pop("cluster") == "shoal", "another cluster")
        if action == "DescribeServices":
            return {"services": [self.services[name] for name in request["services"] if name in self.services]}
        name = request.pop("service", None) or request["serviceName"]
        check((name in self.revisions()) != (action == "CreateService"), f"{action} of {name} in {self.revisions()}")
        if action == "CreateService":
            self._deploy(name, {**request, "status": "ACTIVE", "deployments": [{}]})
        elif action == "DeleteService":
            check(self.services[name]["desiredCount"] == 0, f"{name} is scaled above 0")
            self.services[name]["status"] = "INACTIVE"
        elif "taskDefinition" not in request or revision_of(request) not in self.unstartable:
            self._deploy(name, self.services[name] | request)
        return {"service": self.services[name]}

    def _deploy(self, name, service):
        revision, old = revision_of(service), self.tasks.get(name, [])
        count = 0 if revision in self.unstartable else service["desiredCount"]
        self.tasks[name] = [self._start(revision) for _ in range(count)]
        for task in old:
            task.stop()
        self.services[name] = {**service, "runningCount": count}

    def _start(self, revision):
        name = f"task-{next(self._numbers)}"
        worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), revision, self._scene.path(f"{revision}.mode")]
        task = self._scene.task(self._sidecar, name, more={
            "node": {"tags": {"version": revision, "task": name}}, "worker": {"command": worker}})
        self._sidecar.command("wait", "--tag", f"task={name}", "--serving", "1")
        return task


def revision_of(service):
    return service["taskDefinition"].removeprefix(f"{FAMILY}:")
