#include "haproxy/runtime/retired_process.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <sstream>
#include <string>
#include <vector>

#include "base/rng.h"

namespace retired_process_test {

using namespace shoal;
using namespace shoal::haproxy;

namespace {

// As 2.6.12 says it, the lines between left out.
std::string info_of(int connections, bool stopping = true, int pid = 15625) {
  return "Name: HAProxy\nVersion: 2.6.12-1+deb12u4\nPid: " + std::to_string(pid) +
         "\nCurrConns: " + std::to_string(connections) + "\nStopping: " + (stopping ? "1" : "0") +
         "\nJobs: 6\nUnstoppable Jobs: 1\nStart_time_sec: 1795259344\nTainted: 0\n";
}

constexpr std::string_view kHead =
    "# pxname,svname,qcur,qmax,scur,smax,status,weight,sid,idle_conn_cur,used_conn_cur,\n";
std::string row_of(const char* server, int queued, int sessions) {
  return "web," + std::string(server) + "," + std::to_string(queued) + ",0," + std::to_string(sessions) +
         ",2,UP,1,7,0,2,\n";
}

struct Bench {
  Bench() : memory(4096), process(RetiredOptions{}) {
    info.pid = 15625;
    info.start_time_sec = 1795259344;
  }
  /// What it writes because of one input.
  template <typename F>
  std::string during(F&& f) {
    ByteWriter out(memory.bytes());
    effects = RetiredEffects{};
    f(out);
    REQUIRE(out.ok());
    const std::string said(as_text(out.written()));
    if (said.find("show fd 0\n") != said.npos) {  // It has nothing to say: only its prompt comes.
      ByteWriter more{MutableBytes{}};
      process.on_bytes(now, as_bytes(said[0] == '@' ? "\nmaster> " : "\n> "), more, effects);
    }
    return said;
  }
  std::string say(std::string_view text) {
    return during([&](ByteWriter& out) { process.on_bytes(now, as_bytes(text), out, effects); });
  }
  std::string pass(Duration duration) {
    now += duration;
    return during([&](ByteWriter& out) { process.on_deadline(now, out, effects); });
  }
  bool watch(const char* server, std::uint32_t id, std::uint32_t tag) {
    return process.watch(now, *BackendName::parse("web"), *ServerName::parse(server), id, tag);
  }
  std::vector<std::pair<std::uint32_t, std::uint64_t>> counts() const {
    std::vector<std::pair<std::uint32_t, std::uint64_t>> out;
    for (std::size_t i = 0; i < effects.counts.size(); ++i)
      out.emplace_back(effects.counts[i].tag, effects.counts[i].in_flight);
    return out;
  }

  Instant now{};
  Info info;
  Buffer memory;
  RetiredEffects effects;
  RetiredProcess process;
};

using Counts = std::vector<std::pair<std::uint32_t, std::uint64_t>>;

}  // namespace

TEST_CASE("An old process is only ever asked, and its connection is closed once no client is left there") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  CHECK(b.process.next_deadline() == b.now);
  CHECK(b.pass(0ms) == "show info\n");
  CHECK(b.say(info_of(4) + "\n> ").empty());
  CHECK(!b.effects.ended);
  CHECK(b.process.next_deadline() == b.now + 250ms);
  CHECK(b.pass(249ms).empty());
  CHECK(b.pass(1ms) == "show info\n");
  b.say(info_of(0) + "\n> ");
  CHECK(b.effects.ended);
  CHECK(b.effects.is_finished);
  CHECK(!b.process.is_active());
  CHECK(b.process.next_deadline() == kNever);
}

