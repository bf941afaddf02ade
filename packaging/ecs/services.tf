# Works out each service's health check and HAProxy backend, for use in tasks.tf. The inputs are the service's options
# and its task file, which is a JSON template of an ECS task definition.

locals {
  # This is the container that runs shoal in each service's task file. Template variables are not filled in here, and
  # appear as @NAME@.
  shoal_containers = {
    for name in keys(local.services) : name => local.outlines[name].containerDefinitions[local.shoal_index[name]]
  }
  # This is shoal's command line up to " -- ", where the server's command begins.
  shoal_flags = {
    for name, container in local.shoal_containers :
    name => split(" -- ", " ${join(" ", concat(try(container.entryPoint, []), try(container.command, [])))} ")[0]
  }
  # file_variables holds the environment variables that the task file gives to shoal's container. shoal_variables adds
  # the service's `environment` option, which takes precedence.
  file_variables = {
    for name, container in local.shoal_containers :
    name => { for entry in try(container.environment, []) : entry.name => entry.value }
  }
  shoal_variables = {
    for name, service in local.services : name => merge(local.file_variables[name], service.environment)
  }
  # This is true for a service whose health check or backend may be set where Terraform cannot read it: in a
  # configuration file, in an environment file, or inside shoal's task.service setting.
  has_own_settings = {
    for name, variables in local.shoal_variables : name => anytrue([
      can(regex(" (-c|--config|--service|--task-service)[ =]", local.shoal_flags[name])),
      can(variables.SHOAL_TASK_SERVICE), can(variables.SHOAL_SERVICE),
      can(local.shoal_containers[name].environmentFiles[0])
    ])
  }

  # ---- the health check

  check_variable = "^SHOAL_(WORKER_)?(READY|HEALTH)(_COMMAND)?$"
  has_check_flag = {
    for name, flags in local.shoal_flags : name => can(regex(" --(worker-)?(ready|health)(-command)?[ =]", flags))
  }
  has_own_check = {
    for name, variables in local.shoal_variables :
    name => local.has_check_flag[name] || local.has_own_settings[name] || anytrue([
      for key, value in merge(variables, local.services[name].secrets) :
      can(regex(local.check_variable, key)) && !strcontains(value, "@health_path@")
    ])
  }
  speaks_h2 = {
    for name, variables in local.shoal_variables : name => anytrue([
      try(variables.SHOAL_TASK_PROTOCOL, variables.SHOAL_PROTOCOL, "") == "h2",
      can(regex("protocol[ =]h2 ", local.shoal_flags[name]))
    ])
  }
  binds_own_port = {
    for name, variables in local.shoal_variables : name => anytrue([
      can(regex(" --((task-)?attach[ =]|worker-socket[ =]reserve)", local.shoal_flags[name])),
      can(variables.SHOAL_TASK_ATTACH), can(variables.SHOAL_ATTACH),
      startswith(try(variables.SHOAL_WORKER_SOCKET, ""), "reserve")
    ])
  }
  checks = {
    for name, service in local.services : name => service.health_check != null ? service.health_check : {
      protocol = local.has_own_check[name] ? "own" : local.speaks_h2[name] ? "tcp" : "http"
      path     = "/"
      codes    = try(local.shoal_variables[name].SHOAL_WORKER_HEALTH_STATUS, "200-499")
    }
  }

  # The same HTTP request serves as the readiness check and as the health check. Without a readiness check, a version
  # that responds with 500 would enter rotation and count as healthy until the health check had failed three times.
  check_settings = {
    for name, check in local.checks : name => lookup({
      http = tomap({
        READY           = "http:${check.path}"
        READY_STATUS    = check.codes
        HEALTH          = "http:${check.path}"
        HEALTH_STATUS   = check.codes
        HEALTH_INTERVAL = try(local.shoal_variables[name].SHOAL_WORKER_HEALTH_INTERVAL, "5s")
        HEALTH_TIMEOUT  = try(local.shoal_variables[name].SHOAL_WORKER_HEALTH_TIMEOUT, "5s")
      })
      # If shoal owns the listening socket and passes it to the server, connections succeed even when the server is
      # dead. In that case the "queue" check is used, which watches whether the server accepts waiting connections.
      tcp = tomap({ HEALTH = local.binds_own_port[name] ? "tcp" : "queue", HEALTH_INTERVAL = "5s" })
    }, check.protocol, tomap({}))
  }
  # These variables override those in the task file, and a null value removes a variable. A service that defines its own
  # check gets only removals. They drop the task file's default checks, which are recognized by @health_path@.
  check_environment = {
    for name, settings in local.check_settings : name => {
      for key in ["READY", "READY_STATUS", "HEALTH", "HEALTH_STATUS", "HEALTH_INTERVAL", "HEALTH_TIMEOUT"] :
      "SHOAL_WORKER_${key}" => lookup(settings, key, null)
      if !contains(keys(local.services[name].secrets), "SHOAL_WORKER_${key}") && (
        local.checks[name].protocol != "own" ||
        strcontains(lookup(local.file_variables[name], "SHOAL_WORKER_${split("_", key)[0]}", ""), "@health_path@")
      )
    }
  }
  # This lists an error message for each mistake in a service's health_check option.
  check_faults = {
    for name, check in local.checks : name => [
      for message, is_right in {
        "health_check.protocol is \"${check.protocol}\"; write http, tcp or off." = (
          contains(["http", "tcp", "off"], check.protocol)
        )
        "health_check.path is \"${check.path}\"; write a path such as /healthz." = (
          can(regex("^/([^/ #][^ #]*)?$", check.path))
        )
        "health_check.codes is \"${check.codes}\"; write statuses such as 200-299,401." = (
          can(regex("^([1-5](xx|\\d\\d(-[1-5]\\d\\d)?)(, ?|$))+$", check.codes))
        )
        "--ready or --health in its task file would override health_check; remove one." = !local.has_check_flag[name]
        "Its environment would override health_check; remove one." = (
          !anytrue([for key in keys(local.services[name].environment) : can(regex(local.check_variable, key))])
        )
      } : message if !is_right && local.services[name].health_check != null
    ]
  }

  # ---- the backend

  # A service's entry is empty if neither shoal's flags nor its variables name a backend.
  named_backends = {
    for name, variables in local.shoal_variables : name => replace(try(
      regex(" --(?:task-)?backend[ =](\\S+)", local.shoal_flags[name])[0],
      variables.SHOAL_TASK_BACKEND, variables.SHOAL_BACKEND, ""
    ), "@pool@", coalesce(local.services[name].pool, name))
  }
  backends = {
    for name, backend in local.named_backends :
    name => coalesce(backend, local.has_own_settings[name] ? coalesce(local.services[name].pool, name) : var.pool)
  }
  routes = {
    for name, variables in local.shoal_variables : name => replace(try(variables.SHOAL_TASK_ROUTE, ""), "@route@", "")
  }
  # chose_backend is true for a service whose own options name its backend. Two services may share a backend only if
  # that is true for at least one of them, and both have the same routes. mixed_with lists, for each service, the other
  # services that share its backend in breach of this rule.
  chose_backend = {
    for name, backend in local.backends :
    name => try(var.services[name].pool, null) == backend || can(local.services[name].environment.SHOAL_TASK_BACKEND)
  }
  mixed_with = {
    for name, backend in local.backends : name => [
      for other, its in local.backends : other if other != name && its == backend && (
        local.routes[other] != local.routes[name] || !(local.chose_backend[name] || local.chose_backend[other])
      )
    ]
  }
}
