// What HAProxy is told: from wanted and observed to one batch of commands.
#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/hash.h"
#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

constexpr std::size_t kDrainPollsMax = 256;  // In one batch; the others have their turn in the next.
constexpr Duration kDrainPollPace = 1ms;     // For each, until all may be asked again.
constexpr std::size_t kTableCommands = 2;    // show backend, show servers state.
constexpr std::size_t kRowsMax = 64;         // Servers that one batch asks about by themselves.

}  // namespace

Duration Proxy::backoff(Server& server, Duration first) {
  return shared_.rng.jittered(wait_after(server.refusals++, first, options_.refusal_backoff_max));
}

void Proxy::act(Instant now, Outbox& out) {
  if (!session_.can_begin() || now < batch_not_before_) return;
  bool has_steps = false;
  waits_for_threads_ = false;
  const bool is_due = dirty_ || !touched_.empty() || now >= plan_at_;
  if (has_read_ && is_due) has_steps = plan_steps(now, out);
  const bool reads_table = !has_read_ || now >= next_read_at_;
  haproxy::Command command;
  if (reads_table) {
    command.kind = haproxy::CommandKind::kShowBackend;
    SHOAL_ASSERT(session_.add(command));
  }
  if (!has_read_) ask_for_pools();
  if (has_steps && !reads_table && can_ask_one_by_one()) {
    ask_for_rows();
  } else if (reads_table || has_steps) {
    command.kind = haproxy::CommandKind::kShowServersState;
    SHOAL_ASSERT(session_.add(command));
    // Until its answer has been read; a batch that breaks off leaves the session down, and `has_read_` false.
    next_read_at_ = now + options_.reconcile_interval;
  }
  if (reads_table && has_read_) ask_for_details();
  const bool has_counts = has_read_ && std::exchange(wants_counts_, false) && ask_for_counts(now);
  const bool all_due = reads_table || now >= std::max(drain_poll_at_, drain_quiet_until_);
  const bool has_polls = (has_steps || all_due) && add_drain_polls(now, all_due);
  if (!has_steps && !reads_table && !has_polls && !has_counts) return;
  ++batch_;
  ++shared_.counts.batches;
  const std::size_t commands = options_.session.batch_commands_max - session_.batch_room();
  shared_.counts.commands += commands;
  proxy_counts_.commands += commands;
  session_.begin_batch(now, out.session(number_));
}

/// Whether what a batch does is seen by the rows of its servers. A slot's row hangs together with others; and after a
/// crash the whole table is what counts.
bool Proxy::can_ask_one_by_one() const {
  if (shared_.planned.empty() || shared_.planned.size() > kRowsMax || crashes_.is_careful()) return false;
  if (shared_.planned.size() * options_.rows_for_a_question > table_.used()) return false;
  for (const PlannedStep& planned : shared_.planned) {
    const Server& server = table_[planned.server];
    if (server.bound() || server.foreign != Foreign::kNo || planned.step == Step::kDrain) return false;
    // Another server may have this place already, and be shoal's to take over.
    if (planned.step == Step::kAdd && !options_.adopt.empty()) return false;
  }
  return true;
}

void Proxy::ask_for_rows() {
  for (const PlannedStep& planned : shared_.planned) {
    Server& server = table_[planned.server];
    server.is_asked_for = true;
    SHOAL_ASSERT(ask_for_row(planned.server, planned.step == Step::kAdd ? server.wished_id() : server.id));
  }
}

/// Asks for a server's row of `show stat`, which tells how many requests are left as well. False when the batch is
/// full.
bool Proxy::ask_for_row(std::uint32_t index, std::uint32_t id) {
  haproxy::Command command;
  command.kind = haproxy::CommandKind::kWaitForThreads;
  if (!waits_for_threads_ && session_.batch_room() > 1) waits_for_threads_ = session_.add(command);
  command.kind = haproxy::CommandKind::kShowStat;
  command.backend = table_[index].pool;
  command.backend_id = pools_.id_of(command.backend.view());
  command.id = id;
  command.tag = index;
  return waits_for_threads_ && session_.add(command);
}

/// True when the batch holds a step. Afterwards `plan_at` says when time alone makes another one possible.
bool Proxy::plan_steps(Instant now, Outbox& out) {
  has_shares_ = false;
  shared_.planned.clear();
  planned_commands_ = 0;
  bool has_room = true;
  if (std::exchange(dirty_, false) || now >= plan_at_ || crashes_.is_careful()) {
    plan_at_ = kNever;
    touched_.clear();
    dependent_.clear();
    for (std::uint32_t i = 0; i < table_.size() && has_room; ++i) has_room = plan_step(now, i, out);
  } else {
    for (std::size_t i = 0; i < dependent_.size(); ++i) touched_.insert(dependent_[i]);
    for (std::size_t i = 0; i < touched_.size() && has_room; ++i) {
      has_room = plan_step(now, touched_[i], out);
    }
    touched_.clear();
  }
  dirty_ = dirty_ || !has_room;  // The rest follows in the next batch.
  for (const Turn turn : {Turn::kComes, Turn::kCookies, Turn::kServes, Turn::kGoes}) add_commands(now, turn);
  return !shared_.planned.empty() || (may_change_haproxy() && begin_checks(now));
}

