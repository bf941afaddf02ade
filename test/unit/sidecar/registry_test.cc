#include "sidecar/tasks/registry.h"

#include <doctest/doctest.h>

#include <string>

namespace registry_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

RegistryOptions small(std::uint32_t members = 8) {
  RegistryOptions options;
  options.members_max = members;
  options.tombstones_max = 4;
  return options;
}

announce::Announcement word(std::uint64_t start, std::uint64_t seq, std::uint64_t nonce = 0) {
  announce::Announcement out;
  out.port = 80;
  out.generation = {start, seq};
  out.nonce = nonce;
  return out;
}

announce::Departure farewell(std::uint64_t start, std::uint64_t seq) {
  announce::Departure out;
  out.port = 80;
  out.generation = {start, seq};
  return out;
}

const IpAddress kAddr = IpAddress::v4(10, 0, 0, 1);

void reach(TaskRecord& record) {
  Rng rng(1);
  record.reachability.on_result(Instant{}, ConnectResult::kConnected, rng);
}

}  // namespace

TEST_CASE("A server's name: node and start in base 36, at most 64 characters of HAProxy's alphabet") {
  const Registry registry(small());
  CHECK(registry.server_name("web-1", 1700000000000, 80) == "shoal-web-1-loyw3v28");
  CHECK(registry.server_name("web-1", 0, 8080) == "shoal-web-1-8080");
  const std::string fits(64 - 6 - 2, 'n');
  CHECK(registry.server_name(fits, 7, 80) == "shoal-" + fits + "-7");
  for (const std::string& node : {fits + "n", std::string("a b"), std::string("a\nb"), std::string("a/b")}) {
    const auto name = registry.server_name(node, 7, 80);
    CHECK(name.view().size() == 6 + 16 + 2);
    CHECK(name.view().find_first_not_of("0123456789abcdef", 6) == 22);
    CHECK(haproxy::is_name(name.view(), 64));
  }
  CHECK(!(registry.server_name("a b", 7, 80) == registry.server_name("a/b", 7, 80)));
  CHECK(registry.server_name(std::string(255, 'x'), ~std::uint64_t{0}, 80).view().size() <= 64);
  RegistryOptions longest;  // The longest prefix that the settings allow.
  longest.members_max = 2;
  longest.server_prefix = FixedString<32>(std::string(32, 'p'));
  const Registry prefixed(longest);
  const auto name = prefixed.server_name(std::string(255, 'x'), ~std::uint64_t{0}, 80);
  CHECK(name.view().size() <= 64);
  CHECK(name.view().substr(0, 32) == std::string(32, 'p'));
}

TEST_CASE("A departure under one token does not end a start that has the same name and id under another token") {
  for (const bool is_forgotten : {false, true}) {
    CAPTURE(is_forgotten);
    Registry r(small());
    const Instant now{};
    r.set_token(r.on_member(now, "a", kAddr, MemberStatus::kAlive), 7);
    CHECK(r.on_departure(now, "a", farewell(500, 9)) == WordVerdict::kTaken);
    CHECK(r.on_announcement(now, "a", word(500, 10)) == WordVerdict::kStale);
    const std::uint32_t index = r.on_member(now, "a", kAddr, MemberStatus::kReaped);
    if (is_forgotten) r.forget(now, index);
    r.set_token(r.on_member(now, "a", kAddr, MemberStatus::kAlive), 8);
    CHECK(r.on_announcement(now, "a", word(500, 1)) == WordVerdict::kTaken);
    CHECK_FALSE(r[r.find("a")].announcement.has_departed());
  }
}

TEST_CASE("A task with a token that moves to another address is the later claimant there") {
  Registry r(small());
  const Instant now{};
  const auto arrive = [&](std::string_view node, const IpAddress& address, std::uint64_t token) {
    const std::uint32_t index = r.on_member(now, node, address, MemberStatus::kAlive);
    r.set_token(index, token);
    announce::Announcement said = word(500, 1);
    said.pool = node;
    CHECK(r.on_announcement(now, node, said) == WordVerdict::kTaken);
    return index;
  };
  const std::uint32_t mover = arrive("blog", IpAddress::v4(10, 0, 0, 2), 7);
  const std::uint32_t holder = arrive("shop", kAddr, 8);
  r.on_member(now, "blog", kAddr, MemberStatus::kAlive);
  CHECK_FALSE(r.endpoints()[holder].is_taken());
  CHECK(r.endpoints()[mover].is_taken());
}

