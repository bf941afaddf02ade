#include "sidecar/tasks/tenures.h"

#include <doctest/doctest.h>

#include <string>

#include "sidecar/tasks/registry.h"

namespace shoal::sidecar::tenures_test {
namespace {

using announce::WorkerKind;

constexpr std::uint64_t kShop = 7;
constexpr std::uint64_t kBlog = 8;

/// In this fixture, the service `shop` serves at port 9001 of a host on which all other tasks run too.
struct SharedHost {
  SharedHost() { shop = start("shop", kShop, WorkerKind::kChild); }

  std::uint32_t start(const std::string& backend, std::uint64_t token, WorkerKind worker, std::uint64_t start_id = 0) {
    now += 1s;
    const std::string node = backend + "-" + std::to_string(++starts);
    const std::uint32_t index = registry->on_member(now, node, address, MemberStatus::kAlive);
    registry->set_token(index, token);
    (*registry)[index].peer.worker = worker;
    announce::Announcement said{9001, std::string_view(backend)};
    said.generation = {start_id == 0 ? starts : start_id, 1};
    CHECK(registry->on_announcement(now, node, said) == WordVerdict::kTaken);
    return index;
  }
  void respond(std::uint32_t task) {
    now += 1ms;
    registry->endpoints().prove(now, task, now);
  }
  void end(std::uint32_t task, MemberStatus status = MemberStatus::kLeft) {
    registry->on_member(now, (*registry)[task].node.view(), address, status);
  }
  void pass(Duration time) {
    now += time;
    registry->endpoints().on_deadline(now);
  }
  void restart_sidecar() {
    LastPool pool;
    pool.tenures = registry->endpoints().tenures().saved(now);
    const LastPool read = last_pool_from_json(to_json(pool), 16).value();
    registry.emplace(options);
    for (const SavedTenure& tenure : read.tenures) registry->endpoints().restore_tenure(now, tenure);
  }
  [[nodiscard]] bool serves(std::uint32_t task) const { return registry->endpoints()[task].is_serving(); }

  const IpAddress address = IpAddress::v4(10, 0, 0, 1);
  const RegistryOptions options{.members_max = 16, .tombstones_max = 16};
  std::optional<Registry> registry{std::in_place, options};
  Instant now = Instant{} + 1h;
  std::uint64_t starts = 0;
  std::uint32_t shop = 0;
};

}  // namespace

TEST_CASE_FIXTURE(SharedHost, "an attached task that has waited for a port never gets it, but its next start does") {
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kAttached);
  respond(shop);
  end(shop);
  pass(24h);
  CHECK(registry->endpoints()[blog].reservation() == Reservation::kUntilRestart);
  shop = start("shop", kShop, WorkerKind::kChild);
  CHECK((serves(shop) && !serves(blog)));
  end(shop);
  pass(1min);
  end(blog);
  CHECK(serves(start("blog", kBlog, WorkerKind::kAttached)));
}

TEST_CASE_FIXTURE(SharedHost, "an attached task gets the address of a task that has died unnoticed after 30 s") {
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kAttached);
  end(shop, MemberStatus::kFailed);
  CHECK(registry->endpoints().next_deadline() == now + kAttachedWaits);
  pass(kAttachedWaits - 1s);
  CHECK_FALSE(serves(blog));
  pass(1s);
  CHECK(serves(blog));
  restart_sidecar();
  CHECK(serves(start("blog", kBlog, WorkerKind::kAttached)));
}

TEST_CASE_FIXTURE(SharedHost, "a task with its own worker gets a free port at once, until the first service returns") {
  end(shop);
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kChild);
  CHECK(serves(blog));
  SUBCASE("the first service returns in time, with a new token") {
    pass(kTenureLasts - 1min);
    CHECK(serves(start("shop", 9, WorkerKind::kChild)));
    CHECK_FALSE(serves(blog));
  }
  SUBCASE("it returns too late") {
    pass(kTenureLasts);
    CHECK_FALSE(serves(start("shop", kShop, WorkerKind::kChild)));
    CHECK(serves(blog));
  }
}

TEST_CASE_FIXTURE(SharedHost, "a service that returns attached does not get another service's worker") {
  SUBCASE("it has had its own worker") { end(shop); }
  SUBCASE("it has been attached, and away for long") {
    end(shop);
    end(start("shop", kShop, WorkerKind::kAttached));
    pass(kAttachedWaits);
  }
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kChild);
  CHECK_FALSE(serves(start("shop", kShop, WorkerKind::kAttached)));
  CHECK(serves(blog));
}

