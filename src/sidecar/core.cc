#include "sidecar/core.h"

#include <algorithm>
#include <utility>

#include "sidecar/policy/lease_wait.h"
#include "sidecar/table/explain.h"
#include "sidecar/task_status.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kEtcdReadWithin = 2s;  // As a rule, if it runs. Keys from the state file wait for that.

}  // namespace

Core::Core(const Options& options, Rng rng, Instant now)
    : shared_(options, rng, now),
      options_(shared_.options),
      registry_(shared_.registry),
      probes_(registry_, options_.policy, shared_.connects, shared_.rng.fork()),
      proxies_(options.sockets.size()) {
  SHOAL_ASSERT(!options.sockets.empty());
  registry_.endpoints().on_start(now);
  for (std::size_t i = 0; i < options.sockets.size(); ++i) {
    proxies_.emplace_back(shared_, i, shared_.rng.fork(), now);
  }
}

void Core::begin_input(Instant now, const Outbox& out) {
  SHOAL_ASSERT(now >= shared_.now);
  SHOAL_ASSERT(out.empty() && out.proxies() == proxies_.size());
  shared_.now = now;
}

// ---- records

void Core::on_wish(Instant now, std::string_view node, announce::Wish wish, Outbox& out) {
  begin_input(now, out);
  registry_.set_wish(node, wish);
  registry_.each_of_node(registry_.find(node), [this](std::uint32_t index) { regroup(index); });
  pump(now, out);
}

void Core::end_ejections(Instant now, std::string_view node, Outbox& out) {
  begin_input(now, out);
  registry_.each_of_node(registry_.find(node), [&](std::uint32_t index) {
    for (HaproxyInstance& proxy : proxies_) proxy.rotation().ejector().lift(now, registry_[index]);
  });
  pump(now, out);
}

void Core::on_failing_flag(Instant now, std::string_view node, bool is_raised, Outbox& out) {
  begin_input(now, out);
  const std::uint32_t index = registry_.find(node);
  if (index != Registry::kNone) registry_[index].has_failing_flag = is_raised;
  pump(now, out);
}

void Core::regroup(std::uint32_t index) {
  if (!shared_.shares.is_active() || !shared_.shares.assign_group(registry_[index], false)) return;
  ++shared_.changes.file;
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
}

void Core::on_shares_changed(std::string_view backend) {
  ++shared_.changes.file;
  // A rule keeps its number, and its tasks their sides, if only its version or memory has changed.
  const BackendRule* const rule = shared_.shares.find(backend);
  const bool is_rule_new = rule == nullptr || rule->number == shared_.shares.changes();
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    TaskRecord& record = registry_[i];
    if (record.used) shared_.shares.assign_group(record, is_rule_new && record.announcement->pool == backend);
  }
  shared_.shares.take_census(shared_.now, registry_, backend);
  for (HaproxyInstance& proxy : proxies_) {
    proxy.rotation().shares().on_rules_changed(backend);
    proxy.count_requests();  // From here on they count for the new rule.
  }
}

void Core::change(Instant now, const Options& options, Outbox& out) {
  begin_input(now, out);
  // The caller matches every member's tags against these rules next, so they cannot wait with the rest.
  shared_.options.policy.members = options.policy.members;
  new_options_ = options;
  pump(now, out);
}

/// Commands under way borrow their server options.
void Core::take_new_options(Instant now) {
  const auto is_quiet = [](const HaproxyInstance& proxy) {
    return !proxy.session().is_up() || proxy.session().can_begin();
  };
  if (!new_options_ || !std::all_of(proxies_.begin(), proxies_.end(), is_quiet)) return;
  Options& options = shared_.options;
  options.policy.pools = new_options_->policy.pools;
  options.policy.grace = new_options_->policy.grace;
  options.policy.removal_floor = new_options_->policy.removal_floor;
  options.server_options = new_options_->server_options;
  options.pool_options = new_options_->pool_options;
  options.eject = new_options_->eject;
  options.adopt = new_options_->adopt;
  options.reconcile_interval = new_options_->reconcile_interval;
  if (options.cookie_secret != new_options_->cookie_secret) {
    options.cookie_secret = new_options_->cookie_secret;
    for (HaproxyInstance& proxy : proxies_) proxy.on_new_cookie_secret();
  }
  new_options_.reset();
  for (HaproxyInstance& proxy : proxies_) proxy.backend_options().on_settings_changed();
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    if (registry_[i].used) fact_changed(now, i);
  }
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
}

