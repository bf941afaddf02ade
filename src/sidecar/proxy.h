// One HAProxy: what it says goes into the server table, and what it is to be told comes out as a batch of commands.
//
//   replies -> server table -> what is wanted of each server -> next step -> batch -> replies ...
//
// What is wanted follows from the facts (desired_state.h); who may leave rotation, from the floor (floor.h).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/index_set.h"
#include "haproxy/runtime_session.h"
#include "sidecar/crashes.h"
#include "sidecar/outbox.h"
#include "sidecar/pool_facts.h"
#include "sidecar/server_table.h"
#include "sidecar/shared.h"
#include "sidecar/slots.h"

namespace shoal::sidecar {

/// One server as the status page and tests want it.
struct ServerView {
  std::uint8_t proxy = 0;
  std::string_view node;  // Empty: no task claims it.
  std::string_view pool;
  std::string_view server;
  Endpoint place;            // The server's, or its task's.
  std::uint32_t fact = 0;    // Its place in the registry; Registry::kNone without a task.
  haproxy::ServerName slot;  // That stands for it in HAProxy; empty = none.
  Wanted wanted;
  Observed observed;
  std::uint64_t in_flight = 0;
  std::uint64_t requests_now = 0;  // See Server; as fresh as `counted_at`.
  std::uint64_t requests = 0;
  std::string_view refusal;
  bool held = false;            // In rotation although `wanted` says otherwise: the floor's doing.
  Instant held_until = kNever;  // If it stays silent until then; kNever = without limit.
};

class Proxy final {
 public:
  /// `shared` has to live as long.
  Proxy(Shared& shared, std::size_t number, Rng rng, Instant now);

  // The runtime socket.
  void on_connected(Instant now, haproxy::Stream stream, Outbox& out);
  void on_connect_failed(Instant now, haproxy::Stream stream, std::string_view text, bool nobody_listens, Outbox& out);
  void on_bytes(Instant now, haproxy::Stream stream, Bytes bytes, Outbox& out);
  void on_closed(Instant now, haproxy::Stream stream, Outbox& out);
  void on_deadline(Instant now, Outbox& out);

  /// See haproxy::RuntimeSession.
  void watch_files(Instant now, bool is_watched) { session_.watch_files(now, is_watched); }
  void on_files_touched(Instant now) { session_.on_files_touched(now); }

  /// A fact has changed that wants `goal`. `left_a_server`: what stood for it before is nobody's now.
  void fact_changed(Instant now, std::uint32_t fact, const Wanted& goal, bool left_a_server);
  /// Any server may want another step than before.
  void plan_all() { dirty_ = true; }
  /// Asks HAProxy how many requests its servers have, with the next batch.
  void count_requests() { wants_counts_ = session_.is_up(); }
  /// When that was answered last, or found to be too much to ask; kNever = not yet.
  [[nodiscard]] Instant counted_at() const { return counted_at_; }
  /// The numbers are there: not too many servers.
  [[nodiscard]] bool has_counts() const { return has_counts_; }
  /// Does what can be done now.
  void go_on(Instant now, Outbox& out);
  [[nodiscard]] Instant next_deadline() const { return earlier(session_.next_deadline(), next_action()); }

  // Connects to the places of servers that are asked to leave.
  [[nodiscard]] bool waits(std::uint32_t row, const Connect& connect) const {
    return table_[row].answer.connect == connect.id;
  }
  /// REQUIRES: it waits for this one.
  void take_result(Instant now, std::uint32_t row, const Connect& connect, ConnectResult result);

