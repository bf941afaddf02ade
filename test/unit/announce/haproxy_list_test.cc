#include "announce/haproxy_list.h"

#include <doctest/doctest.h>

namespace shoal::announce::haproxy_list_test {
namespace {

using Fate = HaproxyMark::Fate;

/// A Viewer is a member that has seen the sidecar "a" alive, with site 1 and run 11.
struct Viewer {
  explicit Viewer(bool has_seen_it = true) {
    if (has_seen_it) see("a", MemberStatus::kAlive);
  }
  void see(std::string_view name, MemberStatus status, HaproxyMark mark = {1, 11}, std::uint16_t port = 7946) {
    list.on_sidecar(now, name, {IpAddress::v4(10, 0, 0, 1), port}, status, mark);
  }
  void hear(const Viewer& other) { list.merge(now, other.list.text(other.now, 500), now); }
  [[nodiscard]] std::string absent() {
    std::string names;
    for (const HaproxyList::Entry& entry : list.entries(now)) names += entry.is_absent() ? entry.name : "";
    return names;
  }

  HaproxyList list;
  Instant now{1h};
};

}  // namespace

TEST_CASE("a mark is found behind the tags, with or without a node id") {
  const std::string meta = "\x81tags" + encoded_mark({0xc1c1c1c1, 7, Fate::kOutlives});
  for (const std::string& each : {meta, meta + "\xc1" + "abcd"}) {
    const HaproxyMark mark = haproxy_mark_in(as_bytes(each)).value_or(HaproxyMark{});
    CHECK((mark.site == 0xc1c1c1c1 && mark.run == 7 && mark.fate == Fate::kOutlives));
  }
  CHECK_FALSE(haproxy_mark_in(as_bytes(meta.substr(0, meta.size() - 1))));
  CHECK_FALSE(haproxy_mark_in({}));
}

TEST_CASE("a HAProxy stays listed for ten minutes after its sidecar has gone") {
  Viewer v;
  SUBCASE("it has crashed") { v.see("a", MemberStatus::kFailed); }
  SUBCASE("it has left") { v.see("a", MemberStatus::kLeaving, {1, 11, Fate::kOutlives}); }
  SUBCASE("its last update was missed") { v.see("a", MemberStatus::kLeft); }
  v.now += 9min;
  v.see("a", MemberStatus::kReaped, {});
  Viewer late(false);
  late.hear(v);
  CHECK((v.absent() == "a" && late.absent() == "a"));
  v.now += 1min;
  late.now += 1min;
  v.see("a", MemberStatus::kLeft);
  CHECK((v.absent().empty() && late.absent().empty()));
}

TEST_CASE("a HAProxy that stops with its sidecar leaves the list, also that of a member which has missed this") {
  Viewer v;
  Viewer behind;
  v.see("a", MemberStatus::kLeft, {1, 11, Fate::kNone});
  behind.see("a", MemberStatus::kLeft);
  v.hear(behind);
  behind.hear(v);
  CHECK((v.absent().empty() && behind.absent().empty()));
}

TEST_CASE("a sidecar without a mark is absent only if it fails") {
  Viewer v(false);
  v.see("a", MemberStatus::kAlive, {}, 1);
  v.see("b", MemberStatus::kAlive, {}, 2);
  v.see("a", MemberStatus::kLeft, {}, 1);
  v.see("b", MemberStatus::kFailed, {}, 2);
  v.see("c", MemberStatus::kAlive, {}, 3);
  CHECK(v.absent() == "b");
}

TEST_CASE("only a sidecar of the same HAProxy replaces an absent one") {
  Viewer v;
  v.see("a", MemberStatus::kFailed);
  const Viewer stale = v;
  v.see("other", MemberStatus::kAlive, {2, 21}, 1);
  v.see("dry-run", MemberStatus::kAlive, {1, 31, Fate::kNone}, 2);
  CHECK(v.absent() == "a");
  SUBCASE("by name") { v.see("a", MemberStatus::kAlive, {4, 41}, 3); }
  SUBCASE("by address") { v.see("b", MemberStatus::kAlive, {4, 41}); }
  SUBCASE("by site") { v.see("b", MemberStatus::kAlive, {1, 41}, 3); }
  SUBCASE("by run, after a change of its address") { v.see("b", MemberStatus::kAlive, {4, 11}, 3); }
  v.hear(stale);
  CHECK(v.absent().empty());
}

TEST_CASE("a force-leave spreads, even if it comes before the crash is noticed") {
  Viewer v;
  Viewer other;
  v.now += 1s;
  other.now += 1s;
  SUBCASE("before") {}
  SUBCASE("after") { v.see("a", MemberStatus::kFailed); }
  CHECK_FALSE(v.list.dismiss(v.now, "nobody"));
  CHECK(v.list.dismiss(v.now, "a"));
  other.hear(v);
  other.see("a", MemberStatus::kFailed);
  CHECK(other.absent().empty());
}

TEST_CASE("serf's own force-leave counts only without tokens, and not against a witness of the stop") {
  Viewer v;
  Viewer guarded;
  guarded.list.distrust_gossip();
  for (Viewer* const each : {&v, &guarded}) {
    each->see("a", MemberStatus::kFailed);
    each->see("a", MemberStatus::kLeft);
  }
  CHECK((v.absent().empty() && guarded.absent() == "a"));
  Viewer witness;
  witness.see("a", MemberStatus::kLeft, {1, 11, Fate::kOutlives});
  witness.hear(v);
  v.hear(witness);
  CHECK(v.absent() == "a");
}

TEST_CASE("absent sidecars have priority in a full list and in a short text") {
  Viewer v;
  v.see("a", MemberStatus::kFailed);
  for (std::uint16_t i = 2; i < 2 * HaproxyList::kEntriesMax; ++i) {
    v.now += 1ms;
    v.see(std::to_string(i), MemberStatus::kAlive, {i, i + 100U}, i);
    v.see(std::to_string(i), MemberStatus::kLeft, {i, i + 100U, Fate::kNone}, i);
  }
  CHECK(v.list.entries(v.now).size() == HaproxyList::kEntriesMax);
  Viewer late(false);
  late.hear(v);
  CHECK(late.absent() == "a");
}

TEST_CASE("malformed lines of a list are skipped") {
  Viewer v(false);
  v.list.merge(
      v.now, "\np 0 1 1 10.0.0.1:1 x\ns -1 1 1 10.0.0.1:1 y\ns 0 1 1 host z\ns 0 1 1 10.0.0.1:1\ns 0 1 1 10.0.0.1:1 b",
      v.now);
  CHECK((v.absent() == "b" && v.list.entries(v.now).size() == 1));
}

}  // namespace shoal::announce::haproxy_list_test
