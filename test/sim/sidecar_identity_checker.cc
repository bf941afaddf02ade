#include "sim/sidecar_identity_checker.h"

#include <algorithm>
#include <utility>

namespace shoal::test {
namespace {

// The sidecar waits 1 s for a task to confirm its address. The other 2 s allow for this checker polling only once a
// second.
constexpr Duration kActsWithin = 3s;

bool has_task_at(const World& world, const ModelPool& pool, const Endpoint& place) {
  return std::any_of(world.starts().begin(), world.starts().end(), [&](const Start& start) {
    return (start.task_lives || start.worker_lives) && start.pool == pool.name && start.place == place;
  });
}

}  // namespace

void IdentityChecker::on_told(World& world, std::size_t node) {
  const std::size_t start = world.told(node).start;
  if (heard_[node].start != start) heard_[node] = {start, world.now()};
  const bool is_asked = world.told(node).is_asked;
  if (std::exchange(heard_[node].is_asked, is_asked) && !is_asked) heard_[node].responded = world.now();
}

/// Returns true if the sidecar knows of a running task that has taken over the server's address, `place`.
///
/// While gossip considers the server's own task alive, only tasks that the sidecar discovered later count. The reason
/// is that the simulator lets two tasks listen on one address at once. Suppose that the sidecar discovers task A and
/// then task B there, and B dies. B's server still passes its health checks, because they reach A, and no new task has
/// appeared. So the sidecar has no reason to suspect that server until gossip reports B's death.
bool IdentityChecker::has_heard_of_a_member_at(const World& world, const ModelServer& server, const Endpoint& place) {
  const std::size_t own = world.start_of(server.who());
  const bool counts_as_alive = own != Node::kNoStart && is_there(world.told(world.starts()[own].node).status);
  for (std::size_t which = counts_as_alive ? own + 1 : 0; which < world.starts().size(); ++which) {
    const Start& start = world.starts()[which];
    const Told& told = world.told(start.node);
    if (counts_as_alive) {
      const auto& owner = heard_[world.starts()[own].node];
      if (heard_[start.node].since < owner.since) continue;
      // An old task that responds keeps its server until the new task at its address is ready
      // (docs/reference/rotation.md).
      if (heard_[start.node].since < owner.responded && told.state != announce::TaskState::kReady) continue;
    }
    const bool is_known = told.start == which && is_there(told.status) && !told.needs_word && !told.is_mixed;
    if (is_known && start.task_lives && start.place == place && told.addr == place.addr) return true;
  }
  return false;
}

/// Gives the sidecar 1 s to restore the servers in the next HAProxy process.
void IdentityChecker::on_process_end(World& world, std::size_t host, HaproxyProcess&) {
  hindered_until_[host] = std::max(hindered_until_[host], world.now() + 1s);
  for (auto& [key, watched] : watched_) {
    if (key.first == host) watched.down_since = kNever;
  }
}

bool IdentityChecker::can_act(World& world, std::size_t host) {
  HaproxyProcess* live = world.host(host).live();
  Instant& until = hindered_until_[host];
  // Allow for the sidecar's backoff after HAProxy refuses a command.
  if (live != nullptr && live->permission_denied) until = world.now() + 40s;
  return live != nullptr && world.now() >= until && world.sidecar_runs() && !world.sidecar_paused() &&
         world.core().proxy_up(host) && world.is_connected_to(host, *live) && !world.host(host).wedged();
}

void IdentityChecker::on_second(World& world) {
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    const bool is_able = can_act(world, host);
    HaproxyProcess* live = world.host(host).live();
    if (live == nullptr) continue;
    for (const ModelPool& pool : live->pools()) {
      for (const ModelServer& server : pool.servers) {
        if (world.is_ours(server.name) && server.port > 1) judge(world, host, pool, server, is_able);
      }
    }
  }
}

void IdentityChecker::judge(World& world, std::size_t host, const ModelPool& pool, const ModelServer& server,
                            bool can_act) {
  const Endpoint place{IpAddress::parse(server.address).value_or(IpAddress{}), server.port};
  const std::pair key{host, pool.name + "/" + server.name};
  if (server.in_maintenance() || has_task_at(world, pool, place)) {
    watched_.erase(key);
    return;
  }
  Watched& watched = watched_[key];
  const bool is_down = server.check_down && server.check_status == 8;
  watched.down_since = is_down ? std::min(watched.down_since, world.now()) : kNever;
  const Instant read_at = can_act ? world.core().compared_at(host) : kNever;
  // Count the failed health check as seen only if the sidecar read the table at least `margin` later. Until then, the
  // table may be outdated, or a delayed response from the ended task may still confirm the address.
  const Duration margin = stale_ + world.options().word_delay_max;
  if (read_at != kNever && read_at - margin > watched.down_since) watched.seen_down_by = world.sidecar_started();

  const bool is_misdirected = can_act && server.serves() && world.answers(place);
  const bool has_heard = is_misdirected && has_heard_of_a_member_at(world, server, place);
  const bool is_known = has_heard || (is_misdirected && watched.seen_down_by == world.sidecar_started());
  watched.known_since = is_known ? std::min(watched.known_since, world.now()) : kNever;
  // If an operator sets `state ready`, the sidecar notices only when it next reads HAProxy's server table.
  const bool by_hand = server.touched_by_operator != kNever &&
                       world.now() - server.touched_by_operator < world.options().core.reconcile_interval + stale_;
  if (!is_known || by_hand || world.now() - watched.known_since <= kActsWithin + 2 * stale_) return;
  world.fail(std::string("requests reach another service, ") +
             (has_heard ? "a member that the sidecar knows: " : "at an address that was seen down: ") + key.second);
}

}  // namespace shoal::test
