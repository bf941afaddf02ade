#include "app/sidecar/sidecar_shares.h"

#include <string>
#include <vector>

#include "reactor/system.h"
#include "sidecar/unnamed_versions.h"

namespace shoal::app {

void SidecarShares::start(const sidecar::Core& core, ShareService& share_service) {
  core_ = &core;
  share_service_ = &share_service;
  tell_core_({}, [this](sidecar::ShareRules& rules) {
    rules.set_tag_source(&tags_);
    return false;
  });
  share_service.listen([this](const share::VersionedRule& rule) { update(rule.backend); });
  on_settings_changed();
  started_ms_ = reactor::wall_clock_ms();
}

void SidecarShares::on_settings_changed() {
  std::string_view zone;
  for (const config::Tag& tag : config_.node.tags) {
    if (tag.name == config_.haproxy.prefer) zone = tag.value;
  }
  for (const config::Tag& tag : tags_.of_sidecar()) {  // These tags include those from ECS metadata.
    if (zone.empty() && tag.name == config_.haproxy.prefer) zone = tag.value;
  }
  // haproxy.prefer names a tag, such as a zone, and favours tasks that have the same value as the sidecar. If the
  // sidecar has no value for that tag, treat all tasks alike.
  const std::string_view preferred = zone.empty() ? std::string_view() : config_.haproxy.prefer;
  tell_core_({}, [&](sidecar::ShareRules& rules) { return rules.set_zone(preferred, zone); });
  std::vector<std::string> backends;
  for (const sidecar::BackendRule& rule : core_->shares().all()) backends.emplace_back(rule.backend.view());
  for (const config::BackendShare& share : config_.haproxy.backend_shares) backends.push_back(share.backend);
  for (const share::VersionedRule& rule : share_service_->rules().all()) backends.emplace_back(rule.backend.view());
  for (const std::string& backend : backends) update(backend);
}

void SidecarShares::set_awaits_rules(bool awaits) {
  if (awaits == core_->shares().is_awaited()) return;
  tell_core_({}, [awaits](sidecar::ShareRules& rules) { return rules.set_awaited(awaits); });
}

std::string_view SidecarShares::commanded(std::string_view backend) const {
  const bool accepts = share_service_ != nullptr && config_.haproxy.accept_shares;
  const share::VersionedRule* const rule = accepts ? share_service_->rules().find(backend) : nullptr;
  return rule == nullptr ? std::string_view() : rule->text.view();
}

void SidecarShares::restore_memory(const share::VersionedRule& saved) {
  const sidecar::BackendRule* const known = core_->shares().find(saved.backend);
  if (known == nullptr || known->version != 0 || saved.text != share::to_text(known->rule)) return;
  tell_core_(saved.backend, [&](sidecar::ShareRules& rules) {
    return rules.set_rule(saved.backend, known->rule, {.memory = saved.memory});
  });
}

void SidecarShares::follow_core() {
  for (const sidecar::BackendRule& rule : core_->shares().all()) publish_memory(rule.backend);
  end_lapsed_shares();
}

/// Publishes the "memory" of the backend's traffic-splitting rule: the list of service versions that were running when
/// the rule was set, which tells leftover versions from new releases. ShareService forwards the list to etcd, to the
/// state file, and to tasks that have not fetched the rule yet.
void SidecarShares::publish_memory(std::string_view backend) {
  const sidecar::BackendRule* const known = core_->shares().find(backend);
  if (known == nullptr || is_from_settings(backend) || config_.haproxy.dry_run) return;
  share::VersionedRule rule = *share_service_->rules().find(backend);
  rule.memory = known->memory();
  share_service_->merge(rule, config_.node.name);
}

void SidecarShares::end_lapsed_shares() {
  std::vector<share::VersionedRule> changed;
  for (const sidecar::BackendRule& rule : core_->shares().all()) {
    if (!rule.history.has_lapsed_share() || is_from_settings(rule.backend) || config_.haproxy.dry_run) continue;
    share::VersionedRule next = *share_service_->rules().find(rule.backend);
    const std::string text = share::to_text(without_lapsed_share(*core_, rule));
    if (next.text == text || !next.text.assign(text)) continue;
    next.memory.reset();
    // A rule's `version` is the time at which it was set, and the highest wins. Add 1 instead of reading the clock, so
    // that all sidecars produce the same rule, and any later command from an operator still overrides it.
    ++next.version;
    log_.info("share ended", {{"backend", rule.backend},
                              {"rule", share::to_text(rule.rule)},
                              {"reason", "its tasks are gone, and others have replaced them"}});
    changed.push_back(next);
  }
  for (const share::VersionedRule& rule : changed) share_service_->merge(rule, config_.node.name);
}

void SidecarShares::update(std::string_view backend) {
  std::string_view text = commanded(backend);
  for (const config::BackendShare& share : config_.haproxy.backend_shares) {
    if (text.empty() && share.backend == backend) text = share.rule;
  }
  share::Rule rule;
  // Rules from commands and from the settings were validated earlier.
  if (!share::parse_rule(text, rule).empty()) return;
  const share::VersionedRule command =
      is_from_settings(backend) ? share::VersionedRule() : *share_service_->rules().find(backend);
  const std::uint64_t version = command.version;
  // Decide whether the rule was set while this sidecar was running. A starting sidecar also receives older rules from
  // other members, so compare `version`, the time at which the rule was set, with the sidecar's start time. Once the
  // sidecar has caught up, any rule that arrives must be new.
  const bool is_settled = loop_.now() >= core_->shares().all_heard_at() && !core_->shares().is_awaited();
  const bool is_new = started_ms_ != 0 && (is_settled || version == 0 || version >= started_ms_);
  tell_core_(backend, [&](sidecar::ShareRules& rules) {
    const sidecar::BackendRule* const known = rules.find(backend);
    const bool was_in_force = known != nullptr && known->rule == rule;
    if (!rules.set_rule(backend, rule, {version, is_new, command.memory})) return false;
    if (rule.empty()) {
      log_.info("share rule ended", {{"backend", backend}});
    } else if (!was_in_force) {
      const std::string_view source = is_from_settings(backend) ? "settings" : "command";
      log_.info("share rule in force", {{"backend", backend}, {"rule", text}, {"source", source}});
    }
    return true;
  });
  publish_memory(backend);
}

}  // namespace shoal::app
