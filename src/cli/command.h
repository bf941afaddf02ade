// Defines the types with which a command is declared. The parser, the help, the shell completions and the manual page
// are all generated from a table of these declarations. app/commands/force_leave.h is a short example.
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
class CommandContext;  // Commands do their I/O through this class, which is opaque to the code in cli/.
}  // namespace shoal::app

namespace shoal::cli {

struct Invocation;

/// The scope says what a command works on, and thereby which settings it accepts as flags.
enum class Scope : std::uint8_t {
  kLocal,     // The command needs no settings.
  kRole,      // The command runs a task, a proxy or a sidecar, and accepts that role's settings.
  kSettings,  // The command inspects the settings, and accepts the name of a role and all settings.
  kThisHost,  // The command queries a shoal process on this host, and accepts -c and --control-socket.
  kCluster,   // The command can query any member, so it also accepts gossip and etcd settings, such as --join.
};

/// Specifies which members a command must contact when it runs on a host that has no shoal process.
enum class Reach : std::uint8_t {
  kMemberList,          // The command only downloads the member list from the --join address.
  kMembers,             // The command sends messages to members, which needs gossip.
  kMembersAndSidecars,  // The command needs gossip, and also queries sidecars that are reachable only through etcd.
  kSidecars,            // The command queries only sidecars, so either gossip or etcd is enough.
};

/// Describes a command's flag. Create flags with switch_flag() or value_flag().
struct Flag {
  std::string_view name;
  bool takes_value;
  /// Stores the value in the command's options. Returns an empty string on success, or an error message that will be
  /// printed after `--flag "value"`.
  std::string (*read)(const std::string& value, std::any& options);
};

/// Describes a command's positional arguments.
struct Operands {
  static constexpr std::size_t kMany = 10000;

  std::size_t min = 0;
  std::size_t max = 0;
  /// Stores the operands after all flags have been parsed, and validates the options as a whole. Returns an error
  /// message, or an empty string on success. Set this to an instance of `first_operand` or `operands_by`.
  std::string (*read)(Invocation& invocation) = nullptr;
  /// If this is true, the arguments after `--` are not operands, but go to `Invocation::program`.
  bool takes_program = false;
};

/// Describes a command's shell completion. Long flags are completed automatically.
struct Completion {
  enum class Offer : std::uint8_t { kNothing, kMembers, kFiles, kCommands, kWorker, kHaproxy };

  std::string_view summary{};
  Offer operands = Offer::kNothing;
  std::string_view omitted_flags{};  // This is a space-separated list of flags to exclude from completion.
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
  /// This text follows `help`, and consists of sections with headings. The help that is common to all commands of the
  /// same Scope is appended automatically.
  std::string_view details{};
  // If set, this replaces the help's standard paragraph about exit codes. It applies only if asks_shoal() is true.
  std::string_view exit_codes{};
  Completion completion{};
  /// Error messages about operands quote this usage line. If it is empty, the command takes no operands, and any
  /// arguments after `--` are a program to run, as in `shoal task -- npm start`.
  std::string_view usage{};
  std::span<const Flag> flags{};
  Operands operands{};
  /// Runs the command and returns the exit code. Build this with the templates `runs` or `asks` in
  /// app/command_context.h.
  int (*run)(app::CommandContext& context) = nullptr;

  [[nodiscard]] constexpr std::string_view first_word() const { return name.substr(0, name.find(' ')); }
  [[nodiscard]] constexpr bool is_listed() const { return !name.empty() && !name.starts_with("__"); }
  [[nodiscard]] constexpr bool asks_shoal() const { return scope == Scope::kThisHost || scope == Scope::kCluster; }
};

using CommandTable = std::span<const Command* const>;

/// Returns the command with exactly this name, or null.
[[nodiscard]] const Command* find_command(CommandTable commands, std::string_view name);
/// Returns the first command whose name begins with this word, or null.
[[nodiscard]] const Command* find_by_first_word(CommandTable commands, std::string_view word);
/// Returns the second words of the commands that begin with `word`.
[[nodiscard]] std::vector<std::string_view> subcommands_of(CommandTable commands, std::string_view word);

/// Holds a parsed command line.
struct Invocation {
  const Command* command = nullptr;
  // This is empty if the command line names no role (task, proxy or sidecar). The role then comes from the settings.
  std::optional<config::Role> role;
  std::string file;                  // This is the value of -c, or empty.
  bool json = false;                 // This is true if -o json was given.
  std::vector<config::Given> flags;  // Each setting that was given as a flag has one entry, even if it was repeated.
  std::vector<std::string> operands;
  std::vector<std::string> program;  // These are the arguments after `--`; see `Operands::takes_program`.
  std::optional<Reach> reach;  // If the operands call for another reach than the command's, `Operands::read` sets it.
  std::any options;            // This holds the command's own struct; see `options_in`.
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

/// Declares a flag with a value. `kRead(value, field)` parses the value into the field `kField`. cli/flag_values.h has
/// common parsers.
template <auto kField, auto kRead>
constexpr Flag value_flag(std::string_view name) {
  const auto read = [](const std::string& value, std::any& options) {
    return kRead(value, detail::field_in(options, kField));
  };
  return {name, true, read};
}

/// Declares a flag with a value whose parser needs the whole options struct. It is called as `kRead(value, options)`.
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

/// Parses the operands by calling `kRead(invocation, options)`.
template <auto kRead>
std::string operands_by(Invocation& invocation) {
  return detail::read_into(invocation.options, kRead, invocation);
}

}  // namespace shoal::cli
