// The simulator's HAProxy against recordings of the real ones: the same lines, the same answers.
#include "sim/haproxy_model.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "support/source_path.h"

namespace shoal::test::haproxy_model_test {
namespace {

std::string file(const char* path) {
  std::string out;
  std::FILE* f = std::fopen(path, "rb");
  if (f == nullptr) return out;
  char memory[4096];
  for (std::size_t n = 0; (n = std::fread(memory, 1, sizeof memory, f)) > 0;) out.append(memory, n);
  static_cast<void>(std::fclose(f));
  return out;
}

std::string_view take(std::string_view& rest, char separator) {
  const std::size_t end = std::min(rest.find(separator), rest.size());
  const std::string_view part = rest.substr(0, end);
  rest.remove_prefix(std::min(end + 1, rest.size()));
  return part;
}

/// Word for word; `*` is any but none.
bool matches(std::string_view recorded, std::string_view answer, char separator) {
  while (!recorded.empty() || !answer.empty()) {
    const std::string_view wanted = take(recorded, separator);
    const std::string_view got = take(answer, separator);
    if (wanted == "*" ? got.empty() : wanted != got) return false;
  }
  return true;
}

bool matches(std::string_view recorded, std::string_view answer) {
  if (recorded == answer) return true;
  const std::size_t colon = recorded.find(": *");
  if (colon != std::string_view::npos) return recorded.substr(0, colon + 1) == answer.substr(0, colon + 1);
  return matches(recorded, answer, recorded.find(',') == std::string_view::npos ? ' ' : ',');
}

/// The stage of test/interop/haproxy_answers.py.
class Stage {
 public:
  explicit Stage(HaproxyVersion version) : process(version, 4711, 1795235379) {
    process.add_pool("web", true);
    process.add_pool("api", true).algorithm = "leastconn";
    process.add_pool("ring", false);
    process.add_pool("ringed", true).algorithm = "source";
    ModelPool& kept = process.add_pool("kept", true);
    kept.cookie = "WHO";
    kept.is_cookie_dynamic = kept.has_cookie_key = true;
    process.add_pool("keyless", true).cookie = "WHO";
    process.add_pool("slots", false);
    process.add_static_server("api", "fixed", 1, 7);
    process.add_static_server("ring", "fixed", 1, 1);
    process.add_slots("slots", "shoal-", 2, true);
  }

  void direct(std::string_view words) {
    ModelServer* server = process.find("web", "shoal-a-1");
    if (words == "request") {
      ++server->sessions;
    } else if (words == "answer") {
      --server->sessions;
      if (process.keeps_connection(*server)) ++server->idle;
    } else {
      CHECK(words == "quiet web/shoal-a-1");
    }
  }

  HaproxyProcess process;
};

std::string path_of(HaproxyVersion version) {
  return source_path("test/vectors/haproxy/") + std::string(facts_of(version).release) + ".txt";
}

void compare(HaproxyVersion version) {
  const std::string recording = file(path_of(version).c_str());
  REQUIRE(recording.size() > 10'000);
  Stage stage(version);
  int lines = 0;
  std::string command, answer;
  std::string_view rest_of_answer;
  bool is_open = false;  // An answer is being compared.
  for (std::string_view rest = recording; !rest.empty();) {
    const std::string_view line = take(rest, '\n');
    if (line.empty() || line[0] != '<') {
      CAPTURE(command);
      if (is_open) CHECK(rest_of_answer.empty());
      is_open = false;
    }
    if (line.substr(0, 2) == "! ") stage.direct(line.substr(2));
    if (line.substr(0, 2) == "> ") {
      ++lines;
      command = line.substr(2);
      answer = stage.process.execute(Instant{} + lines * 1s, Hand::kShoal, command) + "\n";
      rest_of_answer = answer;
      is_open = true;
    }
    if (line.substr(0, 1) != "<") continue;
    const std::string recorded(line.substr(std::min<std::size_t>(2, line.size())));
    const std::string got(take(rest_of_answer, '\n'));
    CAPTURE(command);
    CAPTURE(recorded);
    CAPTURE(got);
    CHECK(matches(recorded, got));
  }
  CHECK(lines > 150);
}

TEST_CASE("the simulator's HAProxy 2.6 answers shoal's lines as the recorded one did") { compare(HaproxyVersion::k26); }
TEST_CASE("the simulator's HAProxy 3.0 answers shoal's lines as the recorded one did") { compare(HaproxyVersion::k30); }
TEST_CASE("the simulator's HAProxy 3.2 answers shoal's lines as the recorded one did") { compare(HaproxyVersion::k32); }
TEST_CASE("the simulator's HAProxy 3.4 answers shoal's lines as the recorded one did") { compare(HaproxyVersion::k34); }

TEST_CASE("the simulator has each version of HAProxy that is recorded") {
  std::size_t recordings = 0;
  for (const auto& entry : std::filesystem::directory_iterator(source_path("test/vectors/haproxy"))) {
    CAPTURE(entry.path().string());
    CHECK(std::any_of(kHaproxyVersions.begin(), kHaproxyVersions.end(),
                      [&](HaproxyVersion version) { return entry.path() == path_of(version); }));
    ++recordings;
  }
  CHECK(recordings == kHaproxyVersions.size());
}

TEST_CASE("entering maintenance empties the pool of idle connections, ending a request afterwards does not") {
  HaproxyProcess process(HaproxyVersion::k26, 1, 1);
  process.add_pool("web", true);
  const auto say = [&](std::string_view line) { return process.execute(Instant{} + 1s, Hand::kShoal, line); };
  static_cast<void>(say("add server web/a 127.0.0.1:1 weight 5"));
  static_cast<void>(say("enable server web/a"));
  ModelServer& server = *process.find("web", "a");
  CHECK(server.serves());
  server.idle = 2;
  static_cast<void>(say("set server web/a state maint"));
  CHECK(server.idle == 0);
  CHECK(server.maintenance_since == Instant{} + 1s);
  server.idle = 1;
  CHECK(say("del server web/a") == "Server still has connections attached to it, cannot remove it.");
}

}  // namespace
}  // namespace shoal::test::haproxy_model_test
