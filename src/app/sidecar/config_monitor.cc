#include "app/sidecar/config_monitor.h"

#include <algorithm>
#include <utility>

#include "app/inspect/config_check.h"
#include "base/backoff.h"
#include "doctor/config_findings.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::app {
namespace {

/// A new connection to HAProxy stays unused for at most this long while the configuration is read. The limit is short
/// because no server can be added or removed in the meantime.
constexpr Duration kMaxConnectionHold = 500ms;
// Servers with a health check are not added until HAProxy's configuration has been read, because adding one to a
// backend with external checks crashes HAProxy. The wait ends after this long, so that an unreadable configuration does
// not keep the servers out for good.
constexpr Duration kMaxConfigWait = 3s;
// Checking a newly read configuration is delayed, so that the sidecar can add its servers first.
constexpr Duration kCheckAfterRead = 100ms;
// When tasks change, the configuration is checked again after this delay. Large configurations cost more to check, so
// the delay grows by one second for every kBytesPerSecond bytes.
constexpr Duration kCheckInterval = 500ms;
constexpr std::size_t kBytesPerSecond = 200'000;
// Failed reads are retried with exponential backoff, because the cause may be permanent. While servers are waiting for
// the configuration, the first delay is short enough to fit several attempts into kMaxConfigWait.
constexpr Duration kFirstRetry = 2s;
constexpr Duration kFirstRetryWhileAwaited = 50ms;
constexpr Duration kMaxRetry = 5min;

}  // namespace

struct ConfigMonitor::Instance {
  Instance(ConfigMonitor& owner, std::size_t proxy)
      : query(owner.loop_, owner.settings_.sockets[proxy],
              [&owner, proxy](const std::optional<RunningHaproxy>& running) { owner.on_report(proxy, running); }),
        hold_timer(owner.loop_, [&owner, proxy] { owner.release(proxy); }),
        retry_timer(owner.loop_, [this] { query.start(); }),
        wait_timer(owner.loop_, [this] { has_waited_in_vain = true; }) {}

  ReportQuery query;
  reactor::Timer hold_timer;
  reactor::Timer retry_timer;
  reactor::Timer wait_timer;
  bool is_holding = false;
  // This is true while the sidecar manages an HAProxy process whose configuration it has not read.
  bool is_late = false;
  bool is_awaited = false;
  // This is set when the wait for the configuration times out, and disables further waits until a read succeeds. A read
  // needs a second connection to HAProxy. If HAProxy allows only one, every reload would otherwise cause another futile
  // wait.
  bool has_waited_in_vain = false;
  std::uint32_t failures = 0;

  haproxy::Info process;  // This is the HAProxy process that `config` belongs to.
  LocatedConfig config;
  // `findings` was computed for this setup. If this is empty, `findings` is out of date.
  std::optional<admin::SidecarSetup> checked_with;
  std::vector<admin::Finding> findings;
};

ConfigMonitor::ConfigMonitor(reactor::Loop& loop, const config::Haproxy& settings, Log& log, Rng rng,
                             const sidecar::Core* const& core, ConfigMonitorHandler& handler)
    : loop_(loop),
      settings_(settings),
      log_(log),
      rng_(rng),
      core_(core),
      handler_(handler),
      check_timer_(loop, [this] { check(); }) {
  for (std::size_t i = 0; i < settings.sockets.size(); ++i) instances_.push_back(std::make_unique<Instance>(*this, i));
}

ConfigMonitor::~ConfigMonitor() = default;

const LocatedConfig& ConfigMonitor::config(std::size_t proxy) const { return instances_[proxy]->config; }

void ConfigMonitor::on_connected(std::size_t proxy) {
  Instance& instance = *instances_[proxy];
  instance.is_holding = true;
  instance.hold_timer.at(loop_.now() + kMaxConnectionHold);
  instance.query.start();
}

void ConfigMonitor::release(std::size_t proxy, bool is_wanted) {
  Instance& instance = *instances_[proxy];
  if (!std::exchange(instance.is_holding, false)) return;
  instance.hold_timer.stop();
  if (is_wanted) handler_.on_connection_released(proxy);
}

