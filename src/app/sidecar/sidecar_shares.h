// SidecarShares selects each backend's share rule, which gives percentages of the requests to tasks (instances of the
// user's service) with certain tags. A rule set by a shoal command overrides a rule in the settings. The selected rules
// and the sidecar's preferred zone are passed to sidecar::Core ("the core"), which manages HAProxy's servers.
#pragma once

#include <functional>
#include <string_view>

#include "app/control/share_service.h"
#include "app/sidecar/task_tags.h"
#include "base/log.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "sidecar/core.h"

namespace shoal::app {

class SidecarShares {
 public:
  using Change = std::function<bool(sidecar::ShareRules&)>;
  /// This callback must forward its arguments to Core::change_shares.
  using TellCore = std::function<void(std::string_view backend, const Change&)>;

  SidecarShares(reactor::Loop& loop, const config::Config& config, Log& log, const TaskTags& tags, TellCore tell_core)
      : config_(config),
        log_(log),
        tags_(tags),
        tell_core_(std::move(tell_core)),
        loop_(loop),
        event_timer_(loop, [this] { follow_core(); }) {}

  /// Call this before the core learns of any task. Both arguments must stay valid while this object is in use.
  void start(const sidecar::Core& core, ShareService& share_service);
  void on_settings_changed();
  /// Restores from the state file the rule's share::RuleMemory: the service versions that were running when the rule
  /// was set, by which leftover versions are told from new releases. Does nothing unless the backend's current rule
  /// comes from the settings and has the same text as `saved`.
  void restore_memory(const share::VersionedRule& saved);
  /// Call this when a share::RuleMemory has changed, or when part of a rule has become obsolete, as `version=v2 100%`
  /// does once v3 has replaced all v2 tasks. The work is deferred, so it is safe to call this from inside the core.
  void on_rule_event() { event_timer_.at(loop_.now()); }
  /// Pass true while other members have rules that this sidecar has not received. Until false is passed, no server
  /// enters rotation and no weight changes, so the caller must apply a timeout. REQUIRES: start() has been called.
  void set_awaits_rules(bool awaits);

  /// Returns true unless a rule set by a command applies to the backend.
  [[nodiscard]] bool is_from_settings(std::string_view backend) const { return commanded(backend).empty(); }

 private:
  [[nodiscard]] std::string_view commanded(std::string_view backend) const;
  void update(std::string_view backend);
  void follow_core();
  void publish_memory(std::string_view backend);
  void end_lapsed_shares();

  const config::Config& config_;
  Log& log_;
  const TaskTags& tags_;
  TellCore tell_core_;
  const sidecar::Core* core_ = nullptr;
  ShareService* share_service_ = nullptr;
  reactor::Loop& loop_;
  reactor::Timer event_timer_;
  std::uint64_t started_ms_ = 0;  // This is the Unix time at which start() finished, or 0 before that.
};

}  // namespace shoal::app
