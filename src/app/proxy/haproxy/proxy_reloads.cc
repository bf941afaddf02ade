#include "app/proxy/haproxy/proxy_reloads.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "app/common/render_reply.h"
#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/hash.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// After a burst of kReloadBurst reloads, only one reload is allowed per kReloadInterval. Each reload can leave an old
// HAProxy process behind, which was measured at 4.6 MB with 4 servers and 10.6 MB with 1,000.
constexpr int kReloadBurst = 10;
constexpr Duration kReloadInterval = 1s;
// compare() looks for a missed reload this often. Missed reloads are rare, so a shorter interval would mostly wake an
// idle process for nothing.
constexpr Duration kLostReloadCheck = 5s;
/// This bounds how long the first reload waits for known tasks to reconnect, since some may be gone for good. In a
/// benchmark, 10,000 tasks had reconnected 1.1 s after the sidecar restarted.
constexpr Duration kRejoinWaitMax = 3s;
// After the last known task has reconnected, the first reload waits this much longer, so that the task has received its
// first response from this sidecar. reload_if_adopted() explains why that matters.
constexpr Duration kAnnounceWait = 250ms;
// A reload is postponed while too many old HAProxy processes are draining. The wait ends once one of them has been
// draining for this long, because that process probably holds WebSockets and will not exit soon.
constexpr Duration kOldProcessPatience = 10s;

/// Removes the crt-list of a former default certificate, unless HAProxy would still need it to load haproxy.cfg.
void remove_unused_default_list(const proxy::Files& files) {
  if (!reactor::owner_of(files.default_list)) return;
  const Result<std::string> text = reactor::read_file(files.config, kStateFileSizeMax);
  if (text.ok() && text.value().find(files.default_list) == std::string::npos) reactor::remove_file(files.default_list);
}

}  // namespace

ProxyReloads::ProxyReloads(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                           ConfigWriter& writer)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      writer_(writer),
      files_(config.proxy.dir),
      rng_(reactor::entropy_u64()),
      lines_check_(loop, config),
      writing_(loop, [this](const Result<void>& written) { on_written(written); }),
      session_(loop),
      reload_(loop, config.haproxy, log, core),
      timer_(loop, [] {}),
      lines_(last_good_lines(files_).value_or(proxy::Lines())),
      read_(read_proxy_inputs(config.proxy)),
      must_check_lines_(lines_ != config.proxy.lines),
      compare_at_(loop.now() + 1s) {
  writing_.set_path(files_.config_template);
  reload_.set_old_process_patience(kOldProcessPatience);
  const Result<std::string> text = reactor::read_file(files_.config_template, kStateFileSizeMax);
  if (!text.ok()) return;
  written_hash_ = hash64(as_bytes(text.value()));
  if (text.value().find(files_.default_list) != std::string::npos) written_default_ = saved_default_certificate(files_);
}

void ProxyReloads::set_routes(const route::Routes& routes) {
  routed_ = wanted_backends(config_, {}, routes);
  backends_ = wanted_backends(config_, lines_, routes);
  must_write_ = must_write_ ||
                !std::includes(written_backends_.begin(), written_backends_.end(), backends_.begin(), backends_.end());
}

void ProxyReloads::on_hangup() {
  must_check_lines_ = is_reply_owed_ = true;
  // A user who was removed must lose access even if proxy.lines turn out to be wrong.
  const proxy::Inputs before = std::exchange(read_, read_proxy_inputs(config_.proxy)).inputs;
  is_forced_ = is_forced_ || before != read_.inputs;
  backends_.merge(wanted_backends(config_, lines_, {}));
  disk_retry_.reset();
  reload_.reloader().reset_backoff(loop_.now());
}

void ProxyReloads::close() {
  lines_check_.stop();
  session_.close();
  timer_.stop();
}