TEST_CASE("Within a start the highest seq wins, and a depart is final") {
  Registry r(small());
  const Instant now{};
  r.on_member(now, "a", kAddr, MemberStatus::kAlive);
  CHECK(r.on_announcement(now, "a", word(1, 5)) == WordVerdict::kTaken);
  CHECK(r.on_announcement(now, "a", word(1, 4)) == WordVerdict::kStale);
  CHECK(r.on_announcement(now, "a", word(1, 5)) == WordVerdict::kTaken);  // The same word again.
  CHECK(r.on_departure(now, "a", farewell(1, 4)) == WordVerdict::kStale);
  CHECK(r.on_departure(now, "a", farewell(1, 6)) == WordVerdict::kTaken);
  CHECK(r.on_departure(now, "a", farewell(1, 7)) == WordVerdict::kTaken);  // Asked again until drained.
  CHECK(r.on_announcement(now, "a", word(1, 99)) == WordVerdict::kStale);
  CHECK(r[r.find("a")].announcement.has_departed());
  CHECK(r.on_announcement(now, "a", word(2, 1)) == WordVerdict::kTaken);
  CHECK(!r[r.find("a")].announcement.has_departed());
  CHECK(r.on_announcement(now, "a", word(1, 100)) == WordVerdict::kStale);
}

TEST_CASE("Of a peer that numbers nothing the last word counts, after a depart too") {
  Registry r(small());
  const Instant now{};
  r.on_member(now, "go", kAddr, MemberStatus::kAlive);
  for (const std::uint64_t seq : {5, 0, 3}) {  // Whatever it puts there.
    CHECK(r.on_announcement(now, "go", word(0, seq)) == WordVerdict::kTaken);
    CHECK(!r[r.find("go")].departs());
    reach(r[r.find("go")]);
    CHECK(r.on_departure(now, "go", farewell(0, 0)) == WordVerdict::kTaken);
    CHECK(r[r.find("go")].announcement.has_departed());
    CHECK(r.on_departure(now, "go", farewell(0, 0)) == WordVerdict::kTaken);
  }
  CHECK(r.on_announcement(now, "go", word(0, 0)) == WordVerdict::kTaken);
  CHECK(r[r.find("go")].reachability.state() ==
        Reachability::State::kUnknown);  // Another worker, maybe: its place has to answer again.
}

TEST_CASE("A departure of a start that was never announced still ends it") {
  Registry r(small());
  const Instant now{};
  r.on_member(now, "a", kAddr, MemberStatus::kAlive);
  CHECK(r.on_departure(now, "a", farewell(3, 2)) == WordVerdict::kTaken);
  CHECK(r[r.find("a")].server == "shoal-a-3");
  CHECK(r.on_announcement(now, "a", word(3, 1)) == WordVerdict::kStale);
}

TEST_CASE("After failed or left only a later word counts, or one that answers a nonce") {
  for (const MemberStatus gone : {MemberStatus::kFailed, MemberStatus::kLeft, MemberStatus::kLeaving}) {
    Registry r(small());
    const Instant now{};
    r.on_member(now, "a", kAddr, MemberStatus::kAlive);
    REQUIRE(r.on_announcement(now, "a", word(1, 5)) == WordVerdict::kTaken);
    reach(r[r.find("a")]);
    r.on_member(now, "a", kAddr, gone);
    r.on_member(now, "a", kAddr, MemberStatus::kAlive);
    CHECK(r[r.find("a")].announcement.is_outdated());
    CHECK(r[r.find("a")].reachability.state() == Reachability::State::kUnknown);
    CHECK(r.on_announcement(now, "a", word(1, 5)) == WordVerdict::kStale);
    CHECK(r.on_announcement(now, "a", word(1, 5, 42)) == WordVerdict::kTaken);
    CHECK(!r[r.find("a")].announcement.is_outdated());
  }
}

