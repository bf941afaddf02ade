// Checks what docs/haproxy.md promises of backups:
//
//   No backup gets a request while an active task is healthy, not even while a new process is being filled.
//   Only the first healthy backup by node name gets requests, or each of them with `option allbackups`.
//   The last active server yields to a healthy backup when its task is unready.
//
// A rolled-back task comes after all others, so it takes no part in this order. VersionChecker finds a backend that
// stays empty beside a healthy backup, and FloorChecker an active server that yields because gossip has failed.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "sim/sidecar_backend_watch.h"

namespace shoal::test {

class BackupChecker final : public BackendChecker {
 public:
  void check(World& world, const BackendView& backend) override;

 private:
  struct Conditions {
    Instant unready_since = kNever;  // Only unready tasks have had requests since then.
    Condition keeps_unready;
    Condition leaves_backup_out;
    std::vector<Condition> is_in_place;  // The index is that of BackendView::tasks.
  };

  void check_order(World& world, const BackendView& backend);
  void check_takeover(World& world, const BackendView& backend);

  std::map<BackendKey, Conditions> conditions_;
};

}  // namespace shoal::test
