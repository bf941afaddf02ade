#include "haproxy/advice/config_advice.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "base/rng.h"
#include "haproxy/advice/request_rules.h"
#include "haproxy/advice/shipped_rules.h"
#include "support/source_path.h"

namespace config_advice_test {

using namespace shoal;
using namespace shoal::haproxy;

namespace {

std::string packaged() {
  std::ifstream file(source_path("packaging/haproxy.cfg"));
  std::string text(std::istreambuf_iterator<char>(file), {});
  REQUIRE(text.size() > 1000);
  return text;
}

/// Describes a sidecar that has one task in each of `backends`. Each task's server has weight 100 and a health check.
SidecarUse sidecar_with(const std::vector<std::string>& backends) {
  SidecarUse sidecar;
  sidecar.version = "2.6.20";
  for (const std::string& name : backends)
    sidecar.backends.push_back({name, "check inter 2s rise 1", false, 1, 100, 100});
  return sidecar;
}

std::vector<ConfigAdvice> advise_for(const std::string& text, const SidecarUse& sidecar) {
  const ConfigFile file{"haproxy.cfg", text};
  return advise_on_config(Configuration::read({&file, 1}, {sidecar.version, {}}), sidecar);
}

std::vector<ConfigAdvice> advise(const std::string& text, const std::vector<std::string>& pools = {"shoal"}) {
  return advise_for(text, sidecar_with(pools));
}

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  const std::size_t at = text.find(from);
  REQUIRE(at != std::string::npos);
  return text.replace(at, from.size(), to);
}

using Change = void (*)(SidecarUse&);

struct Case {
  std::string text;
  // The case must produce exactly one finding, whose text as formatted by check_cases() contains this string. An empty
  // string means that there must be no finding.
  std::string expected;
  Change change = nullptr;
};

void check_cases(const std::vector<Case>& cases, const std::vector<std::string>& backends = {"shoal"}) {
  for (std::size_t number = 0; number < cases.size(); ++number) {
    const Case& one = cases[number];
    SidecarUse sidecar = sidecar_with(backends);
    if (one.change != nullptr) one.change(sidecar);
    const auto found = advise_for(one.text, sidecar);
    std::string printed;
    for (const ConfigAdvice& advice : found) {
      printed +=
          (advice.severity == Severity::kError ? "error: " : "warning: ") + advice.seen + "; " + advice.fix + "\n";
    }
    CAPTURE(number);
    CAPTURE(one.expected);
    CAPTURE(printed);
    CHECK(found.size() == (one.expected.empty() ? 0U : 1U));
    CHECK(printed.find(one.expected) != std::string::npos);
  }
}

/// Returns packaging/haproxy.cfg with `lines` appended. They extend its last section, `backend shoal`, unless they
/// start a new section.
std::string with(const std::string& lines) { return packaged() + lines + "\n"; }
std::string with_global(const std::string& lines, const std::string& text = packaged()) {
  return replaced(text, "global\n", "global\n" + lines + "\n");
}
std::string with_frontend(const std::string& lines, const std::string& text = packaged()) {
  return replaced(text, "frontend www\n", "frontend www\n" + lines + "\n");
}

void checks_first(SidecarUse& sidecar) { sidecar.check_first = true; }
void cannot_read(SidecarUse& sidecar) { sidecar.reads_config = false; }
void uses_slots(SidecarUse& sidecar) { sidecar.backends[0].uses_slots = true; }
void writes_file(SidecarUse& sidecar) { sidecar.writes_file = true; }
void reloads(SidecarUse& sidecar) { sidecar.writes_file = sidecar.reloads_for_changes = true; }
void adopts(SidecarUse& sidecar) { sidecar.adopt = {"none", "x*", "o*l*-*"}; }
void weights_differ(SidecarUse& sidecar) { sidecar.backends[0].weight_min = 50; }
void set_options(SidecarUse& sidecar, const char* options) {
  sidecar.backends[0].server_options = options;
  sidecar.backends[0].options_are_built_in = false;
}

const std::string slot_line = "server-template shoal- 1-4 127.0.0.1:1 disabled check\n";
const std::string hold_rule = " lua.shoal_hold if { nbsrv le 1 }\n";
const std::string tcp_hold = "tcp-request inspect-delay 6s\ntcp-request content" + hold_rule;
const std::string start_hold = " lua.shoal_hold_at_start shoal if { nbsrv(shoal) lt 1 }\n";
const std::string last_try = "tcp-response content lua.shoal_last_try\n";
const std::string to_api = "use_backend api if { path /api }";
const std::string old_rule = "use-server next if { stopping }\n";
const std::string new_rule = "use-server next if { var(txn.shoal_next) -m found }\n";

std::string next_server(const std::string& address) { return "server next " + address + " send-proxy-v2 weight 0\n"; }

/// Returns packaging/haproxy.cfg plus a backend "api" in the style of earlier shoal releases, followed by `more`. After
/// a reload, the old HAProxy process forwards this backend's requests to the new process at `address`.
std::string with_old_api(const std::string& address, const std::string& more) {
  return with_frontend(to_api, with("backend api\nretry-on conn-failure\nhttp-reuse never\nhttp-request" + hold_rule +
                                    old_rule + next_server(address) + more));
}

std::string next_frontend(const std::string& name, const std::string& address, const std::string& backend) {
  return "frontend " + name + "\nbind " + address + " accept-proxy\ndefault_backend " + backend + "\n";
}

/// Returns packaging/haproxy.cfg with the lines that begin with `words` removed, and with `more` added to `defaults`.
/// Either argument may be empty.
std::string changed(const std::string& words, const std::string& more = "") {
  std::string out;
  const std::string text = packaged();
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = text.find('\n', at);
    const std::string line = text.substr(at, end - at);
    const std::size_t first = line.find_first_not_of(' ');
    const bool is_out = !words.empty() && first != std::string::npos && line.compare(first, words.size(), words) == 0;
    if (!is_out) out += line + "\n";
    if (line == "defaults common") out += more;
    at = end + 1;
  }
  return out;
}

}  // namespace

