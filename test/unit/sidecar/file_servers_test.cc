// Tests which servers the sidecar writes into haproxy.cfg, especially when it cannot reach HAProxy's runtime socket.
// Also checks that it removes the same servers whether it uses runtime commands, reloads, or no socket at all.
#include "sidecar/file/file_servers.h"

#include <doctest/doctest.h>

#include <array>
#include <set>
#include <string>

#include "harness.h"
#include "written_file.h"

namespace shoal::sidecar::file_servers_test {
namespace {

enum class Mode : std::uint8_t { kRuntime, kReload, kNoSocket };

Options options_of(Mode mode) {
  Options options = Harness::default_options();
  options.reads_only = mode != Mode::kRuntime;
  options.has_keys = true;
  options.policy.forget_after = 2min;
  return options;
}

haproxy::FileServer line(std::string_view name, int host) {
  return {*haproxy::BackendName::parse("shoal"), *haproxy::ServerName::parse(name), {Harness::host(host), 8080}, 100};
}

/// Simulates a sidecar whose tasks register through etcd keys. Task N has the address 10.0.0.N.
struct Proxy {
  explicit Proxy(Mode its_mode, bool has_joined = true) : mode(its_mode), h(options_of(mode)) {
    if (mode == Mode::kNoSocket) h.haproxy().refuses_connections = true;
    if (has_joined) h.cluster_ready();
    h.keys_read();
    h.leaving_result = ConnectResult::kConnected;
  }
  static std::string key(int task) { return std::to_string(task); }
  void put(int task) {
    h.host_result[task] = ConnectResult::kConnected;
    keys.put(h.now, key(task), {.place = {Harness::host(task), 8080}});
  }
  void lose(int task) { keys.remove(h.now, key(task)); }
  void withdraw(int task) {
    const std::string node(keys.node_of(key(task)));
    lose(task);
    keys.on_deleted_on_purpose(node, true);
  }
  void end(int task) { h.host_result[task] = ConnectResult::kRefused; }
  /// Runs the sidecar for `time`, and returns the numbers of the tasks that get requests at the end.
  std::set<int> after(Duration time) {
    for (const Instant until = h.now + time; h.now < until; h.run(1s)) {
      keys.on_deadline(h.now);
      for (KeyFact fact; keys.next(fact);) h.key(fact);
      h.run(20ms);
      const std::string before = std::exchange(text, file.write());
      if (mode == Mode::kReload && text != before) file.reload();
    }
    std::set<int> serving;
    if (mode == Mode::kNoSocket) {
      for (const haproxy::FileServer& server : file.servers) serving.insert(server.address.addr.raw().back());
      return serving;
    }
    for (const test::FakeHaproxy::Server& server : h.haproxy().backend("shoal").servers) {
      if (test::FakeHaproxy::serves(server)) serving.insert(std::stoi(server.addr.substr(server.addr.rfind('.') + 1)));
    }
    return serving;
  }
  void start(int tasks) {
    for (int task = 1; task <= tasks; ++task) put(task);
    REQUIRE(after(3s).size() == static_cast<std::size_t>(tasks));
  }

