#include "sidecar/gossip/queries.h"

#include <doctest/doctest.h>

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace shoal::sidecar::queries_test {
namespace {

constexpr std::uint64_t kStart = 1'700'000'000'000;

Endpoint gossip(std::uint8_t host) { return {IpAddress::v4(10, 0, 0, host), 7947}; }

announce::Announcement web(std::uint64_t seq = 1, std::uint64_t start_id = kStart) {
  announce::Announcement what;
  what.port = 8080;
  what.pool = announce::PoolName("web");
  what.generation = {start_id, seq};
  return what;
}
announce::Announcement of_go_peer() { return web(0, 0); }
announce::Announcement with_state(announce::Announcement what, announce::TaskState state) {
  what.state = state;
  return what;
}
announce::Departure depart(std::uint64_t seq = 2, std::uint64_t start_id = kStart) {
  announce::Departure what;
  what.port = 8080;
  what.generation = {start_id, seq};
  return what;
}

announce::Standing in_rotation() {
  announce::Standing s;
  s.in_rotation = true;
  s.server = announce::ServerName("shoal-t-1");
  s.proxies_up = 1;
  s.proxies_total = 2;
  return s;
}
announce::Standing out(std::uint32_t in_flight) {
  announce::Standing s;
  s.out = true;
  s.in_flight = in_flight;
  s.drained = in_flight == 0;
  return s;
}
announce::Standing because(announce::Reason reason, std::string_view text) {
  announce::Standing s;
  s.reason = reason;
  s.reason_text = announce::ReasonText(text);
  return s;
}

struct Asked {
  Instant at{};
  std::uint64_t token = 0;
  std::string node;
  Endpoint to;
  std::uint64_t nonce = 0;
  announce::Route route = announce::Route::kDirectUdp;
};

/// Queries and solicits on a registry, and in the core's place a HAProxy that shows what the test says.
struct Trace final : private Standings {
  explicit Trace(const TalkOptions& options = {}, const RegistryOptions& table = {})
      : registry(table),
        solicits(options, registry, Rng(11), Instant{}),
        queries(options, registry, solicits, *this, Instant{}),
        out(options) {}

  Instant now{};
  Registry registry;
  Solicits solicits;
  Queries queries;
  TaskOutbox out;
  std::string words;  // News in the registry, departs, push/pulls and answers, in order.
  std::vector<Asked> asked;
  std::uint64_t next_ref = 1;

  void say(const std::string& word) { words += (words.empty() ? "" : ", ") + word; }

  void drain() {
    for (std::uint32_t i = 0; registry.take_changed(i);) look_at(registry[i]);
    for (const TaskEffect& effect : out.effects()) {
      if (const auto* s = std::get_if<Solicit>(&effect)) {
        const auto solicitation = announce::decode_solicitation(s->payload);
        REQUIRE(solicitation.has_value());
        asked.push_back({now, s->token, std::string(s->node.view()), s->to, solicitation->nonce, s->route});
      }
      if (const auto* d = std::get_if<TaskDeparts>(&effect)) say("depart " + std::string(d->node.view()));
      if (const auto* p = std::get_if<PushPull>(&effect)) say("push/pull " + std::string(to_text(p->with).view()));
      if (const auto* a = std::get_if<Answer>(&effect)) say(answer_word(*a));
    }
    out.clear();
  }
  /// What the core would act upon: a word that counts, and did not before.
  void look_at(const TaskRecord& fact) {
    const std::string node = name_of(fact);
    const announce::Generation& said = fact.announcement->generation;
    std::string word;
    if (fact.announcement.exists() && !fact.announcement.is_outdated() && !fact.departs()) {
      word = std::to_string(fact.announcement->port) + "/" + std::to_string(said.seq);
      word += " " + std::to_string(said.start_id) + std::string(fact.announcement->pool.view());
      word += std::to_string(static_cast<int>(fact.announcement->state));
    }
    if (std::exchange(heard[node], word) == word) return;
    shown.erase(node);  // HAProxy has not done it yet.
    if (word.empty()) return;
    say("news " + node + " " + word.substr(0, word.find(' ')));
    last_address = fact.membership.address();
    last_taken = *fact.announcement;
  }
  /// "t", and "t/api" for a further backend.
  static std::string name_of(const TaskRecord& fact) {
    return std::string(fact.node.view()) + (fact.is_further() ? "/" + std::string(fact.announcement->pool.view()) : "");
  }
  std::map<std::string, std::string> heard;
  std::map<std::string, announce::Standing> shown;
  announce::Standing standing(const TaskRecord& fact) const override {
    const auto found = shown.find(name_of(fact));
    return found == shown.end() ? announce::Standing{} : found->second;
  }

  /// "1: accepted", read as what was asked.
  std::string answer_word(const Answer& a) {
    if (is_depart.count(a.query_ref) > 0) {
      const auto answer = announce::decode_depart_answer(a.payload);
      REQUIRE(answer.has_value());
      return std::to_string(a.query_ref) + ": " + word_of(*answer) + (answer->drained ? ", drained" : "");
    }
    const auto answer = announce::decode_announce_answer(a.payload);
    REQUIRE(answer.has_value());
    return std::to_string(a.query_ref) + ": " + word_of(*answer);
  }
  template <typename AnyAnswer>
  std::string word_of(const AnyAnswer& answer) {
    last_reason = std::string(answer.reason_text.view());
    last_server = std::string(answer.server.view());
    if (answer.accepted) return "accepted";
    if (answer.pending) return "pending";
    return answer.reason == announce::Reason::kFix ? "fix" : answer.reason == announce::Reason::kRetry ? "retry" : "no";
  }
  std::set<std::uint64_t> is_depart;
  std::string last_reason;
  std::string last_server;
  IpAddress last_address;
  announce::Announcement last_taken;

  std::string take() {
    std::string taken;
    taken.swap(words);
    return taken;
  }
  std::vector<Asked> take_asked() {
    std::vector<Asked> taken;
    taken.swap(asked);
    return taken;
  }
  Asked take_one() {
    const auto taken = take_asked();
    REQUIRE(taken.size() == 1);
    return taken[0];
  }

  void member(const std::string& name, std::uint8_t host = 1, MemberStatus status = MemberStatus::kAlive,
              bool is_shoal = true, bool is_task = false) {
    queries.on_member(now, {name, gossip(host), status, is_shoal, is_task}, out);
    drain();
    // The core does so as soon as nothing of it is left in HAProxy.
    if (status == MemberStatus::kReaped && registry.find(name) != Registry::kNone) {
      registry.forget(now, registry.find(name));
    }
  }
  template <typename Message>
  std::uint64_t query(std::string_view kind, const std::string& node, const Endpoint& source, const Message& message) {
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    if (kind == announce::kDepartQuery) is_depart.insert(next_ref);
    queries.on_query(now, {next_ref, kind, node, source, encode(message, memory)}, out);
    drain();
    return next_ref++;
  }
  std::uint64_t announce(const std::string& node, const announce::Announcement& what, std::uint8_t host = 1) {
    return query(announce::kAnnounceQuery, node, gossip(host), what);
  }
  std::uint64_t departs(const std::string& node, const announce::Departure& what, std::uint8_t host = 1) {
    return query(announce::kDepartQuery, node, gossip(host), what);
  }
  void standing(const std::string& node, const announce::Standing& s) {
    shown[node] = s;
    for (std::uint32_t i = 0; i < registry.size(); ++i) {
      if (registry[i].used && name_of(registry[i]) == node) queries.on_standing(i, s, out);
    }
    drain();
  }
  void solicited(const Asked& to, announce::Announcement what, const std::string& from = "") {
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    solicits.on_answer(now, to.token, from.empty() ? to.node : from, encode(what, memory), out);
    drain();
  }
  void confirm(const Asked& to, announce::Announcement what) {
    what.nonce = to.nonce;
    solicited(to, what);
  }
  [[nodiscard]] Instant next_deadline() const { return earlier(queries.next_deadline(), solicits.next_deadline()); }
  void after(Duration d) {
    const Instant until = now + d;
    while (next_deadline() <= until) {
      now = std::max(now, next_deadline());
      if (queries.next_deadline() <= now) queries.on_deadline(now, out);
      if (solicits.next_deadline() <= now) solicits.on_deadline(now, out);
      drain();
      REQUIRE(next_deadline() > now);
    }
    now = until;
  }
  [[nodiscard]] bool knows_well(std::string_view node) const {
    const std::uint32_t index = registry.find(node);
    return index != Registry::kNone && Solicits::is_known_well(registry[index]);
  }
};

/// Member "t" at 10.0.0.1, announced, confirmed and in rotation.
void serve(Trace& t) {
  t.member("t");
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  t.standing("t", in_rotation());
  REQUIRE(t.take() == "news t 8080/1, 1: accepted");
}

}  // namespace

TEST_CASE("an announcement is taken when its claim is confirmed, and accepted when HAProxy has it in rotation") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  CHECK(t.take() == "");
  const Asked asked = t.take_one();
  CHECK(asked.node == "t");
  CHECK(asked.to == gossip(1));
  CHECK(asked.nonce != 0);
  CHECK(asked.route == announce::Route::kDirectUdp);
  t.confirm(asked, web());
  CHECK(t.take() == "news t 8080/1");
  CHECK(t.last_address == IpAddress::v4(10, 0, 0, 1));
  t.standing("t", announce::Standing{});
  CHECK(t.take() == "");
  t.standing("t", in_rotation());
  CHECK(t.take() == "1: accepted");
  CHECK(t.last_server == "shoal-t-1");
  CHECK(t.queries.waiting() == 0);
  CHECK(t.knows_well("t"));
}