TEST_CASE("the packaged configuration lacks nothing") {
  for (const ConfigAdvice& advice : advise(packaged())) FAIL_CHECK(advice.seen);
}

TEST_CASE("each line that docs/haproxy.md asks for is missed, and no other") {
  struct Line {
    const char* text;
    const char* words;  // The finding must contain this text when the line is removed.
  };
  const Line lines[] = {
      {"hard-stop-after", "hard-stop-after"},
      {"option redispatch", "option redispatch"},
      {"retry-on", "retry-on"},
      {"timeout connect", "timeout connect"},
      {"http-request lua.shoal_hold ", "no hold"},
      {"option idle-close-on-response", "idle-close-on-response"},
      {"stats socket", "expose-fd listeners"},
  };
  for (const Line& line : lines) {
    CAPTURE(line.text);
    const auto found = advise(changed(line.text));
    REQUIRE(found.size() == 1);
    CHECK(found[0].seen.find(line.words) != std::string::npos);
    CHECK_FALSE(found[0].fix.empty());
  }
  check_cases({{with("option redispatch 0"), "no `option redispatch`"}, {with("no option redispatch"), "redispatch"}});
  check_cases({{changed("", "    option httpchk GET /health\n"), "option httpchk", cannot_read}});
}

TEST_CASE("a backend that repeats slow requests is reported") {
  check_cases({{with("retry-on conn-failure response-timeout 503"), "write `retry-on conn-failure 503` in place of"},
               {with("retry-on response-timeout"), "write `retry-on conn-failure` in place of"},
               {with("retry-on all-retryable-errors"), "empty-response junk-response 0rtt-rejected 500"},
               {with("retry-on response-timeout\nretries 0"), ""}});
}

TEST_CASE("a backend that sends a request to more than two workers is reported") {
  const std::string without = replaced(changed("tcp-response content"), "tcp-response inspect-delay 24d", "");
  const Change has_no_lua = [](SidecarUse& sidecar) { sidecar.has_lua = false; };
  check_cases({{without, "`tcp-response content lua.shoal_last_try`"},
               {without, "write `retries 1`", has_no_lua},
               {without + "tcp-response content accept\n", "write `retries 1`"},
               {without + "retries 1\n", ""},
               {without + "retry-on conn-failure 503\n", ""},
               // The lua.shoal_last_try rule limits retries, but not if it is in `defaults`, so the finding remains.
               // The Lua action pauses and must be called again, and HAProxy does not return to a paused rule in
               // `defaults`.
               {replaced(without, "defaults shoal-http from common\n", "defaults shoal-http from common\n" + last_try),
                "more than two workers"}});
}

TEST_CASE("rules and a script from before 1.0.0 are reported") {
  const std::string old =
      changed("tcp-response content") +
      "tcp-response content lua.shoal_last_try unless { method GET } { var(txn.shoal_tries) -m found }\n";
  const Change has_old_script = [](SidecarUse& sidecar) { sidecar.is_hold_script_outdated = true; };
  const Change has_no_other_path = [](SidecarUse& sidecar) {
    sidecar.is_hold_script_outdated = true;
    sidecar.hold_script = "/etc/haproxy/hold.lua";
  };
  check_cases({{old, "in the form of a release before 1.0.0"},
               {old, "", [](SidecarUse& sidecar) { sidecar.version = "3.4.7"; }},
               {packaged(), "write `/usr/share/shoal/hold.lua` in place of", has_old_script},
               {packaged(), "replace it with this release's hold.lua", has_no_other_path}});
}

TEST_CASE("the last try is neither advised nor left beside a filter") {
  const std::string without = changed("tcp-response content");
  const std::string with = without + last_try;
  check_cases({{with, ""},
               {with + "compression algo gzip\n", "beside a filter (`compression`)"},
               {with_frontend("http-request cache-use pages", with), "beside a filter (`cache-use`)"},
               {without + "compression algo gzip\n", "write `retries 1`"},
               {without + "compression algo gzip\nretries 1\n", ""}});
}

TEST_CASE("a backend that can mix a refused upload with the next request is reported") {
  const std::string without = changed("http-request set-header Connection close");
  check_cases({{without, "after an upload over HTTP/2"},
               {without, "", [](SidecarUse& sidecar) { sidecar.version = "3.4.7"; }},
               {without + "http-reuse never\n", ""},
               {without + "option http-server-close\n", ""}});
}

TEST_CASE("a tunnel is reported only where it would get past one of the user's rules") {
  const std::string rule = "http-request deny if { path_beg /admin }";
  const std::string no_connect = changed("http-request deny deny_status 405");
  const std::string no_upgrade = changed("http-request del-header ^(upgrade");
  check_cases({{with_frontend(rule, packaged()), ""},
               {no_connect, ""},
               {with_frontend(rule, no_connect), "if METH_CONNECT"},
               {no_connect + rule + "\n", "if METH_CONNECT"},
               {with_frontend(rule + "\nhttp-request deny if { method CONNECT }", no_connect), ""},
               {with_frontend(rule, no_upgrade), "req.fhdr(upgrade)"},
               {with_frontend(rule, no_upgrade), "", [](SidecarUse& sidecar) { sidecar.version = "3.2.10"; }}});
}

TEST_CASE("a rule that reads a request's length with 32 bits is reported") {
  check_cases({{replaced(packaged(), "hdr(content-length),add(0)", "hdr_val(content-length)"), "overflows"},
               {with_frontend("acl big req.hdr_val(Content-Length) gt 9", packaged()), "hdr(Content-Length),add(0)"},
               {with_frontend("acl big res.hdr_val(content-length) gt 9", packaged()), ""}});
}

