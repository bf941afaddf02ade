#include "sidecar/runtime/haproxy_instance.h"

#include <algorithm>
#include <utility>

#include "sidecar/table/former_servers.h"
#include "sidecar/table/slow_start.h"

namespace shoal::sidecar {
namespace {

// The server table is reread at this interval until it shows the new address of a `server-template` slot. The interval
// is short, because the slot cannot be enabled any earlier.
constexpr Duration kAddressPoll = 10ms;
// While HAProxy is unreachable, decisions are updated at most this often, so that a burst of changes shares one update.
constexpr Duration kUnseenPassGap = 20ms;
// shoal sometimes turns an operator's drain into maintenance, or back. It does so only if it read the server's state at
// most this long ago. The older the reading, the likelier shoal is to overwrite a newer command of the operator.
constexpr Duration kMarkValidFor = 100ms;
// If shoal manages servers only through haproxy.cfg, it reads HAProxy's server table this soon after a task changes, so
// that the next file includes what an operator has just set by hand.
constexpr Duration kReadBeforeWrite = 100ms;
// This limits the extra `show stat` queries that accompany each read of the server table. At a measured 0.1 to 0.2 ms
// each, they cost HAProxy about 10 ms in total.
constexpr std::size_t kDetailQueriesMax = 64;
constexpr std::string_view kCrashedTwice =
    "HAProxy crashed twice when servers were added to this backend, so it is paused; if it has `option "
    "external-check`, remove `check` from haproxy.backend.NAME.server_options";
constexpr std::string_view kExternalCheck =
    "the backend has `option external-check`, so adding a server with `check` would crash HAProxy; remove that "
    "option, or give the backend slots (`server-template`, haproxy.method)";
constexpr std::string_view kSlotsLackTls =
    "the task speaks TLS (task.protocol = \"https\"), and the slots of its backend do not; add `ssl verify none` to "
    "the backend's server-template, and reload HAProxy";
constexpr std::string_view kCommandTooLong = "the command for HAProxy is too long; shorten haproxy.server_options";

haproxy::SessionOptions session_options(const Options& options, std::size_t number) {
  haproxy::SessionOptions session = options.session;
  session.is_master = options.is_master[number];
  return session;
}

}  // namespace

HaproxyInstance::HaproxyInstance(Shared& shared, std::size_t number, Rng rng, Instant now)
    : number_(static_cast<std::uint8_t>(number)),
      shared_(shared),
      options_(shared.options),
      registry_(shared.registry),
      retry_policy_{shared.rng, options_.drain_poll_max, options_.refusal_backoff_min, options_.refusal_backoff_max},
      session_(session_options(options_, number), rng, now),
      table_(servers_max(options_), registry_.capacity()),
      schedule_(table_.capacity()),
      crashes_(ServerTable::kBackendsMax + 1),
      drains_(shared.goal_inputs(), table_),
      slots_(shared.goal_inputs(), table_, drains_, schedule_),
      backends_(options_, options_.sockets[number], session_, table_, slots_.slots()),
      rotation_(shared.goal_inputs(), shared.registry.endpoints(), shared.shares, table_, shared.connects, schedule_,
                backends_, rng.fork()),
      old_(shared.goal_inputs(), table_),
      saved_(shared.goal_inputs(), table_, slots_.slots(), schedule_),
      adoption_(shared.goal_inputs(), table_),
      checks_(options_, backends_, table_, crashes_, schedule_),
      requests_(options_, table_, slots_.slots()),
      meter_(options_, table_, session_, options_.is_master[number], now),
      positions_(table_, registry_),
      reader_(shared.goal_inputs(), table_, backends_, slots_, adoption_, drains_, rotation_, old_),
      batch_(options_, session_, table_, backends_),
      replies_(positions_, retry_policy_, session_, table_, slots_, batch_, counts_),
      next_read_at_(now),
      next_batch_at_(now) {
  rotation_.set_static_check([this](std::string_view backend) { return reader_.foreign_servers(backend) > 0; });
}

// ---- inputs

void HaproxyInstance::on_task_changed(Instant now, const TaskRecord& task, bool wants_server, bool left_a_server) {
  rotation_.gaps().on_task_changed(task);
  const std::uint32_t record = task.index;
  const auto backend = haproxy::BackendName::parse(task.announcement->pool);
  if (!task.has_server() || !backend) return;
  if (options_.reads_only) next_read_at_ = earlier(next_read_at_, now + kReadBeforeWrite);
  const std::uint32_t previous = table_.last_claimed_by(record);
  if (left_a_server && previous != ServerTable::kNone) schedule_.plan(previous);
  each_former_server(task, table_, registry_, [&](std::uint32_t former) {
    // The task has changed its port. An operator's drain or maintenance must carry over to the new server, so reread
    // the table in case one was just set.
    if (table_[former].decision().cause != Cause::kMoved) next_read_at_ = now;
    saved_.pass_on_mark(now, table_[former]);
    schedule_.plan(former);
  });
  long_holds_.on_task_changed(task);

  // A `server-template` slot may already have the task's address, in the current HAProxy process or in an old one.
  std::uint32_t row = table_.find(backend->view(), task.server.view());
  const bool has_none = row == ServerTable::kNone || !table_[row].is_in_haproxy();
  const std::uint32_t slot = has_none ? slots_.find_orphan(record) : SlotTable::kNone;
  const std::uint32_t old_row = has_none && session_.has_old() ? old_.find_unclaimed_slot(task) : ServerTable::kNone;
  const bool needs_row = wants_server || slot != SlotTable::kNone || old_row != ServerTable::kNone;
  if (row == ServerTable::kNone && needs_row) row = table_.find_or_add(*backend, task.server);
  if (row == ServerTable::kNone) return;
  Server& server = table_[row];
  server.speaks_http2 = task.announcement->role.speaks_http2;
  server.speaks_tls = task.announcement->role.speaks_tls;
  server.is_protected = task.announcement->role.is_protected;
  if (task.token != 0) server.token = task.token;
  // Leave a server out of the time-to-rotation metric if it was in rotation before its task announced itself.
  if (server.observed().in_rotation()) server.task.count_once(task.announcement.ready_since());
  if (slot != SlotTable::kNone) slots_.adopt(now, slot, row);
  if (old_row != ServerTable::kNone) old_.take_over(row, old_row);
  if (task.is_present() && registry_.claim_of(task).was_proven_since({})) {
    shared_.startup.on_claim(now, server.observed().present && server.decision().goal != Goal::kInRotation);
    if (now < shared_.startup.claims_end_at && (!has_read() || rotation_.gaps().has_unclaimed()))
      schedule_.plan_all_at(shared_.startup.claims_end_at);
  }
  table_.claim(row, record);
  rotation_.on_task_changed(now, row, task);
  server.retry.retry_at_once();
  // Discard earlier "idle" results from old HAProxy processes at once. The sidecar may reply to the departing task
  // before the next decision, and must not report it as drained based on stale counts.
  if (task.departs() && server.decision().goal != Goal::kAbsent) OldProcesses::poll_again(server);
  if (server.observed().is_draining()) drains_.poll_soon(now);
}

void HaproxyInstance::recheck(Instant now) {
  next_read_at_ = earlier(next_read_at_, now);
  for (Server& server : table_.rows()) {
    if (server.retry.is_refused()) server.retry.retry_at_once();
  }
}

void HaproxyInstance::advance(Instant now, Outbox& out) {
  Reporter report = reporter(out);
  status_.on_time_passed(report);
  requests_.on_info(session_.info());
  rotation_.set_seen(has_read());
  if (!has_read() && schedule_.is_due(now) && now >= next_unseen_pass_at_) decide_unseen(now, report);
  if (session_.can_begin() && now >= batch_not_before()) send_batch(now, out, report);
  old_.poll(now, session_);
}

/// Updates the decisions while HAProxy's server table cannot be read. They are still needed for status reports and for
/// the haproxy.cfg that shoal writes.
void HaproxyInstance::decide_unseen(Instant now, Reporter& report) {
  next_unseen_pass_at_ = now + kUnseenPassGap;
  rotation_.update(now, report);
  old_.poll_soon();
  schedule_.run([&](std::uint32_t row) {
    const Server& server = table_[row];
    const bool may_be_there = server.is_in_haproxy() || server.retry.is_in_doubt();
    if (server.used && !may_be_there && server.decision().goal == Goal::kAbsent) reader_.on_absent(now, row, report);
    return true;
  });
}

Instant HaproxyInstance::batch_not_before() const {
  return has_read() ? std::max(next_batch_at_, saved_.refill_at()) : next_batch_at_;
}

Instant HaproxyInstance::next_deadline() const {
  const Instant pass_at = std::max(next_unseen_pass_at_, schedule_.has_work() ? Instant{} : schedule_.next_deadline());
  const Instant next = earlier(session_.next_deadline(), has_read() ? kNever : pass_at);
  if (!session_.can_begin()) return next;
  Instant batch_at = batch_not_before();
  if (has_read() && !schedule_.has_work()) {
    batch_at =
        std::max(batch_at,
                 std::min({next_read_at_, schedule_.next_deadline(), drains_.next_deadline(), requests_.next_deadline(),
                           queues_.next_deadline(), variables_.next_deadline(), shutdowns_.next_deadline(),
                           long_holds_.next_deadline(), meter_.next_deadline(), pause_holds_.next_deadline()}));
  }
  return earlier(next, batch_at);
}

// ---- events and replies from HAProxy

void HaproxyInstance::handle_session_events(Instant now, Outbox& out) {
  using Kind = haproxy::SessionEvent::Kind;
  Reporter report = reporter(out);
  auto& events = out.session(number_).events;
  for (const haproxy::SessionEvent& event : events) {
    meter_.on_event(now, event);
    switch (event.kind) {
      case Kind::kUp: on_up(now, event, report); break;
      case Kind::kDown:
        status_.on_session_changed(report);
        saved_.on_down(now);
        crashes_.lost(now, event.unanswered ? batch_.last_sent() : 0);
        if (Event* const down = report.log(EventKind::kHaproxyDown, event.text)) down->loss = event.loss;
        break;
      case Kind::kRetired:
        crashes_.replaced_on_purpose();
        old_.on_retired(event, backends_, read_at_ != kNever, report);
        if (variables_.exist()) old_.expect_hand_over(event.slot);
        slots_.bind_marked_slots(now);
        saved_.on_retired(now, event.slot, session_);
        if (variables_.may_lease()) session_.keep_old_lease(event.slot);
        // The old process uses its own servers while the sidecar renews a deadline (the "lease"), and afterwards
        // forwards new requests to the new process. End the lease at once if there are static servers, because the
        // reload may have removed one of them, and the old process has stopped checking their health.
        if (reader_.has_foreign_beside_hand_over()) session_.end_old_lease(event.slot);
        break;
      case Kind::kOldCount: old_.on_count(event, report); break;
      case Kind::kOldTable: saved_.on_old_table(now, event.slot, event.text); break;
      case Kind::kOldTraffic: break;
      case Kind::kOldGone:
        saved_.on_old_table(now, event.slot, {});
        old_.on_gone(now, event, report);
        break;
      case Kind::kReply: on_reply(now, event, report); break;
      case Kind::kBatchDone:
        crashes_.answered(batch_.last_sent());
        // Back off if the server table could not be read, for example because the socket is below operator level.
        next_batch_at_ = now + (has_read() ? options_.batch_gap : options_.refusal_backoff_min);
        break;
    }
  }
  events.clear();
}

void HaproxyInstance::on_up(Instant now, const haproxy::SessionEvent& event, Reporter& report) {
  status_.on_session_changed(report);
  next_read_at_ = next_batch_at_ = now;
  report.log(event.replaced ? EventKind::kHaproxyReplaced : EventKind::kHaproxyUp, event.text);
  const std::string_view fault = session_.traits().fault;
  if (!fault.empty() && fault != std::exchange(reported_fault_, fault)) {
    if (Event* const logged = report.log(EventKind::kHaproxyFault, fault))
      logged->is_cured_by_redispatch = session_.traits().redispatch_cures_fault;
  }
  const haproxy::Level level = session_.level();
  const bool is_low = level == haproxy::Level::kUser || level == haproxy::Level::kOperator;
  if (is_low && !std::exchange(has_reported_level_, true)) {
    report.log(EventKind::kSocketLevel, level == haproxy::Level::kUser ? "user" : "operator");
  }
  for (Server& server : table_.rows()) server.retry.on_reconnect();
  positions_.on_reconnect();
  if (event.replaced) slots_.bind_marked_slots(now);
  saved_.on_up(now, event.replaced);
  variables_.on_up(event.replaced);
  event.replaced ? on_replaced(now, report) : crashes_.still_there();
}

/// Resets the per-process state when a new HAProxy process appears, and checks whether the previous process crashed.
void HaproxyInstance::on_replaced(Instant now, Reporter& report) {
  for (Server& server : table_.rows()) {
    OldProcesses::remember_address(server);
    HealthChecks::on_process_replaced(server);
    SlowStart::on_process_replaced(server);
    if (server.stats != nullptr) server.stats->traffic.on_process_replaced();
    CheckGaps::on_process_replaced(server);
    server.observe_absence();
  }
  slots_.reset();
  queues_.on_replaced();
  report.backends_changed();
  const auto log = [&](EventKind kind, std::uint32_t backend) {
    Event* const event = backend < ServerTable::kBackendsMax ? report.log(kind) : nullptr;
    if (event != nullptr) event->pool = table_.backend_name(backend);
  };
  const Crashes::Suspects verdict = crashes_.up_again(now);
  log(EventKind::kPoolLeftOut, verdict.left_out);
  log(EventKind::kPoolWithoutChecks, verdict.without_checks);
}

void HaproxyInstance::on_reply(Instant now, const haproxy::SessionEvent& event, Reporter& report) {
  using Kind = haproxy::CommandKind;
  switch (event.command) {
    case Kind::kShowInfo:
    case Kind::kShowBackendTraffic:
    case Kind::kShowFailures:
    case Kind::kShutdownSessions:
    case Kind::kUnlockVariables:
    case Kind::kSetVariable:
    case Kind::kWaitForThreads: return;
    case Kind::kGetHold: return variables_.on_answer(event.outcome == haproxy::Outcome::kDone);
    case Kind::kShowQueues:
      if ((event.tag & PauseHolds::kTagBit) != 0) return pause_holds_.on_reply(now, event.tag, event.text);
      return queues_.on_reply(now, event.tag, event.text, report);
    case Kind::kShowSessions: return shutdowns_.on_sessions(event.text);
    case Kind::kShowBackend: return backends_.on_names(event.text, report);
    case Kind::kShowPools: return backends_.on_configuration(event.text, report);
    case Kind::kShowTlsFiles: return backends_.on_tls_files(static_cast<haproxy::TlsFiles>(event.tag), event.text);
    case Kind::kShowCounts: {
      const RequestCounter::Reading reading = requests_.on_servers(now, event.text);
      return rotation_.on_counters(now, reading.rows, reading.queued);
    }
    case Kind::kShowBackendCounts: return requests_.on_backends(now, event.text);
    case Kind::kShowServersState: return on_table(now, event.text, report);
    case Kind::kShowStat: return on_stat_row(now, event, report);
    case Kind::kAddServer:
    case Kind::kEnableHealth:
    case Kind::kDisableHealth:
    case Kind::kEnableServer:
    case Kind::kEnableCookies:
    case Kind::kSetCookieKey:
    case Kind::kSetState:
    case Kind::kSetWeight:
    case Kind::kSetMaxconn:
    case Kind::kSetHealth:
    case Kind::kSetAddress:
    case Kind::kDelServer: return replies_.on_reply(now, event, report);
  }
}

void HaproxyInstance::on_table(Instant now, std::string_view reply, Reporter& report) {
  const TableReader::Result result = reader_.read_table(now, reply, report);
  if (result == TableReader::Result::kMalformed) return;  // The next batch asks again.
  status_.on_table_read(report);
  read_at_ = now;
  backends_.report_configured_fault(report);
  schedule_.plan_all();
  for (const Server& server : table_.rows()) saved_.pass_on_mark(now, server);
  checks_.on_table();
  rotation_.gaps().on_table(now, sent_at_);
  const bool is_address_pending = result == TableReader::Result::kAddressPending;
  saved_.set_addresses_pending(is_address_pending);
  next_read_at_ =
      is_address_pending ? now + kAddressPoll : earlier(checks_.next_poll(now), now + options_.reconcile_interval);
  next_read_at_ = std::min({next_read_at_, rotation_.gaps().next_poll(now), rotation_.next_poll(now)});
}

/// Handles one row of `show stat`, which was requested to verify a change, to poll a drain, or by query_details().
void HaproxyInstance::on_stat_row(Instant now, const haproxy::SessionEvent& event, Reporter& report) {
  const std::uint32_t row = event.tag;
  Server& server = table_[row];
  const bool follows_step = server.retry.take_expected_row();
  if (follows_step) {
    schedule_.plan(row);
    if (!reader_.read_row(now, row, event.text, report)) next_read_at_ = now;
  }
  if (event.outcome != haproxy::Outcome::kDone || !server.used) return;
  if (!server.observed().in_maintenance()) {
    if (follows_step) return;
    rotation_.gaps().on_history(now, server, event.text);
    if (server.observed().in_rotation()) return backends_.on_cookie_row(server, event.text, report);
    return checks_.on_failing_row(server, event.text, report);
  }
  const haproxy::ServerName name = name_in_haproxy(server, registry_.server_prefix());
  const auto counters = haproxy::parse_counters(event.text, server.backend.view(), name.view());
  if (!counters || !drains_.on_count(now, server, counters->queued + counters->sessions, report)) return;
  schedule_.plan(row);
  // Free a `server-template` slot that was in maintenance before the sidecar started and belongs to no task.
  const bool is_spare = server.slot.exists() && !server.task.has_record();
  if (is_spare && options_.may_change_haproxy()) return reader_.on_absent(now, row, report);
  if (!server.old.may_exist()) report.log(EventKind::kServerDrained, server);
}

// ---- commands to HAProxy

void HaproxyInstance::send_batch(Instant now, Outbox& out, Reporter& report) {
  batch_.clear();
  backends_.options().begin_batch();
  const bool has_steps = has_read() && schedule_.is_due(now) && plan_steps(now, report);
  const bool reads_table = !has_read() || now >= next_read_at_;
  if (reads_table) backends_.query_names();
  if (!has_read()) backends_.query_configuration();
  if (!has_read() && !options_.dry_run) variables_.query();
  // To verify the changes, read back only the changed rows if possible. While servers are being restored after a crash
  // of HAProxy (is_careful()), read the whole table instead.
  if (has_steps && !reads_table && !crashes_.is_careful() && batch_.can_query_rows()) {
    batch_.query_rows();
  } else if (reads_table || has_steps) {
    batch_.query_table();
    // If the connection breaks during this batch, on_up() schedules an immediate read.
    next_read_at_ = now + options_.reconcile_interval;
  }
  if (reads_table && has_read()) query_details(now);
  const bool polls_all = reads_table || now >= drains_.next_deadline();
  const bool has_polls = (has_steps || polls_all) && drains_.add_polls(now, polls_all, batch_);
  requests_.set_alert(now, rotation_.succession().is_alert(now) || rotation_.warm_ups().is_alert(now));
  const bool has_counts = has_read() && requests_.add_queries(now, reads_table, backends_, session_);
  const bool has_shutdowns = has_read() && shutdowns_.add_commands(now, session_);
  if (has_read()) {
    meter_.add_query(now, reads_table);
    queues_.add_polls(now, session_);
    variables_.renew_lease(now);
    long_holds_.renew(now);
    pause_holds_.add_commands(now);
    saved_.restore_health(session_);
  }
  const bool has_commands = session_.batch_room() < options_.session.batch_commands_max;
  if (!has_commands && !has_steps && !has_shutdowns && !has_polls && !has_counts) return;
  counts_.commands += batch_.send(now, out.session(number_));
  sent_at_ = now;
  ++report.counts().batches;
}

/// Queries what `show servers state` omits: why a health check fails, whether it failed earlier, and whether cookies
/// work.
void HaproxyInstance::query_details(Instant now) {
  backends_.query_missing_files();
  const bool tests_cookies = backends_.has_untested_cookies();
  std::size_t queries = 0;
  for (std::uint32_t row = 0; row < table_.size() && queries < kDetailQueriesMax; ++row) {
    const Server& server = table_[row];
    const Observed& observed = server.observed();
    const bool is_enabled = observed.is_enabled() || server.fails_check();
    if (server.id() == 0 || !is_enabled || server.retry.is_taken_out_by(batch_.number())) continue;
    const bool is_wanted =
        observed.in_rotation() ? tests_cookies && backends_.begin_cookie_test(row) : observed.has_check;
    if ((is_wanted || rotation_.gaps().wants_history(now, server)) && batch_.query_row(row, server.id())) ++queries;
  }
}

/// Adds the pending server changes ("steps") to the batch. Returns true if there are any.
bool HaproxyInstance::plan_steps(Instant now, Reporter& report) {
  if (crashes_.is_careful()) schedule_.plan_all();
  rotation_.pauses().set_hold(variables_.exist());
  rotation_.update(now, report);
  old_.poll_soon();
  next_read_at_ = earlier(next_read_at_, rotation_.next_poll(now));
  schedule_.run([&](std::uint32_t row) { return plan_server(now, row, report); });
  if (!schedule_.has_work()) queues_.end_pass();
  variables_.on_pass(summarize_pass());
  batch_.add_steps([this](const PlannedStep& planned) { return commands_for(planned); },
                   [&](Server& server, const haproxy::Command& command, bool is_added) {
                     if (is_added) SlowStart::on_command(now, server, command);
                     if (is_added) return checks_.on_command(now, server, command);
                     server.retry.retry_at_once();
                     server.retry.refuse(now, haproxy::Outcome::kRefused, kCommandTooLong, retry_policy_);
                   });
  return !batch_.steps().empty() || (options_.may_change_haproxy() && checks_.start_withheld(now, session_));
}

ProcessVariables::Pass HaproxyInstance::summarize_pass() const {
  ProcessVariables::Pass pass;
  pass.waits = schedule_.has_work() || saved_.are_addresses_pending() || backends_.options().is_awaited();
  for (const PlannedStep& planned : batch_.steps()) {
    pass.adds = pass.adds || brings_in(planned.step);
    pass.restores = pass.restores || (brings_in(planned.step) && table_[planned.row].saved.exists());
  }
  return pass;
}

/// Adds the server's next step to the batch, unless it needs none or has to wait. Returns false if the batch is full.
bool HaproxyInstance::plan_server(Instant now, std::uint32_t row, Reporter& report) {
  Server& server = table_[row];
  // If the result of the server's last step is unknown, skip it. It is planned again once its row has been read.
  if (!server.used || server.retry.is_in_doubt()) return true;
  PlannedStep planned = choose_step(now, row, report);
  if (planned.step == Step::kNone && slots_.must_give_way(server)) planned.step = Step::kDelete;
  ShareProgress::on_step(server, planned.step);
  if (planned.step == Step::kNone) server.dry_run_hash = 0;
  if (planned.step == Step::kNone && server.observed().present && server.retry.is_refused()) {
    server.retry.clear_refusal();  // The refusal is obsolete, because the server is in the desired state.
    report.status_changed(server);
    schedule_.plan_all();
  }
  if (planned.step == Step::kNone || options_.reads_only) return true;
  if ((planned.step == Step::kCloseMark || planned.step == Step::kOpenMark) && now - read_at_ > kMarkValidFor) {
    next_read_at_ = now;  // Reread the table first, because the operator may have changed the server's state.
    return true;
  }
  if (planned.step == Step::kAdd && !backends_.may_exist(server.backend.view())) return true;
  // A slot is not deleted. It stays in maintenance until another task needs it.
  if (planned.step == Step::kDelete && server.slot.exists()) {
    if (options_.dry_run) return true;
    report.log(EventKind::kSlotFreed, server);
    reader_.on_absent(now, row, report);
    if (server.used) schedule_.plan_all();  // If the row survives, its task has a new address and needs another slot.
    return true;
  }
  if (brings_in(planned.step) && server.decision().awaits_turn) return true;
  if (brings_in(planned.step) && must_wait_after_crash(now, server, report)) return true;
  const bool needs_slot = planned.step == Step::kAdd && uses_slots(server);
  if (planned.step == Step::kAdd && !needs_slot && !may_add(now, server, report)) return true;
  if (brings_in(planned.step) && (needs_slot || server.slot.exists()) && slots_.lack_tls_for(server)) {
    replies_.refuse(now, server, haproxy::Outcome::kNoSlot, kSlotsLackTls, report);
    return true;
  }
  if (needs_slot && !assign_slot(now, row, report)) return true;
  planned.weight = slots_.allowed_weight(server, planned.weight);
  if (planned.step == Step::kAdd) positions_.choose_id(row);
  if (options_.dry_run) {
    const bool is_logged = log_dry_run(commands_for(planned), number_, server.dry_run_hash, report.dry_run_lines());
    if (!is_logged) schedule_.plan_all_at(now + options_.batch_gap);
    return true;
  }
  if (server.retry.must_wait(now)) {
    schedule_.plan_all_at(server.retry.not_before());
    return true;
  }
  if (queues_.delays(now, server, planned.step)) return true;
  if (!batch_.has_room_for_step()) return false;
  add_step(now, planned);
  return true;
}

PlannedStep HaproxyInstance::choose_step(Instant now, std::uint32_t row, Reporter& report) {
  Server& server = table_[row];
  if (server.adoption.is_foreign()) {
    adoption_.update(now, server, report);
    rotation_.update_foreign(now, row, report);
    schedule_.plan_with_others(row);
  }
  const Step check_step = options_.may_change_haproxy() ? rotation_.gaps().check_step(now, server) : Step::kNone;
  if (check_step != Step::kNone) return {row, 0, check_step};
  Decision goal = server.decision();
  goal.weight = slots_.allowed_weight(server, goal.weight);
  if (goal.goal == Goal::kInRotation && slots_.has_left_inherited_mark(server) && options_.may_change_haproxy()) {
    // An operator disabled this slot for a different address. Release it unchanged, and give the task another slot.
    reader_.on_absent(now, row, report);
    schedule_.plan_all();
    return {};
  }
  const Endpoint endpoint = wanted_endpoint(server, registry_);
  const std::uint16_t full_weight = goal.weight;
  const Duration slowstart = backends_.server_options(server.backend.view()).slowstart();
  schedule_.plan_all_at(SlowStart::apply(now, server, slowstart, goal.weight));
  if (server.saved.exists() && server.observed().is_draining()) drains_.poll_soon(now);
  std::optional<PlannedStep> planned = saved_.next_step(now, row, goal, endpoint, report);
  if (!planned) {
    const NextStep next = next_step(goal, endpoint, server.observed(), now);
    schedule_.plan_all_at(next.not_before);
    planned = {row, goal.weight, next.step};
    if (!server.is_in_haproxy() && target_of(goal, endpoint, {}).admin == haproxy::AdminState::kDrain &&
        backends_.adds_in_drain(server.backend.view()) && !uses_slots(server)) {
      planned = {row, 0, Step::kAdd, haproxy::AdminState::kDrain};
    }
  }
  planned->full_weight = full_weight;
  return *planned;
}

/// Returns true if the server must wait because HAProxy has crashed (crashes.h). Either its backend is paused as the
/// likely cause, or servers are being restored one backend at a time and it is another backend's turn.
bool HaproxyInstance::must_wait_after_crash(Instant now, Server& server, Reporter& report) {
  const Instant until = crashes_.left_out_until(now, server.backend_number);
  if (until != kNever) {
    schedule_.plan_all_at(until);
    server.retry.wait_until(until);
    replies_.refuse(now, server, haproxy::Outcome::kLeftOut, kCrashedTwice, report);
    return true;
  }
  if (!crashes_.is_careful() || batch_.steps().empty()) return false;
  if (table_[batch_.steps().front().row].backend_number == server.backend_number) return false;
  schedule_.plan_all();
  return true;
}

bool HaproxyInstance::would_crash_on_add(const Server& server) const {
  const std::string_view backend = server.backend.view();
  return backends_.options().config(backend).has_external_check && backends_.server_options(backend).has_check();
}

/// Returns true if `add server` is known to be safe. Marks the server as refused if the command would crash HAProxy.
bool HaproxyInstance::may_add(Instant now, Server& server, Reporter& report) {
  if (backends_.options().is_awaited()) return !backends_.server_options(server.backend.view()).has_check();
  if (!would_crash_on_add(server)) {
    if (server.retry.refusal() == haproxy::Outcome::kWouldCrash) server.retry.clear_refusal();
    return true;
  }
  replies_.refuse(now, server, haproxy::Outcome::kWouldCrash, kExternalCheck, report);
  // Do not back off, because nothing was sent, and corrected settings should apply at once.
  server.retry.retry_at_once();
  return false;
}

bool HaproxyInstance::uses_slots(const Server& server) const {
  if (slots_.uses_slots(server.backend_number, session_.traits())) return true;
  return options_.method_of(server.backend.view()) == Method::kAuto &&
         slots_.slots().pool(server.backend_number).slots > 0 && would_crash_on_add(server);
}

bool HaproxyInstance::assign_slot(Instant now, std::uint32_t row, Reporter& report) {
  const SlotAllocator::Assignment assignment = slots_.assign(now, row);
  if (assignment == SlotAllocator::Assignment::kAssigned) return true;
  Server& server = table_[row];
  if (assignment == SlotAllocator::Assignment::kNoSlot) {
    server.retry.retry_at_once();  // Clear the previous backoff, so that refuse() starts a new one.
    replies_.refuse(now, server, haproxy::Outcome::kNoSlot, slots_.why_no_slot(server), report);
  }
  schedule_.plan_all_at(server.retry.not_before());
  return false;
}

void HaproxyInstance::add_step(Instant now, const PlannedStep& planned) {
  Server& server = table_[planned.row];
  batch_.plan(planned, commands_for(planned).size());
  server.retry.on_step(now, planned.step, batch_.number(), retry_policy_);
  checks_.on_step(server, planned.step);
  SavedStates::on_step(server, planned.step);
  if (rotation_.gaps().on_step(now, server, planned.step)) next_read_at_ = now;
  if (brings_in(planned.step)) crashes_.comes(batch_.number(), server.backend_number);
  if (planned.step == Step::kTakeOut) drains_.watch(planned.row);
  // Idle connections are purged at every nth refusal of `del server`. Advance the count, so that the next step is
  // another `del server` and not another purge.
  if (planned.step == Step::kPurgeIdle) server.count_delete_refusal();
}

StepCommands HaproxyInstance::commands_for(const PlannedStep& planned) const {
  const Server& server = table_[planned.row];
  const StepContext context{
      .traits = session_.traits(),
      .server_options = backends_.server_options(server.backend.view()),
      .name = name_in_haproxy(server, registry_.server_prefix()),
      .endpoint = planned.step == Step::kAdd ? endpoint_of(server, registry_) : Endpoint{},
      .backend = backends_.find(server.backend.view()),
      .slot = server.slot.exists() ? &slots_.slots()[server.slot.index()] : nullptr,
      .check_first = checks_.checks_first(server),
      .may_check = checks_.may_start(server),
      .omits_check = !crashes_.has_checks(server.backend_number),
      .needs_cookie_key = backends_.needs_cookie_key(server),
      .speaks_http2 = server.speaks_http2,
      .speaks_tls = server.speaks_tls,
      .default_options = planned.step == Step::kAdd ? backends_.default_options(server.backend.view()) : "",
      .cookie_secret = options_.cookie_secret,
  };
  return commands_of(planned, server, context);
}

}  // namespace shoal::sidecar
