#include "haproxy/server_id.h"

#include "base/hash.h"

namespace shoal::haproxy {
namespace {

// To place a server on the consistent-hash ring, HAProxy multiplies its ID by 4,096 in 32-bit arithmetic, so only the
// low 20 bits matter.
constexpr std::uint32_t kRingPositions = 1U << 20U;
constexpr std::uint32_t kIdMax = 0x7fffffff;

}  // namespace

std::uint32_t ring_position(std::uint32_t id) { return id % kRingPositions; }

ServerId::ServerId(const Endpoint& endpoint)
    : endpoint_hash_(static_cast<std::uint32_t>(hash64(as_bytes(to_text(endpoint).view())))),
      value_(endpoint_hash_ % (kRingPositions - 1) + 1) {}

bool ServerId::had_predecessor() const { return value_ >= kRingPositions; }

bool ServerId::is_for(const Endpoint& endpoint) const {
  return value_ != 0 && ServerId(endpoint).endpoint_hash_ == endpoint_hash_;
}

void ServerId::set_endpoint(const Endpoint& endpoint) {
  if (!is_for(endpoint)) *this = ServerId(endpoint);
}

void ServerId::follow(std::uint32_t predecessor) {
  value_ = predecessor <= kIdMax - kRingPositions ? predecessor + kRingPositions : ring_position(predecessor);
}

void ServerId::on_taken(bool by_same_endpoint) {
  const bool keeps_position = by_same_endpoint && value_ <= kIdMax - kRingPositions;
  value_ = keeps_position ? value_ + kRingPositions : ring_position(value_) % (kRingPositions - 1) + 1;
}

}  // namespace shoal::haproxy
