#include "sidecar/core.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
Core::Core(const Options& options, Rng rng, Instant now)
    : shared_(options, rng, now),
      options_(shared_.options),
      registry_(shared_.registry),
      rng_(shared_.rng.fork()),
      proxies_(options.sockets.size()) {
  SHOAL_ASSERT(!options.sockets.empty());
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
  if (shared_.shares.is_active()) {
    registry_.each_of_node(registry_.find(node), [this](std::uint32_t index) { regroup(index); });
  }
  pump(now, out);
}

void Core::regroup(std::uint32_t index) {
  if (!shared_.shares.is_active() || !shared_.shares.assign_group(registry_[index], false)) return;
  ++shared_.changes.file;
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
}

void Core::on_shares_changed(std::string_view backend) {
  ++shared_.changes.file;
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    TaskRecord& record = registry_[i];
    if (record.used) shared_.shares.assign_group(record, record.announcement->pool == backend);
  }
  for (HaproxyInstance& proxy : proxies_) {
    proxy.shares().on_rules_changed(backend);
    proxy.count_requests();  // From here on they count for the new rule.
  }
}

void Core::change(Instant now, const Options& options, Outbox& out) {
  begin_input(now, out);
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
  options.policy.members = new_options_->policy.members;
  options.policy.grace = new_options_->policy.grace;
  options.policy.removal_floor = new_options_->policy.removal_floor;
  options.server_options = new_options_->server_options;
  options.pool_options = new_options_->pool_options;
  options.eject = new_options_->eject;
  options.adopt = new_options_->adopt;
  options.reconcile_interval = new_options_->reconcile_interval;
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
    probe_gossip_address(index);
  }
  pump(now, out);
}

/// Whom gossip had time to find and did not.
void Core::give_up_remembered(Instant now) {
  has_remembered_ = false;
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    const TaskRecord& record = registry_[i];
    if (!record.used || record.membership.status() != MemberStatus::kRemembered) continue;
    if (record.by_key && options_.has_keys) continue;  // The store says what became of it.
    if (!record.is_further())
      registry_.on_member(now, record.node.view(), record.membership.address(), MemberStatus::kFailed);
  }
}

void Core::take_changed_facts(Instant now) {
  if (shared_.changes.backends) {
    shared_.changes.backends = false;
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
  const Wanted goal = wanted(record, options_.policy, now);
  const bool is_refused = goal.objection == Objection::kMemberNotAllowed && record.is_present() && !record.departs();
  if (!std::exchange(record.is_refused, is_refused) && is_refused) ++shared_.changes.counts.members_refused;
  facts_at_ = earlier(facts_at_, goal.changes_at);
  if (needs_probe(goal)) ask_place(now, index);
  if (record.membership.status() == MemberStatus::kReaped && record.membership.is_known())
    facts_at_ = earlier(facts_at_, now + 1ms);
  if (record.announcement.exists()) registry_.set_servable(now, index, is_servable(record));
  const bool left_a_server = std::exchange(record.server_changed, false);
  for (HaproxyInstance& proxy : proxies_) {
    if (record.has_server()) proxy.on_task_changed(now, index, goal, left_a_server);
    proxy.identity().on_task_changed(now, record);
  }
}

/// False only when it is sure that no HAProxy will take it as it is.
bool Core::is_servable(const TaskRecord& record) const {
  if (objection(record, options_.policy) != Objection::kNone) return false;
  return std::any_of(proxies_.begin(), proxies_.end(),
                     [&](const HaproxyInstance& proxy) { return proxy.may_take(record); });
}

bool Core::is_in_any_table(const TaskRecord& record) const {
  return std::any_of(proxies_.begin(), proxies_.end(), [&record](const HaproxyInstance& proxy) {
    const Server* const server = proxy.find(record);
    // A held one is put back when HAProxy restarts.
    return server != nullptr && (server->observed().present || server->floor.is_kept() || server->floor.is_awaited());
  });
}

bool Core::is_kept(const TaskRecord& record) const {
  return std::any_of(proxies_.begin(), proxies_.end(), [&record](const HaproxyInstance& proxy) {
    const Server* const server = proxy.find(record);
    return server != nullptr && server->floor.is_kept();
  });
}

bool Core::is_for_last_pool(const TaskRecord& record) const {
  if (!record.announcement.exists() || record.needs_confirmation()) return false;
  const Goal goal = wanted(record, options_.policy, shared_.now).goal;
  if (wants_rotation(goal)) return true;
  return record.announcement->state == announce::TaskState::kReady && is_kept(record);
}

/// Records whose wanted state changes by time alone: grace, a place to be asked again, reaped members.
void Core::sweep_facts(Instant now) {
  facts_at_ = kNever;
  if (!has_read_a_table()) ++shared_.changes.file;  // Else the floor says so.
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
    if (!record.announcement.exists()) continue;
    const Wanted goal = wanted(record, options_.policy, now);
    facts_at_ = earlier(facts_at_, goal.changes_at);
    if (needs_probe(goal)) ask_place(now, i);
  }
  for (HaproxyInstance& proxy : proxies_) proxy.plan_all();
}