void Core::count_requests(Instant now, Outbox& out) {
  begin_input(now, out);
  for (HaproxyInstance& proxy : proxies_) proxy.count_requests();
  pump(now, out);
}

void Core::read_meters(Instant now, Outbox& out) {
  begin_input(now, out);
  for (HaproxyInstance& proxy : proxies_) proxy.meter().read_now(now);
  pump(now, out);
}

void Core::recheck(Instant now, Outbox& out) {
  begin_input(now, out);
  for (std::uint32_t i = 0; i < registry_.size(); ++i) registry_.probe_again(now, i);
  for (HaproxyInstance& proxy : proxies_) proxy.recheck(now);
  pump(now, out);
}

bool Core::has_counted(Instant since) const {
  return std::all_of(proxies_.begin(), proxies_.end(), [since](const HaproxyInstance& proxy) {
    return !proxy.session().is_up() ||
           (proxy.requests().counted_at() != kNever && proxy.requests().counted_at() >= since);
  });
}

void Core::on_cluster_ready(Instant now, Outbox& out) {
  begin_input(now, out);
  shared_.startup.cluster_ready_at = std::min(shared_.startup.cluster_ready_at, now);
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
  pump(now, out);
}

void Core::remember(Instant now, const LastServer& server, Outbox& out) {
  begin_input(now, out);
  const std::uint32_t index = registry_.remember(now, server);
  if (index != Registry::kNone) {
    has_remembered_ = true;
    if (!registry_[index].is_further()) probes_.probe_gossip_port(now, registry_[index]);
    if (registry_[index].by_key && options_.has_keys) registry_.endpoints().withhold(index, now + kEtcdReadWithin);
  }
  pump(now, out);
}

void Core::restore_tenures(Instant now, std::span<const SavedTenure> tenures) {
  for (const SavedTenure& tenure : tenures) registry_.endpoints().restore_tenure(now, tenure);
}

void Core::end_tenures(Instant now, const std::function<bool(std::uint64_t token)>& is_revoked, Outbox& out) {
  begin_input(now, out);
  registry_.endpoints().end_tenures(now, is_revoked);
  pump(now, out);
}

void Core::on_file_servers(Instant now, std::span<const haproxy::FileServer> lines, Outbox& out) {
  begin_input(now, out);
  if (!has_read_a_table()) {
    for (const haproxy::FileServer& line : lines) proxies_[0].rotation().on_file_server(now, line);
  }
  pump(now, out);
}

void Core::follow_file(Instant now, const FileState& file) {
  if (!loads_.follow(now, file, proxies_.view())) return;
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    if (registry_[i].used && registry_[i].departs()) shared_.changes.statuses.insert(i);
  }
}

/// Whom gossip had time to find and did not.
void Core::give_up_remembered(Instant now) {
  has_remembered_ = false;
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    const TaskRecord& record = registry_[i];
    if (!record.is_remembered() || record.is_further()) continue;
    if (record.by_key && options_.has_keys) continue;  // The store says what became of it.
    registry_.on_member(now, record.node.view(), record.membership.address(), MemberStatus::kFailed);
  }
}

void Core::take_changed_facts(Instant now) {
  if (std::exchange(shared_.changes.backends, false)) {
    for (std::uint32_t i = 0; i < registry_.size(); ++i) {
      if (registry_[i].used && registry_[i].announcement.exists())
        registry_.set_servable(now, i, is_servable(registry_[i]));
    }
  }
  std::uint32_t index = 0;
  while (registry_.take_changed(index)) fact_changed(now, index);
}

