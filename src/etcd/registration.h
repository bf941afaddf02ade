// One key under a lease that is kept alive: there while its owner is, gone soon after it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

class Registration final : private CallHandler {
 public:
  static constexpr std::size_t kCallsMax = 3;  // Open at once: a keep-alive, a watch and one request.

  struct Options {
    std::string key;  // Whole, the prefix included.
    Duration ttl{};   // Whole seconds; the cluster may grant more.
  };
  Registration(Options options, Calls& calls, Rng rng, Instant now);
  ~Registration();

  /// From now on the key is to have this value, whatever happens to connections, leases and the store.
  void put(Instant now, std::string_view value);
  /// It is to be gone, and its lease with it.
  void remove(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// The store has the value that was last put, under a lease that is good for now.
  [[nodiscard]] bool is_there() const;
  /// It was there, and the cluster has not answered for longer than the lease lasts: whether it still is nobody knows.
  /// False as soon as somebody does.
  [[nodiscard]] bool is_out_of_reach() const;
  /// The store has confirmed that the key is gone, or it was never put.
  [[nodiscard]] bool is_gone() const;
  /// A call has ended with "permission denied", and none has gone well since. False after `remove`.
  [[nodiscard]] bool is_denied() const;
  /// 0: it has none.
  [[nodiscard]] std::int64_t lease_id() const;
  /// The one of the options, or another one after somebody else had that.
  [[nodiscard]] std::string_view key() const;
  /// Why it is not as wanted, for people; empty when nothing is known to be wrong.
  [[nodiscard]] std::string_view trouble() const;

 private:
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;
  [[nodiscard]] Lease lease() const override;
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
