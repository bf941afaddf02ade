output "address" {
  value       = aws_lb.shoal.dns_name
  description = "Where clients send their requests."
}

output "seed" {
  value       = local.seed
  description = "SHOAL_GOSSIP_JOIN for additional tasks."
}

output "cluster" {
  value       = aws_ecs_cluster.shoal.name
  description = "The ECS cluster."
}

output "worker_security_group" {
  value       = aws_security_group.worker.id
  description = "For additional services of workers: gossip both ways and requests from HAProxy are open for it."
}

output "execution_role_arn" {
  value       = aws_iam_role.execution.arn
  description = "For additional task definitions, such as command-task.json and keys-task.json."
}

output "metrics_namespace" {
  value       = local.publishes_metrics ? local.metrics_namespace : null
  description = "The CloudWatch namespace of the backends' metrics, if they are published."
}

output "log_group" {
  value       = aws_cloudwatch_log_group.shoal.name
  description = "The log group of all tasks."
}
