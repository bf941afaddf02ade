// Tests the ways in which users write route options and proxy.auth.
#include "config/route_options.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"
#include "config/auth.h"
#include "config/load.h"
#include "config/report.h"
#include "support/texts.h"

namespace shoal::config::route_options_test {
namespace {

using test::contains;

constexpr std::string_view kHash = "$5$flwAmNQXACabOp2f$5UCp0.xbK5.B5XKJnZ0D6di9jrluZpsTOPibtjxsh33";
constexpr std::string_view kTask = "role = 'task'\nworker.command = ['x']\ngossip.join = '10.0.0.1'\n";

Loaded loaded_with(const std::string& file, const std::vector<std::string>& variables = {}) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = file;
  sources.environment = variables;
  sources.random_hex = "00000";
  return load(sources);
}

/// Returns the first service's routes and options, or the first error.
std::string declared(const std::string& file, const std::vector<std::string>& variables = {}) {
  const Loaded loaded = loaded_with(std::string(kTask) + file, variables);
  if (!loaded.errors.empty()) return loaded.errors.front().text;
  const route::Declaration declaration = loaded.config.task.services.at(0).declaration();
  return declaration.routes + " | " + declaration.options.text();
}

std::string proxy_error(const std::string& file) {
  const Loaded loaded = loaded_with("role = 'proxy'\n" + file);
  return loaded.errors.empty() ? "" : loaded.errors.front().text;
}

}  // namespace

TEST_CASE("Every way to write route options gives the same declaration") {
  const std::string wanted =
      "a.com a.com/x | 2.auth=staff allow=10.0.0.0/8,10.1.0.0/16 response_header=X-A:b%2C%20c%3B%20d sticky=true";
  const std::string routes = "route = ['a.com', 'a.com/x']\n";
  const std::string keys = "sticky = true\nallow = ['10.0.0.0/8', '10.1.0.0/16']\nresponse_header = 'X-A: b, c; d'\n";
  CHECK(declared("[task]\n" + routes +
                 "route_option = ['sticky', 'allow=10.1.0.0/16', 'allow = 10.0.0.0/8', "
                 "'response-header=\"X-A: b, c; d\"', 'https://a.com/x/ auth=staff']") == wanted);
  CHECK(declared("[task]\n" + routes + "[task.route_option]\n" + keys + "'a.com/x' = { auth = 'staff' }") == wanted);
  const std::string service =
      "[[task.service]]\nname = 'web'\n" + routes + keys + "route_option = 'a.com/x auth=staff'\n";
  CHECK(declared(service) == wanted);
  for (const char* text :
       {"sticky=true,allow=10.0.0.0/8,10.1.0.0/16 response_header=X-A: b, c; d\r\na.com/x auth=staff",
        R"(["sticky=1", "allow=10.0.0.0/8 10.1.0.0/16", "response_header=X-A:b, c; d", "a.com/x auth=staff"])"}) {
    CHECK(declared("[task]\n" + routes, {std::string("SHOAL_ROUTE_OPTION=") + text}) == wanted);
  }
  CHECK(declared("", {R"(SHOAL_TASK_SERVICE=name=web,route=a.com,a.com/x,sticky=true,allow=10.0.0.0/8,10.1.0.0/16,)"
                      R"(response_header=["X-A: b, c; d"],route_option=["a.com/x auth=staff"])"}) == wanted);
  const Loaded loaded = loaded_with(std::string(kTask) + service);
  const auto is_service = [](const Given& value) { return value.setting->key == "task.service"; };
  const Given& given = *std::find_if(loaded.values.begin(), loaded.values.end(), is_service);
  CHECK(declared("task.service = " + toml_value(*given.setting, given.words)) == wanted);
}

TEST_CASE("A variable replaces only the file's options of the same name") {
  CHECK(declared("task.route_option = ['auth=staff', 'timeout=1s']", {"SHOAL_ROUTE_OPTION=timeout=2s"}) ==
        " | auth=staff timeout=2s");
}

TEST_CASE("Conditions become part of the routes, and name the backend") {
  const std::string file = "task.route = ['a.com/x/']\ntask.route_option = ['match=exact', 'match_header=X-A: 1']";
  CHECK(declared(file) == "a.com/x/[exact][x-a:1] | ");
  CHECK(loaded_with(std::string(kTask) + file).config.task.backend != "a.com:x");
}

