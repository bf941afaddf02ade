// How many requests each server has: asked of HAProxy only when somebody wants to know. And how long changes took.
#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

/// The answer has half a kilobyte for each server of the pool, and HAProxy has other things to do.
constexpr std::size_t kCountedMax = 2000;

}  // namespace

/// True when the batch asks for something.
bool Proxy::ask_for_counts(Instant now) {
  counted_at_ = now;
  has_counts_ = table_.used() <= kCountedMax;
  if (!has_counts_) return false;
  bool asks = false;
  haproxy::Command command;
  command.kind = haproxy::CommandKind::kShowCounts;
  for (const PoolFact& pool : pools_.all()) {
    // One that has a number in the table has a server of ours, or had one.
    command.backend_id = table_.find_number(pool.name.view()) == ServerTable::kPoolsMax ? 0 : pool.id;
    if (command.backend_id != 0) asks = session_.add(command) || asks;
  }
  if (asks) counted_at_ = kNever;  // Until the answers are there.
  return asks;
}

void Proxy::take_counts(std::string_view reply) {
  counted_at_ = shared_.now;
  haproxy::CountReader reader(reply);
  for (haproxy::CountRow row; reader.next(row);) {
    std::uint32_t index = table_.find(row.backend, row.server);
    const auto slot = slot_number(row.server, options_.registry.server_prefix.view());
    const std::uint32_t pool = table_.find_number(row.backend);
    for (std::uint32_t i = 0; slot && index == ServerTable::kNone && i < slots_.size(); ++i) {
      if (slots_[i].number == *slot && slots_[i].pool == pool) index = slots_[i].server;
    }
    if (index == ServerTable::kNone) continue;
    table_[index].requests_now = row.now;
    table_[index].requests = row.all;
  }
}

/// It is in rotation now.
void Proxy::note_times(Server& server) {
  server.out_since = kNever;
  if (!has_task(server)) return;
  const TaskRecord& fact = registry_[server.fact];
  const bool is_first =
      fact.announcement.ready_since() != kNever && fact.announcement.ready_since() != server.timed_from;
  server.timed_from = fact.announcement.ready_since();
  if (is_first && fact.membership.status() != MemberStatus::kRemembered) {
    shared_.times.to_rotation.add(shared_.now - fact.announcement.ready_since());
  }
}

}  // namespace shoal::sidecar
