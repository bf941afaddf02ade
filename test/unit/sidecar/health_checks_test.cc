#include "sidecar/runtime/health_checks.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace health_checks_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture : ConnectedParts {
  Crashes crashes{ServerTable::kBackendsMax + 1};
  HealthChecks checks{options, backends, table, crashes, schedule};
};

TEST_CASE_FIXTURE(Fixture, "After a crash checks are withheld, then started for one backend at a time") {
  crashes.comes(1, 0);
  crashes.lost(now, 1);
  static_cast<void>(crashes.up_again(now));
  std::uint32_t host = 0;
  for (const char* backend : {"shoal", "other", "shoal"}) {
    Server& server = table[add_row(++host, backend)];
    CHECK(!checks.may_start(server));
    checks.on_step(server, Step::kAdd);
    haproxy::ServerRow shown = shown_at(host);
    shown.has_check = true;
    server.observe(now, shown);
  }
  CHECK(!checks.start_withheld(now, session));
  REQUIRE(checks.start_withheld(crashes.turn_until(), session));
  CHECK(send() == std::vector<std::string>{"enable health shoal/shoal-t1-1", "enable health shoal/shoal-t3-1"});
  REQUIRE(checks.start_withheld(crashes.turn_until(), session));
  CHECK(send() == std::vector<std::string>{"enable health other/shoal-t2-1"});
  CHECK(!checks.start_withheld(crashes.turn_until(), session));
  CHECK(!crashes.is_careful());
}

TEST_CASE_FIXTURE(Fixture, "The table is polled, ever less often, while a server waits for its first check") {
  Server& server = table[add_row(1)];
  haproxy::ServerRow down = shown_at(1);
  down.op_state = 0;
  server.observe(now, down);
  CHECK(checks.next_poll(now) == kNever);
  options.check_first = true;
  CHECK(checks.next_poll(now) == now + options.check_poll_min);
  CHECK(checks.next_poll(now) == now + 2 * options.check_poll_min);
  server.observe(now, shown_at(1));
  CHECK(checks.next_poll(now) == kNever);
}

}  // namespace health_checks_test
