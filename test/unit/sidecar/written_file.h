// Does for a Harness what the shell does for HAProxy's configuration file: writes it, probes, and reloads HAProxy.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "harness.h"
#include "sidecar/file/file_servers.h"

namespace shoal::sidecar {

struct WrittenFile {
  explicit WrittenFile(Harness& harness) : h(harness) {}

  /// The names in the file, sorted.
  std::string write() {
    servers = selection.select(h.now, *h.core, servers);
    if (probe()) servers = selection.select(h.now, *h.core, servers);
    std::sort(servers.begin(), servers.end(),
              [](const auto& a, const auto& b) { return a.name.view() < b.name.view(); });
    std::string names;
    for (const haproxy::FileServer& s : servers) (names += names.empty() ? "" : " ") += s.name.view();
    return names;
  }

  /// True if the file may have to change.
  bool probe() {
    std::vector<Connect> due;
    selection.take_probes(h.now, SIZE_MAX, due);
    bool is_news = false;
    for (const Connect& connect : due) {
      const auto of_host = h.host_result.find(connect.place.addr.raw().back());
      const ConnectResult result = of_host != h.host_result.end() ? of_host->second : h.leaving_result;
      is_news = selection.on_probe_result(h.now, connect.id, result) || is_news;
    }
    return is_news;
  }

  void reload() {
    h.haproxy().reload();
    for (const haproxy::FileServer& s : servers) {
      h.haproxy().put("shoal", {std::string(s.name.view()), std::string(to_text(s.address.addr).view()), s.address.port,
                                haproxy::ServerId(s.address).value(), 0, false, s.weight, true});
    }
  }

  Harness& h;
  FileServers selection;
  std::vector<haproxy::FileServer> servers;
};

}  // namespace shoal::sidecar
