// Defines blockers, the faults that keep a sidecar from adding servers to its HAProxy, or a `shoal task` process from
// registering in etcd. The list of blockers is rebuilt from the current state whenever it is needed, so a blocker
// disappears with its cause. The log, `shoal status`, `shoal health --ready`, `shoal doctor` and the metric
// shoal_blocked all use this list. The liveness check does not.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "admin/health.h"
#include "base/log.h"
#include "base/time.h"

namespace shoal::admin {

// These are the values of Blocker::cause. They appear as a metric label, in JSON and in the log.
inline constexpr std::string_view kCauseEtcd = "etcd";
inline constexpr std::string_view kCauseHaproxy = "haproxy";
inline constexpr std::string_view kCauseBackend = "backend";
inline constexpr std::string_view kCauseTemplate = "template";
inline constexpr std::string_view kCauseConfigFile = "config_file";
inline constexpr std::string_view kCauseReload = "reload";
inline constexpr std::string_view kCauseNotLoaded = "not_loaded";
inline constexpr std::string_view kCauseJoin = "join";
inline constexpr std::array kCausesOfTask = {kCauseEtcd};
inline constexpr std::array kCausesOfSidecar = {kCauseEtcd,       kCauseHaproxy, kCauseBackend,   kCauseTemplate,
                                                kCauseConfigFile, kCauseReload,  kCauseNotLoaded, kCauseJoin};

struct Blocker {
  /// Logged records what the code that detects the fault already logs by itself: nothing, the fault's start, or its
  /// start and end. BlockerLog does not repeat those lines.
  enum class Logged : std::uint8_t { kNothing, kStart, kStartAndEnd };

  std::string cause;
  // `about` names the affected file, socket or key. `cause` and `about` together identify a blocker.
  std::string about;
  std::string reason;
  std::string matters;  // This describes the impact of the fault.
  std::string fix;      // This is empty if `reason` already includes the fix.
  bool fails_ready = false;
  Logged logged = Logged::kStart;
};
using Blockers = std::vector<Blocker>;

Blocker& add_blocker(Blockers& out, std::string_view cause, std::string_view about, std::string_view reason,
                     std::string_view matters, std::string_view fix, bool fails_ready);

/// Returns `ready` with the blockers' reasons appended, skipping duplicates. The result becomes unhealthy if any
/// blocker has `fails_ready` set.
[[nodiscard]] Health with_blockers(Health ready, const Blockers& blockers);
/// Returns the result of /joinedz, a health check for load balancers. The check fails only while a new sidecar cannot
/// serve yet, or a HAProxy is unreachable. Other blockers, such as a later etcd outage, are ignored. They can affect
/// all proxies at once, and the load balancer would then drop every proxy although each still serves requests.
[[nodiscard]] Health sidecar_joined(const SidecarFacts& facts, const Blockers& blockers);
[[nodiscard]] Finding finding_of(const Blocker& blocker);
/// Writes the gauge shoal_blocked. `causes` lists every cause that is possible in this process's role.
void measure_blockers(Exposition& out, std::span<const std::string_view> causes, const Blockers& blockers);

/// Returns the suggested fix for an error message from the etcd client.
[[nodiscard]] std::string_view etcd_fix(std::string_view reason);

/// BlockerLog logs a blocker's first eight distinct reasons, once each, and another line when the blocker ends.
class BlockerLog {
 public:
  /// A reason is logged only after it has lasted this long, which keeps transient faults out of the log.
  static constexpr Duration kLasts = 1s;

  void update(Instant now, const Blockers& blockers, Log& log);
  /// Returns when `update` must be called again even if the blockers have not changed.
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Entry {
    std::string cause, about, reason;
    Instant since;
    Instant log_at = kNever;             // `reason` is due to be logged at this time.
    std::vector<std::string> reasons{};  // These reasons have already been logged.
    bool logs_end = false;
  };
  std::vector<Entry> entries_;
};

}  // namespace shoal::admin