TEST_CASE("sections, their defaults and comments are read as HAProxy does") {
  const std::string text =
      "global\n stats socket /s expose-fd listeners # x\n hard-stop-after 60s\n"
      "defaults a\n mode tcp\n timeout connect 1s\n option redispatch 1\n"
      "defaults b\n mode tcp\n timeout connect 1s\n #option redispatch 1\n"
      "frontend f\n bind :1\n use_backend %[src]\nbackend one from a\n balance roundrobin\n"
      " server a 10.0.0.1:1 weight 100\nbackend two\n server \"a # b\" 10.0.0.1:1 weight 100\n";
  CHECK(advise(text, {"one"}).empty());
  const auto found = advise(text, {"two", "none"});
  REQUIRE(found.size() == 1);
  CHECK(found[0].seen == "the backend two has no `option redispatch`");
}

TEST_CASE("whatever a file has in it is read") {
  Rng rng(11);
  const std::string text = packaged();
  for (int round = 0; round < 300; ++round) {
    std::string broken = text.substr(rng.below(text.size()), rng.below(std::uint64_t{4000}));
    for (int i = 0; i < 20 && !broken.empty(); ++i) {
      broken[rng.below(broken.size())] = static_cast<char>(rng.below(std::uint64_t{256}));
    }
    CHECK(advise(broken).size() < 20);
  }
}

TEST_CASE("a retry-on is reported with the methods that its rules leave unguarded") {
  const std::string all = "POST, PATCH, LOCK, unknown methods";
  const std::string off = "http-request disable-l7-retry ";
  const std::string backend = "backend shoal\n";
  const std::string guarded_frontend = "frontend f\ndefault_backend shoal\n" + off + "unless METH_GET\n";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {backend, all},
      {backend + "#" + off, all},
      {backend + off, ""},
      {backend + off + "if METH_POST", "PATCH, LOCK, unknown methods"},
      {backend + off + "if METH_POST || { method PATCH LOCK }", "unknown methods"},
      {backend + off + "if METH_GET", all},
      {backend + off + "if !METH_GET ! METH_PUT", ""},
      {backend + off + "if !{ method GET HEAD }", ""},
      {backend + off + "unless METH_GET or METH_OPTIONS", ""},
      {backend + off + "unless { method GET \"POST\" }", "POST"},
      {backend + off + "unless { method -i get patch }", "PATCH"},
      {backend + off + "unless { method -f /etc/methods }", all},
      {backend + off + "unless { method GET", all},
      {backend + off + "unless METH_GET { path /a }", ""},
      {backend + off + "if !METH_GET { path /a }", all},
      {backend + "acl safe method GET\n" + off + "unless safe", ""},
      {backend + "acl safe method GET\n" + off + "if !safe\nacl safe method POST", "POST"},
      {backend + "http-request allow if { src 10.0.0.1 }\n" + off, all},
      {backend + "retry-on conn-failure", ""},
      {backend + "retry-on 503\nretry-on none", ""},
      {backend + "retry-on all-retryable-errors", all},
      {backend + "retries 0", ""},
      {backend + "mode tcp", ""},
      {off + "unless METH_GET\n" + backend, ""},
      {"defaults\nmode http\n" + backend, ""},
      {"defaults next from base\n" + backend, all},
      {"defaults other\nbackend shoal from base", all},
      {guarded_frontend + backend, ""},
      {guarded_frontend + "frontend g\nuse_backend shoal if TRUE\n" + backend, all},
      {guarded_frontend + "frontend g\nuse_backend %[req.hdr(host)]\n" + backend, all},
      {"backend static\nserver a 10.0.0.1:80", all},
      {"listen page\nstats enable", ""},
  };
  for (const auto& one : cases) {
    std::string methods;
    for (const ConfigAdvice& advice : advise("defaults base\nmode http\nretry-on empty-response\n" + one.first)) {
      const std::size_t at = advice.seen.find("it repeats ");
      if (at != std::string::npos) methods += advice.seen.substr(at + 11);
    }
    CAPTURE(one.first);
    CHECK(methods == one.second);
  }
}

TEST_CASE("a finding has the file and line of its cause, and its backend") {
  const std::string text = packaged();
  const auto found = advise(text + "default-server ssl\n");
  REQUIRE(found.size() == 1);
  CHECK(found[0].location == "haproxy.cfg:" + std::to_string(std::count(text.begin(), text.end(), '\n') + 1));
  CHECK(found[0].backend == "shoal");
  CHECK(advise("").empty());
}

TEST_CASE("the examples in the packaged configuration have no finding") {
  std::string text = packaged();
  for (const char* start : {"#http-request", "#use_backend sorry", "#use_backend api", "#backend", "#listen"}) {
    text = replaced(text, start, start + 1);
  }
  while (text.find("\n#    ") != std::string::npos) text = replaced(text, "\n#    ", "\n    ");
  text += "backend api from shoal-http\n" + last_try + new_rule + next_server("/run/haproxy/handover.sock");
  check_cases({{text, ""}}, {"shoal", "api", "db"});
}

