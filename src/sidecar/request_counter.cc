#include "sidecar/request_counter.h"

#include <utility>

namespace shoal::sidecar {

bool RequestCounter::add_queries(Instant now, const BackendCatalog& backends, haproxy::RuntimeSession& session) {
  if (!std::exchange(is_wanted_, false)) return false;
  counted_at_ = now;
  has_counts_ = table_.used() <= kServersMax;
  if (!has_counts_) return false;
  haproxy::Command command;
  command.kind = haproxy::CommandKind::kShowCounts;
  for (const PoolFact& backend : backends.all()) {
    const bool has_our_servers = table_.backend_number(backend.name.view()) != ServerTable::kBackendsMax;
    command.backend_id = backend.id;
    if (has_our_servers && backend.id != 0 && session.add(command)) counted_at_ = kNever;
  }
  return counted_at_ == kNever;
}

std::uint32_t RequestCounter::find_row(std::string_view backend, std::string_view name) const {
  const std::uint32_t row = table_.find(backend, name);
  const auto number = slot_number(name, server_prefix_);
  if (row != ServerTable::kNone || !number) return row;
  const std::uint32_t slot = slots_.find(table_.backend_number(backend), *number);
  return slot == SlotTable::kNone ? ServerTable::kNone : slots_[slot].server;
}

void RequestCounter::on_reply(Instant now, std::string_view reply) {
  counted_at_ = now;
  haproxy::CountReader reader(reply);
  for (haproxy::CountRow counts; reader.next(counts);) {
    const std::uint32_t row = find_row(counts.backend, counts.server);
    if (row == ServerTable::kNone) continue;
    table_[row].requests.current_ = counts.now;
    table_[row].requests.total_ = counts.all;
  }
}

}  // namespace shoal::sidecar
