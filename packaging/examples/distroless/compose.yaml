# Runs two containers of the image `hello` behind a HAProxy with `shoal sidecar`. They find each other by gossip.
# docs/distroless.md builds the images.
name: hello

x-confined: &confined
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s  # This matches task.stop_timeout, the longest time that shoal takes to stop.

services:
  haproxy:
    <<: *confined
    image: shoal-haproxy
    command: [sidecar, --, haproxy, -W, -db, -f, /etc/haproxy/haproxy.cfg]
    environment:
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
    ports: ["127.0.0.1:8080:8080"]  # Only this machine can connect.

  worker:
    <<: *confined
    image: hello
    scale: 2
    environment:
      SHOAL_GOSSIP_JOIN: haproxy
      SHOAL_GOSSIP_KEY: ${SHOAL_GOSSIP_KEY:?export the key of the cluster, 32 random bytes in base64}
    depends_on: [haproxy]  # Compose stops the workers first, so the sidecar can confirm their drain.
