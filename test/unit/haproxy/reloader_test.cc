#include "haproxy/runtime/reloader.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

namespace shoal::haproxy::reloader_test {
namespace {

/// Bench drives a Reloader on virtual time. Initially every HAProxy is reachable, and its process has a start time of
/// 100 s.
struct Bench {
  explicit Bench(const Reloader::Options& options) : reloader(options, Rng(1)) {
    for (std::size_t i = 0; i < options.is_master.size(); ++i) replace(i);
  }

  void replace(std::size_t socket, std::uint64_t start_sec = 100) {
    reloader.observe(now, socket, {++last_pid, start_sec}, false);
  }
  void take_away(std::size_t socket) { reloader.observe(now, socket, {}, false); }
  /// Returns the Reloader's effects since the last call, each as its kind and socket index, such as "ask 0, loaded 1".
  std::string effects() {
    constexpr std::array kNames = {"command", "ask", "signal", "loaded", "failed", "out of reach", "other file"};
    std::string text;
    for (const Reloader::Effect& effect : reloader.take_effects()) {
      text += (text.empty() ? "" : ", ") +
              (kNames.at(static_cast<std::size_t>(effect.kind)) + (" " + std::to_string(effect.socket)));
    }
    return text;
  }
  /// Advances the clock to the next deadline and returns effects(), or "idle" if there is no deadline.
  std::string step() {
    if (reloader.next_deadline() == kNever) return "idle";
    waited = reloader.next_deadline() - now;
    now += waited;
    reloader.on_deadline(now);
    return effects();
  }
  std::string write() {
    reloader.on_file_written(now);
    return step();
  }

