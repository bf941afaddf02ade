// GossipTroubles keeps the list of current gossip problems for `shoal doctor`. The log reports each problem only once
// or rarely, so it does not show which problems persist.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::gossip {

class GossipTroubles {
 public:
  // A problem that persists is noted again within this time, so a longer silence means that it has ended. This is twice
  // the longest interval (60 s) between attempts to join the addresses in gossip.join.
  static constexpr Duration kRecent = 2min;
  static constexpr std::size_t kMost = 32;

  static constexpr const char* kAlone = "this node is isolated until it reaches a seed, or another member joins it";

  /// Cure lists the events that resolve a problem. Any one of them is enough.
  struct Cure {
    IpAddress allowed{};  // gossip.allow is changed to admit this address.
    IpAddress joined{};   // A member joins from this address.
    // A member joins from this endpoint with a name other than `member`, which ends a name conflict.
    Endpoint renamed{};
    std::string member{};  // The member with this name goes away.
    std::string seed{};    // This seed (an address in gossip.join) resolves, or the node no longer needs it.
  };

  /// Records a problem. `what` identifies the problem, and an earlier entry with the same `what` is replaced.
  void note(Instant now, std::string_view what, const admin::Finding& finding, const Cure& cure);
  void note(Instant now, std::string_view what, const admin::Finding& finding) { note(now, what, finding, {}); }
  void forget_seed(std::string_view seed);
  void on_member_joined(std::string_view name, const Endpoint& at);
  void on_member_gone(std::string_view name);
  /// Forgets the problems that a new value of gossip.allow resolves. An empty list allows all addresses.
  void on_allowed(const std::vector<Cidr>& ranges);
  /// Forgets all problems with seeds. Call this when the node has found another member or its seeds have changed.
  void forget_seeds();
  void tell(Instant now, std::vector<admin::Finding>& out) const;

 private:
  struct Trouble {
    std::string what;
    Instant at{};
    admin::Finding finding;
    Cure cure;
  };
  std::vector<Trouble> troubles_;
};

}  // namespace shoal::gossip
