#include "reactor/fs/input_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstring>

#include "reactor/fs/stall_guard.h"

namespace shoal::reactor {
namespace {

Error input_error() { return {errno, std::strerror(errno)}; }

/// Waits until `fd` is readable, and returns false on timeout. If no writer has opened a FIFO yet, poll() waits for
/// one, whereas read() would report EOF at once.
bool wait_for_input(int fd, std::chrono::steady_clock::time_point deadline) {
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return false;
    pollfd wanted{fd, POLLIN, 0};
    const int ready = ::poll(&wanted, 1, static_cast<int>(left.count()));
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

}  // namespace

std::optional<int> descriptor_named(std::string_view path) {
  if (path == "/dev/stdin") return STDIN_FILENO;
  if (!path.starts_with("/dev/fd/") && !path.starts_with("/proc/self/fd/")) return std::nullopt;
  path.remove_prefix(path.find("fd/") + 3);
  int fd = 0;
  const auto [end, error] = std::from_chars(path.data(), path.data() + path.size(), fd);
  return error == std::errc{} && end == path.data() + path.size() ? std::optional(fd) : std::nullopt;
}

Result<InputFile> read_input(const std::string& path, std::size_t size_max_bytes, Duration wait) {
  if (may_stall(path)) {
    Result<std::string> bytes = call_guarded(path, [&]() -> Result<std::string> {
      const Result<InputFile> input = read_input(path, size_max_bytes, Duration{});
      return input.ok() ? Result<std::string>(input.value().bytes) : input.error();
    });
    if (bytes.ok()) return InputFile{std::move(bytes.value()), false};
    if (bytes.error().code != kStalled) return bytes.error();
    return Error{kStalled, "its file system does not answer; try again when it does"};
  }
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return input_error();
  if (S_ISDIR(info.st_mode)) return Error{EISDIR, "it is a directory"};
  InputFile out{{}, !S_ISREG(info.st_mode)};
  if (out.is_stream && wait == Duration{}) return Error{EINVAL, "it is not a regular file"};
  // Duplicate an inherited descriptor, because a socket or another user's pipe cannot be reopened through /dev/fd.
  const int inherited = out.is_stream ? descriptor_named(path).value_or(-1) : -1;
  const OwnedFd fd(inherited >= 0 ? ::fcntl(inherited, F_DUPFD_CLOEXEC, 0)
                                  : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  if (!fd.open()) return input_error();
  const auto deadline = std::chrono::steady_clock::now() + wait;
  std::array<char, 4096> part{};
  while (out.bytes.size() <= size_max_bytes) {
    if (out.is_stream && !wait_for_input(fd.get(), deadline)) {
      return Error{ETIMEDOUT, "its writer did not finish within " + std::to_string(to_ms(wait) / 1000) + " s"};
    }
    const ssize_t size = ::read(fd.get(), part.data(), part.size());
    if (size < 0 && (errno == EINTR || (errno == EAGAIN && out.is_stream))) continue;
    if (size < 0) return input_error();
    if (size == 0) break;
    out.bytes.append(part.data(), static_cast<std::size_t>(size));
  }
  return out;
}

Result<OwnedFd> make_memory_file(std::string_view bytes) {
  OwnedFd file(::memfd_create("shoal", MFD_CLOEXEC));
  if (!file.open()) return input_error();
  while (!bytes.empty()) {
    const ssize_t size = ::write(file.get(), bytes.data(), bytes.size());
    if (size < 0) return input_error();
    bytes.remove_prefix(static_cast<std::size_t>(size));
  }
  return file;
}

Result<std::string> read_memory_file(const OwnedFd& file) {
  struct stat info {};
  if (::fstat(file.get(), &info) != 0) return input_error();
  std::string bytes(static_cast<std::size_t>(info.st_size), '\0');
  if (::pread(file.get(), bytes.data(), bytes.size(), 0) != info.st_size) return input_error();
  return bytes;
}

}  // namespace shoal::reactor
