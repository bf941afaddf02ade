# Registers the ECS task definitions of HAProxy and of each service, from their JSON task files. A field that this file
# cannot pass on to ECS is reported as an error during the plan. A task file's `family` is ignored. The family is always
# var.name, a hyphen and the service's name.
#
# JSON has no comments, so the reasons behind the task files stand here:
# - In worker-task-attached.json, `dependsOn` makes ECS stop shoal before the server. `ignoredExitCodes` lets the task
#   end if the server never becomes ready, where ECS would otherwise restart shoal beside it.
# - In worker-task-volume.json, the init container runs as root, because a Fargate volume belongs to root.
# - A worker's ready timeout is shorter than its health check's startPeriod. While a shared database is down, the
#   replacements therefore exit before ECS finds them unhealthy, and ECS keeps the old tasks.

locals {
  services = merge({
    for name in length(var.worker_command) > 0 ? ["worker"] : [] : name => {
      image         = var.worker_image
      token_arn     = var.worker_token_arn
      command       = var.worker_command
      task_file     = "worker-task.json"
      pool          = var.pool
      environment   = {}
      secrets       = {}
      task_role_arn = null
      count         = var.worker_count
      on_demand     = var.worker_on_demand
      spot_weight   = var.worker_spot_weight
      health_check  = var.worker_health_check
      scaling       = var.worker_scaling
    }
  }, var.services)
  tasks = merge(local.services, {
    haproxy = {
      image         = var.worker_image
      token_arn     = ""
      command       = []
      task_file     = var.haproxy_task_file
      pool          = var.pool
      environment   = merge(local.metrics_environment, var.haproxy_environment)
      secrets       = {}
      task_role_arn = null
    }
  })

  paths = {
    for name, task in local.tasks :
    name => startswith(task.task_file, "/") ? task.task_file : "${path.module}/${task.task_file}"
  }
  values = {
    for name, task in local.tasks : name => {
      region             = data.aws_region.here.region
      execution_role_arn = aws_iam_role.execution.arn
      gossip_key_arn     = var.gossip_key_arn
      trust_secret_arn   = name == "haproxy" ? var.trust_secret_arn : ""
      token_arn          = task.token_arn
      revoked_tokens     = join(",", var.revoked_tokens)
      log_group          = aws_cloudwatch_log_group.shoal.name
      seed               = local.seed
      pool               = coalesce(task.pool, name)
      # This sets the sidecar's backend for tasks that name none. If worker_command is empty and var.pool has its
      # default value, haproxy.cfg need not have that backend. The setting is then empty, so that the sidecar does not
      # report the backend missing.
      default_pool      = length(var.worker_command) > 0 || var.pool != "shoal" ? var.pool : ""
      route             = ""
      health_path       = try(task.health_check.path, "/")
      metrics_namespace = ""
      haproxy_image     = var.haproxy_image
      shoal_image       = var.shoal_image
      worker_image      = task.image
      worker_program    = try(task.command[0], "")
    }
  }
  files = { for name, path in local.paths : name => jsondecode(templatefile(path, local.values[name])) }
  # `outlines` holds the task files with the text @NAME@ in place of each template variable, so that they can be
  # validated during the plan. `files` is unknown during the first plan because it contains the execution role's ARN, so
  # a validation of `files` would only run after half of the resources had been created.
  outlines = {
    for name, path in local.paths :
    name => jsondecode(templatefile(path, { for key in keys(local.values[name]) : key => "@${key}@" }))
  }

  # The first container runs the server. shoal runs in the container named "shoal", or in the first container if none
  # has that name.
  shoal_index = { for name, file in local.outlines : name => try(index(file.containerDefinitions[*].name, "shoal"), 0) }
  # Terraform sets these variables even in a task file that lacks them.
  implied = {
    for name, task in local.tasks : name => {
      environment = try(local.check_environment[name], {})
      secrets     = { for arn in compact([task.token_arn]) : "SHOAL_TOKEN" => arn }
    }
  }
  added = {
    for name, task in local.tasks : name => [
      for i, container in local.outlines[name].containerDefinitions : {
        for kind in ["environment", "secrets"] : kind => {
          for key, value in merge(local.implied[name][kind], task[kind]) :
          key => value if i == (startswith(key, "SHOAL_") ? local.shoal_index[name] : 0)
        }
      }
    ]
  }
  uses_tokens = var.trust_secret_arn != ""
  # While HAProxy only reports, it serves tasks with and without tokens, so a cluster can move in either direction.
  reports_only = lookup(var.haproxy_environment, "SHOAL_TRUST_REPORT_ONLY", "") == "true"
  # If a task is given no secret or token, and its file has a placeholder for one, the file loses all its variables for
  # tokens. A file that names its own secret keeps them, so that its tokens are never turned off unnoticed.
  token_variable = "^SHOAL_(TRUST_.*|TOKEN)$"
  drops_tokens = {
    for name, file in local.outlines : name => (
      (name == "haproxy" ? var.trust_secret_arn : local.tasks[name].token_arn) == "" &&
      can(regex("@(trust_secret|token)_arn@", jsonencode(file)))
    )
  }
  # A service's `command` option replaces the command of the first container. If shoal runs in that container, shoal's
  # own arguments (`task ... --`) are kept as a prefix.
  first_words = { for name, file in local.files : name => try(file.containerDefinitions[0].command, []) }
  command_prefix = {
    for name, words in local.first_words :
    name => local.shoal_index[name] > 0 ? [] : concat(slice(words, 0, try(index(words, "--"), length(words))), ["--"])
  }
  sidecar_container = local.outlines.haproxy.containerDefinitions[local.shoal_index.haproxy]
  needs_proxy_memory = !can(local.sidecar_container.memory) && contains(
    concat(try(local.sidecar_container.entryPoint, []), try(local.sidecar_container.command, [])), "proxy"
  )
  containers = {
    for name, task in local.tasks : name => [
      for i, added in local.added[name] : merge(
        local.files[name].containerDefinitions[i],
        {
          for kind, field in { environment = "value", secrets = "valueFrom" } : kind => concat(
            [
              for entry in try(local.files[name].containerDefinitions[i][kind], []) :
              entry if !contains(keys(merge(added.environment, added.secrets)), entry.name) && !(
                local.drops_tokens[name] && can(regex(local.token_variable, entry.name))
              )
            ],
            [for key, value in added[kind] : { name = key, (field) = value } if value != null]
          )
        },
        {
          for key in ["command"] :
          key => concat(local.command_prefix[name], task.command) if i == 0 && length(task.command) > 0
        },
        # `shoal proxy` budgets its memory by its container's limit, because it cannot see the task's.
        {
          for key in ["memory"] : key => tonumber(local.files[name].memory)
          if name == "haproxy" && i == local.shoal_index[name] && local.needs_proxy_memory
        }
      )
    ]
  }

  # A task file may have these fields. The fields of a container are listed too, because the AWS provider would silently
  # drop one that it does not know.
  known_fields = {
    "" = [
      "family", "requiresCompatibilities", "networkMode", "cpu", "memory", "runtimePlatform", "executionRoleArn",
      "taskRoleArn", "volumes", "containerDefinitions", "ephemeralStorage", "pidMode", "enableFaultInjection", "tags"
    ]
    "runtimePlatform."  = ["cpuArchitecture", "operatingSystemFamily"]
    "ephemeralStorage." = ["sizeInGiB"]
    "volumes."          = ["name", "host", "efsVolumeConfiguration"]
    "volumes.host."     = []
    "volumes.efsVolumeConfiguration." = [
      "fileSystemId", "rootDirectory", "transitEncryption", "transitEncryptionPort", "authorizationConfig"
    ]
    "volumes.efsVolumeConfiguration.authorizationConfig." = ["accessPointId", "iam"]
    "containerDefinitions." = [
      "name", "image", "repositoryCredentials", "cpu", "memory", "memoryReservation", "links", "portMappings",
      "essential", "restartPolicy", "entryPoint", "command", "environment", "environmentFiles", "mountPoints",
      "volumesFrom", "linuxParameters", "secrets", "dependsOn", "startTimeout", "stopTimeout", "versionConsistency",
      "hostname", "user", "workingDirectory", "disableNetworking", "privileged", "readonlyRootFilesystem", "dnsServers",
      "dnsSearchDomains", "extraHosts", "dockerSecurityOptions", "interactive", "pseudoTerminal", "dockerLabels",
      "ulimits", "logConfiguration", "healthCheck", "systemControls", "resourceRequirements", "firelensConfiguration",
      "credentialSpecs"
    ]
  }
  volumes = { for name, file in local.outlines : name => try(file.volumes, []) }
  unknown_fields = {
    for name, file in local.outlines : name => distinct(flatten([
      for prefix, objects in {
        ""                                = [file]
        "runtimePlatform."                = [try(file.runtimePlatform, {})]
        "ephemeralStorage."               = [try(file.ephemeralStorage, {})]
        "containerDefinitions."           = file.containerDefinitions
        "volumes."                        = local.volumes[name]
        "volumes.host."                   = [for one in local.volumes[name] : try(one.host, {})]
        "volumes.efsVolumeConfiguration." = [for one in local.volumes[name] : try(one.efsVolumeConfiguration, {})]
        "volumes.efsVolumeConfiguration.authorizationConfig." = [
          for one in local.volumes[name] : try(one.efsVolumeConfiguration.authorizationConfig, {})
        ]
      } : [for one in objects : formatlist("${prefix}%s", setsubtract(keys(one), local.known_fields[prefix]))]
    ]))
  }
}

