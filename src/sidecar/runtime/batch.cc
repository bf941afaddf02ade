#include "sidecar/runtime/batch.h"

#include <algorithm>

#include "sidecar/table/slow_start.h"

namespace shoal::sidecar {

void Batch::clear() {
  steps_.clear();
  step_commands_ = 0;
  waits_for_threads_ = false;
}

bool Batch::has_room_for_step() const {
  // This reserves room for the commands that concern hold.lua's variables, list the backends, read the server table,
  // and wait for HAProxy's threads.
  constexpr std::size_t kOtherQueries = 6;
  return session_.batch_room() >= step_commands_ + kStepCommandsMax + kOtherQueries + kRowQueriesMax + kDrainPollsMax;
}

void Batch::plan(const PlannedStep& step, std::size_t commands) {
  steps_.push_back(step);
  step_commands_ += commands;
}

bool Batch::is_first_for_cookies(std::uint32_t backend_number) {
  if (backend_number >= ServerTable::kBackendsMax) return true;
  return std::exchange(cookies_batch_[backend_number], number()) != number();
}

bool Batch::can_query_rows() const {
  if (steps_.empty() || steps_.size() > kRowQueriesMax) return false;
  if (steps_.size() * options_.rows_for_a_question > table_.used()) return false;
  return std::none_of(steps_.begin(), steps_.end(), [this](const PlannedStep& planned) {
    const Server& server = table_[planned.row];
    // These cases need the whole server table. For example, which task a `server-template` slot belongs to depends on
    // the other rows. And with haproxy.adopt, a new server may replace one that an operator added at the same address.
    return server.slot.exists() || server.adoption.is_foreign() || planned.step == Step::kDrain ||
           server.saved.exists() || server.observed().is_operators() ||
           (planned.step == Step::kAdd && !options_.adopt.empty()) ||
           (planned.step == Step::kBringUp && SlowStart::is_taken_over(server));
  });
}

void Batch::query_rows() {
  for (const PlannedStep& planned : steps_) {
    Server& server = table_[planned.row];
    server.retry.expect_row();
    SHOAL_ASSERT(query_counted_row(planned.row, planned.step == Step::kAdd ? server.preferred_id() : server.id()));
  }
}

void Batch::query_table() { SHOAL_ASSERT(session_.add({haproxy::CommandKind::kShowServersState})); }

bool Batch::query_counted_row(std::uint32_t row, std::uint32_t id) {
  if (!waits_for_threads_ && session_.batch_room() > 1) {
    waits_for_threads_ = session_.add({haproxy::CommandKind::kWaitForThreads});
  }
  return waits_for_threads_ && query_row(row, id);
}

bool Batch::query_row(std::uint32_t row, std::uint32_t id) {
  using haproxy::CommandKind;
  const haproxy::BackendName& backend = table_[row].backend;
  const std::uint32_t backend_id = backends_.id_of(backend.view());
  return session_.add(
      {.kind = CommandKind::kShowStat, .id = id, .tag = row, .backend = backend, .backend_id = backend_id});
}

std::size_t Batch::send(Instant now, haproxy::SessionOutbox& out) {
  const std::size_t commands = options_.session.batch_commands_max - session_.batch_room();
  ++last_sent_;
  session_.begin_batch(now, out);
  return commands;
}

}  // namespace shoal::sidecar
