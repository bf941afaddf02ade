// Parses resolv.conf(5). We do not leave this to c-ares, because its versions support different subsets of the format.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace shoal::reactor {

struct ResolvConf {
  static constexpr std::size_t kServersMax = 8;
  static constexpr std::size_t kDomainsMax = 32;

  /// Unknown lines and options are ignored, and numbers are clamped to glibc's limits.
  [[nodiscard]] static ResolvConf parse(std::string_view text);
  /// Reads the file and applies the environment variables LOCALDOMAIN and RES_OPTIONS. The search domain defaults to
  /// the domain part of the host name. A missing file is treated as empty.
  [[nodiscard]] static ResolvConf read(const std::string& path);

  /// Fills `out` with the fully qualified names to try for `name`, in order, each with a trailing dot. If `as_is_first`
  /// is true, the name without a search domain comes first regardless of `ndots`. The memory of `out` is reused.
  void candidates(std::string_view name, bool as_is_first, std::vector<std::string>& out) const;

  /// There is always at least one server. Each is an IP address with an optional port, or a link-local address followed
  /// by `%interface`.
  std::vector<std::string> servers;
  std::vector<std::string> domains;
  int ndots = 1;
  Duration timeout = 5s;
  int attempts = 2;
  bool rotate = false;
  bool use_tcp = false;
  bool use_edns = false;
};

}  // namespace shoal::reactor