TEST_CASE("a task whose tags change in the eyes of the rules is asked at once, and so asks what has become of it") {
  Trace t;
  Member member{"t", gossip(1), MemberStatus::kAlive, true, true, TagMarks(1)};
  const auto told = [&] {
    t.queries.on_member(t.now, member, t.out);
    t.drain();
    return t.take_asked();
  };
  t.confirm(told().at(0), web());
  REQUIRE(t.take() == "news t 8080/1");
  CHECK(t.registry[t.registry.find("t")].tags == TagMarks(1));
  CHECK(told().empty());
  member.tags = TagMarks(2);
  const std::vector<Asked> asked = told();
  REQUIRE(asked.size() == 1);
  CHECK(t.registry[t.registry.find("t")].tags == TagMarks(2));
  CHECK(t.take() == "");  // Its word stands meanwhile.
  t.confirm(asked[0], web());
  CHECK(t.knows_well("t"));
}

TEST_CASE("a claim with a wrong nonce, or answered by somebody else, is not confirmed") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  const Asked asked = t.take_one();
  t.solicited(asked, web());  // nonce 0
  announce::Announcement wrong = web();
  wrong.nonce = asked.nonce + 2;
  t.solicited(asked, wrong);
  wrong.nonce = asked.nonce;
  t.solicited(asked, wrong, "other");
  CHECK(t.take() == "");
  t.confirm(asked, web());
  CHECK(t.take() == "news t 8080/1");
  t.confirm(asked, web());
  CHECK(t.take() == "");
}

