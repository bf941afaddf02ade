#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "answers.h"
#include "cli/client/member_views.h"
#include "cli/control_text.h"
#include "cli/show/control_answer.h"
#include "cli/show/merged_servers.h"
#include "cli/show/status_text.h"

namespace shoal::cli::control_answer_test {

TEST_CASE("the exit code says whether it was done, refused, done in part, or must wait") {
  const auto code = [](const auto& tell, int status, const std::string& body) {
    return tell(ControlReply{status, body}, Format{}).exit_code;
  };
  CHECK(code(tell_done, 200, "{}") == 0);
  CHECK(code(tell_done, 200, "<html>") == 1);
  CHECK(code(tell_done, 200, "") == 1);
  CHECK(code(tell_done, 404, R"({"error":"no such member"})") == 1);
  CHECK(code(tell_done, 503, R"({"error":"not joined"})") == 75);
  CHECK(code(tell_key_change, 504, "{}") == 75);
  CHECK(tell_members({200, "<html>"}, {}, {}).exit_code == 1);
  CHECK(code(tell_key_change, 200, admin::to_json(admin::KeysAnswer{{}, 2, 2, {}})) == 0);
  CHECK(code(tell_key_change, 200, admin::to_json(admin::KeysAnswer{{}, 2, 1, {}})) == 1);
  const Outcome part = tell_key_change({200, admin::to_json(admin::KeysAnswer{{}, 2, 2, {{"web\x1b", "no"}}})}, {});
  CHECK(part.exit_code == 1);
  CHECK(part.out == "done by 1 of 2 members\n");
  REQUIRE(part.errors.size() == 1);
  CHECK(part.errors[0] == "web?: no");
}

TEST_CASE("health is 0 or 1, says why on stderr, and believes no answer that contradicts itself") {
  const auto told = [](int status, const std::string& body, bool ready = false, bool json = false) {
    return tell_health({status, body}, {json}, ready);
  };
  const std::string well = R"({"healthy":true,"reason":"in rotation"})",
                    ill = R"({"healthy":false,"reason":"a\u001b"})";
  CHECK(told(200, well).exit_code == 0);
  CHECK(told(200, well).out == "healthy: in rotation\n");
  CHECK(told(200, well, true).out == "ready: in rotation\n");
  CHECK(told(200, well, false, true).out == well + "\n");
  const Outcome red = told(503, ill, true);
  CHECK(red.exit_code == 1);
  CHECK(red.out.empty());
  CHECK(red.errors == std::vector<std::string>{"not ready: a?"});
  CHECK(told(503, ill, false, true).out == ill + "\n");
  CHECK(told(200, ill).exit_code == 1);
  CHECK(told(200, ill).errors[0].find("not shoal") != std::string::npos);
  CHECK(told(503, well).exit_code != 0);
  CHECK(told(404, R"({"error":"no such member","code":"not_found"})").errors[0] == "no such member");
  CHECK(told(200, "{}").exit_code == 1);
}

TEST_CASE("a status is one screen, the troubled first, and says what it leaves out") {
  admin::Status status;
  status.name = "web\x1b";
  status.role = "task";
  status.uptime_ms = 3'725'000;
  status.ready = {false, "why\x1b not"};
  admin::TaskStatus& task = status.task.emplace();
  task.state = admin::TaskState::kReady;
  task.workers = {{7, 1, "running", 5000}};
  task.accept_queue = admin::AcceptQueue{2, 128, 5};
  task.sidecars.resize(20);
  for (std::size_t i = 0; i < task.sidecars.size(); ++i) task.sidecars[i].name = "proxy-" + std::to_string(i);
  task.sidecars_left_out = 3;
  const std::string text = status_text(status);
  CHECK(text.find('\x1b') == std::string::npos);
  CHECK(text.find("ready         NO, why? not\n") != std::string::npos);
  CHECK(text.find("up 1h2m") != std::string::npos);
  CHECK(text.find("2 waiting, limit 128") != std::string::npos);
  CHECK(text.find("proxy-11 ") != std::string::npos);
  CHECK(text.find("proxy-12") == std::string::npos);
  CHECK(text.find("and 11 more\n") != std::string::npos);
  CHECK(std::count(text.begin(), text.end(), '\n') <= 26);
  CHECK(tell_status({200, admin::to_json(status)}, {}).out == text);
  CHECK(tell_status({200, admin::to_json(status)}, {.json = true}).out == admin::to_json(status) + "\n");
  CHECK(tell_status({200, "[]"}, {}).exit_code == 1);

  admin::Status of_sidecar;
  admin::SidecarStatus& sidecar = of_sidecar.sidecar.emplace();
  sidecar.dry_run = true;
  sidecar.proxies.resize(2);
  sidecar.proxies[0] = {"/run/a", true, "", "2.6.12", 9, "", 3, 1, 4, 0, 5, 6, 1500, 77, 2, 0, 0, 1};
  sidecar.proxies[1].socket = "/run/b";
  sidecar.proxies[1].reason = "no such socket";
  sidecar.held = {{"shoal-a-1", "web", "", "/run/a"}};
  const std::string shown = status_text(of_sidecar);
  CHECK(shown.find("/run/a  2.6.12       9    3        1    4        0        1s          77    2\n") !=
        std::string::npos);
  CHECK(shown.find("/run/a: 5 taken out by an operator") != std::string::npos);
  CHECK(shown.find("/run/a: 6 on standby") != std::string::npos);
  CHECK(shown.find("/run/b  unreachable  -    ?") != std::string::npos);
  CHECK(shown.find("/run/b is unreachable: no such socket\n") != std::string::npos);
  CHECK(shown.find("/run/a: 1 old processes") != std::string::npos);
  CHECK(shown.find("shoal-a-1         web      -     /run/a\n") != std::string::npos);
  CHECK(shown.find("dry run") != std::string::npos);
  CHECK(shown.find("NEEDS A FIX") == std::string::npos);

  sidecar.members_refused = 15;
  CHECK(status_text(of_sidecar).find("refused by") == std::string::npos);
  sidecar.tasks_refused = 14;
  sidecar.backends = {{"s", "web", "10.0.0.1:1", "gossip", "served", "", 1, "why", true},
                      {"s", "web", "10.0.0.1:1", "gossip", "waits", "", 0, "why", false}};
  CHECK(status_text(of_sidecar).find("NEEDS A FIX") == std::string::npos);
  sidecar.backends.resize(16, {"s", "web", "10.0.0.2:1", "gossip", "out\x1b", "", 0, "may\x1b not", true});
  const std::string refused = status_text(of_sidecar);
  CHECK(refused.find("14 refused by their backend's members list") != std::string::npos);
  CHECK(refused.find("out?         web      10.0.0.2:1  may? not\n") != std::string::npos);
  CHECK(refused.find("and 2 more\n") != std::string::npos);
}

TEST_CASE("an age is as long as it needs to be") {
  CHECK(age_text(-5) == "0ms");
  CHECK(age_text(999) == "999ms");
  CHECK(age_text(59'999) == "59s");
  CHECK(age_text(125'000) == "2m5s");
  CHECK(age_text(86'399'000) == "23h59m");
  CHECK(age_text(93'600'000) == "1d2h");
}

TEST_CASE("keys are listed in columns, and as JSON as they came") {
  const admin::KeysAnswer keys{{{"AAA=", 3, 2}, {"B=", 1, 0}}, 3, 3, {}};
  CHECK(keys_text(keys, true) == "KEY   NODES  PRIMARY\nAAA=  3/3    2/3\nB=    1/3    0/3\n");
  CHECK(tell_key_list({200, admin::to_json(keys)}, {.json = true}).out == admin::to_json(keys) + "\n");
}

TEST_CASE("nothing of a member reaches a terminal but letters") {
  CHECK(plain_text("a\x1b[2J\n\x7f\xc2\x9b\xffü") == "a?[2J????ü");
  CHECK(columns({{"ü", "b"}, {"xyz", "c"}}) == "ü    b\nxyz  c\n");
}

TEST_CASE("shoals that share a living member are of one cluster") {
  const auto member = [](const char* name, std::uint16_t port, const char* status = "alive") {
    admin::Member m;
    m.name = name;
    m.addr = "10.0.0.1";
    m.port = port;
    m.status.decode(status);
    return m;
  };
  const std::vector<admin::Member> proxy = {member("proxy", 7946), member("a", 7947), member("old", 7950, "failed")};
  CHECK(is_one_cluster({proxy}));
  CHECK(is_one_cluster({proxy, {member("a", 7947), member("proxy", 7946)}}));
  CHECK_FALSE(is_one_cluster({proxy, {member("b", 7948)}}));
  CHECK_FALSE(is_one_cluster({proxy, {member("b", 7948), member("old", 7950, "failed")}}));
  // A member with the same name but a different port belongs to another cluster.
  CHECK_FALSE(is_one_cluster({proxy, {member("proxy", 8946)}}));
}

TEST_CASE("members must match every filter") {
  const std::vector all = {living("web-1", {{"role", "task"}, {"zone", "a"}}), living("lb", {{"role", "sidecar"}})};
  const auto listed = [&all](const MemberFilter& filter) { return tell_members({200, to_json(all)}, {}, filter).out; };
  CHECK(listed({}) == members_text(all));
  CHECK(listed({"web-*", "", "", {}}) == members_text({all[0]}));
  CHECK(listed({"", "sidecar", "alive", {}}) == members_text({all[1]}));
  CHECK(listed({"", "sidecar", "", {"zone=a"}}) == members_text({}));
  CHECK(listed({"", "", "failed", {}}) == members_text({}));
}

TEST_CASE("servers are sorted by backend, and chosen by pattern and tags") {
  const std::vector all = {serving("a", "web"), serving("b", "api", "v2")};
  CHECK(tell_servers(all, {}, {}, "serving", {}).out == servers_text({all[1], all[0]}));
  CHECK(tell_servers(all, {}, {}, "w*", {}).out == servers_text({all[0]}));
  CHECK(tell_servers(all, {}, {}, "", {"version=v2"}).out == servers_text({all[1]}));
}

TEST_CASE("A service without servers is listed with its verdict, unless the filter leaves it out") {
  const std::vector all = {serving("a", "web")};
  const std::vector<admin::Service> services = {{"shop", admin::Verdict::kDown, "it has no task", "", 3000}, {"web"}};
  const std::string table = "\nSERVICE  VERDICT  FOR  WHY\nshop     down     3s   it has no task\n";
  CHECK(tell_servers(all, services, {}, "", {}).out == servers_text(all) + table);
  CHECK(tell_servers(all, services, {}, "shop*", {}).out == servers_text({}) + table);
  CHECK(tell_servers(all, services, {}, "web", {}).out == servers_text(all));
}

TEST_CASE("The lists of several sidecars add up to one row for each server") {
  admin::Server quiet = serving("a", "web");
  quiet.proxies = quiet.proxies_in_rotation = 1;
  quiet.traffic = admin::Traffic{10000, 100, 0, 0, 5, {}, {}};
  admin::Server failing = quiet;
  failing.traffic = admin::Traffic{20000, 100, 100, 0, 9, {}, {}};
  failing.reason = "it fails requests";
  const std::vector<admin::Server> merged =
      merged_servers({{"east", "", "", 0, {quiet}}, {"west", "", "", 0, {failing}}});
  REQUIRE(merged.size() == 1);
  CHECK(merged[0].proxies_in_rotation == 2);
  CHECK(merged[0].reason == "at west: it fails requests");
  const TrafficText traffic = traffic_text(merged[0].traffic);
  CHECK(traffic.rate == "15.0");
  CHECK(traffic.errors == "50.0%");
  CHECK(traffic.response == "9ms");
}

}  // namespace shoal::cli::control_answer_test
