// Lists the HAProxy versions that can be simulated, and how they differ. Each version's real responses are recorded in
// test/vectors/haproxy. haproxy_model.cc implements the behaviour that all versions share.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace shoal::test {

enum class HaproxyVersion : std::uint8_t { k26, k30, k32, k34 };
inline constexpr std::array kHaproxyVersions = {HaproxyVersion::k26, HaproxyVersion::k30, HaproxyVersion::k32,
                                                HaproxyVersion::k34};

struct VersionFacts {
  std::string_view release;  // This version's responses are recorded in test/vectors/haproxy/<release>.txt.

  // ---- differences in behaviour
  bool sets_cookie = true;    // True if `add server` assigns a cookie value when the backend's cookie is `dynamic`.
  bool has_idle_pool = true;  // True if an added server keeps idle connections even without `pool-max-conn`.
  bool closes_idle = true;    // True if `del server` closes idle connections instead of failing because of them.
  bool idles_late = true;     // True if a request that ends during maintenance leaves an idle connection open.
  // True if HAProxy responds to `set server ... addr` first, and changes the address a moment later.
  bool moves_late = true;

  // ---- differences in the responses on the runtime socket
  bool ends_with_empty_line = true;  // True if every response ends with an empty line, even for `del server`.
  bool names_changes_alone = true;   // True if the response to `set server ... addr` mentions only what changed.
  // True if `show stat` reports a new server with the weight given to `add server`. Otherwise it reports weight 1.
  bool tells_first_weight = false;
  // True if the error message names the backend when `add server` fails because of a static balancing algorithm.
  bool names_static_pool = false;
  std::string_view info_of_bytes;    // Names the `show info` field for spliced bytes, which 2.6 misspells.
  std::string_view more_info;        // These extra lines appear at the end of `show info`.
  std::string_view newest_info;      // These lines of `show info` follow `more_info`.
  std::string_view more_columns;     // These extra columns of `show stat` precede the columns of stats modules.
  std::string_view more_of_servers;  // A server's row has these values in the extra `show stat` columns.
  std::string_view more_of_pools;
};

[[nodiscard]] const VersionFacts& facts_of(HaproxyVersion version);

}  // namespace shoal::test
