// CloudWatchPublisher writes CloudWatch metrics to stderr, in the format of sidecar/cloudwatch.h. At the end of each
// interval it requests the traffic counters of every HAProxy, waits for the replies, and publishes their sum.
#pragma once

#include <functional>

#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/system.h"
#include "sidecar/cloudwatch.h"
#include "sidecar/sidecar.h"

namespace shoal::app {

class CloudWatchPublisher {
 public:
  /// `read_meters` must request HAProxy's traffic counters, by calling sidecar::Core::read_meters. The metrics share
  /// `sink` with the log, so that a metric line and a log line are never mixed together.
  CloudWatchPublisher(reactor::Loop& loop, const config::Metrics& settings, Log& log, reactor::LogSink& sink,
                      sidecar::Sidecar& sidecar, std::function<void()> read_meters);

  /// Call this at the end of each event loop iteration.
  void poll();
  /// Publishes the metrics of the unfinished interval, then calls `done`. Waits at most one second for HAProxy.
  void finish(std::function<void()> done);

 private:
  void begin_reading(Duration wait_most);
  [[nodiscard]] bool has_answers() const;
  void publish(sidecar::PublishSchedule::Intervals intervals);

  reactor::Loop& loop_;
  const config::Metrics& settings_;
  Log& log_;
  reactor::LogSink& sink_;
  sidecar::Sidecar& sidecar_;
  std::function<void()> read_meters_;
  std::function<void()> done_;
  sidecar::PublishSchedule schedule_;
  reactor::Timer timer_;            // This timer only wakes the event loop, so that poll() runs.
  Instant reading_until_ = kNever;  // This is the deadline for HAProxy's replies, or kNever if none are pending.
  std::uint64_t reported_drops_ = 0;
  bool has_finished_ = false;
};

}  // namespace shoal::app
