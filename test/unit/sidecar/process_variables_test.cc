#include "sidecar/runtime/process_variables.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace process_variables_test {

using namespace shoal;
using namespace shoal::sidecar;
using Lines = std::vector<std::string>;

struct Steering : ConnectedParts {
  void connect(bool is_replaced, bool has_variables = true) {
    haproxy.put("shoal", {.name = "busy", .sessions = 1});
    variables.on_up(is_replaced);
    variables.query();
    REQUIRE(send() == Lines{"get var proc.shoal_hold_until"});
    variables.on_answer(has_variables);
  }
  Lines pass(ProcessVariables::Pass found) {
    variables.on_pass(found);
    variables.renew_lease(now);
    return send();
  }

  ProcessVariables variables{session};
  const std::string hold = "set var proc.shoal_hold_until ";
  const std::string lease = "set var proc.shoal_serve_until date(2000,ms)";
};

TEST_CASE_FIXTURE(Steering, "The hold lasts for all batches of a refill, and the lease begins after it") {
  connect(true);
  CHECK(pass({.adds = true, .restores = true}) == Lines{"experimental-mode on", hold + "date(3000,ms)"});
  CHECK(pass({.waits = true}).empty());
  CHECK(pass({.adds = true, .restores = true}).empty());
  CHECK(pass({}) == Lines{hold + "int(-1)", lease});
  CHECK(pass({.adds = true}).empty());
  now = variables.next_deadline();
  CHECK(pass({}) == Lines{lease});
}

TEST_CASE_FIXTURE(Steering, "The first process is not told that it has all its servers") {
  connect(false);
  pass({.adds = true});
  CHECK(pass({}) == Lines{hold + "int(0)", lease});
}

TEST_CASE_FIXTURE(Steering, "A configuration without the variable is told nothing") {
  connect(true, false);
  CHECK(pass({.adds = true, .restores = true}).empty());
  CHECK(pass({}).empty());
}

TEST_CASE_FIXTURE(Steering, "A HAProxy that leaks at each renewal gets few after the first day") {
  haproxy.set_version("3.4.7");
  connect(false);
  pass({});
  for (std::uint32_t i = 1; i < ProcessVariables::kShortLeasesMax; ++i) {
    variables.renew_lease(variables.next_deadline());
    if (session.batch_room() == 0) send();
  }
  CHECK(send().back() == lease);
  now = variables.next_deadline();
  CHECK(pass({}) == Lines{"set var proc.shoal_serve_until date(3600000,ms)"});
  CHECK(variables.next_deadline() == now + 30min);
}

}  // namespace process_variables_test
