#include "status/task/worker_advice.h"

#include <doctest/doctest.h>

#include <string>

#include "support/captured_log.h"
#include "support/texts.h"

namespace shoal::status::worker_advice_test {
namespace {

using test::contains;

struct Bench {
  WorkerTrouble say(config::Ready how = config::Ready::kAuto) {
    WorkerTrouble trouble = say_not_ready(captured.log, settings, {how, path, check}, port, late, [this] {
      ++surveys;
      return listeners;
    });
    line = captured.take();
    return trouble;
  }
  [[nodiscard]] bool has_warned() const { return contains(line, R"("level":"warn")"); }

  test::CapturedLog captured;
  config::Worker settings;
  std::string path = "/up";
  config::Check check;
  ProbedPort port{.number = 4000, .is_passed = true};
  task::NotReadyYet late;
  ListenerSurvey listeners;
  int surveys = 0;
  std::string line;
};

TEST_CASE("If the probe explains why a worker is not ready, its sockets are not surveyed") {
  Bench b;
  b.port = {.is_passed = false, .is_queued = true};
  CHECK(b.say().seen.ends_with("it listens on SHOAL_PORT, but does not accept connections"));
  b.port.accepts = true;
  CHECK(b.say(config::Ready::kHttp).seen.ends_with("does not respond to /up"));
  b.late.http_status = 503;
  CHECK(b.say(config::Ready::kHttp).seen.ends_with("/up returns 503, expected 2xx or 3xx"));
  CHECK(b.surveys == 0);
}

TEST_CASE("A worker that is only slow gets no warning, but one that claims to be ready does") {
  Bench b;
  CHECK(b.say().fix.empty());
  CHECK(!b.has_warned());
  CHECK(contains(b.say(config::Ready::kNotify).seen, "it has not sent READY=1"));
  CHECK(!b.has_warned());
  b.late.claims = true;
  CHECK(contains(b.say(config::Ready::kNotify).seen, "it says READY=1, but no process accepts"));
  CHECK(b.has_warned());
  CHECK(contains(b.say(config::Ready::kDelay).seen, "its delay is over, but"));
  CHECK(contains(b.say(config::Ready::kCommand).seen, "its ready check passes, but"));
}

TEST_CASE("The advice for a worker that listens elsewhere depends on how it was to get its port") {
  Bench b;
  b.listeners = {.elsewhere = {"/a", "/b", "/c", "/d", "/e"}, .pid = 7};
  CHECK(
      b.say().seen.ends_with("instead of the passed socket (descriptor 3); found /a, /b, /c, /d, expected port 4000"));
  CHECK(contains(b.line, R"("pid":7)"));
  CHECK(b.has_warned());
  b.listeners.is_closed_by_launcher = true;
  CHECK(b.say().fix.starts_with("start the server directly"));
  b.port.is_passed = false;
  CHECK(b.say().fix.starts_with("pass {port} in worker.command"));
  b.listeners.is_ipv4_only = true;
  CHECK(b.say().fix == "make the server listen on [::]");
}

TEST_CASE("A command that names the port of a passed socket is told to reserve it, unless it names the socket too") {
  Bench b;
  b.settings.command = {"server", "--port={port}"};
  CHECK(b.say().fix == "set worker.socket = \"reserve\"");
  say_ended_early(b.captured.log, b.settings);
  CHECK(contains(b.captured.take(), "it cannot bind SHOAL_PORT"));
  b.settings.command.emplace_back("--fd={fd}");
  CHECK(b.say().fix.empty());
  b.settings.socket = config::WorkerSocket::kReserve;
  say_ended_early(b.captured.log, b.settings);
  CHECK(contains(b.captured.take(), "reserve-close"));
}

TEST_CASE("A secondary service that nobody serves is told which variable to use") {
  const auto line_for = [](const ProbedPort& port) {
    test::CapturedLog captured;
    say_nobody_accepts(captured.log, {}, port, 5s);
    return captured.take();
  };
  CHECK(contains(line_for({.is_passed = true, .is_queued = true}), "SHOAL_LISTENER_FD_NAME"));
  CHECK(contains(line_for({}), "SHOAL_PORT_NAME"));
  CHECK(contains(line_for({.is_queued = true}), "it listens there already"));
}

TEST_CASE("At the ready timeout, what an HTTP check has found replaces the advice about the socket") {
  config::Config settings;
  const std::string of_socket = "socket; if it needs no port, as a job worker, set task.listen = \"off\"";
  CHECK(advice_at_timeout(settings, {"seen", "fix"}, "socket") == of_socket);
  settings.worker.ready = config::Ready::kHttp;
  CHECK(advice_at_timeout(settings, {"seen", "fix"}, "socket") == "seen; fix");
  CHECK(advice_at_timeout(settings, {}, "socket") == of_socket);
  settings.task.is_portless = true;
  CHECK(advice_at_timeout(settings, {"seen", "fix"}, "socket") == "seen");
}

TEST_CASE("The fix for a listener on the wrong address suits both addresses") {
  const IpAddress loopback = IpAddress::v4(127, 0, 0, 1);
  const IpAddress host = IpAddress::v4(10, 0, 0, 1);
  CHECK(contains(fix_for_listener(host, loopback), "the address that HAProxy connects to"));
  CHECK(contains(fix_for_listener(loopback, host), "--local"));
  CHECK(contains(fix_for_listener(host, *IpAddress::parse("fd00::1")), "[::]"));
  CHECK(contains(fix_for_listener(host, IpAddress::v4(10, 0, 0, 2)), "gossip.advertise"));
}

}  // namespace
}  // namespace shoal::status::worker_advice_test
