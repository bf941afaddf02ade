#include "sidecar/tasks/tenures.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// A restored tenure lasts at least this long, so that its waiters have time to reach the new sidecar.
constexpr Duration kRestoredTenureLasts = 1min;

}  // namespace

std::vector<Tenure>* Tenures::at(std::uint64_t endpoint) {
  const auto known = ports_.find(endpoint);
  return known == ports_.end() ? nullptr : &known->second.tenures;
}

void Tenures::add(std::uint64_t endpoint, Tenure tenure) {
  if (size_ == capacity_ || quota_.is_used_up(tenure.token)) return;
  std::vector<Tenure>& tenures = ports_[endpoint].tenures;
  const auto is_same = [&](const Tenure& one) { return one.token == tenure.token && one.backend == tenure.backend; };
  if (std::any_of(tenures.begin(), tenures.end(), is_same)) return;
  ++size_;
  quota_.add(tenure.token);
  const auto is_younger = [&](const Tenure& one) { return tenure.seniority < one.seniority; };
  const auto place = std::find_if(tenures.begin(), tenures.end(), is_younger);
  tenures.insert(place, std::move(tenure));
}

void Tenures::settle(Instant now, std::uint64_t endpoint, const std::function<bool(const Tenure&)>& is_over) {
  const auto known = ports_.find(endpoint);
  if (known == ports_.end()) return;
  Port& port = known->second;
  schedule_.erase({std::exchange(port.due_at, kNever), endpoint});
  size_ -= std::erase_if(port.tenures, [&](const Tenure& tenure) {
    if (!is_over(tenure)) return false;
    quota_.remove(tenure.token);
    return true;
  });
  if (port.tenures.empty()) return void(ports_.erase(known));
  for (const Tenure& tenure : port.tenures) {
    if (tenure.ended_at == kNever) continue;
    for (const Instant change : {tenure.ended_at + kAttachedWaits, tenure.ended_at + kTenureLasts}) {
      if (change > now) port.due_at = earlier(port.due_at, change);
    }
  }
  if (port.due_at != kNever) schedule_.emplace(port.due_at, endpoint);
}

std::vector<std::uint64_t> Tenures::endpoints() const {
  std::vector<std::uint64_t> out;
  out.reserve(ports_.size());
  for (const auto& [endpoint, port] : ports_) out.push_back(endpoint);
  return out;
}

std::optional<std::uint64_t> Tenures::due(Instant now) const {
  return next_deadline() <= now ? std::optional(schedule_.begin()->second) : std::nullopt;
}

std::vector<SavedTenure> Tenures::saved(Instant now) const {
  std::vector<SavedTenure> out;
  for (const auto& [endpoint, port] : ports_) {
    for (const Tenure& tenure : port.tenures) {
      const Duration idle = std::min(now - std::min(now, tenure.ended_at), kTenureLasts);
      out.push_back({endpoint, tenure.token, tenure.backend, static_cast<std::uint32_t>(idle / 1s), tenure.waiters});
    }
  }
  return out;
}

void Tenures::restore(Instant now, const SavedTenure& saved) {
  const Duration idle = std::min<Duration>(saved.idle_seconds * 1s, kTenureLasts - kRestoredTenureLasts);
  add(saved.endpoint, {saved.token, saved.backend, {Instant::min(), size_}, now - idle, saved.waiters});
}

}  // namespace shoal::sidecar
