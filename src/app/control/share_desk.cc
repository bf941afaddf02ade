#include "app/control/share_desk.h"

#include <algorithm>

#include "reactor/system.h"

namespace shoal::app {

bool ShareDesk::merge(const share::VersionedRule& rule) {
  if (!rules_.merge(rule)) return false;
  for (const auto& listener : listeners_) listener(rule);
  return true;
}

admin::SidecarShares ShareDesk::own_shares(std::string_view backend) const {
  admin::SidecarShares own;
  own.name = gossip_.name();
  own.accepts_rules = config_.haproxy.accept_shares;
  own.backends = view_.shares(loop_.now(), backend);
  for (admin::BackendShares& each : own.backends) {
    if (const share::VersionedRule* const rule = rules_.find(each.backend)) each.version = rule->version;
  }
  return own;
}

void ShareDesk::on_control(const ControlRequest& request) {
  if (request.share == nullptr) return server_.answer(request.ref, to_json(own_shares({})), admin::Content::kJson);
  const admin::ShareRequest& asked = *request.share;
  if (asked.rule) {
    const share::VersionedRule* const last = rules_.find(asked.backend);
    share::VersionedRule rule;
    rule.version = std::max({static_cast<std::uint64_t>(reactor::wall_clock_ms()), asked.after + 1,
                             last == nullptr ? 0 : last->version + 1});
    if (!rule.backend.assign(asked.backend) || !rule.text.assign(*asked.rule) || !merge(rule)) {
      return server_.fail(request.ref, 400, "this is no rule for a backend");
    }
  }
  admin::ShareAnswer answer;
  if (const share::VersionedRule* const rule = rules_.find(asked.backend)) {
    answer.version = rule->version;
    answer.rule = rule->text.view();
  }
  if (config_.role == config::Role::kSidecar) answer.sidecars.push_back(own_shares(asked.backend));
  server_.answer(request.ref, to_json(answer), admin::Content::kJson);
}

}  // namespace shoal::app
