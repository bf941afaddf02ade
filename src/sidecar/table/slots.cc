#include "sidecar/table/slots.h"

#include <charconv>
#include <tuple>
#include <utility>
#include "base/hash.h"
#include "base/joined.h"

namespace shoal::sidecar {
namespace {

/// Different for each slot, and never 0.
std::uint64_t slot_hash(std::uint64_t pool, std::uint32_t number) { return mix64((pool + 1) << 32U | number); }

/// The smaller, the better.
int rank_of(const Slot& slot, const Endpoint& place) {
  if (same_place(slot.row.address, place)) return 0;
  // In maintenance with a weight and an address is how an operator's mark looks; its task may yet be heard of.
  return slot.row.weight == 0 || slot.is_fresh() ? 1 : 2;
}

}  // namespace

bool Slot::is_fresh() const {
  return row.address.port <= 1 || row.address.addr.empty() || row.address.addr.is_unspecified();
}

std::optional<std::uint32_t> slot_number(std::string_view server, std::string_view prefix) {
  if (server.substr(0, prefix.size()) != prefix) return std::nullopt;
  const std::string_view digits = server.substr(prefix.size());
  if (digits.empty() || digits.size() > 9 || (digits.front() == '0' && digits.size() > 1)) return std::nullopt;
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc{} || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

haproxy::ServerName slot_name(std::uint32_t number, std::string_view prefix) {
  return *haproxy::ServerName::parse(joined(prefix, number));
}

FixedString<255> no_slots_text(std::string_view backend, std::string_view prefix) {
  const std::string_view quote = backend.find_first_of(".:") == std::string_view::npos ? "" : "\"";  // For TOML.
  return joined("the backend `", backend, "` has no slots to fill; add `server-template ", prefix,
                " 1-50 127.0.0.1:1 disabled`, or set method = \"auto\" in [haproxy.backend.", quote, backend, quote,
                "]");
}

SlotTable::SlotTable(std::size_t pools_max) : notes_(pools_max + 1) {}

void SlotTable::clear() {
  for (std::uint32_t i = 0; i < size(); ++i) index_.set(i, 0);
  slots_.clear();
  notes_.reset();
}

std::uint32_t SlotTable::find(std::uint32_t pool, std::uint32_t number) const {
  return index_.find(slot_hash(pool, number), [](std::uint32_t) { return true; });
}

std::uint32_t SlotTable::find_or_add(std::uint32_t pool, std::uint32_t number) {
  const std::uint32_t known = find(pool, number);
  if (known != kNone || slots_.full()) return known;
  const std::uint32_t index = size();
  slots_.push_back({pool, number});
  index_.set(index, slot_hash(pool, number));
  return index;
}

void SlotTable::free(std::uint32_t index, Instant now) {
  slots_[index].server = kNone;
  slots_[index].free_since = now;
}

bool SlotTable::count() {
  bool changed = false;
  for (PoolNote& note : notes_) note.had_slots = std::exchange(note.slots, 0) > 0;
  for (const Slot& slot : slots_) notes_[slot.pool].slots += slot.seen ? 1 : 0;
  for (const PoolNote& note : notes_) changed = changed || note.had_slots != (note.slots > 0);
  return changed;
}

std::uint32_t SlotTable::find_free(std::uint32_t pool, const Endpoint& place) const {
  std::uint32_t best = kNone;
  const auto order = [&](const Slot& slot) { return std::tuple(rank_of(slot, place), slot.free_since, slot.number); };
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].pool != pool || !slots_[i].is_free()) continue;
    if (best == kNone || order(slots_[i]) < order(slots_[best])) best = i;
  }
  return best;
}

}  // namespace shoal::sidecar
