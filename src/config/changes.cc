#include "config/changes.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string_view>

#include "config/member_rules.h"
#include "config/services.h"
#include "config/shares.h"

namespace shoal::config {
namespace {

/// Returns true if the new haproxy.prefer can be applied without a restart. The tag that it names must already be in
/// the running node.tags, because node.tags cannot be reloaded.
bool can_prefer(const Config& anew, const Config& in_force) {
  return check_preferred_tag(anew.haproxy.prefer, in_force.node).empty();
}

bool describes_routes(const Setting& setting) {
  return setting.key == "task.backend" || setting.key == "task.service" || setting.reload == &reload_routes;
}

/// Returns true if the two tasks' services differ only in their routes and route options. A backend counts by its name,
/// whether that was given or derived from the first route.
bool have_same_services(const Loaded& one, const Loaded& other) {
  const auto shape_of = [](const Loaded& loaded) {
    std::vector<std::pair<std::string, std::string>> shape;
    for (const Service& service : loaded.config.task.services) {
      for (const std::string& backend : service.backends) shape.emplace_back(service.name, backend);
    }
    const Given* const listed = loaded.value_of("task.service");
    for (const std::string& word : listed != nullptr ? listed->words : Words()) {
      for (auto& key : fixed_keys_of(word)) shape.push_back(std::move(key));
    }
    return shape;
  };
  return shape_of(one) == shape_of(other);
}

/// Removes the entries of backends that have no settings left, so that they do not accumulate over many reloads.
void drop_unset_backends(Loaded& loaded) {
  std::set<std::string_view> named;
  for (const Given& value : loaded.values) named.insert(value.pool);
  std::erase_if(loaded.config.haproxy.by_backend, [&named](const auto& own) { return !named.contains(own.first); });
}

/// Leaves out shoal's own variables, which count as the settings that they stand for.
std::set<std::string_view> variables_of_worker(const Loaded& loaded) {
  std::set<std::string_view> out;
  for (const std::string& variable : loaded.config.worker.inherited) {
    if (!variable.starts_with("SHOAL_")) out.insert(variable);
  }
  return out;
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

/// Returns true if the value is an allowlist that is in effect. An empty `members` list admits nobody, whereas the
/// other lists admit everybody when they are empty.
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

bool can_change(const Setting& setting) { return main_row(setting).reload != nullptr; }

Changes take_changes(const Loaded& anew, Loaded& in_force, std::string_view section) {
  Changes out;
  const bool takes_routes = in_force.config.role == Role::kTask && have_same_services(anew, in_force);
  const auto is_reloaded = [&](const Setting& setting) {
    if (!main_row(setting).key.starts_with(section)) return false;
    if (describes_routes(setting)) return takes_routes;
    return setting.key == kPreferKey ? can_prefer(anew.config, in_force.config) : can_change(setting);
  };
  const auto is_taken = [&](const Given& value) { return is_reloaded(*value.setting); };
  const ValuesByKey old_values = index_by_key(in_force.values);
  const ValuesByKey new_values = index_by_key(anew.values);
  const std::optional<Role> role = in_force.config.role_as_written();
  const auto is_given = [](const Given* value) {
    return value != nullptr && value->origin.kind != Origin::Kind::kDefault;
  };
  const auto note = [&](const Given& value) {
    (is_taken(value) ? out.taken : out.waiting).push_back(main_key_of(value));
    if (is_taken(value) || (role && !concerns_role(main_row(*value.setting), *role))) return;
    if (is_given(find(old_values, value)) || is_given(find(new_values, value)))
      out.for_restart.push_back(main_key_of(value));
  };
  for (const Given& value : anew.values) {
    const Given* const before = find(old_values, value);
    if (before == nullptr || before->words != value.words) note(value);
  }
  for (const Given& value : in_force.values) {
    const Given* const now = find(new_values, value);
    if (now == nullptr) note(value);
    note_removed_rule(value, now, out.removed_rules);
  }
  // A new seed or network moves gossip off loopback, but its socket stays where it is until a restart.
  const bool must_rebind = in_force.config.gossip.is_loopback_by_default && !anew.config.gossip.is_loopback_by_default;
  if (must_rebind && out.for_restart.empty()) {
    out.waiting.emplace_back("gossip.bind");
    out.for_restart.emplace_back("gossip.bind");
  }
  for (const Setting& setting : settings()) {
    if (setting.reload != nullptr && setting.same_as.empty() && is_reloaded(setting))
      setting.reload(anew.config, in_force.config);
  }
  if (is_reloaded(*find_setting("worker.env"))) {
    if (variables_of_worker(anew) != variables_of_worker(in_force)) out.taken.emplace_back(kUnitVariables);
    in_force.config.worker.inherited = anew.config.worker.inherited;
  }
  std::vector<Given> values;
  std::copy_if(in_force.values.begin(), in_force.values.end(), std::back_inserter(values),
               [&](const Given& value) { return !is_taken(value); });
  std::copy_if(anew.values.begin(), anew.values.end(), std::back_inserter(values), is_taken);
  in_force.values = std::move(values);
  drop_unset_backends(in_force);
  return out;
}

}  // namespace shoal::config
