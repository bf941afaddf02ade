variable "name" {
  type        = string
  default     = "shoal"
  description = "Name of the cluster, and prefix of all other names; at most 20 characters."
}

variable "vpc_id" {
  type        = string
  description = "The VPC, with DNS support and DNS host names on."
}

variable "task_subnets" {
  type        = list(string)
  description = "Subnets of the tasks, in two availability zones at least; with a route to the image registry."
}

variable "lb_subnets" {
  type        = list(string)
  description = "Subnets of the load balancer: public ones unless it is internal."
}

variable "lb_elastic_ips" {
  type        = list(string)
  default     = []
  description = "Allocation IDs of Elastic IPs, one for each of lb_subnets. A change needs -replace=aws_lb.shoal."

  validation {
    condition     = alltrue([for id in var.lb_elastic_ips : startswith(id, "eipalloc-")])
    error_message = "lb_elastic_ips has a value that is not an allocation ID; write eipalloc-..., not the address."
  }
}

variable "preserve_client_ip" {
  type        = bool
  default     = true
  description = "Whether HAProxy sees the clients' addresses. With false, it sees only the load balancer's."
}

variable "assign_public_ip" {
  type        = bool
  default     = false
  description = "True in public subnets without a NAT gateway, where images cannot be pulled otherwise."
}

variable "gossip_key_arn" {
  type        = string
  description = "ARN of the secret that holds the key of `shoal keygen`, as plain text. Use another key for each environment."
}

variable "trust_secret_arn" {
  type        = string
  default     = ""
  description = "ARN of the secret from which tokens are made, from `shoal keygen`; empty: the cluster has no tokens."
}

variable "operator_token_arn" {
  type        = string
  default     = ""
  description = "ARN of the secret with an operator's token, for command-task.json; empty: the role may not read any."
}

variable "revoked_tokens" {
  type        = list(string)
  default     = []
  description = "Ids of the tokens that HAProxy's tasks refuse, as `shoal token list` shows them."

  validation {
    condition     = alltrue([for id in var.revoked_tokens : can(regex("^[0-9a-f]{12}$", id))])
    error_message = "revoked_tokens has a value that is not the id of a token; write its 12 hex digits."
  }
}

variable "changed_key_arn" {
  type        = string
  default     = ""
  description = "ARN of the second secret, by which keys-task.json changes the key; empty: the role may not read any."
}

variable "haproxy_image" {
  type        = string
  description = "The image with HAProxy and shoal, your haproxy.cfg in it (docs/ecs.md)."
}

variable "haproxy_task_file" {
  type        = string
  default     = "haproxy-task.json"
  description = "Or haproxy-task-two-containers.json, which needs shoal_image."
}

variable "haproxy_environment" {
  type        = map(string)
  default     = {}
  description = "Additional settings of the sidecar, such as SHOAL_HAPROXY_PREFER = \"zone\"."
}

variable "haproxy_check" {
  type        = string
  default     = "http"
  description = "The load balancer's check: \"http\" asks the sidecar's /joinedz; \"tcp\" is for tasks that lack it."

  validation {
    condition     = contains(["http", "tcp"], var.haproxy_check)
    error_message = "haproxy_check is \"${var.haproxy_check}\"; write \"http\" or \"tcp\"."
  }
}

variable "shoal_image" {
  type        = string
  default     = ""
  description = "The image with shoal alone, for task files in which it has a container of its own."
}

