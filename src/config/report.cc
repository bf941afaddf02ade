#include "config/report.h"

#include <algorithm>
#include <array>
#include <vector>

#include "base/json.h"
#include "config/changes.h"
#include "config/limits.h"
#include "config/text.h"
#include "config/values.h"
#include "config/variables.h"

namespace shoal::config {
namespace {

std::string padded(std::string text, std::size_t width) {
  if (text.size() < width) text.append(width - text.size(), ' ');
  return text;
}

struct RoleDefault {
  std::string_view key;
  Role role;
  std::string_view text;
};

// These replace `Setting::otherwise`, which speaks for all roles at once.
constexpr std::array kRoleDefaults = {
    RoleDefault{"gossip.bind", Role::kTask, "0.0.0.0 and the first free port of 7947 to 7999, else any"},
    RoleDefault{"gossip.bind", Role::kSidecar, "0.0.0.0:7946"},
    RoleDefault{"gossip.bind", Role::kProxy, "0.0.0.0:7946"},
    RoleDefault{"gossip.snapshot_dir", Role::kTask, "off"},
    RoleDefault{"gossip.snapshot_dir", Role::kSidecar, "./serf-snapshots"},
    RoleDefault{"gossip.snapshot_dir", Role::kProxy, "proxy.dir"},
    RoleDefault{"haproxy.state_file", Role::kProxy, "pool.json in proxy.dir"},
    RoleDefault{"control.socket", Role::kProxy,
                "/run/shoal/sidecar-<gossip port>.sock, else @shoal/sidecar-<gossip port>"},
};

std::string or_dash(const std::string& text) { return text.empty() ? "–" : "`" + text + "`"; }

/// "|" would end a cell of a Markdown table.
std::string cell(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '|') out += '\\';
    out += c;
  }
  return out;
}

std::string limits_text(const Setting& setting) {
  if (setting.least == 0 && setting.most == 0) return {};
  if (setting.type == Type::kDuration) {
    return duration_text(Duration(setting.least)) + " to " + duration_text(Duration(setting.most));
  }
  return std::to_string(setting.least) + " to " + std::to_string(setting.most);
}

std::string_view concerns_text(Concerns concerns) {
  switch (concerns) {
    case Concerns::kBoth: return "both";
    case Concerns::kSidecar: return "sidecar";
    case Concerns::kTask: return "task";
    case Concerns::kProxy: return "proxy";
  }
  SHOAL_UNREACHABLE();
}

/// The value's key in a file that has all the others too: to TOML haproxy.backend is a value or a table, never both.
std::string key_in_file(const Given& value, const Loaded& loaded) {
  const bool has_table = std::any_of(loaded.values.begin(), loaded.values.end(), [](const Given& one) {
    return !one.pool.empty() && one.setting->key.substr(0, 16) == "haproxy.backend.";
  });
  return value.setting->key == "haproxy.backend" && has_table ? "haproxy.default_backend"
                                                              : key_of(*value.setting, value.pool);
}

void write_problems(JsonWriter& json, std::string_view key, const std::vector<Problem>& problems) {
  json.key(key);
  json.begin_array();
  for (const Problem& problem : problems) json.text(with_bounded_lines(problem.text));
  json.end_array();
}

/// A value as JSON: a number, a string, or a list of strings ("name=value" for tags).
void write_given(JsonWriter& json, const Given& value) {
  if (value.setting->secret) return json.text("(secret)");
  switch (value.setting->type) {
    case Type::kText:
    case Type::kChoice:
    case Type::kDuration:
    case Type::kInteger: return json.raw(toml_value(*value.setting, value.words));
    case Type::kList:
    case Type::kTags:
    case Type::kServices:
    case Type::kCommand: {
      json.begin_array();
      const Words words = value.setting->holds_variables ? without_values(value.words) : value.words;
      for (const std::string& word : words) json.text(word);
      return json.end_array();
    }
  }
  SHOAL_UNREACHABLE();
}

bool shown(const Setting& setting, const Loaded& loaded) {
  return !loaded.config.role || concerns_role(setting, *loaded.config.role_as_written());
}

}  // namespace

std::string unset_text(const Setting& setting, const Loaded& loaded) {
  if (setting.key == "gossip.allow" && loaded.config.node.local) return "this host's addresses";
  for (const Given& value : loaded.derived) {
    if (value.setting == &setting && setting.key.starts_with("gossip.")) return value.words[0];
  }
  for (const RoleDefault& own : kRoleDefaults) {
    if (own.key != setting.key || own.role != loaded.config.role_as_written()) continue;
    constexpr std::string_view kWildcard = "0.0.0.0";
    const bool is_on_loopback = own.text.starts_with(kWildcard) && loaded.config.gossip.is_loopback_by_default;
    return is_on_loopback ? "127.0.0.1" + std::string(own.text.substr(kWildcard.size())) : std::string(own.text);
  }
  return std::string(setting.otherwise);
}

