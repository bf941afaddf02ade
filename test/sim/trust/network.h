// Network carries serf's direct queries and their responses on virtual time. It loses, delays and duplicates datagrams,
// but not streams. Unlike serf, it does not filter out repeated queries, because a member can give a copy a new id.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/rng.h"
#include "sim/timeline.h"

namespace shoal::test::tokens {

struct Packet {
  Endpoint to;
  std::uint32_t id = 0;  // A response has the id of its query.
  std::string source{};
  std::string payload{};
  bool by_stream = false;
  std::string query{};  // This is empty in a response.
  Endpoint reply_to{};
  bool from_observer = false;
  // True if the rogue has made or changed the message. A plain copy is not forged. Only the checks may read this.
  bool is_forged = false;
};

class Network {
 public:
  using Listener = std::function<void(const Packet&)>;
  /// Each chance is given per million datagrams.
  struct Faults {
    std::uint32_t lost_ppm = 0;
    std::uint32_t repeated_ppm = 0;
    std::uint32_t late_ppm = 0;
  };
  struct Record {
    Packet packet;
    Instant sent_at;
    bool was_lost = false;
  };

  explicit Network(Rng rng) : rng_(rng) {}

  [[nodiscard]] Instant now() const { return timeline.now(); }
  void bind(const Endpoint& address, Listener listener) { listeners_[key_of(address)] = std::move(listener); }
  void unbind(const Endpoint& address) { listeners_.erase(key_of(address)); }
  [[nodiscard]] bool is_bound(const Endpoint& address) const { return listeners_.contains(key_of(address)); }
  void send(const Packet& packet);
  /// Returns all packets that are not forged. The oldest comes first.
  [[nodiscard]] const std::vector<Record>& records() const { return records_; }
  /// Prints a line if the environment variable SHOAL_SIM_TRACE is set.
  void trace(const std::string& line) const;

  Timeline timeline;
  Faults faults;
  Listener tap;  // If this is set, it sees each packet that is not forged, as soon as the packet is sent.

 private:
  [[nodiscard]] static std::string key_of(const Endpoint& address);
  void deliver(const Packet& packet);

  Rng rng_;
  std::map<std::string, Listener> listeners_;
  std::vector<Record> records_;
};

[[nodiscard]] inline std::string text_of(Bytes bytes) { return std::string(as_text(bytes)); }
[[nodiscard]] inline std::string text_of(const Endpoint& address) { return std::string(to_text(address).view()); }

}  // namespace shoal::test::tokens
