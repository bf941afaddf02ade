// ClusterJoiner joins the gossip cluster, and keeps looking for members that this node does not know, as after a
// network partition. It contacts the seeds (the addresses in gossip.join), the members saved in the snapshot file by an
// earlier run, and unknown nodes that ping this node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "app/gossip/admission_driver.h"
#include "app/gossip/gossip_address.h"
#include "app/gossip/node_runner.h"
#include "base/log.h"
#include "config/config.h"
#include "gossip/contact.h"
#include "gossip/join_gate.h"
#include "gossip/stranger_pacer.h"
#include "gossip/trouble_log.h"
#include "reactor/dns/resolver.h"
#include "reactor/loop.h"
#include "serf/seeds.h"
#include "serf/snapshot.h"

namespace shoal::app {

class ClusterJoiner {
 public:
  ClusterJoiner(reactor::Loop& loop, const config::Config& config, Log& log, NodeRunner& runner, GossipAddress& address,
                AdmissionDriver& admission, gossip::TroubleLog& troubles);

  /// Resolves the host names of the seeds, or of etcd if gossip is off. GossipAddress chooses the address that this
  /// node advertises from the network routes to those hosts.
  void resolve_peers();
  /// Begins to join the seeds and the members of the snapshot. REQUIRES: the node has started.
  void start(std::vector<serf::SnapshotNode> remembered);
  /// Call this instead of `start` if gossip is off.
  void start_alone();
  void on_settings_changed();
  /// Tries once to join whoever has this address, as if it were a seed's.
  void join_address(const Endpoint& to);
  /// Tries once to join the member with this name. Another node that has its address now is not joined.
  void seek(std::string_view name, const Endpoint& at);
  /// Returns true until the seeds, the members of the snapshot and those given to `seek` have each had a first attempt.
  [[nodiscard]] bool is_searching() const {
    return gate_.has_untried_seed() || rejoining_.port != 0 || !sought_.empty();
  }

  /// Schedules further join attempts after an attempt has ended.
  void on_join(const serf::JoinEvent& join);
  /// Logs the result of a join attempt, and updates joined().
  void report_join(const serf::JoinEvent& join);
  void on_stranger(const serf::StrangerEvent& stranger);
  void on_member_replaced();
  void on_members_changed() { is_contact_stale_ = true; }
  /// Returns true, and clears the request, if the caller must recount the known members and pass the result to
  /// on_contact. Counting after every event would be too expensive.
  [[nodiscard]] bool take_contact_request() { return std::exchange(is_contact_stale_, false); }
  void on_contact(const gossip::Contact& contact);

  /// Returns true if a join has succeeded, or there is nobody to join.
  [[nodiscard]] bool joined() const { return has_joined_; }
  /// Returns true if this node has found its cluster. A task (which runs the user's server) must know a sidecar (which
  /// runs beside HAProxy). A sidecar must know another member, and gate() must have ruled out that the real cluster is
  /// rejecting it, for example over a wrong key.
  /// REQUIRES: `start` or `start_alone` has been called.
  [[nodiscard]] bool has_contact() const { return seeds_->contact(); }
  [[nodiscard]] const gossip::JoinGate& gate() const { return gate_; }

 private:
  void start_seeds();
  void on_deadline();
  void carry_out(const serf::Seeds::Effects& effects);
  void resolve_seed(std::size_t index);
  void on_resolved(const reactor::Resolved& answer);
  void join_seed(std::size_t seed, std::span<const Endpoint> addresses, std::size_t preferred = SIZE_MAX);
  [[nodiscard]] bool may_rejoin(const Endpoint& at) const;
  void rejoin_next();
  void arm() { timer_.at(earlier(seeds_->next_deadline(), gate_.next_deadline())); }

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  NodeRunner& runner_;
  GossipAddress& address_;
  AdmissionDriver& admission_;
  gossip::TroubleLog& troubles_;
  gossip::JoinGate gate_;
  gossip::StrangerPacer strangers_;
  std::unique_ptr<serf::Seeds> seeds_;          // This is null until `start` or `start_alone` is called.
  std::vector<serf::SnapshotNode> remembered_;  // These members of the snapshot have not been tried yet.
  Endpoint rejoining_;                          // Holds the address of the snapshot member being tried, if any.
  std::vector<Endpoint> sought_;                // The attempts of `seek` at these addresses have not ended yet.
  bool has_joined_ = false;
  bool is_contact_stale_ = true;
  reactor::Resolver resolver_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