TEST_CASE(
    "a member that failed and returns with the statement it had is taken again, marked by the nonce as said anew") {
  Trace t;
  serve(t);
  t.member("t", 1, MemberStatus::kFailed);
  t.member("t");
  t.announce("t", web());
  CHECK(t.take() == "");
  const Asked asked = t.take_one();
  t.confirm(asked, web());
  CHECK(t.take() == "news t 8080/1");
  // A sidecar core takes a generation that it knows from before the failure only with a nonce.
  CHECK(t.last_taken.nonce == asked.nonce);
}

TEST_CASE("a Go peer's claim is confirmed by any answer to a solicit") {
  Trace t;
  t.member("go", 1, MemberStatus::kAlive, false);
  t.announce("go", of_go_peer());
  t.solicited(t.take_one(), of_go_peer());
  CHECK(t.take() == "news go 8080/0");
}

TEST_CASE("a peer that never answers solicits is believed after five quiet seconds, but not a shoal one") {
  Trace t;
  t.member("agent", 1, MemberStatus::kAlive, false);
  t.member("t", 2);
  t.announce("agent", of_go_peer());
  t.announce("t", web(), 2);
  t.after(3900ms);
  CHECK(t.take().find("news") == std::string::npos);
  t.after(10s);
  CHECK(t.take().find("news agent 8080/0") != std::string::npos);
  t.after(120s);
  CHECK(t.take().find("news t") == std::string::npos);
}

TEST_CASE("suspicion breaks the quiet time of a silent peer") {
  Trace t;
  t.member("agent", 1, MemberStatus::kAlive, false);
  t.announce("agent", of_go_peer());
  t.after(3s);
  t.member("agent", 1, MemberStatus::kSuspect, false);
  t.after(60s);
  CHECK(t.take().find("news") == std::string::npos);
}

TEST_CASE(
    "an unanswered solicit is repeated by datagram, then by TCP, with one nonce; any of the tries may be answered") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  t.after(10s);
  const auto asked = t.take_asked();
  REQUIRE(asked.size() == 4);
  CHECK(asked[2].route == announce::Route::kDirectUdp);
  CHECK(asked[3].route == announce::Route::kDirectTcp);
  for (const Asked& a : asked) CHECK(a.nonce == asked[0].nonce);
  CHECK(t.take() == "1: pending");
  CHECK(t.last_reason.find("gossip port") != std::string::npos);
  t.announce("t", web());  // Its retry starts the question anew.
  const Asked again = t.take_one();
  t.after(600ms);
  t.confirm(again, web());
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 2: accepted");
}

TEST_CASE("what HAProxy has not done after four seconds is pending") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  t.standing("t", announce::Standing{});
  t.take();
  t.after(3999ms);
  CHECK(t.take() == "");
  t.after(1ms);
  CHECK(t.take() == "1: pending");
  t.standing("t", in_rotation());
  CHECK(t.take() == "");  // Asked and answered.
}

TEST_CASE("a refusal carries the sidecar's reason") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  t.take();
  t.standing("t", because(announce::Reason::kFix, "no such backend: web"));
  CHECK(t.take() == "1: fix");
  CHECK(t.last_reason == "no such backend: web");
  // The sidecar keeps the announcement; asked again, the cause is gone.
  t.standing("t", in_rotation());
  t.announce("t", web());
  CHECK(t.take() == "2: accepted");
}

TEST_CASE("a retry while one is pending is no news, and both are answered") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  t.after(100ms);
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 1: accepted, 2: accepted");
}

TEST_CASE("a standing from before the news answers nothing") {
  Trace t;
  serve(t);
  announce::Announcement moved = web(2);
  moved.pool = announce::PoolName("other");
  t.announce("t", moved);
  CHECK(t.take() == "news t 8080/2");  // In rotation, but in the old pool.
  CHECK(t.asked.empty());              // The same start: its claim is confirmed.
  t.standing("t", in_rotation());
  CHECK(t.take() == "2: accepted");
}

TEST_CASE("stale words are answered with what stands and go no further") {
  Trace t;
  serve(t);
  t.announce("t", web(5));
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/5, 2: accepted");
  t.announce("t", web(4));
  t.announce("t", web(9, kStart - 1));
  // What stands is another start's than the fourth asks for: no word of it is true for that one.
  CHECK(t.take() == "3: accepted, 4: retry");
  t.departs("t", depart(4));
  t.departs("t", depart(9, kStart - 1));
  CHECK(t.take() == "5: pending, 6: pending");
}

