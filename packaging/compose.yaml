# HAProxy with shoal inside, and three workers, on one machine:
#   docker compose -f packaging/compose.yaml up
#   curl -i http://localhost:8080/
# The first time it compiles shoal. With SHOAL=shoal in front it takes the program from a release's image instead.
# Then scale up and down while requests go on. docs/containers.md has the rest.
name: shoal

services:
  haproxy:
    image: shoal-haproxy
    pull_policy: never
    build: {context: .., dockerfile: packaging/Dockerfile, target: haproxy, args: {SHOAL: "${SHOAL:-compiled}"}}
    environment:
      SHOAL_HAPROXY_EJECT: "true"
      SHOAL_GOSSIP_KEY:  # From your shell, if set: another one for each environment.
      SHOAL_LOG_FORMAT: text
    ports: ["127.0.0.1:8080:8080"]  # For this machine alone.
    # For the snapshot by which a sidecar that crashed finds its cluster again. It gets its owner from the image.
    volumes: [/var/lib/shoal]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # As long as the stop may take: task.stop_timeout.
    stop_grace_period: 30s

  worker:
    image: shoal-worker
    pull_policy: never
    build: {context: .., dockerfile: packaging/Dockerfile, target: worker, args: {SHOAL: "${SHOAL:-compiled}"}}
    scale: 3
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY:  # From your shell, if set: another one for each environment.
      SHOAL_LOG_FORMAT: text
    # Stopped before HAProxy, which answers it then: a `down` of all takes a second or two.
    depends_on: [haproxy]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Whatever the image has inherited.
    stop_signal: SIGTERM
    stop_grace_period: 30s
