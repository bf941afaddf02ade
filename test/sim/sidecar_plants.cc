#include "sim/sidecar_plants.h"

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "sim/sidecar_standby_plants.h"

namespace shoal::test {
namespace {

/// Replaces a text by one of the same length, wherever it stands in one piece.
void replace(std::string& bytes, std::string_view from, std::string_view to) {
  for (std::size_t at = 0; (at = bytes.find(from, at)) != std::string::npos; at += to.size()) {
    bytes.replace(at, from.size(), to);
  }
}

bool starts_with(std::string_view text, std::string_view with) { return text.substr(0, with.size()) == with; }

/// Says a line of its own after each line of the core's that begins and ends so: `make(the server)`.
void after_each(World& world, std::string_view begin, std::string_view end, Duration wait,
                std::string (*make)(const std::string& server)) {
  world.after_line = [&world, begin, end, wait, make](std::size_t host, std::string_view line) {
    if (!starts_with(line, begin) || line.size() < begin.size() + end.size()) return;
    if (line.substr(line.size() - end.size()) != end) return;
    line.remove_prefix(begin.size());
    const std::string server(line.substr(0, line.find(' ')));
    world.timeline().after(wait, [&world, host, server, make] { world.say_as_core(host, make(server)); });
  };
}

void early_delete(World& world) {
  after_each(world, "set server ", " state maint", 3s,
             [](const std::string& server) { return "del server " + server; });
}

void old_process(World& world) {
  // Whatever process answers, it says that it is the one that was known first, and that it goes on.
  world.tamper_answers = [&world, first = std::map<std::size_t, std::string>()](std::size_t host, haproxy::Stream,
                                                                                std::string& bytes) mutable {
    replace(bytes, "Stopping: 1", "Stopping: 0");
    const HaproxyProcess* live = world.host(host).live();
    if (live == nullptr) return;
    const std::string pid = std::to_string(live->pid());
    std::string& known = first.emplace(host, pid).first->second;
    replace(bytes, "Pid: " + pid, "Pid: " + known);
    const std::size_t start = bytes.find("Start_time_sec: ");
    if (start != std::string::npos && start + 26 <= bytes.size()) bytes.replace(start + 16, 10, "1795235379");
  };
}

void slow_facts(WorldOptions& options) { options.word_first_max = 15s; }

void strays_at_once(World& world) {
  struct Hasty final : WorldObserver {
    void on_second(World& world) override {
      if (!world.sidecar_runs() || world.now() - world.sidecar_started() > 5s) return;
      for (const Start& start : world.starts()) {
        const bool has_word = world.told(start.node).start != Node::kNoStart;
        HaproxyProcess* live = world.host(0).live();
        const ModelServer* server = live == nullptr ? nullptr : live->find(start.pool, start.server);
        if (has_word || server == nullptr || !server->serves()) continue;
        return world.say_as_core(0, "set server " + start.pool + "/" + start.server + " weight 0");
      }
    }
  };
  static Hasty hasty;
  world.observe(hasty);
}

void no_flight(World& world) {
  // Every counter of a server reads 0.
  world.tamper_answers = [](std::size_t, haproxy::Stream, std::string& bytes) {
    if (bytes.find("# pxname,") == std::string::npos) return;
    for (std::size_t at = bytes.find("\nweb,shoal-"); at != std::string::npos;
         at = bytes.find("\nweb,shoal-", at + 1)) {
      std::size_t column = at;
      for (int i = 0; i < 5 && column != std::string::npos; ++i) {
        column = bytes.find(',', column + 1);
        const bool is_count = i == 1 || i == 3;  // qcur and scur stand third and fifth.
        if (is_count && column + 1 < bytes.size()) bytes[column + 1] = '0';
      }
    }
  };
}

void add_is_enough(World& world) {
  // Accepted as soon as the server is known, whatever HAProxy has.
  world.tamper_standing = [](std::size_t, announce::Standing& standing) {
    if (standing.proxies_up > 0) standing.in_rotation = true;
  };
}

void hides_restart(World& world) {
  world.tamper_standing = [](std::size_t, announce::Standing& standing) { standing.watch = {}; };
}

void deaf(World& world) {
  world.hears = [&world](std::size_t start) { return world.starts()[start].node % 4 != 1; };
}

void overrules(World& world) {
  // Once a second each server that somebody holds is enabled.
  struct Busy final : WorldObserver {
    void on_second(World& world) override {
      for (std::size_t host = 0; host < world.hosts(); ++host) {
        HaproxyProcess* live = world.host(host).live();
        if (live == nullptr) continue;
        for (const ModelPool& pool : live->pools()) {
          for (const ModelServer& server : pool.servers) {
            const bool is_held = world.is_ours(server.name) && server.admin != 0 && server.weight > 0;
            const bool is_old = server.touched_by_operator != kNever && world.now() - server.touched_by_operator > 15s;
            if (is_held && is_old) return world.say_as_core(host, "enable server " + pool.name + "/" + server.name);
          }
        }
      }
    }
  };
  static Busy busy;
  world.observe(busy);
}

void foreign(World& world) {
  after_each(world, "set server ", " state maint", 1ms,
             [](const std::string&) { return std::string("set server api/always weight 0"); });
}

void injected(World& world) {
  after_each(world, "enable server ", "", 1ms,
             [](const std::string& server) { return "enable server " + server + ";show env"; });
}

void spins(WorldOptions& options) { options.core.session.watch_interval = 1ms; }

void takes_out(World& world) {
  after_each(world, "set server ", " weight 100", 12s,
             [](const std::string& server) { return "set server " + server + " weight 0"; });
}

void slot_given_early(World& world) {
  after_each(world, "set server api/", " state maint", 1ms,
             [](const std::string& server) { return "set server api/" + server + " addr 10.9.9.9 port 99"; });
}

void forgets_state(World& world) {
  // A server that is added for a task in drain or maintenance gets requests.
  struct Eager final : WorldObserver {
    void on_change(World& world, std::size_t host, HaproxyProcess&, Hand, const ModelPool& pool,
                   const ModelServer* before, const ModelServer* after) override {
      const std::size_t which = before == nullptr ? world.start_of(after->name) : Node::kNoStart;
      if (which == Node::kNoStart || world.told(world.starts()[which].node).wish == announce::Wish::kNone) return;
      world.say_as_core(host, "enable server " + pool.name + "/" + after->name);
      world.say_as_core(host, "set server " + pool.name + "/" + after->name + " weight 100");
    }
  };
  static Eager eager;
  world.observe(eager);
}

/// The floor keeps a dead task's server, no lifeline tells of the death, and the checker has few delays to allow for.
void holds_the_dead(WorldOptions& options) {
  options.core.policy.removal_floor = 100;
  options.core.reconcile_interval = 1s;
  options.has_lifelines = false;
  options.pause_max = options.word_delay_max = 20ms;
}

bool has_checks(const WorldOptions& options) { return options.core.server_options.has_check(); }

void trusts_listener(World& world) { world.trusts_any_listener = true; }

void keeps_old_server(World& world) {
  // A server that has left because another backend's task has its endpoint comes back.
  struct Stubborn final : WorldObserver {
    void on_line(World& world, std::size_t host, haproxy::Stream, std::string_view line) override {
      if (!starts_with(line, "set server ") || !line.ends_with(" state maint")) return;
      const std::string name(line.substr(11, line.size() - 23));
      const std::size_t which = world.start_of(std::string_view(name).substr(name.find('/') + 1));
      if (which == Node::kNoStart || world.starts()[which].task_lives || !world.is_claimed_by_others(which)) return;
      world.timeline().after(50ms, [&world, host, name] {
        world.say_as_core(host, "enable server " + name);
        world.say_as_core(host, "set server " + name + " weight 100");
      });
    }
  };
  static Stubborn stubborn;
  world.observe(stubborn);
}

void counted_late(WorldOptions& options) {
  for (HostOptions& host : options.hosts) host.waits_for_threads = false, host.counted_within = 100ms;
}

// clang-format off
constexpr SidecarPlant kPlants[] = {
    {"early-delete", "a server is deleted three seconds after its maintenance", "ms in maintenance|while a request is in flight", nullptr, early_delete},
    {"old-process", "what a reload left behind is taken for the present process", "no convergence|not in rotation|still said|drained", nullptr, old_process},
    {"strays-at-once", "a server without a word is taken out at once after the sidecar's start", "before the facts are complete", slow_facts, strays_at_once},
    {"counted-late", "a request is given to a server and not counted yet when its counters are read", "a request is in flight|requests are in flight", counted_late, nullptr},
    {"no-flight", "requests in flight are read as none", "requests are in flight|a request is in flight", nullptr, no_flight},
    {"add-is-enough", "accepted is said before HAProxy has the server in rotation", "accepted, but", nullptr, add_is_enough},
    {"hides-restart", "drained is said as if an old process that cannot be asked had no request", "drained, but", nullptr, hides_restart},
    {"deaf", "the words of some tasks are lost", "no convergence", nullptr, deaf},
    {"overrules", "what an operator holds is enabled", "operator's mark", nullptr, overrules},
    {"foreign", "a static server is taken out", "not ours", nullptr, foreign},
    {"injected", "a line holds a second command", "not one clean line", nullptr, injected},
    {"spins", "HAProxy is asked a thousand times a second", "lines in a second", spins, nullptr},
    {"slot-given-early", "a slot gets another address while its last requests run", "a slot is given to another task", nullptr, slot_given_early},
    {"forgets-state", "a drained or maintained server is in rotation after a reload", "serves after a reload", nullptr, forgets_state},
    {"trusts-listener", "whatever accepts at an address that was down is taken for its task", "at an address that was seen down", holds_the_dead, trusts_listener, has_checks},
    {"keeps-old-server", "a server stays in rotation although another backend's task has its endpoint", "a member that the sidecar knows", nullptr, keeps_old_server},
    {"takes-out", "a ready task's server loses its weight", "ready task's server is taken out", nullptr, takes_out},
};
// clang-format on

}  // namespace

std::span<const SidecarPlant> sidecar_plants() {
  static const std::vector<SidecarPlant> all = [] {
    std::vector<SidecarPlant> plants(std::begin(kPlants), std::end(kPlants));
    for (const SidecarPlant& plant : standby_plants()) plants.push_back(plant);
    return plants;
  }();
  return all;
}

const SidecarPlant* find_sidecar_plant(std::string_view name) {
  for (const SidecarPlant& plant : sidecar_plants()) {
    if (name == plant.name) return &plant;
  }
  return nullptr;
}

bool found(const SidecarPlant& plant, std::string_view failure) {
  std::string_view words = plant.found_as;
  while (!words.empty()) {
    const std::size_t bar = std::min(words.find('|'), words.size());
    if (failure.find(words.substr(0, bar)) != std::string_view::npos) return true;
    words.remove_prefix(std::min(bar + 1, words.size()));
  }
  return false;
}

}  // namespace shoal::test
