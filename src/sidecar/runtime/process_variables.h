// ProcessVariables sets the HAProxy variables that packaging/haproxy.cfg uses to make reloads seamless. Each variable
// is a deadline, so HAProxy recovers by itself if the sidecar dies.
//
//   proc.shoal_hold_until    Requests wait until this time, while servers are being restored one by one. Hashes,
//                            cookies and stick tables need all servers to be present.
//   proc.shoal_serve_until   This is the "lease". A process that a reload has replaced uses its own servers until this
//                            time, and afterwards forwards requests to the new process. After the reload,
//                            RetiredProcess renews the lease.
//   proc.shoal_await_HEX     Until this time, requests may wait longer than usual for the backend whose hex-encoded
//                            name is HEX (long_holds.h).
//
// No variable is set unless HAProxy's configuration defines proc.shoal_hold_until.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"

namespace shoal::sidecar {

class ProcessVariables {
 public:
  /// Summarizes one pass in which the sidecar has planned commands for HAProxy's servers.
  struct Pass {
    bool adds = false;      // True if the pass brings servers into rotation.
    bool restores = false;  // True if the pass restores servers that the previous process had.
    bool waits = false;     // True if some servers have to wait for a later pass.
  };

  /// HAProxy 3.4 leaks 32 bytes per `set var`, and the lease is normally renewed every second. With 3.4 or later, we
  /// slow the leak after this many renewals (one day, or 3 MB) by switching to leases that last an hour.
  static constexpr std::uint32_t kShortLeasesMax = 86400;

  explicit ProcessVariables(haproxy::RuntimeSession& session) : session_(session) {}

  void on_up(bool is_replaced);
  /// Queries whether the process defines the variables. REQUIRES: the session's batch of commands has room.
  void query();
  void on_answer(bool has_variables) { stage_ = has_variables ? Stage::kNew : Stage::kUnused; }

  /// Call this before the pass's own commands are added to the batch.
  void on_pass(const Pass& pass);
  void renew_lease(Instant now);
  /// Returns false if the batch is full.
  bool extend_hold(const haproxy::BackendName& backend) { return set(haproxy::Assignment::kAwaitTask, backend); }
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] bool exist() const { return stage_ != Stage::kUnused; }
  /// Returns true if the process defines the variables, and all its servers have been restored.
  [[nodiscard]] bool may_lease() const { return stage_ == Stage::kFilled; }

 private:
  enum class Stage : std::uint8_t { kUnused, kNew, kHeld, kFilled };

  bool set(haproxy::Assignment assignment, const haproxy::BackendName& backend = {});

  haproxy::RuntimeSession& session_;
  Stage stage_ = Stage::kUnused;
  bool has_predecessor_ = false;
  bool is_unlocked_ = false;    // True if `set var` has been enabled on this connection.
  std::uint32_t renewals_ = 0;  // Counts the lease renewals in the current process.
  Instant renew_at_{};
};

}  // namespace shoal::sidecar
