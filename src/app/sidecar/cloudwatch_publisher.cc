#include "app/sidecar/cloudwatch_publisher.h"

#include <algorithm>
#include <utility>

namespace shoal::app {
namespace {

/// This buffer size fits one interval's metric lines for the maximum number of backends. Memory is used only for lines
/// that cannot be written to stderr at once.
constexpr std::size_t kWaitingLinesBytesMax = std::size_t{4} << 20;
// While stderr is full, writing is retried this often. A much longer pause would let the buffer overflow.
constexpr Duration kFlushPause = 10ms;
/// This limits how long an unresponsive HAProxy can delay the metrics or the sidecar's exit.
constexpr Duration kAnswersWaitMost = 1s;
/// If the process stalls for several intervals, the traffic is divided among them. Only this many of the most recent
/// intervals are published, so that a long stall does not flood stderr.
constexpr std::int64_t kLateIntervalsMax = 10;

}  // namespace

CloudWatchPublisher::CloudWatchPublisher(reactor::Loop& loop, const config::Metrics& settings, Log& log,
                                         reactor::LogSink& sink, sidecar::Sidecar& sidecar,
                                         std::function<void()> read_meters)
    : loop_(loop),
      settings_(settings),
      log_(log),
      sink_(sink),
      sidecar_(sidecar),
      read_meters_(std::move(read_meters)),
      schedule_(settings.cloudwatch_interval, loop.now(), reactor::wall_clock_ms()),
      timer_(loop, [] {}) {
  sink_.keep(kWaitingLinesBytesMax);
}

void CloudWatchPublisher::poll() {
  if (has_finished_) return;
  sink_.flush();
  if (reading_until_ == kNever && schedule_.time_left(reactor::wall_clock_ms()) == Duration{}) {
    // Stop waiting for HAProxy before the next interval ends.
    begin_reading(std::min(kAnswersWaitMost, settings_.cloudwatch_interval * 3 / 4));
  }
  const std::int64_t wall_ms = reactor::wall_clock_ms();
  if (reading_until_ != kNever && (has_answers() || loop_.now() >= reading_until_)) {
    reading_until_ = kNever;
    if (schedule_.time_left(wall_ms) == Duration{}) {
      publish(schedule_.close(loop_.now(), wall_ms));
    } else if (done_) {
      publish({schedule_.open_ms(), 1});
    }
    has_finished_ = done_ != nullptr;
    if (has_finished_) return done_();
  }
  if (sink_.waiting() == 0 && sink_.dropped() > reported_drops_) {
    const std::uint64_t lines = sink_.dropped() - reported_drops_;
    log_.warn("lines of the log or of CloudWatch metrics were dropped",
              {{"lines", lines}, {"reason", "stderr was not read in time"}, {"fix", "check the log driver"}});
    reported_drops_ = sink_.dropped();
  }
  const Instant next = reading_until_ != kNever ? reading_until_ : loop_.now() + schedule_.time_left(wall_ms);
  timer_.at(sink_.waiting() > 0 ? earlier(next, loop_.now() + kFlushPause) : next);
}

void CloudWatchPublisher::finish(std::function<void()> done) {
  done_ = std::move(done);
  // Defer the read, because it calls into sidecar::Core, which may be on the call stack already.
  loop_.post([this] { begin_reading(kAnswersWaitMost); });
}

void CloudWatchPublisher::begin_reading(Duration wait_most) {
  reading_until_ = loop_.now() + wait_most;
  read_meters_();
}

bool CloudWatchPublisher::has_answers() const {
  for (std::size_t proxy = 0; proxy < sidecar_.core().proxies(); ++proxy) {
    if (!sidecar_.meter(proxy).is_up_to_date()) return false;
  }
  return true;
}

void CloudWatchPublisher::publish(sidecar::PublishSchedule::Intervals intervals) {
  sidecar::TrafficByBackend backends;
  for (std::size_t proxy = 0; proxy < sidecar_.core().proxies(); ++proxy)
    sidecar_.meter(proxy).take(loop_.now(), backends);
  for (std::int64_t i = std::max<std::int64_t>(0, intervals.count - kLateIntervalsMax); i < intervals.count; ++i) {
    const std::int64_t timestamp_ms = intervals.first_ms + i * to_ms(settings_.cloudwatch_interval);
    for (const auto& [name, traffic] : backends) {
      sink_.write(sidecar::cloudwatch_line(settings_.cloudwatch_namespace, timestamp_ms, name,
                                           sidecar::part_of(traffic, i, intervals.count)));
    }
  }
}

}  // namespace shoal::app
