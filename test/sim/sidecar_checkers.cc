#include "sim/sidecar_checkers.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sim/sidecar_standby.h"

namespace shoal::test {
namespace {

using announce::TaskState;

/// A line taken apart, by rules of its own: words with one space between them, each of a plain alphabet.
struct Line {
  std::array<std::string_view, 64> words;
  std::size_t size = 0;
  bool is_clean = true;

  explicit Line(std::string_view text) {
    is_clean = !text.empty() && text.size() < 4096;
    while (!text.empty() && size < words.size()) {
      const std::size_t end = std::min(text.find(' '), text.size());
      const std::string_view word = text.substr(0, end);
      words[size++] = word;
      is_clean = is_clean && !word.empty() && std::all_of(word.begin(), word.end(), [](char c) {
                   return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                          std::string_view("_.:-/[]@%,=").find(c) != std::string_view::npos;
                 });
      is_clean = is_clean && end + 1 != text.size();
      text.remove_prefix(std::min(end + 1, text.size()));
    }
    is_clean = is_clean && text.empty();
  }
  std::string_view operator[](std::size_t i) const { return i < size ? words[i] : std::string_view{}; }
  bool is(std::string_view a, std::string_view b) const { return words[0] == a && (*this)[1] == b; }
  /// It names a server.
  bool changes() const {
    return is("add", "server") || is("del", "server") || is("enable", "server") || is("enable", "health") ||
           is("disable", "server") || is("disable", "health") || is("set", "server");
  }
  std::string_view server() const {
    const std::string_view both = (*this)[2];
    const std::size_t slash = both.find('/');
    return slash == std::string_view::npos ? std::string_view{} : both.substr(slash + 1);
  }
  std::string_view pool() const { return (*this)[2].substr(0, (*this)[2].find('/')); }
  bool takes_out() const {
    if (is("del", "server") || is("disable", "server")) return true;
    if (!is("set", "server")) return false;
    return ((*this)[3] == "weight" && ((*this)[4] == "0" || (*this)[4] == "0%")) ||
           ((*this)[3] == "state" && (*this)[4] != "ready");
  }
  bool is_known() const {
    if (changes()) return !pool().empty() && !server().empty();
    return is("prompt", "") || is("show", "info") || is("show", "backend") || is("show", "stat") || is("show", "fd") ||
           (is("show", "servers") && ((*this)[2] == "state" || (*this)[2] == "conn")) || is("wait", (*this)[1]) ||
           (is("show", "cli") && (*this)[2] == "level") || is("experimental-mode", "on") || is("get", "var") ||
           (is("enable", "dynamic-cookie") && (*this)[2] == "backend") ||
           (is("set", "dynamic-cookie-key") && (*this)[2] == "backend") ||
           (is("set", "maxconn") && (*this)[2] == "server");
  }
};

std::string quoted(std::string_view line) { return "`" + std::string(line) + "`"; }

/// The start's; where it has moved, the slot at its present place rather than the one at its last.
const ModelServer* server_of(HaproxyProcess& process, const Start& start) {
  const ModelServer* first = process.find(start.pool, start.server);
  if (first == nullptr || !first->is_slot) return first;
  const ModelServer* taken_out = nullptr;  // A disabled slot may belong to an earlier task at this address.
  for (const ModelServer& server : process.find_pool(start.pool)->servers) {
    if (server.who() != start.server || !server.is_at(start.place) || (!server.serves() && first->serves())) continue;
    if (!server.in_maintenance() || server.weight > 0) return &server;
    if (taken_out == nullptr) taken_out = &server;
  }
  return taken_out != nullptr ? taken_out : first;
}

/// A slot of the pool is in rotation at that place, whoever it was filled for.
bool has_slot_in_rotation(const ModelPool* pool, const Endpoint& place) {
  return pool != nullptr && std::any_of(pool->servers.begin(), pool->servers.end(), [&](const ModelServer& server) {
           return server.is_slot && server.admin == 0 && server.weight > 0 && server.is_at(place);
         });
}

/// As HAProxy should have it: a static algorithm has the configured one alone.
std::uint32_t weight_of(HaproxyProcess& process, const Start& start) {
  const ModelPool* pool = process.find_pool(start.pool);
  const ModelServer* server = server_of(process, start);
  const bool is_fixed = pool != nullptr && !pool->takes_dynamic_servers && server != nullptr;
  return is_fixed ? server->initial_weight : start.weight;
}

/// Under a rule, find_wrong_share judges the weights of a backend together.
bool has_right_weight(const World& world, HaproxyProcess& process, const Start& start, const ModelServer& server) {
  const bool has_share = !start.kind.is_backup && !world.rules().of(start.pool).rule.empty();
  return has_share ? server.weight > 0 : server.weight == weight_of(process, start);
}

/// While a backup's slot serves, an active slot that is new or down stands by without a weight (laws/README.md).
bool has_backup_slots(const World& world, const Start& start) {
  return world.options().has_backups() && start.pool == world.options().backend_with_slots;
}

/// Returns true if the sidecar may not have seen the server's check pass. While there are backups, it reads the table
/// every 250 ms. A task that was down at its previous address also counts as down until its check has passed.
bool may_seem_down(const World& world, const ModelServer* server, Duration stale) {
  if (server == nullptr || server->check_down) return server != nullptr;
  return server->checks && (!server->check_passed || world.now() - server->unproven_until < 250ms + stale);
}

/// Returns true if the line does no more than put the task's server on standby, and the task may be there.
bool puts_on_standby(const World& world, std::size_t host, const Start& start, const Line& line) {
  if (line[3] == "weight") return may_lack_weight(world, start, world.batch_began(host));
  return line[4] == "maint" && may_be_closed_by_rule(world, start, world.batch_began(host));
}

/// An operator's `state ready` may give it requests until the sidecar has seen that, and those take 30 s at most.
bool is_operators_doing(const World& world, const ModelServer& server) {
  return server.touched_by_operator != kNever && world.now() - server.touched_by_operator < 50s;
}

/// Returns how many more lines a second the sidecar may send while servers stand by. It then reads the table every
/// 250 ms with two lines. Each reading also polls the draining servers, with one line for each and one for all.
std::size_t lines_for_standby(World& world, std::size_t host) {
  HaproxyProcess* const live = world.host(host).live();
  if (!world.options().has_standby()) return 0;
  std::size_t draining = 0;
  for (std::size_t i = 0; live != nullptr && i < live->pools().size(); ++i) {
    for (const ModelServer& server : live->pools()[i].servers) {
      if (server.in_maintenance() && server.in_flight() > 0) ++draining;
    }
  }
  return 4 * (2 + (draining > 0 ? draining + 1 : 0));
}

std::string host_text(std::size_t host) { return "HAProxy " + std::to_string(host); }

}  // namespace

SidecarBounds::SidecarBounds(const WorldOptions& options) : hold(options.promised_hold) {
  for (const HostOptions& host : options.hosts) {
    // Pieces follow each other; the sidecar may have been paused.
    stale = std::max(stale, 12 * host.latency_max + host.late_max + options.pause_max + 100ms);
  }
  seen = options.core.reconcile_interval + 8s;
  // Hold, the cluster's completion, grace, quarantine, requests that still run, and refusals waited out.
  // and who is silent below the floor stays five minutes.
  converge_all = hold + options.core.policy.grace + options.core.policy.grace + quarantine + 120s + 6min;
}

// ---- lines

void LineChecker::on_line(World& world, std::size_t host, haproxy::Stream, std::string_view text) {
  ++in_this_second_[host];
  const Line line(text);
  if (!line.is_clean || !line.is_known()) return world.fail("not one clean line of a known command: " + quoted(text));
  if (line.is("show", "servers")) moved_[host].clear();
  if (line[3] == "addr") moved_[host].emplace(line[2]);
  if (line[3] == "weight" && line[4] != "0" && moved_[host].contains(line[2])) {
    return world.fail("a weight before the table has shown the new address: " + quoted(text));
  }
  if (!line.changes()) return;
  if (!world.is_ours(line.server())) return world.fail("a server that is not ours is touched: " + quoted(text));
  HaproxyProcess* live = world.host(host).live();
  const ModelPool* pool = live == nullptr ? nullptr : live->find_pool(line.pool());
  const bool is_hopeless = pool != nullptr && !pool->can_take_servers();  // Tried again now and then.
  if (!is_quiet_ || is_hopeless) return;
  // Who is gone or unready may have been held until now.
  if (line.takes_out()) drain_until_[host] = world.now() + 2s;
  const std::size_t which = world.start_of(host, line.pool(), line.server());
  if (which == Node::kNoStart || !world.is_wanted(which)) return;
  // A lost server needs no standby server any more once its connections begin to be refused or to time out.
  const auto is_recent = [&](Instant at) { return at != kNever && world.now() - at < 1s; };
  const auto has_just_failed = [&](const Start& start) {
    return start.pool == line.pool() && (is_recent(start.refuses_since) || is_recent(start.first_timeout_at));
  };
  const bool has_rule = !world.rules().of(line.pool()).rule.empty();
  if (has_rule && std::any_of(world.starts().begin(), world.starts().end(), has_just_failed)) return;
  // A slot that an operator has marked for an earlier task at this place may go; the present task has its own.
  const ModelServer* server = live == nullptr ? nullptr : live->find(line.pool(), line.server());
  const bool is_marked_slot = server != nullptr && server->is_slot && server->admin != 0 && server->weight > 0;
  if (is_marked_slot && line.takes_out() && has_slot_in_rotation(pool, world.starts()[which].place)) return;
  world.fail("a change although everything is as it should be: " + quoted(text));
}

/// When a server has drained, the sidecar polls the other draining servers at short intervals again.
void LineChecker::on_core_event(World& world, const sidecar::Event& event) {
  if (event.kind == sidecar::EventKind::kServerDrained) drain_until_[event.proxy] = world.now() + 2s;
}

void LineChecker::begin_quiet(std::size_t limit) {
  is_quiet_ = true;
  quiet_limit_ = limit;
  in_this_second_.clear();
}

void LineChecker::on_second(World& world) {
  const std::size_t nodes = world.options().nodes_max;
  const std::size_t limit = is_quiet_ ? quiet_limit_ : 3000 + nodes * 40;
  for (auto& [host, lines] : in_this_second_) {
    constexpr std::size_t kDrainLines = 24;  // The step, and polls of two lines that back off from 5 ms to 250 ms.
    const std::size_t allowed =
        limit + (world.now() < drain_until_[host] ? kDrainLines : 0) + lines_for_standby(world, host);
    if (lines > allowed) world.fail(std::to_string(lines) + " lines in a second to " + host_text(host));
    lines = 0;
  }
}

/// Slots tell by their address alone whose they are: of several starts at one place the sidecar may know the other.
template <typename Known>
bool is_slot_of_another(World& world, std::size_t host, std::string_view pool, std::string_view name, std::size_t which,
                        Known&& is_known) {
  HaproxyProcess* live = world.host(host).live();
  const ModelServer* server = live == nullptr ? nullptr : live->find(pool, name);
  if (server == nullptr || !server->is_slot) return false;
  const auto& starts = world.starts();
  for (std::size_t i = 0; i < starts.size(); ++i) {
    const bool is_there = i != which && starts[i].pool == starts[which].pool && starts[i].place == starts[which].place;
    if (is_there && is_known(i)) return true;
  }
  return false;
}

/// The sidecar has been told of a start at the server's endpoint, of whichever backend.
bool is_at_a_known_start(World& world, const ModelServer& server) {
  for (std::size_t which = 0; which < world.starts().size(); ++which) {
    const Start& known = world.starts()[which];
    const Endpoint told_place{world.told(known.node).addr, known.place.port};
    if (world.was_told_of(which) && (server.is_at(told_place) || server.is_at(known.place))) return true;
  }
  return false;
}

/// As far as the sidecar knows, another task of the start's backend is ready at its endpoint.
bool is_told_of_successor(World& world, std::size_t which) {
  const Start& start = world.starts()[which];
  for (std::size_t node = 0; node < world.nodes().size(); ++node) {
    const Told& told = world.told(node);
    if (told.start == Node::kNoStart || told.start == which || !is_there(told.status)) continue;
    if (told.state != TaskState::kReady) continue;
    const Start& other = world.starts()[told.start];
    if (other.pool == start.pool && Endpoint{told.addr, other.place.port} == start.place) return true;
  }
  return false;
}

bool was_told_of_any(World& world, std::string_view pool) {
  for (std::size_t which = 0; which < world.starts().size(); ++which) {
    if (world.was_told_of(which) && world.starts()[which].pool == pool) return true;
  }
  return false;
}

// ---- rotation

bool MomentOfWeight::ends_with(std::size_t host, haproxy::Stream stream, std::string_view line) {
  std::string& last = last_[{host, stream}];
  const bool is_end = line.size() == last.size() && !last.empty() && line.back() == '0' && last.back() == '1' &&
                      line.substr(0, line.size() - 1) == std::string_view(last).substr(0, last.size() - 1) &&
                      Line(line)[3] == "weight" && Line(line)[4] == "0";
  last = line;
  return is_end;
}

/// Two tasks that are at one place in turn have a slot each. When one of these goes, the place is served as before.
bool RotationChecker::is_served_by_another_slot(World& world, std::size_t host, std::string_view pool,
                                                std::string_view name) {
  HaproxyProcess* live = world.host(host).live();
  const ModelServer* server = live == nullptr ? nullptr : live->find(pool, name);
  if (server == nullptr || !server->is_slot) return false;
  const auto& all = live->find_pool(pool)->servers;
  const bool is_served = std::any_of(all.begin(), all.end(), [&](const ModelServer& other) {
    const auto gone = going_.find({host, other.name});
    const bool is_going = gone != going_.end() && world.now() - gone->second < 3s;
    return &other != server && !is_going && other.serves() && other.port == server->port &&
           other.address == server->address;
  });
  if (is_served) going_[{host, server->name}] = world.now();
  return is_served;
}

/// Notes the slots that a task leaves behind when the sidecar learns that it departs, has moved or is replaced.
void RotationChecker::on_told(World& world, std::size_t node) {
  const Told& told = world.told(node);
  const Told before = std::exchange(told_before_[node], told);
  if (told.start == Node::kNoStart) return;
  named_at_[{std::string(to_text(told.addr).view()), world.starts()[told.start].place.port}] = world.now();
  const bool is_same_start = told.start == before.start;
  const bool departs = told.state == TaskState::kDeparting && !(is_same_start && before.state == told.state);
  const bool has_moved = is_same_start && !(told.addr == before.addr);
  const auto slot_for = [&](const Told& one) {
    return std::pair(world.starts()[one.start].pool, world.starts()[one.start].place.port);
  };
  // A later start at the same endpoint and in the same backend takes the slot over.
  const bool is_replaced = before.start != Node::kNoStart && slot_for(before) != slot_for(told);
  if (has_moved || is_replaced) note_slots_left(world, before);
  if (departs) note_slots_left(world, told);
}

void RotationChecker::note_slots_left(World& world, const Told& told) {
  const Start& start = world.starts()[told.start];
  const Endpoint place{told.addr, start.place.port};
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    HaproxyProcess* live = world.host(host).live();
    const ModelPool* pool = live == nullptr ? nullptr : live->find_pool(start.pool);
    if (pool == nullptr) continue;
    for (const ModelServer& server : pool->servers) {
      if (server.is_slot && server.is_at(place)) left_behind_[{host, server.name}] = world.now();
    }
  }
}

