#include "sidecar/silent_hosts.h"

#include <doctest/doctest.h>

#include "silent_stage.h"

namespace silent_hosts_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

constexpr std::string_view kShutdown = "shutdown sessions server shoal/shoal-web-0-1";

struct NodeAsVersion final : TagSource {
  [[nodiscard]] std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const override {
    return name == "version" ? task.node.view() : "";
  }
};

void set_rule(SilentStage& s, NodeAsVersion& tags, std::string_view text) {
  share::Rule rule;
  REQUIRE(share::parse_rule(text, rule).empty());
  s.h.change_shares("shoal", [&](ShareRules& rules) {
    rules.set_tag_source(&tags);
    return rules.set_rule("shoal", rule, {});
  });
}

/// Ends all requests, and waits until the sidecar considers HAProxy idle, which takes 30 s.
void end_requests(SilentStage& s) {
  for (std::size_t i = 0; i < s.hosts.size(); ++i) s.server(static_cast<int>(i)).sessions = 0;
  s.run(32s);
}

}  // namespace

TEST_CASE("silent hosts: under traffic the server is out within 2 s, its requests are aborted, and it returns") {
  SilentStage s(3);
  s.run(2s);
  s.hosts[0].is_up = false;
  s.run(1200ms);
  CHECK(!s.is_out(0));
  s.run(700ms);
  CHECK(s.is_out(0));
  CHECK(s.h.core->why_out(s.record(0)) == "its host does not answer");
  CHECK(s.h.standing("web-0").reason_text == "its host does not answer");
  CHECK(s.hosts[0].aborts.empty());
  s.run(1500ms);
  CHECK(s.hosts[0].aborts.size() == 1);
  s.run(10s);
  // The sidecar repeats the abort, because the fake HAProxy never ends the request.
  CHECK(s.hosts[0].aborts.size() == 3);
  s.hosts[0].is_up = true;
  s.run(2500ms);
  CHECK(!s.is_out(0));
}

TEST_CASE("silent hosts: a standby server without a lifeline is closed to bound clients within 2 s") {
  NodeAsVersion tags;
  SilentStage s(3, false);
  set_rule(s, tags, "version=web-0 0%");
  s.run(5s);
  REQUIRE(s.server(0).weight == 0);
  REQUIRE(s.server(0).admin == 0);
  s.hosts[0].is_up = false;
  s.run(2s);
  CHECK(s.record(0).silence.is_silent());
  CHECK(s.server(0).admin != 0);
}

TEST_CASE("silent hosts: a rule does not open a server whose address was reused while it stood by in maintenance") {
  NodeAsVersion tags;
  SilentStage s(3);
  s.server(0).sessions = 0;
  set_rule(s, tags, "version=web-0 0% move-clients");
  s.run(5s);
  REQUIRE(s.server(0).admin != 0);
  s.hosts[0].is_up = s.hosts[0].passes_gossip = false;
  s.run(4s);
  s.hosts[0].is_up = true;
  set_rule(s, tags, "version=web-0 25%");
  s.run(3s, [&] { REQUIRE(s.is_out(0)); });
  s.hosts[0].passes_gossip = true;
  s.run(5s);
  CHECK(!s.is_out(0));
}

TEST_CASE("silent hosts: without traffic no worker is probed, and the lifeline tells within 3 s") {
  SilentStage s(2);
  end_requests(s);
  const int before = s.hosts[0].probes;
  s.run(5s);
  CHECK(s.hosts[0].probes == before);
  s.hosts[0].is_up = false;
  s.run(3s);
  CHECK(s.is_out(0));
  s.run(5s);
  CHECK(s.hosts[0].aborts.empty());  // The server has no request to abort.
}

