#include "config/proxy.h"

#include <doctest/doctest.h>

#include "command_line.h"
#include "config/changes.h"
#include "config/report.h"
#include "support/texts.h"

namespace shoal::config::proxy_test {
namespace {

using test::contains;
using Texts = std::vector<std::string>;

struct Start {
  [[nodiscard]] Loaded load() const {
    const auto parsed = parse_command_line(arguments);
    Loaded refused;
    if (const auto* error = std::get_if<shoal::cli::UsageError>(&parsed)) {
      refused.errors.push_back({{}, {}, error->message});
      return refused;
    }
    Sources sources;
    sources.file_name = "shoal.toml";
    sources.file_text = file;
    sources.environment = variables;
    sources.flags = std::get<shoal::cli::Invocation>(parsed).flags;
    sources.role = std::get<shoal::cli::Invocation>(parsed).role;
    sources.is_root = is_root;
    sources.random_hex = "00000";
    return config::load(sources);
  }
  [[nodiscard]] std::string errors() const {
    std::string out;
    for (const Problem& problem : load().errors) out += problem.text + "\n";
    return out;
  }
  [[nodiscard]] Config config() const {
    REQUIRE(errors() == "");
    return load().config;
  }
  [[nodiscard]] bool warns(std::string_view part) const {
    const Texts warnings = config().warnings;
    return std::any_of(warnings.begin(), warnings.end(),
                       [part](const std::string& text) { return contains(text, part); });
  }

