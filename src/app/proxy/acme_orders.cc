#include "app/proxy/acme_orders.h"

#include <cerrno>
#include <utility>

#include "app/haproxy/haproxy_program.h"
#include "app/proxy/proxy_files.h"
#include "base/packed.h"
#include "proxy/acme.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// The ACME client lego is killed after this time. A shorter limit could abort an order at a slow CA, and a longer limit
// would let one stuck order delay all other hosts.
constexpr Duration kOrderTimeout = 3min;
// acme.dir is polled this often, because other proxies may change it without notice. Each poll starts a background job,
// so a much shorter interval would waste CPU.
constexpr Duration kLookInterval = 2s;
// This is the retry delay while another proxy holds the lock or certificates are being validated. It is short because a
// host may be waiting for its first certificate.
constexpr Duration kLockedPause = 500ms;
// This is the retry delay if acme.dir is unusable. It is long because the fault usually needs an operator, who can
// force a retry with SIGHUP.
constexpr Duration kFaultPause = 30s;

}  // namespace

AcmeOrders::AcmeOrders(reactor::Loop& loop, const config::Acme& settings, Log& log, CertificateStore& store,
                       std::function<std::vector<std::string>()> served_hosts)
    : loop_(loop),
      settings_(settings),
      log_(log),
      store_(store),
      served_hosts_(std::move(served_hosts)),
      book_file_(settings.dir + "/orders.json"),
      rng_(reactor::entropy_u64()),
      job_(loop, [this](const Result<void>& done) { on_job_done(done); }),
      lego_(loop),
      timer_(loop, [this] { look(); }) {
  job_.set_path(settings.dir);
}

void AcmeOrders::wake() {
  is_woken_ = true;
  if (stage_ == Stage::kIdle && fault_.empty()) timer_.at(loop_.now());
}

void AcmeOrders::retry() {
  ends_waits_ = is_woken_ = true;
  if (stage_ == Stage::kIdle) timer_.at(loop_.now());
}

void AcmeOrders::close() {
  timer_.stop();
  lego_.stop();
  if (stage_ == Stage::kLooking) job_.cancel();
}

void AcmeOrders::look() {
  if (store_.list() == nullptr || store_.is_checking()) return rest(kLockedPause);
  if (const Result<void> reserved = lock_.reserve(); !reserved.ok()) return on_job_done(reserved);
  stage_ = Stage::kLooking;
  is_woken_ = false;
  job_.start_with_output([this, rng = rng_.fork()] { return look_in_directory(ends_waits_, rng); }, lock_.fds());
}

/// Picks the next host to order a certificate for. This runs in a background job. If the result names a host, `lock_`
/// holds the directory's lock and the attempt is already saved in orders.json. Saving comes first because an unrecorded
/// order could be repeated endlessly.
Result<std::string> AcmeOrders::look_in_directory(bool ends_waits, Rng rng) const {
  proxy::OrderBook book = read_book();
  const auto outcome = [&book, ends_waits](Look look, std::string_view host) {
    Packer out;
    out.put_value(look);
    out.put_value(ends_waits && look == Look::kRecorded);
    out.put(host);
    out.put(book.to_json());
    return out.take();
  };
  if (!ends_waits && next_host(book).empty()) return outcome(Look::kNothingDue, "");
  reactor::AppendFile lock;
  // The directories may be missing, because startup skips creating them if acme.dir hangs.
  Result<void> done = make_directories(settings_);
  if (done.ok()) done = lock.open(settings_.dir + "/lock", kPrivateFile);
  if (!done.ok() && done.error().code == EWOULDBLOCK) return outcome(Look::kLocked, "");
  if (!done.ok()) return done.error();
  book = read_book();
  if (ends_waits) book.end_waits(reactor::wall_clock_ms());
  const std::string host = next_host(book);
  if (!host.empty()) book.on_begin(reactor::wall_clock_ms(), host, store_.list()->renew_at_ms(host), rng);
  done = update_file(book_file_, book.to_json(), kPrivateFile);
  if (done.ok() && !host.empty()) done = lock_.park(lock.fd());
  if (!done.ok()) return done.error();
  return outcome(Look::kRecorded, host);
}

Result<void> AcmeOrders::make_directories(const config::Acme& settings) {
  const Result<void> made = reactor::make_directories(settings.dir + "/certificates", kPrivateDirectory);
  return made.ok() ? reactor::make_directories(webroot_of(settings), kPrivateDirectory) : made;
}

/// Returns the host whose order has been due the longest, or an empty string if no order is due.
std::string AcmeOrders::next_host(const proxy::OrderBook& book) const {
  const std::int64_t now_ms = reactor::wall_clock_ms();
  std::multimap<std::int64_t, std::string> due;
  for (std::string& host : served_hosts_()) {
    const std::int64_t at_ms = book.may_order_at_ms(host, store_.list()->renew_at_ms(host));
    if (at_ms <= now_ms) due.emplace(at_ms, std::move(host));
  }
  for (const auto& [at_ms, host] : due) {
    if (!has_fresh_file(host, now_ms)) return host;
  }
  return {};
}

