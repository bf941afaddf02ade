"""Simulates ECS's service scheduler: the replacement of tasks, rolling deployments, the deployment circuit breaker and
a load balancer's health checks.

The rules follow docs.aws.amazon.com/AmazonECS/latest/developerguide/ecs_services.html and
API_ServiceDeploymentCircuitBreaker.html, with minimumHealthyPercent 100 and maximumPercent 200. If a task and its
replacement are both unhealthy, ECS may stop either. The simulation stops the older task, which is the worse case for
clients."""
import dataclasses
import http.client
import math
import time

from rig.platforms.ecs_task import HEALTHY, UNHEALTHY, UNKNOWN

# The CHECK_* values match the target group in packaging/ecs/main.tf. DEREGISTRATION_DELAY is in real seconds, not
# simulated ones. It can be short because the simulated load balancer stops using a target immediately.
CHECK_PORT, CHECK_PATH, CHECK_INTERVAL, CHECK_THRESHOLD, DEREGISTRATION_DELAY = 8405, "/joinedz", 10, 2, 2


@dataclasses.dataclass(eq=False)
class Deployment:
    definition: dict
    state: str = "IN_PROGRESS"
    failures: int = 0


class Target:
    """Target runs the load balancer's health check of one task, and holds the result."""

    def __init__(self, address):
        self.address, self.health, self.since = address, UNKNOWN, time.monotonic()
        self._results, self._due = [], 0

    def tick(self, speed):
        if time.monotonic() < self._due:
            return
        self._due = time.monotonic() + CHECK_INTERVAL / speed
        connection = http.client.HTTPConnection(self.address, CHECK_PORT, timeout=2)
        try:
            connection.request("GET", CHECK_PATH)
            self._results.append(connection.getresponse().status == 200)
        except OSError:
            self._results.append(False)
        connection.close()
        if self._results[-CHECK_THRESHOLD:] == self._results[-1:] * CHECK_THRESHOLD:
            self.health = HEALTHY if self._results[-1] else UNHEALTHY


class Service:
    def __init__(self, cloud, request):
        self.cloud, self.request, self.name = cloud, request, request["serviceName"]
        self.desired, self.is_deleted = request["desiredCount"], False
        self.deployment = Deployment(cloud.definition(request["taskDefinition"]))
        # `tasks` maps each task to the deployment that started it.
        self.deployments, self.tasks, self.targets = [self.deployment], {}, {}

    def deploy(self, definition):
        self.deployment = Deployment(definition)
        self.deployments.append(self.deployment)

    def live(self):
        return [task for task in list(self.tasks) if task.stop_reason is None]

    def is_stable(self):
        return (self.deployment.state == "COMPLETED" and
                [self._health(task) for task in list(self.tasks) if not task.is_stopped] == [HEALTHY] * self.desired)

    def _health(self, task):
        states = {task.health}
        if target := self.targets.get(task):
            # The grace period is measured in real time, because programs start no faster when simulated time is sped
            # up.
            is_excused = time.monotonic() - target.since < self.request.get("healthCheckGracePeriodSeconds", 0)
            states.add(UNKNOWN if is_excused and target.health == UNHEALTHY else target.health)
        return next(state for state in (UNHEALTHY, UNKNOWN, HEALTHY) if state in states)

    def _stop(self, task, reason):
        task.stop(reason, DEREGISTRATION_DELAY if task in self.targets else 0)

    def _start(self):
        task = self.cloud.start_task(self.name, self.deployment.definition, self.request)
        if self.request.get("loadBalancers"):
            self.targets[task] = Target(task.host.address)
        self.tasks[task] = self.deployment

    def _judge_deployment(self):
        deployment = self.deployment
        own = [task for task, its in self.tasks.items() if its is deployment]
        for task in own:
            if self._health(task) == UNHEALTHY:
                self._stop(task, "unhealthy")
        deployment.failures = sum(task.stop_reason in ("exited", "unhealthy") for task in own)
        breaker = self.request.get("deploymentConfiguration", {}).get("deploymentCircuitBreaker", {})
        if sum(task in own and self._health(task) == HEALTHY for task in self.live()) >= self.desired:
            deployment.state = "COMPLETED"
        elif breaker.get("enable") and deployment.failures >= min(max(math.ceil(self.desired / 2), 3), 200):
            deployment.state = "FAILED"
            completed = [one for one in self.deployments if one.state == "COMPLETED"]
            self.deployment = completed[-1] if completed and breaker["rollback"] else deployment
        if deployment.state != "IN_PROGRESS":
            self.cloud.note(f"the deployment of {self.name} is {deployment.state}")

    def tick(self):
        for task in self.live():
            if task in self.targets:
                self.targets[task].tick(self.cloud.speed)
        if self.deployment.state == "IN_PROGRESS":
            self._judge_deployment()
        live = self.live()
        unhealthy = [task for task in live if self._health(task) == UNHEALTHY]
        wanted = [task for task in live if self.tasks[task] is self.deployment and task not in unhealthy]
        outgoing = unhealthy + [task for task in live if task not in wanted + unhealthy]
        healthy = [task for task in wanted if self._health(task) == HEALTHY]
        if len(healthy) + len(outgoing) > self.desired or not self.desired:
            for task in (outgoing + wanted)[:1]:
                self._stop(task, "unhealthy" if task in unhealthy else "replaced")
        elif len(wanted) < self.desired and len(live) < 2 * self.desired and self.deployment.state != "FAILED":
            self._start()
