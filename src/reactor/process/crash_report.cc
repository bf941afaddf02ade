#include "reactor/process/crash_report.h"

#include <link.h>
#include <poll.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <charconv>
#include <csetjmp>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <span>

#include "base/ascii.h"
#include "reactor/system.h"

// The linker defines these symbols at the start of the program's image and at the end of its code.
extern "C" const char program_begin[] __asm__("__ehdr_start");
extern "C" const char program_code_end[] __asm__("_etext");

namespace shoal::reactor {
namespace {

struct CrashSignal {
  int number;
  const char* name;
};
constexpr CrashSignal kCrashSignals[] = {{SIGSEGV, "SIGSEGV"}, {SIGABRT, "SIGABRT"}, {SIGBUS, "SIGBUS"},
                                         {SIGILL, "SIGILL"},   {SIGFPE, "SIGFPE"},   {SIGTRAP, "SIGTRAP"},
                                         {SIGSYS, "SIGSYS"}};
constexpr std::size_t kFramesMax = 48;
constexpr int kCrashWriteTimeoutMs = 1000;  // A blocked stderr must not keep a crashed process alive.

/// Captures the stack of the code that crashed, as offsets into the executable that addr2line can resolve.
class StackTrace {
 public:
  void capture() {
    _Unwind_Backtrace([](_Unwind_Context* frame, void* self) { return static_cast<StackTrace*>(self)->add(frame); },
                      this);
  }
  [[nodiscard]] std::string_view text() const { return {text_, size_}; }

 private:
  _Unwind_Reason_Code add(_Unwind_Context* frame) {
    int was_interrupted = 0;
    std::uintptr_t address = _Unwind_GetIPInfo(frame, &was_interrupted);
    if (frames_ == 0 && was_interrupted == 0) return _URC_NO_REASON;  // Skip the signal handler's own frames.
    // A return address may belong to the next line or function, so step back one byte into the call instruction.
    if (was_interrupted == 0) --address;
    const auto begin = reinterpret_cast<std::uintptr_t>(program_begin);
    if (address >= begin && address < reinterpret_cast<std::uintptr_t>(program_code_end)) {
      char* out = text_ + size_;
      if (size_ > 0) *out++ = ' ';
      *out++ = '0';
      *out++ = 'x';
      size_ = std::to_chars(out, std::end(text_), address - begin, 16).ptr - text_;
    }
    return ++frames_ < kFramesMax ? _URC_NO_REASON : _URC_END_OF_STACK;
  }

  char text_[kFramesMax * sizeof " 0x0123456789abcdef"] = {};
  std::size_t size_ = 0;
  std::size_t frames_ = 0;
};

// This state is global so that the signal handler can reach it. The handler never allocates, because the heap may be
// corrupt.
struct {
  std::string_view version;
  std::string_view commit;
  LogFormat format = LogFormat::kText;
  volatile std::sig_atomic_t signal = 0;  // This keeps the original signal, even if the handler itself crashes.
  volatile std::sig_atomic_t is_unwinding = 0;
  sigjmp_buf after_unwinding = {};
  StackTrace trace;
} crash;
// The handler runs on its own stack, because the crash may be a stack overflow.
alignas(16) char crash_stack[std::size_t{64} * 1024];

void write_crash_line(void* /*context*/, std::string_view line) {
  pollfd ready{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&ready, 1, kCrashWriteTimeoutMs) == 1) (void)!::write(STDERR_FILENO, line.data(), line.size());
}

[[noreturn]] void die_of(int signal) {
  for (const CrashSignal& each : kCrashSignals) std::signal(each.number, SIG_DFL);
  std::raise(signal);
  // PID 1 ignores signals that it sends to itself, so cause a real fault by writing to a read-only page.
  *const_cast<volatile char*>(program_begin) = 0;
  ::_exit(128 + signal);
}

void on_crash(int signal) {
  // A corrupt stack can crash the unwinder. In that case, jump back and report the frames collected so far.
  if (crash.is_unwinding != 0) siglongjmp(crash.after_unwinding, 1);
  if (crash.signal != 0) die_of(crash.signal);
  crash.signal = signal;
  if (sigsetjmp(crash.after_unwinding, 0) == 0) {
    crash.is_unwinding = 1;
    crash.trace.capture();
  }
  crash.is_unwinding = 0;
  const CrashSignal* const cause = std::find_if(std::begin(kCrashSignals), std::end(kCrashSignals),
                                                [](const CrashSignal& each) { return each.number == crash.signal; });
  Log log(LogLevel::kError, crash.format, &write_crash_line, nullptr, &wall_clock_ms);
  log.error("bug: shoal crashed", {{"signal", cause->name},
                                   {"version", crash.version},
                                   {"commit", crash.commit},
                                   {"build_id", build_id()},
                                   {"stack", crash.trace.text()}});
  die_of(crash.signal);
}

/// Returns the raw build id from a segment of ELF notes, or an empty string if the segment has none.
std::string_view build_id_in(std::string_view notes) {
  const auto padded = [](std::size_t size) { return (size + 3) / 4 * 4; };
  ElfW(Nhdr) note{};
  while (notes.size() >= sizeof note) {
    std::memcpy(&note, notes.data(), sizeof note);
    const std::size_t content = sizeof note + padded(note.n_namesz);
    const std::size_t next = content + padded(note.n_descsz);
    if (next > notes.size()) break;
    if (note.n_type == NT_GNU_BUILD_ID) return notes.substr(content, note.n_descsz);
    notes.remove_prefix(next);
  }
  return {};
}

}  // namespace

void report_crashes(std::string_view version, std::string_view commit) {
  struct sigaction action {};
  ::sigaction(SIGSEGV, nullptr, &action);
  if (action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN) return;
  crash.version = version;
  crash.commit = commit;
  const stack_t stack{.ss_sp = crash_stack, .ss_flags = 0, .ss_size = sizeof crash_stack};
  ::sigaltstack(&stack, nullptr);
  action.sa_handler = &on_crash;
  action.sa_flags = SA_ONSTACK | SA_NODEFER;
  sigemptyset(&action.sa_mask);
  // If stderr is a broken pipe, SIGPIPE must not kill us before the original signal does.
  sigaddset(&action.sa_mask, SIGPIPE);
  for (const CrashSignal& each : kCrashSignals) ::sigaction(each.number, &action, nullptr);
}

void set_crash_report_format(LogFormat format) { crash.format = format; }

FixedString<64> build_id() {
  const auto& header = *reinterpret_cast<const ElfW(Ehdr)*>(program_begin);
  const std::span segments(reinterpret_cast<const ElfW(Phdr)*>(program_begin + header.e_phoff), header.e_phnum);
  char hex[64];
  std::size_t size = 0;
  for (const auto& segment : segments) {
    if (segment.p_type != PT_NOTE || size > 0) continue;
    // The file offset also works as a memory offset, because the notes are in the first loaded segment, which starts at
    // offset 0.
    for (const unsigned char byte :
         build_id_in({program_begin + segment.p_offset, segment.p_filesz}).substr(0, sizeof hex / 2)) {
      for (const int digit : {byte / 16, byte % 16}) hex[size++] = kHexDigits[digit];
    }
  }
  return FixedString<64>(std::string_view(hex, size));
}

}  // namespace shoal::reactor
