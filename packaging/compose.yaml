# HAProxy with shoal inside, and workers, on one machine. The image `shoal` comes first:
#   docker build -f packaging/Dockerfile -t shoal .
#   docker compose -f packaging/compose.yaml up --build --scale worker=3
#   curl -i http://localhost:8080/
# Then scale up and down while requests go on. docs/containers.md has the rest.
name: shoal

services:
  haproxy:
    image: shoal-haproxy
    build: {context: ., dockerfile: haproxy.Dockerfile}
    environment:
      SHOAL_HAPROXY_EJECT: "true"
      SHOAL_LOG_FORMAT: text
    ports: ["127.0.0.1:8080:8080"]  # For this machine alone.
    # For the admin socket, and the snapshot by which a sidecar that crashed finds its cluster again; of the image's user.
    tmpfs: ["/run/haproxy:uid=99,gid=99,mode=770", "/var/lib/shoal:uid=99,gid=99,mode=700"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # As long as the stop may take: task.stop_timeout.
    stop_grace_period: 30s

  worker:
    image: shoal-worker
    build: {context: ., dockerfile: compose/worker.Dockerfile}
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_LOG_FORMAT: text
    # Stopped before HAProxy, which answers it then: a `down` of all takes a second or two.
    depends_on: [haproxy]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Whatever the image has inherited.
    stop_signal: SIGTERM
    stop_grace_period: 30s
