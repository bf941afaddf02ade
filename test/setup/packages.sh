# Sourced by test/run, packaging/demo/run and .ci/run: what Debian 12 must have, and how it gets it.
BUILD_PACKAGES="g++ meson ninja-build pkg-config libuv1-dev libc-ares-dev libnanopb-dev nanopb protobuf-compiler
  nettle-dev libtomlplusplus-dev libnghttp2-dev libmbedtls-dev libre2-dev libcrypt-dev python3"
# What the workers of packaging/examples, and the one real application that CI deploys, are made of.
EXAMPLE_PACKAGES="gunicorn uvicorn nodejs gccgo-12 nginx-light busybox node-express node-ws"
# What looks at the image.
IMAGE_PACKAGES="umoci"
# The servers of the zoo. MB on disk: Java's runtime and a compiler 200, PostgreSQL 170 with its LLVM,
# caddy 42, Ruby with puma and unicorn 30, PHP 22, the others together 25. npm (150 in 390 packages) comes with nodejs
# where that is not Debian's.
ZOO_PACKAGES="python3-hypercorn python3-waitress puma unicorn caddy apache2 lighttpd php8.2-fpm uwsgi-core
  uwsgi-plugin-python3 redis-server postgresql-15 ecj tini dumb-init supervisor openssl"
command -v npm >/dev/null || ZOO_PACKAGES="$ZOO_PACKAGES npm"
# The applications of `test/long deploys` run on these packages.
APPLICATION_PACKAGES="node-express node-ws gunicorn python3-aiohttp puma ruby-rack ruby-websocket-driver
  default-jre-headless libtomcat10-embed-java libtomcat10-java"
# What looks at the page and at the metrics, 290 and 96 MB on disk, and shells that complete.
LOOK_PACKAGES="chromium prometheus fish zsh"
PROXY_PACKAGES="haproxy python3"
UNIT_PACKAGES="doctest-dev ccache"
# The compiler and the linker of the quick build.
QUICK_PACKAGES="clang mold"
# For `test/run`, and what `test/run --release` needs beyond that.
TEST_PACKAGES="$UNIT_PACKAGES serf etcd-server etcd-client openssl haproxy procps iproute2 nftables curl socat git
  python3-yaml ca-certificates patch strace bindfs"
EXTRA_PACKAGES="groff-base systemd python3-grpcio runsc lego pebble libnss3-tools $EXAMPLE_PACKAGES $IMAGE_PACKAGES
  $ZOO_PACKAGES $LOOK_PACKAGES"
LINT_PACKAGES="git python3 python3-yaml clang-format-14 shellcheck flake8 mypy"
# With the headers that test/tidy/own_declarations.cc needs, 510 MB on disk.
TIDY_PACKAGES="clang-14 clang-tidy-14 libclang-14-dev llvm-14-dev"
CI_PACKAGES="libclang-rt-14-dev debootstrap file lintian valgrind patchelf jq gettext-base"
# What runs the compose files, and makes their base images.
ENGINE_PACKAGES="podman runc netavark aardvark-dns iptables mmdebstrap"
# What builds for arm64 on amd64, and runs it.
ARM64_PACKAGES="g++-aarch64-linux-gnu qemu-user-static pkgconf:arm64 libuv1-dev:arm64 libc-ares-dev:arm64
  libnanopb-dev:arm64 nettle-dev:arm64 libtomlplusplus-dev:arm64 libre2-dev:arm64
  libnghttp2-dev:arm64 libmbedtls-dev:arm64 libcrypt-dev:arm64"

# What is slow to make and is the same for every checkout: other Debians, released programs, linted files.
# Root's is not in its home, because tests start programs out of it as other users.
if [ "$(id -u)" -eq 0 ]; then
  export TEST_CACHE="${TEST_CACHE:-/var/cache/shoal-tests}"
else
  export TEST_CACHE="${TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/shoal-tests}"
fi

# Installs those of the named packages that are missing. Nothing to install: touches nothing, needs no root.
need_packages() {
  local missing="" package
  for package in "$@"; do
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' || missing="$missing $package"
  done
  [ -n "$missing" ] || return 0
  if [ "$(id -u)" -ne 0 ]; then
    echo "missing packages; run as root: apt-get install$missing" >&2
    return 1
  fi
  echo "installing:$missing" >&2
  case $missing in *:arm64*) dpkg --add-architecture arm64 ;; esac
  local apt="apt-get -o DPkg::Lock::Timeout=900 -o Acquire::Retries=3 -qq"
  # RUNLEVEL=1: a package's own service (HAProxy's) is not started.
  export DEBIAN_FRONTEND=noninteractive RUNLEVEL=1
  $apt update >&2 && $apt install -y --no-install-recommends $missing >/dev/null
}

# The program in a build directory.
shoal_in() {
  echo "$1/src/app/shoal"
}

# Configures a build directory anew or again. CROSS_FILE names the cross file of a build for another machine.
configure_build() {  # configure_build DIR MESON-OPTION...
  local dir=$1 output
  shift
  output=$(
    exec 2>&1
    if [ ! -f "$dir/build.ninja" ]; then
      meson setup --wrap-mode=nodownload ${CROSS_FILE:+--cross-file "$CROSS_FILE"} "$dir" "$root" "$@"
    else
      # `ninja build.ninja` comes first because an older build directory does not know a new option, and last because
      # callers read the list of tests.
      [ "$(cat "$dir/options")" = "$*" ] || { ninja -C "$dir" build.ninja; meson configure "$dir" "$@"; } &&
        ninja -C "$dir" build.ninja
    fi
  ) || { echo "$output" | tail -n 60 >&2; return 1; }
  echo "$*" >"$dir/options"
}

# Passes ninja's command line to RUNNER, such as `command`. Meson uses ccache if it is there, and with relative paths
# all checkouts share it.
with_ninja() {  # with_ninja RUNNER DIR [TARGET...]
  local runner=$1
  shift
  "$runner" env CCACHE_BASEDIR="$root" CCACHE_NOHASHDIR=1 NINJA_STATUS='building: step %f of %t: ' \
    ninja -j "$(nproc)" -C "$@"
}

# Reads ninja's output, and prints its status at most every ten seconds, in whole lines that also suit a log.
print_progress() {
  local line due=$SECONDS
  while IFS= read -r line; do
    if [[ $line = 'building: '* ]] && [ $SECONDS -ge $due ]; then
      echo "${line%%.p/*}"  # The rest would name an object file inside the target's folder.
      due=$((SECONDS + 10))
    fi
  done
}

# Builds the targets, or all if none is named. Progress goes to stderr, and so do the compiler's messages if it fails.
compile() {  # compile DIR [TARGET...]
  (set -o pipefail && with_ninja command "$@" 2>&1 | tee "$1/compile.log" | print_progress >&2) ||
    { tail -n 60 "$1/compile.log" >&2; return 1; }
}

# Configures and compiles. BUILD_TARGETS limits the build to the targets that it names.
need_build() {  # need_build DIR MESON-OPTION...
  # A cross file names its own compilers, so ccache is enabled by putting Debian's compiler wrappers first in PATH.
  local PATH=${CROSS_FILE:+/usr/lib/ccache:}$PATH
  configure_build "$@" && compile "$1" ${BUILD_TARGETS:-}
}

# The build of `test/run --release` and CI: the release with its tests. Warnings are errors with CI's compiler.
need_test_build() {  # need_test_build DIR
  local werror=false
  [ "$(${CXX:-c++} -dumpversion)" != 12 ] || werror=true
  need_build "$1" -Dtests=true -Dstatic=true -Dwerror=$werror ${BUILD_OPTIONS:-}
}