void Core::fact_changed(Instant now, std::uint32_t index) {
  TaskRecord& record = registry_[index];
  ++shared_.changes.file;
  shared_.changes.statuses.insert(index);
  shared_.shares.on_task_heard(now, record);
  if (shared_.shares.is_active()) shared_.shares.assign_group(record, false);
  record.lacks_protection = shared_.routes == nullptr && record.announcement->role.is_protected;
  if (shared_.routes != nullptr) judge_routes(record);
  const Candidate task = candidate(record);
  const bool is_refused = task.cause == Cause::kNotAllowed && task.intent == Intent::kRemove && !record.is_unrouted &&
                          !record.lacks_protection;
  if (!std::exchange(record.is_refused, is_refused) && is_refused) ++shared_.changes.counts.members_refused;
  verify(now, record, task);
  if (record.membership.status() == MemberStatus::kReaped && record.membership.is_known())
    facts_at_ = earlier(facts_at_, now + 1ms);
  if (record.announcement.exists()) registry_.set_servable(now, index, is_servable(record));
  const bool left_a_server = std::exchange(record.server_changed, false);
  for (HaproxyInstance& proxy : proxies_) proxy.on_task_changed(now, record, wants_server(task), left_a_server);
}

void Core::judge_routes(TaskRecord& record) {
  record.is_unrouted = false;
  const bool is_allowed = objection(record, options_.policy) == Objection::kNone;
  const bool is_ready = record.announcement->state == announce::TaskState::kReady && candidate(record).is_verified;
  record.is_unrouted = !shared_.routes->admits(record, is_allowed, is_ready) && is_allowed;
  record.is_withheld = shared_.routes->withholds(record);
}

void Core::on_routes_changed(Instant now, std::span<const std::uint32_t> records, Outbox& out) {
  begin_input(now, out);
  for (const std::uint32_t index : records) {
    if (registry_[index].used) fact_changed(now, index);
  }
  pump(now, out);
}

Candidate Core::candidate(const TaskRecord& record) const {
  return candidate_of(shared_.now, record, registry_.claim_of(record), options_.policy);
}

void Core::verify(Instant now, TaskRecord& record, const Candidate& task) {
  facts_at_ = earlier(facts_at_, task.changes_at);
  if (wants_server(task) && !task.is_verified) facts_at_ = earlier(facts_at_, probes_.verify(now, record));
}

/// False only when it is sure that no HAProxy will take it as it is.
bool Core::is_servable(const TaskRecord& record) const {
  if (objection(record, options_.policy) != Objection::kNone) return false;
  return std::any_of(proxies_.begin(), proxies_.end(),
                     [&](const HaproxyInstance& proxy) { return proxy.status().may_take(record); });
}

bool Core::is_in_any_table(const TaskRecord& record) const {
  return std::any_of(proxies_.begin(), proxies_.end(), [&record](const HaproxyInstance& proxy) {
    const Server* const server = proxy.find(record);
    if (server == nullptr) return false;
    // A held one is put back when HAProxy restarts, and a missing one counts for the floor.
    const Decision& decision = server->decision();
    return server->observed().present || (decision.hold != Hold::kNone && decision.goal != Goal::kAbsent);
  });
}

bool Core::is_kept(const TaskRecord& record) const {
  return std::any_of(proxies_.begin(), proxies_.end(), [&record](const HaproxyInstance& proxy) {
    const Server* const server = proxy.find(record);
    return server != nullptr && server->decision().is_kept();
  });
}

bool Core::is_for_last_pool(const TaskRecord& record) const {
  if (!record.announcement.exists() || registry_.claim_of(record).needs_proof(shared_.now)) return false;
  if (record.is_withheld) return false;
  const Candidate task = candidate(record);
  if (wants_server(task)) return task.intent == Intent::kServe && task.suspicion == Suspicion::kNone;
  return record.announcement->state == announce::TaskState::kReady && is_kept(record);
}

