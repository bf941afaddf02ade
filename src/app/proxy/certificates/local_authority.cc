#include "app/proxy/certificates/local_authority.h"

#include <algorithm>
#include <utility>

#include "app/proxy/certificates/local_round.h"
#include "base/backoff.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/background_job.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// The root's files, the leaves' directory and the wall clock are checked this often. A timer for the next renewal would
// not do, because timers stand still while a laptop sleeps, and do not follow a clock that is set.
constexpr Duration kLocalCheckInterval = 1s;
// A leaf that is overwritten in place does not change its directory, and a stored route can regain its tasks without a
// call of wake(). So all files and hosts are compared from time to time, with a pause that grows with their number.
constexpr Duration kLocalListingPausePerFile = 2ms;
// A new route waits for the running batch, and each leaf takes some milliseconds of CPU time and two calls of fsync.
constexpr std::size_t kLocalBatchSize = 16;
constexpr Duration kLocalRetryMost = 30s;
// A round that takes this long is reported as a fault. It is not killed, since the next one would hang too.
constexpr Duration kLocalRoundMost = 30s;

}  // namespace

struct LocalAuthority::Impl {
  Impl(reactor::Loop& the_loop, const config::Config& the_config, Log& the_log)
      : loop(the_loop),
        config(the_config),
        log(the_log),
        files(config.proxy.dir),
        scope(config.proxy.domains),
        job(loop, [this](const Result<void>& ran) { on_round(ran); }),
        timer(loop, [this] { on_timer(); }) {}

  void wake() {
    are_hosts_stale = true;
    retry_at = {};
    if (!job.is_running() && !is_closed) timer.at(loop.now());
  }

  void on_timer() {
    if (job.is_running()) return fail(reactor::stall_error(files.local_ca).message);
    const bool was_woken = std::exchange(are_hosts_stale, false);
    is_checking = loop.now() >= check_at;
    const bool is_thorough = is_checking && loop.now() >= list_at;
    if (was_woken || is_thorough) {
      const std::set<std::string> routed = hosts();
      leaves.set_hosts(routed, scope);
      host_count = routed.size();
    }
    for (const std::string& host : std::exchange(renewals, {})) leaves.renew(host);
    const std::int64_t now_ms = reactor::wall_clock_ms();
    std::vector<std::string> batch;
    if (loop.now() >= retry_at) batch = leaves.files_to_examine(now_ms, kLocalBatchSize);
    if (batch.empty() && !is_checking && !was_woken) return timer.at(check_at);
    if (is_thorough) {
      listed_directory.reset();
      list_at = loop.now() + kLocalListingPausePerFile * static_cast<std::int64_t>(std::max(marks.size(), host_count));
    }
    is_batch_full = batch.size() == kLocalBatchSize;
    const LocalRound round{files, scope, leaves, marks, root, std::move(batch), listed_directory, is_checking, now_ms};
    job.start_with_output([&round]() -> Result<std::string> {
      const Result<LocalRound::Report> report = round.run();
      return report.ok() ? Result<std::string>(report.value().pack()) : report.error();
    });
    timer.at(loop.now() + kLocalRoundMost);
  }

  void on_round(const Result<void>& ran) {
    if (is_closed) return;
    if (!ran.ok()) {
      fail(ran.error().message);
      return timer.at(loop.now() + (are_hosts_stale ? Duration{} : retry_wait.take()));
    }
    const LocalRound::Report report = LocalRound::Report::unpack(job.take_output());
    take_root(report);
    take_news(report.news);
    if (is_checking) {
      check_at = loop.now() + kLocalCheckInterval;
      listed_directory = report.directory;
    }
    timer.at(loop.now());
  }

  void take_root(const LocalRound::Report& report) {
    using certificates::RootChange;
    root = report.root;
    if (report.root_name.empty()) return;
    const std::string former_name = std::exchange(root_name, report.root_name);
    const std::string file = local_root_file(files);
    const RootChange change = report.change;
    const bool is_key_made = change == RootChange::kKeyLost || change == RootChange::kKeyDamaged;
    // If the whole directory was deleted or replaced, only the name shows that there was an earlier key.
    if (is_key_made || (!former_name.empty() && former_name != root_name)) {
      has_new_key = true;
      const std::string_view reason = is_key_made ? to_text(change) : "root.key was deleted or replaced";
      log.warn("the local authority has a new key; clients reject its certificates until they trust the new root",
               {{"file", file}, {"reason", reason}, {"fix", "install the file in each client again"}});
    } else if (change != RootChange::kNone && change != RootChange::kFirst) {
      log.warn("the local authority's root is issued again; the previous one still works for its domains and dates",
               {{"file", file}, {"reason", to_text(change)}, {"fix", "install the file in each client again"}});
    }
    if (former_name == root_name) return;
    leaves.on_new_key();
    log.info("clients must trust the local authority's root",
             {{"file", file},
              {"name", root_name},
              {"fix",
               "use `curl --cacert FILE`; for all of Debian, copy the file to /usr/local/share/ca-certificates and run "
               "`update-ca-certificates`; for Chromium, run `certutil -d sql:$HOME/.pki/nssdb -A -t C,, -n shoal -i "
               "FILE`, and for Firefox the same with its profile's directory. See docs/local-https.md"}});
  }