void ConfigMonitor::on_report(std::size_t proxy, const std::optional<RunningHaproxy>& running) {
  Instance& instance = *instances_[proxy];
  const haproxy::Info* const process = running ? &running->report.info : nullptr;
  const bool is_same = process != nullptr && is_same_process(*process, instance.process);
  const reactor::StallCheck stalls;
  // After a successful read, do not read the files again for the same process. They may have been edited since HAProxy
  // loaded them.
  if (process != nullptr && !(is_same && instance.config.is_found() && instance.config.problem.empty())) {
    instance.process = *process;
    instance.config = locate_config(*running, settings_);
    if (stalls.has_met_one()) {
      instance.config = {};
      instance.config.problem = "the file system of one of HAProxy's files does not answer";
    }
    instance.checked_with.reset();
    handler_.on_config_read(proxy, instance.config);
    check_soon(kCheckAfterRead + check_interval_);
  } else if (process == nullptr && !instance.config.is_found()) {
    instance.config.problem = "HAProxy has not answered `show info` on a second connection";
    instance.checked_with.reset();
    check_soon(kCheckAfterRead);
  }
  // A missing file in haproxy.config_paths may appear later, so keep retrying.
  const bool is_missing = !instance.config.problem.empty() && !settings_.config_paths.empty();
  if (stalls.has_met_one()) {
    instance.retry_timer.at(loop_.now() + kFirstRetry);
  } else if (process == nullptr || is_missing || is_of_another_process(proxy)) {
    const Duration first = instance.is_awaited && instance.is_late ? kFirstRetryWhileAwaited : kFirstRetry;
    instance.retry_timer.at(loop_.now() + rng_.jittered(wait_after(instance.failures++, first, kMaxRetry)));
  } else {
    instance.failures = 0;
    instance.retry_timer.stop();
  }
  release(proxy);
}

// Returns true if the stored configuration does not belong to the HAProxy process that the sidecar manages. During a
// reload, our query can reach the old process while the sidecar's main connection reaches the new one.
bool ConfigMonitor::is_of_another_process(std::size_t proxy) const {
  return core_ != nullptr && core_->proxy_up(proxy) &&
         !is_same_process(core_->session(proxy).info(), instances_[proxy]->process);
}

void ConfigMonitor::follow_process(std::size_t proxy) {
  Instance& instance = *instances_[proxy];
  const bool is_up = core_->proxy_up(proxy);
  const bool is_read = is_up && !is_of_another_process(proxy);
  const bool is_late = is_up && !is_read;
  if (std::exchange(instance.is_late, is_late) != is_late) {
    instance.wait_timer.at(is_late ? loop_.now() + kMaxConfigWait : kNever);
    if (is_late) {
      instance.failures = 0;
      instance.retry_timer.stop();
      instance.query.start();
    }
  }
  if (is_read) instance.has_waited_in_vain = false;
  const bool is_awaited = !is_read && !instance.has_waited_in_vain;
  if (std::exchange(instance.is_awaited, is_awaited) != is_awaited) handler_.on_config_awaited(proxy, is_awaited);
}

void ConfigMonitor::poll() {
  for (std::size_t i = 0; i < instances_.size(); ++i) follow_process(i);
  if (std::exchange(seen_changes_, core_->file_changes()) != seen_changes_)
    check_soon(kCheckInterval + check_interval_);
}

void ConfigMonitor::on_settings_changed() {
  if (core_ == nullptr) return;
  for (const std::unique_ptr<Instance>& instance : instances_) {
    if (!instance->config.problem.empty()) instance->query.start();
  }
  check_soon(kCheckAfterRead);
}

void ConfigMonitor::check_soon(Duration delay) {
  if (loop_.now() + delay >= check_at_) return;
  check_at_ = loop_.now() + delay;
  check_timer_.at(check_at_);
}

