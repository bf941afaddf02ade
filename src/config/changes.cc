#include "config/changes.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <string_view>

#include "config/member_rules.h"
#include "config/proxy.h"
#include "config/shares.h"

namespace shoal::config {
namespace {

/// In the order of `take`, which has a line for each field.
constexpr std::array<std::string_view, 27> kCanChange = {"gossip.join",
                                                         "gossip.allow",
                                                         "haproxy.backends",
                                                         "haproxy.adopt",
                                                         "haproxy.server_options",
                                                         "haproxy.backend.NAME.server_options",
                                                         kMembersKey,
                                                         "haproxy.reconcile_interval",
                                                         "haproxy.grace",
                                                         "haproxy.removal_floor",
                                                         "haproxy.eject",
                                                         "haproxy.eject_slow",
                                                         kBackendEjectKey,
                                                         kSharesKey,
                                                         kBackendShareKey,
                                                         "haproxy.accept_shares",
                                                         kPreferKey,
                                                         kBackendLinesKey,
                                                         "proxy.domains",
                                                         "proxy.routes",
                                                         "proxy.lines.global",
                                                         "proxy.lines.defaults",
                                                         "proxy.lines.frontend",
                                                         "proxy.lines.backend",
                                                         "proxy.lines.sections",
                                                         "sidecar.solicit_interval",
                                                         "log.level"};

/// node.tags need a restart, and so does a preference for a tag that is new there.
bool can_prefer(const Config& anew, const Config& in_force) {
  return check_preferred_tag(anew.haproxy.prefer, in_force.node).empty();
}

void take(const Config& from, Config& to) {
  to.gossip.join = from.gossip.join;
  to.gossip.allow = from.gossip.allow;
  to.gossip.is_allow_implied = from.gossip.is_allow_implied;
  to.haproxy.backends = from.haproxy.backends;
  to.haproxy.adopt = from.haproxy.adopt;
  to.haproxy.server_options = from.haproxy.server_options;
  to.haproxy.pools = from.haproxy.pools;
  to.haproxy.members = from.haproxy.members;
  to.haproxy.reconcile_interval = from.haproxy.reconcile_interval;
  to.haproxy.grace = from.haproxy.grace;
  to.haproxy.removal_floor = from.haproxy.removal_floor;
  to.haproxy.eject = from.haproxy.eject;
  to.haproxy.eject_slow = from.haproxy.eject_slow;
  to.haproxy.backend_ejects = from.haproxy.backend_ejects;
  to.haproxy.backend_shares = from.haproxy.backend_shares;
  to.haproxy.accept_shares = from.haproxy.accept_shares;
  if (can_prefer(from, to)) to.haproxy.prefer = from.haproxy.prefer;
  to.proxy.domains = from.proxy.domains;
  to.proxy.routes = from.proxy.routes;
  to.proxy.lines = from.proxy.lines;
  to.sidecar.solicit_interval = from.sidecar.solicit_interval;
  to.log.level = from.log.level;
}

using ValuesByKey = std::map<std::string, const Given*>;

std::string main_key_of(const Given& value) { return key_of(main_row(*value.setting), value.pool); }

ValuesByKey index_by_key(const std::vector<Given>& values) {
  ValuesByKey out;
  for (const Given& value : values) out.emplace(main_key_of(value), &value);
  return out;
}

const Given* find(const ValuesByKey& values, const Given& like) {
  const auto found = values.find(main_key_of(like));
  return found == values.end() ? nullptr : found->second;
}

/// An empty `members` admits nobody; the other lists admit all when they are empty.
bool restricts_access(const Given* value) {
  if (value == nullptr) return false;
  const std::string_view key = main_row(*value->setting).key;
  const bool is_list = key == "gossip.allow" || key == "haproxy.backends" || key == "proxy.domains";
  return key == kMembersKey || (is_list && !value->words.empty());
}

void note_removed_rule(const Given& before, const Given* now, std::vector<RemovedRule>& out) {
  if (before.setting->key == "haproxy.accept_shares" && before.words[0] == "false" && now->words[0] == "true")
    out.push_back({main_key_of(before), "false", "true"});
  if (!restricts_access(&before)) return;
  const auto is_kept = [now](const std::string& rule) {
    return std::find(now->words.begin(), now->words.end(), rule) != now->words.end();
  };
  const bool still_restricts = restricts_access(now);
  if (still_restricts && std::all_of(before.words.begin(), before.words.end(), is_kept)) return;
  const Setting& setting = *before.setting;
  out.push_back({main_key_of(before), toml_value(setting, before.words),
                 still_restricts ? toml_value(setting, now->words) : std::string(setting.otherwise)});
}

}  // namespace

bool can_change(const Setting& setting) {
  return std::find(kCanChange.begin(), kCanChange.end(), main_row(setting).key) != kCanChange.end();
}

Changes take_changes(const Loaded& anew, Loaded& in_force) {
  Changes out;
  const auto is_taken = [&](const Given& value) {
    return value.setting->key == kPreferKey ? can_prefer(anew.config, in_force.config) : can_change(*value.setting);
  };
  const auto note = [&](const Given& value) {
    (is_taken(value) ? out.taken : out.waiting).push_back(main_key_of(value));
  };
  const ValuesByKey old_values = index_by_key(in_force.values);
  const ValuesByKey new_values = index_by_key(anew.values);
  for (const Given& value : anew.values) {
    const Given* const before = find(old_values, value);
    if (before == nullptr || before->words != value.words) note(value);
  }
  for (const Given& value : in_force.values) {
    const Given* const now = find(new_values, value);
    if (now == nullptr) note(value);
    note_removed_rule(value, now, out.removed_rules);
  }
  take(anew.config, in_force.config);
  std::vector<Given> values;
  std::copy_if(in_force.values.begin(), in_force.values.end(), std::back_inserter(values),
               [&](const Given& value) { return !is_taken(value); });
  std::copy_if(anew.values.begin(), anew.values.end(), std::back_inserter(values), is_taken);
  in_force.values = std::move(values);
  return out;
}

}  // namespace shoal::config
