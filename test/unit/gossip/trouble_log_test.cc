#include "gossip/trouble_log.h"

#include <doctest/doctest.h>

#include "gossip/seed_hint.h"
#include "support/gossip_trace.h"
#include "support/tapped_log.h"
#include "support/texts.h"

namespace shoal::gossip::trouble_log_test {
namespace {

using test::peer;

struct Reports {
  [[nodiscard]] std::string findings() const {
    std::vector<admin::Finding> all;
    troubles.add_findings(now, all);
    std::string text;
    for (const admin::Finding& finding : all) text.append(text.empty() ? "" : "\n").append(finding.seen);
    return text;
  }
  void member_joins(std::string_view name, const Endpoint& at) {
    troubles.on_member_alive({serf::MemberEventKind::kJoin, serf::NodeName(name), {}}, at);
  }

  Instant now{};
  config::Config settings;
  test::TappedLog captured;
  Admission admission{settings};
  TroubleLog troubles{settings, admission, captured.log};
};

serf::JoinEvent refused_join() {
  serf::JoinEvent join;
  join.to = peer(2);
  join.error.assign_cut(seed_reason::kRefused);
  return join;
}

TEST_CASE_FIXTURE(Reports, "a name conflict is logged every 30 s, and ends when the other node takes a new name") {
  const serf::ConflictEvent conflict{serf::NodeName("web"), peer(2), peer(3)};
  troubles.on_conflict(now, conflict);
  CHECK(captured.take().starts_with("warn: name conflict"));
  troubles.on_conflict(now += 29s, conflict);
  CHECK(captured.take().empty());
  troubles.on_conflict(now += 1s, conflict);
  CHECK_FALSE(captured.take().empty());
  member_joins("web", peer(3));
  CHECK(findings() == "two members have this name, at 10.0.0.2:7946 and 10.0.0.3:7946");
  member_joins("web-2", peer(3));
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Reports, "blocked UDP is one warning, and a finding for each member until it is gone") {
  troubles.on_blocked(now, {serf::NodeName("a"), peer(2)}, peer(1));
  CHECK(captured.take().starts_with("warn: "));
  troubles.on_blocked(now, {serf::NodeName("b"), peer(3)}, peer(1));
  CHECK(captured.take().starts_with("debug: "));
  troubles.on_member_gone("a");
  CHECK(findings() == "it answers over TCP and not over UDP, at 10.0.0.3:7946; this node advertises 10.0.0.1:7946");
}

TEST_CASE_FIXTURE(Reports, "each cause of a new name has its own line") {
  serf::RenameEvent rename;
  troubles.on_rename(rename, peer(1));
  CHECK(captured.take().starts_with("error: somebody forged news"));
  rename.other = peer(2);
  troubles.on_rename(rename, peer(1));
  CHECK(captured.take().starts_with("error: another node has this node's name"));
  rename.moved = true;
  troubles.on_rename(rename, peer(1));
  CHECK(captured.take().starts_with("warn: another address"));
}

TEST_CASE_FIXTURE(Reports, "unreadable gossip is logged once for each reason, and ends when its host joins") {
  troubles.on_foreign(now, {peer(2), swim::Refusal::kBadKey});
  CHECK(test::contains(captured.take(), "no installed key"));
  troubles.on_foreign(now, {peer(2), swim::Refusal::kBadKey});
  CHECK(captured.take().empty());
  troubles.on_foreign(now, {peer(2), swim::Refusal::kEncrypted});
  CHECK(test::contains(captured.take(), "this node has no key"));
  CHECK_FALSE(findings().empty());
  member_joins("a", peer(2));
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Reports, "a refused address is a finding until gossip.allow has it") {
  settings.gossip.allow = {Cidr{peer(1).addr, 32}};
  troubles.on_foreign(now, {peer(2), swim::Refusal::kNotAllowed});
  troubles.on_settings_changed();
  CHECK(findings().starts_with("its address is outside gossip.allow"));
  settings.gossip.allow.push_back({peer(2).addr, 32});
  troubles.on_settings_changed();
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Reports, "a public address is refused with the line that would admit it") {
  settings.gossip.allow = {Cidr{peer(2).addr, 32}};
  troubles.on_not_allowed(now, IpAddress::v4(203, 0, 113, 7));
  CHECK(captured.take().starts_with("warn: a stranger was refused"));
  std::vector<admin::Finding> all;
  troubles.add_findings(now, all);
  CHECK(all.at(0).fix.ends_with("gossip.allow = \"10.0.0.2/32,203.0.113.7/32\""));
}

TEST_CASE_FIXTURE(Reports, "an unreachable seed is one warning, and a finding while this node is alone") {
  troubles.on_join_failed(now, refused_join(), /*has_joined=*/false, /*is_alone=*/false);
  CHECK(captured.take().starts_with("warn: cannot reach a seed"));
  CHECK(findings().empty());
  troubles.on_join_failed(now, refused_join(), /*has_joined=*/false, /*is_alone=*/true);
  CHECK(captured.take().starts_with("debug: push/pull failed"));
  CHECK(findings() == "the seed 10.0.0.2:7946 cannot be joined: connection refused");
  troubles.on_joined();
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Reports, "other failures of a push/pull are only debug lines") {
  serf::JoinEvent join = refused_join();
  bool has_joined = false;
  SUBCASE("after the first join") { has_joined = true; }
  SUBCASE("with a member of the snapshot") { join.is_rejoin = true; }
  SUBCASE("for lack of a stream") { join.tried = false; }
  troubles.on_join_failed(now, join, has_joined, /*is_alone=*/true);
  CHECK(captured.take().starts_with("debug: "));
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Reports, "a seed without an address is a finding until its next lookup") {
  troubles.on_seed_unresolved(now, "proxy", "no such name");
  CHECK(captured.take().starts_with("warn: cannot resolve a seed"));
  troubles.on_seed_looked_up("proxy2");
  CHECK(findings() == "the seed proxy cannot be resolved: no such name");
  troubles.on_seed_looked_up("proxy");
  CHECK(findings().empty());
}

}  // namespace

}  // namespace shoal::gossip::trouble_log_test
