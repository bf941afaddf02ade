# Runs an unmodified application image, with shoal in a second container. The application joins the HAProxy of
# ../compose.yaml, so start that file first, and keep the same SHOAL_GOSSIP_KEY in your shell:
#   docker compose -f packaging/compose/attached.yaml -p app-1 up --detach
#   docker compose -f packaging/compose/attached.yaml -p app-1 down
# Compose cannot scale a pair of containers, so each pair is a project: app-1, app-2 and so on.
services:
  app:
    image: python:3-slim
    command: [python3, -m, http.server, "8000"]
    stop_signal: SIGINT  # This server ignores SIGTERM when it runs as PID 1.

  shoal:
    image: shoal
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: shoal, args: {SHOAL: "${SHOAL:-compiled}"}}
    command: [task, --attach, "8000"]
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    network_mode: service:app
    # Compose stops shoal before the app, so the app keeps running until it is drained. When Compose restarts the app,
    # it must restart shoal too, because the app gets a new network namespace.
    depends_on:
      app: {condition: service_started, restart: true}
    restart: on-failure
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

networks:
  default: {name: shoal_default, external: true}
