// Sets the variables that the hold and the hand-over of packaging/haproxy.cfg read. All are deadlines, so HAProxy
// goes on by itself when the sidecar dies.
//
//   proc.shoal_hold_until    Requests wait until then. Servers are restored one by one, and a hash, a cookie or a stick
//                            table has to find all of them.
//   proc.shoal_serve_until   A lease: if the process is told to stop, it uses its own servers until then, and the next
//                            process after that. RetiredProcess goes on with it.
//   proc.shoal_await_HEX     Until then requests may wait longer for the backend with this name (long_holds.h).
//
// A HAProxy whose configuration does not set the first one is told nothing.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"

namespace shoal::sidecar {

class ProcessVariables {
 public:
  /// What a planning pass has found.
  struct Pass {
    bool adds = false;      // It brings servers in.
    bool restores = false;  // Some of them were the previous process's.
    bool waits = false;     // Others have to wait for a later pass.
  };

  /// HAProxy 3.4 loses 32 bytes at each `set var`. After a day of short leases, which is 3 MB, it gets long ones.
  static constexpr std::uint32_t kShortLeasesMax = 86400;

  explicit ProcessVariables(haproxy::RuntimeSession& session) : session_(session) {}

  void on_up(bool is_replaced);
  /// Asks whether the process has the variables. REQUIRES: the batch has room.
  void query();
  void on_answer(bool has_variables) { stage_ = has_variables ? Stage::kNew : Stage::kUnused; }

  /// Before the pass's commands join the batch.
  void on_pass(const Pass& pass);
  void renew_lease(Instant now);
  /// Returns false if the batch is full.
  bool extend_hold(const haproxy::BackendName& backend) { return set(haproxy::Assignment::kAwaitTask, backend); }
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] bool exist() const { return stage_ != Stage::kUnused; }
  /// The process has the variables and all its servers.
  [[nodiscard]] bool may_lease() const { return stage_ == Stage::kFilled; }

 private:
  enum class Stage : std::uint8_t { kUnused, kNew, kHeld, kFilled };

  bool set(haproxy::Assignment assignment, const haproxy::BackendName& backend = {});

  haproxy::RuntimeSession& session_;
  Stage stage_ = Stage::kUnused;
  bool has_predecessor_ = false;
  bool is_unlocked_ = false;    // This connection may use `set var`.
  std::uint32_t renewals_ = 0;  // In the present process.
  Instant renew_at_{};
};

}  // namespace shoal::sidecar
