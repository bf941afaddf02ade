#include "sidecar/policy/backups.h"

#include <doctest/doctest.h>

#include <array>

#include "announce/codec.h"
#include "haproxy/backup_name.h"
#include "sidecar/tasks/last_pool.h"

namespace backups_test {

using namespace shoal;
using namespace shoal::sidecar;
using Weights = std::array<int, 3>;

/// Models a backend with one active server (index 0) and two backup servers. All three start in rotation.
struct Database {
  Database() {
    servers.fill({.position = Position::kServing, .is_verified = true, .weight = 9, .present_weight = 9});
    for (std::uint32_t i = 0; i < 3; ++i) listings[i] = {.line = i + 1, .is_up = true};
  }
  Weights weights() {
    share::WeightPlan plan;
    policy.backups.listings = listings;
    decide(policy, servers, out, plan);
    return {out[0].weight, out[1].weight, out[2].weight};
  }
  void fail_check(std::size_t i) {
    servers[i].health = Health::kDown;
    servers[i].position = Position::kOpening;
    listings[i].is_up = false;
  }
  void remove_from_haproxy() {
    for (Candidate& server : servers) server = {.is_verified = true, .weight = 9};
    listings.fill({.is_expected = true, .is_new = true});
  }

  BackendPolicy policy{.backups = {.count = 2}};
  std::array<Candidate, 3> servers;
  std::array<Listing, 3> listings;
  std::array<Decision, 3> out;
};

TEST_CASE_FIXTURE(Database, "a backup has no weight while HAProxy would prefer it to a better one") {
  CHECK(weights() == Weights{9, 9, 9});
  listings[1].line = 7;
  CHECK(weights() == Weights{9, 9, 0});
  SUBCASE("the better one is down") { fail_check(1); }
  SUBCASE("all backups serve") { policy.backups.uses_all = true; }
  SUBCASE("a file sorts them") { policy.is_atomic = true; }
  CHECK(weights() == Weights{9, 9, 9});
}

TEST_CASE_FIXTURE(Database, "of slots only the one whose turn it is has a weight") {
  for (Listing& listing : listings) listing.is_slot = true;
  CHECK(weights() == Weights{9, 0, 0});
  fail_check(0);
  CHECK(weights() == Weights{0, 9, 0});
  fail_check(1);
  CHECK(weights() == Weights{0, 0, 9});
  policy.has_static_server = true;
  CHECK(weights() == Weights{9, 0, 0});
}

TEST_CASE_FIXTURE(Database, "a backup waits for those before it, and at the start for tasks not heard of") {
  remove_from_haproxy();
  weights();
  CHECK((!out[0].awaits_turn && out[1].awaits_turn && out[2].awaits_turn));
  listings[0].is_expected = false;
  weights();
  CHECK((!out[1].awaits_turn && out[2].awaits_turn));
  policy.knows_all_sides = false;
  weights();
  CHECK(out[1].awaits_turn);
  policy.is_atomic = true;
  CHECK(weights() == Weights{9, 9, 9});
  servers[0].is_verified = false;
  CHECK(weights() == Weights{0, 0, 0});
}

TEST_CASE_FIXTURE(Database, "the floor holds the last active server unless it fails and a backup is healthy") {
  servers[0].probe = Probe::kAccepts;
  servers[0].suspicion = Suspicion::kLost;
  CHECK(weights()[0] == 9);
  SUBCASE("unready") { servers[0].suspicion = Suspicion::kUnready; }
  SUBCASE("silent") { servers[0].probe = Probe::kSilent; }
  CHECK(weights()[0] == 0);
  fail_check(1);
  fail_check(2);
  CHECK(weights()[0] == 9);
}

TEST_CASE_FIXTURE(Database, "a backup whose address may have been reused is open only while no active server is") {
  servers[1] = {.suspicion = Suspicion::kUnproven, .cause = Cause::kUnconfirmed, .is_verified = true, .weight = 9};
  listings[1].is_up = false;
  fail_check(2);
  SUBCASE("by the socket") { policy.is_atomic = false; }
  SUBCASE("in a file") { policy.is_atomic = true; }
  CHECK(weights()[1] == 0);
  CHECK(out[1].goal == Goal::kOut);
  fail_check(0);
  CHECK(weights()[1] == 9);
}

TEST_CASE("backups are ordered by node or key, whatever their start") {
  using haproxy::order_of_server;
  CHECK(order_of_server("shoal-db-zzz.backup") < order_of_server("shoal-db-2-aaa.backup"));
  CHECK(order_of_server("shoal-etcd:db1:2-80.backup") < order_of_server("shoal-etcd:db10-80.backup"));
  CHECK(order_of_server("shoal-etcd:1:2-80.backup") < order_of_server("shoal-etcd:2-80.backup"));
}

TEST_CASE("a backup is announced and saved so that an older sidecar does not serve it") {
  const announce::Announcement word{.port = 80, .pool = announce::PoolName("db"), .role = {true, true}};
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
  const Bytes sent = announce::encode(word, memory);
  CHECK(as_text(sent).find("ready") == std::string_view::npos);
  CHECK(announce::decode_announcement(sent).value_or(announce::Announcement{}).role == word.role);

  LastPool pool;
  pool.servers.push_back({announce::NodeName("b1"), IpAddress::v4(10, 0, 0, 1), word});
  CHECK(to_json(pool).find("\"weight\"") == std::string::npos);
  CHECK(last_pool_from_json(to_json(pool), 1).value_or(LastPool{}).servers.at(0).word.role == word.role);
}

}  // namespace backups_test