TEST_CASE("silent hosts: no rounds for many servers, nor for a worker that expects more than a connect") {
  SilentStage many(SilentHosts::kRoundServersMax + 1);
  const int before = many.hosts[0].probes;
  many.run(3s);
  CHECK(many.hosts[0].probes == before);
  for (const char* words : {"", "check inter 10s", "check ssl verify none", "check send-proxy", "check port 81"}) {
    CAPTURE(words);
    Options options = Harness::default_options();
    options.server_options = *haproxy::ServerOptions::parse(words);
    SilentStage s(0, true, 1, options);
    s.h.member("web-0", 1);
    s.h.announce("web-0", Harness::word(1, 1));
    s.hosts.emplace_back().has_lifeline = false;
    s.h.run(1s);
    s.server(0).check_down = false;
    s.server(0).sessions = 1;
    s.h.run(6s);
    s.run(3s);
    CHECK(s.hosts[0].probes == 0);
  }
}

TEST_CASE("silent hosts: among many without a lifeline, HAProxy's failed check is the reason to ask") {
  SilentStage s(SilentHosts::kRoundServersMax + 1, false);
  s.run(2s);
  s.hosts[0].is_up = false;
  s.server(0).check_down = true;
  s.run(2500ms);
  CHECK(s.record(0).silence.is_silent());
  CHECK(s.is_out(0));
}

TEST_CASE("silent hosts: a full listen queue is no silence while the lifeline answers") {
  SilentStage s(2);
  s.hosts[0].takes_connections = false;
  s.run(10s, [&] { REQUIRE(!s.is_out(0)); });
}

TEST_CASE("silent hosts: a cut of gossip alone takes nobody out, and is no witness for an abort later") {
  SilentStage s(2);
  s.hosts[0].passes_gossip = false;
  s.run(5s, [&] { REQUIRE(!s.is_out(0)); });
  s.hosts[0].takes_connections = false;
  s.run(10s);
  CHECK(s.is_out(0));
  CHECK(s.hosts[0].aborts.empty());
}

TEST_CASE("silent hosts: without a lifeline only connections that are all stuck are aborted") {
  using Survey = SilentHosts::Survey;
  for (const Survey survey : {Survey{0, 0, 0}, Survey{2, 1, 1}, Survey{2, 0, 1}, Survey{2, 0, 2}}) {
    SilentStage s(2, false);
    s.run(2s);
    s.hosts[0].is_up = false;
    s.hosts[0].connections = survey;
    s.run(5s);
    CHECK(s.is_out(0));
    CHECK(s.hosts[0].aborts.empty() == (survey.stuck != 2));
  }
}

TEST_CASE("silent hosts: whoever accepts at the address later is not the task until that answers itself") {
  SilentStage s(2);
  s.run(2s);
  s.hosts[0].is_up = s.hosts[0].passes_gossip = false;
  s.run(2s);
  s.hosts[0].is_up = true;
  s.run(5s, [&] { REQUIRE(s.is_out(0)); });
  CHECK(s.hosts[0].aborts.empty());
}

TEST_CASE("silent hosts: a key's server waits for a renewal, whether its address first accepts or refuses") {
  SilentStage s(2, false);
  SilentStage::Host& host = s.hosts.emplace_back();
  host.has_lifeline = false;
  KeyFact key;
  key.node.assign_cut("etcd:k");
  key.value.place = {Harness::host(3), 8080};
  key.value.pool.assign_cut("shoal");
  key.value.owner = owner_of_key("k", "shoal");
  s.h.lease(LeaseFact::Kind::kCanAsk);
  s.h.key(key);
  const auto serves = [&s] { return test::FakeHaproxy::serves(*s.h.haproxy().find("shoal", "shoal-etcd:k-8080")); };
  s.run(2s);
  REQUIRE(serves());
  host.is_up = false;
  s.run(4s);
  REQUIRE(!serves());
  host.is_up = true;
  SUBCASE("accepts") {}
  SUBCASE("refuses") { host.refuses_next_probe = true; }
  s.run(4s, [&] { REQUIRE(!serves()); });
  s.h.lease(LeaseFact::Kind::kRenewed, "etcd:k");
  s.run(1s);
  CHECK(serves());
}

TEST_CASE("silent hosts: when all are silent the floor holds, and no request is aborted") {
  SilentStage s(4);
  s.run(2s);
  for (auto& host : s.hosts) host.is_up = false;
  s.run(4500ms);
  CHECK(s.h.haproxy().serving("shoal") == 2);
  for (const auto& host : s.hosts) CHECK(host.aborts.empty());
}

