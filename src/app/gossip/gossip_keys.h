// The operator's gossip keys: from `gossip.key`, or from serf's keyring file, which is written again when a key query
// has changed the ring.
#pragma once

#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/process/background_job.h"
#include "serf/keyring_file.h"
#include "wire/keyring.h"

namespace shoal::app {

/// The first encrypts; none: gossip is plain. The error names the setting and the fix, and no key.
[[nodiscard]] Result<serf::KeyList> load_gossip_keys(const config::Gossip& gossip);
/// Writes the ring to the keyring file, mode 0600. REQUIRES: there is such a setting.
[[nodiscard]] Result<void> save_gossip_keys(const config::Gossip& gossip, const wire::Keyring& ring);

/// Writes the keyring file in the background, so that a slow disk costs the loop half a second at most.
class KeyringWriter {
 public:
  /// `gossip` and `log` outlive this.
  KeyringWriter(reactor::Loop& loop, const config::Gossip& gossip, Log& log);

  /// If the error's code is reactor::kStalled, the ring is written as soon as the disk allows it. `ring` must then live
  /// as long as the loop runs.
  [[nodiscard]] Result<void> save(const wire::Keyring& ring);
  /// Whether the file is still to get the last change.
  [[nodiscard]] bool is_behind() const { return job_.is_running(); }

 private:
  void write(const wire::Keyring& ring);
  void on_written(const Result<void>& written);

  const config::Gossip& gossip_;
  Log& log_;
  reactor::BackgroundJob job_;
  const wire::Keyring* changed_ring_ = nullptr;  // The keyring has changed again while the job was running.
  Result<void> result_;
  bool is_late_ = false;
};

}  // namespace shoal::app