bool Proxy::plan_step(Instant now, std::uint32_t index, Outbox& out) {
  Server& server = table_[index];
  // What the last step of one in doubt has done is not known yet: the table is being read, and plans everything anew.
  if (!server.used || server.in_doubt) return true;
  if (server.foreign != Foreign::kNo) judge_foreign(now, index, out);
  const bool claimed = has_task(server);
  if (!claimed && server.fact != Registry::kNone) {  // Its task has another server by now.
    const TaskRecord& fact = registry_[server.fact];
    server.superseded = fact.used && fact.announcement.exists() && !fact.name_taken;
    if (server.stray_since == kNever) server.stray_since = now;
  }
  const bool waits = waits_for_successor(server);
  Wanted goal = waits ? kept_for_successor(server) : wanted_of(now, server);
  const bool is_dependent = waits || goal.ask != Ask::kNothing || server.foreign != Foreign::kNo;
  if (is_dependent) dependent_.insert(index);
  goal = weigh(now, index, goal, out);
  fit_weight(server, goal);
  // One that is kept stays where it stands, wherever its task is said to be by now.
  const bool is_kept = server.leaving == Leaving::kKept;
  const Endpoint place = claimed && !is_kept ? registry_[server.fact].endpoint() : place_of(server);
  const NextStep next = next_step(goal, place, server.observed, now);
  plan_at_ = earlier(plan_at_, earlier(goal.changes_at, next.not_before));
  if (next.step == Step::kNone) {
    server.said_in_dry_run = 0;
    return true;
  }
  if (options_.reads_only) return true;
  if (next.step == Step::kAdd && !table_.may_have_pool(server.pool.view())) return true;  // The next table may have.
  if (next.step == Step::kDelete && server.bound()) {
    if (!options_.dry_run) free_slot(now, index, out);
    return true;
  }
  if (leaves_out(now, index, next.step, out)) return true;
  const bool needs_slot = next.step == Step::kAdd && uses_slots(server.pool_number);
  if (needs_slot && !find_slot(now, index, out)) {
    plan_at_ = earlier(plan_at_, server.retry_at);
    return true;
  }
  if (needs_slot) fit_weight(server, goal);
  if (options_.dry_run) {
    say_step(now, index, goal, next.step, out);
    return true;
  }
  if (server.retry_at != kNever && now < server.retry_at) {
    plan_at_ = earlier(plan_at_, server.retry_at);
    return true;
  }
  const std::size_t most = planned_commands_ + kCommandsOfAStepMax + kTableCommands + kRowsMax + 2 + kDrainPollsMax;
  if (session_.batch_room() < most) return false;
  planned_commands_ += commands_of(index, goal.weight, next.step).size();
  note_step(now, index, goal, next.step);
  return true;
}

const haproxy::ServerOptions& Proxy::options_of(std::string_view pool) const {
  for (const PoolOptions& of_pool : options_.pool_options) {
    if (of_pool.pool == pool) return of_pool.server_options;
  }
  return options_.server_options;
}

void Proxy::note_step(Instant now, std::uint32_t index, const Wanted& goal, Step step) {
  shared_.planned.push_back({index, goal.weight, step});
  Server& server = table_[index];
  // The same step again although HAProxy's row has not moved since: something undoes it or does not take it.
  server.retry_at = server.last_step == step ? now + backoff(server, options_.drain_poll_max) : kNever;
  server.last_step = step;
  server.step_batch = batch_ + 1;
  if (step == Step::kTakeOut) uncounted_.insert(index);
  const bool brings_in = step == Step::kAdd || step == Step::kBringUp || step == Step::kSetWeight;
  server.in_doubt = server.in_doubt || brings_in;
  if (brings_in) crashes_.comes(batch_ + 1, server.pool_number);
  const bool is_enabled = (step == Step::kAdd || step == Step::kBringUp) && !server.bound();
  if (is_enabled) server.has_checks_withheld = !may_check(server);
  if (brings_in) check_poll_ = options_.check_poll_min;
  if (step != Step::kPurgeIdle) return;
  ++server.observed.delete_refusals;  // Next is a delete again.
  server.last_step = Step::kNone;
}