// ---- sockets

void Core::on_connected(Instant now, std::size_t proxy, haproxy::Stream stream, Outbox& out) {
  begin_input(now, out);
  proxies_[proxy].on_connected(now, stream, out);
  pump(now, out);
}

void Core::on_connect_failed(Instant now, std::size_t proxy, haproxy::Stream stream, std::string_view text,
                             bool nobody_listens, Outbox& out) {
  begin_input(now, out);
  proxies_[proxy].on_connect_failed(now, stream, text, nobody_listens, out);
  pump(now, out);
}

void Core::on_bytes(Instant now, std::size_t proxy, haproxy::Stream stream, Bytes bytes, Outbox& out) {
  begin_input(now, out);
  proxies_[proxy].on_bytes(now, stream, bytes, out);
  pump(now, out);
}

void Core::on_closed(Instant now, std::size_t proxy, haproxy::Stream stream, Outbox& out) {
  begin_input(now, out);
  proxies_[proxy].on_closed(now, stream, out);
  pump(now, out);
}

void Core::watch_files(Instant now, std::size_t proxy, bool is_watched, Outbox& out) {
  begin_input(now, out);
  proxies_[proxy].watch_files(now, is_watched);
  pump(now, out);
}

void Core::on_files_touched(Instant now, std::size_t proxy, Outbox& out) {
  begin_input(now, out);
  proxies_[proxy].on_files_touched(now);
  pump(now, out);
}

// ---- time

void Core::on_deadline(Instant now, Outbox& out) {
  begin_input(now, out);
  while (const auto late = shared_.connects.take_overdue(now)) take_result(now, *late, ConnectResult::kTimedOut, out);
  for (HaproxyInstance& proxy : proxies_) proxy.on_deadline(now, out);
  pump(now, out);
}

Instant Core::next_deadline() const {
  Instant next = earlier(facts_at_, shared_.connects.next_deadline());
  if (!shared_.changes.statuses.empty()) next = earlier(next, shared_.now + 1ms);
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
  tell_refused(out);
}

// ---- events

void Core::tell_refused(Outbox& out) {
  const announce::NodeName node = registry_.take_refused();
  if (node.empty()) return;
  if (out.events.full()) {
    ++shared_.changes.counts.events_dropped;
    return;
  }
  Event& event = out.events.emplace_back();
  event.kind = EventKind::kMembersFull;
  event.node = node;
}

/// Once for each time that it gets ready. What a store or a file tells is told as such.
void Core::tell_announced(TaskRecord& record, Outbox& out) {
  if (record.by_key || record.membership.status() == MemberStatus::kRemembered ||
      !record.announcement.take_became_ready())
    return;
  Event& event = out.events.emplace_back();
  event.kind = EventKind::kTaskAnnounced;
  event.node = record.node;
  event.server = record.server;
  if (const auto pool = haproxy::BackendName::parse(record.announcement->pool)) event.pool = *pool;
  event.place = record.endpoint();
}

void Core::emit_standings(Outbox& out) {
  while (!shared_.changes.statuses.empty() && !out.events.full()) {
    const std::uint32_t index = shared_.changes.statuses.pop();
    if (!registry_[index].used) continue;  // It was forgotten meanwhile.
    tell_announced(registry_[index], out);
    if (out.events.full()) {
      shared_.changes.statuses.insert(index);
      return;
    }
    Event& event = out.events.emplace_back();
    event.node = registry_[index].node;
    event.fact = index;
  }
}

}  // namespace shoal::sidecar
