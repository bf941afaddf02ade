// FileBlockers reports faults that stop the sidecar (the shoal process beside HAProxy) from writing its servers into
// haproxy.cfg, or stop HAProxy from loading that file.
//
// Such a fault fails the sidecar's readiness check only if HAProxy gets its servers from the file (haproxy.mode
// "reload" or "render") and those servers are out of date. Otherwise one bad template would make all proxies unready at
// once, although they still serve correctly.
#pragma once

#include <array>
#include <functional>
#include <vector>

#include "admin/blockers.h"
#include "config/config.h"
#include "haproxy/runtime/reloader.h"
#include "sidecar/core.h"
#include "sidecar/file/config_sync.h"
#include "sidecar/file/load_check.h"

namespace shoal::status {

class FileBlockers {
 public:
  /// `reloader` is null unless haproxy.mode is "reload". All arguments must outlive this object.
  FileBlockers(const config::Haproxy& settings, const sidecar::Core& core, const sidecar::ConfigSync& sync,
               const haproxy::Reloader* reloader)
      : settings_(settings), core_(core), sync_(sync), reloader_(reloader) {}

  using Wanted = std::function<std::vector<haproxy::FileServer>()>;

  /// Compares the servers in the file with those in each HAProxy, and with those that the file should have (`wanted`).
  /// Call it about once a second.
  void compare(Instant now, const Wanted& wanted);
  /// Returns true if there are servers to load, but some HAProxy has none yet. This is not a fault, but that HAProxy
  /// cannot serve requests.
  [[nodiscard]] bool awaits_first_servers() const;
  void add_to(admin::Blockers& out) const;

 private:
  [[nodiscard]] bool feeds_haproxy() const { return settings_.mode != config::Mode::kRuntime && !settings_.dry_run; }
  [[nodiscard]] bool has_marker(std::string_view backend) const;
  [[nodiscard]] sidecar::ServerDigest digest_of(const std::vector<haproxy::FileServer>& servers) const;
  [[nodiscard]] sidecar::ServerDigest digest_of(const sidecar::HaproxyInstance& proxy) const;

  const config::Haproxy& settings_;
  const sidecar::Core& core_;
  const sidecar::ConfigSync& sync_;
  const haproxy::Reloader* reloader_;
  std::array<sidecar::LoadCheck, config::kSocketsMax> loads_{};
  sidecar::ServerDigest in_file_;
  // This is true if the servers in the file differ from the wanted servers. We check that only while the file cannot be
  // updated.
  bool is_file_behind_ = false;
};

}  // namespace shoal::status
