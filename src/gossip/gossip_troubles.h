// What gossip has complained of lately, for `shoal doctor`. The log says each once or rarely; this is what holds now.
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
  static constexpr Duration kRecent = 2min;  // Longer than a trouble that goes on is silent.
  static constexpr std::size_t kMost = 32;

  /// What is noted of a seed begins so.
  static constexpr const char* kSeed = "seed ";
  static constexpr const char* kAlone = "this node is isolated until it reaches a seed, or another member joins it";

  /// What shows that a trouble is over.
  struct Cure {
    IpAddress allowed{};   // gossip.allow has this address.
    IpAddress joined{};    // A member joins from this host.
    Endpoint renamed{};    // One joins here, and has another name than the next.
    std::string member{};  // This one is gone.
  };

  /// `what` tells one trouble from another: the same again takes the place of the last.
  void note(Instant now, std::string_view what, const admin::Finding& finding, const Cure& cure);
  void note(Instant now, std::string_view what, const admin::Finding& finding) { note(now, what, finding, {}); }
  void forget_seed(std::string_view seed);
  void on_member_joined(std::string_view name, const Endpoint& at);
  void on_member_gone(std::string_view name);
  /// An empty list allows all.
  void on_allowed(const std::vector<Cidr>& ranges);
  /// This node is not alone any more, or has other seeds.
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