/// Records whose wanted state changes by time alone: grace, a place to be asked again, reaped members.
void Core::sweep_facts(Instant now) {
  facts_at_ = kNever;
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    TaskRecord& record = registry_[i];
    if (!record.used) continue;
    if (record.membership.is_known() && record.membership.status() == MemberStatus::kReaped) {
      if ((record.announcement.exists() && is_in_any_table(record)) ||
          (!record.is_further() && record.next != Registry::kNone)) {
        facts_at_ = earlier(facts_at_, now + options_.reconcile_interval);
      } else {
        registry_.forget(now, i);
      }
      continue;
    }
    const Candidate task = candidate(record);
    verify(now, record, task);
    const bool lacks_row = wants_server(task) && task.intent == Intent::kServe && proxies_[0].find(record) == nullptr;
    if (lacks_row) fact_changed(now, i);
  }
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
}

// ---- keys of etcd

void Core::on_key(Instant now, const KeyFact& said, Outbox& out) {
  begin_input(now, out);
  const std::string_view node = said.node;
  const std::uint32_t index = registry_.on_member(now, node, said.value.place.addr, said.status);
  if (index == Registry::kNone) return pump(now, out);
  if (!said.moved_from.empty()) registry_.on_key_moved(now, said.moved_from, index);
  registry_[index].doubted_until = said.doubted_until;
  if (said.is_withdrawn || said.status == MemberStatus::kAlive) registry_[index].is_withdrawn = said.is_withdrawn;
  if (said.is_unready || said.status == MemberStatus::kAlive) registry_[index].is_key_unready = said.is_unready;
  if (said.status != MemberStatus::kAlive) return pump(now, out);
  const KeyValue& key = said.value;
  registry_[index].owner = key.owner;
  if (key.draining) {
    static_cast<void>(
        registry_.on_departure(now, node, {.port = key.place.port, .pool = key.pool, .is_backup = key.role.is_backup}));
  } else {
    registry_[index].has_failing_flag = false;
    static_cast<void>(registry_.on_announcement(
        now, node, {.port = key.place.port, .pool = key.pool, .weight = key.weight, .role = key.role}));
  }
  regroup(index);
  pump(now, out);
}

/// The key's next renewal may be far off. Stops waiting for it if its backend cannot do without the server.
void Core::end_long_wait(Instant now, const TaskRecord& key) {
  BackendPolicy policy{.floor_percent = options_.policy.removal_floor};
  if (const BackendRule* const found = shared_.shares.find(key.announcement->pool)) {
    policy.rule = &found->rule;
    policy.rolled_back = found->rolled_back();
  }
  const auto preference = [&policy](const TaskRecord& task) {
    return preference_of(policy, task.group.side, task.announcement->role.is_backup);
  };
  LeaseWait wait;
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    const TaskRecord& task = registry_[i];
    const ClaimState& claim = registry_.endpoints()[i];
    if (!claim.is_serving() || task.announcement->pool != key.announcement->pool) continue;
    if (task.wish != announce::Wish::kNone) continue;
    wait.add(preference(task), !claim.needs_proof(now) && !task.silence.is_silent() && !task.reachability.has_failed());
  }
  if (wait.ends_for(preference(key), policy.floor_percent)) registry_.endpoints().excuse(now, key.index);
}

void Core::on_lease(Instant now, const LeaseFact& fact, Outbox& out) {
  begin_input(now, out);
  switch (fact.kind) {
    case LeaseFact::Kind::kCanAsk: registry_.endpoints().set_can_ask_leases(now, true); break;
    case LeaseFact::Kind::kCannotAsk: registry_.endpoints().set_can_ask_leases(now, false); break;
    case LeaseFact::Kind::kWatchLost: registry_.endpoints().on_watch_lost(now); break;
    case LeaseFact::Kind::kRenewed: registry_.endpoints().on_renewal(now, fact.record); break;
    case LeaseFact::Kind::kLongWait: end_long_wait(now, registry_[fact.record]); break;
    case LeaseFact::Kind::kReturning:
    case LeaseFact::Kind::kNotReturning:
      registry_[fact.record].is_returning = fact.kind == LeaseFact::Kind::kReturning;
      fact_changed(now, fact.record);
      break;
  }
  pump(now, out);
}

