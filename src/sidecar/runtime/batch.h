// Batch builds the next batch of runtime commands for one HAProxy. It collects "steps" (changes to one server, such as
// adding it), orders their commands, and appends the queries that read back the result.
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
  // With more steps than this, the whole server table is read instead of one row per step, however large the table is.
  // A query for one row was measured to cost HAProxy 0.1 to 0.2 ms, so this many take about 10 ms.
  static constexpr std::size_t kRowQueriesMax = 64;
  // Each batch reserves room for this many queries about draining servers.
  static constexpr std::size_t kDrainPollsMax = 256;

  Batch(const Options& options, haproxy::RuntimeSession& session, ServerTable& table, const BackendCatalog& backends)
      : options_(options),
        session_(session),
        table_(table),
        backends_(backends),
        steps_(options.session.batch_commands_max) {}

  /// Returns the sequence number of the batch being built, starting at 1.
  [[nodiscard]] std::uint64_t number() const { return last_sent_ + 1; }
  /// Returns the sequence number of the batch that incoming replies belong to.
  [[nodiscard]] std::uint64_t last_sent() const { return last_sent_; }

  /// This method and all methods below require that the session can begin a batch.
  void clear();
  [[nodiscard]] bool has_room_for_step() const;
  void plan(const PlannedStep& step, std::size_t commands);
  [[nodiscard]] std::span<const PlannedStep> steps() const { return steps_.view(); }

  /// Adds the commands of all planned steps, phase by phase. `commands_for(step)` returns a step's commands.
  /// `on_command(server, command, is_added)` is called for each command, with `is_added` false if it was too long to
  /// send.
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

  /// Returns true if reading only the changed servers' rows shows the result of the steps, and is cheaper than reading
  /// the whole server table.
  [[nodiscard]] bool can_query_rows() const;
  void query_rows();
  void query_table();
  /// Queries a server's `show stat` row after each HAProxy thread has finished its current work. Otherwise a thread may
  /// have assigned a request to the server without having counted it yet. Returns false if the batch is full.
  [[nodiscard]] bool query_counted_row(std::uint32_t row, std::uint32_t id);
  /// Queries a server's `show stat` row without waiting for HAProxy's threads. Returns false if the batch is full.
  [[nodiscard]] bool query_row(std::uint32_t row, std::uint32_t id);

  /// Returns the number of commands.
  std::size_t send(Instant now, haproxy::SessionOutbox& out);

 private:
  /// Returns true once per backend and batch. Cookie commands apply to the whole backend, so they need not be repeated.
  [[nodiscard]] bool is_first_for_cookies(std::uint32_t backend_number);

  const Options& options_;
  haproxy::RuntimeSession& session_;
  ServerTable& table_;
  const BackendCatalog& backends_;
  std::uint64_t last_sent_ = 0;
  FixedVector<PlannedStep> steps_;
  std::size_t step_commands_ = 0;
  bool waits_for_threads_ = false;
  // Holds, for each backend, the number of the last batch that had cookie commands.
  ZeroedArray<std::uint64_t> cookies_batch_{ServerTable::kBackendsMax};
};

}  // namespace shoal::sidecar