variable "services" {
  type = map(object({
    image         = string
    token_arn     = optional(string, "")       # The secret with its own token, if HAProxy requires tokens.
    command       = optional(list(string), []) # The server's program and its arguments.
    task_file     = optional(string, "worker-task.json")
    pool          = optional(string)          # HAProxy's backend; by default the service's name.
    environment   = optional(map(string), {}) # SHOAL_... goes to shoal's container, the rest to the server's.
    secrets       = optional(map(string), {}) # Likewise; the values are ARNs.
    task_role_arn = optional(string)
    count         = optional(number, 2)
    on_demand     = optional(number, 1) # So many tasks never run on Fargate Spot.
    spot_weight   = optional(number, 0) # Above 0, all other tasks run on Fargate Spot.

    # See docs/reference/ecs.md.
    # For more CPU or memory, name a task file of your own.
    health_check = optional(object({
      protocol = optional(string, "http")
      path     = optional(string, "/")
      codes    = optional(string, "200-499")
    }))
    scaling = optional(object({ min = number, max = number, requests_per_task = number }))
  }))
  default     = {}
  description = "ECS services of workers, by name; beside the one of worker_image and worker_command, or instead of it."

  validation {
    condition     = !contains(keys(var.services), "haproxy")
    error_message = "services has the name \"haproxy\", which is HAProxy's own service; choose another."
  }

  validation {
    condition = alltrue([
      for arn in flatten([for one in var.services : concat(compact([one.token_arn]), values(one.secrets))]) :
      can(regex("^arn:[^:]+:(secretsmanager|ssm):[^:]*:[^:]*:[^:]", arn))
    ])
    error_message = "A service's token_arn or secret is not the ARN of a secret or an SSM parameter; write the full ARN."
  }
}

variable "worker_image" {
  type        = string
  default     = ""
  description = "The image of the service \"worker\", with shoal at /usr/bin/shoal."
}

variable "worker_token_arn" {
  type        = string
  default     = ""
  description = "ARN of the secret with its token, from `shoal token --backend`, if HAProxy requires tokens."

  validation {
    condition     = can(regex("^$|^arn:[^:]+:(secretsmanager|ssm):[^:]*:[^:]*:[^:]", var.worker_token_arn))
    error_message = "worker_token_arn is not the ARN of a secret or an SSM parameter; write the full ARN."
  }
}

variable "worker_command" {
  type        = list(string)
  default     = []
  description = "Its program and arguments, as after `shoal task --`."
}

variable "worker_health_check" {
  type = object({
    protocol = optional(string, "http") # "tcp" for a server that does not speak HTTP/1, or "off".
    path     = optional(string, "/")
    codes    = optional(string, "200-499") # Statuses that pass, such as "200" or "200-299,401".
  })
  default     = null
  description = "Its health check. Null gives the defaults above, unless the task file or environment has a check."
}

variable "worker_scaling" {
  type = object({
    min               = number
    max               = number
    requests_per_task = number # The target, in requests a minute.
  })
  default     = null
  description = "Scales it on requests per task. Null keeps it at worker_count."
}

variable "cloudwatch_metrics" {
  type        = bool
  default     = false
  description = "Publishes five billed metrics for each backend, in the namespace shoal/NAME. Scaling turns this on."
}

variable "pool" {
  type        = string
  default     = "shoal"
  description = "HAProxy's backend that the service \"worker\" joins."
}

variable "namespace" {
  type        = string
  default     = "shoal.internal"
  description = "Private DNS namespace; the HAProxy tasks are haproxy.NAMESPACE in it."
}

variable "haproxy_count" {
  type        = number
  default     = 2
  description = "HAProxy tasks; with one, its replacement is alone for the time of its start."
}

variable "worker_count" {
  type        = number
  default     = 2
  description = "Number of workers."
}

variable "worker_on_demand" {
  type        = number
  default     = 1
  description = "Number of workers that never run on Fargate Spot."
}

variable "worker_spot_weight" {
  type        = number
  default     = 0
  description = "Above 0: all other workers run on Fargate Spot."
}

variable "worker_ports" {
  type        = object({ from = number, to = number })
  default     = { from = 8080, to = 8080 }
  description = "The ports of all services: 8080 in the task files; 32768 to 60999 for port 0."
}

variable "cpu_architecture" {
  type        = string
  default     = null
  description = "X86_64 or ARM64, for which all images must be; by default what each task file says."
}

variable "internal" {
  type        = bool
  default     = false
  description = "Whether the load balancer is internal."
}

variable "client_cidrs" {
  type        = list(string)
  default     = ["0.0.0.0/0"]
  description = "Networks that may send requests."
}

variable "listen_port" {
  type        = number
  default     = 80
  description = "Port of the load balancer."
}

variable "deregistration_delay" {
  type        = number
  default     = 150
  description = "Seconds between deregistering a HAProxy task and stopping it. The load balancer needs about 120."
}

variable "log_days" {
  type        = number
  default     = 14
  description = "Days that logs are kept."
}
