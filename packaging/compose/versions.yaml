# One version of a service, for `shoal deploy`. Each version is a Compose project of its own, so that starting the new
# one leaves the old one running. It joins the proxy of ../compose.yaml, with the same SHOAL_GOSSIP_KEY in your shell.
# docs/containers.md has the commands. `shoal deploy` sets DEPLOY_VERSION for the command that it runs.
name: app-${DEPLOY_VERSION:-v1}

services:
  app:
    # This is your image, with shoal as its entry point. worker.Dockerfile shows how to build one.
    image: my-app:${DEPLOY_VERSION:-v1}
    scale: 2
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY:
      SHOAL_LOG_FORMAT: text
      SHOAL_NODE_TAGS: version=${DEPLOY_VERSION:-v1}
      SHOAL_TASK_ROUTE: app.localhost
    # A task that `shoal deploy` stops exits with 0. With `always` or `unless-stopped`, it would come back on standby.
    restart: on-failure
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_signal: SIGTERM
    stop_grace_period: 30s

networks:
  default: {name: shoal_default, external: true}
