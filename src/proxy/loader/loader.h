// Loader brings the proxy's HAProxy to the wanted configuration. It does no I/O: the caller reports facts, and carries
// out the steps that next_step() returns, one at a time.
//
// A reload is due exactly when what HAProxy has loaded differs from what is wanted. Each haproxy.cfg carries a mark of
// its contents, which a running process reports. So a new backend, new users, a lost socket, a missed reload and the
// way back to the last good lines are all the same case, and a new Loader can take over after any step.
//
// New lines are on trial, because HAProxy can fail with lines that pass `haproxy -c`. They become the last good lines
// when a process reports their mark. If HAProxy fails with them, they are not tried again before a SIGHUP, because
// each attempt can disturb clients.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/retry_state.h"
#include "proxy/loader/configuration.h"

namespace shoal::proxy {

class Loader {
 public:
  /// A reload has failed if no new process responds within this time. A reload with 10,000 servers takes 2 s.
  static constexpr Duration kReloadTimeout = 20s;
  /// The parent process restarts a HAProxy that has exited at once. If it is gone for longer, it lacks something.
  static constexpr Duration kRestartTime = 500ms;
  /// The parent's next attempt to start HAProxy may be Backoff::kMost away, plus jitter.
  static constexpr Duration kNextStartMax = 45s;

  /// Process is what a HAProxy process has reported about itself.
  struct Process {
    std::uint64_t pid = 0;
    Configuration loaded{};
    ServerAddresses addresses{};
  };
  struct Observed {
    std::uint64_t pid = 0;  // This process answers on the runtime socket. It is 0 if none does.
    bool is_gone = false;   // HAProxy has exited, and is not back yet.
    Instant calm_at{};      // Before this time, a reload would cost the sidecar its count of the open requests.
    friend bool operator==(const Observed&, const Observed&) = default;
  };
  enum class Step : std::uint8_t {
    kNone,
    kCheck,   // Check lines_to_check(), and call on_checked().
    kSave,    // Save record(), and call on_saved().
    kWrite,   // Write haproxy.cfg and its other files, and call on_written() or on_failed().
    kReload,  // Tell HAProxy's master to reload. The step ends with on_process() or on_failed(), or by itself.
  };
  enum class Stage : std::uint8_t { kDisk, kRefusedFile, kBeforeReload, kReload };
  struct Failure {
    Stage stage = Stage::kDisk;
    std::string reason;
  };
  struct Event {
    enum class Kind : std::uint8_t { kChosen, kLoaded, kReloadFailed };
    Kind kind = Kind::kChosen;
    std::string reason{};
    Duration elapsed{};
  };

  /// `saved` and `file` are what is on disk.
  Loader(Lines wanted, LinesRecord saved, Configuration file, Rng rng);

  /// No step begins before both have been called.
  void set_routed(Backends backends);
  void set_base(std::string base);
  /// Handles SIGHUP. Everything is checked and tried anew, and HAProxy is reloaded unless the lines are refused.
  void on_hangup(Lines wanted);
  /// Asks for a reload that the mark does not show the need of, such as for other name servers.
  void request_reload();
  /// Has the lines checked again, because their surroundings may have changed.
  void review();
  void on_sockets_lost();
  void on_record_lost();
  void observe(Instant now, const Observed& observed);
  /// Call this once for each process that answers, and again if its addresses may have changed.
  void on_process(Instant now, Process process);

  /// Call this after each change, and at next_deadline(). It returns kNone while the last step has not ended.
  [[nodiscard]] Step next_step(Instant now);
  [[nodiscard]] Instant next_deadline() const { return wake_at_; }
  void on_checked(Verdict verdict);
  void on_saved(Instant now, const std::string& error);
  void on_written(Instant now);
  void on_failed(Instant now, Failure failure);
  [[nodiscard]] std::vector<Event> take_events() { return std::exchange(events_, {}); }

