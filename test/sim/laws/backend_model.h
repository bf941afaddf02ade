// BackendModel simulates an HAProxy backend with up to three servers. It calls `decide`, the sidecar's function that
// chooses each server's state and weight, and applies the result as HAProxy would.
#pragma once

#include <array>
#include <cstdint>

#include "base/containers.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar::decide_laws_test {

using Servers = InlineVector<Candidate, 3>;
using Decisions = std::array<Decision, 3>;

/// Layout says how the servers got into HAProxy: through `add server` (in order or in reverse order), through the slots
/// of a `server-template`, or through haproxy.cfg.
enum class Layout : std::uint8_t { kAdded, kAddedInReverse, kSlots, kFile };

class BackendModel {
 public:
  /// Calls `decide` once, without applying the result. `plan` is scratch space that must outlive this object.
  BackendModel(const BackendPolicy& policy, Layout layout, const Servers& servers, share::WeightPlan& plan);

  /// Repeatedly applies the decisions and calls `decide` again, until no server changes state. Returns false if this
  /// does not converge.
  [[nodiscard]] bool settle();

  [[nodiscard]] const Servers& servers() const { return servers_; }
  [[nodiscard]] const Decisions& decisions() const { return decisions_; }
  /// Returns true if HAProxy sends new clients to this server.
  [[nodiscard]] bool gets_requests(std::size_t i) const;
  /// Returns true if the latest decision lets clients with a sticky cookie reach this server.
  [[nodiscard]] bool gets_bound_clients(std::size_t i) const;

 private:
  [[nodiscard]] bool is_backup(std::size_t i) const { return i + policy_.backups.count >= servers_.size(); }
  [[nodiscard]] bool is_in_rotation(std::size_t i) const;
  void decide_again();
  bool follow(std::size_t i);

  BackendPolicy policy_;
  Layout layout_;
  Servers servers_;
  share::WeightPlan& plan_;
  std::array<Listing, 3> listings_;
  Decisions decisions_;
};

}  // namespace shoal::sidecar::decide_laws_test
