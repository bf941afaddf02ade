#include "trust/sessions.h"

#include <doctest/doctest.h>

#include <set>

#include "base/rng.h"

namespace shoal::trust::sessions_test {
namespace {

Session session_of(bool is_caller, SessionId id = 7, std::uint64_t nonce = 8, std::uint8_t secret = 9) {
  return {id, {secret}, nonce, is_caller, {}};
}

/// Returns all texts that differ from `text` by one bit, or are a shorter part of it, or have one more byte.
std::vector<std::string> near_misses(const std::string& text) {
  std::vector<std::string> out = {text + '\0'};
  for (std::size_t at = 0; at < text.size(); ++at) {
    out.push_back(text.substr(0, at));
    for (int bit = 0; bit < 8; ++bit) out.emplace_back(text)[at] = static_cast<char>(text[at] ^ 1 << bit);
  }
  return out;
}

}  // namespace

TEST_CASE("the replay window accepts each counter once, in any order") {
  ReplayWindow window;
  CHECK_FALSE(window.accept(0));
  for (const std::uint64_t counter : {2U, 1U, 70U, 7U}) CHECK(window.accept(counter));
  for (const std::uint64_t counter : {2U, 1U, 70U, 7U, 6U}) CHECK_FALSE(window.accept(counter));
}

TEST_CASE("the replay window agrees with a list of all counters, as far as it reaches back") {
  Rng rng(1);
  ReplayWindow window;
  std::set<std::uint64_t> seen = {0};
  for (int i = 0; i < 5000; ++i) {
    const std::uint64_t highest = *seen.rbegin();
    const std::uint64_t step = rng.below(std::uint64_t{rng.one_in(2) ? 5U : 70U});
    const std::uint64_t counter = rng.one_in(5) ? highest + step : highest - std::min(highest, step);
    const bool is_new = counter + 64 > highest && seen.insert(counter).second;
    CHECK(window.accept(counter) == is_new);
  }
}

TEST_CASE("each side of a session opens the other's request once, and the response to it") {
  for (const bool caller_asks : {true, false}) {
    Session asker = session_of(caller_asks);
    Session receiver = session_of(!caller_asks);
    const std::string sealed = asker.seal_request("announce", as_bytes("question"));
    CHECK(Session::id_in(as_bytes(sealed)) == 7);
    const Session::Request request = receiver.open_request("announce", as_bytes(sealed)).value();
    CHECK(as_text(request.payload) == "question");
    CHECK_FALSE(receiver.open_request("announce", as_bytes(sealed)).has_value());
    const std::string response = receiver.seal_response(request.counter, as_bytes("answer"));
    CHECK(as_text(asker.open_response(asker.last_counter(), as_bytes(response)).value()) == "answer");
  }
}

TEST_CASE("a request is good only unchanged, under its name, in its direction and in its session") {
  Session caller = session_of(true);
  Session proxy = session_of(false);
  const std::string sealed = caller.seal_request("announce", as_bytes("question"));
  for (const std::string& other : near_misses(sealed))
    CHECK_FALSE(proxy.open_request("announce", as_bytes(other)).has_value());
  CHECK_FALSE(proxy.open_request("depart", as_bytes(sealed)).has_value());
  for (Session other : {caller, session_of(false, 1), session_of(false, 7, 1), session_of(false, 7, 8, 1)}) {
    CHECK_FALSE(other.open_request("announce", as_bytes(sealed)).has_value());
  }
  // The forgeries have not used up the counter.
  CHECK(proxy.open_request("announce", as_bytes(sealed)).has_value());
}

TEST_CASE("a response is good only unchanged, for its request, in its direction and in its session") {
  const Session caller = session_of(true);
  const std::string sealed = session_of(false).seal_response(1, as_bytes("answer"));
  for (const std::string& other : near_misses(sealed))
    CHECK_FALSE(caller.open_response(1, as_bytes(other)).has_value());
  CHECK_FALSE(caller.open_response(2, as_bytes(sealed)).has_value());
  CHECK_FALSE(caller.open_response(1, as_bytes(Session::kUnknown)).has_value());
  CHECK_FALSE(session_of(false).open_response(1, as_bytes(sealed)).has_value());
  CHECK_FALSE(session_of(true, 1).open_response(1, as_bytes(sealed)).has_value());
}

TEST_CASE("an unfinished handshake ends soon, a guest's session when it is idle, and a peer's never by itself") {
  const Instant start{};
  Sessions sessions;
  sessions.add(start, session_of(false, 1));
  sessions.add(start, session_of(false, 2))->is_guest = true;
  sessions.add(start, session_of(false, 3))->peer = 1;
  CHECK(sessions.add(start, session_of(false, 3)) == nullptr);
  sessions.end_idle(start + 5s);
  CHECK(sessions.find(1) != nullptr);
  sessions.end_idle(start + 1min);
  CHECK(sessions.find(1) == nullptr);
  sessions.find(2)->used_at = start + 1min;
  sessions.end_idle(start + 150s);
  CHECK(sessions.find(2) != nullptr);
  sessions.end_idle(start + 24h);
  CHECK(sessions.find(2) == nullptr);
  CHECK(sessions.find(3) != nullptr);
}

TEST_CASE("a flood of hellos pushes out older handshakes, but not a peer's session") {
  Sessions sessions;
  sessions.add({}, session_of(false, 1))->peer = 1;
  for (SessionId id = 2; id <= 10'000; ++id) sessions.add({}, session_of(false, id));
  CHECK(sessions.find(1) != nullptr);
  CHECK(sessions.find(2) == nullptr);
  CHECK(sessions.find(9'000) != nullptr);
}

TEST_CASE("one token's hellos do not push out another token's handshake") {
  Sessions sessions;
  sessions.add({}, {1, {}, 1, false, {{.id = 7}}});
  for (SessionId id = 2; id <= 10'000; ++id) sessions.add({}, {id, {}, 1, false, {{.id = 8 + id % 3}}});
  CHECK(sessions.find(1) != nullptr);
  CHECK(sessions.find(2) == nullptr);
}

}  // namespace shoal::trust::sessions_test
