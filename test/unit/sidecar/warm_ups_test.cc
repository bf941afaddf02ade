// Tests how the sidecar raises a new server's weight gradually (warm-up). There is no traffic in these tests, so the
// weight rises with time alone. A task's version is the first letter of its name.
#include "sidecar/rotation/warm_ups.h"

#include <doctest/doctest.h>

#include "harness.h"

namespace shoal::sidecar::warm_ups_test {
namespace {

struct VersionInName final : TagSource {
  [[nodiscard]] std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const override {
    return name == "version" ? task.node.view().substr(0, 1) : "";
  }
};

struct Warming : Harness {
  /// Announces a task with a warm-up of 20 s. The digit in `node` gives the address: "a2" runs at 10.0.0.2.
  void start_cold(const std::string& node, std::uint16_t worker_id = 1, bool is_backup = false) {
    announce::Announcement said = word(1, ++seq);
    said.role = {.is_backup = is_backup, .warm_up = {20, worker_id}};
    member(node, node[1] - '0');
    announce(node, said);
    run(100ms);
  }
  void set_rule(std::string_view text) {
    share::Rule rule;
    REQUIRE(share::parse_rule(text, rule).empty());
    change_shares("shoal", [&](ShareRules& rules) {
      rules.set_tag_source(&tags);
      return rules.set_rule("shoal", rule, {});
    });
    run(100ms);
  }
  const Server& server(const std::string& node) {
    const Server* const found = core->instance(0).find(core->registry()[core->registry().find(node)]);
    SHOAL_ASSERT(found != nullptr);
    return *found;
  }
  test::FakeHaproxy::Server& shown(const std::string& node) {
    test::FakeHaproxy::Server* const found = haproxy().find("shoal", std::string(server(node).name.view()));
    SHOAL_ASSERT(found != nullptr);
    return *found;
  }
  unsigned weight(const std::string& node) { return shown(node).weight; }

  VersionInName tags;
  std::uint64_t seq = 0;
};

}  // namespace

TEST_CASE_FIXTURE(Warming, "A cold server starts at a tenth of its weight, and only a new worker starts there again") {
  serve("a1", 1);
  start_cold("a2");
  CHECK(weight("a2") == 10);
  CHECK(sent("shoal-a2-1 weight 100") == 0);
  run(20s);
  CHECK(sent("shoal-a2-1 weight 100") == 1);
  CHECK_FALSE(server("a2").warm_up.is_warming());

  depart("a2", 1, ++seq, true);
  run(1s);
  start_cold("a2");
  CHECK(weight("a2") == 100);
  start_cold("a2", 2);
  CHECK(weight("a2") == 10);
  CHECK(weight("a1") == 100);
  CHECK(sent("maxconn") == 0);
}

TEST_CASE_FIXTURE(Warming, "Cold servers that enter an empty backend together have their full weights") {
  start_cold("a1");
  start_cold("a2");
  CHECK(weight("a1") == 100);
  CHECK(weight("a2") == 100);
  run(5s);
  start_cold("a3");
  CHECK(weight("a3") == 10);
}

TEST_CASE_FIXTURE(Warming, "A cold server gets its full weight when the last warm one leaves") {
  serve("a1", 1);
  start_cold("a2");
  depart("a1", 1, 2);
  run(100ms);
  CHECK(weight("a2") == 100);
}

TEST_CASE_FIXTURE(Warming, "A warm-up goes on through a reload, and under the next sidecar") {
  start_cold("a1");
  run(30s);
  start_cold("a2");
  run(10s);
  haproxy().reload();
  run(500ms);
  CHECK(weight("a1") == 100);
  CHECK(weight("a2") == 50);

  shown("a1").unchanged_sec = 40;
  shown("a2").unchanged_sec = 10;
  start_sidecar();
  start_cold("a2");
  start_cold("a1");
  CHECK(weight("a2") == 50);
  CHECK_FALSE(server("a1").warm_up.is_warming());
  run(10s);
  CHECK(weight("a2") == 100);
}

TEST_CASE_FIXTURE(Warming, "A server on standby stays cold, and a share holds while its servers warm up") {
  set_rule("version=b 0%");
  serve("a1", 1);
  start_cold("b2");
  run(60s);
  CHECK(weight("b2") == 0);
  set_rule("version=b 50%");
  CHECK(server("b2").warm_up.is_warming());
  CHECK(weight("b2") == weight("a1"));
  run(5s);
  start_cold("b3");
  CHECK(5 * weight("b3") < weight("b2"));
  CHECK(weight("b2") + weight("b3") == weight("a1"));
}

TEST_CASE_FIXTURE(Warming, "A backup begins to warm up when it gets requests") {
  serve("a1", 1);
  start_cold("a2", 1, true);
  run(60s);
  CHECK_FALSE(server("a2").warm_up.is_warming());
  depart("a1", 1, 2);
  run(1s);
  CHECK(server("a2").warm_up.is_warming());
  CHECK(weight("a2") == 100);
}

TEST_CASE_FIXTURE(Warming, "A warm-up leaves the weights of a hashing backend alone") {
  haproxy().add_backend("shoal").algorithm = "source";
  serve("a1", 1);
  start_cold("a2");
  CHECK(weight("a2") == 100);
}

}  // namespace shoal::sidecar::warm_ups_test
