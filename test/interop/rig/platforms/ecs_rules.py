"""The rules for a task definition that AWS has only in its documents. Names, types and enumerations are left to
botocore's model of the API (ecs_model.py). No AWS is asked.

  [api]     docs.aws.amazon.com/AmazonECS/latest/APIReference/API_RegisterTaskDefinition.html,
            API_ContainerDefinition.html, API_PortMapping.html, API_LinuxParameters.html, API_EphemeralStorage.html
  [health]  docs.aws.amazon.com/AmazonECS/latest/APIReference/API_HealthCheck.html
  [stop]    API_ContainerDefinition.html, stopTimeout
  [size]    docs.aws.amazon.com/AmazonECS/latest/developerguide/task-cpu-memory-error.html
  [fargate] docs.aws.amazon.com/AmazonECS/latest/developerguide/fargate-tasks-services.html
  [logs]    docs.aws.amazon.com/AmazonECS/latest/developerguide/specify-log-config.html
"""

RANGES = {  # [api], [health]; by the field's name, wherever it stands.
    "interval": (5, 300), "timeout": (2, 60), "retries": (1, 10), "startPeriod": (0, 300),
    "restartAttemptPeriod": (60, 1800), "containerPort": (1, 65535), "hostPort": (0, 65535),
    "transitEncryptionPort": (0, 65535), "swappiness": (0, 100), "sizeInGiB": (21, 200), "memory": (6, 2**31),
    "memoryReservation": (6, 2**31), "startTimeout": (2, 2**31), "stopTimeout": (0, 2**31)}
FARGATE_SIZES = {  # [size] CPU units: MiB.
    256: (512, 1024, 2048), 512: range(1024, 4097, 1024), 1024: range(2048, 8193, 1024),
    2048: range(4096, 16385, 1024), 4096: range(8192, 30721, 1024), 8192: range(16384, 61441, 4096),
    16384: range(32768, 122881, 8192)}
FARGATE_STOP_MAX = 120  # [stop]
RESERVED_PORTS = {22, 2375, 2376, 51678, 51679, 51680}  # [api] PortMapping.hostPort
FIRST_EPHEMERAL_PORT = 32768
AWSLOGS_OPTIONS = {  # [logs]
    "awslogs-group", "awslogs-region", "awslogs-stream-prefix", "awslogs-create-group", "awslogs-datetime-format",
    "awslogs-multiline-pattern", "mode", "max-buffer-size"}


def of_ranges(value, name=""):
    if isinstance(value, dict):
        return [found for key, entry in value.items() for found in of_ranges(entry, key)]
    if isinstance(value, list):
        return [found for entry in value for found in of_ranges(entry, name)]
    if name not in RANGES or isinstance(value, str):  # The task's own memory is a string.
        return []
    low, high = RANGES[name]
    return [] if low <= value <= high and value is not True else [f"{name}: {value} is not within {low} and {high}"]


def of_fargate(task):
    found = []
    cpu, memory = task.get("cpu", ""), task.get("memory", "")
    if not cpu.isdigit() or not memory.isdigit() or int(memory) not in FARGATE_SIZES.get(int(cpu), ()):
        found.append(f"cpu {cpu!r} with memory {memory!r}: no size of Fargate")
    if task.get("networkMode") != "awsvpc":
        found.append("networkMode: Fargate has awsvpc alone")
    found += [f"{name}: not on Fargate" for name in ("placementConstraints", "ipcMode") if name in task]
    for volume in task.get("volumes", []):
        if "dockerVolumeConfiguration" in volume or "sourcePath" in volume.get("host", {}):
            found.append(f"volume {volume.get('name')}: not on Fargate")
    for one in task["containerDefinitions"]:
        if one.get("stopTimeout", 0) > FARGATE_STOP_MAX:
            found.append(f"{one['name']}.stopTimeout: {one['stopTimeout']} s is more than Fargate's {FARGATE_STOP_MAX}")
        found += [f"{one['name']}.{name}: not on Fargate" for name in ("privileged", "dockerSecurityOptions", "links")
                  if one.get(name)]
        linux = one.get("linuxParameters", {})
        found += [f"{one['name']}.linuxParameters.{name}: not on Fargate"
                  for name in ("devices", "sharedMemorySize", "tmpfs", "maxSwap", "swappiness") if name in linux]
        if set(linux.get("capabilities", {}).get("add", [])) - {"SYS_PTRACE"}:
            found.append(f"{one['name']}.linuxParameters.capabilities.add: Fargate adds SYS_PTRACE alone")
        found += [f"{one['name']}.ulimits: {limit['name']} cannot be set on Fargate"
                  for limit in one.get("ulimits", []) if limit["name"] != "nofile"]
    return found