void Core::on_keys_read(Instant now, Outbox& out) {
  begin_input(now, out);
  shared_.startup.keys_read_at = std::min(shared_.startup.keys_read_at, now);
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
  pump(now, out);
}

// ---- connects

bool Core::waits(const Connect& connect, Connects::Asker asker) const {
  if (connect.before == Connect::Before::kComing) return probes_.waits(shared_.now, connect, asker);
  const Server& server = proxies_[asker.proxy].table()[asker.row];
  return server.probe.connect == connect.id || server.maintenance_probe.connect == connect.id;
}

void Core::begin_connects(Instant now, Outbox& out) {
  while (auto next = shared_.connects.next()) {
    const auto still_waits = [&](Connects::Asker asker) { return waits(next->connect, asker); };
    if (std::any_of(next->askers.begin(), next->askers.end(), still_waits)) {
      next->connect.needs_reset =
          next->connect.before == Connect::Before::kComing && TaskProbes::is_to_gossip_port(next->askers[0]);
      shared_.connects.begin(now, *next, out.connects);
    }
  }
}

void Core::on_connect_result(Instant now, std::uint64_t id, ConnectResult result, Outbox& out) {
  begin_input(now, out);
  if (const auto asked = shared_.connects.take(id)) take_result(now, *asked, result, out);
  pump(now, out);
}

void Core::take_result(Instant now, const Connects::Question& asked, ConnectResult result, Outbox& out) {
  for (const Connects::Asker asker : asked.askers) {
    if (!waits(asked.connect, asker)) continue;
    if (asked.connect.before == Connect::Before::kLeaving) {
      HaproxyInstance& proxy = proxies_[asker.proxy];
      proxy.rotation().on_probe_result(now, asker.row, asked.connect, result);
      const Server& server = proxy.table()[asker.row];
      const TaskRecord* const task = task_of(server, registry_);
      if (task != nullptr && result == ConnectResult::kRefused) shared_.shares.on_refused(registry_[task->index]);
      const bool is_open = server.decision().goal != Goal::kOut && server.decision().goal != Goal::kAbsent;
      if (task != nullptr && is_open && result == ConnectResult::kConnected) probes_.probe_gossip_port(now, *task);
      continue;
    }
    probes_.on_result(now, asker, result);
    if (TaskProbes::is_to_gossip_port(asker)) continue;
    fact_changed(now, asker.row);
    const TaskRecord& task = registry_[asker.row];
    if (task.reachability.failures() != 1) continue;  // Said once for each start and place.
    reporter(out).log(EventKind::kServerUnreachable, task, standing(task, task.announcement->generation).reason_text);
  }
}

// ---- sockets

template <typename Input>
void Core::tell_session(Instant now, std::size_t proxy, Outbox& out, Input&& input) {
  begin_input(now, out);
  proxies_[proxy].tell_session(now, out, input);
  pump(now, out);
}

void Core::on_connected(Instant now, std::size_t proxy, haproxy::Stream stream, Outbox& out) {
  tell_session(now, proxy, out, [&](auto& session, auto& io) { session.on_connected(now, stream, io); });
}

void Core::on_connect_failed(Instant now, std::size_t proxy, haproxy::Stream stream, std::string_view text,
                             bool nobody_listens, Outbox& out) {
  tell_session(now, proxy, out,
               [&](auto& session, auto& io) { session.on_connect_failed(now, stream, text, nobody_listens, io); });
}

void Core::on_bytes(Instant now, std::size_t proxy, haproxy::Stream stream, Bytes bytes, Outbox& out) {
  tell_session(now, proxy, out, [&](auto& session, auto& io) { session.on_bytes(now, stream, bytes, io); });
}

