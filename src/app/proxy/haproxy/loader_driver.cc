#include "app/proxy/haproxy/loader_driver.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "app/common/render_reply.h"
#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/haproxy/port_check.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "haproxy/config/config_template.h"
#include "proxy/loader/loader_report.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/process.h"
#include "reactor/process/process_info.h"
#include "reactor/process/shared_note.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

using LoaderStage = proxy::Loader::Stage;
using LoaderStep = proxy::Loader::Step;

// Files are rarely lost, so a shorter interval would mostly wake an idle process for nothing.
constexpr Duration kFileLookInterval = 5s;
/// This bounds how long the first reload waits for known tasks to reconnect, since some may be gone for good. In a
/// benchmark, 10,000 tasks had reconnected 1.1 s after the sidecar restarted.
constexpr Duration kRejoinWaitMax = 3s;
// The last task that has reconnected needs this long to receive its first response from this sidecar.
constexpr Duration kAnnounceWait = 250ms;
// An old HAProxy process that has been draining for this long probably holds WebSockets, and will not exit soon.
constexpr Duration kOldProcessPatience = 10s;
// A write waits this long for lost lists, which other jobs write within milliseconds unless the disk fails.
constexpr Duration kLostListsWait = 2s;
constexpr Duration kLostListsPoll = 20ms;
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

bool has_all_lists(const config::Config& config, const proxy::Files& files) {
  return reactor::owner_of(files.route_map) &&
         (!config.proxy.https || (reactor::owner_of(files.crt_list) && reactor::owner_of(files.https_map)));
}

}  // namespace

LoaderDriver::LoaderDriver(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
                           ConfigWriter& writer)
    : loop_(loop),
      config_(config),
      log_(log),
      core_(core),
      writer_(writer),
      files_(config.proxy.dir),
      loader_(config.proxy.lines, saved_record(files_), saved_configuration(files_), Rng(reactor::entropy_u64())),
      haproxy_(loop, config, log, core, [this](proxy::Loader::Process process) { on_process(std::move(process)); }),
      writing_(loop, [this](const Result<void>& written) { on_template_written(written); }),
      saving_(loop,
              [this](const auto& saved) { loader_.on_saved(loop_.now(), saved.ok() ? "" : saved.error().message); }),
      read_(read_proxy_inputs(config.proxy)),
      default_certificate_(saved_default_certificate(files_)) {
  writing_.set_path(files_.config_template);
  saving_.set_path(files_.good_lines);
}

void LoaderDriver::set_routes(const route::Routes& routes) { loader_.set_routed(wanted_backends(config_, {}, routes)); }

void LoaderDriver::set_certificates(std::shared_ptr<const certificates::CertificateList> list) {
  certificates_ = std::move(list);
  if (certificates_ == nullptr || certificates_->default_file() == default_certificate_) return;
  default_certificate_ = certificates_->default_file();
  update_base();
}

void LoaderDriver::set_cookie_secret(const std::string& secret) {
  cookie_secret_ = secret;
  update_base();
}

proxy::ConfigOptions LoaderDriver::options() const {
  proxy::ConfigOptions out = config_options(config_, read_.inputs);
  out.default_certificate = default_certificate_;
  out.cookie_secret = cookie_secret_;
  return out;
}

void LoaderDriver::update_base() { loader_.set_base(proxy::base_mark(options())); }

void LoaderDriver::on_hangup() {
  is_reply_owed_ = true;
  read_ = read_proxy_inputs(config_.proxy);
  update_base();
  logged_choice_.fault.clear();
  logged_choice_.good_fault.clear();
  lost_files_.reset_backoff();
  look_at_ = {};
  loader_.on_hangup(config_.proxy.lines);
}

void LoaderDriver::check_now(std::function<void()> done) {
  if (!lines().empty() && loop_.now() >= reviewed_at_ + kReviewFreshFor) {
    reviewed_at_ = loop_.now();
    loader_.review();
  }
  if (!loader_.is_choosing() || loop_.now() >= reviewed_at_ + kReviewWaitMax) return done();
  review_waiters_.push_back(std::move(done));
  review_timer_.at(reviewed_at_ + kReviewWaitMax);
  timer_.at(loop_.now());
}

void LoaderDriver::end_review() {
  review_timer_.stop();
  for (const auto& done : std::exchange(review_waiters_, {})) done();
}

void LoaderDriver::close() {
  review_timer_.stop();
  check_.stop();
  saving_.finish();
  haproxy_.close();
  session_.close();
  signal_.cancel();
  timer_.stop();
}

