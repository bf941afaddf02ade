# Runs the same containers as compose.yaml, but they find each other through etcd.
name: hello

x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s  # This matches task.stop_timeout, the longest time that shoal takes to stop.

x-through-etcd: &through-etcd
  SHOAL_ETCD_ENDPOINTS: etcd:2379
  SHOAL_GOSSIP_ENABLED: "false"

services:
  etcd:
    <<: *confined
    image: quay.io/coreos/etcd:v3.5.17
    command: [etcd, --data-dir=/var/lib/etcd, "--listen-client-urls=http://0.0.0.0:2379",
              "--advertise-client-urls=http://etcd:2379"]
    volumes: [/var/lib/etcd]

  haproxy:
    <<: *confined
    image: shoal-haproxy
    pull_policy: never
    command: [sidecar, --, haproxy, -W, -db, -f, /etc/haproxy/haproxy.cfg]
    environment: *through-etcd
    ports: ["127.0.0.1:8080:8080"]  # Only this machine can connect.
    depends_on: [etcd]

  worker:
    <<: *confined
    image: hello
    pull_policy: never
    scale: 2
    environment: *through-etcd
    depends_on: [haproxy]  # Compose stops the workers first, so the sidecar can confirm their drain.
