// Tests that tasks can change their ports without leaving rotation. The seed chooses how the sidecar manages HAProxy's
// servers, whether it discovers tasks by gossip, etcd or both, and which faults occur. A task releases its old port as
// soon as the sidecar allows it. HAProxy's server table is checked after every command.
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "doctest/doctest.h"
#include "sidecar/file/file_servers.h"
#include "support/seed_range.h"
#include "unit/sidecar/harness.h"

namespace shoal::test::port_moves {
namespace {

using announce::MoveStage;
using sidecar::ConnectResult;
using sidecar::Harness;
using Shown = FakeHaproxy::Server;

enum class Mode : std::uint8_t { kDynamic, kSlots, kFile };
enum class Source : std::uint8_t { kGossip, kKeys, kBoth };
enum class Plant : std::uint8_t { kNone, kKeepsItsName, kDoesNotWait };

constexpr std::string_view kGap = "a task had no server in rotation";
constexpr std::string_view kStranger = "a server was open at a port that its task had given up";
constexpr std::uint16_t kFirstPort = 8080;

struct Task {
  std::string name;
  int host = 0;
  std::uint16_t port = kFirstPort;
  std::set<std::uint16_t> held_ports{kFirstPort};
  std::uint64_t seq = 1;
  bool has_zero_share = false;         // True if the task's version gets 0% of the traffic.
  bool in_manual_maintenance = false;  // True if an operator has set maintenance through HAProxy's socket.
};

struct VersionInName final : sidecar::TagSource {
  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override {
    return name != "version" ? "" : task.node.view().find("standby") != std::string_view::npos ? "v2" : "v1";
  }
};

class Run {
 public:
  Run(std::uint64_t seed, Plant plant)
      : rng_(seed),
        plant_(plant),
        mode_(static_cast<Mode>(seed % 3)),
        source_(static_cast<Source>(seed / 3 % 3)),
        h_(options()) {
    for (int host = 1 + static_cast<int>(rng_.below(3)); host > 0; --host)
      tasks_.push_back({.name = "web" + std::to_string(host), .host = host});
    if (rng_.one_in(3)) tasks_.push_back({.name = "standby", .host = 9, .has_zero_share = true});
    h_.leaving_result = ConnectResult::kConnected;
    h_.time_outs_take_a_second = true;
    h_.haproxy().amend = [this](const std::string&, std::string&) { judge(); };
    load_configuration();
  }

  /// Runs the simulation. Returns the first failure, or an empty string on success.
  std::string play() {
    meet_tasks();
    run(20s);
    filled_at_ = h_.now;
    for (int round = 0; round < 5 && failure_.empty(); ++round) renew(tasks_[rng_.below(tasks_.size())]);
    run(15s);
    std::size_t current = 0;
    for (const Task& task : tasks_) change_server(task, task.port, [&current](const Shown&) { ++current; });
    expect(mode_ == Mode::kSlots || servers().size() == current, "a former server was not deleted");
    const sidecar::BackendRule* const rule = h_.core->shares().find("shoal");
    for (share::Side side = 0; rule != nullptr && side < share::kSidesMax; ++side)
      expect(rule->history.sides[side].vacant == 0, "a move left a vacancy in its version");
    return failure_;
  }
  [[nodiscard]] const std::string& story() const { return story_; }

 private:
  [[nodiscard]] sidecar::Options options() const {
    sidecar::Options out = Harness::default_options();
    out.method = mode_ == Mode::kSlots ? sidecar::Method::kSlots : sidecar::Method::kAuto;
    out.reads_only = out.writes_file = mode_ == Mode::kFile;
    out.has_keys = source_ != Source::kGossip;
    return out;
  }
  std::vector<Shown>& servers() { return h_.haproxy().backend("shoal").servers; }
  static bool is_of(const Shown& server, const Task& task) {
    return server.addr == to_text(Harness::host(task.host)).view();
  }
  template <typename Change>
  void change_server(const Task& task, std::uint16_t port, const Change& change) {
    for (Shown& server : servers()) {
      if (is_of(server, task) && server.port == port) change(server);
    }
  }
  void note(const std::string& event) {
    if (failure_.empty()) story_ += event + "; ";
  }
  void expect(bool holds, std::string_view otherwise) {
    if (!holds && failure_.empty()) failure_ = otherwise;
  }

