// Decides from which addresses a node accepts gossip, and assesses whether outsiders can join that way.
//
// A key keeps outsiders out by itself. Without one, a node admits private addresses, its host's addresses and its seeds
// (the addresses in gossip.join). gossip.allow replaces that list.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/findings.h"
#include "config/config.h"

namespace shoal::gossip {

/// Admission::exposure puts this value in `Finding::about`, as the setting that the finding concerns.
inline constexpr std::string_view kAboutExposure = "gossip.key";

class Admission {
 public:
  /// Returns true if a live member has this address.
  using HasMember = std::function<bool(const IpAddress&)>;

  explicit Admission(const config::Config& config) : config_(config) {}

  /// Records this host's addresses, and the one that the node advertises.
  void on_host(std::vector<IpAddress> addresses, const IpAddress& advertised);
  /// Records the present addresses of an entry of gossip.join, and returns true if ranges() may have changed. An
  /// address that is no longer a seed's stays admitted while a member has it, because that member may still be serving.
  [[nodiscard]] bool on_seed(std::string_view seed, std::span<const Endpoint> addresses, const HasMember& has_member);
  /// Records the address of a live sidecar that a task has learnt of, and returns true if ranges() may have changed.
  [[nodiscard]] bool on_sidecar(const IpAddress& address) {
    return std::exchange(has_local_sidecar_, address.is_loopback()) != address.is_loopback();
  }

  /// Returns the ranges in which members may have their addresses. An empty list admits every address.
  [[nodiscard]] std::vector<Cidr> ranges() const;
  /// Returns true if the node is meant for this host alone, although no list says so.
  [[nodiscard]] bool is_for_this_host() const;
  /// Returns true if a packet from this address, which is outside ranges(), must be dropped unread. A sender with the
  /// key, or in a private network that gossip.allow omits, is told why it is refused instead.
  [[nodiscard]] bool ignores(const IpAddress& outsider) const;
  /// Returns the setting that admits this address in addition to ranges().
  [[nodiscard]] std::string line_that_admits(const IpAddress& outsider) const;
  /// Returns a finding if gossip has no key and other hosts can join. It is an error if a public address can.
  [[nodiscard]] std::optional<admin::Finding> exposure() const;

 private:
  struct SeedAddress {
    std::string seed;
    IpAddress address;
  };

  const config::Config& config_;
  std::vector<IpAddress> host_;
  IpAddress advertised_;
  bool has_remote_seed_ = false;    // True once a seed has had an address outside loopback.
  bool has_local_sidecar_ = false;  // True if the sidecar that was last heard of advertises loopback.
  std::vector<SeedAddress> seeds_;  // Only public addresses are kept, because the others need no admission.
};

}  // namespace shoal::gossip
