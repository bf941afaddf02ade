#include "app/keeper/proxy_lock.h"

#include <unistd.h>

#include <cerrno>
#include <charconv>

#include "app/haproxy/haproxy_look.h"
#include "app/haproxy/haproxy_program.h"
#include "base/words.h"
#include "reactor/fs/directory.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

// The lock is polled often, because no shoal manages HAProxy between the old proxy's exit and our taking the lock.
constexpr Duration kLockPoll = 20ms;
constexpr Duration kPlainStopTime = 200ms;  // An HAProxy with no requests in flight stops within this time.
/// The wait for the lock is short unless its holder has been signalled to exit, so that starting a second proxy by
/// mistake fails quickly.
constexpr Duration kUnaskedExitWait = 2s;
constexpr Duration kAskedExitWait = 10s;
constexpr std::size_t kLockTableSizeMax = std::size_t{16} << 20;

/// Returns the pid of the process that has locked the file, or 0 if no process of the current user has.
pid_t holder_of_lock(const std::string& path) {
  const Result<std::string> table = reactor::read_file("/proc/locks", kLockTableSizeMax);
  for (std::string_view rest = table.ok() ? std::string_view(table.value()) : ""; !rest.empty();) {
    // A line looks like "1: FLOCK  ADVISORY  WRITE 4711 fe:01:1234 0 EOF".
    std::string_view line = take_until(rest, '\n');
    take_word(line);
    if (take_word(line) != "FLOCK") continue;
    take_word(line);
    take_word(line);
    const std::string_view number = take_word(line);
    pid_t pid = 0;
    std::from_chars(number.data(), number.data() + number.size(), pid);
    if (pid <= 0 || reactor::user_of(pid) != ::geteuid()) continue;
    // Check the process's open files, because on btrfs and overlayfs the device numbers in /proc/locks do not match
    // stat().
    const std::string descriptors = "/proc/" + std::to_string(pid) + "/fd/";
    bool has_file = false;
    reactor::each_number_in(descriptors, [&](int fd) {
      has_file = has_file || reactor::is_same_file(descriptors + std::to_string(fd), path);
    });
    if (has_file) return pid;
  }
  return 0;
}

HaproxyLook::Answer who_answers_at(const std::string& path, bool is_master) {
  config::RuntimeSocket socket{.text = path, .name = path, .place = {}};
  socket.is_master = is_master;
  reactor::Loop loop;
  HaproxyLook::Answer found = HaproxyLook::Answer::kSilent;
  HaproxyLook look(loop, socket, [&](HaproxyLook::Answer answer, pid_t /*pid*/) {
    found = answer;
    loop.stop();
  });
  look.start();
  loop.run();
  return found;
}

/// During a soft stop, HAProxy has closed its runtime socket but still responds through the master socket.
bool is_haproxy_stopping(const config::Config& config) {
  return who_answers_at(master_socket_of(config), true) == HaproxyLook::Answer::kHaproxy &&
         who_answers_at(config.haproxy.sockets[0].name, false) == HaproxyLook::Answer::kNobody;
}

}  // namespace

Result<void> lock_proxy_directory(const config::Config& config, const std::string& path, bool replaces,
                                  reactor::AppendFile& lock) {
  Result<void> locked = lock.open(path, kLockFileMode);
  const auto is_taken = [&locked] { return !locked.ok() && locked.error().code == EWOULDBLOCK; };
  if (!is_taken()) return locked;

  reactor::Loop loop;
  const Instant ask_at = loop.now() + (replaces ? Duration{} : kPlainStopTime);
  Instant give_up_at = loop.now() + kUnaskedExitWait;
  bool has_asked = false;
  reactor::Timer timer(loop, [&] {
    locked = lock.open(path, kLockFileMode);
    if (!is_taken() || loop.now() >= give_up_at) return loop.stop();
    if (!has_asked && loop.now() >= ask_at && (replaces || is_haproxy_stopping(config))) {
      const pid_t holder = holder_of_lock(path);
      has_asked = holder > 0 && reactor::signal_process(holder, kMakeWaySignal).ok();
      if (has_asked) give_up_at = loop.now() + kAskedExitWait;
    }
    timer.at(loop.now() + kLockPoll);
  });
  timer.at(loop.now());
  loop.run();
  return locked;
}

}  // namespace shoal::app
