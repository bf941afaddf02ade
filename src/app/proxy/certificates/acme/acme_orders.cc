#include "app/proxy/certificates/acme/acme_orders.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "app/proxy/haproxy/proxy_files.h"
#include "base/packed.h"
#include "reactor/fs/file.h"
#include "reactor/fs/mounts.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

using StepKind = certificates::OrderStep::Kind;

// acme.dir is polled this often, because other proxies may change it without notice. Each poll starts a background job,
// so a much shorter interval would waste CPU.
constexpr Duration kLookInterval = 2s;
// The interval grows with the number of certificates, so that the polls keep using a small share of a core.
constexpr Duration kLookPausePerCertificate = 2ms;
// This is the retry delay while another proxy holds the lock or certificates are being validated. It is short because a
// host may be waiting for its first certificate.
constexpr Duration kLockedPause = 500ms;
// This is the retry delay if acme.dir is unusable. It is long because the fault usually needs an operator, who can
// force a retry with SIGHUP.
constexpr Duration kFaultPause = 30s;
// If this many due names need nothing once their files are read again, CertificateStore's scan is out of date, so we
// wait for the next one.
constexpr std::size_t kRereadsMax = 32;

/// Returns true if the book does not describe the stored certificate yet, or lacks the news that clients accept it.
bool lacks_record(const certificates::OrderBook& book, const std::string& name,
                  const certificates::Holdings::Stored& stored) {
  const certificates::OrderBook::Origin* const origin = book.origin_of(name, stored.certificate.not_after_ms);
  if (origin == nullptr) return stored.certificate.not_after_ms > reactor::wall_clock_ms();
  return !origin->was_accepted && stored.reception == certificates::Holdings::Reception::kAccepted;
}

}  // namespace

AcmeOrders::AcmeOrders(reactor::Loop& loop, const config::Config& config, Log& log, CertificateStore& store,
                       const HandshakeWatch& handshakes, AcmeHoldings::Hosts hosts)
    : loop_(loop),
      config_(config),
      log_(log),
      store_(store),
      dir_(config.acme),
      holdings_(config, dir_, store, handshakes, std::move(hosts)),
      planner_(config, reactor::wall_clock_ms(), !reactor::RemoteMounts().remote_mount_of(config.acme.dir).empty()),
      rng_(reactor::entropy_u64()),
      job_(loop, [this](const Result<void>& done) { on_job_done(done); }),
      lego_(loop, config.acme, dir_, log,
            [this](const auto& outcome, const auto& issued) { on_lego_done(outcome, issued); }),
      timer_(loop, [this] { look(); }) {
  job_.set_path(config.acme.dir);
}

void AcmeOrders::wake() {
  is_woken_ = true;
  if (stage_ == Stage::kIdle && fault_.empty()) timer_.at(loop_.now());
}

void AcmeOrders::retry() {
  has_hangup_ = is_woken_ = true;
  if (stage_ == Stage::kIdle) timer_.at(loop_.now());
}

void AcmeOrders::request(const std::string& name) {
  planner_.request(name);
  is_woken_ = true;
  if (stage_ == Stage::kIdle) timer_.at(loop_.now());
}

void AcmeOrders::close() {
  is_closed_ = true;
  timer_.stop();
  lego_.stop();
  if (stage_ == Stage::kLooking) job_.cancel();
}

void AcmeOrders::look() {
  if (is_closed_) return;
  if (!holdings_.is_settled()) return rest(kLockedPause);
  if (const Result<void> reserved = lock_.reserve(); !reserved.ok()) return on_job_done(reserved);
  if (std::exchange(has_hangup_, false)) planner_.end_waits();
  stage_ = Stage::kLooking;
  is_woken_ = false;
  job_.start_with_output([this, rng = rng_.fork()] { return look_in_directory(rng); }, lock_.fds());
}