void ProxyReloads::poll() {
  const Instant now = loop_.now();
  reload_.poll();
  if (is_loading() || routed_.empty()) return;
  if (stage_ == Stage::kRendering && !writer_.is_rereading()) reload_if_needed();
  if (stage_ != Stage::kIdle) return;
  reload_if_adopted();
  if (must_check_lines_) return check_lines();
  is_forced_ = is_forced_ || has_other_default();
  if (must_write_ || is_forced_) {
    const Instant due = std::max(write_at_, disk_retry_.not_before());
    if (now >= due) return write_template();
    timer_.at(due);
    if (disk_fault_.empty()) return;
  }
  if (std::exchange(is_reply_owed_, false)) writer_.reply_to_parent(kReplyNoReload);
  if (has_checked_origin_ && now >= compare_at_) compare();
}

/// Reloads once if HAProxy was started by an earlier shoal process, because its configuration, Lua script and binary
/// may be outdated.
void ProxyReloads::reload_if_adopted() {
  if (has_checked_origin_ || !core_.proxy_up(0) || !core_.instance(0).has_read()) return;
  // Delay the reload until the known tasks have reconnected. Our first response tells each task which HAProxy process
  // is running. If we reloaded first, the task would see a different process than before, and conclude that HAProxy was
  // reloaded while no sidecar was counting the old process's requests. The task would then distrust our request counts
  // for ten minutes, and any drain in that time would be slow.
  for (std::uint32_t i = 0; i < core_.registry().size(); ++i) {
    if (core_.registry()[i].used && core_.registry()[i].is_remembered()) tasks_missed_at_ = loop_.now();
  }
  const Instant due = std::min(tasks_missed_at_ + kAnnounceWait, started_at_ + kRejoinWaitMax);
  if (loop_.now() < due) return timer_.at(due);
  has_checked_origin_ = true;
  const pid_t master = reactor::parent_of(static_cast<pid_t>(core_.session(0).info().pid));
  if (master <= 0 || reactor::parent_of(master) == ::getppid()) return;
  adopted_pid_ = core_.session(0).info().pid;
  request_reload();
}

bool ProxyReloads::may_be_outdated() const {
  return !has_checked_origin_ || adopted_pid_ == core_.session(0).info().pid;
}

bool ProxyReloads::has_other_default() const {
  return certificates_ != nullptr && certificates_->default_file() != written_default_;
}

void ProxyReloads::check_lines() {
  stage_ = Stage::kCheckingLines;
  must_check_lines_ = false;
  proxy::Backends backends = wanted_backends(config_, config_.proxy.lines, {});
  backends.insert(routed_.begin(), routed_.end());
  lines_check_.start(config_.proxy.lines, backends, read_.inputs,
                     [this, lines = config_.proxy.lines, backends](const std::string& fault) {
                       stage_ = Stage::kIdle;
                       lines_fault_ = fault;
                       if (!fault.empty()) {
                         return log_.error("proxy.lines are refused; the last good ones stay",
                                           {{"reason", fault}, {"fix", "correct them, then send SIGHUP"}});
                       }
                       lines_ = lines;
                       backends_.insert(backends.begin(), backends.end());
                       is_forced_ = true;
                     });
}

void ProxyReloads::write_template() {
  if (certificates_ != nullptr) written_default_ = certificates_->default_file();
  proxy::ConfigOptions options = config_options(config_, read_.inputs);
  options.default_certificate = written_default_;
  const std::string text = proxy::config_template(options, lines_, backends_);
  must_write_ = false;
  written_backends_ = backends_;
  const std::uint64_t hash = hash64(as_bytes(text));
  if (std::exchange(written_hash_, hash) == hash && !is_forced_) return timer_.at(loop_.now());
  write_at_ = std::max(write_at_, loop_.now() - (kReloadBurst - 1) * kReloadInterval) + kReloadInterval;
  stage_ = Stage::kWriting;
  writing_.start([&] {
    Result<void> saved = update_file(files_.good_lines, proxy::to_json(lines_), kPrivateFile);
    // Restore the Lua scripts in case they were deleted.
    if (saved.ok()) saved = save_scripts(files_);
    if (saved.ok()) saved = save_side_files(options);
    if (saved.ok() && certificates_ != nullptr) saved = prepare_certificates_for_reload(files_, *certificates_);
    if (saved.ok()) saved = update_file(files_.config_template, text, kPrivateFile);
    if (saved.ok() && written_default_.empty()) remove_unused_default_list(files_);
    return saved;
  });
}