TEST_CASE_FIXTURE(SharedHost, "an attached task that restarts at once gets its port back from any task") {
  end(shop);
  end(start("shop", kShop, WorkerKind::kAttached));
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kChild);
  CHECK(serves(start("shop", kShop, WorkerKind::kAttached)));
  CHECK_FALSE(serves(blog));
}

TEST_CASE_FIXTURE(SharedHost, "a task keeps its port while its worker is not ready") {
  announce::Announcement said = *(*registry)[shop].announcement;
  said.state = announce::TaskState::kUnready;
  ++said.generation.seq;
  CHECK(registry->on_announcement(now, "shop-1", said) == WordVerdict::kTaken);
  CHECK_FALSE(serves(start("blog", kBlog, WorkerKind::kChild)));
  CHECK_FALSE(registry->endpoints()[shop].is_taken());
}

TEST_CASE_FIXTURE(SharedHost, "a new service keeps its port while its backend is being made") {
  registry->set_servable(now, shop, false);
  registry->endpoints().end_tenures(now, [](std::uint64_t) { return true; });
  CHECK_FALSE(serves(start("blog", kBlog, WorkerKind::kChild)));
  CHECK_FALSE(registry->endpoints()[shop].is_taken());
}

TEST_CASE_FIXTURE(SharedHost, "the state file keeps a port's service and its waiters") {
  start("blog", kBlog, WorkerKind::kAttached, 500);
  respond(shop);
  end(shop);
  pass(1h);
  restart_sidecar();
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kAttached, 500);
  pass(1h);
  CHECK_FALSE(serves(blog));
  CHECK(serves(start("shop", kShop, WorkerKind::kChild)));
}

TEST_CASE_FIXTURE(SharedHost, "a sidecar without a state file prefers a task with its own worker at first") {
  registry.emplace(options);
  registry->endpoints().on_start(now);
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kAttached);
  SUBCASE("the task comes soon") {
    CHECK(serves(start("shop", kShop, WorkerKind::kChild)));
    CHECK_FALSE(serves(blog));
  }
  SUBCASE("the task comes later") {
    pass(1min);
    CHECK_FALSE(serves(start("shop", kShop, WorkerKind::kChild)));
    CHECK(serves(blog));
  }
}

TEST_CASE_FIXTURE(SharedHost, "a revoked token keeps no port, except from the tasks that have waited for it") {
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kAttached);
  end(shop);
  registry->endpoints().end_tenures(now, [](std::uint64_t token) { return token == kShop; });
  CHECK_FALSE(serves(blog));
  SUBCASE("the service returns with a new token") { CHECK(serves(start("shop", 9, WorkerKind::kAttached))); }
  SUBCASE("the waiting task restarts") {
    end(blog);
    CHECK(serves(start("blog", kBlog, WorkerKind::kAttached)));
  }
}

TEST_CASE_FIXTURE(SharedHost, "a token gets further records only up to half of the registry") {
  for (int i = 1; i <= 8; ++i) {
    const announce::PoolName backend("backend-" + std::to_string(i));
    CHECK((registry->find_or_add_further(shop, backend) != Registry::kNone) == (i < 8));
  }
  CHECK(registry->find_or_add_further(shop, announce::PoolName("backend-1")) != Registry::kNone);
  const std::uint32_t blog = start("blog", kBlog, WorkerKind::kChild);
  CHECK(registry->find_or_add_further(blog, announce::PoolName("other")) != Registry::kNone);
  registry->forget(now, (*registry)[shop].next);
  CHECK_FALSE(registry->quota().is_used_up(kShop));
}

TEST_CASE("one token gets half of the tenures, and loses none of them to its newer ones") {
  Tenures tenures(4);
  for (std::uint64_t endpoint = 1; endpoint <= 3; ++endpoint) tenures.add(endpoint, {kShop});
  tenures.add(4, {kBlog});
  CHECK(tenures.endpoints() == std::vector<std::uint64_t>{1, 2, 4});
  tenures.settle({}, 1, [](const Tenure&) { return true; });
  tenures.add(3, {kShop});
  CHECK(tenures.endpoints() == std::vector<std::uint64_t>{2, 3, 4});
}

}  // namespace shoal::sidecar::tenures_test
