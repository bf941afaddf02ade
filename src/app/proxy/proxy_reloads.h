// Keeps the proxy's template in step with its backends and the user's lines, and reloads HAProxy when one is new.
//
//   check the lines -> write the template -> ConfigWriter renders and checks -> mark the process as replaced -> reload
//
// What changes meanwhile waits for the next round, so a burst of new services costs few reloads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "admin/blockers.h"
#include "app/haproxy/config_writer.h"
#include "app/haproxy/haproxy_reload.h"
#include "app/proxy/cli_session.h"
#include "app/proxy/lines_check.h"
#include "base/retry_state.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class ProxyReloads {
 public:
  /// All outlive this. REQUIRES: `writer` follows `core`.
  ProxyReloads(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               ConfigWriter& writer);

  void set_routes(const route::Routes& routes);
  /// SIGHUP: checks the lines, reloads unless they are refused, and replies to the parent.
  void on_hangup();
  /// HAProxy's files have something that its socket does not take.
  void request_reload() { is_forced_ = true; }
  /// At the end of each turn.
  void poll();
  void close();

  [[nodiscard]] bool is_loading() const { return reload_.reloader().is_loading(); }
  /// A reload is being prepared, or has not succeeded yet.
  [[nodiscard]] bool is_reload_due() const { return stage_ != Stage::kIdle || !reload_.reloader().is_idle(); }
  /// The last of the user's lines that `haproxy -c` has accepted.
  [[nodiscard]] const proxy::Lines& lines() const { return lines_; }
  /// Returns true if the running HAProxy process has loaded those lines.
  [[nodiscard]] bool has_loaded_lines() const { return !is_reload_due() && !is_forced_ && fault().empty(); }
  /// HAProxy has that backend, or is to get it.
  [[nodiscard]] bool wants(std::string_view backend) const { return backends_.contains(backend); }
  /// Why a new backend does not reach HAProxy; empty unless that has failed.
  [[nodiscard]] std::string_view fault() const;
  void add_blockers(admin::Blockers& out) const;

 private:
  enum class Stage : std::uint8_t { kIdle, kCheckingLines, kWriting, kRendering, kMarking };

  void reload_if_adopted();
  void check_lines();
  void write_template();
  void on_written(const Result<void>& written);
  void reload_if_needed();
  void compare();
  [[nodiscard]] bool has_all_backends() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  ConfigWriter& writer_;
  const proxy::Files files_;
  Rng rng_;
  LinesCheck lines_check_;
  reactor::BackgroundJob writing_;
  CliSession session_;
  HaproxyReload reload_;
  reactor::Timer timer_;  // Only makes a turn of the loop.

  Stage stage_ = Stage::kIdle;
  proxy::Lines lines_;  // The last that HAProxy has accepted.
  std::string lines_fault_;
  proxy::Backends routed_;            // By the routes and the settings but the lines.
  proxy::Backends backends_;          // With those of the lines.
  proxy::Backends written_backends_;  // Of the template. One that is no longer wanted stays until the next is written.
  std::uint64_t written_hash_ = 0;
  bool must_check_lines_ = false;
  bool must_write_ = false;
  bool is_forced_ = false;
  bool is_reply_owed_ = false;
  RetryState disk_retry_;
  std::string disk_fault_;
  Instant write_at_ = Instant::min();
  Instant compare_at_{};
  const Instant started_at_ = loop_.now();
  Instant tasks_missed_at_ = started_at_;  // The last time that a task of the stored pool had not joined yet.
  bool has_checked_origin_ = false;
};

}  // namespace shoal::app
