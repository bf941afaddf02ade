#include "reactor/process/detached_process.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

namespace shoal::reactor {

OwnedFd DetachedProcess::create_output(const std::string& path_prefix) {
  const std::string suffix = ".log";
  path_ = path_prefix + "XXXXXX" + suffix;
  OwnedFd writer(::mkostemps(path_.data(), static_cast<int>(suffix.size()), O_APPEND | O_CLOEXEC));
  if (!writer.open()) return writer;
  // Children inherit this lock with the descriptor, so release_output() can use it to tell whether any writer is left.
  ::flock(writer.get(), LOCK_EX | LOCK_NB);
  reader_.reset(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  return writer;
}

Result<void> DetachedProcess::start(SpawnOptions command, const std::string& path_prefix) {
  const OwnedFd writer = create_output(path_prefix);
  command.stdout_fd = writer.open() ? writer.get() : STDERR_FILENO;
  command.stderr_fd = writer.get();
  command.without_stdin = true;
  command.own_session = true;
  command.die_with_parent = false;
  const Result<pid_t> child = spawn(command);
  if (!child.ok()) return child.error();
  pid_ = child.value();
  return {};
}

std::optional<int> DetachedProcess::take_exit() {
  int status = 0;
  if (pid_ == 0 || ::waitpid(pid_, &status, WNOHANG) == 0) return std::nullopt;
  pid_ = 0;
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

std::string DetachedProcess::take_output() {
  constexpr off_t kBytesMost = 1 << 20;
  const off_t end = reader_.open() ? ::lseek(reader_.get(), 0, SEEK_END) : -1;
  if (end < 0) return {};
  if (end < offset_) offset_ = 0;  // The program may have truncated the file, as `echo >/dev/stderr` does.
  offset_ = std::max(offset_, end - kBytesMost);
  std::string text(static_cast<std::size_t>(end - offset_), '\0');
  const ssize_t size = std::max<ssize_t>(::pread(reader_.get(), text.data(), text.size(), offset_), 0);
  text.resize(static_cast<std::size_t>(size));
  offset_ += size;
  return text;
}

std::string DetachedProcess::release_output() {
  const OwnedFd reader(reader_.release());
  if (!reader.open()) return {};
  if (::flock(reader.get(), LOCK_SH | LOCK_NB) != 0) return path_;
  ::unlink(path_.c_str());
  return {};
}

}  // namespace shoal::reactor