void RotationChecker::on_change(World&, std::size_t host, HaproxyProcess&, Hand, const ModelPool&, const ModelServer*,
                                const ModelServer* after) {
  if (after != nullptr && after->in_maintenance() && after->weight == 0) left_behind_.erase({host, after->name});
}

void RotationChecker::on_process_end(World& world, std::size_t host, HaproxyProcess& process) {
  ended_at_[host] = world.now();
  if (process.pid() == last_pid_[host]) last_table_[host] = process.pools();
  std::erase_if(left_behind_, [host](const auto& entry) { return entry.first.first == host; });
}

const ModelServer* RotationChecker::in_last_table(std::size_t host, std::string_view pool, std::string_view name) {
  for (ModelPool& last : last_table_[host]) {
    if (last.name == pool) return last.find(name);
  }
  return nullptr;
}

/// The sidecar has not noticed yet that its process has ended, where the server stood at another place.
bool RotationChecker::was_elsewhere(World& world, std::size_t host, std::string_view pool, std::string_view name,
                                    const Start& start) {
  HaproxyProcess* live = world.host(host).live();
  if (live != nullptr && world.is_connected_to(host, *live)) return false;
  const ModelServer* server = in_last_table(host, pool, name);
  return server != nullptr && (!server->is_at(start.place) || pool != start.pool);
}

