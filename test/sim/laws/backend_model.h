// A backend of up to three servers, and a HAProxy that follows what `decide` makes of them.
#pragma once

#include <array>
#include <cstdint>

#include "base/containers.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar::decide_laws_test {

using Servers = InlineVector<Candidate, 3>;
using Decisions = std::array<Decision, 3>;

/// How HAProxy has come by the servers.
enum class Layout : std::uint8_t { kAdded, kAddedInReverse, kSlots, kFile };

class BackendModel {
 public:
  /// Makes the first decision. `plan` is scratch space, and outlives this.
  BackendModel(const BackendPolicy& policy, Layout layout, const Servers& servers, share::WeightPlan& plan);

  /// Lets HAProxy follow the decisions until they open and close nothing more. Returns false if that does not end.
  [[nodiscard]] bool settle();

  [[nodiscard]] const Servers& servers() const { return servers_; }
  [[nodiscard]] const Decisions& decisions() const { return decisions_; }
  /// Returns true if HAProxy sends new clients to this server.
  [[nodiscard]] bool gets_requests(std::size_t i) const;
  /// Returns true if the last decision lets a cookie lead to this server.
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