  // What is known.
  [[nodiscard]] const haproxy::RuntimeSession& session() const { return session_; }
  [[nodiscard]] const ServerTable& table() const { return table_; }
  /// The table has been read since the session came up.
  [[nodiscard]] bool has_read() const { return has_read_; }
  /// When the whole table was last read and compared; kNever = not yet.
  [[nodiscard]] Instant compared_at() const { return compared_at_; }
  [[nodiscard]] const ProxyCounts& counts() const { return proxy_counts_; }
  /// Nobody has listened on its socket for a second: no new process, and none that takes new requests.
  [[nodiscard]] bool is_gone() const;
  /// A task claims the server.
  [[nodiscard]] bool has_task(const Server& server) const;
  [[nodiscard]] Wanted wanted_of(Instant now, const Server& server) const;
  /// The fact's server; null when the table has none.
  [[nodiscard]] const Server* find(const TaskRecord& fact) const;
  /// False only when it is sure that this HAProxy will not take the fact's server as it is.
  [[nodiscard]] bool may_take(const TaskRecord& fact) const;
  /// Why it takes no task into a pool that the settings name; empty = nothing is known to be wrong.
  [[nodiscard]] announce::ReasonText configured_fault() const;
  [[nodiscard]] std::string_view balance_fault() const { return balance_fault_told_; }
  [[nodiscard]] ServerView view_of(Instant now, std::uint32_t index) const;

  // What a task is told (proxy_standing.cc).
  /// Adds what this HAProxy has of the server `name`, of the fact's present start or (`is_current` false) of another.
  void add_to(announce::Standing& standing, const TaskRecord& fact, std::string_view name, bool is_current) const;
  /// The first cause here that keeps the fact's server from where it is wanted.
  void explain(const TaskRecord& fact, announce::Standing& standing) const;

 private:
  // proxy.cc: what HAProxy says.
  void take_up(Instant now, const haproxy::SessionEvent& event, Outbox& out);
  void take_reply(Instant now, const haproxy::SessionEvent& event, Outbox& out);
  void take_table(Instant now, std::string_view reply, Outbox& out);
  void take_row(Instant now, const haproxy::ServerRow& row, Outbox& out);
  [[nodiscard]] bool waits_for_a_check() const;
  void see(Instant now, std::uint32_t index, const haproxy::ServerRow& row, Outbox& out);
  void take_asked_row(Instant now, std::uint32_t index, std::string_view reply, Outbox& out);
  void take_absence(Instant now, std::uint32_t index);
  void take_stat_row(const haproxy::SessionEvent& event, Outbox& out);
  void take_step_reply(Instant now, const haproxy::SessionEvent& event, Outbox& out);
  void take_refusal(Instant now, Server& server, const haproxy::SessionEvent& event, Outbox& out);
  void note_refusal(Instant now, Server& server, haproxy::Outcome why, const FixedString<200>& text, Outbox& out);
  void note_transition(Server& server, const Observed& before, Outbox& out);

  // proxy_slots.cc: servers that stand in slots. `row` is the server table's.
  [[nodiscard]] bool take_slot_row(const haproxy::BackendName& pool, const haproxy::ServerRow& row);
  /// True when the address of one is on its way.
  [[nodiscard]] bool see_slots(Instant now, Outbox& out);
  [[nodiscard]] std::uint32_t row_of(const Slot& slot);
  void bind(std::uint32_t slot, std::uint32_t row);
  void unbind(Instant now, Server& server);
  [[nodiscard]] std::uint32_t find_orphan(std::uint32_t fact) const;
  [[nodiscard]] std::uint32_t find_old_stray(std::uint32_t fact) const;
  void take_over_old(std::uint32_t stray, std::uint32_t row);
  void adopt_slot(Instant now, std::uint32_t slot, std::uint32_t row);
  [[nodiscard]] bool find_slot(Instant now, std::uint32_t row, Outbox& out);
  void free_slot(Instant now, std::uint32_t row, Outbox& out);
  void fit_weight(const Server& server, Wanted& goal) const;
  [[nodiscard]] bool take_static_pool(Server& server, const haproxy::SessionEvent& event, Outbox& out);
  [[nodiscard]] bool take_fixed_weights(Server& server);
  [[nodiscard]] bool uses_slots(std::uint32_t pool_number) const;
  [[nodiscard]] haproxy::ServerName name_of_slot(std::uint32_t number) const;
  [[nodiscard]] haproxy::ServerName name_in_haproxy(const Server& server) const;