/// This sidecar has heard a task name the server's endpoint, even if that task has moved on since.
bool RotationChecker::was_named_by_a_task(const World& world, const ModelServer& server) const {
  const auto named = named_at_.find({server.address, server.port});
  return named != named_at_.end() && named->second > world.sidecar_started();
}

/// A reload resets HAProxy's count, but the sidecar remembers what the last process showed.
bool RotationChecker::has_failed_its_check(std::size_t host, std::string_view pool, const ModelServer& server) {
  const ModelServer* before = in_last_table(host, pool, server.name);
  return server.has_failed_a_check || (before != nullptr && before->has_failed_a_check);
}

void RotationChecker::on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view text) {
  HaproxyProcess* live = world.host(host).live();
  if (live != nullptr && world.is_connected_to(host, *live)) last_pid_[host] = live->pid();
  const Line line(text);
  if (moment_.ends_with(host, stream, text) || !line.takes_out()) return;
  const std::size_t which = world.start_of(host, line.pool(), line.server());
  if (which == Node::kNoStart) return;
  // Restoring a state takes nothing out: the server has not served in this process, or only until the old one's answer.
  const ModelServer* shown = live == nullptr ? nullptr : live->find(line.pool(), line.server());
  const bool has_served = shown != nullptr && (shown->serves() || shown->served_until != Instant{});
  const bool is_late_mark = has_served && marks_.was_marked(host, line.server()) &&
                            (shown->weight == 0 || world.now() - ended_at_[host] < bounds_.seen + bounds_.stale);
  if (line[3] == "state" && (!has_served || is_late_mark)) return;
  // The old process's late answer has undone a restored mark. The weight goes first, and returns last.
  if (line[3] == "weight" && shown != nullptr && shown->admin != 0 && !has_served) return;
  if (line[4] == "drain" && shown->in_maintenance()) return;  // It returns to an operator's drain.
  const Start& start = world.starts()[which];
  const Told& told = world.told(start.node);
  // Such a slot goes as a server of its own would, also when this task has come to its place: it gets another.
  const auto left = left_behind_.find({host, std::string(line.server())});
  const bool is_left = left != left_behind_.end() && left->second >= world.sidecar_started();
  if (world.good_since(which) != kNever) {
    if (world.good_since(which) >= world.batch_began(host))
      return;  // The line is older than the word that speaks for it.
    if (puts_on_standby(world, host, start, line)) return;
    if (line[3] == "weight" && has_backup_slots(world, start) && may_seem_down(world, shown, bounds_.stale)) return;
    // The same name at another place than the member's has to go; an old process shows it longer.
    bool is_elsewhere = false, is_there_at_all = false;
    world.host(host).each_process([&](HaproxyProcess& process) {
      const ModelServer* server = process.find(line.pool(), line.server());
      if (server == nullptr) return;
      is_there_at_all = true;
      is_elsewhere = is_elsewhere || !server->is_at(start.place) || line.pool() != start.pool;
    });
    if (is_elsewhere || (!is_there_at_all && line.is("del", "server"))) return;
    if (was_elsewhere(world, host, line.pool(), line.server(), start)) return;
    if (is_served_by_another_slot(world, host, line.pool(), line.server())) return;
    if (is_left && left->second <= world.good_since(which)) return;
    return world.fail("a ready task's server is taken out: " + quoted(text));
  }
  if (told.start != Node::kNoStart || told.is_forgotten || !start.task_lives || start.says != TaskState::kReady) return;
  // One that has been replaced has left its slot behind, whoever is there by now.
  const auto was_told_of = [&](std::size_t other) { return world.was_told_of(other); };
  if (is_slot_of_another(world, host, line.pool(), line.server(), which, was_told_of)) return;
  if (is_left) return;
  // The line may be meant for a process that has just ended.
  const ModelServer* meant = shown != nullptr ? shown : in_last_table(host, line.pool(), line.server());
  if (meant != nullptr && (is_at_a_known_start(world, *meant) || was_named_by_a_task(world, *meant))) return;
  if (shown == nullptr && world.is_claimed_by_others(which)) return;
  // Its endpoint was silent or refused, and so its task's word is needed.
  if (shown != nullptr && has_failed_its_check(host, line.pool(), *shown)) return;
  // It is unproven, and a proven one can take its requests. The floor does not keep one that an operator drains.
  const bool is_drained_by_hand = shown != nullptr && shown->admin != 0 && shown->weight > 0;
  if (world.batch_began(host) >= world.sidecar_started() + bounds_.claim &&
      (is_drained_by_hand || was_told_of_any(world, line.pool())))
    return;
  const Instant from = world.sidecar_started() + bounds_.hold;
  if (world.batch_began(host) < from || world.ready_told() == kNever ||
      world.batch_began(host) < world.ready_told() + bounds_.say_most) {
    world.fail("a server is taken out before the facts are complete: " + quoted(text));
  }
}