TEST_CASE("the words of default-server that added servers lack are named") {
  const Change own_options = [](SidecarUse& sidecar) { set_options(sidecar, "check inter 1s no-ssl"); };
  check_cases({
      {with("default-server ssl verify none"),
       "error: shoal's servers in the backend shoal do not get `ssl`, `verify` from `default-server`; write "
       "`server_options = \"check inter 2s rise 1 ssl verify none\"` under [haproxy.backend.shoal]"},
      {changed("", "default-server send-proxy-v2\n"), "error: shoal's servers in the backend shoal do not get `send-"},
      {changed("", "default-server send-proxy\n") + "default-server no-send-proxy\n", ""},
      {with("default-server maxconn 9"), "warning: shoal's servers in the backend shoal do not get `maxconn`"},
      {with("default-server inter 3s"), "\"check rise 1 inter 3s\""},
      {with("default-server no-check"), "`no-check`"},
      {with("default-server check inter 2000 fall 3 weight 5 init-addr none no-ssl verify none"), ""},
      {with("default-server ssl inter 3s"), "", own_options},
      {with("default-server inter 3s"), "", [](SidecarUse& sidecar) { set_options(sidecar, "maxconn 5"); }},
      {with("default-server tcp-ut 5s"), "`method = \"slots\"` under [haproxy.backend.shoal]"},
      {with("default-server on-marked-down shutdown-sessions"), "; remove `on-marked-down` from this line"},
      {with("default-server on-marked-down shutdown-sessions\n" + slot_line), "error: `on-marked-down` applies",
       uses_slots},
      {with("default-server on-marked-down shutdown-sessions"), "error: `on-marked-down` applies", writes_file},
      {with("default-server on-marked-down shutdown-sessions"), "", reloads},
      {with("default-server socks4 10.0.0.1:1"), "error: shoal's servers in the backend shoal cannot have `socks4`"},
      {with("default-server ssl\n" + slot_line), "", uses_slots},
      {with("default-server ssl"), "", reloads},
      {with("default-server ssl"), "until a reload", writes_file},
      {with("default-server port 8008"), "warning: shoal's servers"},
      {with("option httpchk\ndefault-server port 8008"), "error: shoal's servers",
       [](SidecarUse& use) { use.check_first = true; }},
      {with(".if feature(SOMETHING) || !feature(SOMETHING)\ndefault-server ssl\n.endif"), "warning: shoal's servers"},
      {with("server a 10.0.0.1:1 weight 100 ssl verify none\nserver b 10.0.0.2:1 weight 100 ssl verify none"),
       "has `ssl`, and shoal's servers do not; write `server_options = \"check inter 2s rise 1 ssl verify none\"`"},
      {with("server a 10.0.0.1:1 weight 100 ssl\nserver b 10.0.0.2:1 weight 100"), ""},
      {with(""), "error: the server options of the backend shoal have `hash-key`",
       [](SidecarUse& sidecar) { set_options(sidecar, "hash-key addr"); }},
  });
}

TEST_CASE("a check that decides who serves is kept, and has to pass first") {
  const std::string advice = "; set `haproxy.verify = \"check\"`";
  const Change no_check = [](SidecarUse& sidecar) { set_options(sidecar, "maxconn 5"); };
  check_cases({
      {with("option httpchk GET /primary"), advice, cannot_read},
      {with("option httpchk GET /primary"), ""},
      {with("option httpchk GET /primary"), "", [](SidecarUse& use) { cannot_read(use), checks_first(use); }},
      {with("option pgsql-check user a"), "selects its servers by `option pgsql-check`", cannot_read},
      {with("option redis-check\n" + slot_line), advice, [](SidecarUse& use) { cannot_read(use), uses_slots(use); }},
      {with("option httpchk\noption tcp-check\ntcp-check connect"), "", cannot_read},
      {with("option tcp-check\ntcp-check expect string master"), "selects its servers by `option tcp-check`",
       cannot_read},
      {with("tcp-check expect string master\noption tcp-check"), "selects its servers by `option tcp-check`",
       cannot_read},
      {with("server shoal-a-1 10.0.0.1:1 check port 9000"), "selects its servers by `port`", reloads},
      {with("option httpchk\nserver shoal-a-1 10.0.0.1:1 check"), "each reload starts with all servers up", reloads},
      {with("option httpchk\nserver shoal-a-1 10.0.0.1:1 check\nload-server-state-from-file global"), "is UP at once",
       reloads},
      {with("server shoal-a-1 10.0.0.1:1 check port 9\nload-server-state-from-file global"), "is UP at once", reloads},
      {with("server shoal-a-1 10.0.0.1:1 check port 9 init-state down\nload-server-state-from-file global"), "",
       reloads},
      {with("option httpchk"), "have no `check`; add `check` to server_options", no_check},
      {with("option external-check"), "error: the backend shoal has `option external-check`"},
      {with("option external-check"), "warning: the backend shoal has `option external-check`", no_check},
  });
}

TEST_CASE("weights that give other shares than expected are reported") {
  const std::string three = "server old-a 10.0.0.1:1\nserver old-b 10.0.0.2:1\nserver old-c 10.0.0.3:1\n";
  check_cases({
      {with(three), "97 % of the requests go to 1 of 4 servers; write `default-server weight 100` above your `server`"},
      {with(three + "server old-d 10.0.0.4:1 weight 1"), "1 of 5 servers; add `weight 100`"},
      {with(three), "97 %",
       [](SidecarUse& sidecar) {
         sidecar.backends[0] = {"shoal", "check"};
       }},
      {with(three), "", [](SidecarUse& sidecar) { sidecar.backends[0] = {"shoal", "check", false, 2, 1, 1}; }},
      {with(three), "1 of 3 servers", adopts},
      {with("server old-a 10.0.0.1:1"), "", adopts},
      {with("server-template a 3-7 a.test:1\nserver-template b 5 b.test:1"), "1 of 11 servers"},
      {with("default-server weight 100\n" + three), ""},
      {with("server a 10.0.0.1:1 weight 50\nserver b 10.0.0.1:1 disabled"), ""},
      {with("server shoal-a-1 10.0.0.1:1 weight 1"), "", writes_file},
      {with("option httpchk"), "lags behind that check", writes_file},
      {with("balance first\n" + three), ""},
      {with("balance first"), "`balance first` ignores", weights_differ},
      {with("balance hdr(host)"), "cannot add servers; write `hash-type consistent`"},
      {with("balance hdr(host)\n" + slot_line), "`balance hdr(host)` ignores", weights_differ},
      {with("balance uri\nhash-type consistent"), "", weights_differ},
      {with("balance random(3)"), "", weights_differ},
  });
}