  void judge() {
    for (const Task& task : tasks_) {
      bool serves = false;
      for (const Shown& server : servers()) {
        if (!is_of(server, task)) continue;
        expect(server.admin != 0 || task.held_ports.contains(server.port), kStranger);
        serves = serves || FakeHaproxy::serves(server);
      }
      if (h_.now < filled_at_) continue;
      expect(serves || task.has_zero_share || task.in_manual_maintenance, kGap);
      expect(!serves || !task.has_zero_share, "a version without a share got requests");
      expect(!serves || !task.in_manual_maintenance, "an operator's maintenance was lost");
    }
  }

  void load_configuration() {
    for (std::uint32_t id = 1; mode_ == Mode::kSlots && id <= 8; ++id)
      servers().push_back(
          {.name = "shoal-" + std::to_string(id), .addr = "127.0.0.1", .port = 1, .id = id, .weight = 1});
    for (const haproxy::FileServer& line : file_) {
      servers().push_back({.name = std::string(line.name.view()),
                           .addr = std::string(to_text(line.address.addr).view()),
                           .port = line.address.port,
                           .id = static_cast<std::uint32_t>(servers().size() + 1),
                           .admin = line.is_disabled ? 1U : 0U,
                           .weight = line.weight});
    }
  }

  void reload() {
    for (Shown& server : servers()) server.sessions = 0;
    h_.haproxy().reload();
    load_configuration();
    if (mode_ != Mode::kFile) filled_at_ = h_.now + 1s;
  }

  void run(Duration time) {
    for (const Instant end = h_.now + time; h_.now < end;) {
      h_.run(100ms);
      keys_.end_moves([this](std::string_view node) { return h_.standing(node, 0).in_rotation; });
      for (sidecar::KeyFact fact; keys_.next(fact);) h_.key(fact);
      if (mode_ != Mode::kFile) continue;
      const std::vector<haproxy::FileServer> next = sidecar::file_servers(h_.now, *h_.core, file_);
      if (std::exchange(file_, next) != next) reload();
    }
  }

  void say(const Task& task) {
    announce::Announcement word = Harness::word(1, task.seq, task.port);
    word.has_moved = task.port != kFirstPort && plant_ != Plant::kKeepsItsName;
    if (source_ == Source::kGossip) return h_.announce(task.name, word);
    if (source_ == Source::kKeys) return put_key(task);
    // If the etcd key arrives before the gossip announcement, the sidecar briefly treats the key as a separate task.
    // That would fail this test's checks of manual maintenance and of traffic shares. So send the key first only if
    // neither is in use.
    const bool is_key_first = !task.in_manual_maintenance && !tasks_.back().has_zero_share && rng_.one_in(3);
    if (is_key_first) note("key first");
    is_key_first ? put_key(task) : h_.announce(task.name, word);
    h_.run(rng_.below(Duration(30ms)));
    is_key_first ? h_.announce(task.name, word) : put_key(task);
  }

  void put_key(const Task& task) {
    keys_.put(h_.now, task.name,
              {.place = {Harness::host(task.host), task.port}, .owner = sidecar::owner_of_key(task.name, "")});
    for (sidecar::KeyFact fact; keys_.next(fact);) h_.key(fact);
  }

  void meet_tasks() {
    h_.change_shares("shoal", [this](sidecar::ShareRules& rules) {
      share::Rule rule;
      rules.set_tag_source(&tags_);
      return tasks_.back().has_zero_share && share::parse_rule("version=v1 100%", rule).empty() &&
             rules.set_rule("shoal", rule, {});
    });
    h_.file_servers(file_);
    h_.run(rng_.below(Duration(20ms)));
    for (const Task& task : tasks_) {
      if (source_ != Source::kKeys) h_.member(task.name, task.host);
      say(task);
    }
    h_.cluster_ready();
    h_.keys_read();
    h_.lease(sidecar::LeaseFact::Kind::kCanAsk);
  }