// ---- floor

void FloorChecker::on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view text) {
  const Line line(text);
  const bool is_enabled = line.is("enable", "server") || (line.is("set", "server") && line[4] == "ready");
  const bool gets_weight = line[3] == "weight" && !line.takes_out();
  if (line.is("add", "server") || is_enabled || gets_weight) going_.erase({host, std::string(line.server())});
  if (gets_weight) weighted_at_[{host, std::string(line.pool()) + "/" + std::string(line.server())}] = world.now();
  if (moment_.ends_with(host, stream, text) || !line.takes_out()) return;
  HaproxyProcess* live = world.host(host).live();
  if (live == nullptr || !live->permission_denied) going_[{host, std::string(line.server())}] = world.now();
  const WorldOptions& options = world.options();
  const std::size_t which = world.start_of(host, line.pool(), line.server());
  if (which == Node::kNoStart || live == nullptr || !options.verify_is_sure) return;
  const Start& start = world.starts()[which];
  const Told& told = world.told(start.node);
  const bool serves = start.task_lives && start.worker_lives && start.says == TaskState::kReady;
  // Called failed, and nothing else is said against it: its endpoint has not lapsed, and nobody else has named it.
  const bool only_failed = told.start == which && told.status == MemberStatus::kFailed &&
                           told.state == TaskState::kReady && told.wish == announce::Wish::kNone && !told.is_mixed &&
                           !told.is_asked && told.addr == start.place.addr && !world.is_claimed_by_others(which);
  const ModelServer* server = live->find(line.pool(), line.server());
  if (!serves || !only_failed || server == nullptr || !server->is_at(start.place)) return;
  if (line.is("del", "server"))
    return world.fail("a server that serves is deleted because gossip failed: " + quoted(text));
  if (server->admin != 0) return;  // It was drained by hand, or is being restored as one that was out.
  const bool may_stand_by = may_lack_weight(world, start, world.batch_began(host));
  if (may_stand_by && server->weight == 0) return;
  const ModelPool& pool = *live->find_pool(line.pool());
  const bool is_last_resort = start.kind.is_backup || world.rules().role_of(start).may_be_rolled_back();
  const bool somebody_stays = std::any_of(pool.servers.begin(), pool.servers.end(), [&](const ModelServer& other) {
    const std::size_t its = world.start_of(other.who());
    if (its == Node::kNoStart) return start.kind.is_backup && other.serves();
    if (its == which) return false;
    // An active server yields to backups neither for failed requests nor for lost gossip (laws/README.md).
    // HAProxy itself has turned to them if the server is down.
    if (world.starts()[its].kind.is_backup && !is_last_resort && !server->check_down) return false;
    // What an operator's hand has just done has not been seen.
    const bool by_hand = other.touched_by_operator != kNever &&
                         world.now() - other.touched_by_operator < options.core.reconcile_interval + 1s;
    if (by_hand && other.weight > 0) return true;
    // HAProxy has not run the earlier lines of this batch yet, but will run them first.
    const auto weighted = weighted_at_.find({host, pool.name + "/" + other.name});
    const bool has_weight = other.weight > 0 || (weighted != weighted_at_.end() && weighted->second == world.now());
    if (other.admin != 0 || !has_weight) return false;
    const auto gone = going_.find({host, other.name});
    if (gone != going_.end() && world.now() - gone->second < 3s) return false;
    const Start& stays = world.starts()[its];
    return stays.worker_lives ||
           world.now() - stays.worker_died < 30s;  // What it had answered is not forgotten at once.
  });
  if (!somebody_stays) world.fail("the last that serves is taken out because gossip failed: " + quoted(text));
}

