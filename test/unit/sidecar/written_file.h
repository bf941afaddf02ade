// WrittenFile simulates writing haproxy.cfg and reloading HAProxy, for tests in which a Harness runs a sidecar against
// a fake HAProxy.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "harness.h"
#include "sidecar/file/file_servers.h"

namespace shoal::sidecar {

struct WrittenFile {
  explicit WrittenFile(Harness& harness) : h(harness) {}

  /// Updates the simulated file, and returns the names of its servers, sorted and separated by spaces.
  std::string write() {
    if (!servers.empty() && !std::exchange(is_told, true)) h.file_servers(servers);
    servers = file_servers(h.now, *h.core, servers);
    std::sort(servers.begin(), servers.end(),
              [](const auto& a, const auto& b) { return a.name.view() < b.name.view(); });
    std::string names;
    for (const haproxy::FileServer& s : servers) (names += names.empty() ? "" : " ") += s.name.view();
    return names;
  }

  void reload() {
    h.haproxy().reload();
    for (const haproxy::FileServer& s : servers) {
      h.haproxy().put("shoal", {std::string(s.name.view()), std::string(to_text(s.address.addr).view()), s.address.port,
                                haproxy::ServerId(s.address).value(), 0, false, s.weight, true});
    }
  }

  Harness& h;
  bool is_told = false;
  std::vector<haproxy::FileServer> servers;
};

}  // namespace shoal::sidecar