void Proxy::add_commands(Instant now, Turn turn) {
  const std::uint64_t batch = batch_ + 1;
  for (const PlannedStep& planned : shared_.planned) {
    std::optional<bool> is_first;  // Of its pool in this batch.
    for (const StepCommand& next : commands_of(planned.server, planned.weight, planned.step)) {
      if (next.turn != turn) continue;
      Server& server = table_[planned.server];
      if (turn == Turn::kCookies && server.pool_number < ServerTable::kPoolsMax) {  // Once for all that come.
        if (!is_first) is_first = std::exchange(slots_.pool(server.pool_number).cookies_batch, batch) != batch;
        if (!*is_first) continue;
      }
      if (session_.add(next.command)) {
        if (next.command.kind == haproxy::CommandKind::kAddServer) server.has_init_state = next.command.init_down;
        if (next.command.kind != haproxy::CommandKind::kEnableHealth) continue;
        crashes_.checks_begin(now, server.pool_number, options_of(server.pool.view()).check_interval());
        continue;
      }
      server.refused = haproxy::Outcome::kRefused;
      server.refusal.assign_cut("the command for HAProxy cannot be written: are haproxy.server_options too long?");
      server.retry_at = now + backoff(server, options_.refusal_backoff_min);
    }
  }
}

Proxy::StepCommands Proxy::commands_of(std::uint32_t index, std::uint16_t weight, Step step) const {
  const Server& server = table_[index];
  const haproxy::ServerOptions& server_options = options_of(server.pool.view());
  StepCommands out;
  haproxy::Command command;
  command.tag = index;
  command.backend = server.pool;
  command.server = name_in_haproxy(server);
  command.options = &server_options;
  const bool brings_in = step == Step::kAdd || step == Step::kBringUp || step == Step::kSetWeight;
  Turn turn = brings_in ? Turn::kComes : Turn::kGoes;
  const auto add = [&](haproxy::CommandKind kind) {
    command.kind = kind;
    out.push_back(StepCommand{command, turn});
  };
  const auto set_weight = [&](std::uint16_t value) {
    command.weight = value;
    add(haproxy::CommandKind::kSetWeight);
  };
  const auto set_state = [&](haproxy::AdminState state) {
    command.state = state;
    add(haproxy::CommandKind::kSetState);
  };
  const Slot* const slot = !server.bound() ? nullptr : &slots_[server.slot];
  const bool is_added = step == Step::kAdd && slot == nullptr;
  const bool has_check = !may_check(server) ? false
                         : is_added         ? server_options.has_check()
                         : slot != nullptr  ? slot->row.has_check
                                            : server.observed.has_check;
  // One that HAProxy showed in rotation last passed its check already: a restarted HAProxy gets it back at once.
  const bool is_gated = options_.check_first && !server.was_in_rotation && has_check;
  // HAProxy gives a pool's queue to a server that ends a request, or comes up with a weight; one that got its weight
  // later would see none of it, and with roundrobin no new request either, until the queue is empty.
  const auto begin_to_serve = [&] {
    turn = Turn::kServes;
    set_weight(weight);
    command.maxconn = slot == nullptr && !is_gated ? server_options.connections_max() : 0;
    if (command.maxconn > 0 && server.observed.weight == 0) add(haproxy::CommandKind::kSetMaxconn);
  };
  const PoolFact* const pool = pools_.find(server.pool.view());
  const haproxy::Traits& traits = session_.traits();
  const bool has_init_state = is_added ? is_gated && traits.gate == haproxy::Gate::kInitState : server.has_init_state;
  switch (step) {
    case Step::kNone: break;
    case Step::kAdd:
      command.address = registry_[server.fact].endpoint();
      if (slot != nullptr) {
        if (slot->row.weight > 0) set_weight(0);
        add(haproxy::CommandKind::kSetAddress);
        break;  // 3.0 takes it a moment after its answer: the table has to show it before a request may come.
      }
      command.id = server.wished_id();
      command.init_down = has_init_state;
      command.omit_check = !crashes_.has_checks(server.pool_number);  // 3.0 can die of the word alone.
      add(haproxy::CommandKind::kAddServer);
      [[fallthrough]];
    case Step::kBringUp:
      if (slot != nullptr) {
        set_state(haproxy::AdminState::kReady);  // Its checks are the configuration's, or an operator's.
      } else {
        if (has_check) add(haproxy::CommandKind::kEnableHealth);
        add(haproxy::CommandKind::kEnableServer);
      }
      // Weight 0 until here, so that nothing comes in between.
      if (is_gated && !has_init_state) add(haproxy::CommandKind::kSetHealthDown);
      if (is_added && !is_gated && traits.serves_first && (pool == nullptr || pool->algorithm.view() == "leastconn")) {
        set_weight(1);
        set_weight(0);
      }
      turn = Turn::kCookies;
      // It shows nowhere whether a pool's cookies are dynamic; others are not changed by that.
      if (is_added && (pool == nullptr || pool->has_cookie)) {
        const bool needs_key = slots_.pool(server.pool_number).needs_cookie_key;
        if (needs_key) add(haproxy::CommandKind::kSetCookieKey);
        if (needs_key || !traits.sets_cookie) add(haproxy::CommandKind::kEnableCookies);
      }
      begin_to_serve();
      break;
    case Step::kSetWeight:
      if (is_gated && server.observed.weight == 0) {  // Cut off before the gate was shut.
        if (slot == nullptr) add(haproxy::CommandKind::kEnableHealth);
        if (!has_init_state) add(haproxy::CommandKind::kSetHealthDown);
      }
      begin_to_serve();
      break;
    case Step::kTakeOut:
    case Step::kDrain:
      if (server.observed.weight > 0) set_weight(0);
      set_state(step == Step::kDrain ? haproxy::AdminState::kDrain : haproxy::AdminState::kMaint);
      break;
    case Step::kDelete: add(haproxy::CommandKind::kDelServer); break;
    case Step::kPurgeIdle:
      set_state(haproxy::AdminState::kDrain);
      set_state(haproxy::AdminState::kMaint);
      break;
  }
  return out;
}

