// How a command is declared. The parser, the help, the shell completions and the manual page are all made from a table
// of these declarations. app/commands/force_leave.h is a short example.
#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "config/settings.h"

namespace shoal::app {
class CommandContext;  // A command does its I/O through this class. Nothing in this folder looks into it.
}  // namespace shoal::app

namespace shoal::cli {

struct Invocation;

/// The scope says what a command works on, and thereby which settings it accepts as flags.
enum class Scope : std::uint8_t {
  kLocal,     // The command needs no settings.
  kRole,      // It runs a task, a proxy or a sidecar, and accepts that role's settings.
  kSettings,  // It inspects the settings, and accepts the name of a role and all settings.
  kThisHost,  // It asks a shoal on this host, and accepts -c and --control-socket.
  kCluster,   // Any member can answer it, so it also accepts the settings of gossip and etcd, such as --join.
};

/// Whom a command must reach when it asks a cluster from a host without shoal.
enum class Reach : std::uint8_t {
  kMemberList,          // The list of members that a seed sends is enough.
  kMembers,             // The command sends messages to members, which needs gossip.
  kMembersAndSidecars,  // It needs gossip, and also asks the sidecars that only etcd knows.
  kSidecars,            // It asks only sidecars, so either gossip or etcd is enough.
};

/// A flag of one command. `switch_flag` and `value_flag` below make one.
struct Flag {
  std::string_view name;
  bool takes_value;
  /// Stores the value in the command's options. Returns nothing, or an error text that follows `--flag "value"`.
  std::string (*read)(const std::string& value, std::any& options);
};

/// The arguments of a command that are not flags.
struct Operands {
  static constexpr std::size_t kMany = 10000;

  std::size_t min = 0;
  std::size_t max = 0;
  /// Stores the operands after all flags have been read, and checks the options as a whole. Returns an error text, or
  /// nothing. Use `first_operand` or `operands_by`.
  std::string (*read)(Invocation& invocation) = nullptr;
  /// If this is true, the words after `--` are not operands, but go to `Invocation::program`.
  bool takes_program = false;
};

/// What a shell offers for a command, besides its long flags.
struct Completion {
  enum class Offer : std::uint8_t { kNothing, kMembers, kFiles, kCommands, kWorker, kHaproxy };

  std::string_view summary{};
  Offer operands = Offer::kNothing;
  std::string_view omitted_flags{};  // The shell does not offer these flags. Spaces separate them.
};

/// Commands that share their first word, such as `keys list` and `keys use`, form a group. The group's first command
/// has the overview, the help and the completion for all of them.
struct Command {
  /// The command with the empty name runs if the command line names none. A name that begins with "__" is hidden.
  std::string_view name;
  Scope scope = Scope::kLocal;
  Reach reach = Reach::kMembers;
  std::string_view overview{};  // These lines appear in `shoal --help` and in the manual page.
  /// `shoal NAME --help` begins with this screen of at most 24 lines and 100 columns. It has the usage, a sentence or
  /// two, a section "Examples:", and a section "Flags:" with the flags that most people need.
  std::string_view help{};
  /// The rest of the help follows in sections with a heading each. What the whole scope shares is added after it.
  std::string_view details{};
  std::string_view exit_codes{};  // This replaces the usual paragraph in the help of a command that asks a shoal.
  Completion completion{};
  /// Errors about operands quote this line. A command without it has no operands, and what follows `--` on its command
  /// line is the program to run.
  std::string_view usage{};
  std::span<const Flag> flags{};
  Operands operands{};
  /// Returns the exit code. Use `runs` or `asks` of app/command_context.h.
  int (*run)(app::CommandContext& context) = nullptr;

  [[nodiscard]] constexpr std::string_view first_word() const { return name.substr(0, name.find(' ')); }
  [[nodiscard]] constexpr bool is_listed() const { return !name.empty() && !name.starts_with("__"); }
  [[nodiscard]] constexpr bool asks_shoal() const { return scope == Scope::kThisHost || scope == Scope::kCluster; }
};

using CommandTable = std::span<const Command* const>;

/// Returns the command with exactly this name, or null.
[[nodiscard]] const Command* find_command(CommandTable commands, std::string_view name);
/// Returns the command that begins with this word, which is the first of its group if there are several, or null.
[[nodiscard]] const Command* find_by_first_word(CommandTable commands, std::string_view word);
/// Returns the second words of the commands that begin with `word`.
[[nodiscard]] std::vector<std::string_view> subcommands_of(CommandTable commands, std::string_view word);

/// A command line that has been parsed.
struct Invocation {
  const Command* command = nullptr;
  std::optional<config::Role> role;  // The command line may leave the role to the settings.
  std::string file;                  // This is the value of -c, or empty.
  bool json = false;                 // This is true after -o json.
  std::vector<config::Given> flags;  // Each setting that was given as a flag has one entry, even if it was repeated.
  std::vector<std::string> operands;
  std::vector<std::string> program;  // See `Operands::takes_program`. This is empty if there was no `--`.
  std::any options;                  // This holds the command's own struct; see `options_in`.
};

/// Returns the command's options, and creates them with their defaults on first use.
template <typename Options>
Options& options_in(std::any& storage) {
  if (!storage.has_value()) storage.emplace<Options>();
  auto* const options = std::any_cast<Options>(&storage);
  SHOAL_ASSERT(options != nullptr);  // All flags and functions of a command must use the same struct.
  return *options;
}

namespace detail {

template <typename Options, typename Field>
Field& field_in(std::any& storage, Field Options::*field) {
  return options_in<Options>(storage).*field;
}

template <typename Input, typename Options>
std::string read_into(std::any& storage, std::string (*read)(const Input&, Options&), const Input& input) {
  return read(input, options_in<Options>(storage));
}

}  // namespace detail

/// Declares a flag without a value, which sets a field to true: `switch_flag<&Options::prune>("--prune")`.
template <auto kField>
constexpr Flag switch_flag(std::string_view name) {
  const auto read = [](const std::string& /*value*/, std::any& options) {
    detail::field_in(options, kField) = true;
    return std::string();
  };
  return {name, false, read};
}

/// Declares a flag whose value `kRead(value, field)` stores in one field. cli/flag_values.h has common readers.
template <auto kField, auto kRead>
constexpr Flag value_flag(std::string_view name) {
  const auto read = [](const std::string& value, std::any& options) {
    return kRead(value, detail::field_in(options, kField));
  };
  return {name, true, read};
}

/// Declares a flag whose reader gets all the options: `kRead(value, options)`.
template <auto kRead>
constexpr Flag value_flag(std::string_view name) {
  const auto read = [](const std::string& value, std::any& options) {
    return detail::read_into(options, kRead, value);
  };
  return {name, true, read};
}

/// Stores the first operand, if there is one, in a field.
template <auto kField>
std::string first_operand(Invocation& invocation) {
  if (!invocation.operands.empty()) detail::field_in(invocation.options, kField) = invocation.operands[0];
  return {};
}

/// Leaves the operands to `kRead(invocation, options)`.
template <auto kRead>
std::string operands_by(Invocation& invocation) {
  return detail::read_into(invocation.options, kRead, invocation);
}

}  // namespace shoal::cli
