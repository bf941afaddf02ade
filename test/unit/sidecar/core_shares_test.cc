// Tests how the sidecar splits requests between versions (by rules such as "version=v2 5%") and between zones. A task's
// name encodes its tags: "v2-a1" has version=v2 and zone=a.
#include <doctest/doctest.h>

#include <cmath>
#include <set>

#include "harness.h"
#include "sidecar/unnamed_versions.h"
#include "written_file.h"

namespace core_shares_test {

using namespace shoal;
using namespace shoal::sidecar;
using Shown = test::FakeHaproxy::Server;

struct TagsInName final : TagSource {
  [[nodiscard]] std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const override {
    if (task.membership.status() == MemberStatus::kReaped) return std::nullopt;
    if (name == share::kCrashesTag) return crashes;
    if (name == "version" && task.node == promoted) return "v2";
    return name == "version" ? task.node.view().substr(0, 2) : name == "zone" ? task.node.view().substr(3, 1) : "";
  }
  std::string promoted;
  std::string crashes;
};

struct Sharing : Harness {
  explicit Sharing(const Options& options = default_options()) : Harness(options) { use_tags(); }

  void use_tags() {
    change_shares({}, [this](ShareRules& rules) { return rules.set_tag_source(&tags), false; });
  }
  void rule(std::string_view text) {
    share::Rule parsed;
    REQUIRE(share::parse_rule(text, parsed) == "");
    change_shares("shoal", [&](ShareRules& rules) {
      return rules.set_rule("shoal", parsed, {0, now >= rules.all_heard_at()});
    });
    run(30ms);
  }
  void start(const std::string& node) {
    const int number = hosts.emplace(node, static_cast<int>(hosts.size()) + 1).first->second;
    member(node, number);
    announce(node, word(1, 1));
    run(30ms);
  }
  void start_all(std::initializer_list<const char*> nodes) {
    for (const char* const node : nodes) start(node);
    run(ShareRules::kAllHeardWithin);
  }
  Shown& shown(const std::string& node) {
    Shown* const server = haproxy().find("shoal", "shoal-" + node + "-1");
    REQUIRE(server != nullptr);
    return *server;
  }
  /// Returns the percentage of requests that HAProxy would send to the tasks whose names contain `part`, or -1 if no
  /// server gets requests.
  double percent(std::string_view part) {
    double its = 0, all = 0;
    for (const auto& [node, number] : hosts) {
      const Shown* const server = haproxy().find("shoal", "shoal-" + node + "-1");
      if (server == nullptr || server->admin != 0 || server->check_down) continue;
      all += server->weight;
      its += node.find(part) != std::string::npos ? server->weight : 0;
    }
    return all == 0 ? -1 : 100 * its / all;
  }
  bool has(double wanted, std::string_view part = "v2") { return std::abs(percent(part) - wanted) <= 0.15; }
  [[nodiscard]] bool is_applied() const { return core->instance(0).shares().find_unsettled("shoal") == nullptr; }