void ProxyReloads::on_written(const Result<void>& written) {
  disk_fault_ = written.ok() ? "" : written.error().message;
  stage_ = written.ok() ? Stage::kRendering : Stage::kIdle;
  if (written.ok()) {
    disk_retry_.reset();
    return writer_.reread();
  }
  static_cast<void>(disk_retry_.fail(loop_.now(), disk_fault_, rng_));
  written_hash_ = 0;
  must_write_ = true;
}

void ProxyReloads::reload_if_needed() {
  stage_ = Stage::kIdle;
  // After a template error, ConfigWriter logs and retries by itself, and compare() later triggers the skipped reload.
  if ((!std::exchange(is_forced_, false) && has_all_backends()) || !writer_.template_fault().empty()) return;
  stage_ = Stage::kMarking;
  // Mark the running process as replaced, so that it forwards its last requests to the new process. Reload even if
  // marking fails, because the old process then simply routes those requests itself.
  session_.run(config_.haproxy.sockets[0], {"experimental-mode on", std::string(proxy::kReplacedCommand)},
               [this](const CliSession::Replies& /*replies*/) {
                 session_.close();
                 stage_ = Stage::kIdle;
                 reload_.reloader().on_file_written(loop_.now());
               });
}

/// Detects a needed reload that never happened, for example because the sidecar restarted, and triggers it.
void ProxyReloads::compare() {
  compare_at_ = loop_.now() + kLostReloadCheck;
  timer_.at(compare_at_);
  if (!core_.instance(0).has_read() || writer_.is_rereading() || !fault().empty()) return;
  const reactor::StallCheck stalls;
  const auto written_sec =
      static_cast<std::uint64_t>(reactor::mark_of(files_.config_template).changed_ns / 1'000'000'000);
  if (stalls.has_met_one()) return;
  reload_.reloader().compare(loop_.now(), written_hash_, written_sec, has_all_backends());
  reload_.poll();
}

bool ProxyReloads::has_all_backends() const {
  std::size_t found = 0;
  for (const sidecar::PoolFact& backend : core_.instance(0).backends().all()) {
    found += written_backends_.count(backend.name.view());
  }
  return found == written_backends_.size();
}

std::string_view ProxyReloads::fault() const {
  return file_fault().empty() ? reload_.reloader().failure(0) : file_fault();
}

std::string_view ProxyReloads::file_fault() const {
  return disk_fault_.empty() ? writer_.template_fault() : std::string_view(disk_fault_);
}

void ProxyReloads::add_blockers(admin::Blockers& out) const {
  constexpr std::string_view kNoNewService = "no new service gets a backend";
  if (!lines_fault_.empty()) {
    add_blocker(out, admin::kCauseTemplate, "proxy.lines", "proxy.lines are not in effect: " + lines_fault_,
                "the last good ones stay", "correct them, then send SIGHUP", false);
  }
  for (const InputFault& fault : read_.faults) {
    add_blocker(out, admin::kCauseTemplate, fault.setting, fault.text, fault.effect, "correct it, then send SIGHUP",
                false)
        .logged = admin::Blocker::Logged::kNothing;
  }
  if (!disk_fault_.empty()) {
    add_blocker(out, admin::kCauseConfigFile, files_.config_template, disk_fault_, kNoNewService,
                "make room in proxy.dir, and let this user write there", false)
        .logged = admin::Blocker::Logged::kNothing;
  }
  if (const std::string_view failure = reload_.reloader().failure(0); !failure.empty()) {
    add_blocker(out, admin::kCauseReload, files_.admin_socket, "HAProxy is not reloaded: " + std::string(failure),
                kNoNewService, "see HAProxy's lines in the log; SIGHUP retries at once", false);
  }
}

}  // namespace shoal::app
