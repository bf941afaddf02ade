// The last good pool on disk (haproxy.state_file): read once at the start, written anew some seconds after the pool has
// changed. A file that cannot be written costs one warning and a finding; the sidecar goes on without.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"
#include "sidecar/core.h"

namespace shoal::app {

class PoolFile {
 public:
  /// Older than this nobody's place is sure to be his any more: then only its rules are used.
  static constexpr Duration kAgeMost = 10min;
  /// Between two writings, so that a storm of changes costs few.
  static constexpr Duration kWriteEvery = 5s;
  static constexpr Duration kWriteSoon = 100ms;
  /// An unchanged pool is written so often, so that its age says when the sidecar was last alive.
  static constexpr Duration kRefreshEvery = 1min;
  /// A write that has failed is repeated after this time.
  static constexpr Duration kRetryAfter = 10s;

  PoolFile(reactor::Loop& loop, Log& log);

  /// What an earlier life wrote; empty when there is nothing usable. An empty path: none, and nothing is ever written.
  [[nodiscard]] sidecar::LastPool open(const std::string& path, std::size_t servers_max);
  /// Writes what `core` wants from now on. It outlives this object's use.
  void follow(const sidecar::Core& core);
  /// Before each writing it adds what the core does not know.
  void set_completer(std::function<void(sidecar::LastPool&)> completer) { completer_ = std::move(completer); }
  /// `on_begun` is called when a write takes its contents, and `on_ended` with the result of that write.
  void listen(std::function<void()> on_begun, reactor::BackgroundJob::Done on_ended);
  [[nodiscard]] bool is_on() const { return !path_.empty(); }
  /// For what is rare, and matters. The write begins after `delay`, which counts from the end of a running write.
  void write_soon(Duration delay = kWriteSoon);
  /// Writes once more, and waits for it.
  void close();
  /// Adds a finding if the last write has failed.
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  void pump();
  [[nodiscard]] Result<void> write() const;
  void on_written(const Result<void>& written);

  reactor::Loop& loop_;
  Log& log_;
  std::string path_;
  const sidecar::Core* core_ = nullptr;
  std::function<void(sidecar::LastPool&)> completer_;
  std::function<void()> on_begun_;
  reactor::BackgroundJob::Done on_ended_;
  std::uint64_t written_changes_ = 0;
  Instant refresh_at_{};
  bool is_urgent_ = false;
  Duration urgent_delay_{};
  std::string error_;  // This is empty unless the last write has failed.
  reactor::Timer timer_;
  reactor::BackgroundJob writing_;
};

}  // namespace shoal::app