  Mode mode;
  Harness h;
  WrittenFile file{h};
  KeyFacts keys{{.forget_after = 2min}};
  std::string text;
};

constexpr std::array kModes{Mode::kRuntime, Mode::kReload, Mode::kNoSocket};

}  // namespace

TEST_CASE("In each mode, tasks that delete their keys to leave go at once, also the last and after an outage") {
  for (const Mode mode : kModes) {
    CAPTURE(mode);
    Proxy p(mode);
    p.start(4);
    p.keys.doubt(p.h.now + 1min);
    for (const int task : {1, 2, 3}) p.withdraw(task);
    CHECK(p.after(2s) == std::set{4});
    p.withdraw(4);
    CHECK(p.after(2s).empty());
    p.put(4);
    CHECK(p.after(2s) == std::set{4});
    p.lose(4);
    // This time the key has vanished without the task asking to leave, so the task may still be running. In that case
    // the sidecar keeps the backend's last server in rotation.
    CHECK(p.after(2min) == std::set{4});
  }
}

TEST_CASE("In each mode, the floor holds lost keys until those that have left refuse connections") {
  for (const Mode mode : kModes) {
    CAPTURE(mode);
    Proxy p(mode);
    p.start(6);
    for (int task = 1; task <= 5; ++task) p.lose(task);
    for (const std::size_t expected : {3, 2, 1}) {
      const std::set<int> serving = p.after(3s);
      CHECK(serving.size() == expected);
      for (int task = 1; task <= 5; ++task) {
        if (!serving.contains(task)) p.end(task);
      }
    }
  }
}

TEST_CASE("In each mode, a sidecar that is cut off keeps half, also after it has forgotten the keys") {
  for (const Mode mode : kModes) {
    CAPTURE(mode);
    Proxy p(mode);
    p.start(8);
    for (int task = 1; task <= 8; ++task) p.lose(task);
    CHECK(p.after(3s).size() == 4);
    CHECK(p.after(7min).size() == 4);
  }
}

TEST_CASE("In each mode, a key that is missing after an outage has its time unless its endpoint refuses") {
  for (const Mode mode : kModes) {
    CAPTURE(mode);
    Proxy p(mode);
    p.start(6);
    p.keys.doubt(p.h.now + 8s);
    for (const int task : {1, 2, 3}) p.lose(task);
    p.end(1);
    CHECK(p.after(2s) == std::set{2, 3, 4, 5, 6});
    p.keys.on_deleted_on_purpose("etcd:2", false);
    CHECK(p.after(2s) == std::set{3, 4, 5, 6});
    CHECK(p.after(6s) == std::set{4, 5, 6});
  }
}

TEST_CASE("Whatever happens to the tasks, all modes serve as many, and the same living ones") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    std::array proxies{Proxy(Mode::kRuntime), Proxy(Mode::kReload), Proxy(Mode::kNoSocket)};
    std::set<int> with_key, ended;
    for (int step = 0; step < 30; ++step) {
      CAPTURE(step);
      const int task = 1 + static_cast<int>(rng.below(std::uint64_t{6}));
      const std::uint64_t event = step < 6 ? 0 : rng.below(std::uint64_t{4});
      const bool had_key = with_key.erase(task) > 0;
      if (event == 0) with_key.insert(task);
      if (event == 0) ended.erase(task);
      if (event == 3) ended.insert(task);
      std::set<std::size_t> sizes;
      for (Proxy& p : proxies) {
        if (event == 0) p.put(task);
        if (event != 0 && had_key) event == 1 ? p.withdraw(task) : p.lose(task);
        if (event == 3) p.end(task);
        const std::set<int> serving = p.after(12s);
        sizes.insert(serving.size());
        for (const int living : with_key) CHECK(serving.contains(living));
        for (const int dead : ended) CHECK_FALSE(serving.contains(dead));
      }
      REQUIRE(sizes.size() == 1);
    }
  }
}

TEST_CASE("Without a HAProxy to ask, one that is silent leaves before another service can have its address") {
  Proxy p(Mode::kNoSocket);
  p.start(1);
  p.lose(1);
  CHECK(p.after(2s) == std::set{1});
  CHECK(p.h.core->counts().holds == 1);
  p.h.host_result[1] = ConnectResult::kTimedOut;
  CHECK(p.after(2s) == std::set{1});
  CHECK(p.after(2s).empty());
  p.h.host_result[1] = ConnectResult::kConnected;
  CHECK(p.after(1min).empty());
  CHECK(p.h.core->counts().holds == 1);
}

TEST_CASE("Without a HAProxy to ask, the servers of an earlier sidecar stay until all tasks have had their say") {
  Proxy p(Mode::kNoSocket, false);
  for (int host = 1; host <= 6; ++host) p.file.servers.push_back(line("shoal-old-" + std::to_string(host), host));
  p.end(1);
  CHECK(p.after(3min).size() == 6);  // All servers stay while the sidecar has not joined the gossip cluster.
  p.h.cluster_ready();
  CHECK(p.after(12s).size() == 3);
  CHECK(p.after(5min).size() == 3);
  for (int host = 1; host <= 6; ++host) p.end(host);
  CHECK(p.after(12s).empty());
}

TEST_CASE("Without a HAProxy to ask, a server of an earlier sidecar goes at once when a task has its endpoint") {
  Proxy p(Mode::kNoSocket);
  p.file.servers = {line("shoal-old-1", 1), line("shoal-old-2", 2)};
  p.put(1);
  p.after(2s);
  CHECK(p.text == "shoal-etcd:1-8080 shoal-old-2");
}

TEST_CASE(
    "A task's server is in the file with its present address; one whose endpoint is unverified stays or stays out") {
  Proxy p(Mode::kNoSocket);
  p.file.servers = {line("shoal-etcd:1-8080", 9), line("shoal-etcd:2-8080", 2)};
  for (const int task : {1, 2, 3}) p.put(task);
  for (const int task : {2, 3}) p.h.host_result[task] = ConnectResult::kTimedOut;
  CHECK(p.after(2min) == std::set{1, 2});
}

