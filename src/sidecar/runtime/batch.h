// The next batch of commands for one HAProxy: its number, the steps that are planned for it, the order of their
// commands, and the queries that show what they did.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/containers.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/policy/options.h"
#include "sidecar/runtime/step_commands.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

class Batch {
 public:
  static constexpr std::size_t kRowQueriesMax = 64;   // With more steps than this, the whole table is read.
  static constexpr std::size_t kDrainPollsMax = 256;  // Room for these is kept free.

  Batch(const Options& options, haproxy::RuntimeSession& session, ServerTable& table, const BackendCatalog& backends)
      : options_(options),
        session_(session),
        table_(table),
        backends_(backends),
        steps_(options.session.batch_commands_max) {}

  /// Of the batch that is being built; the first has 1.
  [[nodiscard]] std::uint64_t number() const { return last_sent_ + 1; }
  /// Of the batch that replies belong to.
  [[nodiscard]] std::uint64_t last_sent() const { return last_sent_; }

  /// REQUIRES, as do all that follow: the session can begin a batch.
  void clear();
  [[nodiscard]] bool has_room_for_step() const;
  void plan(const PlannedStep& step, std::size_t commands);
  [[nodiscard]] std::span<const PlannedStep> steps() const { return steps_.view(); }

  /// Adds the commands of all planned steps, phase by phase. `commands_for(step)` gives them, and
  /// `on_command(server, command, is_added)` is called for each; one that is too long is not added.
  template <typename CommandsFor, typename OnCommand>
  void add_steps(CommandsFor&& commands_for, OnCommand&& on_command) {
    for (const Phase phase : {Phase::kAdd, Phase::kCookies, Phase::kServe, Phase::kRemove}) {
      for (const PlannedStep& step : steps_) {
        Server& server = table_[step.row];
        std::optional<bool> sends_cookies;
        for (const StepCommand& next : commands_for(step)) {
          if (next.phase != phase) continue;
          if (phase == Phase::kCookies && !sends_cookies) sends_cookies = is_first_for_cookies(server.backend_number);
          if (sends_cookies.value_or(true)) on_command(server, next.command, session_.add(next.command));
        }
      }
    }
  }

  /// Whether the rows of the changed servers are enough to show what the steps did, and cheaper than the table.
  [[nodiscard]] bool can_query_rows() const;
  void query_rows();
  void query_table();
  /// Asks for a server's `show stat` row once HAProxy's threads have caught up, so that its request counts are
  /// complete. False when the batch is full.
  [[nodiscard]] bool query_counted_row(std::uint32_t row, std::uint32_t id);
  /// The same without waiting for the threads.
  [[nodiscard]] bool query_row(std::uint32_t row, std::uint32_t id);

  /// Returns the number of commands.
  std::size_t send(Instant now, haproxy::SessionOutbox& out);

 private:
  /// Cookie commands apply to the whole backend: once in a batch is enough.
  [[nodiscard]] bool is_first_for_cookies(std::uint32_t backend_number);

  const Options& options_;
  haproxy::RuntimeSession& session_;
  ServerTable& table_;
  const BackendCatalog& backends_;
  std::uint64_t last_sent_ = 0;
  FixedVector<PlannedStep> steps_;
  std::size_t step_commands_ = 0;
  bool waits_for_threads_ = false;
  ZeroedArray<std::uint64_t> cookies_batch_{ServerTable::kBackendsMax};  // By backend: the last with such commands.
};

}  // namespace shoal::sidecar
