#include "admin/blockers.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::admin::blockers_test {
namespace {

using Logged = Blocker::Logged;

Blockers one(std::string_view reason, bool fails_ready, Logged logged = Logged::kNothing) {
  Blockers out;
  add_blocker(out, kCauseReload, "/run/a", reason, "no task comes", "repair it", fails_ready).logged = logged;
  return out;
}

struct Bench {
  /// Reports `blockers` unchanged for the duration `time`, and returns the lines that were logged meanwhile.
  std::vector<std::string> keep(const Blockers& blockers, Duration time = BlockerLog::kLasts) {
    lines.clear();
    blocker_log.update(now, blockers, log);
    blocker_log.update(now += time, blockers, log);
    return lines;
  }
  bool logs(const Blockers& blockers, std::string_view text) {
    return keep(blockers).size() == 1 && lines[0].find(text) != std::string::npos;
  }

  std::vector<std::string> lines;
  Log log{LogLevel::kInfo, LogFormat::kJson,
          [](void* self, std::string_view line) { static_cast<Bench*>(self)->lines.emplace_back(line); }, this,
          [] { return std::int64_t{0}; }};
  BlockerLog blocker_log;
  Instant now = Instant{} + 1s;
};

TEST_CASE("Readiness names each blocker once, and fails only for those that say so") {
  const Health ready{true, "connected"};
  CHECK(with_blockers(ready, {}).reason == "connected");
  CHECK(with_blockers(ready, one("full", false)).healthy);
  CHECK(with_blockers(ready, one("full", false)).reason == "connected; but full");
  CHECK(!with_blockers(ready, one("full", true)).healthy);
  CHECK(with_blockers(ready, one("full", true)).reason == "full");
  CHECK(with_blockers({false, "away"}, one("full", false)).reason == "away; full");
  CHECK(with_blockers({false, "it is full"}, one("full", true)).reason == "it is full");
  CHECK(finding_of(one("full", true)[0]).severity == kError);
  CHECK(finding_of(one("full", false)[0]).severity == kWarning);
}

TEST_CASE("A blocker that lasts is logged once for each reason, and once when it is over") {
  Bench b;
  CHECK(b.keep(one("brief", true), 999ms).empty());
  CHECK(b.blocker_log.next_deadline() == b.now + 1ms);
  CHECK(b.keep({}).empty());
  CHECK(b.logs(one("first", true), R"("reason":"first","fix":"repair it")"));
  CHECK(b.blocker_log.next_deadline() == kNever);
  CHECK(b.logs(one("second", true), "second"));
  CHECK(b.keep(one("first", true)).empty());
  CHECK(b.logs({}, "no longer blocked"));
  CHECK(b.logs(one("first", true), "first"));
}

TEST_CASE("What has a log line of its own gets no second one") {
  Bench b;
  CHECK(b.keep(one("away", true, Logged::kStartAndEnd)).empty());
  CHECK(b.keep({}).empty());
  CHECK(b.keep(one("full", true, Logged::kStart)).empty());
  CHECK(b.logs({}, "no longer blocked"));
}

TEST_CASE("/joinedz is red while the sidecar joins or a HAProxy is away, and for no other blocker") {
  SidecarFacts facts;
  CHECK_FALSE(sidecar_joined(facts, {}).healthy);
  facts.gossips = true;
  facts.waits_for_etcd = facts.waits_for_file = true;
  for (const std::string_view cause : kCausesOfSidecar) {
    Blockers blockers;
    add_blocker(blockers, cause, "/run/a", "the reason", "", "", true);
    const Health joined = sidecar_joined(facts, blockers);
    CHECK(joined.healthy == (cause != kCauseJoin && cause != kCauseHaproxy));
    CHECK((joined.reason == "the reason") != joined.healthy);
  }
  facts.is_joining = true;
  CHECK_FALSE(sidecar_joined(facts, {}).healthy);
  CHECK(sidecar_ready(facts).reason == kJoiningText);
}

}  // namespace
}  // namespace shoal::admin::blockers_test
