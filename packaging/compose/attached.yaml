# An unchanged image, with shoal in a container beside it. After ../compose.yaml, whose HAProxy it joins
# with the same SHOAL_GOSSIP_KEY in your shell:
#   docker compose -f packaging/compose/attached.yaml -p app-1 up --detach
#   docker compose -f packaging/compose/attached.yaml -p app-1 down
# Compose cannot scale a pair of containers, so each pair is a project: app-1, app-2 and so on.
services:
  app:
    image: python:3-slim
    command: [python3, -m, http.server, "8000"]
    stop_signal: SIGINT  # As process 1 this server ignores SIGTERM.

  shoal:
    image: shoal
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: shoal, args: {SHOAL: "${SHOAL:-compiled}"}}
    command: [task, --attach, "8000"]
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY:  # From your shell, if set: another one for each environment.
      SHOAL_LOG_FORMAT: text
    network_mode: service:app
    # Stopped first, so the server runs until the drain is over. Restarted with it, since its network is new then.
    depends_on:
      app: {condition: service_started, restart: true}
    restart: on-failure
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

networks:
  default: {name: shoal_default, external: true}
