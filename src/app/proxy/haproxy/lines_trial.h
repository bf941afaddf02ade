// LinesTrial decides which custom HAProxy lines (proxy.lines) the running proxy uses. New lines that pass the checks of
// LinesSearch are on trial, because HAProxy can still fail with them, for example if they ask for more descriptors than
// it may have. The trial ends in one of two ways:
//
//   - A HAProxy process reports that it has loaded them. They are saved as the last good lines.
//   - HAProxy's reload fails, or HAProxy exits. The last good lines come back. Since such an attempt can disturb
//     clients, the failure is saved, and only a SIGHUP or a start without a running HAProxy tries the lines again.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "admin/blockers.h"
#include "app/proxy/haproxy/haproxy_watch.h"
#include "app/proxy/haproxy/lines_search.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/retry_state.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class LinesTrial {
 public:
  /// Describes how far the caller has come with for_template().
  struct Progress {
    bool is_in_file = false;            // If true, haproxy.cfg has the lines.
    std::string_view reload_failure{};  // This says why the reload of that file has failed.
  };

  /// `on_chosen` is called after each search, with true if HAProxy needs a reload. References must outlive this object.
  LinesTrial(reactor::Loop& loop, const config::Config& config, Log& log, HaproxyWatch& haproxy,
             std::function<void(bool needs_reload)> on_chosen);

  void on_hangup();
  /// Requests a search, because the surroundings of the lines may have changed.
  void review() { must_search_ = is_review_due_ = true; }
  /// Writes the saved lines again, because their file is gone.
  void save_again() { must_save_ = true; }
  /// Call this after each iteration of the event loop.
  void poll(const Progress& progress);
  /// Starts a search if one is due. Returns true until for_template() may be written.
  [[nodiscard]] bool choose(const proxy::Backends& routed, const proxy::Inputs& inputs);
  void close();

  /// Returns the set of lines that is in use or on trial.
  [[nodiscard]] const proxy::Lines& lines() const { return lines_; }
  /// Returns lines(), with those backends closed whose lines HAProxy refuses.
  [[nodiscard]] const proxy::Lines& for_template() const { return for_template_; }
  [[nodiscard]] bool has_closed(const std::string& backend) const { return choice_.closed.contains(backend); }
  [[nodiscard]] const std::string& mark() const { return mark_; }
  [[nodiscard]] bool is_on_trial() const { return is_chosen_ && !is_good_ && obstacle().empty(); }
  /// Returns true if the lines in the settings have failed their trial.
  [[nodiscard]] bool has_failed() const { return failed_.has_value(); }
  /// Returns why HAProxy must not be reloaded with for_template(), or an empty string.
  [[nodiscard]] std::string_view obstacle() const;
  /// Returns true while a search is due or running, or its result is being saved.
  [[nodiscard]] bool is_busy() const { return must_search_ || is_searching_ || saving_.is_running(); }
  /// Returns a sentence for each way in which the lines in force differ from the settings.
  [[nodiscard]] std::vector<std::string> faults() const;
  void add_blockers(admin::Blockers& out) const;

 private:
  void use(const proxy::Lines& lines, const proxy::Lines& for_template);
  void on_searched(const LinesChoice& choice);
  void log_changes(const LinesChoice& choice);
  void on_loaded(const std::string& mark);
  void fail(std::string reason);
  void save();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  HaproxyWatch& haproxy_;
  std::function<void(bool)> on_chosen_;
  const proxy::Files files_;
  Rng rng_;
  LinesSearch search_;
  reactor::BackgroundJob saving_;
  reactor::Timer timer_;  // The timer only wakes the event loop, so that poll() runs.

  std::optional<proxy::Lines> good_;
  std::optional<FailedLines> failed_;
  proxy::Lines lines_;
  proxy::Lines for_template_;
  std::string mark_;         // This identifies `for_template_`.
  std::string wanted_mark_;  // This identifies the lines in the settings.
  LinesChoice choice_;       // This is the result of the latest search.
  std::string save_fault_;
  RetryState search_retry_;
  RetryState save_retry_;
  Instant may_blame_at_{};  // From then on, the lines on trial are blamed if HAProxy is not running.
  bool is_good_ = false;    // This is true if `lines_` equals `good_`.
  bool is_chosen_ = false;  // Until this is true, it is not known which lines the running HAProxy has.
  bool must_search_ = false;
  bool is_review_due_ = false;  // The search is needed even if HAProxy turns out to have the wanted lines.
  bool is_searching_ = false;
  bool is_asked_ = false;     // A SIGHUP has asked for the next search.
  bool is_outdated_ = false;  // The running search has been overtaken, and its result is dropped.
  bool must_save_ = false;
};

}  // namespace shoal::app