// ---- deletion

void DeletionChecker::on_line(World& world, std::size_t host, haproxy::Stream, std::string_view text) {
  const Line line(text);
  HaproxyProcess* live = world.host(host).live();
  if (!line.is("del", "server") || live == nullptr) return;
  const ModelServer* server = live->find(line.pool(), line.server());
  if (server == nullptr || server->in_flight() == 0 || is_operators_doing(world, *server)) return;
  // A line to a process that has ended does nothing to the present one.
  if (world.is_connected_to(host, *live)) world.fail("a delete while a request is in flight: " + quoted(text));
}

void DeletionChecker::on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand,
                                const ModelPool& pool, const ModelServer* before, const ModelServer* after) {
  const bool is_given =
      before != nullptr && after != nullptr && (before->address != after->address || before->port != after->port);
  if (hand == Hand::kShoal && is_given && before->in_flight() > 0 && !is_operators_doing(world, *before) &&
      before->address != "127.0.0.1" &&  // A state file has enabled it at the template's address.
      world.is_connected_to(host, process)) {
    return world.fail("a slot is given to another task while a request is in flight: " + pool.name + "/" +
                      before->name);
  }
  if (hand != Hand::kShoal || before == nullptr || after != nullptr) return;
  if (before->is_static) return world.fail("a static server is deleted: " + pool.name + "/" + before->name);
  if (is_operators_doing(world, *before)) return;
  const Instant now = world.now();
  if (now - before->maintenance_since >= bounds_.quarantine && now - before->served_until >= bounds_.quarantine) return;
  world.fail("deleted after " + std::to_string(to_ms(now - before->maintenance_since)) +
             " ms in maintenance: " + pool.name + "/" + before->name);
}

// ---- operator

/// Whether the sidecar has been told what lets even a marked server go.
bool OperatorChecker::may_go(const World& world, std::size_t which) {
  if (which == Node::kNoStart) return true;  // A stray.
  const Start& start = world.starts()[which];
  const Told& told = world.told(start.node);
  if (told.start != which || !told.is_member) return true;
  return told.state == TaskState::kDeparting || !is_there(told.status);
}

/// A line is judged by what the sidecar knew when it wrote it: the member may be back before HAProxy has read it.
void OperatorChecker::on_line(World& world, std::size_t host, haproxy::Stream, std::string_view text) {
  if (marks_.empty()) return;
  const Line line(text);
  const auto mark = line.changes() ? marks_.find({host, std::string(line.server())}) : marks_.end();
  if (mark != marks_.end()) mark->second.could_go = may_go(world, world.start_of(mark->second.who));
}

void OperatorChecker::on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand,
                                const ModelPool& pool, const ModelServer* before, const ModelServer* after) {
  if (&process != world.host(host).live() || before == nullptr || !world.is_ours(before->name)) return;
  const std::pair key{host, before->name};
  if (hand == Hand::kOperator && after != nullptr) {
    if (auto last = marks_.extract(key)) undone_marks_.insert_or_assign(key, Mark{world.now(), last.mapped().who});
    if (after->admin != 0 && after->weight > 0) marks_[key] = Mark{world.now(), after->who()};
    return;
  }
  const auto mark = marks_.find(key);
  const bool is_held = after != nullptr && after->admin != 0 && after->weight > 0;
  if (mark == marks_.end()) {
    if (!is_held || (before->admin != 0 && before->weight > 0)) return;
    // It restores a mark, or closes a drain that it has not yet seen undone (sidecar.md).
    const auto undone = undone_marks_.find(key);
    const bool is_just_undone = undone != undone_marks_.end() && world.now() - undone->second.since < bounds_.seen;
    if (!is_just_undone && !earlier_marks_.contains(key))
      return world.fail("shoal has made an operator's mark: " + after->name);
    marks_[key] = Mark{world.now(), (is_just_undone ? undone->second : earlier_marks_.at(key)).who};
    process.find(after->serial)->touched_by_operator = world.now();
    return;
  }
  const Instant since = mark->second.since;
  const std::string who = mark->second.who;
  const bool could_go = mark->second.could_go;
  if (is_held) return;
  marks_.erase(mark);
  if (hand != Hand::kShoal || could_go || may_go(world, world.start_of(who))) return;
  // The task has died, and the next one at its address took the slot over with the mark. That one has stopped too.
  if (!world.starts()[world.start_of(who)].task_lives && may_go(world, world.start_of(before->who()))) return;
  // A slot's mark holds for its address, and the task has moved away from that.
  if (before->is_slot && !before->is_at(world.starts()[world.start_of(who)].place)) return;
  const auto is_its_own_slot = [&](const ModelServer& other) {
    return other.name != before->name && other.admin == 0 && other.weight > 0 && other.who() == who;
  };
  // Or the task has come to the address of another task's slot, and has one of its own.
  if (before->is_slot && std::any_of(pool.servers.begin(), pool.servers.end(), is_its_own_slot)) return;
  if (world.now() - since < bounds_.seen) return;
  world.fail("an operator's mark is overwritten after " + std::to_string(to_ms(world.now() - since)) +
             " ms: " + pool.name + "/" + before->name);
}