  void take_news(const std::vector<LocalRound::FileNews>& all) {
    using Event = LocalRound::Event;
    bool has_progress = false;
    std::string failure;
    for (const LocalRound::FileNews& news : all) {
      if (news.event == Event::kFailed) {
        leaves.on_failed(news.file);
        if (failure.empty()) failure = news.fault;
        continue;
      }
      const bool is_gone = news.event == Event::kDeleted || news.event == Event::kMissing;
      marks[news.file] = news.mark;
      if (is_gone) marks.erase(news.file);
      news.event == Event::kChanged ? leaves.on_changed(news.file)
                                    : leaves.on_settled(news.file, news.leaf, news.event == Event::kIssued);
      has_written = has_written || news.event == Event::kIssued || news.event == Event::kDeleted;
      has_progress = true;
    }
    if (!failure.empty()) {
      set_fault(failure);
      if (!has_progress && !are_hosts_stale) retry_at = loop.now() + retry_wait.take();
    } else if (!fault.empty() && !leaves.has_failures()) {
      fault.clear();
      retry_wait.reset();
      log.info("the local authority works again");
    }
    // Each call makes CertificateStore scan all files, so a long run of batches shares its calls.
    if (!has_written || (is_batch_full && loop.now() < announce_at)) return;
    has_written = false;
    announce_at = loop.now() + kLocalCheckInterval;
    on_issued();
  }

  void fail(const std::string& reason) {
    renewals.clear();
    leaves.give_up_renewals();
    check_at = {};
    set_fault(reason);
  }

  void set_fault(const std::string& reason) {
    // While many leaves fail, each round has another file in its reason. Only the first is logged.
    if (std::exchange(fault, reason).empty() || (reason != logged_fault && !leaves.has_failures())) {
      logged_fault = reason;
      log.error("the local authority cannot issue certificates", {{"reason", reason}});
    }
  }

  reactor::Loop& loop;
  const config::Config& config;
  Log& log;
  std::function<std::set<std::string>()> hosts;
  std::function<void()> on_issued;
  const proxy::Files files;
  certificates::LocalScope scope;
  certificates::LocalLeaves leaves;
  std::set<std::string> renewals;  // These hosts were passed to renew(), and `leaves` has yet to learn of them.
  std::size_t host_count = 0;
  std::map<std::string, reactor::FileMark> marks;
  std::optional<reactor::FileMark> listed_directory;
  LocalRound::RootState root;
  std::string root_name;
  std::string fault;
  std::string logged_fault;
  DoublingWait retry_wait{kLocalCheckInterval, kLocalRetryMost};
  Instant retry_at{};  // After a batch in which every leaf has failed, the next batch waits until this time.
  Instant check_at{};
  Instant list_at{};
  Instant announce_at{};
  bool has_written = false;  // Files have changed since the last call of on_issued.
  bool has_new_key = false;
  bool is_batch_full = false;
  bool is_checking = false;  // The running round also looks for changed files.
  bool are_hosts_stale = true;
  bool is_closed = false;
  reactor::BackgroundJob job;
  reactor::Timer timer;
};

Result<void> LocalAuthority::check(const config::Config& config) {
  return config.proxy.ca == config::Ca::kLocal ? certificates::check_local_signing() : Result<void>();
}

Result<void> LocalAuthority::make_directories(const config::Config& config) {
  return config.proxy.ca == config::Ca::kLocal ? make_local_directories(proxy::Files(config.proxy.dir))
                                               : Result<void>();
}

LocalAuthority::LocalAuthority(reactor::Loop& loop, const config::Config& config, Log& log,
                               std::function<std::set<std::string>()> hosts, std::function<void()> on_issued)
    : impl_(std::make_unique<Impl>(loop, config, log)) {
  impl_->hosts = std::move(hosts);
  impl_->on_issued = std::move(on_issued);
  impl_->job.set_path(impl_->files.local_ca);
  impl_->wake();
}

LocalAuthority::~LocalAuthority() = default;

void LocalAuthority::wake() {
  impl_->scope = certificates::LocalScope(impl_->config.proxy.domains);
  impl_->wake();
}

bool LocalAuthority::covers(std::string_view host) const { return impl_->scope.covers(host); }

void LocalAuthority::renew(const std::string& host) {
  impl_->renewals.insert(host);
  wake();
}

bool LocalAuthority::is_renewing(std::string_view host) const {
  return impl_->renewals.contains(std::string(host)) || impl_->leaves.is_renewing(host);
}

bool LocalAuthority::fails_for(std::string_view host) const {
  return !impl_->fault.empty() && (impl_->leaves.has_failed(host) || !impl_->leaves.has_failures());
}

const std::string& LocalAuthority::fault() const { return impl_->fault; }

bool LocalAuthority::has_new_key() const { return impl_->has_new_key; }

void LocalAuthority::forget_new_key() { impl_->has_new_key = false; }

void LocalAuthority::close() {
  // A running round is left to finish, because killing it could leave a temporary file with a key behind.
  impl_->is_closed = true;
  impl_->timer.stop();
}

}  // namespace shoal::app
