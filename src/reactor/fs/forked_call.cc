#include "reactor/fs/forked_call.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <utility>

#include "base/packed.h"
#include "reactor/bare_fork.h"

namespace shoal::reactor {
namespace {

struct ForkedCalls {
  std::vector<const ForkedCall*> pending;
  bool is_inside = false;
};

ForkedCalls& forked_calls() {
  static ForkedCalls calls;
  return calls;
}

/// Runs `work` and serialises its result as a success flag, an error code, and either the value or the error message.
std::string report_of(const ForkedCall::Work& work) {
  const bool was_inside = std::exchange(forked_calls().is_inside, true);
  const Result<std::string> result = work();
  forked_calls().is_inside = was_inside;
  Packer report;
  report.put_value(result.ok());
  report.put_value(result.ok() ? 0 : result.error().code);
  report.put(result.ok() ? result.value() : result.error().message);
  return report.take();
}

[[noreturn]] void report_and_exit(std::string_view report, int fd) {
  for (ssize_t size = 0; !report.empty(); report.remove_prefix(static_cast<std::size_t>(size))) {
    size = ::write(fd, report.data(), report.size());
    if (size <= 0) ::_exit(1);
  }
  ::_exit(0);
}

}  // namespace

ForkedCall::ForkedCall(std::string path, const Work& work, KeptFds kept_fds) : path_(std::move(path)) {
  std::array<int, 2> ends = {-1, -1};
  const bool has_pipe = ::pipe2(ends.data(), O_CLOEXEC) == 0;
  report_.reset(ends[0]);
  const OwnedFd childs_end(ends[1]);
  const pid_t pid = has_pipe ? fork_bare({ends[1], kept_fds[0], kept_fds[1]}) : -1;
  if (pid == 0) report_and_exit(report_of(work), ends[1]);
  if (pid < 0) {
    report_.reset();
    bytes_ = report_of(work);
    return;
  }
  pid_ = pid;
  forked_calls().pending.push_back(this);
}

ForkedCall::~ForkedCall() {
  if (pid_ == 0) return;
  if (::waitpid(pid_, nullptr, WNOHANG) == 0) ::kill(pid_, SIGKILL);
  std::erase(forked_calls().pending, this);
}

bool ForkedCall::wait(Duration most) {
  const Duration until = age() + most;
  while (pid_ != 0) {
    pollfd wanted{report_.get(), POLLIN, 0};
    const int ready = ::poll(&wanted, 1, static_cast<int>(to_ms(std::max(until - age(), Duration{}))));
    if (ready > 0) read_report();
    if (ready == 0 || (ready < 0 && errno != EINTR)) return false;
  }
  return true;
}

void ForkedCall::read_report() {
  std::array<char, 16'384> piece{};
  const ssize_t size = ::read(report_.get(), piece.data(), piece.size());
  if (size > 0) bytes_.append(piece.data(), static_cast<std::size_t>(size));
  if (size > 0 || (size < 0 && errno == EINTR)) return;
  // shoal's SIGCHLD handling (Reaper) may already have reaped the child, so we do not rely on the exit status.
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
  pid_ = 0;
  report_.reset();
  std::erase(forked_calls().pending, this);
}

Result<std::string> ForkedCall::take_result() {
  Unpacker report(bytes_);
  const bool is_ok = report.take_value<bool>();
  const int code = report.take_value<int>();
  std::string text(report.take());
  if (report.is_cut()) return Error{EINTR, "the process that works on " + path_ + " was killed"};
  if (!is_ok) return Error{code, std::move(text)};
  return text;
}

bool ForkedCall::is_runnable() const {
  const OwnedFd file(::open(("/proc/" + std::to_string(pid_) + "/stat").c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 128> start{};
  const ssize_t size = file.open() ? ::read(file.get(), start.data(), start.size()) : 0;
  return size > 0 &&
         std::string_view(start.data(), static_cast<std::size_t>(size)).find(") R ") != std::string_view::npos;
}

Duration ForkedCall::age() const {
  return std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - began_);
}

const std::vector<const ForkedCall*>& ForkedCall::pending() { return forked_calls().pending; }

bool ForkedCall::is_inside() { return forked_calls().is_inside; }

}  // namespace shoal::reactor
