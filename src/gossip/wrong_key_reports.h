// The holder of a token first tries its token's gossip key, and fetches the current one only if that fails. Both sides
// have then seen a message that they could not decrypt. WrongKeyReports delays the report of such a message, and drops
// it if a fetch follows.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "base/time.h"
#include "serf/outbox.h"

namespace shoal::gossip {

class WrongKeyReports {
 public:
  void hold(Instant now, const serf::ForeignEvent& event) {
    const auto is_same_host = [&event](const Held& held) { return held.event.from.addr == event.from.addr; };
    if (held_.size() < kHeldMax && std::none_of(held_.begin(), held_.end(), is_same_host)) {
      held_.push_back({event, now + kFetchTime});
    }
  }
  /// This process has got the keys from that host, or has given them to it.
  void on_fetched(const IpAddress& host) {
    std::erase_if(held_, [&host](const Held& held) { return held.event.from.addr == host; });
  }

  [[nodiscard]] Instant next_deadline() const { return held_.empty() ? kNever : held_.front().until; }
  [[nodiscard]] std::optional<serf::ForeignEvent> take_due(Instant now) {
    if (now < next_deadline()) return std::nullopt;
    const serf::ForeignEvent event = held_.front().event;
    held_.erase(held_.begin());
    return event;
  }

 private:
  // A proxy that has just started defers a fetch for 2 s.
  static constexpr Duration kFetchTime = 3s;
  static constexpr std::size_t kHeldMax = 64;

  struct Held {
    serf::ForeignEvent event;
    Instant until;
  };
  std::vector<Held> held_;  // The oldest comes first.
};

}  // namespace shoal::gossip
