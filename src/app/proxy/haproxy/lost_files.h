// LostFiles notices that proxy.dir, its lock or one of the sockets in it has been deleted, or that a failed reload has
// left a dead socket. Nothing else would notice in time, because open connections and locks keep working.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"
#include "base/retry_state.h"
#include "config/config.h"

namespace shoal::app {

class LostFiles {
 public:
  LostFiles(const config::Config& config, Log& log);

  /// Returns true if a file is lost, after making the directories again. The files are left to their owners. A loss
  /// that lasts is reported less and less often. `is_socket_dead` says that HAProxy serves, but refuses its socket.
  [[nodiscard]] bool restore_directory(Instant now, bool is_socket_dead);
  void reset_backoff() { retry_.reset(); }

 private:
  struct Watched {
    std::string path;
    bool is_required = false;
    bool was_seen = false;
  };

  /// Returns the path of a file that is lost, or an empty string. A socket that only some configurations have is
  /// reported once, and only if an earlier call has seen it.
  [[nodiscard]] std::string find();

  const config::Config& config_;
  Log& log_;
  Rng rng_;
  std::vector<Watched> watched_;
  RetryState retry_;
};

}  // namespace shoal::app
