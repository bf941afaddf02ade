// Whether etcd answers as a whole, with more than half of its members: one small reading that they have to agree on,
// again and again. A watch cannot tell: it is silent when nothing happens, and when nothing can. What matters is known
// afterwards too: leases that ended during a silence say nothing of their owners.
#pragma once

#include <string>
#include <utility>

#include "etcd/calls.h"
#include "reactor/loop.h"

namespace shoal::app {

class EtcdPulse final : private etcd::CallHandler {
 public:
  static constexpr Duration kEvery = 3s;
  static constexpr Duration kLate = 2s;  // An answer that takes longer, or none, is a silence.

  /// `key`: one that we may read.
  EtcdPulse(reactor::Loop& loop, std::string key)
      : loop_(loop), key_(std::move(key)), timer_(loop, [this] { beat(); }) {}

  /// `calls` outlives this object's use.
  void start(etcd::Calls& calls);
  void close();
  /// Up to when etcd has been silent: now, while it is; before the first silence the beginning of time.
  [[nodiscard]] Instant silent_until() const;

 private:
  void beat();
  void on_message(Instant now, etcd::CallId call, Bytes message) override;
  void on_end(Instant now, etcd::CallId call, const etcd::CallEnd& end) override;

  reactor::Loop& loop_;
  std::string key_;
  etcd::Calls* calls_ = nullptr;
  etcd::CallId call_ = 0;
  Instant asked_at_ = kNever;  // kNever: no question is open.
  Instant silent_until_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