TEST_CASE("a depart is taken once, and answered with what is in flight until it is drained") {
  Trace t;
  serve(t);
  t.departs("t", depart());
  CHECK(t.take() == "depart t");
  t.standing("t", in_rotation());
  CHECK(t.take() == "");
  t.standing("t", out(2));
  CHECK(t.take() == "2: accepted");
  t.departs("t", depart());
  CHECK(t.take() == "3: accepted");
  t.standing("t", out(0));
  t.departs("t", depart());
  CHECK(t.take() == "4: accepted, drained");
}

TEST_CASE("a depart that HAProxy has not carried out after four seconds is pending") {
  Trace t;
  serve(t);
  t.departs("t", depart());
  t.standing("t", in_rotation());
  t.take();
  t.after(4s);
  CHECK(t.take() == "2: pending");
}

TEST_CASE("after its depart a start cannot be announced again, not even with a higher seq; another start can") {
  Trace t;
  serve(t);
  t.departs("t", depart());
  t.standing("t", out(0));
  t.take();
  t.announce("t", web(1));
  t.announce("t", web(9));
  CHECK(t.take() == "3: fix, 4: fix");
  t.announce("t", web(1, kStart + 1));
  CHECK(t.take() == "");
  t.confirm(t.take_one(), web(1, kStart + 1));
  CHECK(t.take() == "news t 8080/1");
}

TEST_CASE("after a depart for a while the same start returns with a higher seq, and with that alone") {
  Trace t;
  serve(t);
  announce::Departure for_a_while = depart(2);
  for_a_while.returns = true;
  t.departs("t", for_a_while);
  CHECK(t.take() == "depart t");
  t.standing("t", out(0));
  t.take();
  t.departs("t", for_a_while);  // Asked again: answered, no news.
  CHECK(t.take().find("depart t") == std::string::npos);
  t.announce("t", web(1));
  t.announce("t", web(2));
  CHECK(t.take().find("news") == std::string::npos);
  t.announce("t", web(3));
  CHECK(t.take() == "news t 8080/3");
  t.departs("t", for_a_while);  // A late copy.
  CHECK(t.take().find("depart t") == std::string::npos);
  for_a_while.generation.seq = 4;
  t.departs("t", for_a_while);
  CHECK(t.take() == "depart t");
  t.departs("t", depart(5));  // For good.
  CHECK(t.take().find("depart t") != std::string::npos);
  t.announce("t", web(6));
  CHECK(t.take().find("news") == std::string::npos);
}

TEST_CASE("a depart overtakes an announcement that waits") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  t.take();
  t.departs("t", depart());
  CHECK(t.take() == "depart t");
  t.standing("t", out(0));
  CHECK(t.take().find("accepted, drained") != std::string::npos);
  CHECK(t.queries.waiting() == 0);
}

TEST_CASE("unready and departing are accepted when the server is out") {
  Trace t;
  serve(t);
  t.announce("t", with_state(web(2), announce::TaskState::kUnready));
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/2");
  t.standing("t", out(1));
  CHECK(t.take() == "2: accepted");
}

TEST_CASE("an unknown state word is handed on, not served and not accepted") {
  Trace t;
  serve(t);
  t.announce("t", with_state(web(2), announce::TaskState::kUnknown));
  CHECK(t.take() == "news t 8080/2, 2: retry");
  CHECK(t.last_taken.state == announce::TaskState::kUnknown);
}

TEST_CASE("an announcement must come from the member's own address; v4 and v4-mapped are the same") {
  Trace t;
  t.member("t");
  t.announce("t", web(), 2);
  CHECK(t.take() == "1: retry");
  CHECK(t.last_reason.find("10.0.0.2:7947") != std::string::npos);
  CHECK(t.last_reason.find("10.0.0.1:7947") != std::string::npos);
  t.query(announce::kAnnounceQuery, "t", {IpAddress::v4(10, 0, 0, 1), 7948}, web());
  t.departs("t", depart(), 2);
  CHECK(t.take() == "2: retry, 3: retry");
  t.query(announce::kAnnounceQuery, "t", {*IpAddress::parse("::ffff:10.0.0.1"), 7947}, web());
  CHECK(t.take() == "");
  CHECK(t.take_asked().size() == 1);
}

TEST_CASE("only a member that is here may announce; depart may come in any status") {
  Trace t;
  serve(t);
  t.member("t", 1, MemberStatus::kFailed);
  t.announce("t", web(2));
  CHECK(t.take() == "push/pull 10.0.0.1:7947, 2: retry");
  CHECK(t.last_reason.find("as alive") != std::string::npos);
  t.departs("t", depart(3));
  t.standing("t", out(0));
  CHECK(t.take() == "depart t, 3: accepted, drained");
  Trace suspect;
  suspect.member("t", 1, MemberStatus::kSuspect);
  suspect.announce("t", web());
  CHECK(suspect.take_asked().size() == 1);
}

