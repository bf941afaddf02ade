// Helps a command that needs every HAProxy to deal with sidecars (the shoal processes beside HAProxy) that it cannot
// reach. The HAProxy of such a sidecar may still be serving, with the servers and weights that it had.
#pragma once

#include <cstdint>
#include <string>

#include "admin/shares.h"
#include "base/time.h"

namespace shoal::cli {

/// Returns "NAME: REASON" for the first few sidecars that are absent or silent, or an empty string if there are none.
[[nodiscard]] std::string unreached_text(const admin::ShareAnswer& answer);

/// SidecarWait gives a sidecar that is just restarting the time to return, before a command makes a change.
class SidecarWait {
 public:
  /// Our systemd units restart a sidecar after 1 s, and it then needs time to rejoin. Within this time gossip or etcd
  /// also notices that a silent sidecar has crashed, so that the refusal can name the fix.
  static constexpr Duration kLimit = 10s;

  enum class Verdict : std::uint8_t { kProceed, kWait, kGiveUp };

  /// Call this with each new answer.
  [[nodiscard]] Verdict judge(Instant now, const admin::ShareAnswer& answer);

 private:
  Instant since_ = kNever;
};

}  // namespace shoal::cli
