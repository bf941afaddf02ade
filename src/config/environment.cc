#include "config/environment.h"

#include <algorithm>
#include <string_view>

#include "config/joined_values.h"
#include "config/limits.h"
#include "config/misspelt_variables.h"
#include "config/text.h"
#include "config/words.h"

namespace shoal::config {
namespace {

constexpr std::string_view kPrefix = "SHOAL_";
constexpr std::string_view kJoinSrv = "SHOAL_JOIN_SRV";

/// What shoal gives its own children (task/worker_env, app/keeper/proxy_process), who may run `shoal` in their turn.
/// A SHOAL_PORT without SHOAL_ADDR is somebody else's: a container link's, or meant as a setting.
bool is_set_by_shoal(std::string_view name, std::span<const std::string> variables) {
  if (name == "SHOAL_SUPERVISED" || name.starts_with("SHOAL_UNIT_")) return true;  // See app/common/host_proxy.h.
  const auto has = [variables](std::string_view start) {
    return std::any_of(variables.begin(), variables.end(), [start](const auto& one) { return one.starts_with(start); });
  };
  const bool is_for_workers = name == "SHOAL_ADDR" || name == "SHOAL_PORT" || name.starts_with("SHOAL_PORT_") ||
                              name == "SHOAL_LISTENER_FD" || name.starts_with("SHOAL_LISTENER_FD_");
  return is_for_workers && has("SHOAL_ADDR=") && has("SHOAL_PORT=");
}

/// `docker --env-file` takes a comment behind a value for a part of it. It is left out where that alone makes a value.
std::string_view without_comment(const Setting& setting, std::string_view text) {
  const std::size_t space = std::min(text.find(" #"), text.find("\t#"));
  if (space == std::string_view::npos || takes_text(setting, text)) return text;
  const std::string_view value = trimmed(text.substr(0, space));
  return value.empty() || takes_text(setting, value) ? value : text;
}

/// Returns the long variable of each row of the table, followed by the short one of each row. A name may be empty.
std::vector<std::string> variable_names() {
  std::vector<std::string> names;
  for (const Setting& setting : settings()) names.push_back(variable_of(setting));
  for (const Setting& setting : settings()) names.push_back(short_variable_of(setting));
  return names;
}

/// The error does not show the value, which may be a key.
bool refuse_if_misspelt(std::string_view name, std::string_view value, std::vector<Problem>& problems) {
  const std::string meant = value.empty() || problems.size() >= kProblemsMax ? "" : meant_variable(name, value);
  if (meant.empty()) return false;
  const std::string place = "env " + (name.starts_with(kPrefix) ? abridged(name) : in_quotes(name));
  problems.push_back({place, {}, place + ": is not a setting of shoal; write " + meant + ", or remove the variable"});
  return true;
}

/// SHOAL_JOIN_SRV=NAME is SHOAL_JOIN=srv:NAME. Like the two flags, the two variables add up.
void add_srv_seeds(std::string_view names, std::vector<Given>& shorts, std::vector<Problem>& problems) {
  Given seeds{find_setting("gossip.join"), {}, {}, Origin{Origin::Kind::kEnvironment, std::string(kJoinSrv), 0}};
  if (const std::string wrong = words_from_text(*seeds.setting, names, seeds.words); !wrong.empty()) {
    return problems.push_back(problem_with(seeds, wrong));
  }
  for (std::string& word : seeds.words) word.insert(0, "srv:");
  for (Given& other : shorts) {
    if (other.setting != seeds.setting) continue;
    other.words.insert(other.words.end(), seeds.words.begin(), seeds.words.end());
    return;
  }
  shorts.push_back(std::move(seeds));
}

/// A short variable counts only if the long one of the same setting is not set.
void add_short_variables(std::vector<Given> shorts, std::vector<Given>& given, std::vector<Problem>& warnings) {
  for (Given& one : shorts) {
    const std::string long_name = variable_of(*one.setting);
    const auto winner = std::find_if(given.begin(), given.end(), [&long_name](const Given& other) {
      return other.origin.kind == Origin::Kind::kEnvironment && other.origin.name == long_name;
    });
    if (winner == given.end()) {
      given.push_back(std::move(one));
    } else if (winner->words != one.words) {
      warnings.push_back(problem_with(one, "has no effect: " + long_name + " is set too, and wins; remove one"));
    }
  }
}

}  // namespace

void load_environment(std::span<const std::string> variables, std::vector<Given>& given, std::vector<Problem>& problems,
                      std::vector<Problem>& warnings) {
  const std::vector<std::string> names = variable_names();
  std::vector<Given> shorts;
  std::string_view srv_names;

  for (const std::string& variable : variables) {
    const std::string_view all = variable;
    const std::size_t equals = all.find('=');
    if (equals == std::string_view::npos) continue;
    const std::string_view name = all.substr(0, equals);
    std::string_view value = all.substr(equals + 1);
    if (unquoted(value).empty()) value = {};
    if (!name.starts_with(kPrefix)) {
      refuse_if_misspelt(name, value, problems);
      continue;
    }
    const std::string place = "env " + abridged(name);

    if (name == kJoinSrv) {
      srv_names = value;
      continue;
    }
    std::size_t row = 0;
    while (row < names.size() && names[row] != name) ++row;
    if (row < names.size()) {
      const Setting& setting = settings()[row % settings().size()];
      value = without_comment(setting, value);
      if (value.empty()) continue;
      Given one{&setting, {}, {}, Origin{Origin::Kind::kEnvironment, std::string(name), 0}};
      const std::string wrong = words_from_text(*one.setting, value, one.words);
      if (!wrong.empty()) problems.push_back(problem_with(one, wrong));
      if (wrong.empty() && value.find(" #") != std::string_view::npos && one.setting->type != Type::kCommand) {
        warnings.push_back(
            {place, std::string(one.setting->key),
             place +
                 ": contains \" #\", which does not start a comment here; remove it unless it is part of the value"});
      }
      if (const JoinedValues joined = find_joined_values(setting, value, one.words); !joined.text.empty()) {
        std::vector<Problem>& list = joined.is_unsafe ? problems : warnings;
        list.push_back({place, std::string(setting.key), place + ": " + joined.text});
      }
      if (wrong.empty()) (row < settings().size() ? given : shorts).push_back(std::move(one));
      continue;
    }
    if (is_set_by_shoal(name, variables) || is_injected(name, value)) continue;
    if (refuse_if_misspelt(name, value, problems) || warnings.size() >= kProblemsMax) continue;
    std::vector<std::string_view> candidates;
    for (const std::string& known : names) {
      if (!known.empty()) candidates.push_back(known);
    }
    const std::string_view meant = nearest(name, candidates);
    warnings.push_back({place, {}, place + ": is not a setting of shoal and has no effect" + did_you_mean(meant)});
  }
  if (!srv_names.empty()) add_srv_seeds(srv_names, shorts, problems);
  add_short_variables(std::move(shorts), given, warnings);
}

}  // namespace shoal::config
