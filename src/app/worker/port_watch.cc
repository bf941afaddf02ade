#include "app/worker/port_watch.h"

#include <algorithm>
#include <utility>

#include "reactor/net/tcp_table.h"

namespace shoal::app {
namespace {

// Most ports open soon after the start, so the pause between looks grows with the worker's age, within these bounds.
constexpr Duration kWatchPauseMin = 1s;
constexpr Duration kWatchPauseMax = 5s;
constexpr int kWatchPauseShare = 30;
// These are the waits for the statuses of both responses, and then for their bodies.
constexpr Duration kStatusesWithin = 2s;
constexpr Duration kBodiesWithin = 200ms;

}  // namespace

PortWatch::PortWatch(reactor::Loop& loop, const config::Config& config, Log& log, OnBetter on_better,
                     std::function<void()> on_withheld)
    : loop_(loop),
      config_(config),
      log_(log),
      on_better_(std::move(on_better)),
      on_withheld_(std::move(on_withheld)),
      root_(loop, "/",
            [this](WorkerProbe::Result result, int status) {
              using Protocol = task::PortAnswers::Protocol;
              if (!question_) return;
              if (result == WorkerProbe::Result::kAnswered) question_->answers = {Protocol::kHttp, status};
              if (result == WorkerProbe::Result::kNoHttp) question_->answers = {Protocol::kOther};
              on_result();
            }),
      metrics_(loop, "/metrics", [this](WorkerProbe::Result, int) { on_result(); }),
      timer_(loop, [this] { look(); }) {
  for (WorkerProbe* const probe : {&root_, &metrics_}) {
    probe->keep_responses();
    probe->use_tls(config.task.services[0].speaks_tls());
  }
}

void PortWatch::start(std::uint32_t generation, ScannedWorker worker, std::uint16_t port, Instant started) {
  stop();
  if (port != move_.to) move_ = {};
  if (move_.is_from_worse) side_ports_.reject(move_.from);
  if (port != port_) doubt_.reset();
  generation_ = generation;
  port_ = port;
  worker_ = std::move(worker);
  worker_.previous_port = port;
  started_ = scanned_at_ = started;
  start_ends_at_ = started + config_.worker.ready_timeout;
  review_.emplace(task::PortReview::Options{
      .serving = port, .needs_http = needs_http(config_), .start_ends_at = start_ends_at_, .side_ports = side_ports_});
  timer_.at(loop_.now());
}

void PortWatch::stop() {
  review_.reset();
  listeners_.reset();
  question_.reset();
  rivals_.clear();
  timer_.stop();
  root_.end();
  metrics_.end();
}

void PortWatch::describe(status::PortFacts& out) const {
  out.is_withheld = doubt_ && out.port == port_;
  out.rivals = out.is_withheld ? doubt_->rivals : rivals_;
  if (move_.to == out.port && move_.is_from_worse) out.rejected_port = move_.from;
}

void PortWatch::look() {
  if (!review_) return;
  const Instant now = loop_.now();
  if (const std::optional<Question> asked = std::exchange(question_, std::nullopt)) {
    const bool is_http = asked->answers.protocol == task::PortAnswers::Protocol::kHttp;
    review_->on_answers(
        now, asked->port,
        is_http ? task::http_answers(asked->answers.status, root_.response(), metrics_.response()) : asked->answers);
    root_.end();
    metrics_.end();
  }
  scan();
  if (const std::optional<task::OpenPort> port = review_->next_to_ask(now)) {
    ask(*port);
  } else {
    const Instant next =
        now + std::clamp<Duration>((now - started_) / kWatchPauseShare, kWatchPauseMin, kWatchPauseMax);
    timer_.at(now < start_ends_at_ ? std::min(next, start_ends_at_) : next);
  }
  act_on(review_->verdict());
}

void PortWatch::scan() {
  const Instant since = std::exchange(scanned_at_, loop_.now());
  const std::uint64_t listeners = reactor::digest_of_listeners();
  if (std::exchange(listeners_, listeners) == listeners) return;
  task::PortScan found = scan_ports(config_, worker_);
  // PortFinder moves the task to the offered port.
  std::erase_if(found.ports, [this](const task::OpenPort& port) { return port.at.port == worker_.offered_port; });
  side_ports_.add(found, port_);
  review_->on_scan(since, found);
}

void PortWatch::ask(const task::OpenPort& port) {
  question_ = Question{.port = port.at.port};
  timer_.at(loop_.now() + kStatusesWithin);
  for (WorkerProbe* const probe : {&root_, &metrics_}) {
    probe->aim(address_to_probe(worker_, port));
    probe->get();
  }
}

void PortWatch::on_result() {
  if (question_ && ++question_->results == 2) timer_.at(loop_.now() + kBodiesWithin);
}

void PortWatch::act_on(const task::PortReview::Verdict& verdict) {
  for (const std::uint16_t port : verdict.worse) side_ports_.reject(port);
  const bool is_news = std::exchange(rivals_, verdict.rivals) != verdict.rivals && !rivals_.empty();
  const bool was_withheld = doubt_.has_value();
  const bool moves = move(verdict, is_news);
  update_doubt(verdict, moves);
  const bool has_changed = was_withheld != doubt_.has_value();
  if (!moves && !rivals_.empty() && (is_news || has_changed)) {
    status::say_port_is_in_doubt(log_, port_, rivals_, doubt_.has_value());
  }
  if (has_changed) on_withheld_();
}

bool PortWatch::move(const task::PortReview::Verdict& verdict, bool is_news) {
  if (!verdict.better) return false;
  const std::uint16_t to = verdict.better->at.port;
  if (move_.from == port_ && move_.to == to && !is_news) return true;
  const Move before = std::exchange(move_, {port_, to, !verdict.is_serving_closed});
  const std::uint16_t from = port_;
  if (!on_better_(generation_, ServiceSocket::of_worker(address_to_probe(worker_, *verdict.better)))) {
    move_ = before;
    return false;
  }
  log_.info("the worker has opened a better port", {{"port", to}, {"before", from}, {"reason", verdict.reason}});
  return true;
}

void PortWatch::update_doubt(const task::PortReview::Verdict& verdict, bool moves) {
  // Wait for the answers of a port that is being asked, because it may turn out to be a rival or the better port.
  if (moves || question_ || !config_.task.refuses_unsafe_port) return;
  if (verdict.has_early_rival && !config_.task.services[0].routes.empty()) {
    const admin::Guess guess = status::ambiguous_guess(port_, verdict.rivals, true);
    doubt_ = Doubt{verdict.rivals, {guess.seen + ", so " + guess.cost, guess.fix}, generation_};
  } else if (doubt_ && !verdict.is_serving_closed &&
             (doubt_->generation == generation_ || loop_.now() >= start_ends_at_)) {
    doubt_.reset();
  }
}

}  // namespace shoal::app
