// AdmissionDriver tells gossip/admission.h of this host's addresses and of the seeds, and gives the resulting ranges to
// the node. It logs who can join without a key, at the start and whenever that changes.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "app/gossip/node_runner.h"
#include "base/log.h"
#include "config/config.h"
#include "gossip/admission.h"

namespace shoal::app {

class AdmissionDriver {
 public:
  AdmissionDriver(const config::Config& config, Log& log, NodeRunner& runner)
      : config_(config), log_(log), runner_(runner), admission_(config) {}

  /// Until this call the node admits everybody, which suits a command that only observes the cluster.
  /// REQUIRES: the node has started.
  void start(const IpAddress& advertised);
  /// Call this when the settings or the advertised address have changed.
  void update(const IpAddress& advertised);
  void on_seed(std::string_view seed, std::span<const Endpoint> addresses);
  void on_member_alive(const serf::Member& member);

  [[nodiscard]] const gossip::Admission& admission() const { return admission_; }

 private:
  void apply();

  const config::Config& config_;
  Log& log_;
  NodeRunner& runner_;
  gossip::Admission admission_;
  bool is_started_ = false;
  std::string logged_;  // This is what the last finding has seen, or empty if there was none.
};

}  // namespace shoal::app