TEST_CASE("The lease is renewed until a server has left and there is a successor, and ends before the count") {
  Bench b;
  const std::string lease = "experimental-mode on\nset var proc.shoal_serve_until ";
  const std::string count = "show fd 0\nshow stat web 4 7\nshow info\n";
  b.process.take_over(b.now, b.info, 0);
  b.process.keep_lease();
  CHECK(b.pass(0ms) == lease + "date(2000,ms)\nshow info\n");
  b.say("\n> \n> " + info_of(4) + "\n> ");
  b.process.set_has_successor(false);
  CHECK(b.watch("s1", 7, 70));
  CHECK(b.pass(0ms) == lease + "date(2000,ms)\n" + count);
  b.say("\n> \n> " + std::string(kHead) + row_of("s1", 1, 2) + "\n> " + info_of(4) + "\n> ");
  CHECK(b.counts() == Counts{{70, 3}});
  b.process.set_has_successor(true);
  CHECK(b.pass(250ms) == lease + "int(0)\n" + count);
}

TEST_CASE("The master's prompt for experimental mode hides neither an answer nor the worker's exit") {
  Bench b;
  b.process.reach(b.now, b.info);
  b.process.keep_lease();
  b.during([&](ByteWriter& out) { b.process.on_connected(b.now, out); });
  CHECK(b.say("master> ").starts_with("experimental-mode on\n@!15625 show cli level\n@!15625 set var "));
  const std::string prompt = "master[ReloadFailed](x)> ";
  for (const char& byte : prompt + "admin\n\n" + prompt + "\n" + prompt + info_of(4) + "\n" + prompt) b.say({&byte, 1});
  CHECK(!b.pass(250ms).empty());
  b.say(prompt + "Can't find the target PID matching the prefix '@!15625'\n" + prompt);
  CHECK(b.effects.is_finished);
}

TEST_CASE("A process without connections that is not stopping yet is not done: it may still accept") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  b.pass(0ms);
  b.say(info_of(0, false) + "\n> ");
  CHECK(!b.effects.ended);
  b.pass(250ms);
  b.say(info_of(0, true) + "\n> ");
  CHECK(b.effects.ended);
}

TEST_CASE("A watched server's requests are counted until none is left, which is said once") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  b.now += 1s;
  CHECK(b.watch("s1", 7, 70));
  CHECK(b.pass(0ms) == "show fd 0\nshow stat web 4 7\nshow info\n");
  b.say(std::string(kHead) + row_of("s1", 1, 2) + "\n> " + info_of(4) + "\n> ");
  CHECK(b.counts() == Counts{{70, 3}});
  CHECK(b.pass(20ms) == "show fd 0\nshow stat web 4 7\nshow info\n");
  b.say(std::string(kHead) + row_of("s1", 1, 2) + "\n> " + info_of(4) + "\n> ");
  CHECK(b.counts().empty());  // Nothing new.
  CHECK(b.pass(40ms) == "show fd 0\nshow stat web 4 7\nshow info\n");
  b.say(std::string(kHead) + row_of("s1", 0, 0) + "\n> ");
  CHECK(b.counts() == Counts{{70, 0}});
  b.say(info_of(1) + "\n> ");
  CHECK(!b.effects.ended);
  CHECK(b.pass(250ms) == "show info\n");
}

TEST_CASE("A count of 0 is not told in the first half second, in which kept connections bring their last requests") {
  Bench b;
  const auto answer = [&b](int sessions, int connections) {
    b.say(std::string(kHead) + row_of("s1", 0, sessions) + "\n> " + info_of(connections) + "\n> ");
    return b.counts();
  };
  const Instant retired = b.now;
  b.process.take_over(b.now, b.info, 0);
  CHECK(b.watch("s1", 7, 70));
  b.pass(0ms);
  CHECK(answer(0, 4).empty());
  b.pass(20ms);
  CHECK(answer(1, 4) == Counts{{70, 1}});
  b.pass(470ms);
  CHECK(answer(0, 3).empty());
  CHECK(b.process.next_deadline() == retired + 500ms);
  b.pass(10ms);
  SUBCASE("idle clients are not waited for any longer") {
    CHECK(answer(0, 3) == Counts{{70, 0}});
    CHECK(!b.effects.ended);
  }
  SUBCASE("a process without clients is not waited for at all") {
    b.process.take_over(b.now, b.info, 0);
    CHECK(b.watch("s1", 7, 70));
    b.pass(0ms);
    answer(0, 0);
    CHECK(b.effects.is_finished);
  }
}

