// resolv.conf(5), read here because the versions of c-ares understand different parts of it.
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

  /// What is not understood is ignored, and numbers are cut to glibc's limits.
  [[nodiscard]] static ResolvConf parse(std::string_view text);
  /// The file, with what the host's name, LOCALDOMAIN and RES_OPTIONS add to it. A missing file is an empty one.
  [[nodiscard]] static ResolvConf read(const std::string& path);

  /// The full names that `name` may stand for, best first, each with a dot at its end. The memory of `out` is reused.
  void candidates(std::string_view name, bool as_is_first, std::vector<std::string>& out) const;

  /// At least one. An address, perhaps with a port; a link-local one with `%` and its interface.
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
