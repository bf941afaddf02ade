#include "etcd/watcher.h"

#include <map>

#include "doctest/doctest.h"
#include "etcd/messages.h"
#include "unit/etcd/watcher_world.h"

namespace shoal::etcd::watcher_test {
namespace {

using test::EtcdStore;

using World = WatcherWorld;

}  // namespace

TEST_CASE("what stands there is read, and then followed") {
  World world;
  world.put("a", "1");
  world.put("b", "2");
  world.store.put("/other/c", "3");
  CHECK_FALSE(world.watcher.has_read());
  world.start();
  CHECK(world.watcher.has_read());
  CHECK(world.watcher.is_current());
  CHECK(world.watcher.keys() == 2);
  CHECK(world.news() == "+a +b");
  world.put("c", "3");
  world.put("a", "4");
  world.remove("b");
  world.settle();
  CHECK(world.news() == "+c +a -b");
  CHECK(world.view == world.store.below(kPrefix));
  CHECK(world.watcher.trouble().empty());
}

TEST_CASE("the keys of siblings are not reported, and take no room from the others") {
  World world({.prefix = "/web", .keys_max = 3, .page_keys = 2, .ignores_siblings = true});
  for (const char* key : {"/web-admin/a", "/web-adminb", "/web.eu", "/web/a", "/web2/a", "/webb"}) {
    world.store.put(key, "1");
  }
  world.start();
  CHECK(world.news() == "+/a +b");
  CHECK(world.watcher.siblings() == 4);
  world.store.put("/web_c", "1");
  world.store.remove("/web2/a");
  world.store.put("/web/-c/d", "1");
  world.settle();
  CHECK(world.news() == "+/-c/d");
  CHECK(world.watcher.left_out() == 0);
}

TEST_CASE("nothing is told before the first whole reading, and what cannot be read is not gone") {
  World world;
  world.put("a", "1");
  world.put("b", "2");
  world.calls.connect(false);
  world.start();
  world.pass(20s);
  CHECK_FALSE(world.watcher.has_read());
  CHECK(world.watcher.trouble().find("cannot be read: request timed out") != std::string_view::npos);
  world.calls.connect(true);
  world.pass(20s);
  CHECK(world.news() == "+a +b");
  CHECK(world.watcher.trouble().empty());
  world.calls.connect(false);
  world.pass(60s);
  CHECK_FALSE(world.watcher.is_current());
  CHECK(world.watcher.has_read());
  CHECK(world.news().empty());
  CHECK(world.watcher.keys() == 2);
  CHECK(world.watcher.trouble().find("cannot be watched") != std::string_view::npos);
}

TEST_CASE("a start without a quorum: what one member knows is better than nothing, and no more than that") {
  World world;
  world.put("a", "1");
  world.put("b", "1");
  world.calls.lose_quorum(true);
  world.start();
  CHECK(world.news().empty());
  world.pass(10s);
  CHECK(world.news() == "+a +b");
  CHECK(world.watcher.has_stale_copy());
  CHECK_FALSE(world.watcher.has_read());
  CHECK_FALSE(world.watcher.is_current());
  CHECK_FALSE(world.watcher.trouble().empty());
  world.pass(60s);
  world.remove("a");
  world.calls.lose_quorum(false);
  world.pass(10s);
  CHECK(world.news() == "-a");
  CHECK(world.watcher.has_read());
  CHECK_FALSE(world.watcher.has_stale_copy());
  CHECK(world.watcher.is_current());
  world.calls.lose_quorum(true);
  // A watcher that has already read with a quorum does not fall back to one etcd member's possibly stale copy.
  world.pass(60s);
  CHECK_FALSE(world.watcher.has_stale_copy());
  CHECK(world.news().empty());
}

TEST_CASE("a lost connection: the history leads on, without a reading at once") {
  World world;
  world.put("a", "1");
  world.start();
  world.pass(60s);
  world.calls.connect(false);
  world.settle();
  world.put("b", "2");
  world.remove("a");
  const std::size_t readings = world.calls.started(Method::kRange);
  world.calls.connect(true);
  world.settle();
  CHECK(world.watcher.is_current());
  CHECK(world.news() == "+a +b -a");
  CHECK(world.calls.started(Method::kRange) == readings);
  world.pass(40s);
  // The watcher does re-read all keys a little later, because etcd might have been restored from a snapshot during the
  // outage, and the watch cannot always detect that.
  CHECK(world.calls.started(Method::kRange) == readings + 1);
  CHECK(world.news().empty());
}

TEST_CASE("a compacted history: all is read anew, and only what differs is told") {
  World world;
  for (const char* name : {"a", "b", "c"}) world.put(name, "1");
  world.start();
  world.news();
  world.calls.connect(false);
  world.settle();
  world.put("b", "2");
  world.remove("c");
  world.put("d", "1");
  world.put("a", "0");
  world.put("a", "1");
  world.store.compact(world.store.revision());
  world.calls.connect(true);
  world.pass(1s);
  CHECK(world.watcher.is_current());
  CHECK(world.news() == "+b +d -c");
  CHECK(world.view == world.store.below(kPrefix));
}

TEST_CASE("while nothing changes the watch goes on with the store: a compaction elsewhere is no gap") {
  World world;
  world.put("a", "1");
  world.start();
  for (int i = 0; i < 5; ++i) world.store.put("/elsewhere", "x");
  world.calls.send_progress();
  world.settle();
  world.store.compact(world.store.revision());
  const std::size_t readings = world.calls.started(Method::kRange);
  world.calls.connect(false);
  world.settle();
  world.calls.connect(true);
  world.settle();
  CHECK(world.watcher.is_current());
  CHECK(world.calls.started(Method::kRange) == readings);
}

TEST_CASE("compacted between two pages: the reading begins anew") {
  auto given = watcher_options();
  given.page_keys = 2;
  World world(given);
  for (const char* name : {"a", "b", "c", "d", "e"}) world.put(name, "1");
  int answers = 0;
  world.calls.after_answer = [&] {
    if (++answers != 1) return;
    world.put("a", "2");
    world.store.compact(world.store.revision());
  };
  world.start();
  world.pass(1s);
  CHECK(world.calls.started(Method::kRange) == 5);
  CHECK(world.view == world.store.below(kPrefix));
  CHECK(world.news() == "+a +b +c +d +e");
}

TEST_CASE("a revision that is compacted away at once again and again is no hot loop") {
  World world;
  world.start();
  const std::size_t before = world.calls.started(Method::kRange);
  for (int i = 0; i < 600; ++i) {
    world.calls.refuse(Method::kRange, Code::kOutOfRange, "etcdserver: mvcc: required revision has been compacted");
    world.calls.cancel_next_watch("compacted");
    world.calls.connect(false);
    world.calls.connect(true);
    world.pass(100ms);
  }
  CHECK(world.calls.started(Method::kRange) - before < 60);
}

TEST_CASE("a watch that etcd refuses in its own way: a reading, which says more, and then again") {
  World world;
  world.put("a", "1");
  world.calls.cancel_next_watch("etcdserver: invalid auth token\n");
  world.start();
  CHECK(world.watcher.is_current());  // The first retry is immediate.
  world.calls.cancel_next_watch("etcdserver: invalid auth token\n");
  world.calls.refuse(Method::kRange, Code::kPermissionDenied, "etcdserver: permission denied");
  world.calls.connect(false);
  world.calls.connect(true);
  for (int i = 0; i < 600; ++i) {
    world.calls.refuse(Method::kRange, Code::kPermissionDenied, "etcdserver: permission denied");
    world.pass(100ms);
  }
  CHECK_FALSE(world.watcher.is_current());
  CHECK(world.watcher.trouble().find("etcdserver: permission denied; grant etcd.user access") !=
        std::string_view::npos);
  // Retries are infrequent, because only an operator can fix a missing permission.
  CHECK(world.calls.started(Method::kRange) < 30);
  world.pass(8s);
  CHECK(world.watcher.is_current());
  CHECK(world.news() == "+a");
}

TEST_CASE("a store restored from a snapshot is read anew") {
  World world;
  world.put("a", "1");
  const EtcdStore snapshot = world.store;
  world.put("b", "1");
  world.put("a", "2");
  world.start();
  CHECK(world.news() == "+a +b");
  SUBCASE("its revision went back") {}
  SUBCASE("it is another cluster") { world.store.cluster_id = 7; }
  SUBCASE("it has gone on since, beyond what we knew") {
    world.calls.connect(false);
    world.store = snapshot;
    for (int i = 0; i < 9; ++i) world.store.put("/elsewhere", "x");
    world.calls.connect(true);
    world.pass(35s);
    CHECK(world.news() == "+a -b");
    return;
  }
  const std::uint64_t cluster = world.store.cluster_id;
  world.store = snapshot;
  world.store.cluster_id = cluster;
  world.calls.connect(false);
  world.calls.connect(true);
  world.pass(1s);
  CHECK(world.news() == "+a -b");
  world.put("c", "3");
  world.settle();
  CHECK(world.news() == "+c");
  CHECK(world.watcher.is_current());
}

TEST_CASE("a watch that the gRPC proxy shares is confirmed without a cluster and a term") {
  World world;
  world.put("a", "1");
  world.calls.after_answer = [&store = world.store] { store.cluster_id = store.member_id = store.raft_term = 0; };
  world.start();
  CHECK(world.watcher.is_current());
  CHECK(world.calls.started(Method::kRange) == 1);
}

TEST_CASE("an answer that cannot be read: another member is asked, for everything") {
  World world;
  world.put("a", "1");
  world.start();
  world.news();
  const std::size_t readings = world.calls.started(Method::kRange);
  world.calls.damage_next();
  world.put("b", "2");
  world.pass(1s);
  CHECK(world.calls.endpoint_switches() == 1);
  CHECK(world.calls.started(Method::kRange) == readings + 1);
  CHECK(world.news() == "+b");
  CHECK(world.watcher.is_current());
}

TEST_CASE("a revision of many keys comes in pieces; cut between two of them nothing is lost, and nothing flaps") {
  World world;
  world.start();
  world.store.fragment_bytes = 300;
  static_cast<void>(world.store.answer(world.now, Method::kLeaseGrant, as_bytes(encode(LeaseGrantRequest{.ttl = 5}))));
  const std::int64_t lease = 0x1001;
  for (int i = 0; i < 30; ++i) world.store.put("/web/" + std::to_string(100 + i), "1", lease);
  world.settle();
  CHECK(world.watcher.keys() == 30);
  world.news();
  world.calls.cut_after(3);
  world.store.pass(world.now + 10s);  // The lease expires, which deletes all 30 keys in one revision.
  world.settle();
  world.pass(1s);
  CHECK(world.watcher.keys() == 0);
  CHECK(world.told.size() == 30);
  CHECK(world.watcher.is_current());
}

TEST_CASE("more history than one answer holds; cut in the midst of it the rest still comes") {
  World world;
  world.start();
  world.calls.connect(false);
  world.settle();
  for (int i = 0; i < 2500; ++i) world.put(std::to_string(i), "1");
  // Cut the connection after two responses: the watch's confirmation and the first 1,000 events. Their headers already
  // carry etcd's newest revision, so a watcher that resumed from there would miss the other 1,500 events.
  world.calls.cut_after(2);
  world.calls.connect(true);
  world.pass(1s);
  CHECK(world.watcher.keys() == 2500);
  CHECK(world.calls.started(Method::kRange) == 1);
}

TEST_CASE("an event that a server lost is found by the next reading, and nobody takes it for a trouble") {
  World world;
  world.put("a", "1");
  world.start();
  world.news();
  world.store.put_unheard("/web/b", "1");
  world.settle();
  CHECK(world.news().empty());
  bool was_current = true;
  for (int i = 0; i < 380; ++i) {
    world.pass(1s);
    was_current = was_current && world.watcher.is_current() && world.watcher.trouble().empty();
  }
  CHECK(world.news() == "+b");
  CHECK(was_current);
}

TEST_CASE("a reading that fails while the watch was good leaves that to go on") {
  World world;
  world.start();
  world.pass(200s);
  world.calls.refuse(Method::kRange, Code::kResourceExhausted, "too large");
  world.pass(180s);
  CHECK(world.watcher.is_current());
  world.put("a", "1");
  world.settle();
  CHECK(world.news() == "+a");
}

TEST_CASE("a member that freezes: no answer in time, and the next one is asked") {
  World world;
  world.put("a", "1");
  world.calls.freeze(true);
  world.start();
  world.pass(4s);
  CHECK_FALSE(world.watcher.has_read());
  world.calls.freeze(false);
  world.pass(4s);
  CHECK(world.watcher.is_current());
}

TEST_CASE("no place for a call: it is tried again") {
  World world;
  world.put("a", "1");
  world.calls.calls_max = 0;
  world.start();
  world.pass(1s);
  world.calls.calls_max = 1;
  world.pass(20s);
  CHECK(world.news() == "+a");
  CHECK(world.watcher.is_current());
}

TEST_CASE("long values and long names") {
  auto given = watcher_options();
  given.value_bytes_max = 4;
  World world(given);
  world.put("a", "12345");
  world.put("b", "1234");
  world.put(std::string(2000, 'x'), "1");
  world.start();
  CHECK(world.view == std::map<std::string, std::string>{{"a", "(too long)"}, {"b", "1234"}});
  CHECK(world.watcher.left_out() == 1);
  world.put("b", "12345");
  world.put("a", "1");
  world.settle();
  CHECK(world.view == std::map<std::string, std::string>{{"a", "1"}, {"b", "(too long)"}});
}

TEST_CASE("more keys than there is room for: who is known stays, the others are counted") {
  auto given = watcher_options();
  given.keys_max = 3;
  given.page_keys = 2;
  World world(given);
  for (const char* name : {"m", "n", "o", "p"}) world.put(name, "1");
  world.start();
  CHECK(world.news() == "+m +n +o");
  CHECK(world.watcher.left_out() == 1);
  world.put("a", "1");  // Although "a" sorts first, it does not displace a key that the watcher already has.
  world.settle();
  CHECK(world.watcher.left_out() == 2);
  world.calls.damage_next();
  world.put("p", "2");
  world.pass(1s);
  CHECK(world.news().empty());
  CHECK(world.watcher.left_out() == 2);
  world.remove("p");
  world.remove("n");
  world.settle();
  CHECK(world.news() == "-n");
  CHECK(world.watcher.left_out() == 1);
  world.pass(15s);
  CHECK(world.news() == "+a");
  CHECK(world.watcher.left_out() == 0);
}

TEST_CASE("all keys replaced by others while nobody looked, and no room for both") {
  auto given = watcher_options();
  given.keys_max = 3;
  World world(given);
  for (const char* name : {"a", "b", "c"}) world.put(name, "1");
  world.start();
  world.calls.connect(false);
  world.settle();
  for (const char* name : {"a", "b", "c"}) world.remove(name);
  for (const char* name : {"x", "y", "z"}) world.put(name, "1");
  world.store.compact(world.store.revision());
  world.calls.connect(true);
  world.pass(15s);
  CHECK(world.view == world.store.below(kPrefix));
  CHECK(world.watcher.left_out() == 0);
}

TEST_CASE("ten times more keys than there is room for: no more is read than can be kept") {
  auto given = watcher_options();
  given.keys_max = 3000;
  World world(given);
  for (std::size_t i = 0; i < 10 * given.keys_max; ++i) world.put(std::to_string(i), "10.0.0.1:80");
  world.start();
  CHECK(world.watcher.keys() == given.keys_max);
  CHECK(world.watcher.left_out() == 9 * given.keys_max);
  CHECK(world.calls.started(Method::kRange) == given.keys_max / given.page_keys);
  world.news();
  for (std::size_t i = 0; i < 10 * given.keys_max; ++i) world.put(std::to_string(i), "10.0.0.2:80");
  world.settle();
  CHECK(world.told.size() == given.keys_max);
  CHECK(world.watcher.left_out() == 9 * given.keys_max);
}

}  // namespace shoal::etcd::watcher_test
