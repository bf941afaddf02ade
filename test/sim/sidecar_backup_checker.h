// BackupChecker checks the guarantees that test/sim/laws/README.md gives for backup servers:
//
//   - No backup gets a request while an active (non-backup) task is healthy. This is true even while the sidecar is
//     restoring the servers after a reload.
//   - Only the healthy backup whose node name sorts first gets requests. With `option allbackups`, all healthy ones do.
//   - A healthy backup takes over when the last active task becomes unready.
//
// If an operator has rolled back a version of the service, its tasks do not count as healthy here, because they serve
// only as a last resort.
//
// Two related faults are detected elsewhere. VersionChecker reports a backend that serves nothing despite a healthy
// backup. FloorChecker reports an active server that is taken out merely because gossip has failed.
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
    // Since this time, only unready tasks have received requests although a backup is healthy.
    Instant unready_since = kNever;
    Condition keeps_unready;
    Condition leaves_backup_out;
    std::vector<Condition> is_in_place;  // This vector is indexed like BackendView::tasks.
  };

  void check_order(World& world, const BackendView& backend);
  void check_takeover(World& world, const BackendView& backend);

  std::map<BackendKey, Conditions> conditions_;
};

}  // namespace shoal::test
