#include "app/proxy/haproxy/proxy_reloads.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "app/common/render_reply.h"
#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/haproxy/https_sources.h"
#include "app/proxy/haproxy/port_check.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/hash.h"
#include "haproxy/config/config_template.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/process_info.h"
#include "reactor/process/shared_note.h"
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
// The parent process restarts a HAProxy that has exited at once. If it is still gone after kFirstRepairWait, something
// that it needs is missing. Looking for that runs `haproxy -c`, so it is repeated only every kRepairInterval.
constexpr Duration kFirstRepairWait = 500ms;
constexpr Duration kRepairInterval = 5s;
// A write waits this long for lost lists, which other jobs write within milliseconds unless the disk fails.
constexpr Duration kLostListsWait = 2s;
// A check of the lines for `shoal doctor` runs `haproxy -c`, so its result is used again for a while. The wait for it
// is short, because other members wait for the findings. A slower check shows in the next report.
constexpr Duration kReviewFreshFor = 10s;
constexpr Duration kReviewWaitMax = 1s;

/// Removes the crt-list of a former default certificate, unless HAProxy would still need it to load haproxy.cfg.
void remove_unused_default_list(const proxy::Files& files) {
  if (!reactor::owner_of(files.default_list)) return;
  const Result<std::string> text = reactor::read_file(files.config, kStateFileSizeMax);
  if (text.ok() && text.value().find(files.default_list) == std::string::npos) reactor::remove_file(files.default_list);
}

