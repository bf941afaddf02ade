// ProxyReloads regenerates the proxy's haproxy.cfg template and reloads HAProxy when a backend is added, or when the
// default certificate or the user's custom configuration (proxy.lines) changes. An update has these steps:
//
//   1. Have LinesTrial choose between proxy.lines and the last good lines, if either may have changed.
//   2. Write the template.
//   3. Have ConfigWriter generate and validate haproxy.cfg.
//   4. Mark the running HAProxy process as replaced, so that it will forward its last requests to the new process.
//   5. Reload HAProxy.
//
// Changes that arrive during an update are batched into the next update, so a burst of new services causes few reloads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/blockers.h"
#include "app/haproxy/config_writer.h"
#include "app/haproxy/haproxy_reload.h"
#include "app/proxy/haproxy/cli_session.h"
#include "app/proxy/haproxy/lines_trial.h"
#include "app/proxy/haproxy/lost_files.h"
#include "app/proxy/haproxy/proxy_inputs.h"
#include "base/retry_state.h"
#include "certificates/certificate_list.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class ProxyReloads {
 public:
  /// All references must outlive this object. REQUIRES: writer.follow(core) has been called.
  ProxyReloads(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               ConfigWriter& writer);

  void set_routes(const route::Routes& routes);
  /// Reloads HAProxy if the default certificate has changed. Each later reload first restores the list's lost files.
  void set_certificates(std::shared_ptr<const certificates::CertificateList> list) { certificates_ = std::move(list); }
  /// Call this before the first poll(). Each later call reloads HAProxy.
  void set_cookie_secret(const std::string& secret);
  /// Handles SIGHUP: reads the users and error pages again, validates proxy.lines, and reloads HAProxy. Then signals
  /// the parent process, which supervises HAProxy, that it need not reload HAProxy itself.
  void on_hangup();
  /// Registers the owner of the route map or of the lists of certificates, which must save them when `save` is called.
  void on_lost_lists(std::function<void()> save) { list_savers_.push_back(std::move(save)); }
  /// Registers the owner of a socket in proxy.dir, which must make it again if it is missing when `listen` is called.
  void on_lost_sockets(std::function<void()> listen) { socket_makers_.push_back(std::move(listen)); }
  /// Forces a reload, for a change to HAProxy's files that cannot be applied through the runtime socket.
  void request_reload() { is_forced_ = true; }
  /// Is like request_reload(), but does nothing if HAProxy is about to be told to reload anyway.
  void ensure_reload() { is_forced_ = is_forced_ || (stage_ != Stage::kMarking && reload_.reloader().is_idle()); }
  /// Checks whether HAProxy could still load proxy.lines, and calls `done` within a second, possibly at once.
  void check_now(std::function<void()> done);
  /// Call this after each iteration of the event loop.
  void poll();
  void close();

  [[nodiscard]] bool is_loading() const { return reload_.reloader().is_loading(); }
  /// Returns true if a reload is being prepared or has not yet succeeded.
  [[nodiscard]] bool is_reload_due() const { return stage_ != Stage::kIdle || !reload_.reloader().is_idle(); }
  /// Returns true if a reload has been requested or is under way, and nothing has gone wrong with it.
  [[nodiscard]] bool expects_reload() const { return (is_forced_ || is_reload_due()) && fault().empty(); }
  /// Returns true if HAProxy may still run with the configuration of an earlier shoal process, for example after
  /// --replace. Such an HAProxy may not pass ACME challenges to the sidecar, so orders should wait.
  [[nodiscard]] bool may_be_outdated() const;
  /// Returns the value of proxy.lines that HAProxy has, or is about to get.
  [[nodiscard]] const proxy::Lines& lines() const { return trial_.lines(); }
  /// Returns true if the backend serves no request, because HAProxy refuses its lines.
  [[nodiscard]] bool has_closed(const std::string& backend) const { return trial_.has_closed(backend); }
  /// Returns true if the running HAProxy answers 503 for this name in proxy.auth, because its files could not be used.
  [[nodiscard]] bool has_closed_auth(std::string_view name) const { return loaded_closed_auth_.contains(name); }
  [[nodiscard]] const proxy::Inputs& inputs() const { return read_.inputs; }
  /// Returns true if the running HAProxy process has loaded the current value of lines().
  [[nodiscard]] bool has_loaded_lines() const {
    return !is_reload_due() && !is_forced_ && fault().empty() && !trial_.is_on_trial();
  }
  /// Returns true if the backend belongs in HAProxy's configuration, even if HAProxy has not loaded it yet.
  [[nodiscard]] bool wants(std::string_view backend) const { return backends_.contains(backend); }
  /// Returns the error that keeps new backends from reaching HAProxy, or an empty string.
  [[nodiscard]] std::string_view fault() const;
  /// Is like fault(), but leaves out a failed reload.
  [[nodiscard]] std::string_view file_fault() const;
  [[nodiscard]] std::vector<std::string> lines_faults() const { return trial_.faults(); }
  /// Is like fault(), but has only a reload that has failed or lacks its port.
  [[nodiscard]] std::string_view reload_fault() const;
  /// Returns true until a reload has succeeded or failed, and until the last good lines are back after a failure.
  [[nodiscard]] bool awaits_outcome() const;
  [[nodiscard]] const std::vector<InputFault>& input_faults() const { return read_.faults; }
  /// Returns true until the faults and reloader() describe the settings of the latest SIGHUP.
  [[nodiscard]] bool is_preparing_for_hangup() const { return is_reply_owed_; }
  [[nodiscard]] const haproxy::Reloader& reloader() const { return reload_.reloader(); }
  void add_blockers(admin::Blockers& out) const;

 private:
  enum class Stage : std::uint8_t { kIdle, kWriting, kRendering, kMarking };

  void reload_if_adopted();
  void follow_trial();
  void end_review();
  void on_lines_chosen(bool needs_reload);
  void repair_if_gone();
  void restore_lost_files();
  [[nodiscard]] bool awaits_lost_lists();
  void note_closed_auth();
  void write_template();
  void on_written(const Result<void>& written);
  void reload_if_needed();
  void compare();
  void reread_faulty_inputs();
  [[nodiscard]] bool has_all_backends() const;
  [[nodiscard]] bool has_other_default() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  ConfigWriter& writer_;
  const proxy::Files files_;
  Rng rng_;
  HaproxyWatch haproxy_;
  LinesTrial trial_;
  reactor::BackgroundJob writing_;
  CliSession session_;
  HaproxyReload reload_;
  reactor::Timer timer_;  // The timer only wakes the event loop, so that poll() runs.
  reactor::Timer repair_timer_;
  reactor::Timer review_timer_{loop_, [this] { end_review(); }};

  Stage stage_ = Stage::kIdle;
  ReadInputs read_;
  std::string cookie_secret_;
  proxy::Backends routed_;    // Holds the backends named by routes, or by settings other than proxy.lines.
  proxy::Backends backends_;  // Holds `routed_` plus the backends named in proxy.lines.
  // Holds the backends in the written template. An unneeded backend stays until the template is next written.
  proxy::Backends written_backends_;
  std::shared_ptr<const certificates::CertificateList>
      certificates_;             // This is null until the certificates have been read.
  std::string written_default_;  // This is the path of the default certificate in the written template, if any.
  // These names in proxy.auth are closed in the written template, and in the HAProxy process `loaded_pid_`.
  std::set<std::string, std::less<>> written_closed_auth_;
  std::set<std::string, std::less<>> loaded_closed_auth_;
  std::uint64_t loaded_pid_ = 0;
  std::uint64_t written_hash_ = 0;
  std::string written_mark_;  // This identifies the lines in the written template.
  std::vector<std::function<void()>> list_savers_;
  std::vector<std::function<void()>> socket_makers_;
  LostFiles lost_files_{config_};
  RetryState restore_retry_;
  Instant look_for_lost_at_{};
  Instant lists_due_at_ = kNever;
  std::vector<std::function<void()>> review_waiters_;
  Instant review_due_at_{};
  Instant next_review_at_{};
  Instant repair_at_ = kNever;
  std::string port_fault_;
  std::string start_alerts_;   // This is what HAProxy has said at its last failed start.
  bool must_restore_ = false;  // If true, the files that the template names are written even if it is unchanged.
  bool is_signal_owed_ = false;
  bool must_write_ = false;
  bool is_forced_ = false;
  bool is_reply_owed_ = false;
  RetryState disk_retry_;
  std::string disk_fault_;
  bool is_read_only_ = false;
  Instant write_at_ = Instant::min();
  Instant compare_at_{};
  const Instant started_at_ = loop_.now();
  // A restarted shoal reloads the running HAProxy once, in case its configuration is outdated, but first waits for the
  // known `shoal task` processes to reconnect. This is the last time at which one of them was still missing.
  Instant tasks_missed_at_ = started_at_;
  bool has_checked_origin_ = false;
  std::optional<std::uint64_t> adopted_pid_;  // This is the HAProxy process that an earlier shoal process has started.
};

}  // namespace shoal::app
