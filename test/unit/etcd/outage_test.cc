#include "etcd/outage.h"

#include "doctest/doctest.h"
#include "support/etcd_store.h"

namespace shoal::etcd::outage_test {
namespace {

using Event = Outage::Event;

struct Sidecar {
  Event watch(bool current) {
    is_current = current;
    return outage.on_watcher(now, is_current, has_stale_copy);
  }
  void pass(Duration time) {
    for (const Instant end = now + time; now < end;) {
      now += 100ms;
      if (now >= outage.next_deadline()) outage.on_deadline(now);
      calls.run(now);
      watch(is_current);
      outage.extend(now, [this](std::string_view server, const Outage::Tolerated& tolerated) {
        Instant& known = until[std::string(server)];
        CHECK(now < known);
        known = tolerated.until;
        ++extensions;
      });
    }
  }
  void tolerate(const std::string& server, Instant time) {
    until[server] = time;
    outage.on_server(now, server, {{}, time});
  }
  /// Interrupts the etcd watch for `time`, and returns the moment at which the watch resumed.
  Instant lose_watch_for(Duration time) {
    watch(false);
    pass(time);
    watch(true);
    return now;
  }

  Instant now = Instant{} + 1h;
  bool is_current = false;
  bool has_stale_copy = false;
  std::map<std::string, Instant> until;
  int extensions = 0;
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  Outage outage{"/web/", calls, now};
};

TEST_CASE("the wait for the first read is no outage, however long it takes") {
  Sidecar s;
  s.pass(20s);
  CHECK(s.outage.away_for(s.now) == 20s);
  CHECK(s.calls.started(Method::kRange) == 0);
  s.outage.on_put(s.now, "a");
  CHECK(s.watch(true) == Event::kNone);
  CHECK(s.outage.away_for(s.now) == 0s);
  s.pass(1s);
  CHECK(s.outage.on_removed("a") < s.now);
}

TEST_CASE("the loss and the return of the watch are each reported once") {
  Sidecar s;
  s.watch(true);
  s.pass(1s);
  CHECK(s.watch(false) == Event::kWatchLost);
  CHECK(s.watch(false) == Event::kNone);
  s.pass(5s);
  CHECK(s.outage.away_for(s.now) == 5s);
  CHECK(s.watch(true) == Event::kWatchResumed);
  CHECK(s.watch(true) == Event::kNone);
}

TEST_CASE("a key from before an outage is tolerated for 8 s from its end, one that was put afterwards is not") {
  Sidecar s;
  s.watch(true);
  for (const char* key : {"early", "late", "again"}) s.outage.on_put(s.now, key);
  const Instant ended = s.lose_watch_for(1min);
  CHECK(s.outage.on_removed("early") == ended + 8s);
  s.pass(1s);
  for (const char* key : {"again", "new"}) s.outage.on_put(s.now, key);
  for (const char* key : {"again", "new", "early", "unknown"}) CHECK(s.outage.on_removed(key) < s.now);
  s.pass(10s);
  CHECK(s.outage.on_removed("late") == ended + 8s);
}

TEST_CASE("a cluster that does not answer has an outage although the watch stays open") {
  Sidecar s;
  s.watch(true);
  s.outage.on_put(s.now, "a");
  s.calls.freeze(true);
  s.pass(2500ms);
  CHECK(s.outage.on_removed("a") == s.now + 8s);
}

TEST_CASE("a time in which the sidecar did not run is an outage, whatever wakes it") {
  Sidecar s;
  s.watch(true);
  s.outage.on_put(s.now, "a");
  s.pass(1s);
  s.now += 1min;
  SUBCASE("its timer") { s.pass(100ms); }
  SUBCASE("the deletion of the key") { s.watch(true); }
  CHECK(s.outage.on_removed("a") == s.now + 8s);
}

TEST_CASE("keys from a member without a quorum are from before the end of an outage") {
  Sidecar s;
  s.has_stale_copy = true;
  CHECK(s.watch(false) == Event::kNone);
  s.outage.on_put(s.now, "a");
  s.pass(20s);
  s.has_stale_copy = false;
  s.pass(1s);
  CHECK(s.watch(true) == Event::kNone);
  CHECK(s.outage.on_removed("a") == s.now + 8s);
}

TEST_CASE("a second outage extends the time of the servers that are still tolerated, and of no others") {
  Sidecar s;
  s.watch(true);
  const Instant first = s.lose_watch_for(1s);
  for (const char* server : {"missing", "back"}) s.tolerate(server, first + 8s);
  s.pass(5s);
  s.tolerate("back", Instant{});
  const Instant second = s.lose_watch_for(1min);
  s.pass(10s);
  CHECK(s.until["missing"] == second + 8s);
  CHECK(s.until["back"] == Instant{});
  CHECK(s.extensions <= 12);
  s.lose_watch_for(10s);
  CHECK(s.until["missing"] == second + 8s);
}

TEST_CASE("the sidecar is woken before a tolerated server's time ends") {
  Sidecar s;
  s.tolerate("a", Outage::on_first_read(s.now));
  CHECK(s.outage.next_deadline() < s.until["a"]);
  CHECK(s.outage.awaits_keys());
  s.pass(9s);
  CHECK(s.extensions == 0);
  CHECK_FALSE(s.outage.awaits_keys());
  CHECK(s.outage.next_deadline() == kNever);
}

}  // namespace
}  // namespace shoal::etcd::outage_test
