// Tests the text of the haproxy.cfg that `shoal proxy` generates. The interop tests check that a real HAProxy accepts
// the file and behaves as intended.
#include "proxy/proxy_config.h"

#include <doctest/doctest.h>

#include "haproxy/config/config_template.h"
#include "support/texts.h"

namespace shoal::proxy::proxy_config_test {
namespace {

using test::contains;

std::string text_of(const Lines& lines, const Backends& backends = {"api", "web"}) {
  return config_template({.files = Files("/state"), .http = Endpoint{{}, 80}}, lines, backends);
}

/// Returns the section of `text` that begins with `head`, up to the next empty line, or "" if there is no such section.
std::string section(const std::string& text, const std::string& head) {
  const std::size_t start = text.find("\n" + head);
  return start == std::string::npos ? "" : text.substr(start, text.find("\n\n", start) - start);
}

}  // namespace

TEST_CASE("HAProxy 3.5 enters no chroot, unless the user's lines have one") {
  CHECK(contains(text_of({}), ".if version_atleast(3.5)\n    chroot /\n    .endif"));
  CHECK_FALSE(contains(text_of({{"global", "\tchroot auto"}}), "chroot /"));
  CHECK_FALSE(contains(text_of({{"sections", "global\n  chroot auto"}}), "chroot /"));
}

TEST_CASE("Failures are counted with a stick counter, unless the user's lines may have removed it") {
  CHECK(contains(section(text_of({}), "backend shoal_successor"), "track-sc2"));
  CHECK_FALSE(contains(text_of({{"global", "tune.stick-counters 1"}}), "track-sc2"));
}

TEST_CASE("A user's lines stand in their sections, and one backend's in no other") {
  const std::string text = text_of({{"global", "nbthread 2"},
                                    {"defaults", "timeout server 2m"},
                                    {"frontend", "compression algo gzip"},
                                    {"backend", "balance random"},
                                    {"backend.api", "balance leastconn"}});
  CHECK(contains(section(text, "global"), "nbthread 2"));
  CHECK(section(text, "defaults shoal_common").ends_with("timeout server 2m"));
  CHECK(contains(section(text, "frontend shoal_www"), "compression algo gzip"));
  CHECK(contains(section(text, "backend api "), "balance random\n    balance leastconn"));
  CHECK(contains(section(text, "backend web "), "balance random"));
  CHECK_FALSE(contains(section(text, "backend web "), "leastconn"));
}

TEST_CASE("Only a backend without the user's lines ends its rules early") {
  const std::string text = text_of({{"backend.api", "http-request deny"}});
  CHECK(contains(text, "backend web from shoal_plain_service"));
  CHECK(contains(text, "backend api from shoal_service"));
  CHECK(contains(section(text, "defaults shoal_plain_service"), "http-request allow if !"));
  CHECK_FALSE(contains(section(text, "defaults shoal_service"), "http-request allow if !"));
  CHECK(contains(text_of({{"backend", "http-request deny"}}), "backend web from shoal_service"));
  CHECK(contains(text_of({{"sections", "backend own from shoal_service"}}), "defaults shoal_service"));
}

TEST_CASE("The caches of HAProxy's threads share a small part of the budget") {
  const auto cache_of = [](std::uint64_t processors, const Lines& lines) {
    const ConfigOptions options{.files = Files("/state"), .memory_bytes = 512 * kMebibyte, .processors = processors};
    return section(config_template(options, lines, {}), "global");
  };
  CHECK(contains(cache_of(1, {}), "hot-size 8388608"));
  CHECK(contains(cache_of(8, {}), "hot-size 2097152"));
  CHECK(contains(cache_of(64, {}), "hot-size 524288"));
  CHECK(contains(cache_of(64, {{"global", "nbthread 4"}}), "hot-size 4194304"));
}

TEST_CASE("Clients without SNI are refused, unless there is a default certificate") {
  ConfigOptions options{.files = Files("/state"), .https = Endpoint{{}, 443}};
  CHECK(contains(config_template(options, {}, {}), "ssl crt-list /state/crt.list strict-sni"));
  options.default_certificate = "/state/loaded/a.pem";
  const std::string text = config_template(options, {}, {});
  CHECK(contains(text, "ssl crt-list /state/default.list crt-list /state/crt.list tls-ticket-keys"));
  CHECK(contains(text, options.default_certificate));
}

TEST_CASE("Only the proxy's own challenges skip the user's rules, unless HAProxy lacks Lua") {
  ConfigOptions options{.files = Files("/state"), .http = Endpoint{{}, 80}, .answers_challenges = true};
  const std::string text = config_template(options, {{"frontend", "http-request deny if TRUE"}}, {});
  CHECK(text.find("var(txn.shoal_answer)") < text.find("http-request deny if TRUE"));
  CHECK_FALSE(contains(section(text, "frontend shoal_www"), "http-request allow if shoal_challenge"));
  CHECK(contains(std::string(challenge_script_text()), "txn.shoal_answer"));
  options.has_lua = false;
  CHECK(contains(config_template(options, {}, {}), "use_backend shoal_challenges if shoal_challenge"));
}

TEST_CASE("A request reaches at most two workers, also beside a user's own tcp-response rules") {
  CHECK(contains(section(text_of({}), "backend web "), "lua.shoal_last_try"));
  CHECK_FALSE(contains(text_of({}), "retries 1"));
  const std::string text = text_of({{"backend.api", "tcp-response inspect-delay 1s"}});
  CHECK_FALSE(contains(section(text, "backend api "), "inspect-delay 24d"));
  CHECK(contains(section(text, "backend api "), "retries 1"));
  CHECK(contains(section(text, "backend web "), "lua.shoal_last_try"));
  CHECK_FALSE(contains(section(text, "backend web "), "retries 1"));
}

TEST_CASE("A filter takes the last try from the backends whose requests pass it") {
  for (const char* place : {"defaults", "frontend", "backend", "backend.web"}) {
    for (const char* filter : {"compression algo gzip", "\thttp-request  cache-use pages", "filter bwlim-out a"}) {
      const std::string text = text_of({{place, filter}});
      CHECK_FALSE(contains(section(text, "backend web "), "lua.shoal_last_try"));
      CHECK(contains(section(text, "backend web "), "retries 1"));
      CHECK(contains(section(text, "backend api "), "lua.shoal_last_try") == (std::string(place) == "backend.web"));
    }
  }
  CHECK(contains(text_of({{"frontend", "# compression algo gzip"}}), "lua.shoal_last_try"));
}

TEST_CASE("A user's use_backend comes behind every http-request and before the routes, with its condition whole") {
  const std::string www = section(
      text_of({{"frontend", "http-request deny if METH_TRACE\n.if defined(OLD)\nuse_backend old if METH_PUT\n.endif"}}),
      "frontend shoal_www");
  CHECK(www.find("METH_TRACE") < www.find("map_beg"));
  CHECK(www.rfind("http-request") < www.find(".if defined(OLD)"));
  CHECK(www.find(".endif") < www.find("use_backend %["));
}

TEST_CASE("A backend of the user's own sections is not written a second time") {
  const Lines lines = {{"sections", "backend web # Ours.\n    server a 10.0.0.1:80\nlisten \"api\"\nfrontend stats"}};
  CHECK(own_sections(lines, "frontend") == Backends{"stats"});
  const std::string text = text_of(lines, {"api", "shop", "web"});
  CHECK(contains(text, "backend shop from"));
  CHECK_FALSE(contains(text, "backend web from"));
  CHECK_FALSE(contains(text, "backend api from"));
}

TEST_CASE("The file of 1,000 backends is a template that takes servers in each") {
  Backends backends;
  std::vector<haproxy::FileServer> servers;
  for (std::uint16_t port = 1; port <= 1000; ++port) {
    const std::string name = "h" + std::to_string(port) + ".example.com:api";
    backends.insert(name);
    servers.push_back({haproxy::BackendName::parse(name).value(), haproxy::ServerName::parse("shoal-a").value(),
                       Endpoint{IpAddress::v4(10, 0, 0, 1), port}, 100});
  }
  const auto parsed = haproxy::ConfigTemplate::parse(text_of({}, backends), "shoal-");
  REQUIRE(parsed.ok());
  const std::string text = parsed.value().render(servers, [](std::string_view) { return std::string_view(); }).text;
  CHECK(contains(section(text, "backend h1.example.com:api "), "server shoal-a 10.0.0.1:1 "));
  CHECK(contains(section(text, "backend h1000.example.com:api "), "server shoal-a 10.0.0.1:1000 "));
}

TEST_CASE("The last good lines come back from their file whole, or not at all") {
  const Lines lines = {{"backend.a.com:api", "http-request set-header X \"caf\u00e9 \\1\"\n\t# A note."},
                       {"global", ""}};
  const std::string text = to_json(lines);
  CHECK(lines_from_json(text) == lines);
  CHECK(lines_from_json(to_json({})) == Lines{});
  for (std::size_t size = 0; size + 1 < text.size(); ++size) REQUIRE_FALSE(lines_from_json(text.substr(0, size)));
  for (const char* other : {"[]", R"({"global": 1})", R"({"global": ["a"]})", "{} x"}) {
    CHECK_FALSE_MESSAGE(lines_from_json(other).has_value(), other);
  }
}

TEST_CASE("What is read of a damaged file of lines can be stored again, and leaves the routing in place") {
  const std::string text = to_json({{"frontend", ".if 1\nuse_backend a\n.endif"}, {"sections", "backend a\nlisten b"}});
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    const std::optional<Lines> lines = lines_from_json(test::damaged(rng, text));
    if (!lines) continue;
    REQUIRE(lines_from_json(to_json(*lines)).has_value());
    REQUIRE(contains(text_of(*lines), "map_beg(/state/routes.map)"));
  }
}

}  // namespace shoal::proxy::proxy_config_test
