// Tests the sidecar features that `shoal proxy` relies on: a RouteJudge decides whether each task may join its backend,
// and each server uses the HTTP version that its task announces.
#include <doctest/doctest.h>

#include "harness.h"
#include "written_file.h"

namespace shoal::sidecar::core_routes_test {
namespace {

struct Judge final : RouteJudge {
  bool admits(const TaskRecord& record, bool /*is_allowed*/, bool is_ready) override {
    has_seen_ready = has_seen_ready || is_ready;
    return record.node != refused;
  }
  void amend(const TaskRecord& /*record*/, announce::Standing& /*standing*/) const override {}

  std::string refused;
  bool has_seen_ready = false;
};

struct Routed : Harness {
  Routed() {
    core->set_route_judge(judge);
    cluster_ready();
  }
  void start(std::string_view node, int host, bool speaks_http2 = false) {
    announce::Announcement said = word(1, 1);
    said.role.speaks_http2 = speaks_http2;
    member(node, host);
    announce(node, said);
    run(1s);
  }

  Judge judge;
};

}  // namespace

TEST_CASE_FIXTURE(Routed, "A task whose routes are refused is out of its backend, and comes in when they are granted") {
  judge.refused = "web-1";
  start("web-1", 1);
  start("web-2", 2);
  CHECK(sent("add server") == 1);
  CHECK((!standing("web-1").in_rotation && standing("web-2").in_rotation));
  CHECK(standing("web-1").reason == announce::Reason::kFix);
  judge.refused = "web-2";
  routes_changed(std::array{core->registry().find("web-1"), core->registry().find("web-2")});
  run(1s);
  CHECK((standing("web-1").in_rotation && !standing("web-2").in_rotation));
}

TEST_CASE_FIXTURE(Routed, "A task that cannot be reached is not ready to claim a route") {
  coming_result = ConnectResult::kRefused;
  start("web-1", 1);
  CHECK_FALSE(judge.has_seen_ready);
  coming_result = ConnectResult::kConnected;
  run(10s);
  CHECK(judge.has_seen_ready);
}

TEST_CASE_FIXTURE(Routed, "Only a worker that says so is spoken to in HTTP/2, by the socket and in the file") {
  start("web-1", 1);
  CHECK(sent("proto h2") == 0);
  start("web-2", 2, true);
  CHECK(sent("proto h2") == 1);
  WrittenFile file(*this);
  file.write();
  REQUIRE(file.servers.size() == 2);
  for (const haproxy::FileServer& server : file.servers) CHECK(server.speaks_http2 == (server.address.addr == host(2)));
  haproxy().reload();
  run(10s);
  CHECK(sent("proto h2") == 2);
}

}  // namespace shoal::sidecar::core_routes_test
