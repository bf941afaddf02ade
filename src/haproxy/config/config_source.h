// Where a running HAProxy has its configuration from, by its command line and by what it says on its runtime socket;
// and whether some files can be that configuration.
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
  std::vector<std::string> paths;  // Files and directories of `-f` and behind `--`, in their order.
  std::string directory;           // Of `-C`: relative paths start there.
};

/// `arguments`: without the program.
[[nodiscard]] CommandLine parse_command_line(std::span<const std::string> arguments);
/// The program in a command that may begin with wrappers (`env A=b nice haproxy ...`), and its arguments. Empty if no
/// word is HAProxy's name.
[[nodiscard]] std::span<const std::string> haproxy_in_command(std::span<const std::string> command);
/// Whether `-f DIRECTORY` loads a regular file of this name. It loads them in the order of their bytes.
[[nodiscard]] bool is_loaded_from_directory(std::string_view name);
/// Whether `file` is one of these paths, or directly in one of them. Compares the text alone.
[[nodiscard]] bool is_among_paths(std::string_view file, std::span<const std::string> paths);

/// What a process says about itself.
struct ProcessReport {
  Info info;
  std::vector<std::string> variables;                // NAME=VALUE; none on a socket below level operator.
  std::optional<std::vector<std::string>> backends;  // Sorted.

  /// Empty if it is not set.
  [[nodiscard]] std::string_view variable(std::string_view name) const;
};

/// The line that asks for a report.
[[nodiscard]] std::string_view report_request(bool is_master);
/// Nothing more is to be expected. The master's socket stays open behind its answer.
[[nodiscard]] bool is_report_complete(std::string_view answer);
[[nodiscard]] std::optional<ProcessReport> parse_report(std::string_view answer);

/// Why this cannot be the configuration of a process with these backends (sorted); empty if it can.
/// `may_be_added`: some may come from `add backend`.
[[nodiscard]] std::string backend_mismatch(const Configuration& config, std::span<const std::string> backends,
                                           bool may_be_added = false);
/// Whether both say the same, apart from comments, layout and the `server` lines that shoal writes.
[[nodiscard]] bool has_same_settings(const Configuration& a, const Configuration& b, std::string_view server_prefix);
/// Those of the variables (NAME=VALUE) whose names occur in the files. The others may be secrets, and are not kept.
[[nodiscard]] std::vector<std::string> variables_named_in(std::span<const ConfigFile> files,
                                                          std::span<const std::string> variables);

}  // namespace shoal::haproxy