TEST_CASE("With a HAProxy's table, a line that is neither a task's nor in HAProxy goes once all tasks are known") {
  Proxy p(Mode::kRuntime);
  p.file.servers = {line("shoal-old-1", 1)};
  p.after(2s);
  CHECK(p.text == "shoal-old-1");
  p.after(1min);
  CHECK(p.text.empty());
}

TEST_CASE("The line of a task in maintenance stays when the task is heard of before its server") {
  Proxy p(Mode::kNoSocket);
  p.h.member("a", 1);
  p.h.wish("a", announce::Wish::kMaint);
  p.h.announce("a", Harness::word(1, 1));
  p.h.run(100ms);
  std::vector lines{line("shoal-a-1", 1)};
  // An enabled `server` line is dropped, because the task is in maintenance.
  CHECK(file_servers(p.h.now, *p.h.core, lines).empty());
  lines[0].weight = 0;
  lines[0].is_disabled = true;
  CHECK(file_servers(p.h.now, *p.h.core, lines) == lines);
}

TEST_CASE("A disabled line of an earlier sidecar stays until all tasks have had their say") {
  Proxy p(Mode::kNoSocket);
  p.file.servers = {line("shoal-late-1", 1)};
  p.file.servers[0].weight = 0;
  p.file.servers[0].is_disabled = true;
  p.h.member("a", 2);
  p.h.announce("a", Harness::word(1, 1));
  p.put(3);
  CHECK(p.after(8s) == std::set{1, 2, 3});
  CHECK(p.file.servers.back().is_disabled);
  CHECK(p.after(70s) == std::set{2, 3});
}

TEST_CASE("A new sidecar would write the same lines at every moment of its start") {
  for (const Mode mode : {Mode::kRuntime, Mode::kReload}) {
    Proxy p(mode);
    p.put(1);
    p.put(2);
    REQUIRE(p.after(5s) == std::set{1, 2});
    const std::vector<haproxy::FileServer> lines = p.file.servers;
    p.h.start_sidecar();
    for (int moment = 0; moment < 100; ++moment) {
      p.h.run(500us);
      REQUIRE(file_servers(p.h.now, *p.h.core, lines) == lines);
    }
    CHECK(p.h.core->has_read_a_table());
  }
}

TEST_CASE("A maintenance by hand stays in the file at every moment of a start, however late HAProxy answers") {
  for (const Mode mode : {Mode::kRuntime, Mode::kReload}) {
    Proxy p(mode);
    const auto announce = [&p] {
      p.h.member("a", 1);
      p.h.announce("a", Harness::word(1, 1));
    };
    announce();
    REQUIRE(p.after(5s) == std::set{1});
    p.h.haproxy().only("shoal")->admin = 1;
    p.after(10s);
    const std::vector<haproxy::FileServer> lines = p.file.servers;
    REQUIRE((lines.size() == 1 && lines[0].is_disabled));
    const auto moments_with_other_lines = [&](Duration time) {
      int count = 0;
      for (const Instant until = p.h.now + time; p.h.now < until; p.h.run(1ms)) {
        count += file_servers(p.h.now, *p.h.core, lines) == lines ? 0 : 1;
      }
      return count;
    };
    p.h.haproxy().refuses_connections = true;
    p.h.start_sidecar();
    p.h.file_servers(lines);
    CHECK(moments_with_other_lines(1s) == 0);
    announce();
    CHECK(moments_with_other_lines(15s) == 0);
    p.h.haproxy().refuses_connections = false;
    CHECK(moments_with_other_lines(5s) == 0);
    p.h.haproxy().only("shoal")->admin = 0;
    p.after(10s);
    CHECK_FALSE(p.file.servers.at(0).is_disabled);
  }
}

TEST_CASE("Of several HAProxies, one in which the server stays is enough for the file") {
  Harness h(Harness::default_options(2));
  WrittenFile file(h);
  h.leaving_result = ConnectResult::kConnected;
  h.serve("a", 1);
  h.haproxy(1).restart();
  h.haproxy(1).refuses_connections = true;
  h.member("a", 1, MemberStatus::kFailed);
  h.run(5s);
  CHECK(file.write() == "shoal-a-1");
}

}  // namespace shoal::sidecar::file_servers_test