void OperatorChecker::on_process_end(World&, std::size_t host, HaproxyProcess&) {
  for (Marks* marks : {&undone_marks_, &marks_}) {
    std::erase_if(*marks, [&](const auto& mark) {
      if (mark.first.first == host) earlier_marks_.insert_or_assign(mark.first, mark.second);
      return mark.first.first == host;
    });
  }
}

// ---- truth

void TruthChecker::on_change(World& world, std::size_t host, HaproxyProcess& process, Hand, const ModelPool& pool,
                             const ModelServer* before, const ModelServer* after) {
  if (&process != world.host(host).live() || before == nullptr) return;
  const bool was = before->admin == 0 && before->weight > 0;
  const bool is = after != nullptr && after->admin == 0 && after->weight > 0;
  if (was && !is) note_loss(host, pool, *before, world.now());
  if (before->admin == 0) standby_lost_at_[{host, pool.name, before->address, before->port}] = world.now();
}

void TruthChecker::note_loss(std::size_t host, const ModelPool& pool, const ModelServer& server, Instant at) {
  lost_at_[{host, server.who()}] = at;
  if (server.is_slot) slot_lost_at_[{host, pool.name, server.address, server.port}] = at;
}

void TruthChecker::on_process_end(World& world, std::size_t host, HaproxyProcess& process) {
  // One that was frozen when it was replaced does not say so: that is seen by its silence.
  const bool is_silent = process.stopping && world.host(host).wedged();
  const Instant seen = world.now() + (is_silent ? bounds_.silence : Duration{});
  for (const ModelPool& pool : process.pools()) {
    for (const ModelServer& server : pool.servers) {
      if (server.admin == 0 && server.weight > 0) note_loss(host, pool, server, seen);
      if (server.admin == 0) standby_lost_at_[{host, pool.name, server.address, server.port}] = seen;
    }
  }
}

bool TruthChecker::was_in_rotation(World& world, std::size_t host, const Start& start, Duration within) const {
  if (HaproxyProcess* live = world.host(host).live()) {
    const ModelServer* server = server_of(*live, start);
    const bool is_at_place = server != nullptr && server->is_at(start.place);
    if (is_at_place && server->admin == 0 && server->weight > 0) return true;
    if (has_slot_in_rotation(live->find_pool(start.pool), start.place)) return true;
  }
  // A slot is told by its place alone: whose ever it was.
  const auto slot =
      slot_lost_at_.find({host, start.pool, std::string(to_text(start.place.addr).view()), start.place.port});
  if (slot != slot_lost_at_.end() && world.now() - slot->second <= within) return true;
  const auto& starts = world.starts();
  return std::any_of(starts.begin(), starts.end(), [&](const Start& other) {
    if (other.pool != start.pool || !(other.place == start.place)) return false;
    const auto lost = lost_at_.find({host, other.server});
    return lost != lost_at_.end() && world.now() - lost->second <= within;
  });
}

bool TruthChecker::was_on_standby(World& world, std::size_t host, const Start& start,
                                  const announce::Standing& standing, Duration within) const {
  // A server stands by until HAProxy has taken its weight, which may be long after the rule has changed.
  const bool may_stand_by = may_lack_weight(world, start, world.sidecar_started()) || has_backup_slots(world, start);
  if (standing.proxies_standby == 0 || !may_stand_by) return false;
  if (may_be_closed_by_rule(world, start, world.now() - within)) return true;
  if (HaproxyProcess* live = world.host(host).live(); live != nullptr && live->find_pool(start.pool) != nullptr) {
    for (const ModelServer& server : live->find_pool(start.pool)->servers) {
      if (server.admin == 0 && server.is_at(start.place) && (server.is_slot || server.name == start.server)) return true;
    }
  }
  const auto lost =
      standby_lost_at_.find({host, start.pool, std::string(to_text(start.place.addr).view()), start.place.port});
  return lost != standby_lost_at_.end() && world.now() - lost->second <= within;
}

/// The start's task remembers what each answer says of HAProxy's processes, also one that does not accept it.
void TruthChecker::on_answered(World&, std::size_t which, const announce::Standing& standing) {
  announce::SidecarHistory& history = histories_.try_emplace(which, 1).first->second;
  history.on_announced_to("sidecar", {});
  history.on_answer({}, standing.watch);
}

void TruthChecker::on_accepted(World& world, std::size_t which, const announce::Standing& standing) {
  ++accepted;
  const Start& start = world.starts()[which];
  std::size_t connected = 0;
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    if (!world.core().proxy_up(host)) continue;
    ++connected;
    HaproxyProcess* live = world.host(host).live();
    const ModelServer* server = live == nullptr ? nullptr : server_of(*live, start);
    // What an operator's hand has just done is seen with the next look.
    const bool by_hand = server != nullptr && server->touched_by_operator != kNever &&
                         world.now() - server->touched_by_operator < bounds_.seen;
    if (by_hand || was_in_rotation(world, host, start, bounds_.stale)) continue;
    if (was_on_standby(world, host, start, standing, bounds_.stale)) continue;
    const auto is_told = [&](std::size_t other) { return world.told(world.starts()[other].node).start == other; };
    if (is_slot_of_another(world, host, start.pool, start.server, which, is_told)) continue;
    return world.fail("accepted, but " + host_text(host) + " has it not in rotation: " + start.server);
  }
  if (connected == 0) world.fail("accepted without any HAProxy: " + start.server);
  if (standing.proxies_up != connected) world.fail("the standing counts other HAProxies than there are");
}

