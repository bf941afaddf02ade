"""Reads the CloudWatch metrics in shoal's log, and checks that each line is valid embedded metric format (EMF)."""
import json
import time

from rig import POOL, check, wait_until

NAMESPACE = "shoal/test"
EACH_SECOND = {"metrics": {"cloudwatch_namespace": NAMESPACE, "cloudwatch_interval": "1s"}}
COUNTS = {"RequestCountPerTask", "RequestCount", "ErrorCount", "TaskCount"}
DOCKER_LINE_BYTES = 16 * 1024  # Docker splits longer lines.


def parsed(text):
    """Validates one EMF line and returns it as a dict, with `_aws.Timestamp` copied to the top level."""
    line = json.loads(text)
    check(len(text) < DOCKER_LINE_BYTES and text == text.strip(), f"CloudWatch would not get one object: {text}")
    metadata = line["_aws"]
    check(set(metadata) == {"Timestamp", "CloudWatchMetrics"} and isinstance(metadata["Timestamp"], int), text)
    (directive,) = metadata["CloudWatchMetrics"]
    check(set(directive) == {"Namespace", "Dimensions", "Metrics"} and directive["Namespace"] == NAMESPACE, text)
    check(directive["Dimensions"] == [["Backend"]] and isinstance(line["Backend"], str), text)
    names = [metric["Name"] for metric in directive["Metrics"]]
    check(set(names) - {"ResponseTime"} == COUNTS and sorted([*names, "Backend", "_aws"]) == sorted(line), text)
    for metric in directive["Metrics"]:
        name = metric["Name"]
        check(metric == {"Name": name, "Unit": "Count" if name in COUNTS else "Milliseconds"}, text)
        check(type(line[name]) in (int, float) and line[name] >= 0, text)
    return {**line, "Timestamp": metadata["Timestamp"]}


class Published:
    """Reads the metric lines that a shoal process logs after this object is created."""

    def __init__(self, shoal):
        self._log, self._since = shoal.log, shoal.log.mark()

    def lines(self, backend=POOL):
        """Returns the parsed metric lines of `backend`, or of all backends if `backend` is None."""
        whole = self._log.text(self._since).split("\n")[:-1]
        lines = [parsed(text) for text in whole if "CloudWatchMetrics" in text]
        return [line for line in lines if backend in (None, line["Backend"])]

    def sum(self, metric, backend=POOL):
        return round(sum(line[metric] for line in self.lines(backend)), 1)

    def catch_up(self, backend=POOL):
        """Waits for the metric line of a reporting interval that begins after this call, and returns that line."""
        now = time.time() * 1000
        return wait_until(lambda: next((line for line in self.lines(backend) if line["Timestamp"] > now), None), 30,
                          f"a later line for {backend}", every=0.1)

    def check_sums(self, backend=POOL, **wanted):
        found = {metric: self.sum(metric, backend) for metric in wanted}
        check(found == wanted, f"{backend} has {found} instead of {wanted}")

    def check_one_line_each_second(self, backend=POOL):
        stamps = [line["Timestamp"] for line in self.lines(backend)]
        check(stamps == list(range(stamps[0] // 1000 * 1000, stamps[-1] + 1, 1000)), f"timestamps: {stamps}")
