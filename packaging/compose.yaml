# `shoal proxy` and two services, on one machine and without a haproxy.cfg (compose/own-config.yaml has one):
#   export SHOAL_GOSSIP_KEY=$(head -c 32 /dev/urandom | base64)
#   docker compose -f packaging/compose.yaml up
#   curl -i http://localhost:8080/ http://localhost:8080/api
#   docker compose -f packaging/compose.yaml exec haproxy shoal routes
# The first time it compiles shoal. With SHOAL=shoal in front it takes the program from a release's image instead.
# Then scale up and down while requests go on. docs/reference/containers.md has the rest.
name: shoal

services:
  haproxy:
    image: shoal-haproxy
    pull_policy: never
    build: {context: .., dockerfile: packaging/Dockerfile, target: haproxy, args: {SHOAL: "${SHOAL:-compiled}"}}
    command: [proxy, --proxy-http, "8080"]
    environment:
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    ports: ["127.0.0.1:8080:8080"]  # For this machine alone.
    # Routes, certificates and the cluster's members. It gets its owner from the image.
    volumes: ["state:/var/lib/shoal"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # As long as the stop may take: task.stop_timeout.
    stop_grace_period: 30s

  # It claims no route, so it gets the requests that match none.
  worker:
    image: shoal-worker
    pull_policy: never
    build: {context: .., dockerfile: packaging/Dockerfile, target: worker, args: {SHOAL: "${SHOAL:-compiled}"}}
    scale: 3
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    # Stopped before HAProxy, which answers it then: a `down` of all takes a second or two.
    depends_on: [haproxy]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

  api:
    image: shoal-worker
    pull_policy: never
    command: [task, --route, localhost/api, --, python3, /app/server.py]
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    depends_on: [haproxy]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

volumes:
  state: {}
