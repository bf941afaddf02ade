// What stops a shoal's work now: what keeps a sidecar from bringing servers into HAProxy, or a task from registering.
// A role makes this list from its present state at each question, so an entry goes when its cause does. The log,
// `shoal status`, `shoal health --ready`, `shoal doctor` and the metric are all made from the list. Liveness is not.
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

// Causes: the label of the metric, and a field in the JSON and the log.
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
  /// What has a log line of its own, written by whoever found the fault.
  enum class Logged : std::uint8_t { kNothing, kStart, kStartAndEnd };

  std::string cause;
  std::string about;  // The file, socket or key. With `cause` it tells one blocker from another.
  std::string reason;
  std::string matters;  // What follows from it.
  std::string fix;      // Empty where `reason` says it.
  bool fails_ready = false;
  Logged logged = Logged::kStart;
};
using Blockers = std::vector<Blocker>;

Blocker& add_blocker(Blockers& out, std::string_view cause, std::string_view about, std::string_view reason,
                     std::string_view matters, std::string_view fix, bool fails_ready);

/// `ready`, with the reason of each blocker that it does not name yet; red if one of them fails it.
[[nodiscard]] Health with_blockers(Health ready, const Blockers& blockers);
/// /joinedz, for a load balancer: red only while the sidecar is joining or a HAProxy is away. The other causes can hit
/// all proxies at once while they serve.
[[nodiscard]] Health sidecar_joined(const SidecarFacts& facts, const Blockers& blockers);
[[nodiscard]] Finding finding_of(const Blocker& blocker);
/// `causes`: all that the role can have.
void measure_blockers(Exposition& out, std::span<const std::string_view> causes, const Blockers& blockers);

/// What to do about a `reason` that the etcd client gives.
[[nodiscard]] std::string_view etcd_fix(std::string_view reason);

/// Logs each blocker once for each reason, and once when it is over.
class BlockerLog {
 public:
  /// What is over sooner is not logged here.
  static constexpr Duration kLasts = 1s;

  void update(Instant now, const Blockers& blockers, Log& log);
  /// When `update` is due although nothing has changed.
  [[nodiscard]] Instant next_deadline() const;

 private:
  struct Entry {
    std::string cause, about, reason;
    Instant since;
    Instant log_at = kNever;             // Of `reason`.
    std::vector<std::string> reasons{};  // That were logged.
    bool logs_end = false;
  };
  std::vector<Entry> entries_;
};

}  // namespace shoal::admin
