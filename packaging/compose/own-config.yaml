# Runs three workers behind a HAProxy that uses your own haproxy.cfg. The sidecar is HAProxy's parent process.
#   export SHOAL_GOSSIP_KEY=$(head -c 32 /dev/urandom | base64)
#   docker compose -f packaging/compose/own-config.yaml up --detach
#   curl -i http://localhost:8080/
#   docker compose -f packaging/compose/own-config.yaml kill -s HUP haproxy      # reloads haproxy.cfg
name: shoal-own-config

services:
  haproxy:
    image: shoal-haproxy
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: haproxy, args: {SHOAL: "${SHOAL:-compiled}"}}
    environment:
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    ports: ["127.0.0.1:8080:8080"]  # Only this machine can connect.
    volumes:
      - ../haproxy.cfg:/etc/haproxy/haproxy.cfg:ro  # Mount your own file here.
      - /var/lib/shoal  # The sidecar saves the list of members here, to rejoin its cluster after a crash.
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # This matches task.stop_timeout, the longest time that shoal takes to stop.
    stop_grace_period: 30s

  worker:
    image: shoal-worker
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: worker, args: {SHOAL: "${SHOAL:-compiled}"}}
    scale: 3
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    # Compose stops the workers first, so the sidecar is still running and can confirm the drain. With this order,
    # `docker compose down` takes only a second or two.
    depends_on: [haproxy]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s
