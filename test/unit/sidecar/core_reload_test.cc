// Tests that the sidecar restores each server's admin state, weight and health after HAProxy reloads (see
// saved_states.h and slow_start.h).
#include <doctest/doctest.h>

#include "harness.h"
#include "sidecar/file/file_servers.h"

namespace core_reload_test {

using namespace shoal;
using namespace shoal::sidecar;
using Shown = test::FakeHaproxy::Server;

namespace {

Options with_options(std::string_view words) {
  Options options = Harness::default_options();
  options.server_options = *haproxy::ServerOptions::parse(words);
  return options;
}

Shown& shown(Harness& h, const std::string& name) {
  Shown* const server = h.haproxy().find("shoal", "shoal-" + name);
  REQUIRE(server != nullptr);
  return *server;
}

std::string state_of(Harness& h, const std::string& name) {
  const Shown& server = shown(h, name);
  const char* const admin = server.admin == 0 ? "ready " : server.admin == 8 ? "drain " : "maint ";
  return admin + std::to_string(server.weight) + (server.check_down ? " down" : "");
}

void reload(Harness& h) {
  h.haproxy().reload();
  h.haproxy().commands.clear();
  h.run(300ms);
}

/// Adds the four placeholder servers (slots) that `server-template shoal- 1-4 127.0.0.1:1 disabled` creates.
void put_slots(Harness& h) {
  for (std::uint32_t id = 1; id <= 4; ++id) {
    h.haproxy().put("shoal", {"shoal-" + std::to_string(id), "127.0.0.1", 1, id, 1, false, 1, true});
  }
}

Options with_slots() {
  Options options = Harness::default_options();
  options.method = Method::kSlots;
  return options;
}

std::vector<haproxy::FileServer> file_of(Harness& h) { return file_servers(h.now, *h.core, {}); }

std::string lines_of(Harness& h) {
  std::string text;
  for (const haproxy::FileServer& s : file_of(h))
    text += std::to_string(s.weight) + (s.is_disabled ? " disabled, " : ", ");
  return text;
}

/// Creates six servers, each in a different state. The states of d, e and f are set directly in HAProxy, and the
/// sidecar has not read them yet.
void make_all_states(Harness& h) {
  int host = 0;
  for (const char* node : {"a", "b", "c", "d", "e", "f"}) h.serve(node, ++host);
  h.wish("b", announce::Wish::kDrain);
  h.wish("c", announce::Wish::kMaint);
  h.run(100ms);
  shown(h, "d-1").admin = 8;
  shown(h, "e-1").admin = 1;
  shown(h, "f-1").check_down = true;
}

std::string all_states(Harness& h) {
  std::string text;
  for (const char* name : {"a-1", "b-1", "c-1", "d-1", "e-1", "f-1"}) text += state_of(h, name) + ", ";
  return text;
}

constexpr std::string_view kAllStates = "ready 100, drain 0, maint 0, drain 100, maint 100, ready 100 down, ";

}  // namespace

TEST_CASE("Each state is restored, and all servers exist before the first gets requests") {
  for (const char* version : {"2.6.12", "3.2.26"}) {
    Harness h;
    h.haproxy().set_version(version);
    make_all_states(h);
    for (int i = 0; i < 2; ++i) {
      reload(h);
      CHECK(all_states(h) == kAllStates);
      const auto& sent = h.haproxy().commands;
      CHECK(sent.at(sent.size() - 2) == "set server shoal/shoal-a-1 weight 100");
      CHECK(h.sent("enable server shoal/shoal-e-1") + h.sent("enable server shoal/shoal-d-1") == 0);
    }
  }
}

TEST_CASE("A process that is replaced in the middle of the refill changes nothing of the saved state") {
  for (const char* last_line : {"add server shoal/shoal-d-1", "shoal-e-1 weight 100", "health down"}) {
    Harness h;
    make_all_states(h);
    h.haproxy().reload();
    h.haproxy().dies_of = last_line;
    h.haproxy().commands.clear();
    for (int i = 0; i < 1000 && h.sent(last_line) == 0; ++i) h.run(1ms);
    REQUIRE(h.sent(last_line) > 0);
    h.haproxy().dies_of.clear();
    h.run(1min);
    CHECK(all_states(h) == kAllStates);
  }
}

TEST_CASE("What a new process has from a stale file is corrected") {
  Harness h;
  make_all_states(h);
  std::vector<Shown> lines = h.haproxy().backend("shoal").servers;
  h.haproxy().reload();
  for (Shown& line : lines) {
    line.admin = line.name == "shoal-a-1" ? 1 : 0;
    line.weight = 100;
    line.check_down = false;
    h.haproxy().put("shoal", line);
  }
  h.run(300ms);
  CHECK(all_states(h) == kAllStates);
}

TEST_CASE("An operator's mark ends with its task, also if that departs during the reload") {
  Harness h;
  h.serve("a", 1);
  shown(h, "a-1").admin = 8;
  h.haproxy().reload();
  h.depart("a", 1, 2);
  h.run(1s);
  CHECK(h.haproxy().count("shoal") == 0);
  CHECK(h.standing("a").drained);
}

TEST_CASE("Servers that no task has claimed are restored, unless their address may be another's by now") {
  Harness h;
  h.serve("a", 1);
  h.serve("b", 2);
  h.start_sidecar();
  h.run(100ms);
  reload(h);
  CHECK(h.haproxy().serving("shoal") == 2);
  SUBCASE("a task of another backend has it") {
    h.member("other", 2);
    h.announce("other", Harness::word(1, 1, 8080, "other"));
    reload(h);
    CHECK(h.haproxy().count("shoal") == 1);
    CHECK(state_of(h, "a-1") == "ready 100");
  }
  SUBCASE("HAProxy was away for long") {
    h.haproxy().refuses_connections = true;
    h.haproxy().restart();
    h.run(2min);
    h.haproxy().refuses_connections = false;
    h.run(2s);
    CHECK(h.haproxy().count("shoal") == 0);
  }
}

TEST_CASE("A server that was up is added without slowstart, and shoal ramps it where HAProxy would") {
  Harness h(with_options("check slowstart 16s maxconn 32"));
  h.serve("warm", 1);
  h.run(20s);
  h.serve("young", 2);
  h.run(7s);
  reload(h);
  CHECK(h.sent("slowstart") == 0);
  CHECK(h.sent(" maxconn 32") == 2);
  CHECK(shown(h, "warm-1").weight == 100);
  CHECK(shown(h, "young-1").weight == 50);
  CHECK(h.sent("set maxconn server shoal/shoal-young-1 16") > 0);
  h.run(8s);
  CHECK(shown(h, "young-1").weight == 100);
  CHECK(h.sent("set maxconn server shoal/shoal-young-1 32") == 1);
  h.serve("new", 3);
  CHECK(h.sent("slowstart 16s") == 1);
  CHECK(shown(h, "new-1").weight == 100);

  h.wish("warm", announce::Wish::kMaint);
  h.run(1s);
  h.wish("warm", announce::Wish::kNone);
  h.run(100ms);
  CHECK(shown(h, "warm-1").weight == 7);
  h.run(16s);
  CHECK(shown(h, "warm-1").weight == 100);
}

TEST_CASE("A restarted sidecar ramps a server that comes back running, and not one whose ramp may have been missed") {
  for (const bool is_seen_in_time : {true, false}) {
    Options options = with_options("check slowstart 16s");
    options.reconcile_interval = is_seen_in_time ? 1s : 20s;
    Harness h(options);
    h.serve("a", 1);
    h.start_sidecar();
    h.serve("a", 1);
    shown(h, "a-1").check_down = true;
    h.run(25s);
    shown(h, "a-1").check_down = false;
    h.run(is_seen_in_time ? 1100ms : 16s);
    CHECK((shown(h, "a-1").weight < 100) == is_seen_in_time);
    h.run(16s);
    CHECK(shown(h, "a-1").weight == 100);
  }
}

TEST_CASE("A new server waits for a check that tests more than a connection; one that was up does not") {
  for (const bool has_port : {false, true}) {
    Harness h(with_options(has_port ? "check port 9000" : "check"));
    if (!has_port) h.core->set_backend_configs(0, {{"shoal", {{}, true}}});
    h.member("a", 1);
    h.announce("a", Harness::word(1, 1));
    h.run(50ms);
    CHECK(state_of(h, "a-1") == "ready 100 down");
    CHECK(h.standing("a").reason == announce::Reason::kNone);
    shown(h, "a-1").check_down = false;
    h.run(200ms);
    CHECK(h.standing("a").in_rotation);
    reload(h);
    CHECK(state_of(h, "a-1") == "ready 100");
  }
}

TEST_CASE("Each task keeps its slot, whatever a state file has made of the slots") {
  for (const bool has_state_file : {false, true}) {
    Harness h(with_slots());
    put_slots(h);
    int host = 0;
    for (const char* node : {"gone", "b", "c", "d"}) h.serve(node, ++host);
    std::vector<Shown> saved = h.haproxy().backend("shoal").servers;
    h.depart("gone", 1, 2);
    h.wish("c", announce::Wish::kDrain);
    h.run(1s);
    shown(h, "4").admin = 1;
    h.haproxy().reload();
    if (!has_state_file) put_slots(h);
    for (Shown& slot : saved) {
      slot.addr = "127.0.0.1";
      slot.check_down = true;
      if (has_state_file) h.haproxy().put("shoal", slot);
    }
    h.run(300ms);
    CHECK(shown(h, "1").admin == 1);
    CHECK(shown(h, "2").addr + " " + state_of(h, "2") == "10.0.0.2 ready 100");
    CHECK(shown(h, "3").addr + " " + state_of(h, "3") == "10.0.0.3 drain 0");
    CHECK(shown(h, "4").addr + " " + state_of(h, "4").substr(0, 9) == "10.0.0.4 maint 100");
  }
}

TEST_CASE("A task that is first heard of during a reload gets the slot that it had") {
  Harness h(with_slots());
  put_slots(h);
  h.serve("a", 1);
  h.serve("b", 2);
  h.start_sidecar();
  h.run(100ms);
  h.haproxy().refuses_connections = true;
  h.haproxy().reload();
  put_slots(h);
  h.run(200ms);
  h.member("b", 2);
  h.announce("b", Harness::word(1, 1));
  h.haproxy().refuses_connections = false;
  h.run(1s);
  CHECK(h.standing("b").server == "shoal-2");
  CHECK(h.standing("b").in_rotation);
  CHECK(h.haproxy().serving("shoal") == 2);
}

TEST_CASE("Maintenance by hand stays with a slot whose task is heard of only after a reload") {
  Harness h(with_slots());
  put_slots(h);
  h.serve("a", 1);
  shown(h, "1").admin = 1;
  h.start_sidecar();
  h.run(1s);
  for (int i = 0; i < 2; ++i) {
    h.haproxy().reload();
    put_slots(h);
    h.run(1s);
  }
  h.member("a", 1);
  h.announce("a", Harness::word(1, 1));
  h.run(1s);
  CHECK(shown(h, "1").addr + " " + state_of(h, "1") == "10.0.0.1 maint 100");
  CHECK(h.haproxy().serving("shoal") == 0);
}

TEST_CASE("A sidecar that starts takes a slot out at once that is enabled at the template's address") {
  Harness h(with_slots());
  put_slots(h);
  shown(h, "1").admin = 0;
  shown(h, "1").port = 8080;
  h.run(100ms);
  CHECK(state_of(h, "1") == "maint 0");
}

TEST_CASE("The written file has each state as far as a line can") {
  Harness h;
  make_all_states(h);
  h.run(6s);
  CHECK(lines_of(h) == "100, 0, 0 disabled, 0, 100 disabled, 0 disabled, ");
}

TEST_CASE("Where only the file changes HAProxy, it brings back a maintenance that a reload has lost") {
  Options options = Harness::default_options();
  options.reads_only = true;
  Harness h(options);
  const Shown line{"shoal-a-1", "10.0.0.1", 8080, 1, 0, false, 100, true};
  h.haproxy().put("shoal", line);
  h.serve("a", 1);
  shown(h, "a-1").admin = 1;
  h.haproxy().reload();
  h.haproxy().put("shoal", line);
  h.run(6s);
  CHECK(lines_of(h) == "100 disabled, ");
  h.haproxy().reload();
  h.haproxy().put("shoal", line).admin = 5;  // HAProxy reports 5 for a server that is `disabled` in haproxy.cfg.
  h.run(6s);
  shown(h, "a-1").admin = 4;  // An operator sets the server to `ready`.
  h.run(6s);
  CHECK(lines_of(h) == "100, ");
  CHECK(h.standing("a").in_rotation);
  CHECK(h.haproxy().commands.empty());
}

}  // namespace core_reload_test