admin::SidecarSetup ConfigMonitor::setup_now(std::size_t proxy) const {
  admin::SidecarSetup setup = doctor::setup_of(settings_, settings_.sockets[proxy].text);
  const sidecar::Registry& registry = core_->registry();
  const std::vector<std::string>& allowed = settings_.backends;
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    const sidecar::TaskRecord& record = registry[i];
    if (!record.used || !record.announcement.exists() || !record.is_present() || record.departs()) continue;
    const std::string_view name = record.announcement->pool.view();
    const bool is_allowed = allowed.empty() || std::find(allowed.begin(), allowed.end(), name) != allowed.end();
    if (!is_allowed || (record.by_key && registry.claim_of(record).is_taken())) continue;
    doctor::count_task(doctor::backend_in(setup, settings_, name), record.announcement->weight);
  }
  core_->each_server([&](const sidecar::ServerView& server) {
    if (server.proxy != proxy || !server.observed.present) return;
    admin::BackendSetup& backend = doctor::backend_in(setup, settings_, server.pool);
    backend.uses_slots = backend.uses_slots || !server.slot.empty();
    backend.has_restarted_task = backend.has_restarted_task || server.row->retry.id().had_predecessor();
  });
  return setup;
}

void ConfigMonitor::check() {
  check_at_ = kNever;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < instances_.size(); ++i) {
    Instance& instance = *instances_[i];
    for (const haproxy::ConfigFile& file : instance.config.loaded.files) bytes += file.text.size();
    admin::SidecarSetup setup = setup_now(i);
    if (instance.checked_with == setup) continue;
    std::vector<admin::Finding> findings = check_loaded_config(instance.config, setup);
    if (core_->proxy_up(i) || instance.config.is_found()) log_news(instance, findings);
    instance.findings = std::move(findings);
    instance.checked_with = std::move(setup);
  }
  check_interval_ = std::chrono::seconds(bytes / kBytesPerSecond);
}

void ConfigMonitor::log_news(const Instance& instance, const std::vector<admin::Finding>& findings) {
  std::size_t logged = 0;
  for (const admin::Finding& finding : findings) {
    const auto has_it = [&](const auto& other) { return admin::has_finding(other->findings, finding); };
    const bool is_error = finding.severity == admin::kError;
    if (!(is_error || finding.setup) || std::any_of(instances_.begin(), instances_.end(), has_it)) continue;
    if (++logged > admin::kRowsMax) break;
    if (is_error) {
      log_.error("HAProxy's configuration can lose requests", {{"file", finding.about},
                                                               {"backend", finding.backend},
                                                               {"reason", finding.seen + ": " + finding.matters},
                                                               {"fix", finding.fix}});
    } else {
      log_.info("HAProxy's configuration is not checked",
                {{"socket", finding.about}, {"reason", instance.config.problem}, {"fix", finding.fix}});
    }
  }
}

void ConfigMonitor::add_findings(std::vector<admin::Finding>& out) const {
  for (std::size_t i = 0; i < instances_.size(); ++i) {
    const Instance& instance = *instances_[i];
    if (!core_->proxy_up(i) && !instance.config.is_found()) continue;  // An unreachable HAProxy is reported elsewhere.
    const admin::SidecarSetup setup = setup_now(i);
    std::vector<admin::Finding> loaded =
        instance.checked_with == setup ? instance.findings : check_loaded_config(instance.config, setup);
    doctor::add_new_findings(check_config_on_disk(instance.config, setup, std::move(loaded)), out);
  }
}

void ConfigMonitor::fill(admin::SidecarStatus& out) const {
  std::vector<admin::Finding>& errors = out.findings;
  for (std::size_t i = 0; i < out.proxies.size(); ++i) {
    for (const haproxy::ConfigFile& file : instances_[i]->config.loaded.files) {
      if (out.proxies[i].config_files.size() < admin::kRowsMax) out.proxies[i].config_files.push_back(file.name);
    }
    for (const admin::Finding& finding : instances_[i]->findings) {
      if (finding.severity != admin::kError || admin::has_finding(errors, finding)) continue;
      if (errors.size() < admin::kRowsMax) {
        errors.push_back(finding);
      } else {
        ++out.findings_left_out;
      }
    }
  }
}

}  // namespace shoal::app