TEST_CASE("A wrong route option is refused with its name, its value and a fix") {
  const std::pair<const char*, const char*> rows[] = {
      {"'stiky=true'", "did you mean sticky?"},
      {"'maintenance=x'", "there is no option"},
      {"'auth'", "write auth=VALUE"},
      {"'timeout=1s', 'timeout=2s'", "timeout is given twice"},
      {"'max_body=big'", "max_body = \"big\" is not a size"},
      {"'b.com auth=staff'", "\"b.com\" is not a route of this service"},
      {"'redirect_from=a.com'", "would redirect to itself"},
      {"'a.com strip_prefix=true', 'a.com strip_prefix=false'", "strip_prefix is given twice"},
      {"'a.com strip_prefix=true'", "has no prefix to strip"},
      {"'redirect=/login'", "redirects in a loop"},
      {"'redirect=https://b.com', 'respond=200'", "both redirect and respond"}};
  for (const auto& row : rows) {
    const std::string said = declared("task.route = 'a.com'\ntask.route_option = [" + std::string(row.first) + "]");
    CHECK_MESSAGE(contains(said, row.second), said);
  }
  CHECK(contains(declared("task.route_option = 'auth=false'"), "auth=off"));
  CHECK(contains(declared("", {"SHOAL_ROUTE_OPTIONS=auth=staff"}), "write SHOAL_ROUTE_OPTION,"));
  CHECK(declared("task.route_option.response_header = { X-A = 'b' }") == " | response_header=X-A:b");
  CHECK(contains(declared("[task]\nsticky = true"), "[task.route_option]"));
  CHECK(contains(declared("task.route_option = 'match=exact'"), "needs a route"));
  CHECK(contains(declared("task.route_option = 'request_header=A: " + std::string(500, 'x') + "'"), "480 characters"));
  const Loaded pattern = loaded_with(std::string(kTask) + "task.route = 'a.com/users/:id'");
  CHECK((pattern.errors.empty() && contains(pattern.warnings.at(0).text, "write a.com/users,")));
}

TEST_CASE("A body arrives unchanged from every place") {
  const std::string wanted = "a.com | respond=200%20%7B%22a%22:%20%22it's%2C%205%25%3B%20%C3%A9%22%7D";
  const std::string value = R"(200 {"a": "it's, 5%; é"})";
  const std::string in_json = R"("200 {\"a\": \"it's, 5%; é\"}")";
  CHECK(declared("task.route = 'a.com'\ntask.route_option.respond = " + in_json) == wanted);
  CHECK(declared("[[task.service]]\nname = 'web'\nroute = 'a.com'\nrespond = " + in_json) == wanted);
  CHECK(declared("task.route = 'a.com'", {"SHOAL_ROUTE_OPTION=respond=" + value}) == wanted);
  CHECK(declared("", {"SHOAL_TASK_SERVICE=name=web,route=a.com,respond=[" + in_json + "]"}) == wanted);
  CHECK(declared("[[task.service]]\nname = 'web'\nroute = 'a.com'\nrespond = \"200 a\\nb\"") ==
        "a.com | respond=200%20a%5Cnb");
  const Loaded loaded = loaded_with(
      "role = 'proxy'", {R"(SHOAL_PROXY_ROUTES=a.com web respond='200 {"a": "it''s, 5%; é"}',b.com web respond=404)"});
  REQUIRE(loaded.config.proxy.routes.size() == 2);
  CHECK("a.com | " + loaded.config.proxy.routes.at("a.com").options.text() == wanted);
  CHECK(contains(proxy_error("proxy.routes = \"a.com web respond='200 " + std::string(5000, 'x') + "'\""), "4096"));
  CHECK(
      contains(declared("task.route = ['a.com', 'b.com']\ntask.route_option = 'respond=200'"), "a route of their own"));
}

TEST_CASE("A route's own strip_prefix is sent in the shorter form for all routes, if that has the same effect") {
  const std::string option = "\ntask.route_option = 'a.com/x strip_prefix=true'";
  CHECK(declared("task.route = ['a.com', 'a.com/x']" + option) == "a.com a.com/x | strip");
  CHECK(declared("task.route = ['a.com/y', 'a.com/x']" + option) == "a.com/y a.com/x | 2.require_strip=true");
}