  [[nodiscard]] Step step() const { return step_; }
  [[nodiscard]] const Lines& lines_to_check() const { return checking_; }
  [[nodiscard]] const LinesRecord& record() const { return record_; }
  [[nodiscard]] const Backends& routed() const { return routed_; }
  [[nodiscard]] const Configuration& target() const { return target_; }
  /// These two say what the latest kWrite is to write.
  [[nodiscard]] const Configuration& writing() const { return writing_; }
  [[nodiscard]] const Lines& lines_to_write() const { return written_.for_template; }
  /// Returns the latest choice, which may have found no lines.
  [[nodiscard]] const LinesChoice& choice() const { return choice_; }
  /// Returns the latest choice that has found lines. HAProxy has them, or is about to get them.
  [[nodiscard]] const LinesChoice& usable() const { return usable_; }
  [[nodiscard]] const Lines& lines() const { return usable_.lines ? *usable_.lines : wanted_; }
  [[nodiscard]] const std::optional<Process>& process() const { return process_; }
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }
  [[nodiscard]] const std::string& save_fault() const { return save_fault_; }
  /// Returns what keeps a new backend from reaching HAProxy, or an empty string.
  [[nodiscard]] std::string_view fault() const;
  [[nodiscard]] bool is_down() const { return is_down_; }
  /// Returns true if a reload has been asked for, and no HAProxy answers that could carry it out.
  [[nodiscard]] bool is_unanswered() const { return observed_.pid == 0 && is_requested(); }
  /// Returns true if the serving process has lines().
  [[nodiscard]] bool has_loaded_lines() const { return process_ && process_->loaded.mark.lines == target_.mark.lines; }
  [[nodiscard]] bool is_reload_due() const { return is_due_; }
  /// Returns true from the request of a reload until a new process answers.
  [[nodiscard]] bool is_loading() const;
  [[nodiscard]] bool is_choosing() const { return !is_chosen_ || review_at_ == Instant::min(); }
  /// Returns true until the latest change has succeeded or failed, and the result has been saved.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Requests {
    std::uint64_t reloads = 0;
    std::uint64_t hangups = 0;
  };
  struct Reload {
    Instant began_at{};
    std::uint64_t replaces = 0;  // Any other process has begun after the `requests`.
    Requests requests{};
  };

  void derive();
  void recognize_process();
  void choose();
  void forget_verdicts();
  [[nodiscard]] Step decide(Instant now);
  [[nodiscard]] Step decide_on_target(Instant now);
  /// Returns true if `now` has reached `when`. If not, it makes next_deadline() return `when` at the latest.
  [[nodiscard]] bool has_come(Instant now, Instant when);
  [[nodiscard]] Instant retry_at() const;
  [[nodiscard]] bool is_requested() const;
  [[nodiscard]] bool needs_write() const;
  [[nodiscard]] bool is_on_trial() const { return written_.lines && written_.lines != record_.good; }
  void blame_lines(std::string reason);

  Rng rng_;
  std::vector<Event> events_;

  // What is wanted.
  Lines wanted_;
  Backends routed_;
  std::string base_;
  Requests requests_;

  // What HAProxy has.
  Observed observed_;
  Instant gone_since_ = kNever;
  std::optional<Process> process_;
  bool is_down_ = false;           // HAProxy has been gone for kRestartTime.
  bool has_double_slash_ = false;  // This is the best guess at the serving process's spelling.
  bool lacks_sockets_ = false;
  std::optional<Reload> reload_;  // This is the latest reload, until a new process answers.
  Requests fulfilled_;

  // What the disk has.
  LinesRecord record_;
  std::optional<LinesRecord> saved_;
  std::optional<Configuration> file_;
  Configuration writing_;
  LinesChoice written_;         // The latest write had these lines.
  Instant blame_at_ = kNever;   // From then on, `written_` is to blame if HAProxy is gone.
  bool is_file_fresh_ = false;  // `file_` was checked for the reload that is due.

  // What has been tried.
  std::map<std::string, Verdict> verdicts_;  // The key is the lines_mark().
  Lines checking_;
  std::optional<Failure> failure_;
  Instant failed_at_{};
  RetryState review_retry_;
  RetryState save_retry_;
  std::string save_fault_;
  Instant review_at_ = kNever;
  Instant write_at_ = Instant::min();
  std::uint32_t failures_ = 0;
  Step step_ = Step::kNone;
  bool is_step_outdated_ = false;  // A SIGHUP has overtaken the running step.

  // derive() computes the members below from those above.
  LinesChoice choice_;
  LinesChoice usable_;
  Configuration target_;
  std::optional<Lines> to_check_;  // The choice waits for the verdict on these lines.
  bool is_chosen_ = false;
  bool is_due_ = false;
  Instant wake_at_ = kNever;
};

}  // namespace shoal::proxy
