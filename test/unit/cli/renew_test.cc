#include <doctest/doctest.h>

#include <array>

#include "admin/output_lines.h"
#include "base/rng.h"
#include "base/safe_text.h"
#include "cli/renew/renew_order.h"
#include "cli/renew/renew_rotation.h"
#include "cli/renew/renew_text.h"

namespace shoal::cli::renew_test {
namespace {

using Lines = std::vector<std::string>;
using Kind = RenewedRotation::Kind;

/// Returns a view of a cluster in which one sidecar manages two HAProxies and has a server for task "a" on `port`.
ClusterSnapshot look_with(int port, std::uint32_t proxies_in_rotation) {
  admin::Server server;
  server.node = "a";
  server.pool = "web";
  server.address = "10.0.0.1:" + std::to_string(port);
  server.state = proxies_in_rotation > 0 ? admin::ServerState::kServing : admin::ServerState::kWaiting;
  server.proxies = 2;
  server.proxies_in_rotation = proxies_in_rotation;
  ClusterSnapshot look;
  look.sidecars.push_back({"proxy", {}, {}, 0, {server}});
  return look;
}

Kind kind_of(const ClusterSnapshot& before, const ClusterSnapshot& now) {
  return judge_renewed("a", std::array<std::uint32_t, 1>{81}, before, now).kind;
}

TEST_CASE("renew: the tasks that get requests come first, and an idle backup comes last") {
  ClusterSnapshot earlier = look_with(81, 2);
  std::vector<admin::Server>& servers = earlier.sidecars[0].servers;
  servers[0].requests = 7;
  servers.push_back(servers[0]);
  servers[1].node = "b";
  servers[1].address = "10.0.0.2:81";
  ClusterSnapshot now = earlier;
  admin::Server& a = now.sidecars[0].servers[0];
  admin::Server& b = now.sidecars[0].servers[1];
  std::array<TaskRenewal, 2> tasks{{{"a", ""}, {"b", ""}}};
  const auto first = [&] {
    return order_renewals({&tasks[0], &tasks[1]}, TaskTable(earlier), TaskTable(now))[0]->name;
  };
  CHECK(first() == "a");
  SUBCASE("a backup") {
    a.backup = servers[0].backup = 1;
    CHECK(first() == "b");
    a.requests = 20;
    CHECK(first() == "a");
  }
  SUBCASE("clients that have moved") {
    a.traffic.emplace().requests = 100;
    b.requests = 20;
    CHECK(first() == "b");
  }
  SUBCASE("a stray request during a reload") {
    servers[1].traffic.emplace().requests = 100;
    b.proxies_in_rotation = 0;
    a.requests = 8;
    a.traffic.emplace().requests = 1;
    CHECK(first() == "b");
  }
}

TEST_CASE("renew: a slot comes free only if its server is leaving of its own accord") {
  ClusterSnapshot look = look_with(81, 2);
  CHECK(server_without_spare_slot(TaskTable(look).row("a")) == nullptr);
  std::vector<admin::Server>& servers = look.sidecars[0].servers;
  servers[0].lacks_spare_slot = true;
  servers.push_back(servers[0]);
  servers[1].node = "b";
  const TaskTable table(look);
  const ServerAtSidecar* const full = server_without_spare_slot(table.row("a"));
  REQUIRE(full != nullptr);
  CHECK_FALSE(is_slot_coming_free(*full));
  servers[1].state = admin::ServerState::kDraining;
  CHECK(is_slot_coming_free(*full));
  servers[1].by_hand = true;
  CHECK_FALSE(is_slot_coming_free(*full));
}

TEST_CASE("renew: the new worker must serve wherever the old one did") {
  const ClusterSnapshot before = look_with(8081, 2);
  CHECK(kind_of(before, look_with(81, 2)) == Kind::kSettled);
  CHECK(kind_of(before, {}) == Kind::kLost);
  CHECK(kind_of(before, before) == Kind::kLost);
  CHECK(kind_of(before, look_with(81, 1)) == Kind::kLost);
  CHECK(kind_of(look_with(8081, 1), look_with(81, 1)) == Kind::kAbsent);
  CHECK(kind_of({}, look_with(81, 0)) == Kind::kAbsent);

  ClusterSnapshot now = look_with(81, 0);
  now.sidecars[0].servers[0].by_hand = true;
  CHECK(kind_of(before, now) == Kind::kSettled);
  now.sidecars[0] = {"proxy", "it does not answer", {}, 0, {}};
  CHECK(kind_of(before, now) == Kind::kLost);
}

TEST_CASE("renew: only an id of systemd gets into the command for the journal") {
  admin::LastOutput output;
  output.since_ms = 1700000000007;
  output.invocation_id = std::string(32, 'a');
  CHECK(journal_command(output).at(2) == "--since=@1700000000.007");
  output.invocation_id[3] = ';';
  CHECK(journal_command(output).empty());
}

TEST_CASE("renew: a worker's lines are shown without colours and without shoal's own") {
  CHECK(admin::last_output_lines("2027-01-02T09:00:00.000Z info worker started pid=7\n"
                                 "\x1b[1;31mError\x1b[0m\r\n\n\tat main\n"
                                 "2027-01-02T09:00:00.000Z error: port=1\n"
                                 R"(bye{"time":"2027-01-02T09:00:00.000Z","level":"warn","event":"x"})") ==
        Lines{"Error", "  at main", "2027-01-02T09:00:00.000Z error: port=1", "bye"});
}

TEST_CASE("renew: any output becomes a few short lines that are safe to show") {
  constexpr auto kPieces = std::to_array<std::string_view>(
      {"\n", "\x1b[", "\x1b]", "3;", "m", "\xe2\x80", "\xae", "\xc3\xa9", "\r", "a long piece of an ordinary line"});
  Rng rng(1);
  for (int round = 0; round < 200; ++round) {
    std::string text;
    for (int i = 0; i < 500; ++i) text += kPieces[rng.below(kPieces.size())];
    const Lines lines = admin::last_output_lines(text);
    REQUIRE(!lines.empty());
    REQUIRE(lines.size() <= admin::kOutputLinesMax);
    for (const std::string& line : lines) {
      REQUIRE(line.size() <= admin::kOutputLineBytesMax);
      REQUIRE(line == plain_text(line));
    }
  }
}

TEST_CASE("renew: the advice about a lock stays only if the worker's output allows for one") {
  const std::string guess = "if a lock or a pid file is the cause, stop first";
  const auto fix_for = [&guess](const Lines& lines) {
    admin::RenewReport report;
    report.fix = guess;
    report.fix_without_lock = "";
    report.output.lines = lines;
    REQUIRE(from_json(to_json(report), report));
    fit_fix_to_output(report);
    return report.fix;
  };
  CHECK(fix_for({"Cannot find module 'block'", "see package-lock.json"}) == "mend the program and renew again");
  CHECK(fix_for({}) == "mend the program and renew again; " + guess);
  for (const char* line : {"database is locked", "PID file exists", "Already running", "listen EADDRINUSE"}) {
    CHECK(fix_for({line}) == guess);
  }
  CHECK_FALSE(speaks_of_taken_port(R"(if it said "Address already in use", set worker.socket)"));
}

}  // namespace
}  // namespace shoal::cli::renew_test