TEST_CASE("persistence that does not work with shoal's servers is reported") {
  const std::string table = slot_line + "retries 1\nstick on src\nstick-table type ip size 1k peers all";
  check_cases({
      // There is no finding, because the sidecar enables dynamic cookies at run time.
      {with("cookie S insert indirect"), ""},
      {with("cookie S insert\noption persist"), "error: the backend shoal has `option persist`"},
      {with("option persist"), ""},
      {with("cookie S insert\nforce-persist if TRUE"), "`force-persist` applies to all"},
      {with("cookie S insert\nforce-persist if LOCALHOST"), ""},
      {changed("set-var proc.") + "cookie S insert\n", "its hold ends at the first restored server"},
      {with("cookie S"), "write `cookie S insert"},
      {with("cookie S insert\nserver shoal-a-1 10.0.0.1:1 cookie a"), "the written `cookie` values", writes_file},
      {with("cookie S insert\nserver shoal-a-1 10.0.0.1:1 cookie a"), "", reloads},
      {with("cookie S insert\nserver shoal-a-1 10.0.0.1:1"), "no `cookie` value", reloads},
      {with("cookie S insert dynamic\ndynamic-cookie-key k\nserver shoal-a-1 10.0.0.1:1"), "", reloads},
      {with(table), "add `srvkey addr`", uses_slots},
      {with(table + " srvkey addr"), "", uses_slots},
      {with(table), ""},
      {with(table), "was restarted at its address", [](SidecarUse& use) { use.backends[0].has_restarted_task = true; }},
      {with(slot_line + "cookie S insert"), "the slots of the backend", uses_slots},
      {with(slot_line + "cookie S insert dynamic\ndynamic-cookie-key k"), "", uses_slots},
      {with("cookie S insert\nserver-template shoal- 9 127.0.0.1:1 disabled cookie a"), "of their own", uses_slots},
      {with("cookie S insert\nserver shoal-1 127.0.0.1:1 disabled cookie a"), "", uses_slots},
      {with("cookie S insert\nserver a 10.0.0.1:1 weight 100"), "by `cookie`, and the static `server` a"},
      {with("cookie S insert dynamic\ndynamic-cookie-key k\nserver a 10.0.0.1:1 weight 100"), "", writes_file},
      {with("cookie S insert"), "no `cookie` value", writes_file},
      {with(table + "\nserver a 10.0.0.1:1 weight 100"), "by `stick`"},
      {with("stick on src\nstick-table type ip size 1k\nserver a 10.0.0.1:1 weight 100"), ""},
      {with("balance uri\nhash-type consistent"), "", writes_file},
      {with("balance uri\nhash-type consistent"), "rise 1 hash-key addr-port\"",
       [](SidecarUse& sidecar) {
         writes_file(sidecar);
         sidecar.version = "3.0.11";
       }},
  });
}

TEST_CASE("a rule that depends on a server's cookie value is reported") {
  const auto routed = [](const std::string& lines) {
    return with_frontend(
        lines, with("cookie S insert\nbackend old\nretry-on none\ncookie S insert\nserver o o:1 cookie old1"));
  };
  const std::string broken = "depends on the value of the `cookie` S, which tasks in the backend shoal do not have";
  for (const char* lines :
       {"use_backend shoal if { req.cook(S) a b }", "acl mine cook_beg(S) -i A", "acl mine req.cook(S) old1 a",
        "use_backend old unless !{ hdr_sub(Cookie) S=a }", "acl mine req.cook(S) -f /values",
        "acl mine cook(S) -m reg ^a", "use_backend %[req.cook(S),map(/values,shoal)]",
        "acl mine req.cook(S),map(/values) -m found",
        "http-request set-var(txn.s) req.cook(S)\nuse_backend shoal if { var(txn.s) -m str a }"})
    check_cases({{routed(lines), broken}});
  for (const char* lines :
       {"use_backend old if { req.cook(S) old1 }", "use_backend old if { req.cook(S) -m beg old }",
        "use_backend old if { hdr_sub(cookie) S=old }", "acl has req.cook(S) -m found", "acl has req.cook_cnt(S) gt 0",
        "acl has hdr_sub(cookie) S=", "acl other req.cook(T) a", "acl other hdr_sub(cookie) XS=a",
        "http-request capture req.cook(S) len 9", "http-request set-var(txn.s) req.cook(S)"})
    check_cases({{routed(lines), ""}});
  const std::string rule = "use_backend shoal if { req.cook(S) a }";
  const std::string slots = "cookie S insert\nserver-template shoal- 9 127.0.0.1:1 disabled cookie a";
  check_cases(
      {{with_frontend(rule, with("cookie S insert\nserver shoal-1 127.0.0.1:1 disabled cookie a")), "", uses_slots},
       {with_frontend(rule, with(slots)), "of their own; a rule depends on this cookie's value", uses_slots},
       {with_frontend(rule, with("cookie S insert\nserver a a:1 weight 100 cookie a")), broken,
        [](SidecarUse& sidecar) { sidecar.backends[0].replaces_servers = true; }}});
}

TEST_CASE("slots that a reload changes are reported") {
  const std::string state = "load-server-state-from-file global\n";
  check_cases({
      {with(state + slot_line), "write `slot.invalid:1 init-addr last,127.0.0.1` in place of `127.0.0.1:1`",
       uses_slots},
      {with(state + "server-template shoal- 4 slot.invalid:1 init-addr last,127.0.0.1"), "", uses_slots},
      {with(state + "server-template shoal- 4 slot.invalid:1 init-addr last slowstart 9s"), "have `slow", uses_slots},
      {with("load-server-state-from-file none\n" + slot_line), "", uses_slots},
      {with(state), ""},
      {with("default-server check-proto h2\n" + slot_line), "", uses_slots},
      {with("server-template shoal- 4 127.0.0.1:1 disabled check-proto h2 curves X"), "`check-proto`, `curves`",
       uses_slots},
      {with(state + "server shoal-a-1 10.0.0.1:1"), "have no `check`", reloads},
      {with(state + "server shoal-a-1 10.0.0.1:1"), "", writes_file},
      {with("default-server slowstart 9s\n" + slot_line), "have `slowstart`", uses_slots},
      {with(slot_line + "server a 10.0.0.1:1 weight 100 send-proxy"), "add `send-proxy` to `server-template shoal-`",
       uses_slots},
  });
}