TEST_CASE("The sessions of a watched server are shut down one by one, in releases that retry them") {
  Bench b;
  b.info.version.assign_cut("3.0.11");
  b.process.take_over(b.now, b.info, 0);
  REQUIRE(b.watch("one", 7, 1));
  CHECK(!b.process.shut_down(1));
  CHECK(b.process.shut_down(1, false));
  b.info.version.assign_cut("2.6.12-1+deb12u4");
  b.process.take_over(b.now, b.info, 0);
  REQUIRE(b.watch("one", 7, 1));
  REQUIRE(b.watch("two", 8, 2));
  CHECK(!b.process.shut_down(3));
  CHECK(b.process.shut_down(1));
  CHECK(b.pass(1ms) == "show sess\n");
  const auto line = [](const std::string& id, const std::string& names) {
    return id + ": proto=tcpv4 src=10.0.0.9:4711 fe=www " + names + " ts=00 epoch=0x2 age=3s\n";
  };
  std::string many;
  for (int i = 0; i < 70; ++i) many += line("0x7f" + std::to_string(100 + i), "be=web srv=one");
  const std::string first = b.say(many + "\n> ");
  CHECK(std::count(first.begin(), first.end(), '\n') == 64);
  for (int i = 0; i < 64; ++i) b.say("\n> ");
  CHECK(b.pass(1ms) == "show sess\n");
  CHECK(b.say(line("0x55a1", "be=web srv=two") + line("0x55a2", "be=web srv=one") + line("0x55a3", "be=api srv=one") +
              line("0x55a4", "be=web srv=one1") + line("0x5;quit", "be=web srv=one") + line("0x", "be=web srv=one") +
              line("0x55a5", "be=web srv=one scb=[5,11h,fd=14]") + "0x55\n\n> ") == "shutdown session 0x55a2\n");
  b.say("\n> ");
  CHECK(b.pass(1ms).starts_with("show fd 0\n"));
}

TEST_CASE("Whatever a list of sessions holds, only an address in hex is sent back") {
  constexpr std::array kPieces = {"0x", "7f", ":", " be=web srv=one ", "\n", ";", " ", "0x1: be=web srv=one \n"};
  Rng rng(28);
  for (int round = 0; round < 500; ++round) {
    Bench b;
    b.info.version.assign_cut("2.6.12");
    b.process.take_over(b.now, b.info, 0);
    REQUIRE((b.watch("one", 7, 1) && b.process.shut_down(1)));
    b.pass(1ms);
    std::string list;
    for (int i = 0; i < 30; ++i) list += kPieces[rng.below(kPieces.size())];
    std::istringstream said(b.say(list + "\n> "));
    for (std::string line; std::getline(said, line);) {
      CHECK(line.starts_with("shutdown session 0x"));
      CHECK((line.size() > 19 && line.find_first_not_of("0123456789abcdef", 19) == line.npos));
    }
  }
}

TEST_CASE("A row of another server has none of its requests, and what is no table says nothing") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  CHECK(b.watch("s1", 7, 70));
  CHECK(b.watch("s2", 8, 80));
  CHECK(b.pass(0ms) == "show fd 0\nshow stat web 4 7\nshow stat web 4 8\nshow info\n");
  b.say(std::string(kHead) + row_of("other", 0, 5) + "\n> Permission denied\n\n> " + info_of(4) + "\n> ");
  CHECK(b.counts() == Counts{{70, 0}});
  CHECK(b.pass(250ms) == "show fd 0\nshow stat web 4 8\nshow info\n");
}

TEST_CASE("While a watched server has requests the process is not let go, whatever its connections say") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  CHECK(b.watch("s1", 7, 70));
  b.pass(0ms);
  b.say(std::string(kHead) + row_of("s1", 0, 1) + "\n> " + info_of(0) + "\n> ");
  CHECK(!b.effects.ended);
  b.pass(250ms);
  b.say(std::string(kHead) + row_of("s1", 0, 0) + "\n> " + info_of(0) + "\n> ");
  CHECK(b.effects.ended);
  CHECK(b.effects.is_finished);
}