def of_ports(mode, one):
    found, seen = [], set()
    for port in one.get("portMappings", []):
        inner, outer = port.get("containerPort"), port.get("hostPort")
        # [api] PortMapping, whatever the protocol; github.com/aws/amazon-ecs-agent/issues/3428.
        if inner in seen:
            found.append(f"{one['name']}.portMappings: {inner} twice")
        if mode != "bridge" and outer not in (None, inner):
            found.append(f"{one['name']}.portMappings: with {mode} hostPort {outer} cannot differ from {inner}")
        if mode == "bridge" and outer and (outer in RESERVED_PORTS or outer >= FIRST_EPHEMERAL_PORT):
            found.append(f"{one['name']}.portMappings: hostPort {outer} is reserved")
        seen.add(inner)
    return found


def of_containers(task):
    found, mode = [], task.get("networkMode", "bridge")
    names = [one["name"] for one in task["containerDefinitions"]]
    volumes = {volume.get("name") for volume in task.get("volumes", [])}
    if len(set(names)) != len(names):
        found.append("containerDefinitions: two have one name")
    essential = [one["name"] for one in task["containerDefinitions"] if one.get("essential", True)]
    if not essential:
        found.append("containerDefinitions: none is essential")
    for one in task["containerDefinitions"]:
        name = one["name"]
        found += of_ports(mode, one)
        found += [f"{name}.mountPoints: no volume {mount.get('sourceVolume')}" for mount in one.get("mountPoints", [])
                  if mount.get("sourceVolume") not in volumes]
        found += [f"{name}.dependsOn: no container {other['containerName']}" for other in one.get("dependsOn", [])
                  if other["containerName"] not in set(names) - {name}]
        found += [f"{name}.dependsOn: {other['containerName']} is essential, so it may not end"
                  for other in one.get("dependsOn", []) if other["condition"] in ("COMPLETE", "SUCCESS") and
                  other["containerName"] in essential]
        if one.get("healthCheck", {"command": ["CMD"]})["command"][:1] not in (["CMD"], ["CMD-SHELL"]):
            found.append(f"{name}.healthCheck.command: begins with neither CMD nor CMD-SHELL")
        if "memory" not in task and "memory" not in one and "memoryReservation" not in one:
            found.append(f"{name}.memory: neither the task nor the container says how much")
        if mode == "awsvpc":
            found += [f"{name}.{field}: not with awsvpc"
                      for field in ("links", "hostname", "dnsServers", "dnsSearchDomains", "extraHosts")
                      if one.get(field)]
        logs = one.get("logConfiguration", {})
        if logs.get("logDriver") == "awslogs":
            options = logs.get("options", {})
            found += [f"{name}.logConfiguration: no option {option} of awslogs"
                      for option in sorted(set(options) - AWSLOGS_OPTIONS)]
            found += [f"{name}.logConfiguration: awslogs-{option} is missing"
                      for option in ("group", "region", "stream-prefix") if f"awslogs-{option}" not in options]
            if "max-buffer-size" in options and options.get("mode") != "non-blocking":
                found.append(f"{name}.logConfiguration: max-buffer-size needs mode non-blocking")
        if (one.get("secrets") or logs.get("logDriver") == "awslogs") and "executionRoleArn" not in task:
            found.append(f"{name}: secrets and awslogs need an executionRoleArn")
        twice = [v["name"] for v in one.get("environment", [])] + [v["name"] for v in one.get("secrets", [])]
        found += [f"{name}: the variable {v} twice" for v in sorted({v for v in twice if twice.count(v) > 1})]
    return found


def problems(task):
    """What these rules forbid, a sentence each."""
    found = of_ranges(task) + [f"a container's {name}: missing" for one in task["containerDefinitions"]
                               for name in ("name", "image") if name not in one]
    if found:
        return found
    if "FARGATE" in task.get("requiresCompatibilities", []):
        found += of_fargate(task)
    return found + of_containers(task)
