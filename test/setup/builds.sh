# shellcheck shell=bash disable=SC2154,SC2034  # The calling script sets $root and uses the variables set here.
# Defines the builds that the tests need. .ci/run and test/long source this file and call `need NAME...`.
base=$(realpath -m "${BUILD_DIR:-$root/build-ci}")
gcc=${BUILD_DIR:+$base/gcc}
gcc=${gcc:-$root/build}
# ccache shares objects between builds that lie equally deep in the checkout, as these and packaging/release/build's do.
gcc_arm64=${BUILD_DIR:+$base/arm64}
gcc_arm64=${gcc_arm64:-$root/build-arm64}
amd64=$(shoal_in "$gcc") arm64=$(shoal_in "$gcc_arm64")
sanitizers=print_stacktrace=1:halt_on_error=1
tarball=$base/tarball/shoal
debian13=$TEST_CACHE/debian/trixie
cross=packaging/release/aarch64-linux-gnu.cross
# The static builds use Debian 13's Mbed TLS, as a release does. The clang build tests Debian 12's Mbed TLS.
mbedtls=$TEST_CACHE/mbedtls
as_released=-Dmbedtls_source=$mbedtls

# The gossip code's line coverage is measured with these unit tests and fuzz targets. The simulator would inflate the
# figure, because it executes many lines without checking them closely.
gossip_units=(wire swim serf)
gossip_decoders=(compound coordinates keys lzw messages msgpack node packet serf_state snapshot stream tags user_events)
# These unit tests cover the logic of `shoal task`, `shoal sidecar` and `shoal proxy`.
role_units=(announce certificates etcd haproxy proxy route share sidecar task)
# On arm64, test gossip and the code that depends on the processor or kernel. On Debian 13, test gossip, the task, the
# sidecar and the code that depends on a library. The unit tests of doctor and trust also cover the editing of
# haproxy.cfg and the messages of tokens.
arm64_units=("${gossip_units[@]}" base reactor share)
debian13_units=("${gossip_units[@]}" "${role_units[@]}" config doctor reactor tls trust)

# The tests in test/interop/gate.txt order certificates with lego and Pebble.
GATE_PACKAGES="$BUILD_PACKAGES $TEST_PACKAGES $QUICK_PACKAGES $TIDY_PACKAGES dpkg-dev lego pebble"
ALL_PACKAGES="$GATE_PACKAGES $EXTRA_PACKAGES $CI_PACKAGES $ARM64_PACKAGES $ENGINE_PACKAGES"

prepare_builds() {  # Usage: prepare_builds PACKAGE...
  rm -rf "$base/done"
  mkdir -p "$base/done" "$TEST_CACHE/debian"
  need_packages "$@"
}

# Runs build_NAME for each argument, at most once per test run. A concurrent caller waits for the build in progress. The
# build's output goes to $base/done/NAME.log.
need() {
  local name
  for name in "$@"; do
    (
      flock 9
      [ -f "$base/done/$name" ] || { "build_$name" >"$base/done/$name.log" 2>&1; echo $? >"$base/done/$name"; }
      [ "$(cat "$base/done/$name")" -eq 0 ] || { tail -n 100 "$base/done/$name.log"; false; }
    ) 9>"$base/done/$name.lock" || return 1
  done
}

# Usage: interop_with DEBIAN_SUITE PROGRAM ARGUMENT...
# Runs the interop tests against the HAProxy, serf and etcd of that Debian suite.
interop_with() {
  local with=()
  [ "$1" = bookworm ] || { with=("$root/test/with" "$1") && need partners; } || return 1
  SHOAL_BIN=$2 "${with[@]}" /usr/bin/python3 "$root/test/interop/run.py" "${@:3}"
}

sanitized_interop_of() {  # The arguments go to test/interop/run.py.
  need clang && ASAN_OPTIONS=$sanitizers:detect_leaks=1 UBSAN_OPTIONS=$sanitizers \
    interop_with trixie "$(shoal_in "$base/clang")" "$@"
}

sanitized_tests_of() {  # The arguments go to `meson test`.
  need clang && UBSAN_OPTIONS=$sanitizers meson_tests "$base/clang" -t 5 "$@"
}

# Fails unless shoal executable $1 supports TLS 1.3. The TLS 1.3 tests would not notice that the support is missing,
# because they also accept a shoal that reports being built without it.
has_tls13() { "$1" version | grep '^tls: 1.2 and 1.3' || { echo "$1 has no TLS 1.3" && false; }; }

unit_targets() {  # Usage: unit_targets DIRECTORY...
  local name
  for name in "$@"; do echo "test/unit/$name/unit-$name"; done
}

build_mbedtls() { "$root/packaging/release/mbedtls" "$mbedtls"; }
# Builds these targets of the release build, or all of them. Only one ninja at a time may work in a directory.
compile_release() { need mbedtls && BUILD_TARGETS=$* BUILD_OPTIONS=$as_released need_test_build "$gcc"; }

