#include "announce/announcer_set.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace shoal::announce::announcer_set_test {
namespace {

using Lines = std::vector<std::string>;
using Drain = Announcer::Drain;

/// Simulates a task with two services. Service 0 is in the backends "web" and "mobile", and service 1 is in "admin".
struct Task {
  Instant now{};
  AnnouncerSet set{std::vector<AnnouncerSet::Target>{{0, "web"}, {0, "mobile"}, {1, "admin"}}, 1000, Rng(1), now};
  std::map<std::string, std::uint64_t> last_token;  // The key has the form "SIDECAR BACKEND".
  std::set<std::uint64_t> tokens;

  std::string describe(const SendQuery& query, const std::string& backend) {
    CHECK(tokens.insert(query.token).second);
    const std::string whom = std::string(query.sidecar.view()) + " " + backend;
    last_token[whom] = query.token;
    if (query.query == kDepartQuery) return "depart " + whom;
    const Announcement what = decode_announcement(query.payload).value();
    CHECK(what.pool.view() == backend);
    CHECK(what.further == (backend != "web"));
    CHECK(what.generation.start_id == 1000);
    if (what.state != TaskState::kReady) return "unready " + whom;
    return "ready " + whom + " " + std::to_string(what.port) + " " + std::to_string(what.weight);
  }

  Lines lines(AnnouncerSet::Effects effects) {
    Lines out;
    for (const AnnouncerSet::Effect& effect : effects) {
      const std::string backend(effect.backend);
      CHECK_FALSE(std::holds_alternative<AllDrained>(effect.what));
      if (const auto* query = std::get_if<SendQuery>(&effect.what)) out.push_back(describe(*query, backend));
      if (std::holds_alternative<AnswerSolicit>(effect.what)) out.push_back("answer " + backend);
      if (std::holds_alternative<Accepted>(effect.what)) out.push_back("accepted " + backend);
      if (std::holds_alternative<NoSidecar>(effect.what)) out.emplace_back("no sidecar");
      if (std::holds_alternative<NoAnswer>(effect.what)) out.emplace_back("no answer");
      if (std::holds_alternative<SidecarTableFull>(effect.what)) out.emplace_back("table full");
    }
    return out;
  }

  Lines sidecar(const std::string& name, bool is_shoal = true, MemberStatus status = MemberStatus::kAlive) {
    return lines(set.on_sidecar(now, name, {IpAddress::v4(10, 0, 0, 1), 7946}, status, is_shoal));
  }
  Lines ready(std::size_t service) { return lines(set.set_ready(now, service, service == 0 ? 80 : 81, 100)); }
  Lines depart(bool returns) { return lines(set.depart(now, 30s, returns)); }

  template <typename Answer>
  Lines respond(const std::string& backend, const Answer& answer) {
    std::array<std::uint8_t, kPayloadBytesMax> memory;
    return lines(set.on_response(now, last_token.at("a " + backend), "a", encode(answer, memory)));
  }
  Lines accept(const std::string& backend, std::uint32_t proxies = 1) {
    AnnounceAnswer answer;
    answer.accepted = true;
    answer.proxies_in_rotation = proxies;
    return respond(backend, answer);
  }
  void report_in_flight(const std::string& backend, std::uint32_t requests) {
    DepartAnswer answer;
    answer.accepted = true;
    answer.in_flight = requests;
    answer.drained = requests == 0;
    respond(backend, answer);
  }

  /// Makes both services ready, and has sidecar "a" accept the task in all three backends.
  void serve() {
    sidecar("a");
    ready(0);
    ready(1);
    for (const char* backend : {"web", "mobile", "admin"}) accept(backend);
  }