/// Picks the next step. This runs in a background job. If the result has a step for lego, `lock_` holds the directory's
/// lock and the attempt is already saved in orders.json.
Result<std::string> AcmeOrders::look_in_directory(Rng rng) const {
  certificates::Holdings holdings = holdings_.gather();
  certificates::OrderBook book = read_book();
  const auto outcome = [&](DueCheck check, const certificates::OrderStep& step) {
    Packer out;
    out.put_value(check);
    out.put_value(step.kind);
    out.put_value(step.reason);
    out.put(step.name);
    out.put(book == book_ ? "" : book.to_json());
    return out.take();
  };
  const std::int64_t now_ms = reactor::wall_clock_ms();
  const bool has_news = std::any_of(holdings.stored.begin(), holdings.stored.end(),
                                    [&book](const auto& one) { return lacks_record(book, one.first, one.second); });
  if (!has_news && fault_.empty() && !planner_.must_prepare() &&
      planner_.next_step(now_ms, holdings, book).at_ms > now_ms) {
    return outcome(DueCheck::kNothingDue, {});
  }
  reactor::AppendFile lock;
  // The directories may be missing, because startup skips creating them if acme.dir hangs.
  Result<void> done = dir_.make_directories();
  if (done.ok()) done = lock.open(dir_.lock_file, kPrivateFile);
  if (!done.ok() && done.error().code == EWOULDBLOCK) return outcome(DueCheck::kLocked, {});
  if (!done.ok()) return done.error();
  book = read_book();
  const Result<certificates::OrderStep> step = begin_step(holdings, book, rng);
  if (!step.ok()) return step.error();
  done = update_file(dir_.book_file, book.to_json(), kPrivateFile);
  if (done.ok() && !step.value().name.empty()) done = lock_.park(lock.fd());
  if (!done.ok()) return done.error();
  return outcome(DueCheck::kRecorded, step.value());
}

/// Returns a step without a name if none is due. The store's view of a name's files may be some seconds old, so a step
/// begins only if it is still due after they have been read again. REQUIRES: this process holds the lock.
Result<certificates::OrderStep> AcmeOrders::begin_step(certificates::Holdings& holdings, certificates::OrderBook& book,
                                                       Rng& rng) const {
  const std::int64_t now_ms = reactor::wall_clock_ms();
  planner_.prepare(now_ms, book);
  for (std::set<std::string> reread; reread.size() <= kRereadsMax;) {
    if (const Result<void> recorded = record_origins(holdings, book); !recorded.ok()) return recorded.error();
    const certificates::OrderStep step = planner_.next_step(now_ms, holdings, book);
    if (step.at_ms > now_ms) return certificates::OrderStep{};
    if (reread.contains(step.name)) {
      planner_.on_begin(now_ms, step, book, rng);
      const Result<void> done = step.kind == StepKind::kRetire ? dir_.remove_certificate(step.name) : Result<void>();
      return done.ok() ? Result<certificates::OrderStep>(step) : done.error();
    }
    reread.insert(step.name);
    Result<void> read = holdings_.reread(step.name, holdings);
    if (read.ok()) read = holdings_.reread(route::wildcard_of(step.name), holdings);
    if (!read.ok()) return read.error();
  }
  return certificates::OrderStep{};
}

/// Adds the certificates that the book lacks, because it was lost or has no list of certificates.
Result<void> AcmeOrders::record_origins(certificates::Holdings& holdings, certificates::OrderBook& book) const {
  std::vector<std::string> names;
  for (const auto& [name, stored] : holdings.stored) {
    if (lacks_record(book, name, stored)) names.push_back(name);
  }
  for (const std::string& name : names) {
    if (Result<void> read = holdings_.reread(name, holdings); !read.ok()) return read;
    const certificates::Holdings::Stored* const stored = holdings.find(name);
    if (stored == nullptr) continue;
    if (book.origin_of(name, stored->certificate.not_after_ms) == nullptr) {
      book.origins[name] = planner_.origin_from(stored->certificate, dir_.url_of(name));
    }
    if (stored->reception == certificates::Holdings::Reception::kAccepted) book.origins[name].was_accepted = true;
  }
  return {};
}

certificates::OrderBook AcmeOrders::read_book() const {
  const Result<std::string> text = reactor::read_file(dir_.book_file, kStateFileSizeMax);
  certificates::OrderBook book =
      text.ok() ? certificates::OrderBook::from_json(text.value()) : certificates::OrderBook();
  // If the file is lost while the proxy runs, the limits still hold.
  if (book == certificates::OrderBook()) book = book_;
  book.forget_around(reactor::wall_clock_ms());
  return book;
}

void AcmeOrders::on_job_done(const Result<void>& done) {
  if (done.ok() && stage_ == Stage::kLooking) return on_looked(job_.take_output());
  set_fault(done.ok() ? "" : done.error().message);
  rest(done.ok() ? Duration{} : kFaultPause);
}