# The build directory outlives a commit, so a link that reused old code would make every test run the wrong program.
build_program() {
  compile_release src/app/shoal src/app/LICENSE.third-party test/shoal-counted || return 1
  local commit
  commit=$("$amd64" version | sed -n 's/^commit: //p')
  grep -qF "\"$commit\"" "$gcc/src/app/commit.cc" || { echo "$amd64 still has the code of commit $commit" && false; }
}

build_gcc() { need program && compile_release; }
build_released() { "$root/test/setup/last-release"; }
# shellcheck disable=SC2086  # The gate limits the files and the time with these options.
build_tidy() { "$root/test/tidy/lint" --tidy ${TIDY_OPTIONS:-}; }
build_partners() { "$root/test/with" sid true && "$root/test/with" trixie true && "$root/test/with" experimental true; }

# Builds the simulators without the program, because no job of test/long needs both.
build_simulators() {
  local folder targets="test/sim/sim test/sim/sim-sidecar test/sim/sim-tests"
  for folder in $(basename -a "$root"/test/sim/*/); do targets+=" test/sim/$folder/sim-${folder//_/-}"; done
  compile_release "$targets"
}

build_platform_tools() {
  local name
  for name in compose nomad terraform aws; do "$root/test/setup/tools" $name || return 1; done
  "$root/test/setup/base-images" debian python
}

build_third_party() {
  local name
  for name in oauth2 traefik socketio; do "$root/test/setup/tools" $name || return 1; done
}

# The sanitizer build uses clang, so it also tests a second compiler. The first sanitizer report ends the process, so
# the code to recover from a report is left out.
build_clang() {
  CC="ccache clang-14" CXX="ccache clang++-14" need_build "$base/clang" -Dtests=true -Dwerror=true \
    -Db_sanitize=address,undefined -Db_lundef=false -Ddebug=false -Doptimization=1 \
    -Dcpp_args="-gline-tables-only -fno-sanitize-recover=all"
}

cross_build() { CROSS_FILE=$root/$cross need_build "$@" -Dstatic=true -Dwerror=true "$as_released"; }

build_arm64() { need mbedtls && cross_build "$gcc_arm64" -Dtests=false; }

# Builds for arm64 a second time, from the source tarball, in another directory and with tests. The two executables are
# compared to check reproducibility, so the builds must not share ccache entries.
build_arm64_tests() {
  need tarball mbedtls || return 1
  local commit targets
  commit=$("$root/packaging/release/commit")
  targets="src/app/shoal test/sim/sim-tests test/sim/sim-sidecar-tests $(unit_targets "${arm64_units[@]}")"
  SOURCE_COMMIT=$commit BUILD_TARGETS=$targets CCACHE_NAMESPACE=tarball root=$tarball \
    cross_build "$tarball/build-arm64" -Dtests=true
}

# Creates and unpacks a source tarball of the working tree. `meson dist` packs only committed files, so the tree is
# first committed to a temporary repository, which is independent of this checkout's git state.
build_tarball() {
  local copy=$base/tarball/copy
  rm -rf "$base/tarball"
  mkdir -p "$copy"
  tar -C "$root" --exclude=.git --exclude='./build*' --exclude=__pycache__ -c . | tar -C "$copy" -x &&
    (
      cd "$copy" && git init -q && git add -A && git -c user.name=ci -c user.email=ci@localhost commit -q -m dist &&
        meson setup --wrap-mode=nodownload build -Dtests=false && meson dist -C build --no-tests --formats gztar
    ) &&
    tar -C "$base/tarball" -xzf "$copy"/build/meson-dist/shoal-*.tar.gz && mv "$base"/tarball/shoal-* "$tarball"
}

in_debian13() {  # Runs a command in the Debian 13 chroot, from the unpacked tarball, which is mounted at /mnt.
  # shellcheck disable=SC2016  # The inner shell expands these variables.
  unshare --mount --propagation private sh -c 'mount -t proc proc "$0/proc" && mount --bind "$1" "$0/mnt" && shift &&
    exec chroot "$0" env -C /mnt CCACHE_DIR=/var/cache/ccache "$@"' "$debian13" "$tarball" "$@"
}

# Creates a Debian 13 chroot and builds the source tarball in it. Warnings are not errors there, because the compilers
# and libraries differ from Debian 12's. This build also measures line coverage, as it is the only unoptimised one.
build_debian13() {
  need tarball || return 1
  if [ ! -d "$debian13" ]; then
    rm -rf "$debian13.new"
    debootstrap --variant=minbase trixie "$debian13.new" && mv "$debian13.new" "$debian13" || return 1
  fi
  # shellcheck disable=SC2016  # The inner shell expands these variables.
  in_debian13 env BUILD_TARGETS="src/app/shoal $(unit_targets "${debian13_units[@]}")
    ${gossip_decoders[*]/#/test/fuzz/replay-}" root=/mnt bash -c '. test/setup/packages.sh &&
    need_packages $BUILD_PACKAGES $UNIT_PACKAGES procps && need_build build -Dbuildtype=plain -Db_coverage=true'
}
