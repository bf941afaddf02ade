#include "sim/sidecar_reload_checker.h"

#include <algorithm>
#include <tuple>

#include "sim/sidecar_standby.h"

namespace shoal::test {
namespace {

std::string full_name(const ModelPool& pool, const ModelServer& server) { return pool.name + "/" + server.name; }

bool has_same_state(const ModelServer& a, const ModelServer& b) {
  return a.address == b.address && a.port == b.port && a.admin == b.admin && (a.weight > 0) == (b.weight > 0);
}

/// Returns true if the server belongs to task `which` and has reached the state that the task or an operator requested.
bool is_settled(World& world, std::size_t which, const ModelServer& server) {
  const Start& start = world.starts()[which];
  const Told& told = world.told(start.node);
  const bool is_current = told.start == which && told.is_member && is_there(told.status) && !told.needs_word &&
                          !told.is_mixed && !told.is_cut && !told.is_asked && told.state == announce::TaskState::kReady;
  if (!is_current || server.address != to_text(told.addr).view() || world.is_claimed_by_others(which)) return false;
  if (told.wish == announce::Wish::kMaint && !server.in_maintenance()) return false;
  if (server.weight > 0) return server.admin != 0 || told.wish == announce::Wish::kNone;
  if (server.admin == 0) return told.wish == announce::Wish::kNone && stands_by(world, start, &server);
  return told.wish == (server.in_maintenance() ? announce::Wish::kMaint : announce::Wish::kDrain);
}

}  // namespace

/// Returns true if `next`, the server in the new HAProxy process, has the expected state. Its weight may have changed
/// to or from 0, for example because of a new traffic share. A server that an operator took out must stay out.
bool ReloadChecker::Expected::is_met_by(const World& world, const ModelServer& next) const {
  if (has_same_state(server, next)) return true;
  if (server.address != next.address || server.port != next.port) return false;
  const Start& task = world.starts()[start];
  if (server.admin == 0) return next.admin == 0 && may_lack_weight(world, task, read_at);
  return next.in_maintenance() && next.weight > 0 && may_be_closed_by_rule(world, task, read_at);
}

void ReloadChecker::on_process_end(World& world, std::size_t host, HaproxyProcess& process) {
  const Instant since = std::exchange(process_since_[host], world.now());
  if (!world.sidecar_runs() || world.core().compared_at(host) == kNever) return;
  const Instant read_at = world.core().compared_at(host) - stale_;
  for (const ModelPool& pool : process.pools()) {
    for (const ModelServer& server : pool.servers) {
      const Key key{host, full_name(pool, server)};
      const std::size_t which = world.start_of(server.who());
      if (which == Node::kNoStart || !is_settled(world, which, server)) continue;
      if (read_at <= std::max({since, changed_at_[key], told_at_[world.starts()[which].node]})) continue;
      // A `server-template` slot that was disabled before this sidecar started looks unused to the sidecar.
      if (server.is_spare() && changed_at_[key] < world.sidecar_started()) continue;
      expected_.try_emplace(key, Expected{server, which, world.sidecar_started(), read_at});
    }
  }
}

void ReloadChecker::on_told(World& world, std::size_t node) {
  const auto what_counts = [](const Told& told) {
    return std::tuple(told.is_member, told.status, told.addr, told.start, told.state, told.needs_word, told.wish,
                      told.is_cut, told.is_asked, told.is_mixed);
  };
  if (what_counts(std::exchange(told_[node], world.told(node))) != what_counts(world.told(node))) {
    told_at_[node] = world.now();
    std::erase_if(expected_, [&](const auto& entry) { return world.starts()[entry.second.start].node == node; });
  }
  forget_outdated(world);
}

void ReloadChecker::forget_outdated(World& world) {
  std::erase_if(expected_, [&](const auto& entry) {
    // `shoal share --move-clients` disables the servers of a version with a 0% traffic share, so the sidecar need not
    // restore them.
    const Expected& expected = entry.second;
    const bool is_marked = expected.server.admin != 0 && expected.server.weight > 0;
    if (!is_marked && may_be_closed_by_rule(world, world.starts()[expected.start], expected.read_at)) return true;
    return !world.sidecar_runs() || entry.second.sidecar_started != world.sidecar_started() ||
           world.is_claimed_by_others(entry.second.start);
  });
}

/// Detects state changes that happen without a command from the sidecar. They come from health checks, which run once a
/// second, from HAProxy's state file, or from an address change that HAProxy applies with a delay.
void ReloadChecker::on_second(World& world) {
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    HaproxyProcess* live = world.host(host).live();
    if (live == nullptr) continue;
    for (const ModelPool& pool : live->pools()) {
      for (const ModelServer& server : pool.servers) {
        if (server.is_spare() && expected_.empty()) continue;
        const Key key{host, full_name(pool, server)};
        if (std::exchange(is_down_[key], server.check_down) != server.check_down) changed_at_[key] = world.now();
        const auto found = expected_.find(key);
        if (found != expected_.end() && found->second.is_met_by(world, server)) expected_.erase(found);
      }
    }
  }
}

void ReloadChecker::on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                              const ModelServer* before, const ModelServer* after) {
  if (&process != world.host(host).live() || after == nullptr) return;
  const Key key{host, full_name(pool, *after)};
  changed_at_[key] = world.now();
  is_down_[key] = after->check_down;
  if (hand != Hand::kShoal) expected_.erase(key);
  forget_outdated(world);
  const auto found = expected_.find(key);
  if (found == expected_.end()) return;
  const ModelServer& last = found->second.server;
  // An unused `server-template` slot may be assigned to another task.
  const std::size_t holder = world.start_of(after->who());
  if (last.is_spare() && holder != Node::kNoStart && holder != found->second.start) {
    expected_.erase(found);
    return;
  }
  const bool was_up = !last.in_maintenance() && !last.check_down;
  if (before == nullptr && was_up && after->has_slowstart)
    return world.fail("a warm server ramps again: " + key.second);
  // Ignore weight 1, which a new server has briefly to work around a `leastconn` bug (see
  // haproxy::CommandKind::kAddServer).
  const bool begins_to_serve =
      after->serves() && !(before != nullptr && before->serves()) && (after->is_slot || after->weight > 1);
  // A server that was down may serve again in two cases. The sidecar may have disabled health checks after HAProxy
  // crashed, or the server may be accepting connections again and have passed its check.
  const bool is_still_down =
      last.check_down && after->checks && !world.answers(world.starts()[found->second.start].place);
  if (begins_to_serve && (last.admin != 0 || is_still_down)) {
    return world.fail("a server that was out serves after a reload: " + key.second);
  }
  if (found->second.is_met_by(world, *after)) expected_.erase(found);
}

void ReloadChecker::expect_restored(World& world) {
  // The 45 s timeout allows for the sidecar's retry of a refused command, which takes up to 30 s.
  const bool is_restored = world.run_until_every(1s, 45s, [&] {
    forget_outdated(world);
    return expected_.empty();
  });
  if (!is_restored && !world.failed()) world.fail("not restored after a reload: " + expected_.begin()->first.second);
}

}  // namespace shoal::test