  // proxy_foreign.cc: servers that are not shoal's and have a task's address.
  void take_foreign_row(Instant now, const haproxy::ServerRow& row, Outbox& out);
  [[nodiscard]] bool is_replaced(Instant now, const Server& server, std::uint32_t fact) const;
  void judge_foreign(Instant now, std::uint32_t index, Outbox& out);
  void log_foreign(Outbox& out, EventKind kind, const Server& server, std::string_view text);
  [[nodiscard]] static Wanted wanted_foreign(const Server& server);
  void count_foreign(const TaskRecord& fact, announce::Standing& standing) const;

  // proxy_pools.cc: pools that can take no task.
  void ask_for_pools();
  void take_tls_files(const haproxy::SessionEvent& event);
  [[nodiscard]] announce::ReasonText pool_fault(std::string_view pool, std::string_view setting) const;
  void tell_pool_fault(Outbox& out);
  void tell_balance_fault(Outbox& out);
  void ask_for_details();
  void take_details(Server& server, std::string_view reply, Outbox& out);

  // proxy_counts.cc: how many requests each server has, when somebody wants to know.
  [[nodiscard]] bool ask_for_counts(Instant now);
  void take_counts(std::string_view reply);
  void note_times(Server& server);

  // proxy_old.cc: old processes.
  void take_retired(const haproxy::SessionEvent& event, Outbox& out);
  void take_old_count(const haproxy::SessionEvent& event, Outbox& out);
  void take_old_gone(const haproxy::SessionEvent& event, Outbox& out);
  void ended_in_old_process(const Server& server, Outbox& out);
  void forget_given_up(Server& server);

  // proxy_crashes.cc: what HAProxy does not survive.
  void take_death(Instant now, Outbox& out);
  [[nodiscard]] bool leaves_out(Instant now, std::uint32_t row, Step step, Outbox& out);
  [[nodiscard]] bool may_check(const Server& server) const;
  [[nodiscard]] bool begin_checks(Instant now);

  // proxy_steps.cc: what HAProxy is told.
  static constexpr std::size_t kCommandsOfAStepMax = 10;
  /// In this order a batch does its steps' commands. All new servers are added, with weight 0, before the first of them
  /// gets its weight: that one gets the requests that packaging/hold.lua has kept waiting, and a request whose cookie
  /// names a server that is not there yet would go to another. Who leaves does so last, when its successor serves.
  enum class Turn : std::uint8_t { kComes, kCookies, kServes, kGoes };
  struct StepCommand {
    haproxy::Command command;
    Turn turn = Turn::kComes;
  };
  using StepCommands = InlineVector<StepCommand, kCommandsOfAStepMax>;
  [[nodiscard]] StepCommands commands_of(std::uint32_t index, std::uint16_t weight, Step step) const;
  void say_step(Instant now, std::uint32_t index, const Wanted& goal, Step step, Outbox& out);
  [[nodiscard]] bool plan_steps(Instant now, Outbox& out);
  /// False when the batch has no room for the server's step.
  [[nodiscard]] bool plan_step(Instant now, std::uint32_t index, Outbox& out);
  [[nodiscard]] bool can_ask_one_by_one() const;
  void ask_for_rows();
  [[nodiscard]] bool ask_for_row(std::uint32_t index, std::uint32_t id);
  void note_step(Instant now, std::uint32_t index, const Wanted& goal, Step step);
  void add_commands(Instant now, Turn turn);
  [[nodiscard]] bool add_drain_polls(Instant now, bool all_due);
  [[nodiscard]] const haproxy::ServerOptions& options_of(std::string_view pool) const;
  [[nodiscard]] Duration backoff(Server& server, Duration first);

  // proxy_wanted.cc: what is wanted of a server that is no task's, or another's.
  [[nodiscard]] bool waits_for_successor(const Server& server) const;
  [[nodiscard]] Wanted kept_for_successor(const Server& server) const;
  [[nodiscard]] Duration ask_again_after(Instant now, const Server& server, Duration usual) const;
  [[nodiscard]] Instant may_touch_from(const Server& server) const;