void TruthChecker::on_drained(World& world, std::size_t which, const announce::Standing&) {
  ++drained;
  const Start& start = world.starts()[which];
  const bool task_is_unsure = histories_.at(which).is_unsure() || !start.ever_accepted;
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    world.host(host).each_process([&](HaproxyProcess& process) {
      const ModelServer* server = server_of(process, start);
      if (server == nullptr || server->in_flight() == 0 || is_operators_doing(world, *server)) return;
      // A state file had enabled the slot at the template's address (sidecar.md), and its requests went there.
      if (server->is_slot && !world.host(host).has_request_at_its_address(process, *server)) return;
      // The task does not rely on such an answer: it waits until its connections are closed.
      if (process.stopping && !world.is_connected_to(host, process) && task_is_unsure) return;
      world.fail("drained, but " + std::to_string(server->in_flight()) + " requests are in flight at " +
                 host_text(host) + ": " + start.server);
    });
  }
}

void TruthChecker::on_request(World& world, std::size_t host, HaproxyProcess&, const ModelPool& pool,
                              const ModelServer& server) {
  const std::size_t which = world.start_of(server.who());
  if (which == Node::kNoStart || !world.starts()[which].drained || is_operators_doing(world, server)) return;
  if (!server.is_at(world.starts()[which].place)) return;
  // A state file can enable a slot again, and only a sidecar that is connected can undo that.
  if (!world.sidecar_runs() || !world.core().proxy_up(host)) return;
  // A slot serves an address: it may be filled for the next task there, or be the last one's, which a socket below
  // level admin cannot take out.
  if (server.is_slot && is_told_of_successor(world, which)) return;
  const auto is_undrained = [&](std::size_t other) { return other < which && !world.starts()[other].drained; };
  if (server.was_denied && is_slot_of_another(world, host, pool.name, server.name, which, is_undrained)) return;
  world.fail("a request goes to a server that was told drained, at " + host_text(host) + ": " + pool.name + "/" +
             server.name);
}

/// What is said stays true, but for the time that a loss takes to be seen.
void TruthChecker::on_second(World& world) {
  if (!world.sidecar_runs() || world.sidecar_paused()) return;
  for (std::size_t which = 0; which < world.starts().size(); ++which) {
    const Start& start = world.starts()[which];
    if (!start.accepted || !start.task_lives || start.says != TaskState::kReady) continue;
    if ((which + static_cast<std::size_t>(to_ms(world.now() - Instant{}) / 1000)) % 4 != 0) continue;
    const auto standing =
        world.core().standing(world.nodes()[start.node].name, announce::Generation{start.id, start.seq});
    if (!standing.in_rotation) continue;
    for (std::size_t host = 0; host < world.hosts(); ++host) {
      if (!world.core().proxy_up(host) || was_in_rotation(world, host, start, bounds_.seen + bounds_.stale)) continue;
      if (was_on_standby(world, host, start, standing, bounds_.seen + bounds_.stale)) continue;
      return world.fail("still said to be in rotation at " + host_text(host) + ": " + start.server);
    }
  }
}

// ---- convergence

SidecarCheckers::SidecarCheckers(World& world)
    : bounds_(world.options()),
      operator_(bounds_),
      rotation_(bounds_, operator_),
      deletion_(bounds_),
      truth_(bounds_),
      reload_(bounds_.stale),
      identity_(bounds_.stale) {
  // The operator's marks are judged before they are renewed by who else looks at the same change.
  for (WorldObserver* observer : {static_cast<WorldObserver*>(&lines_), static_cast<WorldObserver*>(&rotation_),
                                  static_cast<WorldObserver*>(&floor_), static_cast<WorldObserver*>(&deletion_),
                                  static_cast<WorldObserver*>(&operator_), static_cast<WorldObserver*>(&truth_),
                                  static_cast<WorldObserver*>(&reload_), static_cast<WorldObserver*>(&identity_)}) {
    world.observe(*observer);
  }
  if (!world.options().has_standby()) return;
  world.observe(versions_);
  world.observe(backends_);
}

/// One that does not refuse connections may stay where too little of its pool would.
bool SidecarCheckers::may_be_held(World& world, const ModelPool& pool, const Start& held, const Endpoint& place) {
  if (!world.is_silent(place) && !world.answers(place)) return false;
  std::size_t whole = 0, serving = 0;
  for (const Node& node : world.nodes()) {
    if (node.start == Node::kNoStart) continue;
    const Start& other = world.starts()[node.start];
    if (other.pool != pool.name || other.kind.is_backup != held.kind.is_backup) continue;
    ++whole;
    if (world.rules().role_of(other).may_be_rolled_back()) continue;  // It does not step in.
    const auto is_held_by_hand = [&](const ModelServer& server) {
      return server.who() == other.server && server.admin != 0 && server.weight > 0;
    };
    if (std::any_of(pool.servers.begin(), pool.servers.end(), is_held_by_hand)) continue;
    if (world.is_claimed_by_others(node.start)) continue;  // The other one may have its endpoint.
    const bool is_well = node.is_member && is_there(node.status) && other.task_lives && other.worker_lives;
    serving += is_well && other.says == TaskState::kReady && node.wish == announce::Wish::kNone ? 1 : 0;
  }
  return serving * 100 < std::max<std::size_t>(100, whole * world.options().core.policy.removal_floor);
}

bool SidecarCheckers::is_marked_start(World& world, std::size_t host, const Start& start) const {
  HaproxyProcess* live = world.host(host).live();
  const ModelServer* server = live == nullptr ? nullptr : server_of(*live, start);
  return operator_.is_marked_for(host, start.server) || (server != nullptr && is_marked(host, server->name));
}

