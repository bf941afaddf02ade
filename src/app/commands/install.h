// `shoal install` copies this program into a volume, for an init container whose image has no `cp`.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "reactor/fs/file.h"

namespace shoal::app::install_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal install DIR [-o json]\n\n"
    "Copies this program to DIR/shoal, mode 755, so that a container whose image lacks it can run it\n"
    "from a volume. DIR is created if needed. Exit code 73 if it cannot be written.\n\n"
    "Examples:\n"
    "  shoal install /opt/shoal\n";

inline constexpr int kExitCannotCreate = 73;  // This is EX_CANTCREAT in sysexits.h.
inline constexpr mode_t kRunByAll = 0755;     // The container that runs the copy may use a different uid.
inline constexpr std::uint64_t kProgramBytesMax = std::uint64_t{1} << 30;

struct Options {
  std::string directory;
};

/// Replaces the file atomically, so that containers that run the old file, or start during the copy, are unaffected.
inline Result<void> copy_program(const std::string& directory, const std::string& path) {
  const std::string self = "/proc/self/exe";
  std::string program;
  // Reserve the exact size, because growing the string could exceed an init container's small memory limit.
  program.reserve(static_cast<std::size_t>(reactor::mark_of(self).size_bytes));
  auto done = reactor::read_file_pieces(self, kProgramBytesMax, [&](Bytes bytes) { program += as_text(bytes); });
  if (done.ok()) done = reactor::make_directories(directory, kRunByAll);
  return done.ok() ? reactor::replace_file(path, program, kRunByAll) : done;
}

inline std::string install_fix(int error) {
  if (error == EACCES || error == EPERM) {
    return "; user " + std::to_string(::geteuid()) + " may not write there: run this as the volume's owner, often 0";
  }
  return error == EROFS ? "; mount a writable volume there" : "";
}

inline int run(const Options& options, CommandContext& context) {
  const std::string path = options.directory + (options.directory.ends_with('/') ? "shoal" : "/shoal");
  const Result<void> copied = copy_program(options.directory, path);
  if (!copied.ok())
    return fail_with(Error{kExitCannotCreate, copied.error().message + install_fix(copied.error().code)});
  return print(context.format().json ? cli::json_line("path", path) : "installed " + path + "\n");
}

inline constexpr cli::Command kCommand{
    .name = "install",
    .overview = "  shoal install DIR                     Copy this program into DIR, for an init container.\n",
    .help = kHelp,
    .completion = {.summary = "copy this program into a folder"},
    .usage = "shoal install DIR",
    .operands = {.min = 1, .max = 1, .read = cli::first_operand<&Options::directory>},
    .run = runs<run>,
};

}  // namespace shoal::app::install_command