TEST_CASE("What comes in a node's name is a claim, and changes nothing, until the node has confirmed its start") {
  Registry r(small());
  const Instant now{};
  const std::uint32_t a = r.on_member(now, "a", kAddr, MemberStatus::kAlive);
  CHECK(!r.take(now, a, word(1, 1)));
  CHECK(!r[a].announcement.exists());
  CHECK(r.starts().freshness(now, r[a], word(1, 1)) == Freshness::kRepeat);
  r.confirm(now, a, 2, 42);  // Another start answers.
  CHECK(!r[a].confirmation.is_confirmed());
  CHECK(!r[a].announcement.exists());
  r.confirm(now, a, 1, 42);
  CHECK(r[a].confirmation.is_confirmed());
  CHECK(r[a].announcement.exists());
  CHECK(r.take(now, a, word(1, 2)));
  CHECK(!r.take(now, a, word(2, 1)));
  CHECK(r[a].announcement->generation.start_id == 1);
  CHECK(r.starts().freshness(now, r[a], farewell(1, 3)) == Freshness::kNews);  // The claim does not make it stale.
  r.on_member(now, "a", kAddr, MemberStatus::kFailed);
  r.confirm(now, a, 2, 42);
  CHECK(!r[a].confirmation.is_confirmed());
  CHECK(r[a].announcement->generation.start_id == 1);
}

TEST_CASE("Tombstones outlive the member, for 24 h, and are bounded") {
  Registry r(small());
  Instant now{};
  r.on_member(now, "a", kAddr, MemberStatus::kAlive);
  REQUIRE(r.on_announcement(now, "a", word(1, 5)) == WordVerdict::kTaken);
  r.on_member(now, "a", kAddr, MemberStatus::kReaped);
  r.forget(now, r.find("a"));
  CHECK(r.find("a") == Registry::kNone);
  CHECK(r.find_server("shoal", "shoal-a-1") == Registry::kNone);
  r.on_member(now, "a", kAddr, MemberStatus::kAlive);
  CHECK(r.on_announcement(now, "a", word(1, 5)) == WordVerdict::kStale);  // A replay.
  CHECK(r.on_announcement(now, "a", word(1, 6)) == WordVerdict::kTaken);  // It did not depart: it may go on.
  CHECK(r.on_departure(now, "a", farewell(1, 7)) == WordVerdict::kTaken);
  r.forget(now, r.find("a"));
  now += 23h;
  CHECK(r.on_announcement(now, "a", word(1, 8)) == WordVerdict::kStale);
  now += 2h;
  CHECK(r.on_announcement(now, "a", word(1, 8)) == WordVerdict::kTaken);
  for (int i = 0; i < 40; ++i) {
    const std::string node = "n" + std::to_string(i);
    REQUIRE(r.on_announcement(now, node, word(1, 1)) == WordVerdict::kTaken);
    r.forget(now, r.find(node));
  }
}

TEST_CASE("A full registry refuses and counts, and has room again when one is forgotten") {
  Registry r(small(2));
  const Instant now{};
  r.on_member(now, "a", kAddr, MemberStatus::kAlive);
  r.on_member(now, "b", kAddr, MemberStatus::kAlive);
  CHECK(r.on_member(now, "c", kAddr, MemberStatus::kAlive) == Registry::kNone);
  CHECK(r.on_announcement(now, "c", word(1, 1)) == WordVerdict::kFull);
  CHECK(r.refused_full() == 2);
  r.forget(now, r.find("a"));
  CHECK(r.on_member(now, "c", kAddr, MemberStatus::kAlive) != Registry::kNone);
  CHECK(r.on_announcement(now, std::string(300, 'x'), word(1, 1)) == WordVerdict::kFull);
}

TEST_CASE("Missing words are filled in: pool and weight") {
  Registry r(small());
  announce::Announcement said = word(1, 1);
  said.weight = 0;
  REQUIRE(r.on_announcement(Instant{}, "a", said) == WordVerdict::kTaken);
  CHECK(r[r.find("a")].announcement->pool == "shoal");
  CHECK(r[r.find("a")].announcement->weight == 100);
  said.weight = 9999;
  said.generation.seq = 2;
  REQUIRE(r.on_announcement(Instant{}, "a", said) == WordVerdict::kTaken);
  CHECK(r[r.find("a")].announcement->weight == 256);
}