TEST_CASE("what cannot be served is refused in words") {
  Trace t;
  t.member("t");
  announce::Announcement no_port = web();
  no_port.port = 0;
  t.announce("t", no_port);
  CHECK(t.take() == "1: fix");
  CHECK(t.last_reason.find("port") != std::string::npos);
  constexpr std::array<std::uint8_t, 2> kDamaged = {0x12, 0x7f};
  t.queries.on_query(t.now, {77, announce::kAnnounceQuery, "t", gossip(1), kDamaged}, t.out);
  t.drain();
  t.queries.on_query(t.now, {78, announce::kDepartQuery, "t", gossip(1), kDamaged}, t.out);
  t.drain();
  CHECK(t.take() == "77: fix, 78: fix");
  CHECK(t.last_reason.starts_with("malformed"));
  t.queries.on_query(t.now, {79, "solicit", "t", gossip(1), {}}, t.out);
  t.drain();
  CHECK(t.take() == "");
  CHECK(t.queries.waiting() == 0);
  CHECK(t.asked.empty());
}

TEST_CASE("an address that no proxy may be sent to is refused as a claim") {
  for (const char* const address : {"127.0.0.1", "::1", "::ffff:127.0.0.1", "169.254.1.1", "fe80::1", "224.0.0.1",
                                    "255.255.255.255", "0.0.0.0", "::"}) {
    CAPTURE(address);
    Trace t;
    const Endpoint there{*IpAddress::parse(address), 7946};
    t.queries.on_member(t.now, {"t", there, MemberStatus::kAlive, true, true}, t.out);
    t.drain();
    CHECK(t.asked.empty());  // Nor is anything sent there.
    t.query(announce::kAnnounceQuery, "t", there, web());
    CHECK(t.take() == "1: fix");
    CHECK(t.last_reason.find("not a valid server address") != std::string::npos);
    CHECK(t.asked.empty());
  }
  Trace loopback({.allow_loopback = true});
  const Endpoint there{IpAddress::v4(127, 0, 0, 1), 7946};
  loopback.queries.on_member(loopback.now, {"t", there, MemberStatus::kAlive, true, false}, loopback.out);
  loopback.query(announce::kAnnounceQuery, "t", there, web());
  CHECK(loopback.take_asked().size() == 1);
}

TEST_CASE("a query from an unknown node is held while its address is asked, then judged") {
  Trace t;
  t.announce("t", web());
  CHECK(t.take() == "push/pull 10.0.0.1:7947");
  t.after(500ms);
  t.announce("t", web());  // Its retry: the address is being asked already.
  CHECK(t.take() == "");
  t.member("t");
  t.confirm(t.take_one(), web());
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 1: accepted, 2: accepted");
}

TEST_CASE("an unknown node at an address that may not be a member's is refused at once, and told why") {
  Trace t;
  t.queries.on_query(t.now, {77, announce::kAnnounceQuery, "t", gossip(1), {}, false}, t.out);
  t.drain();
  CHECK(t.take() == "77: fix");
  CHECK(t.last_reason.find("gossip.allow") != std::string::npos);
  CHECK(t.last_reason.find("10.0.0.1") != std::string::npos);
  CHECK(t.queries.waiting() == 0);
}

TEST_CASE("a held query of a node that stays unknown is refused after three seconds") {
  Trace t;
  t.announce("t", web());
  t.departs("u", depart(), 2);
  CHECK(t.take() == "push/pull 10.0.0.1:7947, push/pull 10.0.0.2:7947");
  t.after(2999ms);
  CHECK(t.take() == "");
  t.after(1ms);
  CHECK(t.take() == "2: retry, 1: retry");
  CHECK(t.last_reason.find("does not know this node") != std::string::npos);
  CHECK(t.queries.waiting() == 0);
}

TEST_CASE("push/pulls for unknown names are limited: one an address, four in all, ten a minute") {
  Trace t;
  for (std::uint8_t host = 1; host <= 8; ++host) t.announce("n" + std::to_string(host), web(), host);
  CHECK(t.take() ==
        "push/pull 10.0.0.1:7947, push/pull 10.0.0.2:7947, push/pull 10.0.0.3:7947, push/pull 10.0.0.4:7947");
  int push_pulls = 4;
  for (int i = 0; i < 60; ++i) {  // A minute of it.
    t.after(1s);
    t.take();
    t.announce("m" + std::to_string(i), web(), static_cast<std::uint8_t>(20 + i));
    if (t.take().find("push/pull") != std::string::npos) ++push_pulls;
  }
  CHECK(push_pulls >= 15);
  CHECK(push_pulls <= 20);  // The bucket of ten and what a minute adds.
}

TEST_CASE("where no more can be held the query is refused at once") {
  Trace t({.held_max = 1});
  t.announce("a", web(), 1);
  t.announce("b", web(), 2);
  CHECK(t.take() == "push/pull 10.0.0.1:7947, 2: retry");
}

TEST_CASE("where no more can wait the query is taken and answered pending at once") {
  Trace t({.queries_max = 1});
  serve(t);
  t.announce("t", web(2));
  t.announce("t", web(3));
  CHECK(t.take() == "news t 8080/2, news t 8080/3, 3: pending");
}

TEST_CASE("a task member that appears is solicited at once, and its answer is an announcement") {
  Trace t;
  t.member("t", 1, MemberStatus::kAlive, true, true);
  const Asked asked = t.take_one();
  t.confirm(asked, web());
  CHECK(t.take() == "news t 8080/1");
  CHECK(t.knows_well("t"));
  t.after(120s);
  CHECK(t.asked.empty());  // Known well: not asked again.
}

