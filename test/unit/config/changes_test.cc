#include "config/changes.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "config/report.h"
#include "config/task_backends.h"

namespace changes_test {

using namespace shoal;
using namespace shoal::config;

namespace {

Loaded read(const std::string& text, const std::string& role = "sidecar") {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = "role = \"" + role + "\"\n" + text;
  sources.hostname = "host";
  sources.random_hex = "00000";
  Loaded out = load(sources);
  for (const Problem& error : out.errors) MESSAGE(error.text);
  REQUIRE(out.errors.empty());
  return out;
}

using Keys = std::vector<std::string>;

}  // namespace

TEST_CASE("A changed default does not fail a reload, but a setting that was given or removed does") {
  Loaded in_force = read("gossip.label = \"a\"\n");
  Loaded anew = read("haproxy.server_prefix = \"x\"\ngossip.bind = \"[::]:7946\"\n");
  const auto is_bind = [](const Given& value) { return value.setting->key == "gossip.bind"; };
  const auto bind = std::find_if(anew.values.begin(), anew.values.end(), is_bind);
  REQUIRE(bind != anew.values.end());
  bind->origin.kind = Origin::Kind::kDefault;  // This is the default on a host without IPv4.
  const Changes changes = take_changes(anew, in_force);
  CHECK(std::count(changes.waiting.begin(), changes.waiting.end(), "gossip.bind") == 1);
  Keys keys = changes.for_restart;
  std::sort(keys.begin(), keys.end());
  CHECK(keys == Keys{"gossip.label", "haproxy.server_prefix"});
}

TEST_CASE("what can change is taken over, what cannot is named each time") {
  Loaded in_force = read("[haproxy]\nremoval_floor = \"50%\"\ngrace = \"30s\"\n");
  const Loaded anew = read(
      "[haproxy]\nremoval_floor = \"20%\"\nserver_prefix = \"x-\"\n[log]\nlevel = \"warn\"\n"
      "[haproxy.backend.web]\nmembers = [\"10.0.0.0/8\"]\nserver_options = \"check\"\n");
  const Changes changes = take_changes(anew, in_force);
  Keys taken = changes.taken;
  std::sort(taken.begin(), taken.end());
  CHECK(taken == Keys{"haproxy.backend.web.members", "haproxy.backend.web.server_options", "haproxy.removal_floor",
                      "log.level"});
  CHECK(changes.waiting == Keys{"haproxy.server_prefix"});
  CHECK(in_force.config.haproxy.removal_floor == 20);
  CHECK(in_force.config.haproxy.by_backend.at("web").members.value().text == "10.0.0.0/8");
  CHECK(in_force.config.log.level == LogLevel::kWarn);
  CHECK(in_force.config.haproxy.server_prefix == "shoal-");
  const Changes again = take_changes(anew, in_force);
  CHECK(again.taken.empty());
  CHECK(again.waiting == changes.waiting);
  // A setting that is removed from the file reverts to its default.
  CHECK(take_changes(read(""), in_force).taken.size() == 4);
  CHECK(in_force.config.haproxy.removal_floor == 50);
  CHECK(in_force.config.haproxy.by_backend.empty());
}

TEST_CASE("a backend's method waits for a restart, while the rest of its table changes") {
  Loaded in_force = read("[haproxy.backend.web]\nmethod = 'slots'\neject = true\n");
  const Changes changes = take_changes(read("[haproxy.pool.api]\nmethod = 'slots'\neject = true\n"), in_force);
  CHECK(changes.waiting == Keys{"haproxy.backend.api.method", "haproxy.backend.web.method"});
  const Haproxy& now = in_force.config.haproxy;
  CHECK(method_of(now, "web") == Method::kSlots);
  CHECK(method_of(now, "api") == Method::kAuto);
  CHECK_FALSE(now.by_backend.at("web").eject.has_value());
  CHECK(now.by_backend.at("api").eject == true);
}

TEST_CASE("a task takes changed routes only while its backend stays the same") {
  const auto task = [](const std::string& lines) { return read("worker.command = ['x']\n[task]\n" + lines, "task"); };
  Loaded in_force = task("route = 'a.com'\n");
  CHECK(take_changes(task("route = 'b.com'\n"), in_force).waiting == Keys{"task.route"});
  const Loaded wanted = task("route = ['a.com', 'b.com/x']\nstrip_prefix = true\nroute_option = 'sticky=true'\n");
  CHECK(take_changes(wanted, in_force, "worker.").taken.empty());
  CHECK(take_changes(wanted, in_force).taken == Keys{"task.route", "task.strip_prefix", "task.route_option"});
  CHECK(backends_of(in_force.config.task) == backends_of(wanted.config.task));
}

TEST_CASE("every setting of the list reaches its field") {
  Loaded in_force = read("node.tags.zone = 'a'\ntrust.require_token = true\ngossip.join = '10.0.0.2'\n");
  const Changes changes = take_changes(
      read("node.tags.zone = 'a'\nworker.dir = '/srv'\nworker.env.A = '1'\n"
           "worker.command = ['./new']\nworker.env_reload = 'replace'\nworker.ready_timeout = '3m'\n"
           "worker.restart = 'always'\nworker.renewal = 'stop-first'\nworker.probation = '1s'\n"
           "worker.before = ['./migrate']\nworker.before_timeout = '1h'\n"
           "gossip.join = \"10.0.0.1\"\ngossip.allow = \"10.0.0.0/8\"\nsidecar.solicit_interval = \"7s\"\n"
           "trust.seeds = 'p.internal'\ntrust.revoked = '3f9a1c07b2e4'\ntrust.require_token = true\n"
           "log.level = \"error\"\n[haproxy]\nbackends = \"web\"\nadopt = \"c*\"\nserver_options = \"check\"\n"
           "reconcile_interval = \"9s\"\ngrace = \"11s\"\nremoval_floor = \"1%\"\neject = false\n"
           "shares = 'api v=2 1%'\naccept_shares = false\nprefer = 'zone'\neject_slow = '1s'\n"
           "[haproxy.backend.web]\nshare = 'v=3 5%'\n"
           "eject = false\nmembers = \"10.0.0.0/8\"\nserver_options = \"check\"\nlines = 'f'\n"
           "[proxy]\ndomains = 'a.com'\nroutes = 'a.com web'\nroots_file = '/r'\nerror_pages = '/e'\nauth.a = 'basic "
           "/u'\nmemory_limit = '1G'\n"
           "lines = { global = 'a', defaults = 'b', frontend = 'c', backend = 'd', sections = 'cache e' }\n"),
      in_force);
  CHECK(changes.waiting.empty());
  const auto all = std::count_if(settings().begin(), settings().end(), [](const Setting& s) {
    return s.same_as.empty() && can_change(s) && !s.key.starts_with("task.");
  });
  CHECK(changes.taken.size() == static_cast<std::size_t>(all));
  const Config& now = in_force.config;
  CHECK(now.worker.dir == "/srv");
  CHECK((now.worker.before == Keys{"./migrate"} && now.worker.before_timeout == 1h));
  CHECK(now.worker.env == Keys{"A=1"});
  CHECK((now.worker.command == Keys{"./new"} && now.worker.env_reload == EnvReload::kReplace));
  CHECK((now.worker.ready_timeout == 3min && now.worker.probation == 1s));
  CHECK((now.worker.restart == Restart::kAlways && now.worker.renewal == WorkerRenewal::kStopFirst));
  CHECK(now.haproxy.eject_slow == 1s);
  CHECK(now.gossip.join.size() == 1);
  CHECK(now.gossip.allow.size() == 1);
  CHECK(now.sidecar.solicit_interval == 7s);
  CHECK(now.log.level == LogLevel::kError);
  CHECK(now.haproxy.backends == Keys{"web"});
  CHECK(now.haproxy.adopt == Keys{"c*"});
  CHECK(now.haproxy.server_options == "check");
  CHECK(now.haproxy.reconcile_interval == 9s);
  CHECK(now.haproxy.grace == 11s);
  CHECK(now.haproxy.removal_floor == 1);
  CHECK(now.haproxy.by_backend.at("web").members.value().text == "10.0.0.0/8");
  CHECK(now.haproxy.by_backend.at("web").server_options == "check");
  CHECK_FALSE(now.haproxy.eject);
  CHECK(now.haproxy.by_backend.at("web").eject == false);
  CHECK(now.haproxy.backend_shares.size() == 2);
  CHECK(!now.haproxy.accept_shares);
  CHECK(now.haproxy.prefer == "zone");
  CHECK(now.proxy.domains == Keys{"a.com"});
  CHECK(now.proxy.routes.size() == 1);
  CHECK(now.proxy.lines.size() == 6);
  CHECK(now.trust.seeds.size() == 1);
  CHECK(now.trust.revoked.size() == 1);
}

TEST_CASE("a preference for a tag that the running sidecar lacks waits for the restart, as the tag does") {
  Loaded in_force = read("node.tags.zone = 'a'\nhaproxy.prefer = 'zone'");
  const Loaded anew = read("node.tags.rack = '7'\nhaproxy.prefer = 'rack'");
  for (int time = 0; time < 2; ++time) {
    CHECK(take_changes(anew, in_force).waiting == Keys{"node.tags", "haproxy.prefer"});
    CHECK(in_force.config.haproxy.prefer == "zone");
  }
  CHECK(take_changes(read("node.tags.zone = 'a'"), in_force).taken == Keys{"haproxy.prefer"});
  CHECK(in_force.config.haproxy.prefer.empty());
}

TEST_CASE("an access rule that a reload removes is reported, one that it adds or moves is not") {
  struct Case {
    std::string before, after, reported;
  };
  const std::string allow = "gossip.allow = ['10.0.0.0/8', 'fd00::/8']";
  const std::string members = "haproxy.backend.web.members = ['tag team=web']";
  const std::vector<Case> cases = {
      {allow, "", "gossip.allow: " + std::string(find_setting("gossip.allow")->otherwise)},
      {allow, "gossip.allow = []", "gossip.allow: " + std::string(find_setting("gossip.allow")->otherwise)},
      {allow, "gossip.allow = '0.0.0.0/0'", "gossip.allow: [\"0.0.0.0/0\"]"},
      {allow, "gossip.allow = ['fd00::/8', '10.0.0.0/8', '::1']", ""},
      {"", allow, ""},
      {"gossip.allow = []", "", ""},
      {"haproxy.backends = 'shoal'", "", "haproxy.backends: all"},
      {members, "haproxy.backend.wbe.members = ['tag team=web']", "haproxy.backend.web.members: any member"},
      {members, "haproxy.pool.web.members = ['tag team=web']", ""},
      {"haproxy.pool.web.members = []", "", "haproxy.backend.web.members: any member"},
      {"haproxy.accept_shares = false", "", "haproxy.accept_shares: true"},
      {"", "haproxy.accept_shares = false", ""},
      {"gossip.join = 'seed'", "", ""},
  };
  for (const Case& one : cases) {
    Loaded in_force = read(one.before);
    const Changes changes = take_changes(read(one.after), in_force);
    std::string reported;
    for (const RemovedRule& rule : changes.removed_rules) reported += rule.key + ": " + rule.now;
    CAPTURE(one.before);
    CHECK(reported == one.reported);
  }
}

}  // namespace changes_test