TEST_CASE("lines that name a server of shoal's are reported") {
  const std::string old = "server old-a 10.0.0.1:1 weight 100\n";
  check_cases({
      {with(old + "use-server old-a if TRUE"), ""},
      {with(old + "use-server old-a if TRUE"), "`use-server` names the server old-a, which shoal takes over", adopts},
      {with(old + "http-request deny if { srv_is_up(old-a) }"), "`srv_is_up` names the server old-a", adopts},
      {with_frontend("http-request set-header a %[srv_conn(shoal/shoal-1)]", with(slot_line)), "`srv_conn`",
       uses_slots},
      {with(old + "backend b\nserver a 10.0.0.1:2 track shoal/old-a"), "`track` names the server shoal/old-a", adopts},
      {with("use-server old-%[req.hdr(a)] if TRUE"), "computes a server's name"},
      {with(old + "use-server old-%[req.hdr(a)] if TRUE"), ""},
      {with("http-send-name-header Host"), "sends a server's name as its Host"},
      {with("http-send-name-header X-Server"), ""},
  });
}

TEST_CASE("whatever sees the empty backend after a reload is reported") {
  const Change old_release = [](SidecarUse& sidecar) { sidecar.version = "2.6.12"; };
  const std::string no_hold = changed("http-request lua.shoal_hold ");
  const std::string sorry = "use_backend sorry if { nbsrv(shoal) lt 1 }\n";
  const std::string monitor = "acl dead nbsrv(shoal) lt 1\nmonitor fail if dead\n";
  const std::string deny = "http-request deny unless { be_conn_free(shoal) gt 0 }\n";
  check_cases({
      {no_hold, "error: the backend shoal has no hold"},
      {no_hold, "warning: the backend shoal has no hold", writes_file},
      {no_hold, "", reloads},
      {no_hold + "server a 10.0.0.1:1 weight 100\n", ""},
      {no_hold + "http-request pause 50ms if { nbsrv eq 0 }\n", ""},
      // A hold is a rule that makes requests wait until the backend has servers. A hold in the frontend is not enough,
      // because requests that an old HAProxy process forwards after a reload bypass that frontend.
      {with_frontend("http-request" + start_hold, no_hold), "has no hold"},
      {no_hold + "http-request allow if LOCALHOST\nhttp-request" + hold_rule, "has no hold"},
      {no_hold + "http-request allow if LOCALHOST || " + std::string(kNeedsNoHold) + "\nhttp-request" + hold_rule,
       "no hold comes before it"},
      {with_frontend("use_backend sorry if { str(shoal),nbsrv lt 1 }"), "`nbsrv` of the backend shoal"},
      {with_frontend("use_backend sorry if { str(other),nbsrv lt 1 }"), ""},
      {with_frontend("use_backend sorry if { path,map(/m),nbsrv() lt 1 }"), "of the backend that it computes"},
      {with_frontend("http-request set-var(txn.n) nbsrv(shoal),add(1)"), "`http-request` in www depends"},
      {with_frontend("use_backend b%[nbsrv(shoal)]"), "`use_backend` in www depends"},
      {with_frontend("tcp-request connection reject if { nbsrv(shoal) 0 }"), "nothing can wait"},
      {with_frontend(sorry + "http-request" + start_hold), "is 0 in a stopping HAProxy", old_release},
      {with("server a 10.0.0.1:1 backup"), "error: the backend shoal has the `backup` server a"},
      {with("server a 10.0.0.1:1 backup"), "", writes_file},
      {with_frontend(sorry), "error: `use_backend` in www depends on `nbsrv` of the backend shoal"},
      {with_frontend(sorry + "http-request" + start_hold), "replaced before it had servers"},
      {with_frontend("use_backend sorry if { nbsrv(shoal) lt 1 } !{ stopping }\nhttp-request" + start_hold), ""},
      {with_frontend("use_backend sorry if { nbsrv(other) lt 1 }\nacl unused nbsrv(shoal) lt 1"), ""},
      {with_frontend("http-request" + start_hold + monitor), "write `tcp-request content lua.shoal_hold_at_start"},
      {with_frontend("tcp-request inspect-delay 6s\ntcp-request content" + start_hold + monitor), "replaced before"},
      {with_frontend(deny + "http-request" + start_hold), "`be_conn_free`"},
      {with_frontend("http-request" + start_hold + deny), ""},
      {with("http-request return status 503 if { nbsrv eq 0 } !{ stopping }"), ""},
  });
  const std::string db =
      "listen db\nmode tcp\nbind :5432\nbind /run/db.sock accept-proxy\n" + old_rule + next_server("/run/db.sock");
  check_cases(
      {{with(db), "`tcp-request inspect-delay 6s` into `listen db`; write `tcp-request content lua.shoal_hold if"},
       {with(db + "http-request" + hold_rule), "has no hold"},
       {with(db + "tcp-request content" + hold_rule), "error: the hold in db cannot wait"},
       {with(db + tcp_hold), ""}},
      {"db"});
}

TEST_CASE("a count of a backend without tasks is corrected where a stopping HAProxy counts no servers") {
  const std::string text = with_frontend("use_backend sorry if { nbsrv(db) lt 1 }", with("backend db\nserver a a:1"));
  check_cases(
      {{text, "is 0 in a stopping HAProxy", [](SidecarUse& sidecar) { sidecar.version = "2.6.12"; }}, {text, ""}});
}

TEST_CASE("a maxconn that waiting requests could use up is reported") {
  const std::string small = replaced(packaged(), "maxconn 8000", "maxconn 256");
  const std::string told = with_global("set-var proc.shoal_maxconn int(200)");
  check_cases({
      {small, ""},
      {with_frontend("maxconn 200"), "write `set-var proc.shoal_maxconn int(200)` into `global`"},
      {with_frontend("bind :81 maxconn 90"), "that www has `maxconn 90`"},
      {with_frontend("maxconn 5000"), ""},
      {with_frontend("maxconn 300", small), ""},
      {with_frontend("maxconn 200", told), ""},
      {with_frontend("maxconn 100", told), "write `int(100)` in place of `int(200)`"},
      {with("frontend stats\nbind :81\nmaxconn 5"), ""},
      {with("listen outer\nmode tcp\nbind :81\nmaxconn 50\nserver in 127.0.0.1:8080"), "that outer has `maxconn 50`"},
  });
}

