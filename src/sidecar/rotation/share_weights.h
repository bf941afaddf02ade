// Gives the servers of one HAProxy the weights that rules and zones ask for (share/weights.h).
//
// A server at 0% is on standby: enabled and checked, with weight 0; in maintenance if the rule moves clients. It loses
// its weight only when HAProxy shows another server in rotation, so no switch empties a backend.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/containers.h"
#include "share/weights.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_goal.h"

namespace shoal::sidecar {

/// Its task can be served, and HAProxy does not hold it back. It may be on standby, or about to be added.
[[nodiscard]] bool is_healthy(Instant now, const Server& server, const GoalInputs& inputs);

class ShareWeights {
 public:
  ShareWeights(const GoalInputs& inputs, ShareRules& rules, ServerTable& table, PlanSchedule& schedule)
      : inputs_(inputs), rules_(rules), table_(table), schedule_(schedule), next_row_(table.capacity()) {}

  /// An empty `backend`: all of them.
  void on_rules_changed(std::string_view backend);
  /// Works out all weights, and has the servers planned whose weight changes.
  void begin_pass(Instant now, Reporter& report);
  /// The goal with the planned weight.
  [[nodiscard]] Wanted apply(Instant now, std::uint32_t row, Wanted goal, Reporter& report);
  /// What was chosen for the server after `apply`.
  static void on_step(Server& server, Step step);
  /// These rows of one backend have new counters.
  void on_counters(Instant now, std::span<const std::uint32_t> rows);

  /// When to read the table again: HAProxy's checks change the shares, and may call for the standby. kNever: no need.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// A server of the backend that does not have what the last change of rules asks for yet; null if there is none.
  [[nodiscard]] const Server* find_unsettled(std::string_view backend) const;

 private:
  struct Backend {
    std::uint32_t first_row;   // Plus 1; the others follow in `next_row_`.
    std::uint8_t empty_sides;  // Those that have a share and no server, as last reported.
    bool has_serving;          // HAProxy shows a server in rotation that is to stay so.
    bool is_frozen;            // Its weights stay as they are.
    bool moves_clients;
  };

  void plan_backend(Instant now, std::uint32_t number, Reporter& report);
  void set_weight(std::uint32_t row, std::optional<std::uint16_t> weight);
  void report_empty_sides(std::uint32_t number, const share::Rule& rule, Reporter& report);

  const GoalInputs inputs_;
  ShareRules& rules_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  share::WeightPlan plan_;
  ZeroedArray<Backend> backends_{ServerTable::kBackendsMax};
  ZeroedArray<std::uint32_t> next_row_;  // Plus 1.
  FixedVector<std::uint32_t> planned_backends_{ServerTable::kBackendsMax};
  bool was_active_ = false;
  bool has_standby_ = false;
};

}  // namespace shoal::sidecar
