// Registration keeps one key in etcd under a lease that it renews. The key exists while this process lives, and expires
// soon after the process dies.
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
  static constexpr std::size_t kCallsMax = 3;  // A keep-alive, a watch and one other request can be in flight at once.

  struct Options {
    std::string key;  // This is the full key, including etcd.prefix.
    Duration ttl{};   // The TTL is rounded up to whole seconds. etcd may grant a longer TTL.
    // The lease is renewed after a third of its TTL, or after this time if that is shorter.
    Duration renew_every = 24h;
  };
  Registration(Options options, Calls& calls, Rng rng, Instant now);
  ~Registration();

  /// Writes `value` to the key, and restores it whenever necessary, for example after the lease expires or etcd loses
  /// data.
  void put(Instant now, std::string_view value);
  /// Starts to delete the key by revoking its lease.
  void remove(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Returns true if etcd has the value last passed to `put`, under a lease that has not expired.
  [[nodiscard]] bool is_there() const;
  /// Returns true while it is unknown whether the key still exists, because etcd has not confirmed a renewal for longer
  /// than the TTL.
  [[nodiscard]] bool is_out_of_reach() const;
  /// Returns true if etcd has confirmed that the key is deleted, or if `put` was never called.
  [[nodiscard]] bool is_gone() const;
  /// Returns true if the last attempt to register the key failed with "permission denied". `remove` resets this.
  [[nodiscard]] bool is_denied() const;
  /// Returns true if etcd has the key, either with the wanted value or with an earlier one.
  [[nodiscard]] bool has_any_value() const;
  /// Returns 0 if the key has no lease.
  [[nodiscard]] std::int64_t lease_id() const;
  /// Returns the key in use. It is `Options::key`, with a random suffix if another process has taken that key.
  [[nodiscard]] std::string_view key() const;
  /// Returns a human-readable description of what is wrong with the key, or an empty string if no problem is known.
  [[nodiscard]] std::string_view trouble() const;

 private:
  void on_message(Instant now, CallId call, Bytes message) override;
  void on_end(Instant now, CallId call, const CallEnd& end) override;
  [[nodiscard]] Lease lease() const override;
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
