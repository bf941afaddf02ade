#include "cli/command_list.h"

#include <string_view>
#include <vector>

#include "base/json.h"
#include "config/text.h"

namespace shoal::cli {
namespace {

std::string_view offer_name(Completion::Offer offer) {
  switch (offer) {
    case Completion::Offer::kNothing: return "";
    case Completion::Offer::kMembers: return "members";
    case Completion::Offer::kFiles: return "files";
    case Completion::Offer::kCommands: return "commands";
    case Completion::Offer::kWorker: return "worker";
    case Completion::Offer::kHaproxy: return "HAProxy";
  }
  SHOAL_UNREACHABLE();
}

std::vector<std::string_view> offered_flags(const Command& command) {
  std::vector<std::string_view> flags;
  for (const Flag& flag : command.flags) {
    if (flag.name.starts_with("--")) flags.push_back(flag.name);
  }
  if (command.scope == Scope::kCluster) flags.emplace_back("--join");
  for (const std::string_view omitted : config::split(command.completion.omitted_flags, ' '))
    std::erase(flags, omitted);
  return flags;
}

/// Returns true if zsh should keep offering the setting's flag after it has been used once. This applies to list
/// settings that have a short flag or whose key starts with "proxy.".
bool is_offered_again(const config::Setting& setting) {
  using config::Type;
  const bool is_list = setting.type == Type::kList || setting.type == Type::kTags || setting.type == Type::kServices;
  return is_list && (!setting.flag.empty() || setting.key.starts_with("proxy."));
}

void write_words(JsonWriter& json, std::string_view key, const std::vector<std::string_view>& words) {
  json.key(key);
  json.begin_array();
  for (const std::string_view word : words) json.text(word);
  json.end_array();
}

void write_role_settings(JsonWriter& json, config::Role role) {
  json.key("settings");
  json.begin_object();
  for (const config::Setting& setting : config::settings()) {
    if (!concerns_role(setting, role)) continue;
    json.key(setting.key);
    json.begin_object();
    json.boolean("repeats", is_offered_again(setting));
    json.end_object();
  }
  json.end_object();
}

}  // namespace

std::string command_list_json(CommandTable commands) {
  std::string out;
  JsonWriter json(out);
  json.begin_array();
  for (const Command* command : commands) {
    const std::string_view word = command->first_word();
    if (!command->is_listed() || find_by_first_word(commands, word) != command) continue;
    json.begin_object();
    json.text("name", word);
    json.text("summary", command->completion.summary);
    json.text("operands", offer_name(command->completion.operands));
    write_words(json, "subcommands", subcommands_of(commands, word));
    write_words(json, "flags", offered_flags(*command));
    if (const auto role = config::role_named(word)) write_role_settings(json, *role);
    json.end_object();
  }
  json.end_array();
  return out + "\n";
}

}  // namespace shoal::cli