std::string reference_markdown() {
  std::string out = "# Settings of shoal\n\n" + std::string(kSourcesHelp) +
                    "\nDurations are written `500ms`, `30s`, `1m30s`. In the environment a list is comma-separated, "
                    "`worker.command` is a JSON array, and an empty variable counts as not set. Flags of lists are "
                    "repeated. Spaces and quotation marks around a value, small and capital letters in its words, and "
                    "longer forms such as `1 min 30 sec` make no difference.\n";
  std::string_view section;
  for (const Setting& setting : settings()) {
    const std::string_view here = setting.key.substr(
        0, setting.key.rfind('.') == std::string_view::npos ? setting.key.size() : setting.key.find('.'));
    if (here != section) {
      section = here;
      out += "\n## " + std::string(section) + "\n\n| key | flag | variable | value | default | for | meaning |\n" +
             "|---|---|---|---|---|---|---|\n";
    }
    const std::string limits = limits_text(setting);
    const std::string fallback =
        setting.fallback.empty() ? std::string(setting.otherwise) : "`" + std::string(setting.fallback) + "`";
    out += "| `" + std::string(setting.key) + "` | " + or_dash(flag_of(setting)) + " | " +
           or_dash(variable_of(setting)) + " | " + cell(setting.unit) + (limits.empty() ? "" : ", " + limits) + " | " +
           cell(fallback) + " | " + std::string(concerns_text(setting.concerns)) + " | " + cell(setting.help) + " |\n";
  }
  return out;
}

std::string reference_json() {
  std::string out = "[";
  for (const Setting& setting : settings()) {
    out += out.size() > 1 ? ",\n " : "\n ";
    JsonWriter json(out);
    json.begin_object();
    json.text("key", setting.key);
    json.text("flag", flag_of(setting));
    json.text("variable", variable_of(setting));
    json.text("short_variable", short_variable_of(setting));
    json.text("value", setting.unit);
    json.text("limits", limits_text(setting));
    json.text("default", setting.fallback);
    json.text("otherwise", setting.otherwise);
    json.text("for", concerns_text(setting.concerns));
    json.boolean("reread", can_change(setting));
    json.text("example", setting.example);
    json.text("help", setting.help);
    json.end_object();
  }
  return out + "\n]\n";
}

std::string values_text(const Loaded& loaded) {
  std::string out;
  for (const Setting& setting : settings()) {
    if (!shown(setting, loaded) || !setting.same_as.empty()) continue;
    bool any = false;
    for (const Given& value : loaded.values) {
      if (&main_row(*value.setting) != &setting) continue;
      any = true;
      const std::string start = setting.secret || setting.holds_variables ? "# " : "";
      out += padded(start + key_in_file(value, loaded) + " = " + toml_value(setting, value.words), 60) + "  # " +
             to_text(value.origin) + "\n";
    }
    if (!any) out += padded("# " + std::string(setting.key), 60) + "  # default: " + unset_text(setting, loaded) + "\n";
  }
  return out;
}

std::string values_json(const Loaded& loaded) {
  std::string out = "{";
  std::vector<Given> values = loaded.values;
  values.insert(values.end(), loaded.derived.begin(), loaded.derived.end());
  for (const Given& value : values) {
    if (!shown(*value.setting, loaded)) continue;
    std::string said = ": ";
    JsonWriter json(said);
    json.begin_object();
    json.key("value");
    write_given(json, value);
    json.text("origin", to_text(value.origin));
    json.end_object();
    // Under each of its names: who reads this need not know which of them the file has.
    for (const Setting& name : settings()) {
      if (main_row(name).key != main_row(*value.setting).key) continue;
      out += (out.size() > 1 ? ",\n " : "\n ") + in_quotes(key_of(name, value.pool)) + said;
    }
  }
  return out + "\n}\n";
}

std::string check_json(const Loaded& loaded, std::span<const std::string> environment_files) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.boolean("ok", loaded.errors.empty());
  write_problems(json, "errors", loaded.errors);
  write_problems(json, "warnings", loaded.warnings);
  if (!environment_files.empty()) {
    json.key("environment_files");
    json.begin_array();
    for (const std::string& file : environment_files) json.text(file);
    json.end_array();
  }
  json.end_object();
  return out + "\n";
}

}  // namespace shoal::config