TEST_CASE("Answers to what was asked before it was old are skipped, however they are cut and however long they are") {
  const std::string before = "x> \n>" + std::string(100'000, 'y') + "\n> New server registered.\n\n> ";
  for (const std::size_t piece : {std::size_t{1}, std::size_t{2}, std::size_t{3}, std::size_t{8192}}) {
    Bench b;
    b.process.take_over(b.now, b.info, 2);
    CHECK(b.watch("s1", 7, 70));
    CHECK(b.pass(0ms).empty());
    for (std::size_t i = 0; i < before.size(); i += piece) {
      CHECK(b.process.next_deadline() > b.now);
      CHECK(b.say(std::string_view(before).substr(i, piece)).empty());
    }
    CHECK(b.counts().empty());
    CHECK(b.pass(0ms) == "show fd 0\nshow stat web 4 7\nshow info\n");
    b.say(std::string(kHead) + row_of("s1", 0, 1) + "\n> " + info_of(1) + "\n> ");
    CHECK(b.counts() == Counts{{70, 1}});
  }
}

TEST_CASE("Many servers are asked about in turns, also those that are added during a round") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  std::vector<int> asked(50, 0);
  for (std::uint32_t i = 0; i < 40; ++i) REQUIRE(b.watch(("s" + std::to_string(i)).c_str(), i + 1, i));
  for (int round = 0; round < 6; ++round) {
    const std::string lines = b.pass(250ms);
    if (round == 0) {
      for (std::uint32_t i = 40; i < 50; ++i) REQUIRE(b.watch(("s" + std::to_string(i)).c_str(), i + 1, i));
    }
    std::string answer;
    for (std::size_t at = 0; (at = lines.find("web 4 ", at)) != std::string::npos; ++at) {
      const int id = std::stoi(lines.substr(at + 6));
      ++asked[static_cast<std::size_t>(id - 1)];
      answer += std::string(kHead) + row_of(("s" + std::to_string(id - 1)).c_str(), 0, id) + "\n> ";
    }
    b.say(answer + info_of(9) + "\n> ");
    for (const auto& [tag, in_flight] : b.counts()) CHECK(in_flight == tag + 1);
  }
  for (const int times : asked) CHECK(times >= 2);
}

TEST_CASE("No more servers are watched than there is room for, and one that is done makes room") {
  Bench b;
  b.process.take_over(b.now, b.info, 0);
  b.now += 1s;
  for (std::uint32_t i = 0; i < RetiredProcess::kWatchedMax; ++i) REQUIRE(b.watch("s1", 7, i));
  CHECK(!b.watch("s1", 7, 999));
  b.pass(0ms);
  std::string answer;
  for (std::size_t i = 0; i < RetiredEffects::kQuestionsMax; ++i)
    answer += std::string(kHead) + row_of("s1", 0, 0) + "\n> ";
  b.say(answer + info_of(1) + "\n> ");
  CHECK(b.effects.counts.full());
  CHECK(b.watch("s1", 7, 999));
}

TEST_CASE("An old process that is silent, floods, says too much or becomes another one is given up, and said so") {
  const auto broken = [](auto&& f) {
    Bench b;
    b.process.take_over(b.now, b.info, 0);
    b.pass(0ms);
    f(b);
    CHECK(b.effects.ended);
    CHECK(!b.effects.why.empty());
    CHECK(!b.process.is_active());
    return b.effects.is_finished;
  };
  CHECK(!broken([](Bench& b) {
    b.pass(59s);  // One that was frozen goes on.
    CHECK(!b.effects.ended);
    b.pass(1s);
  }));
  CHECK(!broken([](Bench& b) {
    for (int i = 0; i < 9 && !b.effects.ended; ++i) b.say(std::string(4096, 'x'));
  }));
  CHECK(!broken([](Bench& b) { b.say(info_of(1) + "\n> " + "more\n> "); }));
  CHECK(!broken([](Bench& b) { b.say("nonsense\n> "); }));
  CHECK(broken([](Bench& b) { b.say(info_of(1, false, 2) + "\n> "); }));
  CHECK(broken([](Bench& b) { b.process.on_closed(b.now, b.effects); }));
  CHECK(!broken([](Bench& b) {
    for (int i = 0; i < 20'000 && !b.effects.ended; ++i) {
      if (!b.say(info_of(1) + "\n> ").empty() || b.effects.ended) break;
      b.pass(250ms);
    }
    CHECK(b.now >= Instant{} + 1h);
  }));
}

