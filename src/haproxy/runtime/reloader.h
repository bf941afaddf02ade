// Decides which HAProxy is reloaded when, after the configuration file has changed (haproxy.mode = "reload").
//
// A target is what one request reloads: all HAProxies if there is a reload command; otherwise each one that has a
// master socket, and the supervised one. Targets do not wait for each other. Each has one reload at a time, since a
// signal that arrives during a reload is lost. A reload is confirmed when a new process answers, however late.
//
// A master ignores SIGUSR2 until a moment after its new worker answers, and a reload command usually sends just that.
// So a request waits for the master. Where the master cannot be seen, one that follows a start closely is soon
// repeated.
//
// A failed reload is retried with a back-off that a change of servers does not shorten. It grows further while the file
// stays the same, since HAProxy may refuse connections during each try. Nobody says which HAProxies the command
// reloads: one that stays while others follow is waited for only a limited number of times.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/retry_state.h"

namespace shoal::haproxy {

class Reloader {
 public:
  static constexpr Duration kConfirmTimeout = 20s;  // 10,000 servers on a busy machine take 2 s.
  static constexpr Duration kSameFileMaxWait = 5min;
  static constexpr std::string_view kFix =
      "see HAProxy's log (a `bind` whose port is taken passes `haproxy -c`), and check the master's socket, or "
      "haproxy.reload_command and its pid file; SIGHUP retries at once";

  struct Options {
    std::vector<bool> is_master;  // One entry for each runtime socket.
    bool has_command = false;
    bool is_supervised = false;  // shoal runs the HAProxy of the first socket.
    bool is_prompt = false;      // No pause after a write: the caller batches, and the master can be seen.
  };
  struct Process {
    std::uint64_t pid = 0;  // 0: nobody answers.
    std::uint64_t start_time_sec = 0;
    friend bool operator==(const Process&, const Process&) = default;
  };
  /// Whether HAProxy's master would act on a reload signal now. kReady also if there is none.
  enum class Master : std::uint8_t { kReady, kLoading, kUnknown };
  struct Effect {
    enum class Kind : std::uint8_t {
      kRunCommand,    // Answer with on_command_exit.
      kAskMaster,     // Send `reload` to `socket`.
      kSignalMaster,  // Send SIGUSR2 to the parent of the worker on `socket`.
      kLoaded,        // After `elapsed`.
      kFailed,        // Once for each `reason`.
      kOutOfReach,    // Nothing reloads the HAProxy on `socket`.
      kOtherFile,     // A HAProxy was reloaded and still differs from the file.
    };
    Kind kind = Kind::kLoaded;
    std::size_t socket = 0;
    Duration elapsed{};
    std::string reason{};
  };

  Reloader(const Options& options, Rng rng);

  /// Who answers on the socket. `is_crowded`: it has as many old processes as can be asked for their requests. A
  /// reload then waits a little, so that a stopping task is not called drained too early.
  void observe(Instant now, std::size_t socket, Process process, bool is_crowded);
  /// Needed only before an on_deadline that is due.
  void observe_master(std::size_t socket, Master master) { sockets_[socket].master = master; }
  void on_file_written(Instant now);
  /// Finds a reload that was lost, e.g. in a restart of the sidecar, and repeats it, at most twice for one content of
  /// the file. `servers_match`: every HAProxy that answers has exactly the servers of the file.
  void compare(Instant now, std::uint64_t file_hash, std::uint64_t file_time_sec, bool servers_match);
  /// The operator has acted: a new template, or SIGHUP.
  void reset_backoff(Instant now);
  /// `error` is empty after a success.
  void on_command_exit(Instant now, const std::string& error);
  void on_request_failed(Instant now, std::size_t socket, const std::string& reason);
  void on_deadline(Instant now);

  [[nodiscard]] Instant next_deadline() const;
  /// Why the last reload of that HAProxy has failed; empty once one has worked.
  [[nodiscard]] std::string_view failure(std::size_t socket) const;
  /// Another reload of the first socket's HAProxy is about to be requested.
  [[nodiscard]] bool will_reload_first(Instant now) const;
  /// The first socket's HAProxy has been told to reload, and its new process has not answered yet.
  [[nodiscard]] bool is_loading() const { return !targets_.empty() && targets_.front().phase == Phase::kLoading; }
  /// The first socket's HAProxy has loaded the last file that was written, as far as is known.
  [[nodiscard]] bool is_idle() const { return targets_.empty() || targets_.front().phase == Phase::kIdle; }
  /// How many reloads have been confirmed.
  [[nodiscard]] std::uint64_t confirmed() const { return confirmed_; }
  [[nodiscard]] std::vector<Effect> take_effects() { return std::exchange(effects_, {}); }

 private:
  enum class Phase : std::uint8_t { kIdle, kQueued, kCommandRunning, kMaybeLost, kLoading, kTimedOut, kFailed };
  /// Of one HAProxy, since its target's last request.
  enum class Progress : std::uint8_t { kNotAwaited, kWasDown, kAwaited, kReplaced };
  struct Socket {
    Process process{};
    Process last_process{};  // The last one that answered.
    Instant first_seen{};    // Of last_process.
    Master master = Master::kReady;
    bool may_have_missed = false;  // Its master may still have been starting at the last request.
    Progress progress = Progress::kNotAwaited;
    int misses_left = 0;  // How often it may stay while others are reloaded. 0: out of reach.
    bool is_crowded = false;
    bool is_reported = false;  // As out of reach.
  };
  struct Target {
    Effect::Kind request = Effect::Kind::kRunCommand;
    std::size_t first = 0, end = 0;  // Its sockets.
    Phase phase = Phase::kIdle;
    Instant deadline = kNever;
    Instant requested_at{};
    Instant held_since = kNever;
    bool is_outdated = false;  // The file has changed since the request.
    int repeats = 0;           // How often `compare` has found it behind the present file.
    RetryState retry{};
    std::uint32_t same_file_failures = 0;
    std::string failure{};
    [[nodiscard]] bool is_backing_off() const { return phase == Phase::kTimedOut || phase == Phase::kFailed; }
  };

  static void enter(Target& target, Phase phase, Instant deadline);
  void request(Instant now, Target& target);
  bool confirm(Instant now, Target& target);
  void time_out(Instant now, Target& target);
  void fail(Instant now, Target& target, Phase phase, const std::string& reason);
  void report_out_of_reach(std::size_t socket);
  [[nodiscard]] Target* target_of(std::size_t socket);
  [[nodiscard]] bool any(const Target& target, Progress progress) const;
  [[nodiscard]] bool may_be_lost(const Target& target) const;
  [[nodiscard]] bool is_alias(std::size_t socket) const;

  Rng rng_;
  Duration pause_after_write_;
  std::vector<Socket> sockets_;
  std::vector<Target> targets_;
  std::vector<Effect> effects_;
  std::uint64_t compared_hash_ = 0;
  std::uint64_t confirmed_ = 0;
};

}  // namespace shoal::haproxy
