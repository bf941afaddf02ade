# shellcheck shell=bash disable=SC2154,SC2034  # $root is the caller's, who also uses the variables.
# Sourced by .ci/run and test/long: the builds that their parts need. `need NAME...` makes each once in a run.
base=$(realpath -m "${BUILD_DIR:-$root/build-ci}")
gcc=${BUILD_DIR:+$base/gcc}
gcc=${gcc:-$root/build}
amd64=$(shoal_in "$gcc") arm64=$(shoal_in "$base/arm64")
sanitizers=print_stacktrace=1:halt_on_error=1
tarball=$base/tarball/shoal
debian13=$TEST_CACHE/debian/trixie
cross=packaging/aarch64-linux-gnu.cross
# The static builds are the release, with Debian 13's Mbed TLS. Debian 12's own is tested in clang's build.
mbedtls=$TEST_CACHE/mbedtls
as_released=-Dmbedtls_source=$mbedtls

# What looks at the gossip cores besides the simulator, which reaches much and checks little of each line.
gossip_units=(wire swim serf)
gossip_decoders=(compound coordinates keys lzw messages msgpack node packet serf_state snapshot stream tags user_events)
# The cores of the two roles.
role_units=(announce etcd haproxy proxy route share sidecar task)
# For arm64 the gossip's, and who else sees the processor or the kernel; on Debian 13 both, and who else sees a library.
arm64_units=("${gossip_units[@]}" base reactor share)
debian13_units=("${gossip_units[@]}" "${role_units[@]}" config reactor tls)

prepare_builds() {
  rm -rf "$base/done"
  mkdir -p "$base/done" "$TEST_CACHE/debian"
  # shellcheck disable=SC2086
  need_packages $BUILD_PACKAGES $TEST_PACKAGES $EXTRA_PACKAGES $TIDY_PACKAGES $CI_PACKAGES $ARM64_PACKAGES \
    $ENGINE_PACKAGES $QUICK_PACKAGES
}

# Whoever comes while a build is under way waits for it. Its output is in $base/done/NAME.log.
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

interop_with() {  # interop_with DEBIAN PROGRAM ARGUMENT...: with the HAProxy, the serf and the etcd of that Debian.
  local with=()
  [ "$1" = bookworm ] || { with=("$root/test/with" "$1") && need partners; } || return 1
  SHOAL_BIN=$2 "${with[@]}" /usr/bin/python3 "$root/test/interop/run.py" "${@:3}"
}

sanitized_interop_of() {  # sanitized_interop_of ARGUMENT...
  need clang && ASAN_OPTIONS=$sanitizers:detect_leaks=1 UBSAN_OPTIONS=$sanitizers \
    interop_with trixie "$(shoal_in "$base/clang")" "$@"
}

sanitized_tests_of() {  # sanitized_tests_of MESON-TEST-ARGUMENT...
  need clang && UBSAN_OPTIONS=$sanitizers meson_tests "$base/clang" -t 5 "$@"
}

# The tests of TLS 1.3 would also pass with a program that says that it lacks it.
has_tls13() { "$1" version | grep '^tls: 1.2 and 1.3' || { echo "$1 has no TLS 1.3" && false; }; }

unit_targets() {  # unit_targets FOLDER...
  local name
  for name in "$@"; do echo "test/unit/$name/unit-$name"; done
}

build_mbedtls() { "$root/packaging/release/mbedtls" "$mbedtls"; }
build_gcc() { need mbedtls && BUILD_OPTIONS=$as_released need_test_build "$gcc"; }
build_released() { "$root/test/released"; }
build_tidy() { "$root/test/lint" --tidy ${CI_CHANGED_ONLY:+--changed}; }
build_partners() { "$root/test/with" sid true && "$root/test/with" trixie true && "$root/test/with" experimental true; }

# A part of test/long needs only one of these two portions of the gcc build.
build_program() { BUILD_TARGETS="src/app/shoal src/app/LICENSE.third-party test/shoal-counted" build_gcc; }
build_simulators() {
  local folder targets="test/sim/sim test/sim/sim-sidecar test/sim/sim-tests"
  for folder in $(basename -a "$root"/test/sim/*/); do targets+=" test/sim/$folder/sim-${folder//_/-}"; done
  BUILD_TARGETS=$targets build_gcc
}

build_platform_tools() {
  local name
  for name in compose nomad terraform aws; do "$root/test/tools" $name || return 1; done
  "$root/test/base-images" debian python
}

# The second compiler as well. The first report ends the process, so there is no code to go on after it.
build_clang() {
  CC="ccache clang-14" CXX="ccache clang++-14" need_build "$base/clang" -Dtests=true -Dwerror=true \
    -Db_sanitize=address,undefined -Db_lundef=false -Ddebug=false -Doptimization=1 \
    -Dcpp_args="-gline-tables-only -fno-sanitize-recover=all"
}

# A cross file names its compilers itself; Debian's ccache stands in for them by this folder.
cross_build() {
  PATH=/usr/lib/ccache:$PATH CROSS_FILE=$root/$cross need_build "$@" -Dstatic=true -Dwerror=true "$as_released"
}

build_arm64() { need mbedtls && cross_build "$base/arm64" -Dtests=false; }

# The same again out of the tarball, elsewhere, with its tests. The two programs are compared, so they must not share
# what ccache has kept.
build_arm64_tests() {
  need tarball mbedtls || return 1
  local commit targets
  commit=$("$root/packaging/release/commit")
  targets="src/app/shoal test/sim/sim-tests test/sim/sim-sidecar-tests $(unit_targets "${arm64_units[@]}")"
  SOURCE_COMMIT=$commit BUILD_TARGETS=$targets CCACHE_NAMESPACE=tarball root=$tarball \
    cross_build "$tarball/build-arm64" -Dtests=true
}

# As somebody gets it who has the tarball alone: a commit of what is here, whatever is said to git about this folder.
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

in_debian13() {  # in_debian13 COMMAND...: in the tarball's folder, which is /mnt there.
  # shellcheck disable=SC2016  # For the inner shell.
  unshare --mount --propagation private sh -c 'mount -t proc proc "$0/proc" && mount --bind "$1" "$0/mnt" && shift &&
    exec chroot "$0" env -C /mnt CCACHE_DIR=/var/cache/ccache "$@"' "$debian13" "$tarball" "$@"
}

# Debian 13 in a folder, and a build of the tarball there. Its warnings are of other compilers and libraries, and stop
# nobody. It counts which lines run: the one build without optimisation is the one to ask.
build_debian13() {
  need tarball || return 1
  if [ ! -d "$debian13" ]; then
    rm -rf "$debian13.new"
    debootstrap --variant=minbase trixie "$debian13.new" && mv "$debian13.new" "$debian13" || return 1
  fi
  # shellcheck disable=SC2016  # For the inner shell.
  in_debian13 env BUILD_TARGETS="src/app/shoal $(unit_targets "${debian13_units[@]}")
    ${gossip_decoders[*]/#/test/fuzz/replay-}" root=/mnt bash -c '. test/packages.sh &&
    need_packages $BUILD_PACKAGES $UNIT_PACKAGES procps && need_build build -Dbuildtype=plain -Db_coverage=true'
}
