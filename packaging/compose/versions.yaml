# Runs one version of a service, for use with `shoal deploy`. Each version is a separate Compose project, so that
# starting the new version leaves the old one running. `shoal deploy` sets DEPLOY_VERSION for the command that it runs.
# The service joins the proxy of ../compose.yaml, so keep the same SHOAL_GOSSIP_KEY in your shell. See
# docs/reference/containers.md for the commands.
name: app-${DEPLOY_VERSION:-v1}

services:
  app:
    # This is your image, with shoal as its entry point. worker.Dockerfile shows how to build one.
    image: my-app:${DEPLOY_VERSION:-v1}
    scale: 2
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
      SHOAL_NODE_TAGS: version=${DEPLOY_VERSION:-v1}
      SHOAL_TASK_ROUTE: app.localhost
    # When `shoal deploy` stops an old task, the task exits with status 0. With `always` or `unless-stopped`, Docker
    # would restart it, and the old version would keep running without getting requests. The price of `on-failure` is
    # that the containers stay down after Docker itself restarts. docs/containers.md shows a setup without that limit.
    restart: on-failure
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

networks:
  default: {name: shoal_default, external: true}
