// What keeps the servers from HAProxy's configuration file, or that file from HAProxy.
//
// Such a fault fails readiness only while HAProxy depends on the file (haproxy.mode "reload" and "render") and its
// servers are not the wanted ones: a bad template reaches all proxies at once, and they still serve.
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

namespace shoal::diagnosis {

class FileBlockers {
 public:
  /// `reloader` is null unless the mode is "reload". All outlive this object.
  FileBlockers(const config::Haproxy& settings, const sidecar::Core& core, const sidecar::ConfigSync& sync,
               const haproxy::Reloader* reloader)
      : settings_(settings), core_(core), sync_(sync), reloader_(reloader) {}

  using Wanted = std::function<std::vector<haproxy::FileServer>()>;

  /// Compares the file, HAProxy's tables and the wanted servers. About once a second.
  void compare(Instant now, const Wanted& wanted);
  /// There are servers, and a HAProxy has none of them: no fault yet, but nothing is served.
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
  bool is_file_behind_ = false;  // It has other servers than the wanted ones. Known only while writing fails.
};

}  // namespace shoal::diagnosis
