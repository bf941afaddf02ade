// The versions of HAProxy that the simulator has: those of which there is a recording in test/vectors/haproxy. What
// distinguishes them is one row of a table; haproxy_model.cc does and says the rest, which is common to all.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace shoal::test {

enum class HaproxyVersion : std::uint8_t { k26, k30, k32, k34 };
inline constexpr std::array kHaproxyVersions = {HaproxyVersion::k26, HaproxyVersion::k30, HaproxyVersion::k32,
                                                HaproxyVersion::k34};

struct VersionFacts {
  std::string_view release;  // Its recording is test/vectors/haproxy/RELEASE.txt.

  // ---- what it does
  bool sets_cookie = true;    // A new server gets a value where the pool's cookie is `dynamic`.
  bool has_idle_pool = true;  // A new server keeps connections for reuse, also without `pool-max-conn`.
  bool closes_idle = true;    // `del server` does, instead of refusing because of them.
  bool idles_late = true;     // A request that ends in maintenance leaves an idle connection.
  bool moves_late = true;     // `set server ... addr` is carried out a moment after its answer.

  // ---- what it says
  bool ends_with_empty_line = true;  // Also the answers to `del server`.
  bool names_changes_alone = true;   // `set server ... addr`
  bool tells_first_weight = false;   // `show stat` has that of `add server`, not 1.
  bool names_static_pool = false;    // When it refuses `add server` for the algorithm.
  std::string_view info_of_bytes;    // The name of a line of `show info`.
  std::string_view more_info;        // The lines at its end.
  std::string_view newest_info;      // And behind those.
  std::string_view more_columns;     // The last of `show stat` but for the modules',
  std::string_view more_of_servers;  // and what stands there.
  std::string_view more_of_pools;
};

[[nodiscard]] const VersionFacts& facts_of(HaproxyVersion version);

}  // namespace shoal::test
