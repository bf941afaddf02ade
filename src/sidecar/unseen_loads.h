// Whether a HAProxy process that the sidecar has not met yet may be sending requests to a server. Pure.
//
// A new process takes its servers from the written file, and uses them at once. The sidecar may need 50 ms to notice
// it, and meanwhile reads the old process, which has drained the server or has never had it. So a task is not told that
// it is drained
//
//   - while the sidecar itself is reloading HAProxy, or
//   - while its server is in the file, or was a moment ago, and no process has shown it. Anybody may reload that file.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "haproxy/config/config_template.h"
#include "sidecar/runtime/haproxy_instance.h"

namespace shoal::sidecar {

enum class OwnReload : std::uint8_t {
  kNone,
  kDue,      // The sidecar is preparing one.
  kLoading,  // It has asked for one, and the new process has not answered yet.
};

struct FileState {
  std::uint64_t hash = 0;  // It changes with the servers.
  std::span<const haproxy::FileServer> servers;
  OwnReload reload = OwnReload::kNone;
};

class UnseenLoads {
 public:
  /// HAProxy loads 10,000 servers in this time on a busy machine.
  static constexpr Duration kLoadTakes = 2s;
  /// A reload that is stuck, as on a stalled disk, must not hold up the drains of all services.
  static constexpr Duration kStageCountsFor = 5s;

  /// Returns true if `may_have` has become false for some server.
  bool follow(Instant now, const FileState& file, std::span<const HaproxyInstance> proxies);
  [[nodiscard]] bool may_have(std::string_view backend, std::string_view server) const;
  /// The same for the servers that the task of this one had at other ports.
  [[nodiscard]] bool may_have_former(std::string_view backend, std::string_view server) const;

 private:
  struct Line {
    haproxy::BackendName backend;
    haproxy::ServerName server;
    Instant until = kNever;  // kNever while the file has it.
  };

  void on_file_changed(Instant now, std::span<const haproxy::FileServer> servers);

  std::uint64_t file_hash_ = 0;
  std::vector<std::uint64_t> in_file_;  // The hashes of its servers' names, sorted.
  std::vector<Line> unseen_;
  OwnReload stage_ = OwnReload::kNone;
  Instant stage_since_{};
  Instant check_at_{};
  bool is_reloading_ = false;
};

}  // namespace shoal::sidecar