TEST_CASE("silent hosts: when the first of all answers again, the others get their time before an abort") {
  for (const bool has_lifelines : {true, false}) {
    for (Duration outage = 3s; outage < 5s; outage += 130ms) {
      CAPTURE(has_lifelines);
      CAPTURE(outage.count());
      SilentStage s(4, has_lifelines);
      s.run(2s);
      for (auto& host : s.hosts) host.is_up = false;
      s.run(outage);
      s.hosts[0].is_up = true;
      s.run(1s);  // Hosts 1 and 2 become reachable a second later, as if ARP had to resolve them again.
      s.hosts[1].is_up = s.hosts[2].is_up = true;
      s.run(8s);
      for (std::size_t host = 0; host < 3; ++host) CHECK(s.hosts[host].aborts.empty());
      CHECK_FALSE(s.hosts[3].aborts.empty());
    }
  }
}

TEST_CASE("silent hosts: HAProxy is asked to shut sessions down only where it retries them") {
  for (const std::string version : {"2.6.12-1+deb12u4", "2.6.23", "3.0.11-1", "3.2.26-1"}) {
    CAPTURE(version);
    SilentStage s(2);
    s.kernel_aborts = false;
    s.h.haproxy().set_version(version);
    s.run(2s);
    s.hosts[0].is_up = false;
    s.run(3400ms);
    CHECK(s.h.sent(kShutdown) == (version.starts_with("2.6.12") ? 1 : 0));
    CHECK(s.h.sent("shutdown") == s.h.sent(kShutdown));
  }
}

TEST_CASE("silent hosts: sessions are not shut down while one of them is connecting") {
  SilentStage s(2);
  s.kernel_aborts = false;
  s.h.haproxy().set_version("2.6.12-1+deb12u4");
  // Formats a session as `show sess` does in HAProxy 2.6.12. State 5 means connecting, and 8 means established.
  const auto session = [](const std::string& server, const std::string& state) {
    return "0x7fc19803a6f0: proto=tcpv4 src=127.0.0.1:55946 fe=www be=shoal srv=" + server +
           " ts=00 epoch=0 age=0s calls=1 rate=0 cpu=0 lat=0 rq[f=4dc00000h,i=16346,an=8000h,rx=,wx=,ax=] "
           "rp[f=80000000h,i=0,an=00h,rx=,wx=,ax=] scf=[8,280h,fd=13] scb=[" +
           state + ",11h,fd=14] exp=1s rc=0 c_exp=1s\n";
  };
  int listings = 0;
  std::string connecting = session("shoal-web-0-1", "5");
  s.h.haproxy().amend = [&](const std::string& line, std::string& answer) {
    if (line != "show sess") return;
    ++listings;
    answer = session("shoal-web-0-1", "8") + connecting + session("shoal-web-1-1", "5");
  };
  s.run(2s);
  s.hosts[0].is_up = false;
  s.run(9s);
  CHECK(s.h.sent("shutdown") == 0);
  CHECK((listings >= 10 && listings <= 14));
  SUBCASE("the connect times out") {
    connecting.clear();
    s.run(600ms);
    CHECK(s.h.sent(kShutdown) == 1);
  }
  SUBCASE("the host returns") {
    s.hosts[0].is_up = true;
    s.run(3s);
    connecting.clear();
    s.run(600ms);
    CHECK(s.h.sent("shutdown") == 0);
  }
  listings = 0;
  s.run(5s);
  CHECK(listings == 0);
}

TEST_CASE("silent hosts: a HAProxy that may be on another host keeps its requests") {
  Options options = Harness::default_options();
  options.sockets[0].assign_cut("ipv4@10.0.0.200:9999");
  SilentStage s(2, true, 1, options);
  s.kernel_aborts = false;
  s.run(2s);
  s.hosts[0].is_up = false;
  s.hosts[0].connections = {};
  s.run(6s);
  CHECK(s.is_out(0));
  CHECK(s.h.sent("shutdown") == 0);
}

}  // namespace silent_hosts_test