TEST_CASE("a hand-over that does not lead back to its backend is reported") {
  const std::string own = next_frontend("api-next", "unix@/run/api.sock", "api");
  const std::string shared = "unix@/var/run/haproxy/handover.sock";
  const std::string new_api = "backend api from shoal-http\n" + last_try;
  const std::string open = "frontend api-next\nbind /run/api.sock";
  check_cases(
      {
          {with_old_api("/var/run//api.sock", own), ""},
          {with_old_api("127.0.0.1:81", next_frontend("n", ":80,:81", "api")), ""},
          {with_old_api("abns@a", next_frontend("n", "abns@a", "api")), ""},
          {with_old_api("10.0.0.9:81", ""), ""},
          {replaced(with_old_api("/run/api.sock", own), old_rule,
                    "use-server next if { stopping } { be_conn_free eq 0 }\n"),
           "only if the old process has no server"},
          {with_frontend(to_api, with("backend api\nretry-on none\nhttp-reuse never\nhttp-request" + hold_rule)),
           "has no hand-over"},
          {replaced(with_old_api("/run/b.sock", own), old_rule, "acl old stopping\nuse-server next if old\n"),
           "no `bind`"},
          {replaced(packaged(), "send-proxy-v2 weight 0", "send-proxy-v2"), "add `weight 0`"},
          {with_old_api("/run/api.sock", next_frontend("n", "/run/api.sock", "shoal")),
           "error: `server next` of the backend api leads through /run/api.sock and the frontend n to the backend "
           "shoal"},
          {with_old_api("/run/api.sock", own + "use_backend shoal"), "to the backend shoal"},
          {with_old_api("/run/api.sock", own + next_frontend("n", "/run/api.sock", "shoal")), "both api-next and n"},
          {with_old_api("/run/other.sock", own), "which no `bind` has"},
          {with_old_api("/run/api.sock", open + " accept-proxy"), "does not route back"},
          {with_old_api("/run/api.sock", open + "\ndefault_backend api"), "add `accept-proxy`"},
          {with_old_api("/run/api.sock ssl", own), "add `no-ssl`"},
          {with_old_api(shared, ""), "error: `server next` of the backend api leads to the frontend next without"},
          {with_frontend(to_api, with(new_api + old_rule + next_server(shared))), "without setting Shoal-Backend"},
          {with_frontend(to_api, with(new_api + new_rule + next_server(shared))), ""},
          {with_frontend(to_api, with(new_api + "option httpchk\n" + new_rule + next_server(shared + " check"))),
           "add `no-check`", checks_first},
          {with_frontend(to_api, with(new_api)), "warning: the backend api has the rules of the hand-over"},
          {replaced(packaged(), "frontend next\n", "frontend next\nbind :81\n"), "has the `bind` :81"},
      },
      {"shoal", "api"});
}

TEST_CASE("a hand-over socket that HAProxy cannot reach is reported") {
  const std::string server = "server next unix@/var/run/haproxy/";
  const std::string without_chroot = replaced(packaged(), "chroot /", "");
  const Change on_3_5 = [](SidecarUse& sidecar) { sidecar.version = "3.5.0"; };
  check_cases({
      {with_global("chroot /var/lib/haproxy"), "error: `server next` of the backend shoal cannot reach"},
      {with_global("chroot /run/haproxy/", replaced(packaged(), server, "server next unix@/")), ""},
      {packaged(), "", on_3_5},
      {without_chroot, ""},
      {without_chroot, "warning: `global` has no `chroot`", on_3_5},
      {with_global("set-dumpable", without_chroot), "", on_3_5},
      {with_global("chroot /var/lib/haproxy"), "error: `server next` of the backend shoal cannot reach", on_3_5},
      {with_global("user haproxy"), "add `user haproxy` to `bind unix@"},
      {with_global("uid 99\nunix-bind uid 99"), ""},
      {with_global("user root"), ""},
      {with_global("user haproxy", replaced(packaged(), "mode 600", "mode 660 group haproxy")), ""},
      {with_global("user haproxy", replaced(packaged(), "mode 600", "mode 666")), ""},
  });
}

TEST_CASE("a backend with tasks that nothing leads to is reported") {
  const std::string text = replaced(packaged(), "default_backend shoal", "");
  const std::string expected = "warning: the backend shoal has tasks, but no `use_backend`";
  check_cases({
      {text, expected},
      {text, "", [](SidecarUse& sidecar) { sidecar.backends[0].tasks = 0; }},
      {with_frontend("disabled"), expected},
      {with_frontend("use_backend be-%[req.hdr(host)]", text), expected},
      {with_frontend("use_backend sh%[req.hdr(host)]", text), ""},
      {with_frontend("use_backend %[req.hdr(host),map(/hosts)]", text), ""},
      {replaced(text, "defaults from common\n", "defaults from common\ndefault_backend shoal\n"), ""},
      {with_global("lua-load /etc/auth.lua", text), ""},
      {with_frontend("filter spoe config /a", text), ""},
  });
}

TEST_CASE("ten thousand backends are reviewed") {
  std::string routes, backends;
  std::vector<std::string> names;
  for (int i = 0; i < 10'000; ++i) {
    const std::string& name = names.emplace_back("b" + std::to_string(i));
    routes.append("acl ").append(name).append(" path /a\nuse_backend ").append(name).append(" if ").append(name) +=
        '\n';
    backends.append("backend ").append(name).append(" from shoal-http\n").append(last_try).append(new_rule);
    backends += next_server("/run/haproxy/handover.sock");
  }
  CHECK(advise(with_frontend(routes, with(backends)), names).empty());
  const auto found = advise(replaced(with(backends), "defaults common\n", "defaults common\n" + routes), names);
  REQUIRE(found.size() == 1);
  CHECK(found[0].severity == Severity::kInfo);
}