std::string SidecarCheckers::wrong_server(World& world, std::size_t host, const ModelPool& pool,
                                          const ModelServer& server, Leftovers allowed) const {
  const std::string name = pool.name + "/" + server.name + " at " + host_text(host);
  const std::size_t which = world.start_of(server.who());
  const bool in_rotation = server.admin == 0 && server.weight > 0;
  const Start* start = which == Node::kNoStart ? nullptr : &world.starts()[which];
  const Node* node = start == nullptr ? nullptr : &world.nodes()[start->node];
  if (is_marked(host, server.name)) return "";  // It gets no requests, and is the operator's until that is undone.
  const bool is_current = node != nullptr && node->is_member && node->start == which && is_there(node->status) &&
                          start->task_lives && start->says != TaskState::kDeparting && pool.name == start->pool;
  if (!is_current) {
    // Whoever does not refuse connections may be held, the silent for five minutes. Who may answer there meanwhile is
    // for IdentityChecker to say.
    const Endpoint place{IpAddress::parse(server.address).value_or(IpAddress{}), server.port};
    const bool answers = world.answers(place);
    // Once out, one that accepts connections waits in maintenance until its task is forgotten (laws/README.md).
    if (allowed == Leftovers::kAccepting && answers && server.in_maintenance()) return "";
    const bool leftovers = allowed != Leftovers::kAny;
    const bool refuses = !answers && !world.is_silent(place);
    if (start != nullptr && !refuses && (!leftovers || (answers && may_be_held(world, pool, *start, place)))) return "";
    if (in_rotation) return name + " is in rotation, its task is gone";
    return leftovers ? name + " is still there, its task is gone" : "";
  }
  if (node->wish != announce::Wish::kNone)
    return in_rotation ? name + " is in rotation against an operator's wish" : "";
  if (start->says != TaskState::kReady) {
    if (!in_rotation || may_be_held(world, pool, *start, start->place)) return "";
    return name + " is in rotation although unready";
  }
  return "";
}

std::string SidecarCheckers::wrong(World& world, Leftovers allowed) const {
  for (std::size_t host = 0; host < world.hosts(); ++host) {
    HaproxyProcess* live = world.host(host).live();
    if (live == nullptr) return host_text(host) + " does not run";
    for (const ModelPool& pool : live->pools()) {
      for (const ModelServer& server : pool.servers) {
        if (!world.is_ours(server.name) || server.is_spare()) continue;
        const std::string found = wrong_server(world, host, pool, server, allowed);
        if (!found.empty()) return found;
      }
      if (std::string found = find_wrong_share(world, pool); !found.empty()) return found;
    }
    for (const Node& node : world.nodes()) {
      if (!node.is_member || node.start == Node::kNoStart || !is_there(node.status)) continue;
      const Start& start = world.starts()[node.start];
      if (!start.task_lives || !start.worker_lives || start.says != TaskState::kReady) continue;
      if (node.wish != announce::Wish::kNone) continue;
      ModelPool* pool = live->find_pool(start.pool);
      if (pool == nullptr || !pool->can_take_servers() || is_marked_start(world, host, start)) continue;
      // Of several that say they are at one place, one has it.
      std::size_t serving = 0;
      bool is_held = false;  // By an operator, or the place by one that can be served nowhere.
      for (const Node& other : world.nodes()) {
        if (!other.is_member || other.start == Node::kNoStart || !is_there(other.status)) continue;
        const Start& there = world.starts()[other.start];
        if (!(there.place == start.place) || !there.task_lives || there.says != TaskState::kReady) continue;
        const ModelServer* server = server_of(*live, there);
        const bool is_right = server != nullptr && server->admin == 0 && server->is_at(there.place) &&
                              has_right_weight(world, *live, there, *server);
        const ModelPool* its_pool = live->find_pool(there.pool);
        is_held = is_held || (its_pool != nullptr && !its_pool->can_take_servers());
        is_held = is_held || other.wish != announce::Wish::kNone;
        serving += is_right ? 1 : 0;
        is_held = is_held || is_marked_start(world, host, there) || stands_by(world, there, server);
      }
      if (serving != 1 && !(serving == 0 && is_held)) {
        return std::to_string(serving) + " servers in rotation as they should be for " + start.server + " at " +
               host_text(host);
      }
    }
  }
  return "";
}

void SidecarCheckers::expect_convergence(World& world) {
  const auto expect = [&](Leftovers allowed, Duration every, Duration within, const char* failure) {
    if (world.run_until_every(every, within, [&] { return wrong(world, allowed).empty(); })) return;
    world.fail(failure + wrong(world, allowed));
  };
  expect(Leftovers::kAny, 500ms, bounds_.converge_rotation, "no convergence: ");
  const Instant forgotten = world.now() + bounds_.forget + 1min;  // And probed once more.
  expect(Leftovers::kAccepting, 1s, bounds_.converge_all, "not cleaned up: ");
  expect(Leftovers::kNone, 1s, forgotten - world.now(), "not forgotten: ");
  reload_.expect_restored(world);
}

void SidecarCheckers::expect_quiet(World& world, Duration span) {
  if (world.failed()) return;
  // What no task claims is dealt with when a fresh sidecar may be sure of that, and then asked about until it is empty.
  if (const Instant ready = world.ready_told(); ready != kNever) {
    const Instant sure = std::max(world.sidecar_started() + bounds_.hold, ready + bounds_.say_most) + 5s;
    if (world.now() < sure) world.run_for(sure - world.now());
  }
  const Duration watch = world.options().promised_watch;
  // Looks, probes, and the polls of servers that are kept in maintenance with requests in flight.
  const std::size_t usual = static_cast<std::size_t>(Duration(1s) / watch) * 2 + 26 + world.nodes().size() / 4;
  lines_.begin_quiet(usual);
  world.run_for(span);
}

}  // namespace shoal::test
