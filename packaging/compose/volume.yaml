# An unchanged image that starts with shoal from a volume. After ../compose.yaml, whose HAProxy it joins
# with the same SHOAL_GOSSIP_KEY in your shell:
#   docker compose -f packaging/compose/volume.yaml up --detach --scale app=3
name: shoal-volume

services:
  install:
    image: shoal
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: shoal, args: {SHOAL: "${SHOAL:-compiled}"}}
    command: [install, /shoal]
    user: "0"  # A new volume belongs to root.
    volumes: ["program:/shoal"]
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

  app:
    image: python:3-slim
    # A new entry point discards the image's command too: write both of them after --.
    entrypoint: [/shoal/shoal, task, --]
    command: [python3, -m, http.server, "8000"]
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY:  # From your shell, if set: another one for each environment.
      SHOAL_LOG_FORMAT: text
    volumes: ["program:/shoal:ro"]
    depends_on:
      install: {condition: service_completed_successfully}
    healthcheck: {test: [CMD, /shoal/shoal, health], interval: 10s, timeout: 3s, start_period: 60s}
    # Whatever the image has inherited.
    stop_signal: SIGTERM
    stop_grace_period: 30s

volumes:
  program: {}

networks:
  default: {name: shoal_default, external: true}
