# Runs an unmodified application image under shoal, whose executable is mounted from a volume. The application joins the
# HAProxy of ../compose.yaml, so start that file first, and keep the same SHOAL_GOSSIP_KEY in your shell:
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
    # Setting `entrypoint` discards both the image's ENTRYPOINT and its CMD, so repeat both in `command`.
    entrypoint: [/shoal/shoal, task, --]
    command: [python3, -m, http.server, "8000"]
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    volumes: ["program:/shoal:ro"]
    depends_on:
      install: {condition: service_completed_successfully}
    healthcheck: {test: [CMD, /shoal/shoal, health], interval: 10s, timeout: 3s, start_period: 60s}
    stop_grace_period: 30s

volumes:
  program: {}

networks:
  default: {name: shoal_default, external: true}
