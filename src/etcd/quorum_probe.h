// QuorumProbe checks that the etcd cluster has a quorum, by making a small linearizable read at a fixed interval. A
// watch cannot detect a lost quorum, because it is equally silent when no key changes.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

class QuorumProbe final : private CallHandler {
 public:
  static constexpr Duration kInterval = 3s;
  /// A read that takes this long counts as failed. We must notice every outage that is long enough to make a lease
  /// expire, but can miss an outage shorter than kInterval + kLate. That sum is 4 s, which is safe for a lease TTL
  /// (etcd.ttl) of 8 s or more. A sum of 5 s proved too long.
  static constexpr Duration kLate = 1s;

  /// `key` is any key that the etcd user may read. `calls` must outlive this object.
  QuorumProbe(std::string_view key, Calls& calls);
  ~QuorumProbe() { calls_.cancel(call_); }
  QuorumProbe(const QuorumProbe&) = delete;
  QuorumProbe& operator=(const QuorumProbe&) = delete;

  /// Schedules the first read for `now`.
  void start(Instant now) { next_at_ = earlier(next_at_, now); }
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return next_at_; }
  /// Returns when a read last failed. The result is `now` while a read is overdue, and Instant{} if no read has failed.
  [[nodiscard]] Instant failed_at(Instant now) const;

 private:
  void on_message(Instant, CallId, Bytes) override {}
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  const std::string request_;
  Calls& calls_;
  Instant next_at_ = kNever;
  CallId call_ = 0;  // This is 0 if no read is in flight.
  Instant sent_at_{};
  Instant failed_at_{};
};

}  // namespace shoal::etcd
