// Reloader decides when to reload each HAProxy after shoal has rewritten haproxy.cfg (haproxy.mode = "reload"). It does
// no I/O: the caller reports what it observes, and carries out the returned effects.
//
// A "target" is the set of HAProxies that one reload request covers. If the operator has configured a reload command,
// all HAProxies form a single target. Otherwise, each HAProxy that has a master socket or is supervised by shoal is its
// own target. Targets are independent. Each runs one reload at a time, because HAProxy loses a signal that arrives
// during a reload. A reload has succeeded once a new process responds on the runtime socket, however late that is.
//
// Most reload commands just send SIGUSR2. While HAProxy's master is starting or reloading, it ignores that signal, and
// still does so for a moment after the runtime socket responds. We therefore delay a request until the master is ready.
// If we cannot tell whether it is ready and HAProxy has only just started, we send the request anyway, and repeat it
// soon if nothing happens.
//
// A failed reload is retried with a back-off, because HAProxy may refuse connections during each attempt. The back-off
// grows to about a minute even if the file keeps changing, and to kSameFileMaxWait if the file stays the same.
//
// We do not know which HAProxies the reload command affects. If it keeps reloading some but not others, we declare the
// others "out of reach" and stop waiting for them.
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
  // A reload has failed if no new process responds within this time. That is ten times the 2 s that a reload with
  // 10,000 servers takes on a busy machine.
  static constexpr Duration kConfirmTimeout = 20s;
  /// This caps the back-off while the file is unchanged. A lower cap would disturb clients more often, and a higher one
  /// would delay recovery after the cause, such as an occupied port, has gone.
  static constexpr Duration kSameFileMaxWait = 5min;
  static constexpr std::string_view kFix =
      "see HAProxy's log (a `bind` whose port is taken passes `haproxy -c`), and check the master's socket, or "
      "haproxy.reload_command and its pid file; SIGHUP retries at once";

  struct Options {
    std::vector<bool> is_master;  // For each runtime socket, this says whether it is a master socket.
    bool has_command = false;
    bool is_supervised = false;  // If true, shoal itself runs the HAProxy behind the first socket.
  };
  struct Process {
    std::uint64_t pid = 0;  // The pid is 0 if no process responds.
    std::uint64_t start_time_sec = 0;
    friend bool operator==(const Process&, const Process&) = default;
  };
  /// Says whether HAProxy's master process would act on a reload signal. An HAProxy without a master counts as kReady.
  enum class Master : std::uint8_t { kReady, kLoading, kUnknown };
  struct Effect {
    enum class Kind : std::uint8_t {
      kRunCommand,    // Run the reload command, and report the result to on_command_exit().
      kAskMaster,     // Send `reload` to `socket`.
      kSignalMaster,  // Send SIGUSR2 to the master of the HAProxy on `socket`.
      kLoaded,        // The reload succeeded and took `elapsed`.
      kFailed,        // The reload failed. Repeated failures with the same `reason` are reported once.
      kOutOfReach,    // We have no way to reload the HAProxy on `socket`.
      kOtherFile,     // An HAProxy still does not match the file after reloading, so it may be loading another file.
    };
    Kind kind = Kind::kLoaded;
    std::size_t socket = 0;
    Duration elapsed{};
    std::string reason{};
  };

  Reloader(const Options& options, Rng rng);

  /// Reports which process currently responds on the socket. `is_crowded` means that earlier reloads have left as many
  /// old HAProxy processes as shoal can count requests in. Reloads are then delayed for a while, because uncounted
  /// requests could make a task look drained too early.
  void observe(Instant now, std::size_t socket, Process process, bool is_crowded);
  /// Reports the state of the socket's master. The state is only read when a deadline is due, so it is enough to call
  /// this just before on_deadline().
  void observe_master(std::size_t socket, Master master) { sockets_[socket].master = master; }
  void on_file_written(Instant now);
  /// Detects a missed reload (for example after a sidecar restart) and requests it again, at most twice per version of
  /// the file. `servers_match` is true if every responding HAProxy has exactly the servers in the file.
  void compare(Instant now, std::uint64_t file_hash, std::uint64_t file_time_sec, bool servers_match);
  /// Retries failed reloads without waiting out the back-off. Call this when the operator changes the haproxy.cfg
  /// template or sends SIGHUP.
  void reset_backoff(Instant now);
  /// `error` is empty after a success.
  void on_command_exit(Instant now, const std::string& error);
  void on_request_failed(Instant now, std::size_t socket, const std::string& reason);
  void on_deadline(Instant now);

  [[nodiscard]] Instant next_deadline() const;
  /// Returns why the last reload of this socket's HAProxy failed, or an empty string if it did not fail.
  [[nodiscard]] std::string_view failure(std::size_t socket) const;
  /// Returns true if a reload of the first socket's HAProxy is about to be requested.
  [[nodiscard]] bool will_reload_first(Instant now) const;
  /// Returns true until each reload of the latest file has either succeeded or failed.
  [[nodiscard]] bool is_busy() const;
  [[nodiscard]] std::uint64_t confirmed() const { return confirmed_; }
  [[nodiscard]] std::vector<Effect> take_effects() { return std::exchange(effects_, {}); }

 private:
  enum class Phase : std::uint8_t { kIdle, kQueued, kCommandRunning, kMaybeLost, kLoading, kTimedOut, kFailed };
  /// Records what has happened to one HAProxy since the last reload request.
  enum class Progress : std::uint8_t { kNotAwaited, kWasDown, kAwaited, kReplaced };
  struct Socket {
    Process process{};
    Process last_process{};  // Unlike `process`, this keeps its value while HAProxy is down.
    Instant first_seen{};    // This is when last_process first responded.
    Master master = Master::kReady;
    // True if the master may still have been starting at the last reload request, and so may have ignored it.
    bool may_have_missed = false;
    Progress progress = Progress::kNotAwaited;
    int misses_left = 0;  // The HAProxy counts as out of reach once it has missed this many more reloads.
    bool is_crowded = false;
    bool is_reported = false;  // This is true once kOutOfReach has been emitted.
  };
  struct Target {
    Effect::Kind request = Effect::Kind::kRunCommand;
    std::size_t first = 0, end = 0;  // The target covers the sockets in [first, end).
    Phase phase = Phase::kIdle;
    Instant deadline = kNever;
    Instant requested_at{};
    Instant held_since = kNever;
    bool is_outdated = false;  // True if the file has changed since the last reload request.
    int repeats = 0;           // This counts the mismatches that compare() has found for the current file.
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
  std::vector<Socket> sockets_;
  std::vector<Target> targets_;
  std::vector<Effect> effects_;
  std::uint64_t compared_hash_ = 0;
  std::uint64_t confirmed_ = 0;
};

}  // namespace shoal::haproxy
