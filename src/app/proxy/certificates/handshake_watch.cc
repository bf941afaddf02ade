#include "app/proxy/certificates/handshake_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "app/proxy/certificates/handshake_batch.h"
#include "base/backoff.h"
#include "certificates/handshake/handshake_book.h"
#include "reactor/process/background_job.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr Duration kRefreshLastsMost = 1500ms;
// After a refresh, further requests get its results for four times its duration, but at least for this long.
constexpr Duration kRefreshRestLeast = 500ms;
// A batch limits its own waits for HAProxy to a few seconds, so only a file of roots that hangs takes this long.
constexpr Duration kHandshakeJobTimeout = 20s;

}  // namespace

struct HandshakeWatch::Impl {
  Impl(reactor::Loop& its_loop, const config::Config& its_config, Log& log, std::function<void()> callback)
      : loop(its_loop),
        config(its_config),
        on_verdicts(std::move(callback)),
        book(log),
        job(loop, [this](const Result<void>& result) { on_job_done(result.ok()); }),
        timer(loop, [this] { on_timer(); }),
        refresh_timer(loop, [this] { end_refresh(); }) {}

  void schedule();
  void on_timer();
  void on_job_done(bool is_ok);
  void set_roots_fault(std::string fault, bool have_verdicts_changed);
  void end_refresh();
  [[nodiscard]] bool is_refreshing() const { return refresh_began_at != kNever; }

  reactor::Loop& loop;
  const config::Config& config;
  std::function<void()> on_verdicts;
  certificates::HandshakeBook book;
  reactor::BackgroundJob job;
  reactor::Timer timer;  // The timer starts the next job, or ends one that hangs.
  reactor::Timer refresh_timer;
  std::string roots_fault;
  Instant roots_due_at = Instant::min();  // proxy.roots_file is read at this time even if no host is due.
  DoublingWait job_retry{1s, certificates::HandshakeBook::kRecheckAfter};
  Instant job_retry_at = Instant::min();
  std::vector<std::function<void()>> waiters;
  Instant refresh_began_at = kNever;
  Instant refresh_rests_until = Instant::min();
  bool is_closed = false;
};

void HandshakeWatch::Impl::schedule() {
  if (is_closed || job.is_running() || !config.proxy.https) return;
  const Instant roots_at = config.proxy.roots_file.empty() ? kNever : roots_due_at;
  const Instant due_at = std::min({book.next_batch_at(), roots_at, refresh_began_at});
  timer.at(std::max({due_at, job_retry_at, loop.now()}));
}

void HandshakeWatch::Impl::on_timer() {
  if (job.is_running()) {
    job.cancel();
    on_job_done(false);
    if (!config.proxy.roots_file.empty()) set_roots_fault(config.proxy.roots_file + " does not answer", false);
    return;
  }
  const std::vector<certificates::HandshakeRequest> requests =
      book.begin_batch(loop.now(), is_refreshing() ? refresh_began_at : Instant::min());
  if (requests.empty() && (config.proxy.roots_file.empty() || loop.now() < roots_due_at)) {
    if (is_refreshing()) end_refresh();
    return schedule();
  }
  roots_due_at = loop.now() + certificates::HandshakeBook::kRecheckAfter;
  job.start_with_output([&]() -> Result<std::string> { return HandshakeBatch::run(config, requests); });
  timer.at(loop.now() + kHandshakeJobTimeout);
}

void HandshakeWatch::Impl::on_job_done(bool is_ok) {
  if (!is_ok) {
    job_retry_at = loop.now() + job_retry.take();
    roots_due_at = Instant::min();
    return schedule();
  }
  job_retry.reset();
  HandshakeBatch batch = HandshakeBatch::unpack(job.take_output());
  const bool has_changed = book.end_batch(batch.outcomes, loop.now(), reactor::wall_clock_ms());
  schedule();
  set_roots_fault(std::move(batch.roots_fault), has_changed);
}

void HandshakeWatch::Impl::set_roots_fault(std::string fault, bool have_verdicts_changed) {
  roots_fault.swap(fault);
  if (have_verdicts_changed || roots_fault != fault) on_verdicts();
}

void HandshakeWatch::Impl::end_refresh() {
  refresh_timer.stop();
  if (is_refreshing()) {
    const Duration lasted = loop.now() - std::exchange(refresh_began_at, kNever);
    refresh_rests_until = loop.now() + std::max(4 * lasted, kRefreshRestLeast);
  }
  for (const std::function<void()>& done : std::exchange(waiters, {})) done();
}

HandshakeWatch::HandshakeWatch(reactor::Loop& loop, const config::Config& config, Log& log,
                               std::function<void()> on_verdicts)
    : impl_(std::make_unique<Impl>(loop, config, log, std::move(on_verdicts))) {
  impl_->schedule();
}

HandshakeWatch::~HandshakeWatch() { impl_->job.cancel(); }

void HandshakeWatch::set_hosts(const std::map<std::string, const certificates::Bundle*>& hosts) {
  impl_->book.set_hosts(hosts);
  impl_->schedule();
}

void HandshakeWatch::refresh(std::function<void()> done) {
  Impl& my = *impl_;
  my.waiters.push_back(std::move(done));
  if (my.is_refreshing()) return;
  const Instant now = my.loop.now();
  if (my.is_closed || !my.config.proxy.https || now < my.refresh_rests_until) return my.refresh_timer.at(now);
  my.refresh_began_at = now;
  my.roots_due_at = Instant::min();
  my.refresh_timer.at(now + kRefreshLastsMost);
  my.schedule();
}

const certificates::HandshakeVerdict* HandshakeWatch::verdict(std::string_view host) const {
  return impl_->book.verdict(host);
}

const std::string& HandshakeWatch::roots_fault() const { return impl_->roots_fault; }

void HandshakeWatch::close() {
  Impl& my = *impl_;
  my.is_closed = true;
  my.job.cancel();
  my.timer.stop();
  if (!my.waiters.empty()) my.refresh_timer.at(my.loop.now());
}

}  // namespace shoal::app
