#include "app/sidecar/sidecar_shares.h"

#include <string>
#include <vector>

namespace shoal::app {

void SidecarShares::start(const sidecar::Core& core, ShareDesk& desk) {
  core_ = &core;
  desk_ = &desk;
  tell_core_({}, [this](sidecar::ShareRules& rules) {
    rules.set_tag_source(&tags_);
    return false;
  });
  desk.listen([this](const share::VersionedRule& rule) { update(rule.backend); });
  on_settings_changed();
}

void SidecarShares::on_settings_changed() {
  std::string_view zone;
  for (const config::Tag& tag : config_.node.tags) {
    if (tag.name == config_.haproxy.prefer) zone = tag.value;
  }
  for (const config::Tag& tag : tags_.of_sidecar()) {  // With those from ECS.
    if (zone.empty() && tag.name == config_.haproxy.prefer) zone = tag.value;
  }
  // Without a value, because ECS has given none, no task is preferred.
  const std::string_view preferred = zone.empty() ? std::string_view() : config_.haproxy.prefer;
  tell_core_({}, [&](sidecar::ShareRules& rules) { return rules.set_zone(preferred, zone); });
  std::vector<std::string> backends;
  for (const sidecar::BackendRule& rule : core_->shares().all()) backends.emplace_back(rule.backend.view());
  for (const config::BackendShare& share : config_.haproxy.backend_shares) backends.push_back(share.backend);
  for (const share::VersionedRule& rule : desk_->rules().all()) backends.emplace_back(rule.backend.view());
  for (const std::string& backend : backends) update(backend);
}

void SidecarShares::set_awaits_rules(bool awaits) {
  if (awaits == core_->shares().is_awaited()) return;
  tell_core_({}, [awaits](sidecar::ShareRules& rules) { return rules.set_awaited(awaits); });
}

std::string_view SidecarShares::commanded(std::string_view backend) const {
  const bool accepts = desk_ != nullptr && config_.haproxy.accept_shares;
  const share::VersionedRule* const rule = accepts ? desk_->rules().find(backend) : nullptr;
  return rule == nullptr ? std::string_view() : rule->text.view();
}

void SidecarShares::update(std::string_view backend) {
  std::string_view text = commanded(backend);
  for (const config::BackendShare& share : config_.haproxy.backend_shares) {
    if (text.empty() && share.backend == backend) text = share.rule;
  }
  share::Rule rule;
  if (!share::parse_rule(text, rule).empty()) return;  // Both sources have checked it.
  tell_core_(backend, [&](sidecar::ShareRules& rules) {
    if (!rules.set_rule(backend, rule)) return false;
    if (rule.empty()) {
      log_.info("share rule ended", {{"backend", backend}});
    } else {
      const std::string_view source = is_from_settings(backend) ? "settings" : "command";
      log_.info("share rule in force", {{"backend", backend}, {"rule", text}, {"source", source}});
    }
    return true;
  });
}

}  // namespace shoal::app