TEST_CASE("Over the master's socket an old worker is reached by its process id") {
  Bench b;
  b.process.reach(b.now, b.info);
  CHECK(b.during([&](ByteWriter& out) { b.process.on_connected(b.now, out); }) == "prompt\n");
  CHECK(b.watch("s1", 7, 70));
  CHECK(b.say("master[Reload").empty());
  CHECK(b.say("Failed]> ") == "@!15625 show fd 0\n@!15625 show stat web 4 7\n@!15625 show info\n");
  b.say(std::string(kHead) + row_of("s1", 0, 2) + "\nmaster[ReloadFailed]> " + info_of(4) + "\nmaster> ");
  CHECK(b.counts() == Counts{{70, 2}});
  b.pass(20ms);
  b.say("Can't find the target PID matching the prefix '@!15625'");
  CHECK(!b.effects.ended);
  b.say("\nmaster> ");  // 3.x leaves out the answers to the other lines, and stays.
  CHECK(b.effects.is_finished);
}

TEST_CASE("A master that is reloaded closes its socket for a moment, and the old worker is reached again") {
  Bench b;
  b.process.reach(b.now, b.info);
  b.during([&](ByteWriter& out) { b.process.on_connected(b.now, out); });
  CHECK(b.watch("s1", 7, 70));
  CHECK(b.say("master> ") == "@!15625 show fd 0\n@!15625 show stat web 4 7\n@!15625 show info\n");
  b.effects = RetiredEffects{};
  b.process.on_closed(b.now, b.effects);
  for (int i = 0; i < 5; ++i) {
    CHECK(!b.effects.ended);
    b.pass(b.process.next_deadline() - b.now);
    CHECK(b.effects.connects);
    b.effects = RetiredEffects{};
    b.process.on_closed(b.now, b.effects);  // Nobody listens yet.
  }
  b.pass(b.process.next_deadline() - b.now);
  CHECK(b.effects.connects);
  CHECK(b.during([&](ByteWriter& out) { b.process.on_connected(b.now, out); }) == "prompt\n");
  CHECK(b.say("master> ") == "@!15625 show fd 0\n@!15625 show stat web 4 7\n@!15625 show info\n");
  b.say(std::string(kHead) + row_of("s1", 0, 1) + "\nmaster> ");
  CHECK(b.counts() == Counts{{70, 1}});
}

TEST_CASE("A master that does not come back has taken its old workers with it") {
  Bench b;
  b.process.reach(b.now, b.info);
  const Instant begun = b.now;
  while (!b.effects.ended) {
    b.process.on_closed(b.now, b.effects);
    if (!b.effects.ended) b.pass(b.process.next_deadline() - b.now);
  }
  CHECK(b.effects.is_finished);
  CHECK(b.now >= begun + 1s);
  CHECK(b.now < begun + 2s);
}

TEST_CASE("On request the table is read first, once, and in as many pieces as it comes") {
  Bench b;
  b.process.take_over(b.now, b.info, 1);
  b.process.read_table();
  CHECK(b.say("skipped\n> ").empty());
  CHECK(b.pass(0ms) == "show servers state\n");
  b.say("1\n# be_id\n3 web\n\n");
  CHECK(b.effects.table.empty());
  b.say("> ");
  CHECK(b.effects.table == "1\n# be_id\n3 web\n");
  CHECK(b.pass(0ms) == "show info\n");
}

}  // namespace retired_process_test