  Lines run_for(Duration duration) {
    Lines out;
    const Instant end = now + duration;
    while (set.next_deadline() <= end) {
      now = set.next_deadline();
      for (std::string& line : lines(set.on_deadline(now))) out.push_back(std::move(line));
    }
    now = end;
    return out;
  }
};

TEST_CASE_FIXTURE(Task, "a service is announced and withdrawn in its own backends only") {
  sidecar("a");
  CHECK(ready(0) == Lines{"ready a web 80 100", "ready a mobile 80 100"});
  CHECK(lines(set.set_ready(now, 1, 81, 7)) == Lines{"ready a admin 81 7"});
  CHECK(lines(set.repeat(now)) == Lines{"ready a web 80 100", "ready a mobile 80 100", "ready a admin 81 7"});
  CHECK(lines(set.set_unready(now, 0)) == Lines{"unready a web", "unready a mobile"});
  ready(0);
  CHECK(lines(set.set_unready(now, std::nullopt)) == Lines{"unready a web", "unready a mobile", "unready a admin"});
}

TEST_CASE_FIXTURE(Task,
                  "a sidecar that is not shoal hears of the primary backend only, also if it replaces one that is") {
  ready(0);
  CHECK(sidecar("go", false) == Lines{"ready go web 80 100"});
  CHECK(sidecar("a", true) == Lines{"ready a web 80 100", "ready a mobile 80 100"});
  sidecar("a", false);
  CHECK(set.sidecars_here() == 2);
  CHECK(set.backends()[1].announcer->sidecars_here() == 0);
}

TEST_CASE_FIXTURE(Task, "a response and a failed send reach the backend that asked") {
  sidecar("a");
  ready(0);
  ready(1);
  CHECK(accept("mobile") == Lines{"accepted mobile"});
  CHECK(lines(set.on_response(now, AnnouncerSet::kBackendsMax - 1, "a", {})).empty());
  lines(set.on_send_failed(now, last_token.at("a admin")));
  CHECK(run_for(350ms) == Lines{"ready a admin 81 100"});
  CHECK(run_for(300ms) == Lines{"ready a web 80 100"});
}

TEST_CASE_FIXTURE(Task, "a solicit is answered once, and every backend is announced again") {
  serve();
  CHECK(lines(set.on_solicit(now, 5, "a", {})) ==
        Lines{"answer web", "ready a web 80 100", "ready a mobile 80 100", "ready a admin 81 100"});
}

TEST_CASE_FIXTURE(Task, "trouble with a sidecar is reported once for all backends") {
  CHECK(ready(0) == Lines{"no sidecar"});
  sidecar("a");
  const Lines unanswered = run_for(60s);
  CHECK(std::count(unanswered.begin(), unanswered.end(), "no answer") == 1);
  for (std::size_t i = 1; i < Announcer::Options{}.sidecars_max; ++i) sidecar(std::to_string(i));
  CHECK(sidecar("one too many") == Lines{"table full"});
}

TEST_CASE_FIXTURE(Task, "a task is in rotation and confirmed as far as its slowest backend is") {
  serve();
  now += 1s;
  CHECK(lines(set.confirm(now, now)).size() == 3);
  accept("web", 3);
  accept("admin", 4);
  CHECK_FALSE(set.is_confirmed(now));
  CHECK(set.proxies_in_rotation(now) == 0);
  CHECK(set.proxies_in_rotation(Instant{}) == 1);
  accept("mobile", 2);
  CHECK(set.is_confirmed(now));
  CHECK(set.proxies_in_rotation(now) == 2);
}

TEST_CASE_FIXTURE(Task, "acceptance waits for each backend that has been announced, and for no other") {
  sidecar("a");
  ready(0);
  lines(set.set_unready(now, std::nullopt));
  accept("web");
  CHECK_FALSE(set.is_accepted_everywhere());
  accept("mobile");
  CHECK(set.is_accepted_everywhere());
}

TEST_CASE_FIXTURE(Task, "a refusal as the first answer does not make the task distrust the sidecar's counts") {
  sidecar("a");
  ready(0);
  AnnounceAnswer refusal;
  refusal.reason = Reason::kFix;
  respond("mobile", refusal);
  now += 1ms;
  AnnounceAnswer answer;
  answer.accepted = true;
  answer.watch = {.id = 5, .processes = 77};
  respond("web", answer);
  CHECK_FALSE(set.history().is_unsure());

  // A refusal that does name other HAProxy processes counts like any answer.
  now += 1ms;
  ready(1);
  refusal.watch = {.id = 6, .processes = 78};
  respond("admin", refusal);
  CHECK(set.history().is_unsure());
}

TEST_CASE_FIXTURE(Task, "the drain ends with the last backend, and is reported once") {
  serve();
  CHECK(set.drain() == Drain::kNotAsked);
  CHECK(depart(false) == Lines{"depart a web", "depart a mobile", "depart a admin"});
  CHECK(set.in_flight().sidecars_silent == 1);
  report_in_flight("web", 0);
  report_in_flight("mobile", 2);
  report_in_flight("admin", 3);
  CHECK(set.in_flight().requests == 5);
  report_in_flight("admin", 0);
  CHECK(set.drain() == Drain::kWaiting);
  CHECK_FALSE(set.take_drained().has_value());
  report_in_flight("mobile", 0);
  CHECK(set.drain() == Drain::kDone);
  CHECK(set.take_drained() == true);
  CHECK_FALSE(set.take_drained().has_value());
}

TEST_CASE_FIXTURE(Task, "the result of an earlier drain does not count for the next") {
  serve();
  depart(true);
  for (const char* backend : {"web", "mobile", "admin"}) report_in_flight(backend, 0);
  serve();
  depart(true);
  report_in_flight("web", 0);
  CHECK_FALSE(set.take_drained().has_value());
}

TEST_CASE_FIXTURE(Task, "a backend that stays withdrawn does not hold up later renewals") {
  sidecar("a");
  SUBCASE("never announced") {}
  SUBCASE("announced once") {
    serve();
    depart(true);
    report_in_flight("admin", 0);
  }
  for (int renewal = 0; renewal < 2; ++renewal) {
    ready(0);
    lines(set.set_unready(now, std::nullopt));
    for (const char* backend : {"web", "mobile"}) accept(backend);
    CHECK(set.is_accepted_everywhere());
    CHECK(depart(true) == Lines{"depart a web", "depart a mobile"});
    for (const char* backend : {"web", "mobile"}) report_in_flight(backend, 0);
    CHECK(set.take_drained() == true);
  }
}

TEST_CASE_FIXTURE(Task, "the drain is unconfirmed if that of one backend is") {
  sidecar("go", false);
  ready(0);
  depart(false);
  run_for(5s);
  CHECK(set.take_drained() == false);
}

TEST_CASE_FIXTURE(Task, "the drain does not end while one backend has lost its sidecar") {
  serve();
  depart(false);
  report_in_flight("web", 0);
  sidecar("a", true, MemberStatus::kLeft);
  CHECK(set.drain() == Drain::kUnreachable);
  CHECK_FALSE(set.take_drained().has_value());
}

}  // namespace
}  // namespace shoal::announce::announcer_set_test
