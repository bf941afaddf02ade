# Sets the number of each service's tasks through Application Auto Scaling.
#
# Terraform must ignore the desired_count of a service that scales, or each apply would undo the scaling. But
# ignore_changes covers all instances of a resource, so it also affects services of a fixed size. (With two resources,
# turning on a service's scaling would replace the service.) Fixed sizes are therefore set here too. A service without
# the `scaling` option gets a scalable target whose minimum and maximum both equal its `count` option.

locals {
  scaling = { for name, service in local.services : name => service.scaling if service.scaling != null }
  capacity = {
    for name, service in local.services :
    name => { min = try(service.scaling.min, service.count), max = try(service.scaling.max, service.count) }
  }

  publishes_metrics = var.cloudwatch_metrics || length(local.scaling) > 0
  # The default namespace is unique to this environment, because var.name also names the ECS cluster, and a cluster's
  # name is unique in its account and region.
  metrics_namespace   = lookup(var.haproxy_environment, "SHOAL_METRICS_CLOUDWATCH_NAMESPACE", "shoal/${var.name}")
  metrics_environment = local.publishes_metrics ? { SHOAL_METRICS_CLOUDWATCH_NAMESPACE = local.metrics_namespace } : {}
}

resource "aws_appautoscaling_target" "worker" {
  for_each           = toset(keys(local.services))
  service_namespace  = "ecs"
  scalable_dimension = "ecs:service:DesiredCount"
  resource_id        = "service/${aws_ecs_cluster.shoal.name}/${aws_ecs_service.worker[each.key].name}"
  min_capacity       = local.capacity[each.key].min
  max_capacity       = local.capacity[each.key].max
}

resource "aws_appautoscaling_policy" "requests" {
  for_each           = local.scaling
  name               = "${var.name}-${each.key}-requests"
  policy_type        = "TargetTrackingScaling"
  service_namespace  = aws_appautoscaling_target.worker[each.key].service_namespace
  scalable_dimension = aws_appautoscaling_target.worker[each.key].scalable_dimension
  resource_id        = aws_appautoscaling_target.worker[each.key].resource_id

  # The cooldowns add tasks quickly and remove them slowly, so that capacity survives a short dip in traffic.
  target_tracking_scaling_policy_configuration {
    target_value       = each.value.requests_per_task
    scale_out_cooldown = 60
    scale_in_cooldown  = 300

    # Each HAProxy reports its own request count divided by the number of the backend's tasks. The sum over all
    # HAProxies is therefore the number of requests that one task gets in a minute.
    customized_metric_specification {
      namespace   = local.metrics_namespace
      metric_name = "RequestCountPerTask"
      statistic   = "Sum"

      dimensions {
        name  = "Backend"
        value = local.backends[each.key]
      }
    }
  }

  lifecycle {
    precondition {
      condition     = each.value.min >= 1 && each.value.max >= each.value.min && each.value.requests_per_task > 0
      error_message = "The scaling of ${each.key} needs 1 <= min <= max, and requests_per_task above 0."
    }
    precondition {
      condition     = local.metrics_namespace != ""
      error_message = "The scaling of ${each.key} needs metrics; remove the empty namespace from haproxy_environment."
    }
  }
}
