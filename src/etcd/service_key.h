// A task's key for one of its backends: whether it is ready, draining or deleted, and the address in it.
//
//   the service is           value = "address"    value = "json"
//   ready                    IP:PORT              with backend, weight and tags
//   unready (unhealthy, or   deleted              deleted: a sidecar applies haproxy.removal_floor
//     about to be renewed)
//   held out by an operator  deleted              state "draining"
//   departing for a while    deleted              "draining", unless it was unready
//   departing for good       deleted              "draining" for kDrainingFor, then deleted
//
// A flag tells sidecars why (lease_flags.h). In the last three cases they obey whatever the floor says, except where an
// unready service departs for a while: the floor may be holding it for its next worker.
//
// Other readers of etcd confirm nothing. A controller sees the change, writes its file, checks it and reloads in 0.1 to
// 0.6 s; requests may come until then, and once more on each connection of its old HAProxy. So the service is out of
// rotation when the key has been deleted or draining for kControllersAct and no sidecar has said for as long that it
// still serves it, or etcd has not confirmed the change within kRemovalTimeout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "base/rng.h"
#include "base/time.h"
#include "etcd/backend_value.h"
#include "etcd/calls.h"
#include "etcd/lease_flags.h"
#include "etcd/registration.h"

namespace shoal::etcd {

/// How a service listens, and what the settings say about the way there.
struct Binding {
  enum class Access : std::uint8_t {
    kDirect,     // Proxies connect to the socket as it is bound here.
    kUnknown,    // The worker binds the port itself, or another port is advertised.
    kForwarded,  // An advertised address was set that may lead here although it is not the bound one.
  };
  IpAddress bound;
  Access access = Access::kDirect;

  /// Where proxies reach the service while the task advertises `host`. Empty: nowhere.
  [[nodiscard]] IpAddress address(const IpAddress& host) const;
};

class ServiceKey {
 public:
  static constexpr Duration kControllersAct = 1s;
  static constexpr Duration kDrainingFor = 500ms;
  static constexpr Duration kRemovalTimeout = 5s;
  static constexpr Duration kSidecarsWaitMax = 8s;
  static constexpr Duration kPollInterval = 100ms;
  static constexpr std::size_t kFlagCallsMax = 2;
  static constexpr std::size_t kCallsMax = Registration::kCallsMax + kFlagCallsMax;

  struct Options {
    std::string key;  // With the prefix.
    Duration ttl{};
    bool is_json = false;
    FixedString<64> backend{};  // Empty: the reader's default.
    Binding binding{};
    bool is_backup = false;
    bool is_alternative = false;
    route::Declaration routes{};
    bool speaks_http2 = false;
  };
  /// `calls` outlives this.
  ServiceKey(const Options& options, Calls& calls, Rng rng, Instant now);

  /// `host`: the address that the task advertises. The key has the one that Binding makes of it.
  void set_ready(Instant now, const IpAddress& host, std::uint16_t port, std::uint16_t weight, WarmUp warm_up = {});
  void set_host(Instant now, const IpAddress& host);
  void set_tags(Instant now, const Tags& tags);
  void set_unready(Instant now);
  /// An operator wants the task out of rotation, or no longer.
  void set_held_out(Instant now, bool is_held_out);
  enum class Depart : std::uint8_t { kForAWhile, kForGood, kAtOnce };  // kAtOnce: for good, and nobody waits.
  void depart(Instant now, Depart how);
  /// The program is about to exit: a key that is draining is deleted now.
  void leave(Instant now);

  /// After `calls` may have delivered something.
  void on_answers(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Readers of etcd have had time to send requests elsewhere.
  [[nodiscard]] bool is_out_of_rotation(Instant now) const;
  /// The key is deleted and, after `leave`, its flag lowered; or that is no longer waited for.
  [[nodiscard]] bool may_exit(Instant now) const;
  /// The key is meant to say "ready".
  [[nodiscard]] bool wants_requests() const { return state_ == State::kReady && !is_held_out_; }
  /// Returns true if the key is withdrawn only until its worker is healthy again, or has restarted.
  [[nodiscard]] bool is_failing() const { return state_ != State::kReady && !is_held_out_ && !is_stopping_; }
  [[nodiscard]] bool departs() const { return state_ == State::kDeparting && exits_at_ == kNever; }
  [[nodiscard]] std::uint16_t port() const { return value_.place.port; }
  /// Returns the key's lease, or the last one that it had, or 0.
  [[nodiscard]] std::int64_t last_lease() const {
    return registration_.lease_id() != 0 ? registration_.lease_id() : lease_;
  }
  /// Why it does not, for people; empty when nothing is known to be wrong.
  [[nodiscard]] std::string_view trouble() const;
  /// What etcd should have; empty: no key.
  [[nodiscard]] std::string_view value() const { return text_; }
  [[nodiscard]] const Registration& registration() const { return registration_; }

 private:
  enum class State : std::uint8_t { kUnready, kReady, kDeparting };

  void write(Instant now);
  void set_flag(Instant now);
  [[nodiscard]] bool has_timed_out(Instant now) const { return now - kRemovalTimeout >= withdrawn_at_; }

  const bool is_json_;
  const Binding binding_;
  Registration registration_;
  LeaseFlags flags_;
  State state_ = State::kUnready;
  bool is_held_out_ = false;
  bool is_stopping_ = false;
  bool is_leaving_ = false;  // It departs, and the floor is not to hold it.
  BackendValue value_;
  std::string text_;
  Instant draining_until_{};       // With kDeparting.
  Instant withdrawn_at_ = kNever;  // Since when the key is meant to be deleted or draining.
  Instant confirmed_at_{};         // Since when etcd has it so, as it has from the start; kNever: it has not.
  Instant poll_at_ = kNever;
  std::int64_t lease_ = 0;  // The last one that the key had.
  std::optional<Flag> flag_;
  Instant flagged_at_{};
  Instant served_at_{};        // When a sidecar last said that it still serves.
  Instant exits_at_ = kNever;  // Since when no flag is needed, because nobody waits for the drain any more.
};

}  // namespace shoal::etcd
