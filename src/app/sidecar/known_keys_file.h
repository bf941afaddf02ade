// KnownKeysFile saves what etcd::RestoredKeys knows beside haproxy.state_file, so that the next sidecar notices a
// restore of etcd too. Unlike the servers in the state file, this knowledge is valid however old it is.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "etcd/restored_keys.h"
#include "reactor/loop.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class KnownKeysFile {
 public:
  /// Nothing is read or written if `state_file` is empty.
  KnownKeysFile(reactor::Loop& loop, const std::string& state_file);

  /// Returns an empty string if there is no readable file.
  [[nodiscard]] std::string read() const;
  /// Starts a write if one is due. Call this at the end of each event loop iteration.
  void follow(const etcd::RestoredKeys& keys);
  /// Writes any unsaved changes, and waits for that.
  void close(const etcd::RestoredKeys& keys);

 private:
  void write(const etcd::RestoredKeys& keys);
  void on_written(const Result<void>& written);

  reactor::Loop& loop_;
  const std::string path_;
  std::uint64_t saved_changes_ = 0;
  Instant write_at_{};
  reactor::Timer timer_;  // This timer only wakes the event loop, so that follow() runs.
  reactor::BackgroundJob job_;
};

}  // namespace shoal::app