  Texts arguments = {"-c", "shoal.toml"};
  std::string file{};
  Texts variables{};
  bool is_root = false;
};

Start proxy(const std::string& file) { return {{"proxy"}, file}; }

Start task(Texts flags, const std::string& file = "") {
  flags.insert(flags.begin(), {"task", "--join", "10.0.0.1"});
  flags.insert(flags.end(), {"--", "./web"});
  return {flags, file};
}

std::string fixed_routes(std::size_t routes, std::size_t backends) {
  std::string file = "proxy.routes = [";
  for (std::size_t i = 0; i < routes; ++i)
    file += "\"h" + std::to_string(i) + " b" + std::to_string(i % backends) + "\",\n";
  return file + "]";
}

}  // namespace

TEST_CASE("a proxy without settings is a sidecar that serves HTTP and ejects") {
  for (const Start& start : {proxy(""), Start{.file = "role = \"proxy\""}, Start{.variables = {"SHOAL_ROLE=proxy"}}}) {
    const Config config = start.config();
    CHECK((config.role == Role::kSidecar && config.proxy.is_on));
    CHECK(config.proxy.http == Endpoint{{}, 80});
    CHECK_FALSE(config.proxy.https.has_value());
    CHECK(config.haproxy.eject);
  }
  CHECK_FALSE(proxy("haproxy.eject = false").config().haproxy.eject);
  CHECK(Start{{"sidecar"}}.config().haproxy.eject);
}

TEST_CASE("all of a proxy's state is in one directory, which suits its user") {
  Start start{{"proxy"}, "", {"HOME=/users/ann", "XDG_STATE_HOME=relative"}};
  CHECK(start.config().proxy.dir == "/users/ann/.local/state/shoal/proxy");
  start.variables[1] = "XDG_STATE_HOME=/state";
  CHECK(start.config().proxy.dir == "/state/shoal/proxy");
  start.is_root = true;
  CHECK(start.config().proxy.dir == "/var/lib/shoal/proxy");
  const Config config = proxy("proxy.dir = \"/p\"").config();
  CHECK(Texts{config.proxy.certificates, config.acme.dir, config.haproxy.state_file, config.gossip.snapshot_dir} ==
        Texts{"/p/certificates", "/p/acme", "/p/pool.json", "/p"});
}

TEST_CASE("certificates and ACME turn HTTPS on, unless it is set") {
  const Start acme{
      {"proxy", "--proxy-domains", "example.com", "--acme-email", "ops@example.com", "--acme-accept-terms"}};
  CHECK(acme.config().proxy.https == Endpoint{{}, 443});
  const std::string certificates = "proxy.certificates = \"/c\"\n";
  CHECK(proxy(certificates).config().proxy.https == Endpoint{{}, 443});
  CHECK(proxy(certificates + "proxy.https = \"off\"").warns("proxy.https is off"));
  for (const char* port : {"\"8443\"", "\":8443\"", "\"*:8443\""}) {
    CHECK(proxy(certificates + "proxy.https = " + port).config().proxy.https == Endpoint{{}, 8443});
  }
  CHECK(proxy("proxy.http = \"[::1]:81\"").config().proxy.http == Endpoint::parse("[::1]:81"));
}

TEST_CASE("a proxy's domains, routes and lines are read as people write them") {
  const Proxy read = proxy(R"([proxy]
domains = ["Example.COM.", "*.example.org", ".example.net"]
routes = ["https://A.example.com/api/  api strip", "b.example.com web strip", "* web"]
lines.sections = """
  backend legacy

    server a 10.0.0.1:80
"""
[haproxy.backend."a.example.com:api"]
lines = "timeout server 5m\r\n  balance random\r\n"
)")
                         .config()
                         .proxy;
  CHECK(read.domains == Texts{"example.com", "example.org", "example.net"});
  CHECK(read.routes == route::Routes{{"a.example.com/api", {"api", route::Options(true, "")}},
                                     {"b.example.com", {"web"}},
                                     {"*", {"web"}}});
  CHECK(read.lines.at("sections") == "backend legacy\n    server a 10.0.0.1:80");
  CHECK(read.lines.at("backend.a.example.com:api") == "timeout server 5m\nbalance random");
  const Start by_variable{{"proxy"}, "", {"SHOAL_PROXY_ROUTES=a.example.com/api api strip, b.example.com web,* web"}};
  CHECK(by_variable.config().proxy.routes == read.routes);
}

TEST_CASE("a bad value of a proxy is answered with its setting, the value and the fix") {
  const std::pair<std::string, std::string_view> rows[] = {
      {R"(proxy.http = "localhost:80")", "write it as 8080, 10.0.0.5:80, [::1]:80 or off"},
      {R"(proxy.https = "0")", "is not an address to listen on"},
      {R"(proxy.http = "off")", "set proxy.https"},
      {R"(proxy.domains = ["https://example.com"])", "write the host alone"},
      {R"(proxy.domains = ["*"])", "write *.example.com"},
      {R"(proxy.routes = ["a.com"])", R"(write it as "app.example.com/api api")"},
      {R"(proxy.routes = ["a.com web stripped"])", "there is no option \"stripped\""},
      {R"(proxy.routes = ["a.com/* web"])", "a route covers all below it"},
      {R"(proxy.routes = ["a.com we/b"])", "is not a valid backend name"},
      {R"(proxy.routes = ["a.com shoal_next"])", "choose another name"},
      {R"(proxy.routes = ["a.com web", "A.com/ api"])", R"(has the route "a.com" twice)"},
      {R"(proxy.trusted = ["lb"])", "write it as 10.0.0.0/8"},
      {R"(proxy.lines.frontend = "option httplog\nbackend b")", "write that in proxy.lines.sections"},
      {R"(proxy.lines.global = "namespace_list")", "write that in proxy.lines.sections"},
      {R"(proxy.lines.sections = "server a 10.0.0.1:80")", "as in `backend legacy`"},
      {R"(proxy.lines.sections = "defaults")", "write its lines in proxy.lines.defaults"},
      {R"(haproxy.backend.web.lines = "listen x")", "write that in proxy.lines.sections"},
      {R"(haproxy.backend = "shoal_www")", "choose another name"},
      {R"(acme.email = "ops")", "write it as ops@example.com"},
      {R"(acme.email = "../x@example.com")", "write it as ops@example.com"},
      {R"(acme.email = "ops@example.com")", "add --acme-accept-terms"},
      {R"(acme.email = "ops@example.com")", "needs proxy.domains"},
      {R"(acme.server = "http://ca.internal")", "write it as https://"},
      {R"(proxy.ca = "mine")", "is not one of off, local"},
      {R"(proxy.default_certificate = "a.com:443")", "write the host alone"},
      {R"(acme.dns = "route 53")", "`lego dnshelp` lists them"},
      {R"(acme.dns = "manual")", "needs a person"},
      {R"(acme.dns_resolvers = ["srv:dns"])", "write HOST, HOST:PORT"},
      {R"(acme.wildcards = ["example.com"])", "write it as *.example.com"},
  };
  for (const auto& row : rows) {
    const std::string said = proxy(row.first).errors();
    INFO(row.first << " gives " << said);
    CHECK((contains(said, row.first + ": ") && contains(said, row.second)));
  }
  CHECK(contains(proxy("proxy.https = '80'").errors(), "give each its own port"));
  CHECK(contains(proxy("proxy.http = \"off\"\nacme.email = \"ops@example.com\"").errors(), "needs both"));
}

TEST_CASE("the settings of challenges, bindings and the local authority must fit together") {
  const std::string acme = "proxy.domains = ['a.com']\nacme.email = 'ops@a.com'\nacme.accept_terms = true\n";
  CHECK(contains(proxy(acme + "acme.wildcards = ['*.a.com']").errors(), "name your DNS provider"));
  CHECK(contains(proxy(acme + "acme.dns = 'exec'\nacme.wildcards = ['*.b.com']").errors(), "outside proxy.domains"));
  CHECK(contains(proxy(acme + "acme.eab_kid = 'k'").errors(), "SHOAL_ACME_EAB_HMAC"));
  CHECK(contains(proxy(acme + "proxy.ca = 'local'").errors(), "remove one of the two"));
  const std::string wrong_secret = proxy(acme + "acme.eab_kid = 'k'\nacme.eab_hmac = 'not base64!'").errors();
  CHECK((contains(wrong_secret, "is not Base64") && !contains(wrong_secret, "not base64!")));
  CHECK(proxy("proxy.ca = 'local'").config().proxy.https == Endpoint{{}, 443});
  const Acme read = proxy(acme +
                          "proxy.http = 'off'\nacme.dns = 'Route53'\nacme.dns_resolvers = ['::1', 'ns.a.com:54']\n"
                          "acme.eab_kid = ' k '\nacme.eab_hmac = \"+/+/+w==\\n\"")
                        .config()
                        .acme;
  CHECK(Texts{read.dns, read.eab_kid, read.eab_hmac} == Texts{"route53", "k", "-_-_-w"});
  CHECK(read.dns_resolvers == Texts{"[::1]:53", "ns.a.com:54"});
}

TEST_CASE("the settings hold 10,000 routes to 1,000 backends") {
  CHECK(proxy(fixed_routes(10'000, 1000)).load().config.proxy.routes.size() == 10'000);
  CHECK(contains(proxy(fixed_routes(10'001, 1)).errors(), "10000"));
  CHECK(contains(proxy(fixed_routes(1001, 1001)).errors(), "has 1001 backends; at most 1000"));
}

TEST_CASE("a proxy and a sidecar refuse each other's flags, and may share a file") {
  CHECK(contains(Start{{"proxy", "--haproxy-socket", "/s"}}.errors(), "has no effect in a proxy"));
  CHECK(contains(Start{{"sidecar", "--proxy-http", "80"}}.errors(), "is a setting of shoal proxy"));
  CHECK(contains(Start{{"proxy", "--route", "a.com"}}.errors(), "is a setting of shoal task"));
  const std::string file = "proxy.http = '8080'\nproxy.domains = [\"a.com\"]\nhaproxy.dry_run = true\n";
  CHECK_FALSE(proxy(file).config().haproxy.dry_run);
  CHECK(Start{{"sidecar"}, file}.warns("haproxy.route_map is not set"));
  CHECK_FALSE(Start{{"sidecar", "--haproxy-route-map", "/m"}, file}.warns("haproxy.route_map"));
  CHECK(contains(Start{{"sidecar", "--haproxy-route-map", "/a,b"}}.errors(), "HAProxy would misread"));
}

TEST_CASE("a flag that is true or false stands alone, or takes its value as before") {
  const auto strips = [](Texts flags) {
    return task(std::move(flags)).config().task.services.at(0).route_options.strips_prefix();
  };
  CHECK(strips({"--strip-prefix"}));
  CHECK(strips({"--strip-prefix", "--route", "a.com/api"}));
  CHECK(strips({"--strip-prefix", "true"}));
  CHECK_FALSE(strips({"--strip-prefix", "false"}));
  CHECK_FALSE(strips({"--strip-prefix=false"}));
  CHECK(contains(task({"--strip-prefix", "/api"}).errors(), "task.strip_prefix = \"/api\": is neither true nor false"));
  CHECK(Start{{"sidecar", "--haproxy-eject"}}.config().haproxy.eject);
}

TEST_CASE("a task's routes come from flags, the file, a variable or a service, and the first names the backend") {
  Start by_variable = task({});
  by_variable.variables = {"SHOAL_TASK_ROUTE=a.com/x=1, b.com", "SHOAL_TASK_STRIP_PREFIX=true",
                           "SHOAL_TASK_PROTOCOL=h2"};
  const std::string lines = "route = [\"a.com/x=1\", \"b.com\"]\nstrip_prefix = true\nprotocol = \"h2\"\n";
  Start by_line = task({});
  by_line.variables = {"SHOAL_TASK_SERVICE=name=http,route=b.com,a.com/x=1,strip_prefix=true,protocol=h2"};
  CHECK(by_line.config().task.services.at(0).routes == Texts{"b.com", "a.com/x=1"});
  for (const Start& start :
       {task({"--route", "A.com/x=1/", "--route", "b.com", "--route", "b.com", "--strip-prefix", "--protocol", "h2"}),
        task({}, "[task]\n" + lines), by_variable, task({}, "[[task.service]]\nname = \"http\"\n" + lines)}) {
    const Service service = start.config().task.services.at(0);
    CHECK(service.routes == Texts{"a.com/x=1", "b.com"});
    CHECK(service.backends == Texts{route::backend_name_of("a.com/x=1")});
    CHECK((service.route_options.strips_prefix() && service.speaks_http2()));
  }
  CHECK(task({"--route", "a.com", "--backend", "web"}).config().task.services.at(0).backends == Texts{"web"});
  CHECK(task({"--route", "a.com", "--strip-prefix"}).warns("no route has a path"));
}

TEST_CASE("a route that cannot work stops the task before it starts") {
  CHECK(contains(task({"--route", "a.com:80"}).errors(), R"(task.route = ["a.com:80"]: "a.com:80" has a port)"));
  CHECK(task({"--route", "*"}).errors().empty());
  CHECK(contains(task({"--protocol", "grpc"}).errors(), "is not one of http1, h2"));
  const std::string first = "a.com/" + std::string(route::kRouteSizeMax - 6, 'p');
  const std::string second = "b.com/" + std::string(route::kAnnouncedSizeMax - first.size() - 7, 'p');
  CHECK(task({"--route", first, "--route", second}).errors() == "");
  CHECK(contains(task({"--route", first, "--route", second + "p"}).errors(), "more than 480 characters in all"));

  const std::string service = "[[task.service]]\nname = \"a\"\nbackend = \"a\"\nroute = \"a.com\"\n";
  CHECK(contains(task({}, service + "[[task.service]]\nname = \"b\"\nroute = \"A.com\"").errors(), "give it to one"));
  CHECK(contains(task({}, service + "protocol = \"h3\"").errors(), "is not one of http1, h2"));
  CHECK(contains(task({"--route", "b.com"}, service).errors(), "task.route"));
  const std::string etcd = "etcd.endpoints = \"10.0.0.1\"\n";
  CHECK(contains(task({"--route", "a.com"}, etcd).errors(), "set etcd.value = \"json\""));
  CHECK(contains(task({"--protocol", "h2"}, etcd).errors(), "set etcd.value = \"json\""));
  CHECK(task({"--route", "a.com"}, etcd + "etcd.value = \"json\"").errors() == "");
}

TEST_CASE("what is printed for a proxy or a task with routes reads as the same settings") {
  const Start starts[] = {
      proxy(R"toml(proxy = { http = '8080', dir = "/p", domains = ["a.com"], routes = ["a.com/x api strip", "* web"] }
acme = { email = "ops@a.com", accept_terms = true }
haproxy.backend."a.com:x".lines = "http-request set-header X \"\\1 ${HOME}\"\nbalance random")toml"),
      task({"--route", "a.com/x", "--strip-prefix", "--protocol", "h2"}),
      task({}, "[[task.service]]\nname = \"a\"\nroute = [\"a.com/x=1\", \"b.com/y=2\"]\nstrip_prefix = true\n")};
  for (const Start& start : starts) {
    const Config first = start.config();
    const Start printed{.file = values_text(start.load())};
    CAPTURE(printed.file);
    const Config second = printed.config();
    CHECK(second.role_as_written() == first.role_as_written());
    CHECK((second.proxy.https == first.proxy.https && second.proxy.routes == first.proxy.routes));
    CHECK(second.proxy.lines == first.proxy.lines);
    Loaded in_force = start.load();
    const Changes changes = take_changes(printed.load(), in_force);
    CHECK((changes.taken.empty() && changes.waiting.empty()));
  }
}

TEST_CASE("SIGHUP takes a proxy's domains, routes and lines, and names the rest") {
  Loaded in_force = proxy("proxy.domains = [\"a.com\"]\nhaproxy.backend.old.lines = \"balance random\"").load();
  const Changes changes = take_changes(
      proxy("[proxy]\nhttp = '81'\nroutes = [\"a.com web\"]\nlines.global = \"nbthread 2\"").load(), in_force);
  CHECK(changes.waiting == Texts{"proxy.http"});
  CHECK(changes.removed_rules.at(0).key == "proxy.domains");
  const Proxy& now = in_force.config.proxy;
  CHECK((now.http == Endpoint{{}, 80} && now.domains.empty() && now.routes.contains("a.com")));
  CHECK((now.lines.contains("global") && !now.lines.contains("backend.old")));
}

}  // namespace shoal::config::proxy_test
