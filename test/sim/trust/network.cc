#include "sim/trust/network.h"

#include <cstdio>
#include <cstdlib>

namespace shoal::test::tokens {
namespace {

constexpr Duration kLatencyMax = 2ms;
constexpr Duration kLateMax = 8s;

bool is_traced() {
  static const bool is_set = std::getenv("SHOAL_SIM_TRACE") != nullptr;
  return is_set;
}

std::string describe(const Packet& packet) {
  return (packet.query.empty() ? "response" : packet.query) + " " + std::to_string(packet.id) + " of " +
         std::to_string(packet.payload.size()) + " bytes from " + packet.source + " to " + text_of(packet.to) +
         (packet.by_stream ? " by TCP" : "") + (packet.is_forged ? ", forged" : "");
}

}  // namespace

std::string Network::key_of(const Endpoint& address) {
  return text_of(address.addr.raw()) + std::to_string(address.port);
}

void Network::trace(const std::string& line) const {
  if (is_traced()) std::printf("%7lld ms  %s\n", static_cast<long long>(to_ms(now() - Instant{})), line.c_str());
}

void Network::send(const Packet& packet) {
  const bool is_lost = !packet.by_stream && rng_.chance_ppm(faults.lost_ppm);
  const bool is_repeated = !packet.by_stream && rng_.chance_ppm(faults.repeated_ppm);
  if (is_lost && is_traced()) trace("lost: " + describe(packet));
  for (int copies = is_lost ? 0 : is_repeated ? 2 : 1; copies > 0; --copies) {
    const bool is_late = !packet.by_stream && rng_.chance_ppm(faults.late_ppm);
    timeline.after(100us + rng_.below(is_late ? kLateMax : kLatencyMax), [this, packet] { deliver(packet); });
  }
  if (packet.is_forged) return;
  records_.push_back({packet, now(), is_lost});
  if (tap != nullptr) tap(packet);
}

void Network::deliver(const Packet& packet) {
  const auto bound = listeners_.find(key_of(packet.to));
  if (is_traced()) trace(describe(packet) + (bound == listeners_.end() ? ", where nobody listens" : ""));
  if (bound == listeners_.end()) return;
  const Listener listener = bound->second;  // The listener may unbind itself.
  listener(packet);
}

}  // namespace shoal::test::tokens