TEST_CASE("a task that has nothing to announce yet is asked again each round") {
  Trace t;
  t.member("t", 1, MemberStatus::kAlive, true, true);
  announce::Announcement nothing;
  nothing.state = announce::TaskState::kUnready;
  t.confirm(t.take_one(), nothing);
  CHECK(t.take() == "");
  CHECK_FALSE(t.knows_well("t"));
  t.after(38s);
  CHECK(t.take_asked().size() >= 1);
}

TEST_CASE("a start that has answered before it had anything to announce need not confirm its announcement") {
  Trace t;
  t.member("t", 1, MemberStatus::kAlive, true, true);
  announce::Announcement nothing;
  nothing.generation = web().generation;
  t.confirm(t.take_one(), nothing);
  CHECK(t.take() == "");

  SUBCASE("from the same place") {
    t.announce("t", web());
    CHECK(t.take() == "news t 8080/1");
    CHECK(t.take_asked().empty());
    CHECK(t.knows_well("t"));
    return;
  }
  SUBCASE("another start") { t.announce("t", web(1, kStart + 1)); }
  SUBCASE("after it has moved") {
    t.member("t", 2, MemberStatus::kAlive, true, true);
    t.announce("t", web(), 2);
  }
  SUBCASE("after it has failed") {
    t.member("t", 1, MemberStatus::kFailed, true, true);
    t.member("t", 1, MemberStatus::kAlive, true, true);
    t.announce("t", web());
  }
  CHECK(t.take() == "");  // A claim.
  CHECK(t.take_one().node == "t");
}

TEST_CASE("a port of 0 in a solicit's answer still confirms the announcement that came meanwhile") {
  Trace t;
  t.member("t", 1, MemberStatus::kAlive, true, true);
  const Asked asked = t.take_one();
  t.announce("t", web());
  announce::Announcement nothing;
  t.confirm(asked, nothing);
  CHECK(t.take() == "news t 8080/1");
}

TEST_CASE("a member that comes back is unknown until it has announced again, with a new confirmation") {
  Trace t;
  t.member("t", 1, MemberStatus::kAlive, true, true);
  t.confirm(t.take_one(), web());
  t.standing("t", in_rotation());
  t.take();
  t.member("t", 1, MemberStatus::kFailed, true, true);
  CHECK_FALSE(t.knows_well("t"));
  t.after(45s);
  CHECK(t.asked.empty());
  t.member("t", 1, MemberStatus::kAlive, true, true);
  const Asked asked = t.take_one();
  t.announce("t", web());  // The same statement, and yet news.
  CHECK(t.take() == "");
  t.confirm(asked, web());
  CHECK(t.take() == "news t 8080/1");
}

TEST_CASE("once the known start has ended another start is the newer one, even with a smaller number") {
  Trace t;
  serve(t);
  t.member("t", 1, MemberStatus::kLeft);
  t.member("t", 1, MemberStatus::kAlive);
  t.announce("t", web(1, kStart - 1000));
  t.confirm(t.take_one(), web(1, kStart - 1000));
  CHECK(t.take() == "news t 8080/1");
}

TEST_CASE("a statement whose repetition comes before HAProxy has shown anything is not lost: both wait for the same") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  CHECK(t.take() == "news t 8080/1");
  t.announce("t", web());  // No standing has come since.
  CHECK(t.take() == "");
  CHECK(t.registry[t.registry.find("t")].announcement->generation.seq == 1);
  t.standing("t", announce::Standing{});
  t.announce("t", web());
  CHECK(t.take() == "");
  t.standing("t", in_rotation());
  CHECK(t.take() == "1: accepted, 2: accepted, 3: accepted");
}

TEST_CASE("a start with a smaller number that answers with our nonce is the one that lives: a clock went back") {
  Trace t;
  t.member("t", 1, MemberStatus::kAlive, true, true);
  t.announce("t", web());
  t.confirm(t.take_one(), web());
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 1: accepted");
  const announce::Announcement older = web(1, kStart - 1000);
  t.announce("t", older);
  CHECK(t.take() == "2: retry");
  t.confirm(t.take_one(), older);
  CHECK(t.take() == "news t 8080/1");
  CHECK(t.last_taken.generation.start_id == kStart - 1000);
}

TEST_CASE("a claim that is never confirmed does not make the true one's words stale") {
  Trace t;
  serve(t);
  t.announce("t", web(1, kStart + 1000));  // A forged datagram: the member itself will not answer with this start.
  CHECK(t.take() == "");
  t.departs("t", depart(2));
  CHECK(t.take() == "depart t");
}

TEST_CASE("the depart of the start before does not answer the next one's announcement, whose claim is being asked") {
  Trace t;
  serve(t);
  const announce::Announcement next = web(1, kStart + 1000);
  t.announce("t", next);
  t.departs("t", depart(2));  // Late: of the worker that the new one replaces.
  t.standing("t", out(0));
  CHECK(t.take() == "depart t, 3: accepted, drained");
  t.confirm(t.take_one(), next);
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 2: accepted");
}

