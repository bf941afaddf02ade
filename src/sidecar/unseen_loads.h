// UnseenLoads tracks whether a new HAProxy process, which the sidecar has not noticed yet, may be sending requests to a
// server. It does no I/O.
//
// A new process loads its servers from the haproxy.cfg that the sidecar writes, and uses them at once. The sidecar may
// take 50 ms to notice that process. Meanwhile it still queries the old process, where the server may look drained or
// absent. So a task is not told that its server is drained
//
//   - while the sidecar itself is reloading HAProxy, or
//   - while the server is in the file (or was until recently) but has not been seen in a running process, because
//     another program may reload HAProxy at any time.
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
  kDue,      // The sidecar is preparing a reload.
  kLoading,  // The sidecar has requested a reload, and the new process has not responded yet.
};

struct FileState {
  std::uint64_t hash = 0;  // The hash changes whenever `servers` does.
  std::span<const haproxy::FileServer> servers;
  OwnReload reload = OwnReload::kNone;
};

class UnseenLoads {
 public:
  /// A server is still tracked for this long after it has left the file, because a starting HAProxy may have read the
  /// earlier file. This is the time that HAProxy takes to load 10,000 servers on a busy machine.
  static constexpr Duration kLoadTakes = 2s;
  /// Each stage of a reload blocks drains for at most this long, so that a stuck reload (on a stalled disk, for
  /// example) does not block the drains of all services.
  static constexpr Duration kStageCountsFor = 5s;

  /// Takes in the current state of the file and the HAProxies. Returns true if may_have() may have become false for
  /// some server, so that waiting drains should be checked again.
  bool follow(Instant now, const FileState& file, std::span<const HaproxyInstance> proxies);
  [[nodiscard]] bool may_have(std::string_view backend, std::string_view server) const;
  /// Like may_have(), but checks the servers that the same task had before it changed its port.
  [[nodiscard]] bool may_have_former(std::string_view backend, std::string_view server) const;

 private:
  struct Line {
    haproxy::BackendName backend;
    haproxy::ServerName server;
    Instant until = kNever;  // The entry expires at this time, which is kNever while the server is in the file.
  };

  void on_file_changed(Instant now, std::span<const haproxy::FileServer> servers);

  std::uint64_t file_hash_ = 0;
  std::vector<std::uint64_t> in_file_;  // Holds the sorted hashes of the server names in the file.
  std::vector<Line> unseen_;
  OwnReload stage_ = OwnReload::kNone;
  Instant stage_since_{};
  Instant check_at_{};
  bool is_reloading_ = false;
};

}  // namespace shoal::sidecar
