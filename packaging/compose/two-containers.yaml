# HAProxy and the sidecar in a container each: for a HAProxy image that has to stay as it is. The admin socket lies in a
# volume that both have.
#   export SHOAL_GOSSIP_KEY=$(head -c 32 /dev/urandom | base64)
#   docker compose -f packaging/compose/two-containers.yaml up --scale worker=3
name: shoal-two-containers

services:
  haproxy:
    image: haproxy:lts
    command: [haproxy, -W, -db, -f, /etc/haproxy/haproxy.cfg]
    volumes:
      - ../haproxy.cfg:/etc/haproxy/haproxy.cfg:ro
      - ../hold.lua:/etc/haproxy/hold.lua:ro
      - admin:/run/haproxy
    ports: ["127.0.0.1:8080:8080"]  # For this machine alone.
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_signal: SIGUSR1
    stop_grace_period: 30s
    # Started last and so stopped first: the sidecar serves until HAProxy has gone.
    depends_on: [sidecar]

  sidecar:
    image: shoal
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: shoal, args: {SHOAL: "${SHOAL:-compiled}"}}
    command: [sidecar]
    # HAProxy's group, 99: the socket has mode 660. The volume has it too, for the lock beside the socket.
    user: "65532:99"
    environment:
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    volumes:
      - admin:/run/haproxy
      - /var/lib/shoal  # The snapshot.
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

  worker:
    image: shoal-worker
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: worker, args: {SHOAL: "${SHOAL:-compiled}"}}
    environment:
      SHOAL_GOSSIP_JOIN: sidecar
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
      SHOAL_LOG_FORMAT: text
    depends_on: [haproxy]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

volumes:
  admin:
    driver_opts: {type: tmpfs, device: tmpfs, o: "uid=99,gid=99,mode=770"}