TEST_CASE("A place goes to the last one that announced it, and back") {
  Registry r(small());
  const Instant now{};
  const auto has_it = [&r](std::string_view node) { return !r.endpoints()[r.find(node)].is_taken(); };
  for (const std::string_view node : {"a", "b", "c"}) {
    r.on_member(now, node, kAddr, MemberStatus::kAlive);
    REQUIRE(r.on_announcement(now, node, word(1, 1)) == WordVerdict::kTaken);
  }
  CHECK(!has_it("a"));
  CHECK(!has_it("b"));
  CHECK(has_it("c"));
  // Whatever answers at the place while "c" still drains is "c", not who was there before.
  REQUIRE(r.on_departure(now, "c", farewell(1, 2)) == WordVerdict::kTaken);
  CHECK(!has_it("b"));
  r.on_member(now, "c", kAddr, MemberStatus::kLeft);
  CHECK(has_it("b"));
  CHECK(!has_it("a"));
  r.on_member(now, "b", IpAddress::v4(10, 0, 0, 2), MemberStatus::kAlive);  // Moved away.
  CHECK(has_it("a"));
  CHECK(has_it("b"));
  r.set_servable(Instant{}, r.find("a"), false);
  CHECK(has_it("a"));
}

namespace {

announce::Announcement further(std::string_view pool, std::uint64_t start, std::uint64_t seq, std::uint16_t port = 80) {
  announce::Announcement out = word(start, seq);
  out.pool = announce::PoolName(pool);
  out.port = port;
  out.further = true;
  return out;
}

/// A node whose start 7 has been confirmed, in the default pool.
std::uint32_t confirmed_node(Registry& registry, std::string_view name = "web-1", const IpAddress& addr = kAddr) {
  const std::uint32_t first = registry.on_member(Instant{}, name, addr, MemberStatus::kAlive);
  static_cast<void>(registry.take(Instant{}, first, word(7, 1)));
  registry.confirm(Instant{}, first, 7, 1);
  return first;
}

}  // namespace

TEST_CASE("a further backend is a fact of its own, with its own last word and the same server name") {
  Registry registry(small());
  const std::uint32_t first = confirmed_node(registry);
  const std::uint32_t api = registry.find_or_add_further(first, announce::PoolName("api"));
  REQUIRE(api != Registry::kNone);
  CHECK(registry.find_or_add_further(first, announce::PoolName("api")) == api);
  CHECK(registry.find("web-1") == first);
  // The start is confirmed already, so its further words count at once.
  CHECK(registry.starts().freshness(Instant{}, registry[api], further("api", 7, 1, 81)) == Freshness::kNews);
  CHECK(registry.take(Instant{}, api, further("api", 7, 1, 81)));
  CHECK(registry[api].server == registry[first].server);
  CHECK(!registry[api].name_taken);
  CHECK(registry.find_server("api", registry[api].server.view()) == api);
  CHECK(registry.find_server("shoal", registry[api].server.view()) == first);
  CHECK(registry[api].endpoint().port == 81);
  CHECK(registry[first].endpoint().port == 80);
  // One departs, the other does not.
  announce::Departure goes = farewell(7, 2);
  goes.pool = announce::PoolName("api");
  registry.take(Instant{}, api, goes);
  CHECK(registry[api].announcement.has_departed());
  CHECK(!registry[first].announcement.has_departed());
  CHECK(registry.starts().freshness(Instant{}, registry[api], further("api", 7, 3)) == Freshness::kDeparted);
  CHECK(registry.starts().freshness(Instant{}, registry[first], word(7, 3)) == Freshness::kNews);
}

TEST_CASE("a further backend that comes before the first one waits for the same confirmation") {
  Registry registry(small());
  const std::uint32_t first = registry.on_member(Instant{}, "web-1", kAddr, MemberStatus::kAlive);
  const std::uint32_t api = registry.find_or_add_further(first, announce::PoolName("api"));
  CHECK(!registry.take(Instant{}, api, further("api", 7, 1)));
  CHECK(registry.has_claim(first));
  SUBCASE("of its start") {
    registry.confirm(Instant{}, first, 7, 1);
    CHECK(registry[api].announcement.exists());
    CHECK(registry[api].confirmation.is_confirmed());
  }
  SUBCASE("not of another one") {
    registry.drop_other_claims(first, 8);
    registry.confirm(Instant{}, first, 8, 1);
    CHECK(!registry[first].confirmation.is_confirmed());
    CHECK(!registry[api].announcement.exists());
  }
  CHECK(!registry.has_claim(first));
}

TEST_CASE("one port in two backends: neither takes the place from the other, a later task takes it from both") {
  Registry registry(small());
  const std::uint32_t first = confirmed_node(registry);
  const std::uint32_t mobile = registry.find_or_add_further(first, announce::PoolName("mobile"));
  CHECK(registry.take(Instant{}, mobile, further("mobile", 7, 1)));
  CHECK(!registry.endpoints()[first].is_taken());
  CHECK(!registry.endpoints()[mobile].is_taken());
  const std::uint32_t other = confirmed_node(registry, "web-2");
  CHECK(registry.endpoints()[first].is_taken());
  CHECK(registry.endpoints()[mobile].is_taken());
  CHECK(!registry.endpoints()[other].is_taken());
}