  Reloader reloader;
  Instant now = Instant{} + 1s;
  Duration waited{};
  std::uint64_t last_pid = 0;
};

TEST_CASE("Each HAProxy is reloaded in its own way, and one that has none is reported and not waited for") {
  Bench b({{false, true, false}, false, true});
  CHECK(b.write() == "out of reach 2, signal 0, ask 1");
  b.replace(0);
  b.replace(1);
  CHECK(b.effects() == "loaded 0, loaded 1");
  b.reloader.compare(b.now, 7, 100, false);
  CHECK(b.step() == "idle");
  CHECK(b.write() == "signal 0, ask 1");
}

TEST_CASE("The reloader is busy until the latest file has been loaded or has failed") {
  Bench b({{false}, false, true});
  CHECK(!b.reloader.is_busy());
  CHECK(b.write() == "signal 0");
  b.reloader.on_file_written(b.now);
  CHECK(b.step() == "failed 0");
  CHECK(b.reloader.is_busy());  // It is the earlier file that has failed.
  CHECK(b.step() == "signal 0");
  CHECK(b.step().empty());
  CHECK(!b.reloader.is_busy());
  b.reloader.reset_backoff(b.now);
  CHECK(b.reloader.is_busy());
  CHECK(b.step() == "signal 0");
  b.replace(0);
  CHECK(!b.reloader.is_busy());
}

TEST_CASE("A HAProxy with several sockets is reloaded once, by its master's") {
  Bench b({{false, true, false}, false, true});
  for (std::size_t i = 0; i < 3; ++i) b.reloader.observe(b.now, i, {50, 100}, false);
  CHECK(b.write() == "ask 1");
}

TEST_CASE("A command or a signal waits for a master that is loading, but not for ever") {
  for (const bool has_command : {false, true}) {
    for (const bool is_stuck : {false, true}) {
      Bench b({{false}, has_command, true});
      b.reloader.observe_master(0, Reloader::Master::kLoading);
      CHECK(b.write().empty());
      CHECK(b.step().empty());
      if (is_stuck) {
        b.reloader.on_deadline(b.now + Reloader::kConfirmTimeout);
      } else {
        b.reloader.observe_master(0, Reloader::Master::kReady);
        b.reloader.on_deadline(b.now + 100ms);
      }
      CHECK(b.effects() == (has_command ? "command 0" : "signal 0"));
    }
  }
}

TEST_CASE("A command is soon repeated only while an unseen master may be starting") {
  Bench b({{false}, true});
  b.reloader.observe_master(0, Reloader::Master::kUnknown);
  CHECK(b.write() == "command 0");
  for (int i = 0; i < 2; ++i) {
    b.reloader.on_command_exit(b.now, "");
    CHECK(b.step() == "command 0");
    CHECK(b.waited < 3s);
  }
  b.reloader.on_command_exit(b.now, "");
  CHECK(b.step() == "failed 0");
  b.replace(0);
  CHECK(b.write() == "loaded 0, command 0");
  b.reloader.on_command_exit(b.now, "");
  b.replace(0);
  CHECK(b.step() == "idle");
}

TEST_CASE("A command that ran while HAProxy was starting is repeated when HAProxy answers") {
  Bench b({{false}, true});
  b.take_away(0);
  CHECK(b.write() == "command 0");
  b.reloader.on_command_exit(b.now, "");
  b.replace(0);
  CHECK(b.step().ends_with("command 0"));
}

TEST_CASE("Only a reload that has not been requested yet stands in for the operator's") {
  Bench b({{false}, false, true});
  CHECK(!b.reloader.will_reload_first(b.now));
  b.reloader.on_file_written(b.now);
  CHECK(b.reloader.will_reload_first(b.now));
  CHECK(b.step() == "signal 0");
  CHECK(!b.reloader.will_reload_first(b.now));
  b.reloader.on_file_written(b.now);
  CHECK(b.reloader.will_reload_first(b.now));
  CHECK(!b.reloader.will_reload_first(b.now + 5s));
}

TEST_CASE("Writes during a reload make one more, after it") {
  Bench b({{true}});
  CHECK(b.write() == "ask 0");
  b.reloader.on_file_written(b.now);
  b.reloader.on_file_written(b.now);
  CHECK(b.reloader.next_deadline() == b.now + Reloader::kConfirmTimeout);
  b.replace(0);
  CHECK(b.step() == "loaded 0, ask 0");
  b.replace(0);
  CHECK(b.step() == "idle");
}

TEST_CASE("Only the HAProxy that fails is retried, with a back-off that the operator alone shortens") {
  Bench b({{true, true}});
  CHECK(b.write() == "ask 0, ask 1");
  b.replace(0);
  CHECK(b.step() == "loaded 0, failed 1");
  CHECK(b.step() == "ask 1");
  for (const Duration wait : {10s, 20s, 40s, 60s, 60s}) {
    const Instant failed_at = b.now;
    b.reloader.on_request_failed(b.now, 1, "port taken");
    CHECK(b.write() == (wait == 10s ? "failed 1, ask 0" : "ask 0"));
    b.replace(0);
    CHECK(b.step() == "loaded 0, ask 1");
    CHECK((b.now - failed_at >= wait * 3 / 4 && b.now - failed_at <= wait * 5 / 4));
  }
  b.reloader.on_request_failed(b.now, 1, "port taken");
  b.reloader.reset_backoff(b.now);
  CHECK(b.step() == "ask 1");
  CHECK(b.waited < 1s);
}

TEST_CASE("A file that fails again and again is retried every 5 min, and is a failure until a reload works") {
  Bench b({{true}});
  CHECK(b.write() == "ask 0");
  for (const Duration wait : {5s, 10s, 20s, 40s, 80s, 160s, 300s, 300s}) {
    b.reloader.on_request_failed(b.now, 0, "port taken");
    b.step();
    CHECK((b.waited >= wait * 3 / 4 && b.waited <= wait * 5 / 4));
  }
  b.reloader.on_request_failed(b.now, 0, "port taken");
  CHECK(b.write() == "ask 0");
  CHECK(b.waited <= 75s);
  b.reloader.reset_backoff(b.now);
  CHECK(b.reloader.failure(0) == "port taken");
  b.replace(0);
  CHECK(b.reloader.failure(0).empty());
  CHECK(b.reloader.confirmed() == 1);
}

TEST_CASE("A process that comes after the timeout confirms the reload") {
  Bench b({{true}});
  b.write();
  CHECK(b.step() == "failed 0");
  b.replace(0);
  CHECK(b.effects() == "loaded 0");
  CHECK(b.step() == "idle");
}

TEST_CASE("A HAProxy that was away is asked again as soon as it answers") {
  Bench b({{true}});
  b.take_away(0);
  b.write();
  CHECK(b.step() == "failed 0");
  b.replace(0);
  CHECK(b.step() == "ask 0");
  CHECK(b.waited < 1s);
}

TEST_CASE("A reload waits up to 10 s for room for another old process") {
  Bench b({{true}});
  b.reloader.observe(b.now, 0, {1, 100}, true);
  const Instant from = b.now;
  CHECK(b.write().empty());
  Duration expected = 10s;
  SUBCASE("in vain") {}
  SUBCASE("until there is") {
    b.reloader.observe(b.now, 0, {1, 100}, false);
    expected = 0s;
  }
  while (b.step().empty()) continue;
  CHECK((b.now - from >= expected && b.now - from < expected + 1s));
}

TEST_CASE("A command's reload is over when it has ended and the processes are new") {
  Bench b({{false}, true});
  CHECK(b.write() == "command 0");
  b.replace(0);
  CHECK(b.write() == "idle");
  // The reload command fails, but a new HAProxy process has appeared, so the reload counts as successful.
  b.reloader.on_command_exit(b.now, "status 1");
  CHECK(b.step() == "loaded 0, command 0");
  b.reloader.on_command_exit(b.now, "status 1");
  CHECK(b.step() == "failed 0, command 0");
  b.take_away(0);
  b.reloader.on_command_exit(b.now, "status 1");
  CHECK(b.step() == "command 0");
  // While HAProxy is unreachable, a successful exit of the reload command is enough to confirm the reload.
  b.reloader.on_command_exit(b.now, "");
  CHECK(b.effects() == "loaded 0");
}

TEST_CASE("A HAProxy that the command has never reloaded is waited for once") {
  Bench b({{false, false}, true});
  b.write();
  b.reloader.on_command_exit(b.now, "");
  SUBCASE("beside a quick one") {}
  SUBCASE("beside a slow one") { CHECK(b.step() == "failed 0"); }
  b.replace(0, 200);
  CHECK(b.step() == "out of reach 1, loaded 0");
  b.reloader.compare(b.now, 7, 150, false);
  CHECK(b.write() == "command 0");
  b.reloader.on_command_exit(b.now, "");
  b.replace(0);
  CHECK(b.effects() == "loaded 0");
}

TEST_CASE("A HAProxy that has followed the command gets five tries, and does not delay the others' changes") {
  Bench b({{false, false}, true});
  const auto reload_first = [&b] {
    b.reloader.on_command_exit(b.now, "");
    b.replace(0);
  };
  b.write();
  reload_first();
  b.replace(1);
  CHECK(b.effects() == "loaded 0");
  for (int tries = 1; tries < 5; ++tries) {
    CHECK(b.write() == "command 0");
    CHECK(b.waited < 1s);
    reload_first();
    CHECK(b.step() == (tries == 1 ? "failed 0" : ""));
  }
  CHECK(b.step() == "command 0");
  reload_first();
  CHECK(b.step() == "out of reach 1, loaded 0");
}

TEST_CASE("A HAProxy that goes away during the command's reload is no reason to repeat it") {
  Bench b({{false, false}, true});
  b.write();
  b.reloader.on_command_exit(b.now, "");
  b.replace(0);
  b.take_away(1);
  CHECK(b.step() == "loaded 0");
  CHECK(b.step() == "idle");
}

TEST_CASE("A HAProxy that is behind its file is reloaded twice, then reported once") {
  Bench b({{true, true}});
  b.replace(0, 200);
  for (int i = 0; i < 2; ++i) {
    b.reloader.compare(b.now, 7, 150, false);
    CHECK(b.step() == "ask 1");
    b.replace(1);
    CHECK(b.effects() == "loaded 1");
  }
  for (int i = 0; i < 2; ++i) b.reloader.compare(b.now, 7, 150, false);
  CHECK(b.effects() == "other file 1");
  b.reloader.compare(b.now, 8, 100, true);
  CHECK(b.step() == "idle");
  // The servers do not match the file, and the Reloader cannot tell which HAProxy is out of date, so it reloads both.
  b.reloader.compare(b.now, 8, 100, false);
  CHECK(b.step() == "ask 0, ask 1");
}

}  // namespace
}  // namespace shoal::haproxy::reloader_test
