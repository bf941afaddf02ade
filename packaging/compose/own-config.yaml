# HAProxy with a haproxy.cfg of your own and the sidecar as its parent, and three workers:
#   export SHOAL_GOSSIP_KEY=$(head -c 32 /dev/urandom | base64)
#   docker compose -f packaging/compose/own-config.yaml up --detach
#   curl -i http://localhost:8080/
#   docker compose -f packaging/compose/own-config.yaml kill -s HUP haproxy      # reloads the file
name: shoal-own-config

services:
  haproxy:
    image: shoal-haproxy
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: haproxy, args: {SHOAL: "${SHOAL:-compiled}"}}
    environment:
      SHOAL_HAPROXY_EJECT: "true"
      # These are the default options, except that HAProxy closes an idle connection before its worker does.
      SHOAL_HAPROXY_SERVER_OPTIONS: >-
        check inter 2s fastinter 200 downinter 200 rise 1 fall 3 pool-max-conn -1 pool-purge-delay 100ms
        observe layer4 error-limit 5 on-error mark-down
      SHOAL_GOSSIP_KEY:  # From your shell, if set: another one for each environment.
      SHOAL_LOG_FORMAT: text
    ports: ["127.0.0.1:8080:8080"]  # For this machine alone.
    volumes:
      - ../haproxy.cfg:/etc/haproxy/haproxy.cfg:ro  # Yours.
      - /var/lib/shoal  # The snapshot, by which a sidecar that crashed finds its cluster again.
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # As long as the stop may take: task.stop_timeout.
    stop_grace_period: 30s

  worker:
    image: shoal-worker
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: worker, args: {SHOAL: "${SHOAL:-compiled}"}}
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
