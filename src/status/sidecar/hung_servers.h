// HungServers finds the servers that accept requests and answer none. It does no I/O.
//
// Their clients give up long before HAProxy does, so no counter of failures shows the outage. In HAProxy's counters, a
// server that only has long polls looks the same. So the counters merely raise a suspicion, and a probe decides: a
// server counts as hung only if it also leaves a request of shoal's own unanswered.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"
#include "sidecar/core.h"

namespace shoal::status {

class HungServers {
 public:
  // Any reaction to this request clears the server. One that expects TLS, HTTP/2 or the PROXY protocol closes the
  // connection, which is a reaction too.
  static constexpr std::string_view kProbeRequest =
      "GET / HTTP/1.1\r\nHost: localhost\r\nUser-Agent: shoal\r\nConnection: close\r\n\r\n";
  static constexpr Duration kProbeTimeout = 10s;
  enum class Outcome : std::uint8_t { kReacted, kIgnored, kNotConnected };

  /// Updates the list of suspects. Allocates nothing while there are none.
  void observe(Instant now, const sidecar::Core& core);
  /// Returns the address that is most overdue for a probe. The caller must report the outcome.
  [[nodiscard]] std::optional<Endpoint> take_probe(Instant now);
  void on_probed(Instant now, const Endpoint& place, Outcome outcome);

  [[nodiscard]] bool has_suspects() const { return !suspects_.empty(); }
  [[nodiscard]] bool is_hung(const sidecar::ServerView& server) const;
  [[nodiscard]] bool is_hung_at(const Endpoint& place) const;
  [[nodiscard]] std::size_t count() const;

 private:
  struct Suspect {
    Endpoint place;
    Instant due_at{};      // This is kNever while a probe runs.
    Instant asked_at{};    // A client's request last arrived at this time.
    Instant reacted_at{};  // The server last reacted to a probe at this time.
    bool is_hung = false;
    bool is_seen = false;
  };

  std::vector<Suspect> suspects_;
};

}  // namespace shoal::status
