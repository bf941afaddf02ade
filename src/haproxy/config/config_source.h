// Finds a running HAProxy's configuration files from its command line and its runtime socket, and checks whether given
// files match the running process.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/config/config_reader.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::haproxy {

struct CommandLine {
  std::vector<std::string> paths;  // These are the files and directories given with `-f` or after `--`, in order.
  std::string directory;           // This is the argument of `-C`, against which relative paths are resolved.
};

/// `arguments` must not include the program name.
[[nodiscard]] CommandLine parse_command_line(std::span<const std::string> arguments);
/// Strips wrappers from a command such as `env A=b nice haproxy ...`, and returns the haproxy program with its
/// arguments. Returns an empty span if the command does not mention haproxy.
[[nodiscard]] std::span<const std::string> haproxy_in_command(std::span<const std::string> command);
/// Returns true if `haproxy -f DIRECTORY` loads a regular file with this name. HAProxy loads such files sorted bytewise
/// by name.
[[nodiscard]] bool is_loaded_from_directory(std::string_view name);
/// Returns true if `paths` contains `file` or its parent directory. Paths are compared as plain strings.
[[nodiscard]] bool is_among_paths(std::string_view file, std::span<const std::string> paths);

/// Holds an HAProxy process's responses to `show info`, `show env` and `show backend`.
struct ProcessReport {
  Info info;
  // Each entry is NAME=VALUE. The list is empty if the socket's level is below `operator`.
  std::vector<std::string> variables;
  std::optional<std::vector<std::string>> backends;  // The names are sorted.

  /// Returns the variable's value, or an empty string if it is not set.
  [[nodiscard]] std::string_view variable(std::string_view name) const;
};

/// Returns the runtime commands whose response parse_report() expects.
[[nodiscard]] std::string_view report_request(bool is_master);
/// Returns true once the whole response has arrived. The caller cannot wait for EOF, because the master socket stays
/// open after responding.
[[nodiscard]] bool is_report_complete(std::string_view answer);
[[nodiscard]] std::optional<ProcessReport> parse_report(std::string_view answer);

/// Compares `config` with `backends`, the sorted backend names of a running HAProxy. Returns a description of the
/// mismatch, or an empty string. Set `may_be_added` if backends may have been created at run time with `add backend`.
[[nodiscard]] std::string backend_mismatch(const Configuration& config, std::span<const std::string> backends,
                                           bool may_be_added = false);
/// Returns true if the configurations are equal, ignoring comments, layout and the `server` lines that shoal writes.
[[nodiscard]] bool has_same_settings(const Configuration& a, const Configuration& b, std::string_view server_prefix);
/// Returns the variables (NAME=VALUE) whose names occur in the files. The rest are dropped because they may be secrets.
[[nodiscard]] std::vector<std::string> variables_named_in(std::span<const ConfigFile> files,
                                                          std::span<const std::string> variables);

}  // namespace shoal::haproxy