  // proxy_floor.cc: who may leave rotation.
  [[nodiscard]] Wanted weigh(Instant now, std::uint32_t index, const Wanted& goal, Outbox& out);
  [[nodiscard]] Wanted weigh_kept(Instant now, std::uint32_t index, const Wanted& goal, Outbox& out);
  [[nodiscard]] Wanted weigh_let_go(Instant now, std::uint32_t index, const Wanted& goal);
  [[nodiscard]] Wanted kept_meanwhile(const Server& server) const;
  void ask_first(Server& server);
  void ask_no_more(Server& server, Outbox& out);
  void ask_place(Instant now, std::uint32_t index, Duration every);
  void count_shares(Instant now);
  [[nodiscard]] PoolShare without(const Server& server) const;
  [[nodiscard]] bool counts_as_missing(Instant now, const Server& server, const Wanted& goal) const;
  [[nodiscard]] bool keeps_row(Instant now, const Server& server, const Wanted& goal) const;
  [[nodiscard]] bool is_forgotten(Instant now, const Server& server) const;
  [[nodiscard]] Endpoint place_of(const Server& server) const;
  [[nodiscard]] bool is_at_home(const Server& server) const;

  [[nodiscard]] const Server* find_server(const TaskRecord& fact, std::string_view name, bool is_current) const;
  [[nodiscard]] bool may_change_haproxy() const { return shared_.may_change_haproxy(); }
  void take_session_events(Instant now, Outbox& out);
  void act(Instant now, Outbox& out);
  void watch_old(Instant now);
  [[nodiscard]] Instant next_action() const;
  void log_event(Outbox& out, EventKind kind, const Server* server, std::string_view text);
  [[nodiscard]] std::string_view why_out(const Server& server) const;

  const std::uint8_t number_;
  Shared& shared_;
  // What of it most of this needs, by shorter names.
  const Options& options_;
  Registry& registry_;
  haproxy::RuntimeSession session_;
  ServerTable table_;
  SlotTable slots_;
  PoolFacts pools_;
  std::uint64_t pool_fault_told_ = 0;  // Hash of the text.
  std::string_view balance_fault_told_;
  Crashes crashes_;
  ZeroedArray<std::uint32_t> rows_;  // Of each fact: where its last server stands in `table`, plus 1.
  std::uint64_t batch_ = 0;          // The present or last one's number.
  bool has_read_ = false;            // The table has been read since the session came up.
  bool dirty_ = true;                // Any server may want a step.
  IndexSet touched_;                 // These may, by themselves.
  IndexSet dependent_;               // Whose next step hangs on other servers too.
  IndexSet uncounted_;               // In maintenance, or on their way there, and not seen drained.
  Instant next_read_at_;
  Instant compared_at_ = kNever;
  Instant plan_at_ = kNever;  // A step becomes possible by time alone.
  Instant batch_not_before_;
  Instant drain_poll_at_ = kNever;
  Instant drain_quiet_until_{};  // Before that not all of `uncounted_` are asked again.
  Duration drain_poll_;
  std::size_t drain_cursor_ = 0;  // In `uncounted`.
  Duration check_poll_;
  std::uint64_t pools_hash_ = 0;   // Of the last `show backend`.
  FixedVector<PoolShare> shares_;  // By the servers' pool_number; of this plan, once one is asked to leave.
  bool has_shares_ = false;
  bool has_foreign_ = false;         // Some row of the table is not shoal's own.
  Instant next_old_at_;              // When the servers of old processes are gone through again.
  Instant given_up_until_ = kNever;  // So long an old process that was given up counts as having requests.
  bool level_told_ = false;
  bool gone_ = false;  // As `is_gone` said last.
  std::string_view fault_told_;
  std::size_t planned_commands_ = 0;
  bool wants_counts_ = false;
  bool has_counts_ = false;
  bool waits_for_threads_ = false;  // The batch that is being made does, before it asks for rows.
  Instant counted_at_ = kNever;
  ProxyCounts proxy_counts_;
};

}  // namespace shoal::sidecar