TEST_CASE("a start is not told of another one's server that it is in rotation") {
  Trace t;
  t.member("t");
  t.announce("t", web());
  const Asked asked = t.take_one();
  const announce::Announcement next = web(1, kStart + 1000);
  t.announce("t", next);    // Another process by now.
  t.confirm(asked, web());  // What the one before it said arrives late.
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 1: accepted, 2: retry");
  t.announce("t", next);
  t.confirm(t.take_one(), next);
  t.standing("t", in_rotation());
  CHECK(t.take() == "news t 8080/1, 3: accepted");
}

TEST_CASE("a member that moved has to confirm its claim again") {
  Trace t;
  serve(t);
  t.member("t", 2);
  t.announce("t", web(2), 2);
  CHECK(t.take() == "");
  t.confirm(t.take_one(), web(2));
  CHECK(t.take() == "news t 8080/2");
  CHECK(t.last_address == IpAddress::v4(10, 0, 0, 2));
}

TEST_CASE("of a Go peer the last word wins, and its repetition is no news") {
  Trace t;
  t.member("go", 1, MemberStatus::kAlive, false, true);
  t.solicited(t.take_one(), of_go_peer());
  CHECK(t.take() == "news go 8080/0");
  t.standing("go", announce::Standing{});
  t.announce("go", of_go_peer());
  CHECK(t.take() == "");
  announce::Announcement other = of_go_peer();
  other.port = 9090;
  t.announce("go", other);
  CHECK(t.take() == "news go 9090/0");
  t.announce("go", of_go_peer());
  CHECK(t.take() == "news go 8080/0");
}

TEST_CASE("a Go peer that has departed comes back by an announce, and not by the answer to an older question") {
  Trace t;
  t.member("go", 1, MemberStatus::kAlive, false);
  t.announce("go", of_go_peer());
  const Asked before = t.take_one();
  t.departs("go", depart(0, 0));
  CHECK(t.take() == "depart go");
  t.solicited(before, of_go_peer());
  CHECK(t.take() == "");
  t.announce("go", of_go_peer());
  t.solicited(t.take_one(), of_go_peer());
  CHECK(t.take() == "news go 8080/0");
  t.standing("go", in_rotation());
  CHECK(t.take() == "1: accepted, 3: accepted");
  t.departs("go", depart(0, 0));
  t.standing("go", out(0));
  t.announce("go", of_go_peer());
  CHECK(t.take() == "depart go, 2: accepted, drained, 4: accepted, drained, news go 8080/0");
}

TEST_CASE("a forgotten member's waiting queries are refused, and its departed start stays departed") {
  Trace t;
  serve(t);
  t.announce("t", web(2));
  t.departs("t", depart(3));
  CHECK(t.take() == "news t 8080/2, depart t");
  t.member("t", 1, MemberStatus::kReaped);
  CHECK(t.take() == "2: retry, 3: retry");
  CHECK(t.registry.find("t") == Registry::kNone);
  t.member("t");
  t.announce("t", web(2));
  CHECK(t.take() == "4: fix");
  t.announce("t", web(1, kStart + 5));
  CHECK(t.take() == "");
  // A day later it is forgotten.
  t.member("t", 1, MemberStatus::kReaped);
  t.after(24h);
  t.take();
  t.take_asked();
  t.member("t");
  t.announce("t", web(2));
  CHECK(t.take() == "");
}

TEST_CASE("a forgotten member's slot can be another's while a solicit was wanted") {
  Trace t({.solicits_max = 2}, {.members_max = 2});  // One solicit under way that is no claim.
  t.member("a", 1, MemberStatus::kAlive, true, true);
  t.member("b", 2, MemberStatus::kAlive, true, true);
  CHECK(t.take_one().node == "a");
  t.member("b", 2, MemberStatus::kReaped);
  t.member("c", 3, MemberStatus::kAlive, true, false);
  t.after(60s);
  for (const Asked& a : t.take_asked()) CHECK(a.node == "a");
  t.member("d", 4);
  CHECK(t.registry.refused_full() == 1);
}

TEST_CASE("a round of solicits never has more under way than it may, and claims go first") {
  Trace t({.solicits_max = 8});
  for (int i = 0; i < 40; ++i) {
    t.member("t" + std::to_string(i), static_cast<std::uint8_t>(i + 1), MemberStatus::kAlive, true, true);
  }
  auto asked = t.take_asked();
  CHECK(asked.size() == 4);
  t.announce("t39", web(), 40);
  // Wanted already, among the others: only its place changes.
  t.member("claim", 50);
  t.announce("claim", web(), 50);
  const auto claims = t.take_asked();
  REQUIRE(claims.size() == 2);
  CHECK(claims[0].node == "t39");
  CHECK(claims[1].node == "claim");
  // Each answer makes room for the next.
  std::size_t answered = 0;
  while (!asked.empty() && answered < 100) {
    for (const Asked& a : asked) {
      t.confirm(a, web());
      ++answered;
    }
    asked = t.take_asked();
  }
  CHECK(answered == 39);
}

TEST_CASE("everybody is asked once at the start, and those not known well about every 30 s") {
  Trace t;
  for (int i = 0; i < 3; ++i) {
    t.member("t" + std::to_string(i), static_cast<std::uint8_t>(i + 1), MemberStatus::kAlive, true, true);
  }
  t.member("sidecar", 9, MemberStatus::kAlive, true, false);
  const auto first = t.take_asked();
  REQUIRE(first.size() == 3);
  t.confirm(first[0], web());
  t.after(10s);
  t.take_asked();
  t.after(30s);
  const auto second = t.take_asked();
  CHECK(second.size() >= 2);
  for (const Asked& a : second) CHECK((a.node == "t1" || a.node == "t2"));
}

