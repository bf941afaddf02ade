#include "sim/sidecar_rules.h"

#include <algorithm>
#include <utility>

#include "sidecar/unnamed_versions.h"
#include "sim/sidecar_world.h"

namespace shoal::test {
namespace {

// A new sidecar assumes that it knows all tasks this long after it discovers the first one.
constexpr Duration kTasksHeardWithin = 3s;

void note_period(std::optional<Instant>& until, bool lasts, Instant now) {
  if (lasts) {
    until = kNever;
  } else if (until == kNever) {
    until = now;
  }
}

bool was_ever_started(const World& world, std::string_view backend, std::size_t version) {
  return std::any_of(world.starts().begin(), world.starts().end(),
                     [&](const Start& start) { return start.pool == backend && start.kind.version == version; });
}

}  // namespace

share::Share version_share(std::size_t version, std::uint16_t amount) {
  share::Share named;
  named.tag.assign_cut("version");
  named.value.assign_cut(kTaskVersions[version]);
  named.amount = amount;
  return named;
}

const RuleInForce& WorldRules::of(std::string_view backend) const {
  const auto entry = entries_.find(backend);
  return entry == entries_.end() ? no_rule_ : entry->second.in_force;
}

const VersionRole& WorldRules::role_of(const Start& start) const { return of(start.pool).roles[start.kind.version]; }

bool WorldRules::has_heard_all() const { return !are_awaited_ && world_.now() >= all_heard_at_; }

std::optional<std::string_view> WorldRules::find(const sidecar::TaskRecord& task, std::string_view name) const {
  const std::size_t which = world_.start_of(task.server.view());
  if (which == Node::kNoStart) return std::nullopt;
  const Start& start = world_.starts()[which];
  if (!world_.told(start.node).is_member) return std::nullopt;
  return name == "version" ? kTaskVersions[start.kind.version] : "";
}

// ---- delivering traffic-splitting rules to the sidecar

void WorldRules::command(const std::string& backend, const share::Rule& change) {
  share::Rule rule = change.empty() ? change : entries_[backend].commanded;
  if (change.empty() || share::change_rule(rule, change).empty()) set(backend, rule);
}

void WorldRules::set(const std::string& backend, const share::Rule& rule) {
  Entry& entry = entries_[backend];
  entry.commanded = rule;
  // `entry.version` is the rule's timestamp, and `start.id` is a task's. The sidecar compares them to tell which tasks
  // predate the rule, so make the rule newer than every task started so far.
  for (const Start& start : world_.starts()) entry.version = std::max(entry.version, start.id);
  ++entry.version;
  entry.starts_before = world_.starts().size();
  entry.memory.reset();
  if (!are_awaited_) deliver(backend, true);
}

void WorldRules::deliver(const std::string& backend, bool is_new) {
  const Entry& entry = entries_[backend];
  share::Rule rule = entry.commanded;
  sidecar::RuleSource source{entry.version, is_new, entry.memory};
  const auto note = [this, backend, rule, source] { put_in_force(backend, rule, source); };
  if (tamper) tamper(rule, source);
  world_.change_shares(backend, note, [backend, rule, source](sidecar::ShareRules& rules) {
    return rules.set_rule(backend, rule, source);
  });
}

void WorldRules::deliver_all() {
  for (const auto& entry : entries_) deliver(entry.first, false);
  are_awaited_ = false;
  world_.change_shares({}, nullptr, [](sidecar::ShareRules& rules) { return rules.set_awaited(false); });
}

/// Runs `action` after `wait`, or later if the sidecar is paused at that time. The action is dropped if the sidecar
/// exits first.
void WorldRules::when_sidecar_is_awake(Duration wait, const std::function<void()>& action) {
  world_.timeline().after(wait, [this, action, ended = sidecars_ended_] {
    if (ended != sidecars_ended_) return;
    world_.sidecar_paused() ? when_sidecar_is_awake(10ms, action) : action();
  });
}

void WorldRules::on_sidecar_started() {
  all_heard_at_ = kNever;
  if (!world_.options().has_rules) return;
  // Half of the time, the new sidecar has to wait for the rules. Otherwise it gets them at once, as if from its state
  // file.
  are_awaited_ = !entries_.empty() && world_.rng().one_in(2);
  world_.change_shares({}, nullptr, [this](sidecar::ShareRules& rules) {
    rules.set_tag_source(this);
    return rules.set_awaited(are_awaited_);
  });
  if (!are_awaited_) return deliver_all();
  when_sidecar_is_awake(world_.rng().below(Duration(2s)), [this] { deliver_all(); });
}

void WorldRules::on_sidecar_ends() {
  ++sidecars_ended_;
  for (auto& [backend, entry] : entries_) {
    const sidecar::BackendRule* const known = world_.core().shares().find(backend);
    if (known != nullptr && entry.version == entry.version_in_force) entry.memory = known->memory();
    if (!entry.memory) continue;
    // The next sidecar trusts the saved history, even if it discovers more tasks.
    for (VersionRole& role : entry.in_force.roles) role.is_newly_at_zero = false;
    if (entry.memory->is_complete) entry.awaits_census = false;
  }
}

void WorldRules::on_share_lapsed(const std::string& backend) {
  when_sidecar_is_awake({}, [this, backend] {
    const sidecar::BackendRule* const known = world_.core().shares().find(backend);
    if (known == nullptr) return;
    const share::Rule next = without_lapsed_share(world_.core(), *known);
    if (next == known->rule) return;
    for (WorldObserver* observer : world_.observers()) observer->on_share_lapses(world_, backend, next);
    set(backend, next);
  });
}

void WorldRules::note_stand_ins(const std::string& backend) {
  const sidecar::BackendRule* const known = world_.core().shares().find(backend);
  for (std::size_t version = 0; known != nullptr && version < kTaskVersions.size(); ++version) {
    if (known->census.memory().has_stood_in(share::version_id("version", kTaskVersions[version])))
      entries_[backend].in_force.roles[version].has_stood_in = true;
  }
}

// ---- computing each version's role under a rule

void WorldRules::put_in_force(const std::string& backend, const share::Rule& rule, const sidecar::RuleSource& source) {
  Entry& entry = entries_[backend];
  if (std::exchange(entry.version_in_force, source.version) == source.version) return;
  const share::Rule last = std::exchange(entry.in_force.rule, rule);
  entry.keeps_successors = source.is_new && last.wanted(share::kOthers) == 0 && last.has_whole_of(rule);
  for (std::size_t version = 0; version < kTaskVersions.size(); ++version) {
    VersionRole& role = entry.in_force.roles[version];
    const bool was_named = role.side != share::kOthers;
    const bool had_share = source.is_new && was_named && last.shares[role.side].amount > 0;
    role.side = rule.position_of(version_share(version));
    const bool stands_by = rule.wanted(role.side) == 0;
    const bool is_at_zero = role.side != share::kOthers && rule.shares[role.side].amount == 0;
    const bool is_moved_from = rule.moves_clients && role.side + 1U == rule.shares.size();
    role.is_rolled_back = is_at_zero && (had_share || is_moved_from || (source.is_new && role.is_rolled_back));
    const bool may_have_run = world_.now() < all_heard_at_ || was_ever_started(world_, backend, version);
    const bool is_open = !source.is_new || (was_named ? role.may_be_rolled_back() : may_have_run);
    note_period(role.rollback_until, role.is_rolled_back || (is_at_zero && is_open), world_.now());
    role.has_existed = had_share || (role.has_existed && entry.keeps_successors);
    role.is_newly_at_zero = is_at_zero && (!was_named || !source.is_new);
    note_period(role.standby_until, stands_by, world_.now());
    note_period(role.moves_clients_until, stands_by && rule.moves_clients, world_.now());
  }
  entry.awaits_census = true;
  if (source.is_new || world_.now() >= all_heard_at_) take_census(backend);
  for (WorldObserver* observer : world_.observers()) observer->on_rule(world_, backend);
}

void WorldRules::on_task_heard() {
  if (all_heard_at_ != kNever) return;
  all_heard_at_ = world_.now() + kTasksHeardWithin;
  if (!world_.options().has_rules) return;
  when_sidecar_is_awake(kTasksHeardWithin, [this] {
    for (const auto& entry : entries_) take_census(entry.first);
  });
}

/// Records which versions already had tasks when the rule was set. Only tasks that the sidecar has discovered count.
void WorldRules::take_census(const std::string& backend) {
  Entry& entry = entries_[backend];
  if (!entry.awaits_census) return;
  entry.awaits_census = world_.now() < all_heard_at_;
  for (std::size_t which = 0; which < entry.starts_before; ++which) {
    const Start& start = world_.starts()[which];
    if (start.pool != backend || !world_.is_good(which)) continue;
    VersionRole& role = entry.in_force.roles[start.kind.version];
    role.has_existed = role.has_existed || !entry.keeps_successors;
    role.is_rolled_back = role.is_rolled_back || role.is_newly_at_zero;
  }
}

}  // namespace shoal::test
