// Tests how a command notices that a new version's route options turn most clients away.
#include "cli/share/refusal_watch.h"

#include <doctest/doctest.h>

namespace shoal::cli::refusal_watch_test {
namespace {

struct Watched {
  Watched() {
    shares().backend = "web";
    shares().exists = shares().is_counted = true;
    shares().sides.emplace_back();
    shares().limited = "a.com now has max_body=1";
    set_earlier_rate(20);
  }

  admin::BackendShares& shares() { return answer.sidecars[0].backends[0]; }
  void set_earlier_rate(std::uint32_t per_second) {
    admin::Server server;
    server.pool = "web";
    server.traffic.emplace().window_ms = 10'000;
    server.traffic->requests = 10 * per_second;
    watch.set_earlier_rate({server});
  }
  void run(int seconds, std::uint64_t per_second) {
    for (int i = 0; i < seconds; ++i) {
      shares().sides[0].requests += per_second;
      watch.on_answer(now += 1s, answer);
    }
  }

  static admin::ShareAnswer one_sidecar() {
    admin::ShareAnswer out;
    out.sidecars.emplace_back().backends.emplace_back();
    return out;
  }
  admin::ShareAnswer answer = one_sidecar();
  RefusalWatch watch{"web"};
  Instant now{};
};

}  // namespace

TEST_CASE_FIXTURE(Watched, "Few requests after a stricter option are first suspect, and then evident") {
  run(2, 1);
  CHECK((watch.is_suspected() && !watch.is_evident()));
  run(5, 1);
  CHECK(watch.is_evident());
}

TEST_CASE_FIXTURE(Watched, "A drop in requests is not blamed on the route options") {
  SUBCASE("if none has become stricter") { shares().limited.reset(); }
  SUBCASE("if there were no requests before") { set_earlier_rate(0); }
  SUBCASE("if the requests have got through at first") { run(10, 20); }
  SUBCASE("if a sidecar is silent") { answer.sidecars.emplace_back().error = "no response"; }
  SUBCASE("during a maintenance") { shares().is_in_maintenance = true; }
  run(60, 0);
  CHECK(!watch.is_likely());
}

}  // namespace shoal::cli::refusal_watch_test