TEST_CASE("config advice: what a request would lose in a replaced process") {
  const std::string cookie = "cookie S insert dynamic\ndynamic-cookie-key k\n";
  const std::string table = "stick on src\nstick-table type ip size 1k";
  const auto above = [](const std::string& lines, const std::string& text = packaged()) {
    return replaced(text, "backend shoal from shoal-http\n", "backend shoal from shoal-http\n" + lines + "\n");
  };
  check_cases({
      {above(cookie + "http-request allow if METH_GET"), "can hand a request over without its `cookie`"},
      {with(cookie + "http-request allow if METH_GET"), ""},
      {with(cookie + "http-request del-header Cookie"), "without its `cookie`"},
      {above("http-request allow if METH_GET"), ""},
      {with(table + " peers all"), "write `http-request set-var(txn.shoal_next) be_name if { stopping }`"},
      {with(table), ""},
      {with("option forwardfor"), "runs again for a request that is handed over"},
      {with("option forwardfor if-none"), ""},
      {above("default-server disabled"), "add `enabled` to this line"},
      {above("default-server socks4 10.0.0.1:1080", with(slot_line)), "add `socks4 10.0.0.1:1080` to", uses_slots},
  });
}

TEST_CASE("a hand-over that loses what the backend reads from the client's connection is reported") {
  const auto findings = [](const std::string& text, const char* options) {
    SidecarUse sidecar = sidecar_with({"shoal"});
    set_options(sidecar, options);
    const std::vector<ConfigAdvice> found = advise_for(with_frontend("bind :443 ssl crt /a", text), sidecar);
    return std::count_if(found.begin(), found.end(), [](const ConfigAdvice& advice) {
      return advice.seen.ends_with("needs the client's own connection");
    });
  };
  for (const char* options : {"ssl sni ssl_fc_sni", "ssl sni var(txn.name)", "ssl sni str(),concat(,sess.name)",
                              "pool-conn-name fe_name", "send-proxy-v2-ssl-cn", "proxy-v2-options crc32c,authority",
                              "set-proxy-v2-tlv-fmt(0xE1) %[ssl_c_sha1,hex]", "set-proxy-v2-tlv-fmt(0xE1) %ID"})
    CHECK(findings(packaged(), options) == 1);
  for (const char* options : {"ssl sni req.hdr(host),field(1,:)", "ssl sni str(fe_name)", "proxy-v2-options crc32c",
                              "send-proxy-v2-ssl no-send-proxy-v2-ssl", "set-proxy-v2-tlv-fmt(0xE1) %[src]"})
    CHECK(findings(packaged(), options) == 0);
  for (const char* lines : {"use-server a if { ssl_c_used }", "use-server a%[ssl_fc_sni] if TRUE", "option forwarded",
                            "acl tls ssl_fc\ntcp-response content reject if !tls", "use-fcgi-app php"})
    CHECK(findings(with(lines), "check") == 1);
  for (const char* lines : {"use-server fe_1 if LOCALHOST", "option forwarded for", "http-request deny if !{ ssl_fc }",
                            "option forwarded\nno option forwarded"})
    CHECK(findings(with(lines), "check") == 0);
  // A rule above the shipped `allow` runs in the new process too.
  const auto setting = [](const std::string& value) {
    const std::string allow = "    http-request allow if";
    return replaced(packaged(), allow, "http-request set-var(txn.name) " + value + "\n" + allow);
  };
  CHECK(findings(setting("req.hdr(host)"), "ssl sni var(txn.name)") == 0);
  CHECK(findings(setting("ssl_fc_sni"), "ssl sni var(txn.name)") == 1);
  CHECK(findings(with("http-request set-var(txn.name) req.hdr(host)"), "ssl sni var(txn.name)") == 1);
}

TEST_CASE("rules that choose or count the hand-over's server are reported") {
  const std::string server = "server web-a 10.0.0.1:1 weight 100\n";
  const std::string computed = server + "use-server %[urlp(id)] if { urlp(id) -m found }";
  const std::string guard(kBackendHeaderGuard);
  const std::string chosen = "the backend shoal has a hand-over, but a computed `use-server`";
  const std::string counted = "error: the backend shoal has a hand-over, but `connslots`";
  check_cases({
      {replaced(with(computed), guard, ""), "error: " + chosen},
      {replaced(with(computed), guard, "http-request allow if METH_GET\n" + guard), "error: " + chosen},
      {with(computed), "warning: " + chosen},
      {with(server + "use-server n%[urlp(id)] if TRUE"), "warning: " + chosen},
      {with(server + "use-server web-%[urlp(id)] if TRUE"), ""},
      {with("http-request deny if { connslots lt 1 }"), counted},
      {with_frontend("acl full connslots(shoal) lt 1"), counted},
      {with("http-request deny if { be_conn_free eq 0 } || { avg_queue gt 9 }"), ""},
  });
}

TEST_CASE("a response rule that would name the hand-over's server gets a hint") {
  const auto hints = [](const std::string& text) {
    SidecarUse sidecar = sidecar_with({"shoal"});
    sidecar.wants_hints = true;
    const std::vector<ConfigAdvice> found = advise_for(text, sidecar);
    return std::count_if(found.begin(), found.end(),
                         [](const ConfigAdvice& advice) { return advice.seen.ends_with("server as the worker"); });
  };
  for (const std::string value : {"%s", "SRV=%s;", "%si:%sp", "%{+Q}s", "%[srv_name]", "1 if { srv_id 1 }"}) {
    CHECK(hints(with("http-response set-header X " + value)) == 1);
    CHECK(hints(with_frontend("http-after-response set-header X " + value)) == 1);
  }
  CHECK(hints(with("acl first srv_id 1\nhttp-response set-header X 1 if !first")) == 1);
  for (const std::string value : {"%sslv", "100%%s", "%b", "%[src]", "%{"})
    CHECK(hints(with("http-response set-header X " + value)) == 0);
}

}  // namespace config_advice_test
