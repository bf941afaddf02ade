# shellcheck shell=bash disable=SC2034  # The callers use the variables.
# Configures the quick build that test/run, test/quick and the demo share. The build is not optimised, and uses clang,
# precompiled standard headers and the mold linker. It takes half as long as an unoptimised build with g++.

# ccache caches files that use a precompiled header only if CCACHE_SLOPPINESS has this value.
PRECOMPILED_SLOPPINESS=pch_defines,time_macros

# Prints the path of a header that includes the common standard headers, and has been precompiled with these flags.
# The path changes with the flags, the compiler and the libraries, so a stale header is never used.
precompiled_header() {  # Usage: precompiled_header FLAG...
  local names=(algorithm array charconv chrono functional map memory optional set span string string_view variant
    vector)
  local versions header
  versions=$(dpkg-query --show 'clang*' 'libstdc++-*-dev' libc6-dev linux-libc-dev)
  header=$TEST_CACHE/precompiled/$(sha256sum <<<"$* ${names[*]} $versions" | cut -c 1-16)/standard.h
  if [ ! -f "$header.gch" ]; then
    mkdir -p "$(dirname "$header")" && printf '#include <%s>\n' "${names[@]}" >"$header" &&
      clang++ "$@" -fpch-instantiate-templates -Xclang -fno-pch-timestamp -x c++-header "$header" -o "$header.gch" ||
      return 1
  fi
  echo "$header"
}

configure_quick_build() {  # Usage: configure_quick_build DIR
  # clang rejects a precompiled header that was built with different language options than the source file. These flags
  # override the project's own, so that the header and the sources match. libstdc++'s assertions stay enabled.
  local flags=(-std=c++20 -pthread -fno-exceptions -fno-rtti -D_FILE_OFFSET_BITS=64 -D_GNU_SOURCE -D_GLIBCXX_ASSERTIONS
    -fno-stack-protector -fcf-protection=none)
  [ "$(uname -m)" != aarch64 ] || flags+=(-mbranch-protection=none)
  local header werror=false
  header=$(precompiled_header "${flags[@]}") || return 1
  [[ $(clang++ -dumpversion) != 14.* ]] || werror=true  # Warnings are errors only with CI's version of clang.
  # shellcheck disable=SC2086
  CC="ccache clang" CXX="ccache clang++" configure_build "$1" -Dtests=true -Dwerror=$werror -Dbuildtype=plain \
    -Db_staticpic=false -Db_pie=false -Dcpp_args="${flags[*]} -include $header" -Dcpp_link_args=-fuse-ld=mold \
    ${BUILD_OPTIONS:-}
}