/// haproxy.dry_run: what would be sent goes to the log, once for each change.
void Proxy::say_step(Instant now, std::uint32_t index, const Wanted& goal, Step step, Outbox& out) {
  Server& server = table_[index];
  FixedVector<WouldSend>& lines = out.would_send;
  const StepCommands commands = commands_of(index, goal.weight, step);
  if (lines.capacity() - lines.size() < commands.size()) {
    plan_at_ = earlier(plan_at_, now + options_.batch_gap);
    return;
  }
  const std::size_t before = lines.size();
  std::uint64_t mark = 1;
  for (const StepCommand& next : commands) {
    std::uint8_t memory[WouldSend::Text::capacity()];
    ByteWriter writer(memory);
    static_cast<void>(haproxy::encode(next.command, writer));
    std::string_view text = as_text(writer.written());
    while (!text.empty() && text.back() == '\n') text.remove_suffix(1);
    mark = hash64(as_bytes(text), mark);
    WouldSend& line = lines.emplace_back();
    line.proxy = static_cast<std::uint8_t>(number_);
    line.text.assign_cut(text);
  }
  const bool is_said = std::exchange(server.said_in_dry_run, mark) == mark;
  while (is_said && lines.size() > before) lines.pop_back();
}

/// Asks for the counters of servers that this batch takes out and, with `all_due`, of all that are out and not seen
/// drained.
bool Proxy::add_drain_polls(Instant now, bool all_due) {
  if (all_due) drain_poll_at_ = kNever;
  const auto goes_now = [&](const Server& server) {
    return server.last_step == Step::kTakeOut && server.step_batch == batch_ + 1;
  };
  uncounted_.erase_if([&](std::uint32_t index) {
    const Server& server = table_[index];
    const bool is_out = server.observed.in_maintenance() || goes_now(server);
    return !server.used || !server.observed.present || server.observed.drained || !is_out;
  });
  std::size_t polls = 0;
  const std::size_t size = uncounted_.size();
  for (std::size_t n = 0; n < size; ++n) {
    const std::size_t at = (drain_cursor_ + n) % size;
    const std::uint32_t index = uncounted_[at];
    const Server& server = table_[index];
    if (server.id == 0 || server.is_asked_for || (!all_due && !goes_now(server))) continue;
    const Goal goal = wanted_of(now, server).goal;
    const bool stays_out = goal == Goal::kOut || goal == Goal::kAbsent || goes_now(server) ||
                           (server.observed.in_maintenance() && server.observed.weight == 0) ||
                           (server.observed.is_slot && server.fact == Registry::kNone);
    if (!stays_out) continue;
    if (polls == kDrainPollsMax || !ask_for_row(index, server.id)) {
      drain_cursor_ = at;
      break;
    }
    ++polls;
  }
  if (polls == 0) return false;
  // However many they are: so that a storm of departures costs HAProxy no more than a thousand questions a second.
  drain_quiet_until_ = std::max(drain_quiet_until_, now) + kDrainPollPace * static_cast<int>(polls);
  drain_poll_at_ = earlier(drain_poll_at_, now + drain_poll_);
  drain_poll_ = std::min(drain_poll_ * 2, options_.drain_poll_max);
  return true;
}

/// When `act` has something to do if nothing else happens.
Instant Proxy::next_action() const {
  if (!session_.can_begin()) return kNever;
  if (dirty_ || !has_read_ || !touched_.empty() || wants_counts_) return batch_not_before_;
  const Instant poll_at = drain_poll_at_ == kNever ? kNever : std::max(drain_poll_at_, drain_quiet_until_);
  const Instant next = earlier(next_read_at_, earlier(plan_at_, poll_at));
  return std::max(next, batch_not_before_);
}

}  // namespace shoal::sidecar
