// ServiceKey maintains the etcd key that registers one service (listening port) of a task in a backend. A task is the
// parent process of the user's server, the worker. Sidecars, which run beside HAProxy, read the key. The key's content
// depends on the service's state and on the setting etcd.value:
//
//   the service is           etcd.value = "address"   etcd.value = "json"
//   ready                    IP:PORT                  address, backend, weight and tags
//   unready (unhealthy, or   deleted                  deleted
//     about to be replaced)
//   drained by an operator   deleted                  state "draining"
//   departing temporarily    deleted                  state "draining", or deleted if it was unready
//   departing for good       deleted                  state "draining" for kDrainingFor, then deleted
//
// The task also raises a flag (a lease without keys, see lease_flags.h) that tells sidecars the reason. A sidecar may
// keep an unready server in rotation if too few others remain (haproxy.removal_floor). In the last three states it must
// take the server out. The exception is an unready service that departs temporarily, whose server may be kept for the
// next worker.
//
// Third-party controllers that read etcd send no confirmation. Such a controller takes 0.1 to 0.6 s to see a change,
// write and check haproxy.cfg, and reload. Requests can arrive during that time, and one more can follow on each
// connection of the old HAProxy process. So the service counts as out of rotation in either of these cases:
//   - The key has been deleted or draining for kControllersAct, and during that time no sidecar has reported that it
//     still has the server in rotation.
//   - etcd has not confirmed the change within kRemovalTimeout.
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

/// Binding describes the address that a service listens on, and how proxies reach it.
struct Binding {
  enum class Access : std::uint8_t {
    kDirect,     // Proxies connect directly to the socket that the task has bound.
    kUnknown,    // The worker binds the port itself, or a different port is advertised.
    kForwarded,  // The configured advertised address may be forwarded to the bound address, as with NAT.
  };
  IpAddress bound;
  Access access = Access::kDirect;

  /// Returns the address at which proxies reach the service if the task advertises `host`, or an empty address if they
  /// cannot reach it.
  [[nodiscard]] IpAddress address(const IpAddress& host) const;
};

class ServiceKey {
 public:
  /// With a controller that reloads HAProxy, a server's last response came at most 559 ms after its key was deleted,
  /// measured on a busy machine.
  static constexpr Duration kControllersAct = 1s;
  /// A stopping task's key says "draining" for this long before it is deleted. A reader that saw only the deletion
  /// could not tell a deliberate stop from an expired lease.
  static constexpr Duration kDrainingFor = 500ms;
  /// This outlasts a change of etcd's leader (measured at under 4 s), but lets a task stop while etcd is down.
  static constexpr Duration kRemovalTimeout = 5s;
  /// This limits how long a sidecar that still has the server in rotation can delay the drain. It must allow for a slow
  /// reload: with 10,000 servers, checking haproxy.cfg and reloading took about 3 s on a busy machine.
  static constexpr Duration kSidecarsWaitMax = 8s;
  /// The waits above are checked this often, so each can last this much longer.
  static constexpr Duration kPollInterval = 100ms;
  static constexpr std::size_t kFlagCallsMax = 2;
  static constexpr std::size_t kCallsMax = Registration::kCallsMax + kFlagCallsMax;

  struct Options {
    std::string key;  // This is the full key, including etcd.prefix.
    Duration ttl{};
    bool is_json = false;
    FixedString<64> backend{};  // If this is empty, each sidecar uses its default backend.
    Binding binding{};
    bool is_backup = false;
    bool is_alternative = false;
    route::Declaration routes{};
    bool speaks_http2 = false;
    bool speaks_tls = false;
  };
  /// `calls` must outlive this object.
  ServiceKey(const Options& options, Calls& calls, Rng rng, Instant now);

  /// `host` is the address that the task advertises. The key gets `Binding::address(host)`.
  void set_ready(Instant now, const IpAddress& host, std::uint16_t port, std::uint16_t weight, WarmUp warm_up = {});
  void set_host(Instant now, const IpAddress& host);
  void set_tags(Instant now, const Tags& tags);
  void set_routes(Instant now, const route::Declaration& routes, bool is_on_trial);
  void set_unready(Instant now);
  /// Sets whether an operator has taken the task out of rotation.
  void set_held_out(Instant now, bool is_held_out);
  // kForAWhile is a temporary departure. kAtOnce is like kForGood, but does not wait for a drain.
  enum class Depart : std::uint8_t { kForAWhile, kForGood, kAtOnce };
  void depart(Instant now, Depart how);
  /// Deletes a draining key immediately. Call this when the program is about to exit.
  void leave(Instant now);

  /// Call this whenever `calls` may have delivered a response.
  void on_answers(Instant now);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Returns true once sidecars and other controllers have had time to send requests elsewhere.
  [[nodiscard]] bool is_out_of_rotation(Instant now) const;
  /// Returns true once the key is deleted and, if `leave` was called, its flag is removed. Both waits have a timeout.
  [[nodiscard]] bool may_exit(Instant now) const;
  /// Returns true if the key should advertise the service as ready.
  [[nodiscard]] bool wants_requests() const { return state_ == State::kReady && !is_held_out_; }
  /// Returns true if the key is deleted or draining only until the worker has recovered or restarted.
  [[nodiscard]] bool is_failing() const { return state_ != State::kReady && !is_held_out_ && !is_stopping_; }
  [[nodiscard]] bool departs() const { return state_ == State::kDeparting && exits_at_ == kNever; }
  [[nodiscard]] std::uint16_t port() const { return value_.place.port; }
  /// Returns the key's current or most recent lease, or 0 if it never had a lease.
  [[nodiscard]] std::int64_t last_lease() const {
    return registration_.lease_id() != 0 ? registration_.lease_id() : lease_;
  }
  /// Returns a human-readable description of what is wrong with the key, or an empty string if no problem is known.
  [[nodiscard]] std::string_view trouble() const;
  /// Returns the value that etcd should have, or an empty string if the key should not exist.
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
  // True if the service is departing and its server must leave rotation regardless of haproxy.removal_floor.
  bool is_leaving_ = false;
  BackendValue value_;
  std::string text_;
  Instant draining_until_{};       // In state kDeparting, the key is "draining" until this time.
  Instant withdrawn_at_ = kNever;  // This is when we decided to delete or drain the key.
  // This is when etcd confirmed that the key is deleted or draining, or kNever if it has not. A key that was never
  // written counts as confirmed.
  Instant confirmed_at_{};
  Instant poll_at_ = kNever;
  std::int64_t lease_ = 0;  // This is the key's most recent lease.
  std::optional<Flag> flag_;
  Instant flagged_at_{};
  Instant served_at_{};        // This is when a sidecar last reported that the server is still in rotation.
  Instant exits_at_ = kNever;  // This is when the task stopped waiting for the drain. No flag is needed afterwards.
};

}  // namespace shoal::etcd
