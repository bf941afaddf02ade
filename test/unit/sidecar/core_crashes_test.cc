#include <doctest/doctest.h>

#include "harness.h"

namespace core_crashes_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

/// Puts one task into rotation in each of the backends `shoal` and `other`.
void fill(Harness& h) {
  h.serve("web-1", 1);
  h.run(1min);
  h.member("api-1", 2);
  h.announce("api-1", Harness::word(1, 1, 8080, "other"));
  h.run(20ms);
  REQUIRE(h.standing("api-1").in_rotation);
}

int times(const Harness& h, EventKind kind) {
  const auto is_it = [&](const Event& event) { return event.kind == kind; };
  return static_cast<int>(std::count_if(h.events.begin(), h.events.end(), is_it));
}

}  // namespace

TEST_CASE("No server is added before the configuration is known, nor to a backend with an external check") {
  Harness h;
  h.core->set_config_awaited(0, true);
  h.member("web-1", 1);
  h.announce("web-1", Harness::word(1, 1, 8080, "shoal"));
  h.member("api-1", 2);
  h.announce("api-1", Harness::word(1, 1, 8080, "other"));
  h.run(1s);
  CHECK(h.sent("add server") == 0);

  BackendConfig external;
  external.has_external_check = true;
  h.core->set_backend_configs(0, {{"other", external}});
  h.core->set_config_awaited(0, false);
  h.run(20ms);
  CHECK(h.standing("web-1").in_rotation);
  h.run(1min);
  CHECK(h.sent("add server other/") == 0);
  CHECK(h.standing("api-1").reason == announce::Reason::kFix);
  CHECK(h.standing("api-1").reason_text.view().ends_with("haproxy.method)"));
  CHECK(times(h, EventKind::kServerRefused) == 1);

  h.core->set_backend_configs(0, {});
  h.haproxy().restart();
  h.run(1s);
  CHECK(h.standing("api-1").in_rotation);
}

TEST_CASE("A pool whose checks HAProxy does not survive serves without them, and the others keep theirs") {
  Harness h;
  fill(h);
  int deaths = 0;
  for (int begun = 0, i = 0; i < 600; ++i) {
    // Simulate a crash after `enable health`. A real HAProxy crashes this way if it uses `option external-check`.
    if (h.sent("enable health other/") > begun) {
      begun = h.sent("enable health other/");
      h.run(200ms);
      h.haproxy().restart();
      ++deaths;
      h.run(600ms);
      CHECK(h.standing("web-1").in_rotation);
      CHECK(h.standing("api-1").in_rotation);
    }
    h.run(100ms);
  }
  CHECK(deaths == 2);
  CHECK(times(h, EventKind::kPoolWithoutChecks) == 1);
  CHECK(times(h, EventKind::kPoolLeftOut) == 0);
  CHECK(h.sent("enable health shoal/") >= 2);
  const auto last_add = [&](const std::string& backend) {
    std::string found;
    for (const std::string& command : h.haproxy().commands) {
      if (command.starts_with("add server " + backend + "/")) found = command;
    }
    return found;
  };
  CHECK(last_add("shoal").find(" check inter ") != std::string::npos);
  CHECK(last_add("other").find(" check") == std::string::npos);
  CHECK(last_add("other").find(" inter ") != std::string::npos);
  CHECK(h.standing("api-1").in_rotation);
}

TEST_CASE("An operator who restarts HAProxy again and again is no crash") {
  Harness h;
  fill(h);
  for (int i = 0; i < 6; ++i) {
    h.run(1500ms);
    h.haproxy().restart();
    h.run(600ms);
    CHECK(h.standing("web-1").in_rotation);
    CHECK(h.standing("api-1").in_rotation);
  }
  CHECK(times(h, EventKind::kPoolWithoutChecks) == 0);
  h.haproxy().commands.clear();
  h.run(30s);
  CHECK(h.sent("enable health shoal/") == 1);
  CHECK(h.sent("enable health other/") == 1);
}

TEST_CASE("A pool whose servers HAProxy does not survive is left out, said so, and tried again with pauses") {
  Harness h;
  h.serve("web-1", 1);
  h.run(1min);
  h.haproxy().dies_of = "enable server other/";
  h.member("api-1", 2);
  h.announce("api-1", Harness::word(1, 1, 8080, "other"));
  h.run(5s);
  CHECK(h.sent("enable server other/") == 2);
  CHECK(times(h, EventKind::kPoolLeftOut) == 1);
  CHECK(h.standing("web-1").in_rotation);
  const auto standing = h.standing("api-1");
  CHECK(!standing.in_rotation);
  CHECK(standing.reason == announce::Reason::kRetry);
  CHECK(standing.reason_text.view().find("HAProxy crashed twice") == 0);
  h.run(50s);
  CHECK(h.sent("enable server other/") == 2);
  h.run(10s);
  CHECK(h.sent("enable server other/") == 3);
  CHECK(h.standing("web-1").in_rotation);
  h.run(100s);
  CHECK(h.sent("enable server other/") == 3);
  h.haproxy().dies_of.clear();
  h.run(30s);
  CHECK(h.standing("api-1").in_rotation);
}

TEST_CASE("Of several pools that come together the one that HAProxy does not survive is found") {
  Harness h;
  h.haproxy().refuses_connections = true;
  h.member("web-1", 1);
  h.announce("web-1", Harness::word(1, 1));
  h.member("api-1", 2);
  h.announce("api-1", Harness::word(1, 1, 8080, "other"));
  h.haproxy().dies_of = "enable server shoal/";
  h.haproxy().refuses_connections = false;
  h.run(10s);
  CHECK(times(h, EventKind::kPoolLeftOut) == 1);
  CHECK(h.standing("api-1").in_rotation);
  CHECK(!h.standing("web-1").in_rotation);
}

}  // namespace core_crashes_test