resource "aws_ecs_task_definition" "task" {
  for_each                 = toset(keys(local.tasks))
  family                   = "${var.name}-${each.key}"
  requires_compatibilities = local.files[each.key].requiresCompatibilities
  network_mode             = local.files[each.key].networkMode
  cpu                      = local.files[each.key].cpu
  memory                   = local.files[each.key].memory
  execution_role_arn       = local.files[each.key].executionRoleArn
  pid_mode                 = try(local.files[each.key].pidMode, null)
  enable_fault_injection   = try(local.files[each.key].enableFaultInjection, null)
  container_definitions    = jsonencode(local.containers[each.key])
  task_role_arn = try(
    coalesce(local.tasks[each.key].task_role_arn), local.files[each.key].taskRoleArn, null
  )
  tags = can(local.outlines[each.key].tags) ? { for tag in local.files[each.key].tags : tag.key => tag.value } : null

  runtime_platform {
    cpu_architecture = try(
      coalesce(var.cpu_architecture), local.outlines[each.key].runtimePlatform.cpuArchitecture, "X86_64"
    )
    operating_system_family = try(local.outlines[each.key].runtimePlatform.operatingSystemFamily, "LINUX")
  }

  dynamic "ephemeral_storage" {
    for_each = try([local.outlines[each.key].ephemeralStorage], [])
    content {
      size_in_gib = ephemeral_storage.value.sizeInGiB
    }
  }

  dynamic "volume" {
    for_each = try(local.files[each.key].volumes, [])
    content {
      name = volume.value.name

      dynamic "efs_volume_configuration" {
        for_each = try([volume.value.efsVolumeConfiguration], [])
        iterator = efs
        content {
          file_system_id          = efs.value.fileSystemId
          root_directory          = try(efs.value.rootDirectory, null)
          transit_encryption      = try(efs.value.transitEncryption, null)
          transit_encryption_port = try(efs.value.transitEncryptionPort, null)

          dynamic "authorization_config" {
            for_each = try([efs.value.authorizationConfig], [])
            content {
              access_point_id = try(authorization_config.value.accessPointId, null)
              iam             = try(authorization_config.value.iam, null)
            }
          }
        }
      }
    }
  }

  lifecycle {
    precondition {
      condition = length(local.unknown_fields[each.key]) == 0
      error_message = format(
        "%s has fields that tasks.tf does not pass on: %s. Correct or remove them, or add them to tasks.tf.",
        local.tasks[each.key].task_file, join(", ", local.unknown_fields[each.key])
      )
    }
    precondition {
      condition     = try(contains(local.outlines[each.key].requiresCompatibilities, "FARGATE"), false)
      error_message = "${local.tasks[each.key].task_file} is not for Fargate. Register it without this Terraform."
    }
    precondition {
      condition = length(local.tasks[each.key].command) > 0 || !strcontains(
        jsonencode(local.outlines[each.key]), "@worker_program@"
      )
      error_message = "${local.tasks[each.key].task_file} starts the server: set services.${each.key}.command."
    }
    precondition {
      condition     = var.shoal_image != "" || !strcontains(jsonencode(local.outlines[each.key]), "@shoal_image@")
      error_message = "${local.tasks[each.key].task_file} has a container for shoal: set shoal_image."
    }
    precondition {
      condition = each.key != "haproxy" || var.haproxy_check == "tcp" || strcontains(
        jsonencode([local.outlines[each.key], var.haproxy_environment]), ":${local.check_port}\""
      )
      error_message = format(
        "The load balancer would check a closed port: set SHOAL_HTTP_BIND=0.0.0.0:%d in %s, or haproxy_check = %q.",
        local.check_port, var.haproxy_task_file, "tcp"
      )
    }
    precondition {
      condition     = each.key != "haproxy" || (var.worker_image != "") == (length(var.worker_command) > 0)
      error_message = "Only one of worker_image and worker_command is set. Set both, or neither and use services."
    }
    precondition {
      condition = each.key == "haproxy" || !local.uses_tokens || local.reports_only || (
        local.tasks[each.key].token_arn != ""
      )
      error_message = format(
        "The service %s has no token, but HAProxy requires one: set %s (docs/reference/ecs.md).", each.key,
        contains(keys(var.services), each.key) ? "services.${each.key}.token_arn" : "worker_token_arn"
      )
    }
    precondition {
      condition     = local.uses_tokens || local.tasks[each.key].token_arn == ""
      error_message = "The service ${each.key} has a token, which HAProxy could not check: set trust_secret_arn."
    }
    precondition {
      condition     = each.key != "haproxy" || !local.reports_only || !local.drops_tokens[each.key]
      error_message = "SHOAL_TRUST_REPORT_ONLY needs trust_secret_arn. Remove it from haproxy_environment."
    }
    precondition {
      condition = each.key != "haproxy" || !local.uses_tokens || strcontains(
        jsonencode(local.outlines[each.key]), "@trust_secret_arn@"
      )
      error_message = format(
        "%s does not use trust_secret_arn, so HAProxy would serve no task with a token. %s", var.haproxy_task_file,
        "Copy the variables and the secret that begin with SHOAL_TRUST_ from the shipped file."
      )
    }
    precondition {
      condition     = length(try(local.check_faults[each.key], [])) == 0
      error_message = "The service ${each.key}: ${join(" ", try(local.check_faults[each.key], []))}"
    }
    precondition {
      condition = length(try(local.mixed_with[each.key], [])) == 0
      error_message = format(
        "The service %s would get requests for %s, because both join the backend %s. %s", each.key,
        join(", ", try(local.mixed_with[each.key], [])), try(local.backends[each.key], ""),
        "Give each its own pool, and SHOAL_TASK_BACKEND=$${pool} in its task file. To share one, name it in pool."
      )
    }
    precondition {
      condition     = each.key != "worker" || length(var.worker_command) == 0 || !contains(keys(var.services), "worker")
      error_message = "services.worker and worker_command both define the service \"worker\". Remove one."
    }
  }
}

moved {
  from = aws_ecs_task_definition.haproxy
  to   = aws_ecs_task_definition.task["haproxy"]
}

moved {
  from = aws_ecs_task_definition.worker
  to   = aws_ecs_task_definition.task["worker"]
}
