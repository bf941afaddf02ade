// LoaderDriver gives proxy::Loader its facts, and carries out its steps: it checks the user's lines, writes the
// template, has ConfigWriter generate and validate haproxy.cfg, and signals HAProxy's master.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/blockers.h"
#include "app/common/reload_signal.h"
#include "app/haproxy/config_writer.h"
#include "app/proxy/haproxy/cli_session.h"
#include "app/proxy/haproxy/haproxy_watch.h"
#include "app/proxy/haproxy/lines_check.h"
#include "app/proxy/haproxy/lost_files.h"
#include "app/proxy/haproxy/proxy_inputs.h"
#include "certificates/certificate_list.h"
#include "proxy/loader/loader.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class LoaderDriver {
 public:
  /// All references must outlive this object. REQUIRES: writer.follow(core) has been called.
  LoaderDriver(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               ConfigWriter& writer);

  void set_routes(const route::Routes& routes);
  /// Each later write first restores the list's lost files.
  void set_certificates(std::shared_ptr<const certificates::CertificateList> list);
  /// Call this before the first poll(), and whenever the secret changes.
  void set_cookie_secret(const std::string& secret);
  /// Handles SIGHUP, and later tells the parent process, which supervises HAProxy, that it need not reload it.
  void on_hangup();
  /// Registers the owner of a list or a socket in proxy.dir. `restore` must make the file again if it is missing.
  void on_lost_files(std::function<void()> restore) { restorers_.push_back(std::move(restore)); }
  void request_reload() { loader_.request_reload(); }
  /// Checks whether HAProxy could still load proxy.lines, and calls `done` within a second, possibly at once.
  void check_now(std::function<void()> done);
  /// Call this after each iteration of the event loop.
  void poll();
  void close();

  [[nodiscard]] const proxy::Loader& loader() const { return loader_; }
  [[nodiscard]] bool is_loading() const { return loader_.is_loading(); }
  /// Returns true if a reload is due or may turn out to be, and nothing has gone wrong with it.
  [[nodiscard]] bool expects_reload() const {
    return (loader_.is_reload_due() || !loader_.process()) && loader_.fault().empty();
  }
  /// Returns true if HAProxy may still run with the configuration of an earlier shoal process, for example after
  /// --replace. Such an HAProxy may not pass ACME challenges to the sidecar, so orders should wait.
  [[nodiscard]] bool may_be_outdated() const;
  /// Returns the value of proxy.lines that HAProxy has, or is about to get.
  [[nodiscard]] const proxy::Lines& lines() const { return loader_.lines(); }
  /// Returns true if the running HAProxy answers 503 for this name in proxy.auth, because its files could not be used.
  [[nodiscard]] bool has_closed_auth(std::string_view name) const { return closed_auth_.contains(name); }
  [[nodiscard]] const proxy::Inputs& inputs() const { return read_.inputs; }
  /// Returns a sentence for each way in which HAProxy's configuration differs from the settings.
  [[nodiscard]] std::vector<std::string> faults() const;
  void add_blockers(admin::Blockers& out) const;

 private:
  enum class Write : std::uint8_t { kNone, kAwaitsLists, kTemplate, kRendering };

  [[nodiscard]] proxy::ConfigOptions options() const;
  void update_base();
  void observe();
  void on_process(proxy::Loader::Process process);
  [[nodiscard]] Instant calm_at();
  void look();
  void restore_files();
  void reread_inputs();
  void carry_out(proxy::Loader::Step step);
  void follow_write();
  void write_template();
  void on_template_written(const Result<void>& written);
  void reload();
  void signal_master(pid_t master);
  void handle(const proxy::Loader::Event& event);
  void end_review();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  ConfigWriter& writer_;
  const proxy::Files files_;
  proxy::Loader loader_;
  HaproxyWatch haproxy_;
  LinesCheck check_{loop_, config_};
  LostFiles lost_files_{config_, log_};
  reactor::BackgroundJob writing_;
  reactor::BackgroundJob saving_;
  CliSession session_{loop_};
  ReloadSignal signal_{loop_, [this](pid_t master) { signal_master(master); }};
  reactor::Timer timer_{loop_, [] {}};  // The timer only wakes the event loop, so that poll() runs.
  reactor::Timer review_timer_{loop_, [this] { end_review(); }};

  ReadInputs read_;
  std::string cookie_secret_;
  std::shared_ptr<const certificates::CertificateList> certificates_;  // This is null until they have been read.
  std::string default_certificate_;
  std::set<std::string, std::less<>> closed_auth_;
  std::vector<std::function<void()>> restorers_;
  std::vector<std::function<void()>> review_waiters_;
  proxy::LinesChoice logged_choice_;
  proxy::ConfigOptions options_to_write_{files_};
  Write write_ = Write::kNone;
  Instant lists_due_at_{};
  Instant look_at_{};
  Instant reviewed_at_ = Instant::min();
  const Instant started_at_ = loop_.now();
  Instant tasks_missed_at_ = started_at_;  // This is the last time at which a known task had not reconnected yet.
  std::optional<bool> is_adopted_;         // If true, HAProxy was last loaded by an earlier shoal process.
  bool is_reply_owed_ = false;
};

}  // namespace shoal::app
