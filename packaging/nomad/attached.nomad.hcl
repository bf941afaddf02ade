# Runs a server and shoal as two separate Nomad tasks. The hosts need `shoal` on their PATH, and HAProxy and its sidecar
# must already be running.
#   nomad var put nomad/jobs gossip_key=THE-SIDECARS-KEY     # Use a different key in each environment.
#   nomad job run -var join=haproxy.internal packaging/nomad/attached.nomad.hcl

variable "join" {
  type        = string
  description = "The hosts with HAProxy: names or addresses, with commas between them."
}

# `shoal share` and `shoal rollout` use this tag to give each release a percentage of the requests.
variable "version" {
  type        = string
  default     = "v1"
  description = "The tasks' tag for shares and canary releases. Use it to select your program or image, too."
}

job "app" {
  update {
    max_parallel     = 1
    min_healthy_time = "2s"
    auto_revert      = true
  }

  group "app" {
    count = 3

    # Nomad picks these ports from 20000 to 32000. Open that range for UDP and TCP between all hosts that run shoal.
    network {
      port "http" {}
      port "gossip" {}
      port "admin" {}
    }

    # The /livez check passes once the server has been in rotation, and keeps passing while HAProxy is redeployed.
    service {
      name     = "app"
      provider = "nomad"
      port     = "http"

      check {
        type     = "http"
        port     = "admin"
        path     = "/livez"
        interval = "2s"
        timeout  = "1s"
      }
    }

    task "app" {
      driver = "raw_exec"
      user   = "nobody"

      # With this lifecycle, Nomad stops the server only after the "shoal" task has drained it and exited.
      lifecycle {
        hook    = "prestart"
        sidecar = true
      }

      config {
        command = "python3"
        args    = ["-m", "http.server", "${NOMAD_PORT_http}"]
      }
    }

    task "shoal" {
      driver = "raw_exec"
      user   = "nobody"
      # This matches shoal's task.stop_timeout. Nomad's default of 5 s would cut the drain short.
      kill_timeout = "30s"
      kill_signal  = "SIGTERM"

      config {
        command = "shoal"
        args    = ["task", "--attach", "${NOMAD_ADDR_http}"]
      }

      env {
        SHOAL_GOSSIP_JOIN = var.join
        SHOAL_GOSSIP_BIND = "${NOMAD_ADDR_gossip}"
        SHOAL_HTTP_BIND   = "${NOMAD_ADDR_admin}"
        SHOAL_NODE_TAGS   = "version=${var.version}"
      }

      template {
        data        = "SHOAL_GOSSIP_KEY={{ with nomadVar \"nomad/jobs\" }}{{ .gossip_key }}{{ end }}"
        destination = "secrets/shoal.env"
        env         = true
        change_mode = "noop" # By default, Nomad would restart all tasks at once when the key changes.
      }
    }
  }
}