void AcmeOrders::on_looked(std::string_view output) {
  Unpacker outcome(output);
  const DueCheck check = outcome.take_value<DueCheck>();
  step_.kind = outcome.take_value<StepKind>();
  step_.reason = outcome.take_value<certificates::Reason>();
  step_.name = outcome.take();
  if (const std::string_view json = outcome.take(); !json.empty()) book_ = certificates::OrderBook::from_json(json);
  if (check == DueCheck::kLocked) return rest(fault_.empty() ? kLockedPause : kFaultPause);
  if (check == DueCheck::kRecorded) {
    set_fault("");
    planner_.on_prepared();
  }
  if (step_.name.empty()) {
    const auto certificates = static_cast<std::int64_t>(store_.sources().size());
    return rest(is_woken_ ? Duration{} : kLookInterval + kLookPausePerCertificate * certificates);
  }
  if (step_.kind == StepKind::kRetire) {
    log_.info("a certificate is deleted, because another covers its host", {{"host", step_.name}});
    store_.reread();
    stage_ = Stage::kConcluding;
    return job_.start([this] { return lock_.release(), Result<void>(); }, lock_.fds());
  }
  stage_ = Stage::kOrdering;
  if (step_.kind != StepKind::kAsk) {
    log_.info("ordering a certificate", {{"host", step_.name}, {"reason", to_text(step_.reason)}});
    if (step_.reason == certificates::Reason::kMissing) advise_wildcards();
  }
  lego_.start(step_, planner_.may_replace_account(reactor::wall_clock_ms()));
}

void AcmeOrders::on_lego_done(const certificates::OrderOutcome& outcome, const certificates::Certificate& issued) {
  const std::int64_t now_ms = reactor::wall_clock_ms();
  planner_.on_end(now_ms, step_, outcome, &issued, book_, rng_);
  const bool was_order = step_.kind != StepKind::kAsk || outcome.advice == certificates::Advice::kRenew;
  if (step_.kind == StepKind::kAsk && was_order) {
    log_.info("ordering a certificate", {{"host", step_.name}, {"reason", to_text(step_.reason)}});
  }
  if (outcome.is_issued) {
    ++succeeded_;
    log_.info("certificate is issued", {{"host", step_.name}});
    store_.reread();
  } else if (was_order) {
    ++failed_;
    const std::int64_t next_ms = planner_.may_begin_at_ms(now_ms, book_, step_.name);
    log_.warn("a certificate cannot be ordered", {{"host", step_.name},
                                                  {"reason", outcome.failure.text},
                                                  {"next_try_ms", next_ms - now_ms},
                                                  {"cause", to_text(outcome.failure.cause)},
                                                  {"fix", certificates::fix_for(outcome.failure.cause, config_)}});
  } else if (outcome.has_failed()) {
    log_.info("the authority's advice on a renewal cannot be had",
              {{"host", step_.name}, {"reason", outcome.failure.text}});
  }
  stage_ = Stage::kConcluding;
  const auto conclude = [this] {
    Result<void> written = update_file(dir_.book_file, book_.to_json(), kPrivateFile);
    lock_.release();
    return written;
  };
  job_.start(conclude, lock_.fds());
}

void AcmeOrders::advise_wildcards() {
  for (const certificates::CrowdedDomain& crowded : report().crowded) {
    if (!advised_domains_.insert(crowded.domain).second) continue;
    const admin::Finding advice = certificates::wildcard_finding(crowded, config_.acme);
    log_.warn("a domain needs many new certificates",
              {{"domain", crowded.domain}, {"reason", advice.matters}, {"fix", advice.fix}});
  }
}

void AcmeOrders::rest(Duration pause) {
  stage_ = Stage::kIdle;
  lock_.close();
  timer_.at(loop_.now() + rng_.jittered(pause));
}

void AcmeOrders::set_fault(const std::string& fault) {
  if (std::exchange(fault_, fault) == fault || fault.empty()) return;
  log_.error("acme.dir cannot be written; no certificate is ordered", {{"reason", fault}});
}

certificates::OrderReport AcmeOrders::report() const {
  const certificates::Holdings holdings = store_.list() == nullptr ? certificates::Holdings() : holdings_.gather();
  certificates::OrderReport out = certificates::report_orders(reactor::wall_clock_ms(), planner_, holdings, book_);
  out.directory_fault = fault_;
  const auto running = out.names.find(step_.name);
  if (stage_ == Stage::kOrdering && step_.kind != StepKind::kAsk && running != out.names.end()) {
    running->second.is_running = true;
  }
  return out;
}

}  // namespace shoal::app