void LoaderDriver::poll() {
  const Instant now = loop_.now();
  observe();
  if (now >= look_at_ && loader_.step() != LoaderStep::kReload) look();
  follow_write();
  while (now >= loader_.next_deadline()) carry_out(loader_.next_step(now));
  for (const proxy::Loader::Event& event : loader_.take_events()) handle(event);
  if (!review_waiters_.empty() && !loader_.is_choosing()) review_timer_.at(now);
  // A reload that fails can take longer than the parent's patience, after which the parent would reload too.
  if (is_reply_owed_ && (loader_.is_loading() || !loader_.is_busy())) {
    is_reply_owed_ = false;
    writer_.reply_to_parent(kReplyNoReload);
  }
  const Instant poll_at = write_ == Write::kAwaitsLists ? now + kLostListsPoll : look_at_ > now ? look_at_ : kNever;
  timer_.at(earlier(loader_.next_deadline(), poll_at));
}

void LoaderDriver::observe() {
  haproxy_.poll(lines());
  // The program and the Lua scripts of a HAProxy that an earlier shoal process has started may be outdated.
  if (!is_adopted_ && haproxy_.master() != 0) {
    is_adopted_ = reactor::parent_of(haproxy_.master()) != ::getppid();
    if (*is_adopted_) loader_.request_reload();
  }
  if (haproxy_.is_gone()) is_adopted_ = false;
  loader_.observe(loop_.now(), {core_.proxy_up(0) ? core_.session(0).info().pid : 0, haproxy_.is_gone(), calm_at()});
  if (loader_.step() != LoaderStep::kReload) {
    session_.close();
    signal_.cancel();
  } else if (haproxy_.has_reload_failed()) {
    loader_.on_failed(loop_.now(), {LoaderStage::kReload, "its new process has failed; its log lines say why"});
  }
}

void LoaderDriver::on_process(proxy::Loader::Process process) {
  if (process.loaded.mark.base == loader_.target().mark.base) {
    closed_auth_.clear();
    for (const auto& [name, scheme] : config_.proxy.auth) {
      if (!read_.inputs.auth.contains(name)) closed_auth_.insert(name);
    }
  }
  loader_.on_process(loop_.now(), std::move(process));
}

Instant LoaderDriver::calm_at() {
  // The sidecar can count the requests of only a few old processes, so a reload waits for one of them to end.
  const haproxy::RuntimeSession& session = core_.session(0);
  Instant room_at = kNever;
  for (std::size_t slot = 0; slot < haproxy::kOldMax; ++slot) {
    room_at = earlier(room_at, session.has_old(slot) ? session.old_since(slot) + kOldProcessPatience : Instant{});
  }
  if (is_adopted_ != true || loop_.now() >= started_at_ + kRejoinWaitMax) return room_at;
  // Our first response tells each task which HAProxy process is running. If we reloaded first, the task would conclude
  // that HAProxy was reloaded while no sidecar was counting the old process's requests. It would then distrust our
  // counts for ten minutes, and any drain in that time would be slow.
  bool misses_task = !core_.instance(0).has_read();
  for (std::uint32_t i = 0; i < core_.registry().size() && !misses_task; ++i) {
    misses_task = core_.registry()[i].used && core_.registry()[i].is_remembered();
  }
  if (misses_task) tasks_missed_at_ = loop_.now();
  return std::max(room_at, std::min(tasks_missed_at_ + kAnnounceWait, started_at_ + kRejoinWaitMax));
}

bool LoaderDriver::may_be_outdated() const { return is_adopted_.value_or(true); }

void LoaderDriver::look() {
  look_at_ = loop_.now() + kFileLookInterval;
  if (!read_.faults.empty() || haproxy_.is_gone()) reread_inputs();
  if (!lost_files_.restore_directory(loop_.now(), haproxy_.is_socket_dead())) return;
  if (!reactor::owner_of(files_.lock)) writer_.reply_to_parent(kReplyNoReload);  // The parent holds the lock.
  restore_files();
  if (!haproxy_.is_gone()) loader_.on_sockets_lost();
}

void LoaderDriver::restore_files() {
  for (const auto& restore : restorers_) restore();
}

/// Reads the users and error pages again, so that a file that was missing or wrong applies without a SIGHUP.
void LoaderDriver::reread_inputs() {
  const reactor::StallCheck stalls;
  ReadInputs read = read_proxy_inputs(config_.proxy);
  // A new fault must not close a route that works, so the other inputs all have to be readable.
  const auto is_readable = [&read](const auto& scheme) { return read.inputs.auth.contains(scheme.first); };
  const bool is_better = read.faults.size() < read_.faults.size() &&
                         std::all_of(read_.inputs.auth.begin(), read_.inputs.auth.end(), is_readable);
  if (stalls.has_met_one() || (!is_better && !haproxy_.is_gone())) return;
  read_ = std::move(read);
  update_base();
}

void LoaderDriver::carry_out(LoaderStep step) {
  switch (step) {
    case LoaderStep::kNone: return;
    case LoaderStep::kCheck:
      haproxy_.ask_again();
      return check_.start(loader_.lines_to_check(), loader_.routed(), read_.inputs, haproxy_.master(),
                          [this](proxy::Verdict verdict) { loader_.on_checked(std::move(verdict)); });
    case LoaderStep::kSave: return saving_.start([this] { return save_record(files_, loader_.record()); });
    case LoaderStep::kWrite:
      haproxy_.recount_failed_reloads();
      if (!has_all_lists(config_, files_)) restore_files();
      if (!reactor::owner_of(files_.good_lines)) loader_.on_record_lost();
      write_ = Write::kAwaitsLists;
      lists_due_at_ = loop_.now() + kLostListsWait;
      options_to_write_ = options();
      return follow_write();
    case LoaderStep::kReload: return reload();
  }
}