void Core::on_closed(Instant now, std::size_t proxy, haproxy::Stream stream, Outbox& out) {
  tell_session(now, proxy, out, [&](auto& session, auto& io) { session.on_closed(now, stream, io); });
}

void Core::watch_files(Instant now, std::size_t proxy, bool is_watched, Outbox& out) {
  tell_session(now, proxy, out, [&](auto& session, auto&) { session.watch_files(now, is_watched); });
}

void Core::on_files_touched(Instant now, std::size_t proxy, Outbox& out) {
  tell_session(now, proxy, out, [&](auto& session, auto&) { session.on_files_touched(now); });
}

// ---- time

void Core::on_deadline(Instant now, Outbox& out) {
  begin_input(now, out);
  registry_.endpoints().on_deadline(now);
  while (const auto late = shared_.connects.take_overdue(now)) take_result(now, *late, ConnectResult::kTimedOut, out);
  for (HaproxyInstance& proxy : proxies_) {
    if (now < proxy.session().next_deadline()) continue;
    proxy.tell_session(now, out, [now](auto& session, auto& io) { session.on_deadline(now, io); });
  }
  pump(now, out);
}

Instant Core::next_deadline() const {
  Instant next = std::min({facts_at_, shared_.connects.next_deadline(), registry_.endpoints().next_deadline()});
  if (!shared_.changes.statuses.empty() || registry_.has_changed()) next = earlier(next, shared_.now + 1ms);
  if (has_remembered_) next = earlier(next, shared_.startup.members_known_at(options_));
  for (const HaproxyInstance& proxy : proxies_) next = earlier(next, proxy.next_deadline());
  return next;
}

/// The end of every input: what can be done now is done now.
void Core::pump(Instant now, Outbox& out) {
  take_new_options(now);
  if (has_remembered_ && now >= shared_.startup.members_known_at(options_)) give_up_remembered(now);
  take_changed_facts(now);
  if (now >= facts_at_) {
    sweep_facts(now);
    take_changed_facts(now);
  }
  for (HaproxyInstance& proxy : proxies_) proxy.advance(now, out);
  begin_connects(now, out);
  emit_standings(out);
  const announce::NodeName refused = registry_.take_refused();
  if (Event* const event = refused.empty() ? nullptr : reporter(out).log(EventKind::kMembersFull))
    event->node = refused;
}

// ---- status and events

announce::Standing Core::standing(std::string_view node, const announce::Generation& generation) const {
  const std::uint32_t index = registry_.find(node);
  return index == Registry::kNone ? standing(TaskRecord(), generation) : standing(registry_[index], generation);
}

announce::Standing Core::standing(const TaskRecord& record, const announce::Generation& generation) const {
  announce::Standing status = task_status(shared_, proxies_.view(), record, generation);
  if (status.drained && record.departs())
    status.drained = !loads_.may_have(record.announcement->pool, record.server.view());
  const std::string_view backend = record.announcement->pool;
  const bool may_load_former = record.moved_from != Registry::kNone
                                   ? loads_.may_have(backend, registry_[record.moved_from].server.view())
                                   : record.has_changed_port && loads_.may_have_former(backend, record.server.view());
  if (may_load_former) status.move = std::min(status.move, announce::MoveStage::kMoving);
  return status;
}

std::string_view Core::why_out(const TaskRecord& record) const { return sidecar::why_out(candidate(record).cause); }

void Core::emit_standings(Outbox& out) {
  while (!shared_.changes.statuses.empty() && !out.events.full()) {
    const std::uint32_t index = shared_.changes.statuses.pop();
    TaskRecord& task = registry_[index];
    if (!task.used) continue;  // It was forgotten meanwhile.
    // What a store or a file tells is logged as such.
    if (!task.by_key && !task.is_remembered() && task.announcement.take_became_ready())
      reporter(out).log(EventKind::kTaskAnnounced, task);
    if (out.events.full()) return shared_.changes.statuses.insert(index);
    out.events.push_back({.node = task.node, .fact = index});
  }
}

}  // namespace shoal::sidecar
