// Finds the cluster, and keeps looking for parts of it that this node does not know. It has three ways: the seeds in
// gossip.join, the members that the snapshot remembers, and strangers that ping this node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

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
                gossip::TroubleLog& troubles);

  /// Looks up the names that GossipAddress::find waits for: those of the seeds, or of etcd if gossip is off.
  void resolve_peers();
  /// Begins to join the seeds and the members of the snapshot. REQUIRES: the node has started.
  void start(std::vector<serf::SnapshotNode> remembered);
  /// Takes the place of `start` if gossip is off.
  void start_alone();
  void on_settings_changed();

  /// Plans the next attempts after a push/pull has ended.
  void on_join(const serf::JoinEvent& join);
  /// Logs how that push/pull has ended, and updates `joined`.
  void report_join(const serf::JoinEvent& join);
  void on_stranger(const serf::StrangerEvent& stranger);
  void on_member_replaced();
  void on_members_changed() { is_contact_stale_ = true; }
  /// Returns true once whenever on_contact is due. Counting the members is too costly to do after every event.
  [[nodiscard]] bool take_contact_request() { return std::exchange(is_contact_stale_, false); }
  void on_contact(const gossip::Contact& contact);

  /// Returns true if a join has succeeded, or there is nobody to join.
  [[nodiscard]] bool joined() const { return has_joined_; }
  /// Returns true if the gate is open and a peer is known. REQUIRES: the joiner has started.
  [[nodiscard]] bool has_contact() const { return seeds_->contact(); }
  [[nodiscard]] const gossip::JoinGate& gate() const { return gate_; }

 private:
  void start_seeds();
  void on_deadline();
  void carry_out(const serf::Seeds::Effects& effects);
  void resolve_seed(std::size_t index);
  void on_resolved(const reactor::Resolved& answer);
  void join_seed(std::size_t seed, std::span<const Endpoint> addresses, std::size_t preferred = SIZE_MAX);
  void join_address(const Endpoint& to);
  void rejoin_next();
  void arm() { timer_.at(earlier(seeds_->next_deadline(), gate_.next_deadline())); }

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  NodeRunner& runner_;
  GossipAddress& address_;
  gossip::TroubleLog& troubles_;
  gossip::JoinGate gate_;
  gossip::StrangerPacer strangers_;
  std::unique_ptr<serf::Seeds> seeds_;          // This is null until the start.
  std::vector<serf::SnapshotNode> remembered_;  // These members of the snapshot have not been tried yet.
  Endpoint rejoining_;                          // This member of the snapshot is being tried.
  bool has_joined_ = false;
  bool is_contact_stale_ = true;
  reactor::Resolver resolver_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
