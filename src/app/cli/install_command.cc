#include "app/cli/install_command.h"

#include <unistd.h>

#include <cerrno>

#include "config/text.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

constexpr int kExitCannotCreate = 73;  // EX_CANTCREAT
constexpr mode_t kRunByAll = 0755;     // The server's container has a user of its own.
constexpr std::uint64_t kProgramBytesMax = std::uint64_t{1} << 30;

Result<void> copy_program(const std::string& directory, const std::string& path) {
  const std::string self = "/proc/self/exe";
  std::string program;
  program.reserve(static_cast<std::size_t>(reactor::mark_of(self).size_bytes));  // Init containers get little memory.
  auto done = reactor::read_file_pieces(self, kProgramBytesMax, [&](Bytes bytes) { program += as_text(bytes); });
  if (done.ok()) done = reactor::make_directories(directory, kRunByAll);
  return done.ok() ? reactor::replace_file(path, program, kRunByAll) : done;
}

std::string install_fix(int error) {
  if (error == EACCES || error == EPERM) {
    return "; user " + std::to_string(::geteuid()) + " may not write there: run this as the volume's owner, often 0";
  }
  return error == EROFS ? "; mount a writable volume there" : "";
}

}  // namespace

ControlOutcome install_program(const std::string& directory, bool json) {
  const std::string path = directory + (directory.ends_with('/') ? "shoal" : "/shoal");
  ControlOutcome outcome;
  if (const Result<void> copied = copy_program(directory, path); copied.ok()) {
    outcome.out = json ? "{\"path\":" + config::in_quotes(path) + "}\n" : "installed " + path + "\n";
  } else {
    outcome.errors.push_back(copied.error().message + install_fix(copied.error().code));
    outcome.exit_code = kExitCannotCreate;
  }
  return outcome;
}

}  // namespace shoal::app