TEST_CASE("whatever comes in whatever order, each query is answered exactly once and within its time") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    Trace t({.queries_max = 4, .held_max = 3, .solicits_max = 4}, {.members_max = 6, .tombstones_max = 2});
    std::vector<Asked> asked;
    for (int step = 0; step < 120; ++step) {
      const auto host = static_cast<std::uint8_t>(1 + rng.below(std::uint64_t{8}));
      const std::string node = "n" + std::to_string(host);
      for (const Asked& a : t.take_asked()) asked.push_back(a);
      switch (rng.below(std::uint64_t{7})) {
        case 0:
          t.member(node, host, static_cast<MemberStatus>(rng.below(std::uint64_t{6})), rng.one_in(2), rng.one_in(2));
          break;
        case 1: t.announce(node, web(rng.below(std::uint64_t{4}), kStart + rng.below(std::uint64_t{2})), host); break;
        case 2: t.departs(node, depart(rng.below(std::uint64_t{4})), host); break;
        case 3: t.standing(node, rng.one_in(2) ? in_rotation() : out(0)); break;
        case 4: t.standing(node, because(announce::Reason::kRetry, "wait")); break;
        case 5:
          if (!asked.empty()) t.confirm(asked[rng.below(std::uint64_t{asked.size()})], web());
          break;
        default: t.after(rng.below(Duration(2s)));
      }
    }
    t.after(5s);
    CHECK(t.queries.waiting() == 0);
    for (std::uint64_t ref = 1; ref < t.next_ref; ++ref) {
      const std::string mark = std::to_string(ref) + ": ";
      std::size_t answers = 0;
      for (std::size_t at = t.words.find(mark); at != std::string::npos; at = t.words.find(mark, at + 1)) {
        if (at == 0 || t.words[at - 1] == ' ') ++answers;
      }
      CAPTURE(ref);
      CHECK(answers == 1);
    }
  }
}

namespace {

announce::Announcement further(std::string_view pool, std::uint64_t seq = 1) {
  announce::Announcement what = web(seq);
  what.pool = announce::PoolName(pool);
  what.further = true;
  return what;
}

}  // namespace

TEST_CASE("one solicit confirms all backends of a task, and each is answered by itself") {
  Trace t;
  t.member("t");
  t.announce("t", further("api"));
  const Asked asked = t.take_one();
  t.announce("t", web());
  t.announce("t", further("mobile"));
  CHECK(t.take_asked().empty());
  CHECK(t.take() == "");
  t.confirm(asked, web());
  CHECK(t.take() == "news t/mobile 8080/1, news t/api 8080/1, news t 8080/1");
  t.standing("t/api", in_rotation());
  CHECK(t.take() == "1: accepted");
  t.standing("t/mobile", because(announce::Reason::kFix, "no such backend"));
  CHECK(t.take() == "3: fix");
  t.standing("t", in_rotation());
  CHECK(t.take() == "2: accepted");
  // The start is known: what is said of it from now on needs no question.
  t.announce("t", further("late"));
  CHECK(t.take() == "news t/late 8080/1");
  CHECK(t.take_asked().empty());
}

TEST_CASE("a further backend departs alone, and the log tells of the task once") {
  Trace t;
  serve(t);
  t.announce("t", further("api"));
  t.standing("t/api", in_rotation());
  CHECK(t.take() == "news t/api 8080/1, 2: accepted");
  announce::Departure goes = depart();
  goes.pool = announce::PoolName("api");
  goes.further = true;
  t.departs("t", goes);
  t.standing("t/api", out(0));
  CHECK(t.take() == "3: accepted, drained");
  CHECK(!t.registry[t.registry.find("t")].departs());
  t.departs("t", depart());
  CHECK(t.take() == "depart t");
}

TEST_CASE("a task that asks for too many backends is told so, and what it has stays") {
  Trace t;
  serve(t);
  for (std::size_t i = 0; i < Registry::kFurtherMax; ++i) t.announce("t", further("b" + std::to_string(i)));
  static_cast<void>(t.take());
  t.announce("t", further("one-more"));
  CHECK(t.take().find(": retry") != std::string::npos);
  CHECK(t.last_reason.find("no room for another backend") != std::string::npos);
  t.announce("t", web());
  CHECK(t.take().find(": accepted") != std::string::npos);
}

TEST_CASE("The silent tasks of one token do not delay the solicit for a task of another token") {
  Trace t;
  const auto join = [&t](const std::string& node, std::uint8_t host, std::uint64_t token) {
    t.queries.on_member(t.now, {node, gossip(host), MemberStatus::kAlive, true, true, {}, token}, t.out);
    t.drain();
  };
  for (std::uint8_t host = 1; host <= 100; ++host) join("silent-" + std::to_string(host), host, 7);
  join("other", 200, 8);
  CHECK(t.asked.back().node == "other");
  t.after(1min);
  std::set<std::string> asked;
  for (const Asked& one : t.asked) asked.insert(one.node);
  CHECK(asked.size() == 101);
}

}  // namespace shoal::sidecar::queries_test