void LoaderDriver::follow_write() {
  if (write_ == Write::kAwaitsLists && (has_all_lists(config_, files_) || loop_.now() >= lists_due_at_)) {
    write_template();
  }
  if (write_ != Write::kRendering || writer_.is_rereading()) return;
  write_ = Write::kNone;
  const std::string fault(writer_.template_fault());
  fault.empty() ? loader_.on_written(loop_.now()) : loader_.on_failed(loop_.now(), {LoaderStage::kRefusedFile, fault});
}

void LoaderDriver::write_template() {
  write_ = Write::kTemplate;
  writing_.start([this] {
    Result<void> saved = save_scripts(files_);
    if (saved.ok()) saved = check_files_can_be_made(files_);
    if (saved.ok() && certificates_ != nullptr) saved = prepare_certificates_for_reload(files_, *certificates_);
    if (saved.ok()) saved = save_template(config_, options_to_write_, loader_.lines_to_write(), loader_.writing());
    if (saved.ok() && default_certificate_.empty()) remove_unused_default_list(files_);
    return saved;
  });
}

void LoaderDriver::on_template_written(const Result<void>& written) {
  write_ = written.ok() ? Write::kRendering : Write::kNone;
  written.ok() ? writer_.reread() : loader_.on_failed(loop_.now(), {LoaderStage::kDisk, written.error().message});
}

void LoaderDriver::reload() {
  // The settings of a restarted shoal may have other ports than the HAProxy that it has adopted.
  std::string obstacle = may_be_outdated() ? check_ports(config_, {}, haproxy_.master()).of_proxy : "";
  if (obstacle.empty()) obstacle = check_chroot(config_, loader_.usable().for_template);
  if (reactor::is_read_only(config_.proxy.dir)) obstacle = config_.proxy.dir + " is read-only";
  if (haproxy_.master() == 0) obstacle = "its master process cannot be found";
  if (!obstacle.empty()) return loader_.on_failed(loop_.now(), {LoaderStage::kBeforeReload, obstacle});
  // Mark the running process as replaced, so that it forwards its last requests to the new process. Reload even if
  // marking fails, because the old process then simply routes those requests itself.
  session_.run(config_.haproxy.sockets[0], {"experimental-mode on", std::string(proxy::kReplacedCommand)},
               [this, master = haproxy_.master()](const CliSession::Replies& /*replies*/) {
                 session_.close();
                 signal_.request(master, proxy::Loader::kReloadTimeout / 2);
               });
}

void LoaderDriver::signal_master(pid_t master) {
  if (loader_.step() != LoaderStep::kReload || master != haproxy_.master()) return;
  haproxy_.watch_reload();
  const Result<void> sent = reactor::signal_process(master, SIGUSR2);
  if (!sent.ok()) loader_.on_failed(loop_.now(), {LoaderStage::kBeforeReload, sent.error().message});
}

void LoaderDriver::handle(const proxy::Loader::Event& event) {
  using Kind = proxy::Loader::Event::Kind;
  if (event.kind == Kind::kLoaded) is_adopted_ = false;
  if (event.kind == Kind::kChosen) {
    proxy::log_choice(log_, std::exchange(logged_choice_, loader_.choice()), loader_.choice());
  } else {
    proxy::log_reload(log_, event, files_);
  }
}

std::vector<std::string> LoaderDriver::faults() const {
  std::vector<std::string> out = proxy::loader_faults(loader_, files_);
  for (const InputFault& fault : read_.faults) {
    out.push_back(fault.setting + ": " + fault.text + " (meanwhile, " + fault.effect + ")");
  }
  return out;
}

void LoaderDriver::add_blockers(admin::Blockers& out) const {
  const std::string alerts = loader_.is_down() ? reactor::SharedNote::of_parent(kStartAlertsNote) : "";
  if (!alerts.empty()) {
    add_blocker(out, admin::kCauseHaproxy, files_.config,
                "HAProxy cannot start: " + haproxy::summarize_alerts(alerts, files_.config, files_.config, {}),
                "no request is served", "provide what HAProxy lacks, or correct proxy.lines and send SIGHUP", true)
        .logged = admin::Blocker::Logged::kNothing;
  }
  proxy::add_loader_blockers(loader_, files_, out);
  for (const InputFault& fault : read_.faults) {
    add_blocker(out, admin::kCauseTemplate, fault.setting, fault.text, fault.effect, "correct it, then send SIGHUP",
                false)
        .logged = admin::Blocker::Logged::kNothing;
  }
}

}  // namespace shoal::app
