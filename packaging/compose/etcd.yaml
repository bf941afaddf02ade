# Runs shoal with etcd instead of gossip. It starts three etcd nodes, two HAProxies with their sidecars, and workers:
#   docker compose -f packaging/compose/etcd.yaml up --detach --scale worker=3
#   curl -i http://localhost:8081/; curl -i http://localhost:8082/
#   docker compose -f packaging/compose/etcd.yaml exec etcd1 etcdctl get --prefix /services/backend/
# See docs/etcd.md for details.
name: shoal-etcd

services:
  etcd1: &etcd
    image: quay.io/coreos/etcd:v3.5.17
    command: [etcd, --name=etcd1, --data-dir=/var/lib/etcd,
              "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://etcd1:2379",
              "--listen-peer-urls=http://0.0.0.0:2380", "--initial-advertise-peer-urls=http://etcd1:2380",
              "--initial-cluster=etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380"]
    volumes: ["etcd1:/var/lib/etcd"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

  etcd2:
    <<: *etcd
    command: [etcd, --name=etcd2, --data-dir=/var/lib/etcd,
              "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://etcd2:2379",
              "--listen-peer-urls=http://0.0.0.0:2380", "--initial-advertise-peer-urls=http://etcd2:2380",
              "--initial-cluster=etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380"]
    volumes: ["etcd2:/var/lib/etcd"]

  etcd3:
    <<: *etcd
    command: [etcd, --name=etcd3, --data-dir=/var/lib/etcd,
              "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://etcd3:2379",
              "--listen-peer-urls=http://0.0.0.0:2380", "--initial-advertise-peer-urls=http://etcd3:2380",
              "--initial-cluster=etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380"]
    volumes: ["etcd3:/var/lib/etcd"]

  haproxy2: &haproxy
    image: shoal-haproxy
    pull_policy: never
    environment:
      SHOAL_ETCD_ENDPOINTS: &endpoints etcd1:2379,etcd2:2379,etcd3:2379
      SHOAL_GOSSIP_ENABLED: "false"
      SHOAL_LOG_FORMAT: text
    ports: ["127.0.0.1:8082:8080"]  # Only this machine can connect.
    depends_on: [etcd1, etcd2, etcd3]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # This matches task.stop_timeout, the longest time that shoal takes to stop.
    stop_grace_period: 30s

  haproxy1:
    <<: *haproxy
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: haproxy, args: {SHOAL: "${SHOAL:-compiled}"}}
    ports: ["127.0.0.1:8081:8080"]

  worker:
    image: shoal-worker
    pull_policy: never
    build: {context: ../.., dockerfile: packaging/Dockerfile, target: worker, args: {SHOAL: "${SHOAL:-compiled}"}}
    environment:
      SHOAL_ETCD_ENDPOINTS: *endpoints
      SHOAL_GOSSIP_ENABLED: "false"
      SHOAL_LOG_FORMAT: text
    # Compose stops the workers first, so both sidecars are still running and can confirm the drain.
    depends_on: [haproxy1, haproxy2]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

volumes:
  etcd1: {}
  etcd2: {}
  etcd3: {}