/// HAProxy's master creates its socket in proxy.dir anew at each reload. If it cannot, as on a read-only disk, it exits
/// together with the processes that serve.
Result<void> check_files_can_be_made(const proxy::Files& files) {
  const std::string path = files.lock + ".probe";
  reactor::remove_file(path);
  Result<void> made = reactor::AppendFile().open(path, kPrivateFile);
  reactor::remove_file(path);
  return made;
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
      haproxy_(loop, config, log, core),
      trial_(loop, config, log, haproxy_, [this](bool needs_reload) { on_lines_chosen(needs_reload); }),
      writing_(loop, [this](const Result<void>& written) { on_written(written); }),
      session_(loop),
      reload_(loop, config.haproxy, log, core),
      timer_(loop, [] {}),
      repair_timer_(loop, [] {}),
      read_(read_proxy_inputs(config.proxy)),
      compare_at_(loop.now() + 1s) {
  writing_.set_path(files_.config_template);
  reload_.set_socket_directory(config.proxy.dir);
  reload_.set_old_process_patience(kOldProcessPatience);
  const Result<std::string> text = reactor::read_file(files_.config_template, kStateFileSizeMax);
  if (!text.ok()) return;
  written_hash_ = hash64(as_bytes(text.value()));
  lost_files_.read_spelling(text.value());
  if (text.value().find(files_.default_list) != std::string::npos) written_default_ = saved_default_certificate(files_);
}

void ProxyReloads::set_routes(const route::Routes& routes) {
  routed_ = wanted_backends(config_, {}, routes);
  backends_ = wanted_backends(config_, lines(), routes);
  must_write_ = must_write_ ||
                !std::includes(written_backends_.begin(), written_backends_.end(), backends_.begin(), backends_.end());
}

void ProxyReloads::set_cookie_secret(const std::string& secret) {
  if (!std::exchange(cookie_secret_, secret).empty()) request_reload();
}

void ProxyReloads::on_hangup() {
  is_reply_owed_ = is_signal_owed_ = true;
  trial_.on_hangup();
  port_fault_.clear();
  // A user who was removed must lose access even if proxy.lines turn out to be wrong.
  const proxy::Inputs before = std::exchange(read_, read_proxy_inputs(config_.proxy)).inputs;
  is_forced_ = is_forced_ || before != read_.inputs;
  backends_.merge(wanted_backends(config_, lines(), {}));
  disk_retry_.reset();
  restore_retry_.reset();
  look_for_lost_at_ = {};
  reload_.reloader().reset_backoff(loop_.now());
}

void ProxyReloads::check_now(std::function<void()> done) {
  if (!lines().empty() && loop_.now() >= next_review_at_) {
    next_review_at_ = loop_.now() + kReviewFreshFor;
    review_due_at_ = loop_.now() + kReviewWaitMax;
    trial_.review();
  }
  if (!trial_.is_busy() || loop_.now() >= review_due_at_) return done();
  review_waiters_.push_back(std::move(done));
  review_timer_.at(review_due_at_);
  timer_.at(loop_.now());
}

void ProxyReloads::end_review() {
  review_timer_.stop();
  for (const auto& done : std::exchange(review_waiters_, {})) done();
}

void ProxyReloads::close() {
  review_timer_.stop();
  trial_.close();
  haproxy_.close();
  session_.close();
  timer_.stop();
  repair_timer_.stop();
}

void ProxyReloads::poll() {
  const Instant now = loop_.now();
  reload_.poll();
  follow_trial();
  if (!review_waiters_.empty() && !trial_.is_busy()) review_timer_.at(now);
  // A reload that fails can take longer than the parent's patience, after which the parent would reload too.
  if (is_loading() && std::exchange(is_signal_owed_, false)) writer_.reply_to_parent(kReplyNoReload);
  if (is_loading() || routed_.empty()) return;
  if (stage_ == Stage::kRendering && !writer_.is_rereading()) reload_if_needed();
  if (stage_ != Stage::kIdle) return;
  reload_if_adopted();
  restore_lost_files();
  repair_if_gone();
  if (trial_.choose(routed_, read_.inputs)) return;
  is_forced_ = is_forced_ || has_other_default();
  if (must_write_ || is_forced_) {
    const Instant due = std::max(write_at_, disk_retry_.not_before());
    if (now >= due) return awaits_lost_lists() ? timer_.at(now + 20ms) : write_template();
    timer_.at(due);
    if (disk_fault_.empty() && port_fault_.empty()) return;
  }
  is_reply_owed_ = false;
  if (std::exchange(is_signal_owed_, false)) writer_.reply_to_parent(kReplyNoReload);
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
  // HAProxy has loaded its lines some time ago, and what they need may be gone.
  if (!lines().empty()) trial_.review();
  request_reload();
}

bool ProxyReloads::may_be_outdated() const {
  return !has_checked_origin_ || adopted_pid_ == core_.session(0).info().pid;
}

bool ProxyReloads::has_other_default() const {
  return certificates_ != nullptr && certificates_->default_file() != written_default_;
}

void ProxyReloads::follow_trial() {
  haproxy_.poll();
  if (const std::uint64_t pid = core_.session(0).info().pid; pid != loaded_pid_) {
    if (written_mark_.empty()) note_closed_auth();  // HAProxy's first start has used the same inputs.
    loaded_pid_ = pid;
    loaded_closed_auth_ = written_closed_auth_;
  }
  if (is_loading() && (haproxy_.is_gone() || haproxy_.has_reload_failed())) {
    reload_.reloader().on_request_failed(
        loop_.now(), 0,
        haproxy_.is_gone() ? "HAProxy has exited" : "its new process has failed; its log lines say why");
    reload_.poll();
  }
  const bool is_in_file = written_mark_ == trial_.mark() && stage_ != Stage::kWriting && stage_ != Stage::kRendering &&
                          file_fault().empty();
  const bool is_reload_over = stage_ == Stage::kIdle && !is_forced_ && !reload_.reloader().is_busy();
  trial_.poll({is_in_file, is_reload_over ? reload_.reloader().failure(0) : std::string_view()});
  reload_.hold_back(is_read_only_ || (trial_.has_failed() && !is_in_file) || !trial_.obstacle().empty());
}

void ProxyReloads::on_lines_chosen(bool needs_reload) {
  backends_.merge(wanted_backends(config_, lines(), {}));
  must_write_ = must_write_ || written_mark_ != trial_.mark();
  is_forced_ = is_forced_ || needs_reload;
  // The back-off was meant for the lines that have failed.
  if (needs_reload && trial_.has_failed()) reload_.reloader().reset_backoff(loop_.now());
  timer_.at(loop_.now());
}

/// While HAProxy cannot start, chooses the lines anew, and writes the proxy's own files again.
void ProxyReloads::repair_if_gone() {
  if (!haproxy_.is_gone()) {
    repair_at_ = kNever;
    start_alerts_.clear();
    return repair_timer_.at(look_for_lost_at_);
  }
  repair_at_ = earlier(repair_at_, loop_.now() + kFirstRepairWait);
  // On a busy machine a review can take longer than the interval, and its lines would then never be written.
  if (loop_.now() >= repair_at_ && (trial_.is_busy() || (written_mark_ != trial_.mark() && !written_mark_.empty()))) {
    repair_at_ = loop_.now() + kFirstRepairWait;
  } else if (loop_.now() >= repair_at_) {
    repair_at_ = loop_.now() + kRepairInterval;
    read_ = read_proxy_inputs(config_.proxy);
    start_alerts_ =
        haproxy::summarize_alerts(reactor::SharedNote::of_parent(kStartAlertsNote), files_.config, files_.config, {});
    trial_.review();
    must_write_ = must_restore_ = true;
  }
  repair_timer_.at(repair_at_);
}

/// Makes proxy.dir again, and has its lock and its sockets made again, if one of them has been deleted.
void ProxyReloads::restore_lost_files() {
  if (loop_.now() < look_for_lost_at_) return;
  look_for_lost_at_ = loop_.now() + kLostReloadCheck;
  if (loop_.now() < restore_retry_.not_before()) return;
  const std::string lost = lost_files_.find();
  if (lost.empty()) return restore_retry_.reset();
  if (restore_retry_.fail(loop_.now(), lost, rng_)) {
    log_.warn("a file of the proxy has been deleted, and is made again", {{"file", lost}});
  }
  // If this fails, so does the write of the template, which reports the cause.
  if (make_proxy_dir(config_).ok()) {
    if (config_.proxy.https && config_.proxy.certificates.starts_with(config_.proxy.dir + "/")) {
      static_cast<void>(reactor::make_directories(config_.proxy.certificates, kPrivateDirectory));
    }
    if (!reactor::owner_of(files_.lock)) writer_.reply_to_parent(kReplyNoReload);  // The parent holds the lock.
    for (const auto& listen : socket_makers_) listen();
  }
  lost_files_.change_spelling();
  must_write_ = must_restore_ = true;
  is_forced_ = is_forced_ || !haproxy_.is_gone();
  disk_retry_.reset();
}

/// Has the owners of HAProxy's maps and lists write them again if one is missing. Returns true while that goes on.
bool ProxyReloads::awaits_lost_lists() {
  const bool has_all =
      reactor::owner_of(files_.route_map) &&
      (!config_.proxy.https || (reactor::owner_of(files_.crt_list) && reactor::owner_of(files_.https_map)));
  if (has_all || loop_.now() >= lists_due_at_) {
    lists_due_at_ = kNever;
    if (!reactor::owner_of(files_.good_lines)) trial_.save_again();
    return false;
  }
  if (lists_due_at_ == kNever) {
    lists_due_at_ = loop_.now() + kLostListsWait;
    for (const auto& save : list_savers_) save();
  }
  return true;
}

void ProxyReloads::note_closed_auth() {
  written_closed_auth_.clear();
  for (const auto& [name, scheme] : config_.proxy.auth) {
    if (!read_.inputs.auth.contains(name)) written_closed_auth_.insert(name);
  }
}

void ProxyReloads::write_template() {
  if (certificates_ != nullptr) written_default_ = certificates_->default_file();
  proxy::ConfigOptions options = config_options(config_, read_.inputs);
  options.default_certificate = written_default_;
  options.cookie_secret = cookie_secret_;
  lost_files_.spell(options.files);
  const std::string text = proxy::config_template(options, trial_.for_template(), backends_);
  const bool must_restore = std::exchange(must_restore_, false);
  written_mark_ = trial_.mark();
  must_write_ = false;
  written_backends_ = backends_;
  note_closed_auth();
  const std::uint64_t hash = hash64(as_bytes(text));
  if (std::exchange(written_hash_, hash) == hash && !is_forced_ && !must_restore) return timer_.at(loop_.now());
  write_at_ = std::max(write_at_, loop_.now() - (kReloadBurst - 1) * kReloadInterval) + kReloadInterval;
  stage_ = Stage::kWriting;
  writing_.start([&] {
    // Restore the Lua scripts in case they were deleted.
    Result<void> saved = save_scripts(files_);
    if (saved.ok()) saved = check_files_can_be_made(files_);
    if (saved.ok()) saved = save_side_files(options);
    if (saved.ok() && certificates_ != nullptr) saved = prepare_certificates_for_reload(files_, *certificates_);
    if (saved.ok()) saved = update_file(files_.config_template, text, kPrivateFile);
    if (saved.ok() && must_restore) saved = update_closed_mark(files_, config_.gossip);
    if (saved.ok() && must_restore) saved = save_https_sources(config_);
    if (saved.ok() && written_default_.empty()) remove_unused_default_list(files_);
    return saved;
  });
}

void ProxyReloads::on_written(const Result<void>& written) {
  disk_fault_ = written.ok() ? "" : written.error().message;
  is_read_only_ = !written.ok() && written.error().code == EROFS;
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
  if ((!std::exchange(is_forced_, false) && (haproxy_.is_gone() || has_all_backends())) ||
      !writer_.template_fault().empty())
    return;
  if (!trial_.obstacle().empty()) return;  // LinesTrial asks for a reload when the obstacle is gone.
  if (!check_chroot(config_, trial_.for_template()).empty()) {
    // The review finds the obstacle. If the directory is back by then, the reload takes place.
    trial_.review();
    is_forced_ = true;
    return;
  }
  // The settings of a restarted shoal may have other ports than the HAProxy that it has adopted.
  port_fault_ = may_be_outdated() && haproxy_.is_up() ? check_ports(config_, {}, haproxy_.master()).of_proxy : "";
  if (!port_fault_.empty()) {
    is_forced_ = true;
    write_at_ = loop_.now() + kRepairInterval;
    return;
  }
  // Only the parent can reload a HAProxy that the sidecar cannot reach.
  if (!haproxy_.is_up() && haproxy_.lacks_socket()) return writer_.reply_to_parent(kReplyReload);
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
  if (!read_.faults.empty()) reread_faulty_inputs();
  if (!core_.instance(0).has_read() || writer_.is_rereading() || !fault().empty()) return;
  const reactor::StallCheck stalls;
  const auto written_sec =
      static_cast<std::uint64_t>(reactor::mark_of(files_.config_template).changed_ns / 1'000'000'000);
  if (stalls.has_met_one()) return;
  reload_.reloader().compare(loop_.now(), written_hash_, written_sec, has_all_backends());
  reload_.poll();
}

/// Takes a file into use that was missing or wrong, without waiting for SIGHUP.
void ProxyReloads::reread_faulty_inputs() {
  const reactor::StallCheck stalls;
  ReadInputs read = read_proxy_inputs(config_.proxy);
  // A new fault must not close a route that works, so the other inputs all have to be readable.
  const auto is_readable = [&read](const auto& scheme) { return read.inputs.auth.contains(scheme.first); };
  if (stalls.has_met_one() || read.faults.size() >= read_.faults.size() ||
      !std::all_of(read_.inputs.auth.begin(), read_.inputs.auth.end(), is_readable)) {
    return;
  }
  is_forced_ = is_forced_ || read.inputs != read_.inputs;
  read_ = std::move(read);
  timer_.at(loop_.now());
}

bool ProxyReloads::has_all_backends() const {
  std::size_t found = 0;
  for (const sidecar::PoolFact& backend : core_.instance(0).backends().all()) {
    found += written_backends_.count(backend.name.view());
  }
  return found == written_backends_.size();
}

std::string_view ProxyReloads::fault() const {
  if (!file_fault().empty()) return file_fault();
  return trial_.obstacle().empty() ? reload_fault() : trial_.obstacle();
}

std::string_view ProxyReloads::reload_fault() const {
  return port_fault_.empty() ? reload_.reloader().failure(0) : port_fault_;
}

bool ProxyReloads::awaits_outcome() const {
  if (trial_.is_busy()) return true;
  if (!file_fault().empty() || !port_fault_.empty() || !trial_.obstacle().empty()) return false;
  const bool is_falling_back = trial_.has_failed() && (is_forced_ || stage_ != Stage::kIdle);
  return reload_.reloader().is_busy() || trial_.is_on_trial() || is_falling_back;
}

std::string_view ProxyReloads::file_fault() const {
  return disk_fault_.empty() ? writer_.template_fault() : std::string_view(disk_fault_);
}

void ProxyReloads::add_blockers(admin::Blockers& out) const {
  constexpr std::string_view kNoNewService = "no new service gets a backend, and no change to proxy.auth applies";
  if (!start_alerts_.empty() && haproxy_.is_gone()) {
    add_blocker(out, admin::kCauseHaproxy, files_.config, "HAProxy cannot start: " + start_alerts_,
                "no request is served", "provide what HAProxy lacks, or correct proxy.lines and send SIGHUP", true)
        .logged = admin::Blocker::Logged::kNothing;
  }
  trial_.add_blockers(out);
  if (!port_fault_.empty()) {
    add_blocker(out, admin::kCauseReload, files_.config, "HAProxy is not reloaded: " + port_fault_,
                "HAProxy keeps its old ports and settings, and no new service gets a backend",
                "make that address available, or restart the proxy with another", false)
        .logged = admin::Blocker::Logged::kNothing;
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
