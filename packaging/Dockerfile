# The image of shoal: one static program, not root. From the repository's root:
#   docker build -f packaging/Dockerfile -t shoal .
#   docker buildx build -f packaging/Dockerfile --platform linux/amd64,linux/arm64 -t NAME --push .
# packaging/image/build makes the same one from static programs without an engine. See docs/reference/containers.md.
#
# The targets `haproxy` and `worker` are haproxy.Dockerfile and compose/worker.Dockerfile with the program compiled on the
# way, so that the compose files need no image to be built before them.

# For public CA certificates (etcd over HTTPS): --build-arg BASE=gcr.io/distroless/static-debian12:nonroot
ARG BASE=scratch
# Where the other targets take the program from. With an image's name, such as a release's `shoal`, nothing is compiled.
ARG SHOAL=compiled

# On the machine's own architecture: it compiles for another one instead of emulating it.
FROM --platform=${BUILDPLATFORM:-linux/amd64} debian:bookworm-slim AS build
ARG TARGETARCH
WORKDIR /src
COPY test/setup/packages.sh test/setup/
COPY packaging/release/aarch64-linux-gnu.cross packaging/release/mbedtls packaging/release/
RUN set -eu; . test/setup/packages.sh; \
    here=$(dpkg --print-architecture); packages=$BUILD_PACKAGES; cross=""; \
    case "$here/${TARGETARCH:-$here}" in \
      "$here/$here") ;; \
      amd64/arm64) \
        dpkg --add-architecture arm64; cross="--cross-file packaging/release/aarch64-linux-gnu.cross"; \
        packages="$(echo " $BUILD_PACKAGES" | sed -E 's/ (\S+-dev)/ \1:arm64/g') g++-aarch64-linux-gnu pkgconf:arm64" ;; \
      *) echo "from $here no $TARGETARCH can be compiled; emulate it: --build-arg BUILDPLATFORM=linux/$TARGETARCH"; exit 1 ;; \
    esac; \
    need_packages $packages; \
    packaging/release/mbedtls /mbedtls; echo "$cross -Dmbedtls_source=/mbedtls" >/options
COPY meson.build meson.options meson_options.txt README.md CHANGELOG.md LICENSE shoal.toml.example ./
COPY docs docs
COPY packaging packaging
COPY proto proto
COPY src src
# For `shoal version`: --build-arg SOURCE_COMMIT=$(packaging/release/commit)
ARG SOURCE_COMMIT
RUN meson setup --wrap-mode=nodownload $(cat /options) -Dstatic=true -Dtests=false /build && ninja -C /build && \
    packaging/image/build --program "${TARGETARCH:-$(dpkg --print-architecture)}=/build/src/app/shoal" --root /image

FROM ${BASE} AS compiled
COPY --from=build /image/ /
LABEL org.opencontainers.image.title="shoal" \
      org.opencontainers.image.description="Keeps HAProxy's servers in sync by gossip: sidecar and task" \
      org.opencontainers.image.version="2.0.0" \
      org.opencontainers.image.licenses="MIT AND BSD-3-Clause AND Zlib AND (Apache-2.0 OR GPL-2.0-or-later) AND LGPL-2.1-or-later AND (LGPL-3.0-or-later OR GPL-2.0-or-later) AND GPL-3.0-or-later WITH GCC-exception-3.1"
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
WORKDIR /var/lib/shoal
USER 65532:65532
EXPOSE 7946/tcp 7946/udp
STOPSIGNAL SIGTERM
# Red until a task has been in rotation once: the start period is as long as the worker may take (worker.ready_timeout).
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s --retries=3 CMD ["/usr/bin/shoal", "health"]
ENTRYPOINT ["/usr/bin/shoal"]

# The default once more: podman 4 does not see that of ARG when it decides which stages to build.
FROM ${SHOAL:-compiled} AS shoal

FROM debian:bookworm-slim AS haproxy
USER root
# User and group 99 as in the official image, so that a volume or a tmpfs can name them. lego orders the certificates
# of `shoal proxy`; a base without apt has to bring its own.
RUN set -eu; \
    haproxy=$(command -v haproxy >/dev/null || echo haproxy); \
    if [ -n "$haproxy" ] || command -v apt-get >/dev/null; then \
      apt-get update; \
      DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $haproxy lego ca-certificates; \
      rm -rf /var/lib/apt/lists/*; \
    fi; \
    if [ -n "$haproxy" ]; then groupmod -g 99 haproxy; usermod -u 99 haproxy; fi; \
    mkdir -p /run/haproxy /var/lib/shoal; \
    chown haproxy:haproxy /run/haproxy /var/lib/shoal; \
    chmod 770 /run/haproxy
COPY --from=shoal /usr/bin/shoal /usr/bin/shoal
COPY --from=shoal /usr/share/doc/shoal/ /usr/share/doc/shoal/
COPY packaging/haproxy.cfg packaging/hold.lua /etc/haproxy/
WORKDIR /var/lib/shoal
USER haproxy
# Makes /var/lib/shoal/proxy the default of proxy.dir. SHOAL_PROXY_DIR would override a settings file.
ENV XDG_STATE_HOME=/var/lib
# The admin socket, and the state. Volumes, so that they can be written under a read-only root too, and keep their owner.
VOLUME /run/haproxy /var/lib/shoal
EXPOSE 8080/tcp 7946/tcp 7946/udp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s --retries=3 CMD ["/usr/bin/shoal", "health"]
ENTRYPOINT ["/usr/bin/shoal"]
CMD ["sidecar", "--", "haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg"]

FROM python:3-slim AS worker
COPY --from=shoal /usr/bin/shoal /usr/bin/shoal
COPY --from=shoal /usr/share/doc/shoal/ /usr/share/doc/shoal/
COPY packaging/examples/python/server.py /app/
USER 65532:65532
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s --retries=3 CMD ["/usr/bin/shoal", "health"]
ENTRYPOINT ["/usr/bin/shoal"]
CMD ["task", "--", "python3", "/app/server.py"]

# The default target.
FROM shoal
