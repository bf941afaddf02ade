# A distroless image whose entry point is shoal. shoal's sources must be in subprojects/shoal. See docs/distroless.md.
FROM debian:bookworm-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends g++ meson ninja-build pkg-config python3 libuv1-dev \
    libc-ares-dev libnanopb-dev nanopb protobuf-compiler nettle-dev libtomlplusplus-dev libnghttp2-dev libmbedtls-dev \
    libre2-dev libcrypt-dev
WORKDIR /src
COPY . .
RUN meson setup --prefix=/usr /build && meson install -C /build --destdir /image

FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /image/usr/bin/shoal /usr/bin/shoal
COPY --from=build /image/usr/share/doc/shoal/LICENSE* /usr/share/doc/shoal/
COPY --from=build /image/app/ /app/
WORKDIR /app
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s CMD ["/usr/bin/shoal", "health"]
ENTRYPOINT ["/usr/bin/shoal", "-c", "shoal.toml"]