  TagsInName tags;
  std::map<std::string, int> hosts;
};

TEST_CASE_FIXTURE(Sharing, "A share holds through a drain, a failing check, an operator's mark and a reload") {
  start_all({"v1-a1", "v1-a2", "v1-a3", "v1-a4", "v2-a1"});
  rule("version=v2 5%");
  CHECK(has(5));
  CHECK(is_applied());
  wish("v1-a1", announce::Wish::kDrain);
  run(30ms);
  CHECK(has(5));
  shown("v1-a2").check_down = true;
  shown("v1-a3").admin = 1;
  run(1100ms);
  CHECK(has(5));
  haproxy().reload();
  run(1s);
  CHECK(has(5));
  rule("");
  CHECK(shown("v2-a1").weight == 100);
  CHECK(shown("v1-a4").weight == 100);
}

TEST_CASE_FIXTURE(Sharing, "A task at 0% is added without a weight, and is told that it is accepted") {
  start_all({"v1-a1"});
  rule("version=v2 0%");
  haproxy().commands.clear();
  start("v2-a1");
  CHECK(sent("weight 100") == 0);
  CHECK(shown("v2-a1").admin == 0);
  CHECK(standing("v2-a1").in_rotation);
  CHECK(standing("v2-a1").proxies_standby == 1);
  CHECK(saw(EventKind::kServerOnStandby));
  shown("v2-a1").check_down = true;
  run(300ms);
  CHECK_FALSE(standing("v2-a1").in_rotation);
  CHECK(standing("v2-a1").reason_text.view().starts_with("HAProxy's health check"));
}

TEST_CASE_FIXTURE(Sharing, "A rule that moves clients has standby servers in maintenance, until they get a share") {
  start_all({"v1-a1", "v2-a1"});
  rule("version=v2 0% move-clients");
  start("v2-a2");
  CHECK(shown("v2-a1").admin == 1);
  CHECK(standing("v2-a1").in_rotation);
  CHECK(standing("v2-a2").in_rotation);
  CHECK(is_applied());
  rule("version=v2 50%");
  CHECK(has(25, "v2-a2"));
}

TEST_CASE_FIXTURE(Sharing, "The old side keeps its weight until HAProxy shows the new one in rotation") {
  start_all({"v1-a1", "v2-a1"});
  rule("version=v2 0%");
  shown("v2-a1").check_down = true;  // The sidecar has not noticed this failed check yet.
  rule("version=v2 100%");
  CHECK(has(100, "v1"));
  CHECK(saw(EventKind::kSideEmpty));
  shown("v2-a1").check_down = false;
  run(1100ms);
  CHECK(has(100));
  CHECK(saw(EventKind::kSideBack));
}

TEST_CASE_FIXTURE(Sharing, "The standby serves before the last other server leaves, and stands by when one is back") {
  start_all({"v1-a1", "v2-a1"});
  rule("version=v2 0%");
  haproxy().commands.clear();
  depart("v1-a1", 1, 2);
  run(30ms);
  const auto& commands = haproxy().commands;
  const auto first_weight = std::find_if(commands.begin(), commands.end(), [](const std::string& line) {
    return line.find("weight") != std::string::npos;
  });
  REQUIRE(first_weight != commands.end());
  CHECK(first_weight->find("v2-a1") != std::string::npos);
  CHECK(has(100));
  start("v1-a2");
  CHECK(has(0));
  shown("v1-a2").check_down = true;
  run(300ms);
  CHECK(has(100));
}

TEST_CASE_FIXTURE(Sharing, "The removal floor counts on the standby only once that has answered since the failures") {
  start_all({"v1-a1", "v1-a2", "v2-a1", "v2-a2", "v2-a3"});
  rule("version=v1 100%");
  leaving_result = ConnectResult::kConnected;
  member("v1-a1", hosts["v1-a1"], MemberStatus::kFailed);
  member("v1-a2", hosts["v1-a2"], MemberStatus::kFailed);
  run(2s);
  CHECK(has(0));
  announce("v2-a1", word(1, 2));
  run(30ms);
  CHECK(has(100));
}

TEST_CASE_FIXTURE(Sharing, "A standby server whose lifeline ends stays open to the clients that are bound to it") {
  start_all({"v1-a1", "v2-a1"});
  rule("version=v2 0%");
  leaving_result = ConnectResult::kConnected;
  const int commands = sent("set server");
  cut("v2-a1");
  run(2s);
  CHECK(sent("set server") == commands);
  CHECK(standing("v2-a1").in_rotation);

  SUBCASE("it takes a share") {
    rule("version=v2 100%");
    CHECK(has(100));
  }
  SUBCASE("until a rule moves them") {
    rule("version=v2 0% move-clients");
    CHECK(shown("v2-a1").admin == 1);
  }
  SUBCASE("until it refuses a connection") {
    leaving_result = ConnectResult::kRefused;
    run(3s);
    CHECK(shown("v2-a1").admin == 1);
  }
  SUBCASE("until its task fails: the floor does not hold it") {
    member("v2-a1", hosts["v2-a1"], MemberStatus::kFailed);
    member("v1-a1", hosts["v1-a1"], MemberStatus::kFailed);
    run(2s);
    CHECK(shown("v2-a1").admin == 1);
    CHECK(has(0));
  }
}

TEST_CASE_FIXTURE(Sharing, "As many standby servers step in as the floor lacks, and step back") {
  start_all({"v1-a1", "v1-a2", "v2-a1", "v2-a2", "v2-a3"});
  rule("version=v2 100%");
  leaving_result = ConnectResult::kConnected;
  announce::Announcement unready = word(1, 2);
  unready.state = announce::TaskState::kUnready;
  for (const auto& [node, share] : {std::pair{"v2-a1", 100}, {"v2-a2", 50}, {"v2-a3", 0}}) {
    announce(node, unready);
    run(30ms);
    CHECK(percent(node) == 0);
    CHECK(has(share));
  }
  announce("v2-a1", word(1, 3));
  announce("v2-a2", word(1, 3));
  run(30ms);
  CHECK(has(100));
}

TEST_CASE_FIXTURE(Sharing, "A canary does not keep all the requests because it became unready last") {
  start_all({"v2-a1", "v2-a2", "v1-a1"});
  rule("version=v2 5%");
  leaving_result = ConnectResult::kConnected;
  announce::Announcement unready = word(1, 2);
  unready.state = announce::TaskState::kUnready;
  announce("v1-a1", unready);
  run(1s);
  CHECK(has(100));
  for (const char* const node : {"v2-a1", "v2-a2"}) announce(node, unready);
  run(2s);
  CHECK(has(5));
}

TEST_CASE_FIXTURE(Sharing, "Keys on standby do not make the floor hold a serving one") {
  const auto tell = [this](int number, MemberStatus status) {
    const std::string node = "etcd:" + std::to_string(number);
    key({.node = std::string_view(node), .status = status, .value = {.place = {host(number), 8080}, .pool = {}}});
    run(30ms);
  };
  start_all({"v2-a1", "v2-a2"});
  for (const int number : {11, 12, 13, 14}) tell(number, MemberStatus::kAlive);
  rule("version=v2 100%");
  leaving_result = ConnectResult::kConnected;
  member("v2-a1", hosts["v2-a1"], MemberStatus::kFailed);
  run(1s);
  CHECK(has(100, "v2-a2"));
}

TEST_CASE_FIXTURE(Sharing, "A sidecar that starts changes no share while it hears of the tasks one by one") {
  const char* text = "version=v2 0%";
  SUBCASE("standby") {}
  SUBCASE("canary") { text = "version=v2 5%"; }
  start_all({"v1-a1", "v1-a2", "v2-a1"});
  rule(text);
  const double before = percent("v2");
  start_sidecar();
  use_tags();
  rule(text);
  for (const char* const node : {"v2-a1", "v1-a1", "v1-a2"}) {
    start(node);
    CHECK(has(before));
    run(500ms);
  }
  run(5s);
  CHECK(has(before));
}

TEST_CASE_FIXTURE(Sharing, "A new sidecar gives the standby requests only after the others have had time to answer") {
  rule("version=v2 0%");
  start("v2-a1");
  CHECK(percent("v2") == -1);
  run(ShareRules::kAllHeardWithin);
  CHECK(has(100));
}

TEST_CASE_FIXTURE(Sharing, "A new sidecar continues a spill-over, but does not take a fallback for one") {
  run(ShareRules::kAllHeardWithin);
  rule("version=v1 0% version=v2 100%");
  start_all({"v1-a1", "v1-a2", "v1-a3"});
  REQUIRE(has(100, "v1"));
  bool has_spilled = false;
  SUBCASE("the chosen task starts while no sidecar runs") {}
  SUBCASE("the chosen task has served beside the standby") {
    has_spilled = true;
    start_all({"v2-a1"});
    for (const char* const node : {"v1-a1", "v1-a2", "v1-a3"}) shown(node).weight = shown("v2-a1").weight;
  }
  const BackendRule before = *core->shares().find("shoal");
  start_sidecar();
  use_tags();
  change_shares("shoal", [&](ShareRules& rules) {
    return rules.set_rule("shoal", before.rule, {0, false, before.memory()});
  });
  start_all({"v1-a1", "v2-a1", "v1-a2", "v1-a3"});
  run(5s);
  CHECK(has(has_spilled ? 25 : 100));
}

TEST_CASE_FIXTURE(Sharing, "While rules are awaited no server comes in, and no weight changes") {
  start_all({"v1-a1"});
  shown("v1-a1").weight = 256;
  change_shares({}, [](ShareRules& rules) { return rules.set_awaited(true); });
  start("v2-a1");
  run(6s);
  CHECK(has(0));
  CHECK(shown("v1-a1").weight == 256);
  change_shares({}, [](ShareRules& rules) { return rules.set_awaited(false); });
  run(30ms);
  CHECK(has(50));
}

TEST_CASE_FIXTURE(Sharing, "Tasks of a later version take the places of those that leave, and then the share") {
  start_all({"v1-a1", "v2-a1", "v2-a2"});
  rule("version=v2 100%");
  start_all({"v1-a2", "v3-a1", "v3-a2"});
  CHECK(has(100));
  depart("v2-a1", 1, 2);
  run(100ms);
  CHECK((has(50) && has(50, "v3")));
  depart("v2-a2", 1, 2, true);  // The task departs only to restart its worker.
  run(100ms);
  CHECK((has(100, "v3") && !saw(EventKind::kShareLapsed)));
  depart("v2-a2", 1, 3);
  run(ShareLapse::kAfterReplacement + 1s);
  REQUIRE(saw(EventKind::kShareLapsed));
  CHECK(to_text(without_lapsed_share(*core, *core->shares().find("shoal"))) == "version=v3 100%");
}

TEST_CASE_FIXTURE(Sharing, "The places of a scale-down are not kept for ever, but the chosen version is") {
  start_all({"v1-a1", "v2-a1", "v2-a2"});
  rule("version=v2 100%");
  depart("v2-a1", 1, 2);
  run(11min);
  start_all({"v3-a1"});
  CHECK(has(100));
  depart("v3-a1", 1, 2);
  depart("v2-a2", 1, 2);
  run(11min);
  CHECK(has(100, "v1"));
  CHECK(!saw(EventKind::kShareLapsed));
  SUBCASE("It takes over when it returns") {
    start("v2-a3");
    CHECK(has(100));
  }
  SUBCASE("A new version takes over once it has as many tasks") {
    start("v4-a1");
    CHECK(has(50, "v4"));
    start("v4-a2");
    run(ShareLapse::kAfterReplacement + 1s);
    CHECK(to_text(without_lapsed_share(*core, *core->shares().find("shoal"))) == "version=v4 100%");
  }
  SUBCASE("It gives way to a canary, which would otherwise get all the requests") {
    rule("version=v2 100% version=v4 5%");
    CHECK(to_text(without_lapsed_share(*core, *core->shares().find("shoal"))) == "version=v4 5%");
  }
}

TEST_CASE_FIXTURE(Sharing, "A former canary's share ends soon after its replacement, whatever came before it") {
  start_all({"v1-a1"});
  rule("version=v1 100% version=v2 5%");
  start_all({"v2-a1", "v3-a1"});
  depart("v3-a1", 1, 2);
  run(1s);
  rule("version=v2 100%");
  start("v4-a1");
  depart("v2-a1", 1, 2);
  run(ShareLapse::kAfterReplacement + 1s);
  CHECK(saw(EventKind::kShareLapsed));
}

TEST_CASE_FIXTURE(Sharing, "A share waits for an unready task whose server a reload has removed") {
  start_all({"v1-a1"});
  rule("version=v1 100%");
  announce::Announcement unready = word(1, 2);
  unready.state = announce::TaskState::kUnready;
  announce("v1-a1", unready);
  start("v2-a1");
  haproxy().reload();
  run(2 * ShareLapse::kAfterReplacement);
  REQUIRE(haproxy().find("shoal", "shoal-v1-a1-1") == nullptr);
  CHECK(!saw(EventKind::kShareLapsed));
  depart("v1-a1", 1, 3);
  run(2 * ShareLapse::kAfterReplacement);
  CHECK(saw(EventKind::kShareLapsed));
}

TEST_CASE_FIXTURE(Sharing, "A share waits for a task that an operator took out before it got a server") {
  start_all({"v1-a1"});
  rule("version=v1 100%");
  member("v1-a2", 9);
  SUBCASE("drain") { wish("v1-a2", announce::Wish::kDrain); }
  SUBCASE("maintenance") { wish("v1-a2", announce::Wish::kMaint); }
  announce("v1-a2", word(1, 1));
  start("v2-a1");
  depart("v1-a1", 1, 2);
  run(2 * ShareLapse::kAfterReplacement);
  REQUIRE(haproxy().find("shoal", "shoal-v1-a2-1") == nullptr);
  CHECK(!saw(EventKind::kShareLapsed));
  depart("v1-a2", 1, 2);
  run(2 * ShareLapse::kAfterReplacement);
  CHECK(saw(EventKind::kShareLapsed));
}

TEST_CASE_FIXTURE(Sharing, "No version inherits the share because it is the first to return from a restart") {
  start_all({"v1-a1", "v2-a1"});
  rule("version=v2 100%");
  start("v3-a1");
  for (const char* const node : {"v2-a1", "v1-a1", "v3-a1"}) {
    depart(node, 1, 2);
    run(1s);
  }
  start_all({"v1-a2", "v3-a2"});
  run(1min);
  start("v2-a2");
  CHECK(has(100));
  CHECK(!saw(EventKind::kShareLapsed));
}

TEST_CASE_FIXTURE(Sharing, "A rule that was set before any task remembers the versions that start together") {
  rule("version=v2 100%");
  start_all({"v1-a1", "v2-a1", "v2-a2"});
  depart("v2-a1", 1, 2);
  start("v1-a2");
  CHECK(has(100));
  start("v3-a1");
  CHECK(has(50, "v3"));
}

TEST_CASE_FIXTURE(Sharing, "A rule remembers a version that leaves while the sidecar still waits for other tasks") {
  rule("version=v2 100%");
  for (const char* const node : {"v1-a1", "v2-a1", "v2-a2"}) start(node);
  depart("v1-a1", 1, 2);
  member("v1-a1", hosts["v1-a1"], MemberStatus::kLeft);
  run(ShareRules::kAllHeardWithin);
  start("v1-a2");
  depart("v2-a1", 1, 2);
  run(100ms);
  CHECK(has(100));
}

TEST_CASE_FIXTURE(Sharing, "The memory of others overrules what a new sidecar has found so far") {
  rule("version=v2 100%");
  for (const char* const node : {"v3-a1", "v2-a1", "v2-a2"}) start(node);
  change_shares("shoal", [](ShareRules& rules) {
    return rules.set_rule("shoal", rules.find("shoal")->rule, {.memory = share::RuleMemory{.is_complete = true}});
  });
  run(ShareRules::kAllHeardWithin);
  depart("v2-a1", 1, 2);
  run(100ms);
  CHECK(has(50, "v3"));
}

TEST_CASE_FIXTURE(Sharing, "A key whose address has failed during --move-clients is opened only after a renewal") {
  lease(LeaseFact::Kind::kCanAsk);
  start_all({"v2-a1"});
  KeyFact moved;
  moved.node.assign_cut("etcd:11");
  moved.value.place = {host(11), 8080};
  moved.value.owner = owner_of_key(moved.node, "shoal");
  key(moved);
  struct Gap {
    ConnectResult result;
    Duration lasts;
    bool needs_renewal;
  };
  for (const Gap gap : {Gap{ConnectResult::kConnected, 2s, false}, Gap{ConnectResult::kRefused, 1s, true},
                        Gap{ConnectResult::kTimedOut, 1s, false}, Gap{ConnectResult::kTimedOut, 2s, true}}) {
    CAPTURE(static_cast<int>(gap.result));
    host_result[11] = ConnectResult::kConnected;
    run(5s);
    rule("version=v2 100% move-clients");
    run(5s);
    REQUIRE(haproxy().serving("shoal") == 1);
    host_result[11] = gap.result;
    run(gap.lasts);
    host_result[11] = ConnectResult::kConnected;
    rule("");
    run(gap.needs_renewal ? 5s : 30ms);
    CHECK(haproxy().serving("shoal") == (gap.needs_renewal ? 1 : 2));
    lease(LeaseFact::Kind::kRenewed, "etcd:11");
    run(1s);
    CHECK(haproxy().serving("shoal") == 2);
  }
  asked_leaving.clear();
  run(5s);
  CHECK(asked_leaving.empty());
}

TEST_CASE_FIXTURE(Sharing, "A sidecar that restarts with 0% in its settings takes that version out at once") {
  start_all({"v1-a1", "v2-a1"});
  start_sidecar();
  use_tags();
  rule("version=v2 0%");
  start_all({"v1-a1", "v2-a1"});
  CHECK(has(0));
}

TEST_CASE_FIXTURE(Sharing, "A suspension of the sidecar does not count against a share") {
  start_all({"v1-a1", "v2-a1"});
  rule("version=v2 50%");
  depart("v2-a1", 1, 2);
  run(1s);
  now += 1h;
  run(10s);
  CHECK(!saw(EventKind::kShareLapsed));
}

TEST_CASE_FIXTURE(Sharing, "A rollback warns if half of the old tasks have left") {
  start_all({"v1-a1", "v1-a2", "v1-a3", "v1-a4", "v2-a1"});
  rule("version=v2 50%");
  depart("v1-a1", 1, 2);
  rule("version=v2 0%");
  CHECK(!saw(EventKind::kFewAfterRollback));
  depart("v1-a2", 1, 2);
  run(100ms);
  CHECK(saw(EventKind::kFewAfterRollback));
  CHECK(has(0));
  CHECK(!saw(EventKind::kRolledBackServes));
}

TEST_CASE_FIXTURE(Sharing, "A partial share waits for its first task, and for 10 minutes after its last") {
  start_all({"v1-a1"});
  rule("version=v2 50%");
  run(11min);
  start("v2-a1");
  depart("v2-a1", 1, 2);
  run(9min);
  CHECK(!saw(EventKind::kShareLapsed));
  run(2min);
  CHECK(to_text(without_lapsed_share(*core, *core->shares().find("shoal"))) == "version=v2 0%");
}

TEST_CASE_FIXTURE(Sharing, "Crashes since the rule count once each") {
  tags.crashes = "5";
  start_all({"v1-a1", "v2-a1", "v2-a2"});
  rule("version=v2 5%");
  const auto crashes = [this] { return core->shares().find("shoal")->counters[0].counts().crashes; };
  cut("v2-a2");
  host_result[hosts["v2-a2"]] = ConnectResult::kRefused;
  member("v2-a2", hosts["v2-a2"], MemberStatus::kFailed);
  run(10s);
  CHECK(crashes() == 1);
  tags.crashes = "7";
  for (int i = 0; i < 2; ++i) wish("v2-a1", announce::Wish::kNone);
  CHECK(crashes() == 3);
}

TEST_CASE_FIXTURE(Sharing, "A task that changes its tag changes its side") {
  start_all({"v1-a1", "v1-a2", "v2-a1"});
  rule("version=v2 10%");
  tags.promoted = "v1-a2";
  wish("v1-a2", announce::Wish::kNone);
  run(30ms);
  CHECK(has(5, "v1-a2"));
}

TEST_CASE_FIXTURE(Sharing, "Zones keep requests local, and spill over") {
  start_all({"v1-a1", "v1-a2", "v1-b1", "v1-b2"});
  change_shares({}, [](ShareRules& rules) { return rules.set_zone("zone", "a"); });
  run(30ms);
  CHECK(percent("-a") > 99);
  depart("v1-a2", 1, 2);
  run(30ms);
  CHECK(has(50, "-a"));
}

TEST_CASE_FIXTURE(Sharing, "A rule is not applied while HAProxy does not answer") {
  start_all({"v1-a1", "v2-a1"});
  haproxy().wedged = true;
  rule("version=v2 5%");
  CHECK_FALSE(is_applied());
  haproxy().wedged = false;
  run(30s);
  CHECK(is_applied());
  CHECK(has(5));
}

TEST_CASE("The written file has the shares, and the standby steps in there too") {
  Options options = Harness::default_options();
  options.reads_only = options.writes_file = true;
  Sharing h(options);
  WrittenFile file(h);
  const auto weights = [&file] {
    file.write();
    file.reload();
    file.h.run(300ms);
    std::string text;
    for (const auto& line : file.servers) text += std::to_string(line.weight) + (line.is_disabled ? " disabled " : " ");
    return text;
  };
  h.start_all({"v1-a1", "v2-a1"});
  h.rule("version=v2 20%");
  CHECK(weights() == "256 64 ");
  h.rule("version=v2 0%");
  CHECK(weights() == "100 0 ");
  CHECK(h.standing("v2-a1").in_rotation);
  h.leaving_result = ConnectResult::kConnected;
  h.cut("v2-a1");
  CHECK(weights() == "100 0 ");
  CHECK(weights() == "100 0 ");
  h.mend("v2-a1");
  h.leaving_result = ConnectResult::kRefused;
  h.shown("v1-a1").check_down = true;
  h.run(300ms);
  CHECK(weights() == "256 100 ");
  // The previous call of weights() reloaded HAProxy, and the new process shows v1-a1 as up until it has checked that
  // server. This must not send v2-a1, which has taken over, back to weight 0.
  CHECK(weights() == "256 100 ");
  h.depart("v1-a1", 1, 2);
  h.start("v1-a2");
  h.rule("version=v2 0% move-clients");
  CHECK(weights() == "100 0 disabled ");
}

TEST_CASE("Through any changes the rule's share holds, or the living get everything") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    Rng rng(seed);
    Sharing h;
    h.start_all({"v1-a0"});
    std::set<std::string> living = {"v1-a0"};
    std::set<std::string> older;  // These tasks were already running when v2 was given 100%.
    std::uint64_t wanted = 50;
    h.rule("version=v2 50%");
    for (int step = 1; step <= 50; ++step) {
      INFO("seed ", seed, ", step ", step);
      const std::uint64_t what = rng.below(8);
      if (what < 3 || living.empty()) {
        h.start(*living.insert((rng.below(2) == 0 ? "v1-a" : "v2-a") + std::to_string(step)).first);
      } else if (what < 5) {
        const std::string node = *std::next(living.begin(), static_cast<std::ptrdiff_t>(rng.below(living.size())));
        living.erase(node);
        what == 3 ? h.depart(node, 1, 2) : h.member(node, h.hosts[node], MemberStatus::kFailed);
      } else if (what < 7) {
        if (wanted != 100) older = living;
        wanted = std::array<std::uint64_t, 4>{0, 5, 50, 100}[rng.below(4)];
        h.rule("version=v2 " + std::to_string(wanted) + (rng.below(2) == 0 ? " move-clients" : ""));
      } else {
        rng.below(2) == 0 ? h.haproxy().reload() : h.haproxy().restart();
        h.run(2s);
      }
      h.run(100ms);
      if (living.empty()) continue;
      const bool has_old = living.begin()->starts_with("v1"), has_new = living.rbegin()->starts_with("v2");
      const auto stands_by = [](const std::string& node) { return node.starts_with("v1"); };
      const bool may_have_successors =
          wanted == 100 && has_new && has_old && std::none_of(older.begin(), older.end(), stands_by);
      REQUIRE((may_have_successors ? h.percent("v2") > 0
                                   : h.has(!has_new   ? 0
                                           : !has_old ? 100
                                                      : static_cast<double>(wanted))));
      REQUIRE(h.is_applied());
      for (const std::string& node : living) REQUIRE(h.standing(node).in_rotation);
    }
  }
}

TEST_CASE("A side's recent requests are those of the last 10 to 20 seconds") {
  SideCounters counters;
  const Instant start{};
  counters.add(start + 1s, {{10, 1, 1}});
  counters.add(start + 11s, {{5, 0, 0}});
  CHECK(counters.recent(start + 19s).requests == 15);
  CHECK(counters.recent(start + 21s).requests == 5);
  CHECK(counters.recent(start + 31s).requests == 0);
  counters.add(start + 45s, {{1, 0, 0}});
  CHECK(counters.recent(start + 45s).requests == 1);
  CHECK(counters.counts().requests == 16);
  CHECK(counters.counts().failures == 2);
}

}  // namespace core_shares_test