/// Returns true if acme.dir already has a usable certificate for the host that is not due for renewal. The ACME client
/// lego may have written a certificate that is neither loaded yet nor recorded in orders.json.
bool AcmeOrders::has_fresh_file(const std::string& host, std::int64_t now_ms) const {
  const std::string stem = settings_.dir + "/certificates/" + host;
  const Result<proxy::Bundle> bundle = read_bundle_from(stem + ".crt", stem + ".key");
  if (!bundle.ok() || bundle.value().certificate.renew_at_ms() <= now_ms) return false;
  return !store_.has_refused(stem + ".crt");
}

proxy::OrderBook AcmeOrders::read_book() const {
  const Result<std::string> text = reactor::read_file(book_file_, kStateFileSizeMax);
  if (!text.ok() && text.error().code != ENOENT) return book_;
  return proxy::OrderBook::from_json(text.ok() ? text.value() : "");
}

void AcmeOrders::on_job_done(const Result<void>& done) {
  if (done.ok() && stage_ == Stage::kLooking) return on_looked(job_.take_output());
  set_fault(done.ok() ? "" : done.error().message);
  rest(done.ok() ? Duration{} : kFaultPause);
}

void AcmeOrders::on_looked(std::string_view output) {
  Unpacker outcome(output);
  const Look look = outcome.take_value<Look>();
  if (outcome.take_value<bool>()) ends_waits_ = false;
  host_ = outcome.take();
  book_ = proxy::OrderBook::from_json(outcome.take());
  if (look == Look::kLocked) return rest(fault_.empty() ? kLockedPause : kFaultPause);
  if (look == Look::kRecorded) set_fault("");
  if (host_.empty()) return rest(is_woken_ ? Duration{} : kLookInterval);
  stage_ = Stage::kOrdering;
  log_.info("ordering a certificate", {{"host", host_}});
  run_lego();
}

void AcmeOrders::run_lego() {
  std::vector<std::string> variables;
  if (!settings_.ca_file.empty()) variables.push_back("LEGO_CA_CERTIFICATES=" + settings_.ca_file);
  const proxy::LegoOrder order{.host = host_,
                               .email = settings_.email,
                               .server = settings_.server,
                               .dir = settings_.dir,
                               .webroot = webroot_of(settings_)};
  reactor::SpawnOptions command = tool_command(proxy::lego_argv(order, is_lego_5_), variables);
  command.has_private_files = true;  // Otherwise lego 4.9 leaves the account key readable by other users.
  lego_.start(std::move(command), kOrderTimeout,
              [this](const reactor::ProcessResult& answer) { on_lego_exit(answer); });
}

void AcmeOrders::on_lego_exit(const reactor::ProcessResult& answer) {
  // lego 5 expects its flags after the subcommand. If lego rejected a flag, it has placed no order, so it is safe to
  // retry with the version 5 syntax.
  const bool is_misread =
      answer.status != 0 && answer.output.find("flag provided but not defined") != std::string::npos;
  if (is_misread && !std::exchange(is_lego_5_, true)) return run_lego();
  is_lego_5_ = is_lego_5_ && !is_misread;
  const std::int64_t now_ms = reactor::wall_clock_ms();
  std::string error;
  if (!answer.succeeded()) {
    error = answer.timed_out ? "lego timed out" : proxy::lego_error(answer.output);
    if (error.empty()) error = "lego exited with status " + std::to_string(answer.status);
  }
  book_.on_end(now_ms, host_, error);
  ++(error.empty() ? succeeded_ : failed_);
  if (error.empty()) {
    log_.info("certificate is issued", {{"host", host_}});
    store_.reread();
  } else {
    log_.warn("a certificate cannot be ordered",
              {{"host", host_}, {"reason", error}, {"next_try_ms", book_.may_order_at_ms(host_, 0) - now_ms}});
  }
  stage_ = Stage::kConcluding;
  const auto conclude = [this] {
    Result<void> written = update_file(book_file_, book_.to_json(), kPrivateFile);
    lock_.release();
    return written;
  };
  job_.start(conclude, lock_.fds());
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

std::vector<AcmeOrders::Failure> AcmeOrders::failures() const {
  std::vector<Failure> out;
  for (const std::string& host : store_.list() == nullptr ? std::vector<std::string>() : served_hosts_()) {
    const proxy::OrderBook::Attempt* const last = book_.last_attempt(host, store_.list()->renew_at_ms(host));
    if (last != nullptr && !last->error.empty()) out.push_back({host, *last});
  }
  return out;
}

}  // namespace shoal::app
