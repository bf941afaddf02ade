// DroppedLogs reports the lines that HAProxy has dropped from its log, such as the access log. HAProxy never waits to
// log. It drops a line if the reader is behind, or if another of its threads is writing, and only counts that in
// `show info`. Each new HAProxy process counts from zero.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "base/log.h"
#include "base/time.h"
#include "config/config.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::status {

class DroppedLogs {
 public:
  /// Call this often, with the latest `show info` of each HAProxy. `proxy` is the index in haproxy.sockets.
  void observe(Instant now, std::size_t proxy, const haproxy::Info& info, Log& log);
  void find_trouble(Instant now, std::vector<admin::Finding>& out) const;
  void measure(admin::Exposition& out) const;

 private:
  struct Process {
    std::uint64_t pid = 0;
    std::uint64_t start_time_sec = 0;
    std::uint64_t dropped = 0;
  };

  std::array<Process, config::kSocketsMax> processes_{};
  std::uint64_t total_ = 0;
  std::uint64_t logged_ = 0;  // The log has reported this much of `total_`.
  std::uint64_t recent_ = 0;  // The finding reports this much of `total_`.
  Instant log_at_{};
  Instant shown_until_{};
};

/// LogOutput reports that the lines are lost after HAProxy has written them to its stdout.
struct LogOutput {
  bool has_no_reader = false;
  std::string write_error;  // This says why the helper process cannot write the log's file, or is empty.

  void find_trouble(std::vector<admin::Finding>& out) const;
  void measure(admin::Exposition& out) const;
};

}  // namespace shoal::status
