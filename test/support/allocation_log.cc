// Replaces operator new in order to log allocations. Each call appends one line to the file named by $ALLOCATION_LOG,
// with a backtrace in the form of addresses for addr2line. Allocations by C libraries use malloc and are not logged.
#include <execinfo.h>
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <new>

extern "C" char __executable_start;  // NOLINT(*-reserved-identifier,*-naming,cert-*): the linker defines it.

namespace {

void log_callers() {
  static const char* const path = std::getenv("ALLOCATION_LOG");
  static const int fd = path == nullptr ? -1 : ::open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  static const pid_t program = ::getpid();
  if (fd < 0 || ::getpid() != program) return;  // Allocations in forked child processes are not logged.
  std::array<void*, 8> callers{};
  const int count = ::backtrace(callers.data(), callers.size());
  for (int i = 1; i < count; ++i) {
    ::dprintf(fd, "%tx%c", static_cast<char*>(callers[static_cast<std::size_t>(i)]) - &__executable_start - 1,
              i + 1 == count ? '\n' : ' ');
  }
}

}  // namespace

void* operator new(std::size_t size) {
  log_callers();
  void* const memory = std::malloc(size == 0 ? 1 : size);
  if (memory == nullptr) std::abort();
  return memory;
}

void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t /*size*/) noexcept { std::free(memory); }