  /// Runs until the stage of the task's port change is between `least` and `most`. Meanwhile every task renews its etcd
  /// lease whenever the sidecar is waiting for a renewal.
  void wait_for(const Task& task, MoveStage least, MoveStage most) {
    for (int steps = 0; stage(task) < least || stage(task) > most; ++steps) {
      if (steps == 300) return expect(false, "a move did not reach its next stage");
      run(100ms);
      for (const Task& each : tasks_) {
        const std::string_view node = keys_.node_of(each.name);
        const sidecar::Registry& registry = h_.core->registry();
        if (!node.empty() && registry.endpoints()[registry.find(node)].awaits_renewal())
          h_.lease(sidecar::LeaseFact::Kind::kRenewed, node);
      }
    }
  }
  [[nodiscard]] MoveStage stage(const Task& task) const {
    return std::min(source_ == Source::kKeys ? MoveStage::kDone : h_.standing(task.name).move,
                    source_ == Source::kGossip ? MoveStage::kDone : h_.standing(keys_.node_of(task.name), 0).move);
  }

  void move(Task& task, std::uint16_t port) {
    note(task.name + " moves to " + std::to_string(port));
    task.held_ports.insert(task.port = port);
    ++task.seq;
    say(task);
    h_.run(rng_.below(Duration(10ms)));
    if (rng_.one_in(4)) {
      note("reload");
      reload();
    } else if (source_ == Source::kGossip && !task.in_manual_maintenance && h_.now >= filled_at_ && rng_.one_in(4)) {
      note("the sidecar restarts");
      h_.start_sidecar();
      meet_tasks();
    }
  }

  void renew(Task& task) {
    const std::uint16_t old_port = task.port;
    if (!tasks_.back().has_zero_share && rng_.one_in(8)) {
      note("mark");
      task.in_manual_maintenance = true;
      change_server(task, old_port, [](Shown& server) { server.admin = 1; });
      run(15s);
    }
    change_server(task, old_port, [](Shown& server) { server.sessions = server.admin == 0 ? 1 : 0; });
    const bool is_firewalled = rng_.one_in(3);
    if (is_firewalled) note("firewall");
    h_.coming_result = is_firewalled ? ConnectResult::kTimedOut : ConnectResult::kConnected;
    move(task, ++last_port_);
    if (is_firewalled) wait_for(task, MoveStage::kBlocked, MoveStage::kBlocked);
    h_.coming_result = ConnectResult::kConnected;
    if (rng_.one_in(is_firewalled ? 2 : 4)) move(task, old_port);
    if (plant_ != Plant::kDoesNotWait) wait_for(task, MoveStage::kDraining, MoveStage::kDone);
    task.held_ports = {task.port};
    run(1s);
    change_server(task, old_port, [&](Shown& server) {
      const bool is_busy = std::exchange(server.sessions, 0) > 0 && task.port != old_port;
      // The move must not finish while the old port has a connection. Mode::kSlots is exempt, because a restarted
      // sidecar cannot tell which task the old `server-template` slot belonged to.
      expect(!is_busy || mode_ == Mode::kSlots || stage(task) != MoveStage::kDone, "a websocket was not counted");
    });
    wait_for(task, MoveStage::kDone, MoveStage::kDone);
    run(rng_.below(Duration(12s)));
  }

  Rng rng_;
  const Plant plant_;
  const Mode mode_;
  const Source source_;
  VersionInName tags_;
  Harness h_;
  sidecar::KeyFacts keys_{sidecar::KeyFacts::Options{}};
  std::vector<Task> tasks_;
  std::vector<haproxy::FileServer> file_;
  std::uint16_t last_port_ = kFirstPort;
  Instant filled_at_ = kNever;  // From this time on, the current HAProxy process must have all its servers.
  std::string story_;
  std::string failure_;
};

bool is_found(Plant plant, std::string_view failure) {
  for (std::uint64_t seed = 1; seed <= 18; ++seed) {
    if (Run(seed, plant).play() == failure) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("tasks change their ports without a gap, and leave no server open behind them") {
  const SeedRange seeds = seed_range(180);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    Run run(seed, Plant::kNone);
    const std::string failure = run.play();
    CHECK_MESSAGE(failure.empty(), "seed ", seed, ": ", failure, " after: ", run.story());
  }
}

TEST_CASE("a sidecar that starts during a move counts the task once") { CHECK(Run(1118, Plant::kNone).play() == ""); }

TEST_CASE("the checker finds planted faults") {
  CHECK(is_found(Plant::kKeepsItsName, kGap));
  CHECK(is_found(Plant::kDoesNotWait, kStranger));
}

}  // namespace shoal::test::port_moves