TEST_CASE("Options that do not do what they suggest get a warning") {
  const std::pair<const char*, const char*> rows[] = {
      {"request_header='X-A: {remote_host}'", "X-Real-IP"},
      {"request_header='X-A: $remote_addr'", "X-Real-IP"},
      {"request_header='X-A: %[src]'", "X-Real-IP"},
      {"request_header='X-A: $scheme'", "X-Forwarded-Proto"},
      {"request_header='Host: {upstream_hostport}'", "write the value itself"},
      {"response_header='X-A: ${NAME}'", "${NAME}"},
      {"respond=200 response_header='X-A: 1'", "does not send the header x-a"},
      {"respond=403", "allow=nobody"},
      {R"(response_header='NEL: {"a":1} $5 $2y$abc {} 100%')", ""}};
  for (const auto& row : rows) {
    const Loaded loaded =
        loaded_with("role = 'proxy'", {std::string("SHOAL_PROXY_ROUTES=a.com web,a.com/x web ") + row.first});
    const std::string said = loaded.warnings.empty() ? "" : loaded.warnings.front().text;
    CHECK_MESSAGE((loaded.errors.empty() && contains(said, row.second) && said.empty() == !*row.second), said);
  }
}

TEST_CASE("A comma separates the entries of proxy.routes unless it is part of an option") {
  const Loaded loaded =
      loaded_with("role = 'proxy'", {"SHOAL_PROXY_ROUTES=a.com web allow=10.0.0.0/8,10.1.0.0/16 sticky=true,"
                                     "b.com web response_header='X-A: b, c d',c.com/x web strip, "
                                     "d.com web redirect_from=e.com,f.com"});
  std::string all;
  for (const auto& [route, target] : loaded.config.proxy.routes) all += route + " " + target.options.text() + "\n";
  CHECK(all ==
        "a.com allow=10.0.0.0/8,10.1.0.0/16 sticky=true\nb.com response_header=X-A:b%2C%20c%20d\nc.com/x strip\n"
        "d.com \ne.com redirect_to=d.com\nf.com redirect_to=d.com\n");
  CHECK(contains(proxy_error("proxy.routes = 'a.com web auth=staff'"), "which proxy.auth does not define"));
}

TEST_CASE("A wrong definition in proxy.auth is refused without showing a password") {
  const std::pair<const char*, const char*> rows[] = {
      {"basic alice:hunter2", "openssl passwd -5"},
      {"basic alice:$2y$14$hunter2xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "cost of at most 10"},
      {"alice:hunter2", "neither basic nor forward"},
      {"forward auth.internal/check", "has no URL"},
      {"forward backend://shoal_closed/", "no valid backend"},
      {"forward http://a/ headers=Content-Length", "no header that it can set"},
      {"forward http://a/ signin=/x", "sign_in=URL"}};
  for (const auto& row : rows) {
    const std::string said = proxy_error("proxy.auth.staff = '" + std::string(row.first) + "'");
    CHECK_MESSAGE((contains(said, row.second) && !contains(said, "hunter2")), said);
  }
  const Loaded good = loaded_with("role = 'proxy'\nproxy.auth.staff = 'basic alice:" + std::string(kHash) + "'");
  CHECK((good.errors.empty() && !contains(values_text(good), kHash)));
}

TEST_CASE("No damaged text gives a user or a hash that could escape its line in haproxy.cfg") {
  Rng rng(1);
  std::size_t taken = 0;
  for (int round = 0; round < 2000; ++round) {
    std::vector<AuthUser> users;
    static_cast<void>(
        read_htpasswd(test::damaged(rng, "alice:" + std::string(kHash) + "\r\nbob:" + std::string(kHash)), users));
    for (const AuthUser& user : users)
      REQUIRE((user.name + user.hash).find_first_of(" \t\r\n'\"#\\:") == std::string::npos);
    taken += users.size();
    Service service;
    service.written_options = route_options_from_text(test::damaged(rng, "auth=a,b request_header='X: y',timeout=1s"));
    static_cast<void>(settle_routes(service));
    const std::string entries = test::damaged(rng, "a.com web allow=::1,::2 request_header='X: y, z',b.com web");
    for (const std::string_view entry : split_fixed_routes(entries)) {
      route::Options options;
      static_cast<void>(read_fixed_options(entry.substr(std::min<std::size_t>(entry.size(), 9)), options));
      REQUIRE(route::Options::from_text(options.text()) == options);
    }
  }
  CHECK(taken > 1000);
}

}  // namespace shoal::config::route_options_test