TEST_CASE("a further backend keeps its place while its member is back and only the first one has spoken again") {
  Registry registry(small());
  const std::uint32_t first = confirmed_node(registry);
  const std::uint32_t mobile = registry.find_or_add_further(first, announce::PoolName("mobile"));
  CHECK(registry.take(Instant{}, mobile, further("mobile", 7, 1)));
  for (const MemberStatus status : {MemberStatus::kFailed, MemberStatus::kAlive}) {
    CHECK(registry.on_member(Instant{}, "web-1", kAddr, status) == first);
    CHECK(registry[mobile].membership.status() == status);
  }
  CHECK(registry[mobile].announcement.is_outdated());
  static_cast<void>(registry.take(Instant{}, first, word(7, 1)));
  registry.confirm(Instant{}, first, 7, 2);
  CHECK(registry[first].confirmation.is_confirmed());
  CHECK(!registry[first].announcement.is_outdated());
  CHECK(registry[mobile].announcement.is_outdated());
  CHECK(!registry.endpoints()[mobile].is_taken());
}

TEST_CASE("another start of the node ends the further backends that it does not have") {
  Registry registry(small());
  const std::uint32_t first = confirmed_node(registry);
  const std::uint32_t api = registry.find_or_add_further(first, announce::PoolName("api"));
  const std::uint32_t old = registry.find_or_add_further(first, announce::PoolName("old"));
  CHECK(registry.take(Instant{}, api, further("api", 7, 1)));
  CHECK(registry.take(Instant{}, old, further("old", 7, 1)));
  static_cast<void>(registry.take(Instant{}, first, word(8, 1)));
  CHECK(!registry.take(Instant{}, api, further("api", 8, 1)));
  registry.confirm(Instant{}, first, 8, 1);
  CHECK(registry[first].confirmation.is_confirmed());
  CHECK(!registry[api].announcement.has_departed());
  CHECK(registry[api].announcement->generation.start_id == 8);
  CHECK(registry[old].announcement.has_departed());
}

TEST_CASE("a member has room for some further backends, and all of them are forgotten with it") {
  Registry registry(small(64));
  const std::uint32_t first = confirmed_node(registry);
  const auto pool = [](std::size_t i) { return announce::PoolName("p" + std::to_string(i)); };
  for (std::size_t i = 0; i < Registry::kFurtherMax; ++i) {
    CHECK(registry.find_or_add_further(first, pool(i)) != Registry::kNone);
  }
  CHECK(registry.find_or_add_further(first, pool(Registry::kFurtherMax)) == Registry::kNone);
  CHECK(registry.find_or_add_further(first, pool(0)) != Registry::kNone);
  CHECK(registry.on_member(Instant{}, "web-1", kAddr, MemberStatus::kReaped) == first);
  while (registry[first].next != Registry::kNone) {
    CHECK(registry[registry[first].next].membership.status() == MemberStatus::kReaped);
    registry.forget(Instant{}, registry[first].next);
  }
  registry.forget(Instant{}, first);
  CHECK(registry.find("web-1") == Registry::kNone);
  CHECK(confirmed_node(registry) != Registry::kNone);
}

TEST_CASE("the last pool brings back each backend of a task, in any order") {
  Registry registry(small());
  LastServer web{announce::NodeName("web-1"), kAddr, word(7, 0)};
  web.word.pool = announce::PoolName("web");
  const LastServer api{announce::NodeName("web-1"), kAddr, further("api", 7, 0, 81)};
  bool first_comes_first = true;
  SUBCASE("as it is written") {}
  SUBCASE("the other way round") { first_comes_first = false; }
  const std::uint32_t one = registry.remember(Instant{}, first_comes_first ? web : api);
  const std::uint32_t two = registry.remember(Instant{}, first_comes_first ? api : web);
  REQUIRE(one != Registry::kNone);
  REQUIRE(two != Registry::kNone);
  const std::uint32_t first = registry.find("web-1");
  CHECK(registry[first].announcement->pool == "web");
  CHECK(registry[registry[first].next].announcement->pool == "api");
  CHECK(registry.remember(Instant{}, api) == Registry::kNone);
}

}  // namespace registry_test
