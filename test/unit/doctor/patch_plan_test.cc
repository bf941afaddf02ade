#include "doctor/patch_plan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "config/settings_edit.h"
#include "haproxy/words.h"
#include "support/source_path.h"

namespace patch_plan_test {

using namespace shoal;
using namespace shoal::doctor;

namespace {

constexpr std::string_view kHoldScript = "-- The hold.\n";
const std::string global = "global\n  stats socket /var/run/haproxy/admin.sock level admin\n";
const std::string defaults = "defaults\n  mode http\n  timeout connect 1s\n  timeout client 9s\n  timeout server 9s\n";
const std::string frontend = "frontend www\n  bind :80\n  default_backend web\n";
const std::string plain = global + defaults + frontend + "backend web\n";

PatchInputs inputs_for(const std::string& text, const std::string& settings = "", const char* version = "3.2.26") {
  PatchInputs inputs;
  inputs.files = {{"/etc/haproxy.cfg", EditedText(text)}, {"/etc/shoal.toml", EditedText(settings)}};
  inputs.settings_file = 1;
  inputs.settings = inputs.load_settings();
  REQUIRE(inputs.settings.errors.empty());
  inputs.files[0].is_template = !inputs.settings.config.haproxy.template_file.empty();
  PatchTarget& target = inputs.targets.emplace_back();
  target.files = {0};
  target.environment.version = version;
  target.hold_script = {"/etc/hold.lua", true};
  target.to_fill = {"db.example", "web"};
  return inputs;
}

/// Returns the patched haproxy.cfg and shoal.toml, followed by a "left: " line for each finding that the patch does not
/// fix. Also checks that patching the result again changes nothing.
std::string patched(const PatchInputs& inputs) {
  const Result<Patch> patch = plan_patch(inputs, kHoldScript);
  REQUIRE(patch.ok());
  const Result<Patch> second = plan_patch(patch.value().result, kHoldScript);
  CHECK((second.ok() && second.value().fixed.empty()));
  std::string out;
  for (const PatchFile& file : patch.value().result.files) out += file.text.text();
  for (const haproxy::ConfigAdvice& advice : patch.value().left) out.append("left: ").append(advice.seen) += '\n';
  return out;
}

/// Checks that the output of patched(inputs) contains `texts` in the given order. An entry "~TEXT" instead means that
/// TEXT must not appear anywhere.
void expect(const PatchInputs& inputs, const std::vector<std::string>& texts) {
  const std::string result = patched(inputs);
  CAPTURE(result);
  std::size_t at = 0;
  for (const std::string& text : texts) {
    CAPTURE(text);
    if (text[0] != '~') at = result.find(text, at);
    CHECK((text[0] == '~' ? result.find(text.substr(1)) == std::string::npos : at != std::string::npos));
  }
}

void expect(const std::string& text, const std::vector<std::string>& texts) { expect(inputs_for(text), texts); }

}  // namespace

TEST_CASE("the rules that a patch writes are those of the packaged configuration") {
  std::ifstream file(source_path("packaging/haproxy.cfg"));
  const std::string packaged(std::istreambuf_iterator<char>(file), {});
  std::size_t rules = 0;
  for (const std::string& line : haproxy::split_list(patched(inputs_for(plain + "  cookie S insert\n")), '\n')) {
    if (line.find("shoal_") == std::string::npos && line.find("http-request") == std::string::npos) continue;
    CAPTURE(line);
    CHECK(packaged.find(line.substr(0, line.find("  # "))) != std::string::npos);
    ++rules;
  }
  CHECK(rules > 10);
}

TEST_CASE("a new hand-over keeps HAProxy 3.5 out of its default chroot, unless the file has a chroot") {
  const std::string rest = defaults + frontend + "backend web\nlisten db.example\n  mode tcp\n  bind :5432\n";
  const std::string jailed = global + "  chroot /jail\n" + rest;
  const std::string automatic = global + ".if version_atleast(3.4)\n  chroot auto\n.endif\n" + rest;
  for (const char* version : {"2.6.12", "3.4.0", "3.5.0"}) {
    CAPTURE(version);
    const std::string result = patched(inputs_for(global + rest, "", version));
    CHECK(result.find(".if version_atleast(3.5)\n  chroot /\n  .endif") != std::string::npos);
    CHECK(result.find("chroot /") == result.rfind("chroot /"));
    expect(inputs_for(result, "", "3.5.0"), {"~left:"});
    for (const std::string& text : {jailed, automatic}) expect(inputs_for(text, "", version), {"~chroot /\n"});
  }
}

TEST_CASE("a patch removes no forwarded header, because the file may stand behind a load balancer") {
  expect(plain, {"~orwarded"});
}

TEST_CASE("hard-stop-after allows a day, or the file's longest timeout") {
  expect(plain, {"hard-stop-after 24h", "~left:"});
  expect(plain + "  timeout tunnel 100000s\n", {"hard-stop-after 28h"});
  expect(plain + "backend other\n  http-request set-timeout tunnel 2d\n", {"hard-stop-after 48h"});
  expect(plain + "  timeout tunnel 0\n", {"hard-stop-after 24h"});
}

TEST_CASE("a patch adds at most eight lines to a backend, and the others once") {
  std::string text = global + defaults + frontend;
  PatchInputs inputs = inputs_for("");
  inputs.targets[0].to_fill.clear();
  const std::vector<std::string> kinds = {"",
                                          "  server a a:1\n  server b b:1\n",
                                          "  server a a:1 weight 2\n",
                                          "  http-request add-header A b\n",
                                          "  option redispatch\n  http-response del-header A\n",
                                          "  option http-server-close\n",
                                          "  retry-on 503\n"};
  for (std::size_t number = 1000; number < 3000; ++number) {
    const std::string& name = inputs.targets[0].to_fill.emplace_back("b" + std::to_string(number));
    text.append("backend ").append(name).append("\n").append(kinds[number % kinds.size()]);
  }
  inputs.files[0].text = EditedText(text);
  const Patch patch = plan_patch(inputs, kHoldScript).value();
  const haproxy::Configuration before = inputs.configuration_of(inputs.targets[0]);
  const haproxy::Configuration after = patch.result.configuration_of(inputs.targets[0]);
  std::size_t most = 0;
  for (const std::string& name : inputs.targets[0].to_fill)
    most = std::max(most, after.backend(name)->lines.size() - before.backend(name)->lines.size());
  CHECK(most == 8);
  CHECK(patch.result.files[0].text.lines() < inputs.files[0].text.lines() + 8 * inputs.targets[0].to_fill.size() + 60);
  CHECK(patch.left.empty());
}

TEST_CASE("the shared section comes below the backends' defaults, and other sections keep those") {
  expect(plain,
         {"\ndefaults base\n", "# The backends that shoal fills", "\ndefaults shoal-http from base\n", "# The hold",
          "lua.shoal_hold", "\ndefaults from base\n", "frontend www", "backend web from shoal-http\n", "~left:"});
  expect(global +
             "defaults base\n  mode tcp\ndefaults\n  timeout connect 1s\nbackend web from base # Ours.\n"
             "  mode http\n",
         {"\ndefaults shoal-http from base\n  mode http\n", "\ndefaults from base\n\ndefaults\n",
          "backend web from shoal-http # Ours.\n"});
  expect(global + "backend web\n  mode http\n",
         {"\ndefaults shoal-http\n  mode http\n", "\ndefaults\n", "backend web from shoal-http\n"});
  expect(global + defaults + "backend base\nbackend shoal-http\nbackend web\n",
         {"defaults base-2\n", "defaults shoal-http-2 from base-2\n"});

  PatchInputs apart = inputs_for(global + defaults);
  apart.files.push_back({"/etc/web.cfg", EditedText("backend web\n")});
  apart.targets[0].files = {0, 2};
  expect(apart, {"defaults shoal-http from base", "defaults from base\n\nbackend web from shoal-http", "~left:"});
}

TEST_CASE("a later backend joins the shared section of an earlier patch") {
  expect(patched(inputs_for(plain)) + "backend db.example\n  http-request add-header A b\n",
         {"backend db.example from shoal-http\n", "add-header A b", "use-server next", "~shoal-http-2", "~left:"});
}

TEST_CASE("lines stay in their backend where HAProxy could not inherit them") {
  const std::vector<std::string> inline_lines = {"backend web\n", "lua.shoal_hold if", "~ from ", "~left:"};
  expect(global + "defaults own\n  mode http\n  http-request add-header A b\nbackend web\n", inline_lines);
  expect(global + ".if 1\n" + defaults + ".endif\nbackend web\n", inline_lines);
  expect(global + "defaults own\ndefaults own\n  mode http\nbackend web\n", inline_lines);
  expect(global + defaults + "listen web\n  bind :1\n", {"listen web\n", "# The hold", "# The hand-over", "~ from "});
  expect(inputs_for(plain, "", "2.4.22"), {"~ from "});
}

TEST_CASE("a shared section does not make the next process skip a rule that it needs") {
  expect(plain + "  http-request disable-l7-retry if { path /pay }\n  http-request add-header A b\n",
         {"defaults shoal-http", "backend web from", "{ path /pay }", "http-request allow if", "add-header A b"});
  CHECK(patched(inputs_for(plain + "  http-request disable-l7-retry if { path /pay }\n")).find("request allow") ==
        std::string::npos);
}

TEST_CASE("a shared section gives no backend an option that it did not get") {
  expect(plain + "  server a a:1\nbackend db.example\n  balance first\n  server a a:1\n",
         {"defaults shoal-http from", "default-server weight 100", "defaults shoal-http-2 from",
          "backend web from shoal-http\n", "backend db.example from shoal-http-2\n"});
}

TEST_CASE("TCP backends share one frontend for the hand-over") {
  const std::string first = global + defaults + "listen web\n  mode tcp\n  bind :1\n";
  const std::string second = "listen db.example\n  mode tcp\n  bind :2\n";
  expect(first + second, {"frontend shoal-next-tcp", " name web\n", " name db.example\n", "defaults shoal-tcp",
                          "listen web from shoal-tcp", "~left:"});
  const std::string earlier = patched(inputs_for(first));
  expect(earlier + second, {" name db.example\n", " name web\n", "\ndefaults", "~left:"});
  // The patch gives each backend a `server next` line, through which an old HAProxy process passes connections to the
  // same backend in the new process after a reload. If a user copies a patched backend, the copy's line still leads to
  // the original backend, so the next patch must replace it.
  const std::string copy = "listen db.example" + earlier.substr(earlier.find("listen web") + 10);
  expect(earlier + copy,
         {"listen db.example", "  server next unix@/var/run/haproxy/handover-db.example-", "#server next", "~left:"});
}

TEST_CASE("idle clients stay with a replaced process only if it can serve them as well as the new one") {
  const auto keeps = [](const std::string& frontend_lines, const std::string& more, const std::string& settings = "") {
    const std::string text =
        patched(inputs_for(global + defaults + frontend + frontend_lines + "backend web\n" + more, settings));
    CHECK(text.find("left:") == std::string::npos);
    return text.find("idle-close-on-response", text.find("frontend www")) != std::string::npos;
  };
  const std::string other = "backend other\n  server a a:1\n";
  const std::string tls = "  bind :443 ssl crt /a\n";
  CHECK(keeps("", other));
  CHECK(!keeps("  use_backend other if LOCALHOST\n", other));
  CHECK(keeps("  use_backend other if LOCALHOST\n", "backend other\n  http-request deny\n"));
  CHECK(!keeps("  use_backend %[req.hdr(host)]\n", other));
  CHECK(!keeps("  http-request deny if { nbsrv(other) 0 }\n", other));
  CHECK(!keeps("", "  http-request deny if !{ srv_is_up(other/a) }\n" + other));
  CHECK(!keeps("  filter spoe config /a\n", ""));
  CHECK(!keeps("  timeout client 15m\n", ""));
  CHECK(keeps("  timeout client 15m\n  timeout http-keep-alive 9s\n", ""));
  CHECK(keeps("  timeout client 15m\n", "  # shoal: servers\n",
              "[haproxy]\ntemplate = \"/t\"\nconfig_file = \"/c\"\nmode = \"render\"\n"));
  CHECK(!keeps("", "  default-server ssl verify none sni ssl_fc_sni\n"));
  CHECK(!keeps("", "  balance hash var(txn.user)\n  hash-type consistent\n"));
  CHECK(!keeps("", "  acl tls ssl_fc\n  ignore-persist if !tls\n"));
  CHECK(keeps("", "  acl tls ssl_fc\n  http-request deny if !tls\n"));
  CHECK(!keeps(tls, "  default-server send-proxy-v2-ssl\n"));
  CHECK(keeps(tls, "  default-server send-proxy-v2\n"));
  CHECK(!keeps(tls, "", "[haproxy]\nserver_options = \"ssl verify none sni ssl_fc_sni\"\n"));
  CHECK(!keeps("  option httpclose\n", ""));
  CHECK(keeps("  option httpclose\n  option http-keep-alive\n", ""));
  CHECK(keeps("  option httpclose\n  option http-server-close\n", ""));
}

TEST_CASE("a patch hands no request over that the new process would serve wrongly") {
  const std::string sni = "  server a a:1 ssl verify none sni ssl_fc_sni\n";
  expect(plain + sni, {"lua.shoal_hold", "~server next", "~shoal_next", "~left:"});
  expect(plain + "  mode tcp\n" + sni, {"lua.shoal_hold", "~server next", "~left:"});
  expect(global + defaults + frontend + "  option idle-close-on-response\nbackend web\n" + sni,
         {"~server next", "left: the backend web can have no hand-over"});
  expect(plain + "  stick-table type string size 1k\n  stick on ssl_fc_sni\n  cookie S insert\n",
         {"be_name if { stopping } { be_conn_free eq 0 }", "server next", "~shoal_serve_until", "~left:"});
}

TEST_CASE("a patch keeps the default pool-purge-delay, unless the file has its own") {
  expect(plain + "  default-server maxconn 50\n", {"server_options", "pool-purge-delay 100ms"});
  expect(plain + "  default-server tcp-ut 5s\n", {"server-template", "pool-purge-delay 100ms"});
  expect(plain + "  server a a:1 pool-purge-delay 1m\n", {"server_options", "pool-purge-delay 1m"});
}

TEST_CASE("a patch takes no retries away, and shortens no queue") {
  expect(plain + "  compression algo gzip\n", {"~retries", "~retry-on", "~left:"});
  expect(plain + "  compression algo gzip\n  retries 1\n", {"retry-on conn-failure", "~last_try", "~left:"});
  expect(plain + "  compression algo gzip\n  retry-on empty-response\n", {"~retries", "left: ", "more than two"});
  expect(global + "defaults\n  mode http\nbackend web\n", {"timeout connect 4s", "timeout queue 24h"});
}

TEST_CASE("tasks do not go down sooner than the server lines") {
  expect(plain + "  server a a:1 check observe layer7\n", {"observe layer7\"", "~error-limit", "~on-error"});
  expect(plain + "  server a a:1 check inter 9s\n", {"inter 9s", "~fastinter"});
  expect(plain + "  option httpchk\n  server a a:1 check\n", {"server_options", "~fastinter", "~left:"});
  expect(plain + "  server a a:1 check\n", {"~server_options"});
}

TEST_CASE("new sockets are where HAProxy can create them, whoever starts it") {
  const std::string rest = defaults + "backend web\n";
  expect(rest, {"stats socket /dev/shm/haproxy-admin-", "bind unix@/dev/shm/handover-", "~/var/run"});
  expect("global\n  stats socket ipv4@:9 level admin\n" + rest, {"bind unix@/dev/shm/handover-", "~/var/run"});
  expect("global\n  pidfile /own/pid\n" + rest, {"stats socket /own/haproxy-admin-", "bind unix@/own/handover-"});
  expect("global\n  chroot /jail\n" + rest, {"stats socket /var/run/haproxy-admin-", "bind unix@/jail/"});
}

TEST_CASE("two HAProxies on one host do not get the same new sockets") {
  const auto socket_of = [](const char* file, const char* port, const char* name) {
    PatchInputs inputs = inputs_for(defaults + "listen web\n  bind :" + port + "\n");
    inputs.files[0].path = file;
    const std::string text = patched(inputs);
    return text.substr(text.find(name), text.find(".sock", text.find(name)) - text.find(name));
  };
  for (const char* name : {"haproxy-admin", "handover"}) {
    CHECK(socket_of("/a.cfg", "1", name) != socket_of("/a.cfg", "2", name));
    CHECK(socket_of("/a.cfg", "1", name) != socket_of("/b.cfg", "1", name));
  }
}

TEST_CASE("a hold without Lua leaves room below a small maxconn") {
  PatchInputs inputs = inputs_for("global\n  maxconn 200\n" + plain);
  inputs.targets[0].has_lua = false;
  expect(inputs,
         {"defaults shoal-http", "pause 25ms if", "{ act_conn le 150 } || ", "{ uptime lt 3 }", "pause 1600ms"});
}

TEST_CASE("slots are for one backend, and never have on-marked-down") {
  const std::string cuts = " on-marked-down shutdown-sessions";
  expect(plain + "  default-server" + cuts + "\n", {"  #default-server", "~server-template", "~slots"});
  expect(global + defaults + "  default-server tcp-ut 5s" + cuts +
             " # why\nbackend other\n  server a 10.0.0.1:1\nlisten db.example\n  mode tcp\n  bind :1\n",
         {"default-server tcp-ut 5s # why", "10.0.0.1:1" + cuts, "server-template shoal- 1-50",
          "[haproxy.backend.\"db.example\"]\nmethod = \"slots\"", "~[haproxy]", "~idle-close-on-response", "~left:"});
}

TEST_CASE("new rules keep HAProxy's order where the operator's do not") {
  expect(
      plain + "  redirect location /new if { path /old }\n  http-request add-header X-Own 1\n",
      {"lua.shoal_hold", "set-var(txn.shoal_next)", "allow if { var(txn.shoal_backend)", "redirect location", "X-Own"});
}

TEST_CASE("slots of a static algorithm get the weight of a written file's servers") {
  const std::string slots = plain + "  balance static-rr\n  server-template shoal- 1-4 127.0.0.1:1 disabled";
  const auto written = [&slots](const std::string& rest) {
    return inputs_for(slots + rest + "\n  # shoal: servers\n", "[haproxy]\ntemplate = \"/t\"\nconfig_file = \"/c\"\n");
  };
  for (const char* weight : {"", " weight 5", " weight 100"}) {
    expect(written(weight), {"balance static-rr", "127.0.0.1:1 disabled weight 100\n"});
  }
  expect(slots + "\n", {"balance static-rr", "~weight 100"});
}

TEST_CASE("new rules keep HAProxy's order, and stay out of conditions and comments") {
  expect(
      plain +
          "\t.if 1\n\t# Ours.\n\thttp-request allow if LOCALHOST\n\t.endif\n\t# TLS\n\tredirect scheme https unless { "
          "ssl_fc }\n\t.if 1\n\tbalance random\n\t.endif\n\n# Next\n",
      {"http-request disable-l7-retry unless", "http-request lua.shoal_hold", "allow if { var(txn.shoal_backend)",
       "backend web from shoal-http\n\ttcp-response", "\t.if 1\n\t# Ours.\n\thttp-request allow",
       "# TLS\n\tredirect scheme https unless { ssl_fc } || { var(", "\t.endif\n\tuse-server next",
       "not a worker.\n\n# Next"});
  expect(defaults + frontend + "backend web",
         {"global\n  stats socket /dev/shm/haproxy-admin-", "lua-load", "\ndefaults base\n", "~\nglobal"});
}

TEST_CASE("the hand-over's socket can be reached") {
  const std::string rest = defaults + frontend + "backend web\n";
  expect(global + "  chroot /jail/\n  uid 9\n" + rest,
         {"bind unix@/jail/handover-", "mode 600 uid 9", "server next unix@/handover-", "~left:"});
  expect(global + "  chroot auto\n" + rest, {"bind abns@handover-", "server next abns@handover-", "~left:"});
  expect(global + "  unix-bind prefix /p/\n" + rest, {"bind unix@/handover-", "server next unix@/p/", "~left:"});
}

TEST_CASE("a socket that others may open does not become an admin socket") {
  const std::string text = "global\n  stats socket /run/a.sock mode 666\n" + defaults + "backend web\n";
  expect(inputs_for(text, "haproxy.socket = [\n  \"/run/a.sock\",\n] # Mine.\n"),
         {"mode 666\n  stats socket /run/haproxy-admin-", ".sock mode 660 level admin",
          "haproxy.socket = \"/run/haproxy-admin-", ".sock\" # Mine.\n"});
}

TEST_CASE("tasks get the options that the server lines agree on") {
  expect(plain +
             "  server a a:1 ssl ca-file /ca maxconn 5 weight 2\n  server b b:1 ssl ca-file /ca maxconn 9\n  server c "
             "c:1 backup\n",
         {"date(5000,ms)", "maxconn 5 weight 100", "maxconn 9 weight 50", "server tls-files", " ssl ca-file /ca\"",
          "differ in `maxconn`", "differ in `weight`", "is a `backup`"});
}

TEST_CASE("the pace of a check that never ran is not copied, and a last backup line is no question") {
  expect(plain + "  server a a:1 fall 1\n", {"~server_options"});
  expect(plain + "  server a a:1 fall 1 check\n", {"server_options", "fall 1"});
  expect(plain + "  server sorry a:1 backup\n", {"date(5000,ms)", "~left:"});
}

TEST_CASE("tasks get the options of a backend whose servers are all backups, but not those of a last page") {
  const std::string backup = " ssl verify none check port 81 backup\n";
  expect(plain + "  server a a:1" + backup + "  server b b:1" + backup,
         {"ssl verify none", " port 81\"", "is a `backup`"});
  expect(plain + "  server sorry a:1 ssl verify none backup\n", {"~server_options"});
}

TEST_CASE("a patch does not change which backends seem to be meant for tasks") {
  const auto guesses = [](const PatchInputs& inputs) {
    std::string out;
    for (const auto& one : haproxy::candidate_backends(inputs.configuration_of(inputs.targets[0]), {}))
      out.append(one.name).append(one.is_prepared ? " prepared" : "").append(one.gets_requests ? "\n" : " unused\n");
    return out;
  };
  const PatchInputs inputs =
      inputs_for(plain +
                 "  server a a:1\nbackend spare\n  server a a:1\n"
                 "listen db.example\n  bind :1\n  balance random\n  server a a:1 check backup\n"
                 "backend onward\n  server any 0.0.0.0\n"
                 "listen health\n  bind :2\n  monitor-uri /\n  monitor fail if { nbsrv(web) lt 1 }\n");
  CHECK(guesses(inputs) == "web\nspare unused\ndb.example\n");
  CHECK(guesses(plan_patch(inputs, kHoldScript).value().result) == guesses(inputs));
}

TEST_CASE("a value that the settings refuse costs no other option") {
  expect(plain + "  server a a:1 ssl verify none maxconn 2000000\n", {"ssl verify none maxconn 2000000\"", "~left:"});
  expect(plain + "  server a a:1 ssl verify none maxconn 1k\n",
         {"ssl verify none\"", "left: ", "cannot have `maxconn 1k`"});
}

TEST_CASE("a check that is turned off stays off, and is no finding") {
  expect(plain + "  option httpchk\n  server a a:1 no-check\n",
         {"server_options", "no-check\"", "~observe", "~inter ", "~left:"});
}

TEST_CASE("the hand-over's server has an id that no stick table remembers") {
  const std::string sticks = "  stick-table type ip size 1k peers all\n  stick on src\n";
  std::string earlier = patched(inputs_for(plain));
  earlier.erase(earlier.find(" id 1048576"), 11);
  expect(earlier, {"~id 1048576"});
  expect(earlier + sticks, {"no-ssl id 1048576 ", "~left:"});
}

TEST_CASE("a check's port is copied only if it is not the server's own") {
  expect(plain + "  server a a:81 check port 81\n  server b b:82 check port 82\n", {"~server_options", "~left:"});
  expect(plain + "  server a a:81 check port 81\n", {"~server_options"});
  expect(plain + "  server a a:8081 check port 81\n", {"server_options", " port 81"});
}

TEST_CASE("a frontend that leads to another keeps its idle clients too") {
  expect(plain + "listen outer\n  bind :1\n  server inner 127.0.0.1:80\n", {"listen outer", "idle-close-on-response"});
}

TEST_CASE("the hand-over does not delete a cookie that has a date") {
  expect(plain + "  cookie S insert maxidle 1h\n", {"replace-header Set-Cookie ^S=; ", "~left:"});
  expect(plain + "  cookie S insert\n", {"~Set-Cookie"});
}

TEST_CASE("a task cannot replace a server on several ports") {
  const std::string start = global + defaults + "listen web\n";
  expect(start + "  bind :1,:2\n  server a a\n", {"left: `server a` of the backend web takes its port"});
  expect(start + "  bind :1-9\n  server a a:+100\n", {"takes its port"});
  expect(start + "  bind :1\n  bind [::]:1\n  server a a\n", {"~left:"});
  expect(start + "  bind :1-9\n  server a a:1\n", {"~left:"});
}

TEST_CASE("a process that is replaced before it has servers chooses no backup and no other backend") {
  expect(
      global + defaults + "listen web\n  mode tcp\n  bind :1\n  server b b:1 backup\n",
      {"use-server next if { stopping } { be_conn_free eq 0 } || { stopping } { var(proc.shoal_hold_until)", "~left:"});
  for (const char* version : {"2.6.12", "3.2.26"}) {
    for (const char* rule : {"  monitor fail", "  http-request deny", "  use_backend sorry"}) {
      std::string text = global;
      text.append(defaults).append(frontend).append(rule).append(" if { nbsrv(web) lt 1 }\nbackend web\n");
      expect(inputs_for(text, "", version),
             {"shoal_hold_at_start", "-m int ge 0 }", rule, "nbsrv(web),add(", "~left:"});
    }
  }
}

TEST_CASE("a count of a backend whose name is computed is corrected too") {
  const std::string text = global + defaults + frontend +
                           "  use_backend %[var(req.pin)] if { var(req.pin),nbsrv gt 0 } { nbsrv(other) gt 0 }\n"
                           "backend other\n  server a a:1\nbackend web\n";
  const std::string rule = "{ var(req.pin),nbsrv,add(txn.shoal_stopping) gt 0 } { nbsrv(other) gt 0 }";
  expect(inputs_for(text, "", "2.6.12"), {"int(1000) if { stopping }  #", rule, "~no option", "~left:"});
  expect(text, {"int(1000) if { stopping } { var(proc.shoal_hold_until)", rule, "~left:"});
}

TEST_CASE("a pause is a hold also if a named ACL counts the servers") {
  expect(plain + "  acl empty nbsrv eq 0\n  http-request pause 1s if empty\n", {"~lua.shoal_hold", "~left:"});
  expect(plain + "  acl slow path /login\n  http-request pause 1s if slow\n", {"lua.shoal_hold"});
}

TEST_CASE("the patch creates hold.lua if it is missing") {
  PatchInputs inputs = inputs_for(plain, "", "2.6.12");
  inputs.targets[0].hold_script.exists = false;
  const PatchFile created = plan_patch(inputs, kHoldScript).value().result.files.back();
  CHECK(created.is_new);
  CHECK(created.path == "/etc/hold.lua");
  CHECK(created.text.text() == kHoldScript);
}

TEST_CASE("hold.lua is loaded like the other scripts") {
  const auto with = [](const std::string& lines) {
    return inputs_for("global\n  lua-load-per-thread /own.lua\n" + lines + plain, "", "2.6.12");
  };
  expect(with(""), {"lua-load-per-thread /etc/hold.lua", "~left:"});
  expect(with("  lua-load /etc/hold.lua\n"), {"lua-load-per-thread /etc/hold.lua", "~left:"});
  expect(with("  lua-load /more.lua\n"), {"left: hold.lua has `lua-load`"});
}

TEST_CASE("the next process adds no header and no limit to a request that is handed over") {
  const std::string ipv6 = "frontend six\n  bind :::81 v4v6\n";
  expect(plain + ipv6, {"~forwardfor"});
  expect(plain + "  option forwardfor\n", {"forwardfor except 0.0.0.0/0 if-none", "~X-Forwarded-For"});
  expect(plain + "  option forwardfor header From\n" + ipv6, {"del-header From if { var(txn.shoal_backend)"});
  expect(plain + "  option forwardfor except fd00::/8\n" + ipv6, {"~X-Forwarded-For"});
  expect(plain + "  http-request set-timeout server 5m if METH_POST\n",
         {"set-timeout server 24d if", "http-request allow", "server 5m"});
  expect(plain + ipv6 + "  option accept-invalid-http-request\n", {"accept-invalid-http-request", "\ndefaults"});
}

TEST_CASE("a backend without servers waits for tasks, unless it answers by itself") {
  const auto waits = [](const std::string& lines) {
    const PatchInputs inputs = inputs_for(defaults + "  stats uri /s\nbackend web\n" + lines);
    return !haproxy::candidate_backends(inputs.configuration_of(inputs.targets[0]), {}).empty();
  };
  CHECK(waits(""));
  CHECK(waits("  errorfile 503 /page\n  option forwardfor\n"));
  CHECK(waits("  http-request deny if METH_POST\n  http-request set-path /\n"));
  CHECK(waits("  balance random\n  http-request allow if LOCALHOST\n  http-request deny\n"));
  CHECK(!waits("  errorfile 503 /page\n"));
  CHECK(!waits("  balance random\n  http-request deny\n"));
  CHECK(!waits("  balance random\n  stats uri /stats\n"));
  CHECK(!waits("  option httpchk\n  stats uri /\n"));
  CHECK(waits("  option httpchk\n  stats uri /stats\n"));
  const std::string table = "  balance random\n  stick-table type ip size 1k\n  stick on src\n";
  const std::string borrower = "frontend www\n  http-request track-sc0 src table web\n";
  CHECK(waits(table));
  CHECK(!waits(table + borrower));
  CHECK(waits(table + borrower + "  default_backend web\n"));
}

TEST_CASE("a template is patched at its marker, and nothing comes between that and the written servers") {
  expect(
      inputs_for(
          plain + "  cookie S insert\n  # shoal: servers cookie {id}\n  server shoal-a-1 10.0.0.1:1 id 7 weight 100\n",
          "[haproxy]\ntemplate = \"/t\"\nconfig_file = \"/c\"\n"),
      {"cookie S insert dynamic", "server next", "  # shoal: servers\n  server shoal-a-1", "~left:"});
}

TEST_CASE("the hold for `monitor fail` is for its URL alone, and stands in for no other") {
  expect(global + defaults + frontend +
             "  monitor-uri /up\n  acl dead nbsrv(web) 0\n  monitor fail if dead\n  http-request deny if dead\nbackend "
             "web\n",
         {"tcp-request content lua.shoal_hold_at_start web", "{ url_end /up } || ", "{ url_end /up }  #",
          "monitor fail", "http-request lua.shoal_hold_at_start web", "http-request deny", "~left:"});
}

TEST_CASE("a hand-over is completed for lines that came after it") {
  expect(patched(inputs_for(plain)) +
             "  cookie S insert\n  http-response add-header A b\n  redirect scheme https if !{ ssl_fc }\n",
         {"http-response allow", "backend web from", "set-header Shoal-Cookie", "add-header A b",
          "!{ ssl_fc } !{ var(txn.shoal_backend)", "~left:"});
}

TEST_CASE("a hand-over from before 1.0.0 is reported, and gets no copy of the cookies that nothing would restore") {
  std::string earlier;
  for (const std::string& line : haproxy::split_list(patched(inputs_for(plain)), '\n')) {
    if (line.find("Shoal-Cookie") == std::string::npos) earlier.append(line) += '\n';
  }
  expect(earlier + "  cookie S insert\n", {"left:", "a release before 1.0.0", "~set-header Shoal-Cookie"});
}

TEST_CASE("rules that a backend inherits run only in the process that hands a request over") {
  const std::string came = "{ var(txn.shoal_backend) -m found }";
  expect(
      global + defaults + frontend +
          "defaults pool\n  mode http\n  timeout connect 1s\n"
          "  tcp-request content track-sc0 src\n  http-request set-var(txn.key) path\n  http-request add-header A b\n"
          "  http-request deny if !{ ssl_fc }\n  http-response add-header A b unless LOCALHOST\nbackend web from "
          "pool\n",
      {"track-sc0 src unless " + came + "\n", "txn.key) path\n", "add-header A b unless " + came + "\n",
       "deny if !{ ssl_fc } !" + came + "\n", "unless LOCALHOST || " + came + "\n", "backend web", "~left:"});
}

TEST_CASE("a hold script under another name is not loaded again") {
  expect(global + "  lua-load /wait.lua\n" + defaults + "backend old\n  http-request lua.shoal_hold\nbackend web\n",
         {"lua.shoal_hold if", "backend web from shoal-http", "~hold.lua"});
}

TEST_CASE("a fix that has no effect is left to a person") {
  const std::string allows =
      "defaults open\n  mode http\n  retry-on 503\n  http-request allow if LOCALHOST\nbackend other\n  server a a:1\n";
  expect(plain + allows, {"backend other\n  server a a:1\n", "left: the backend other has an unguarded `retry-on`"});
  PatchInputs overridden = inputs_for(plain + "  option httpchk\n  default-server maxconn 5\n");
  overridden.targets[0].is_hidden_from_sidecar = true;
  overridden.variables = {"SHOAL_HAPROXY_VERIFY=connect"};
  expect(overridden, {"maxconn 5\"", "~verify =", "left: the backend web selects"});
  expect(plain + "  default-server maxconn 1k\nbackend db.example\n  default-server maxconn 5\n",
         {"maxconn 5\"", "left: shoal's servers in the backend web"});
}

TEST_CASE("a setting is written in the way of its file") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"", "[haproxy.backend.web]\nmethod = \"slots\"\n"},
      {"[haproxy]\r\nbackend = 'web'",
       "[haproxy]\r\ndefault_backend = 'web'\r\n\r\n[haproxy.backend.web]\r\nmethod = \"slots\"\r\n"},
      {"[ haproxy.pool.'web' ] # x\n  eject = true\n\n[log]\n",
       "[ haproxy.pool.'web' ] # x\n  eject = true\n  method = \"slots\"\n\n[log]\n"},
      {"[haproxy]\nbackend.web.eject = true\n",
       "[haproxy]\nbackend.web.eject = true\nbackend.web.method = \"slots\"\n"},
      {"haproxy = { eject = true }\n", "haproxy = { eject = true, backend.web.method = \"slots\" }\n"},
      {"haproxy.backend.web.method = \"\"\"\nauto\"\"\" # ]\n", "haproxy.backend.web.method = \"slots\" # ]\n"},
  };
  const haproxy::SettingEdit edit{"web", "method", "slots"};
  for (const auto& one : cases) {
    EditedText text(one.first);
    config::edit_settings({&edit, 1}, text);
    CHECK(text.text() == one.second);
    CHECK(config::method_of(inputs_for("", text.text()).settings.config.haproxy, "web") == config::Method::kSlots);
  }
}

}  // namespace patch_plan_test
