// Whether the cluster has a quorum: a small linearizable read at a fixed interval. A watch cannot show this, because it
// is silent both when nothing changes and when nothing can.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

class QuorumProbe final : private CallHandler {
 public:
  static constexpr Duration kInterval = 3s;
  /// A read that takes this long counts as failed. An outage shorter than the sum of the two can go unnoticed, so the
  /// sum has to be too short for a lease to expire.
  static constexpr Duration kLate = 1s;

  /// `key`: one that the user may read. `calls` outlives this.
  QuorumProbe(std::string_view key, Calls& calls);
  ~QuorumProbe() { calls_.cancel(call_); }
  QuorumProbe(const QuorumProbe&) = delete;
  QuorumProbe& operator=(const QuorumProbe&) = delete;

  /// The first read is due at once.
  void start(Instant now) { next_at_ = earlier(next_at_, now); }
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return next_at_; }
  /// When a read last failed: `now` while one is overdue, Instant{} if none has failed.
  [[nodiscard]] Instant failed_at(Instant now) const;

 private:
  void on_message(Instant, CallId, Bytes) override {}
  void on_end(Instant now, CallId call, const CallEnd& end) override;

  const std::string request_;
  Calls& calls_;
  Instant next_at_ = kNever;
  CallId call_ = 0;  // 0: no read is open.
  Instant sent_at_{};
  Instant failed_at_{};
};

}  // namespace shoal::etcd
