#include "haproxy/config/config_template.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/rng.h"

#include "haproxy/config/config_reader.h"
#include "haproxy/server_id.h"
#include "support/texts.h"

namespace shoal::haproxy::config_template_test {
namespace {

constexpr std::string_view kPrefix = "shoal-";

FileServer server(std::string_view pool, std::string_view name, std::string_view address, std::uint16_t weight = 100) {
  return {*BackendName::parse(pool), *ServerName::parse(name), *Endpoint::parse(address), weight};
}

std::string_view no_options(std::string_view) { return {}; }
std::string_view some_options(std::string_view pool) { return pool == "web" ? "check inter 2s" : "maxconn 5"; }

ConfigTemplate parsed(std::string_view text) {
  auto result = ConfigTemplate::parse(text, kPrefix);
  INFO(text);
  REQUIRE(result.ok());
  return result.value();
}

std::string refused(std::string_view text) {
  const auto result = ConfigTemplate::parse(text, kPrefix);
  INFO(text);
  REQUIRE(!result.ok());
  return result.error().message;
}

bool has(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

constexpr std::string_view kPlain =
    "defaults\n  mode http\n"
    "backend web\n"
    "    balance roundrobin\n"
    "    # shoal: servers\n"
    "    server fixed 10.0.0.1:80\n"
    "backend api\n"
    "\t# shoal: servers on-marked-down shutdown-sessions\n"
    "frontend www\n  default_backend web\n";

}  // namespace

TEST_CASE("Servers stand below their backend's marker, by name, and everything else is left as it is") {
  const auto rendered =
      parsed(kPlain).render({server("web", "shoal-b-1", "10.0.0.8:8080", 7),
                             server("api", "shoal-c-1", "[fd00::1]:9000"), server("web", "shoal-a-1", "10.0.0.7:8080")},
                            some_options);
  const std::string a = std::to_string(ServerId(*Endpoint::parse("10.0.0.7:8080")).value());
  const std::string b = std::to_string(ServerId(*Endpoint::parse("10.0.0.8:8080")).value());
  const std::string c = std::to_string(ServerId(*Endpoint::parse("[fd00::1]:9000")).value());
  CHECK(rendered.text ==
        "defaults\n  mode http\n"
        "backend web\n"
        "    balance roundrobin\n"
        "    # shoal: servers\n"
        "    server shoal-a-1 10.0.0.7:8080 id " +
            a +
            " weight 100 check inter 2s\n"
            "    server shoal-b-1 10.0.0.8:8080 id " +
            b +
            " weight 7 check inter 2s\n"
            "    server fixed 10.0.0.1:80\n"
            "backend api\n"
            "\t# shoal: servers on-marked-down shutdown-sessions\n"
            "\tserver shoal-c-1 [fd00::1]:9000 id " +
            c +
            " weight 100 maxconn 5 on-marked-down shutdown-sessions\n"
            "frontend www\n  default_backend web\n");
}

TEST_CASE("The marker is found however it is typed") {
  for (const char* marker :
       {"# shoal: servers", "#shoal:servers", "  ## Shoal : Servers  ", "# shoal: server", "\t#\tSHOAL:SERVERS"}) {
    const auto parse = ConfigTemplate::parse("backend web\n" + std::string(marker), kPrefix);
    INFO(marker);
    REQUIRE(parse.ok());
    CHECK(parse.value().has_pool("web"));
    CHECK(!parse.value().has_pool("we"));
  }
}

TEST_CASE("A pool may be a `listen` section, named in quotes, with a comment or a `from` behind it") {
  CHECK(parsed("listen web\n# shoal: servers\n").has_pool("web"));
  CHECK(parsed("\"backend\" 'web'#ours\n# shoal: servers\n").has_pool("web"));
  CHECK(parsed("backend web from quick\n# shoal: servers\n").has_pool("web"));
}

TEST_CASE("A marker that can mean nothing is refused, with its line and what to write") {
  CHECK(has(refused("global\n\ndefaults\n # shoal: servers\n"), "line 4: the marker is in a `defaults` section"));
  CHECK(has(refused("backend b\nfrontend f\n# shoal: servers\n"), "line 3: the marker is in a `frontend` section"));
  CHECK(has(refused("# shoal: servers\nbackend b\n"), "before any section"));
  CHECK(has(refused("backend b\n# shoal: servers\n\n# shoal: servers\n"),
            "line 4: the backend `b` has a marker in line 2"));
  CHECK(has(refused("backend ${POOL}\n# shoal: servers\n"), "${POOL}"));
  CHECK(has(refused("backend b\n"), "write `# shoal: servers`"));
  CHECK(has(refused(""), "write `# shoal: servers`"));
  CHECK(has(refused("backend b\n  # shoal: severs\n"), "line 2: this is not the marker"));
  CHECK(has(refused(std::string_view("backend b\n#\0\n# shoal: servers\n", 30)), "NUL"));
}

TEST_CASE("Words behind a marker may hold the server's name, for a cookie of its own") {
  const auto text = parsed("backend web\n# shoal: servers cookie {name} track {name} {}\n")
                        .render({server("web", "shoal-a-1", "10.0.0.7:80")}, no_options)
                        .text;
  CHECK(has(text, " weight 100 cookie shoal-a-1 track shoal-a-1 {}\n"));
  const auto cookie_of = [](std::string_view name) {
    const std::string file = parsed("backend web\n# shoal: servers cookie s{id}\n")
                                 .render({server("web", name, "10.0.0.7:80")}, no_options)
                                 .text;
    return file.substr(file.rfind("cookie"));
  };
  CHECK(cookie_of("shoal-a-1") ==
        "cookie s" + std::to_string(ServerId(*Endpoint::parse("10.0.0.7:80")).value()) + "\n");
  // A task that restarts at the same address gets a new server name, but keeps its cookie value.
  CHECK(cookie_of("shoal-a-2") == cookie_of("shoal-a-1"));
}

TEST_CASE("Line ends and encodings are as people save them") {
  const auto crlf = parsed("backend web\r\n  # shoal: servers\r\n  balance random\r\n")
                        .render({server("web", "shoal-a-1", "10.0.0.7:80")}, no_options);
  CHECK(std::count(crlf.text.begin(), crlf.text.end(), '\n') == 4);
  CHECK(std::count(crlf.text.begin(), crlf.text.end(), '\r') == 4);
  CHECK(parsed("\xef\xbb\xbf"
               "backend web\n# shoal: servers")
            .render({}, no_options)
            .text == "backend web\n# shoal: servers\n");
  for (const test::RefusedForm& form : test::refused_forms("backend web\n# shoal: servers\n")) {
    CHECK(test::contains(test::message_of(ConfigTemplate::parse(form.bytes, "shoal-")), form.cause));
  }
}

TEST_CASE("A written file is read back, and rendered anew it is the same or has the new servers alone") {
  const std::vector<FileServer> servers = {server("api", "shoal-c-1", "[fd00::1]:9000"),
                                           server("web", "shoal-a-1", "10.0.0.7:8080", 3)};
  const std::string first = parsed(kPlain).render(servers, some_options).text;
  const ConfigTemplate again = parsed(first);
  CHECK(again.found().size() == 2);
  CHECK(std::is_permutation(servers.begin(), servers.end(), again.found().begin()));
  CHECK(again.render(again.found(), some_options).text == first);
  CHECK(again.render({}, some_options).text == kPlain);
}

TEST_CASE("What a template says is found outside of comments, as whole words") {
  const auto says = [](const char* line, const char* keyword = "option idle-close-on-response") {
    const ConfigFile file{"t",
                          parsed("backend web\n# shoal: servers\n" + std::string(line)).render({}, no_options).text};
    const Configuration config = Configuration::read({&file, 1}, {});
    return config.find(config.sections().back(), keyword) != nullptr;
  };
  CHECK(says("  option idle-close-on-response"));
  CHECK(says("\toption idle-close-on-response # Old ones linger.\r\n"));
  CHECK(!says("  # option idle-close-on-response\n"));
  CHECK(!says("  option idle-close-on-responses\n"));
  CHECK(!says("  nooption idle-close-on-response\n"));
  CHECK(says("global\nhard-stop-after 5s\n", "hard-stop-after"));
}

TEST_CASE("Two servers whose ids collide get different ones, for HAProxy refuses a file in which they are the same") {
  std::vector<FileServer> servers;
  servers.reserve(3000);
  for (int i = 0; i < 3000; ++i) servers.push_back(server("web", "shoal-n-" + std::to_string(i), "10.0.0.7:8080"));
  const std::string text = parsed(kPlain).render(servers, no_options).text;
  std::vector<std::string> ids;
  for (std::size_t at = text.find(" id "); at != std::string::npos; at = text.find(" id ", at + 1)) {
    ids.push_back(text.substr(at + 4, text.find(' ', at + 4) - at - 4));
  }
  REQUIRE(ids.size() == 3000);
  std::sort(ids.begin(), ids.end());
  CHECK(std::adjacent_find(ids.begin(), ids.end()) == ids.end());
}

TEST_CASE("HAProxy's words name the template's lines, not those of the file that was tried") {
  const auto rendered =
      parsed("global\nbackend web\n# shoal: servers\n  balanse random\n")
          .render({server("web", "shoal-a-1", "10.0.0.7:80"), server("web", "shoal-b-1", "10.0.0.8:80")}, no_options);
  const std::string said =
      "[NOTICE]   (61) : haproxy version is 2.6.12-1+deb12u4\n"
      "[ALERT]    (61) : config : parsing [/etc/.new:6] : unknown keyword 'balanse' in 'backend' section\n"
      "[ALERT]    (61) : config : [/etc/.new:5] : 'server web/b' : 'id' : custom id 5 already used at /etc/.new:4 "
      "('a').\n"
      "[ALERT]    (61) : config : Error(s) found in configuration file : /etc/.new\n"
      "[ALERT]    (61) : config : Fatal errors found in configuration.\n";
  CHECK(summarize_alerts(said, "/etc/.new", "/etc/t", rendered) ==
        "parsing [/etc/t:4] : unknown keyword 'balanse' in 'backend' section; "
        "[/etc/t:3] : 'server web/b' : 'id' : custom id 5 already used at /etc/t:3 ('a').");
  CHECK(summarize_alerts("[ALERT] (1) : Fatal\x1b errors\n", "/etc/.new", "/etc/t", rendered) == "Fatal? errors");
  CHECK(summarize_alerts(said, "/etc/.new", "/etc/t", rendered, 20).size() == 20);
}

TEST_CASE("Whatever the template holds, only lines of servers are added, each where its marker is") {
  // Random templates are built from these fragments, most of which have a special meaning to the parser.
  constexpr const char* kPieces[] = {"backend",
                                     "frontend",
                                     "web",
                                     " ",
                                     "\n",
                                     "\r\n",
                                     "# shoal: servers",
                                     "\"",
                                     "'",
                                     "#",
                                     "shoal:",
                                     "{ }",
                                     "\\",
                                     "\t",
                                     "api",
                                     "server shoal-a-1 10.0.0.7:80 id 5 weight 1",
                                     "listen",
                                     "\n",
                                     "\n  ",
                                     "x"};
  constexpr std::uint64_t kSeed = 20260718;
  Rng rng(kSeed);
  int taken = 0;
  for (int round = 0; round < 20000; ++round) {
    std::string text = round % 2 == 0 ? "backend web\n# shoal: servers\n" : "";
    for (std::uint64_t i = rng.below(30); i > 0; --i) text += kPieces[rng.below(std::size(kPieces))];
    const auto parse = ConfigTemplate::parse(text, kPrefix);
    if (!parse.ok()) continue;
    ++taken;
    INFO("seed " << kSeed << ", round " << round << ": " << text);
    const std::vector<FileServer> servers = {server("web", "shoal-z-1", "10.0.0.7:80"),
                                             server("api", "shoal-z-2", "10.0.0.8:80")};
    const auto empty = parse.value().render({}, no_options);
    const auto full = parse.value().render(servers, no_options);
    const auto wanted = static_cast<std::size_t>(parse.value().has_pool("web")) + parse.value().has_pool("api");
    REQUIRE(full.lines.size() == empty.lines.size() + wanted);
    REQUIRE(static_cast<std::size_t>(std::count(full.text.begin(), full.text.end(), '\n')) == full.lines.size());
    const auto again = ConfigTemplate::parse(full.text, kPrefix);
    REQUIRE(again.ok());
    REQUIRE(again.value().found().size() == wanted);
    REQUIRE(again.value().render({}, no_options).text == empty.text);
  }
  CHECK(taken > 5000);
}

TEST_CASE("A disabled server is written so, and read back") {
  FileServer disabled = server("web", "shoal-a-1", "10.0.0.7:8080");
  disabled.is_disabled = true;
  const std::string text = parsed(kPlain).render({disabled}, some_options).text;
  CHECK(has(text, " weight 100 disabled check inter 2s\n"));
  CHECK(parsed(text).found() == std::vector{disabled});
}

TEST_CASE("A server that speaks HTTP/2 is written so, and read back") {
  FileServer grpc = server("web", "shoal-a-1", "10.0.0.7:8080");
  grpc.speaks_http2 = true;
  for (const bool is_disabled : {false, true}) {
    grpc.is_disabled = is_disabled;
    const std::string text = parsed(kPlain).render({grpc}, some_options).text;
    CHECK(has(text, " proto h2 check inter 2s\n"));
    CHECK(parsed(text).found() == std::vector{grpc});
  }
}

TEST_CASE("A protected or TLS server is written in a form that older versions do not read, and read back") {
  for (const int kind : {1, 2, 3}) {
    FileServer guarded = server("web", "shoal-a-1", "10.0.0.7:8080");
    guarded.speaks_tls = (kind & 1) != 0;
    guarded.is_protected = (kind & 2) != 0;
    const std::string text = parsed(kPlain).render({guarded}, some_options).text;
    CHECK(has(text, "10.0.0.7:8080 weight 100 id "));
    CHECK(has(text, " check inter 2s ssl verify none # ") == guarded.speaks_tls);
    CHECK(parsed(text).found() == std::vector{guarded});
    CHECK(parsed(text).render({guarded}, some_options).text == text);
  }
}

TEST_CASE("A TLS server's line does not turn off the verification that the template asks for") {
  FileServer secure = server("web", "shoal-a-1", "10.0.0.7:8080");
  secure.speaks_tls = true;
  const auto verifies = [&](const std::string& head, const std::string& marker_words = "") {
    return !has(parsed(head + "\n  # shoal: servers" + marker_words + "\n").render({secure}, some_options).text,
                "verify none");
  };
  const std::string strict = "\n  default-server inter 1s ca-file /ca.pem\n";
  CHECK(verifies("backend web", " ca-file /ca.pem"));
  CHECK(verifies("backend web" + strict));
  CHECK(verifies("defaults" + strict + "backend other\nbackend web"));
  CHECK(verifies("defaults tls" + strict + "defaults plain\nbackend web from tls"));
  CHECK(verifies("defaults tls" + strict + "defaults from tls\nbackend web"));
  CHECK_FALSE(verifies("backend other" + strict + "backend web"));
  CHECK_FALSE(verifies("defaults tls" + strict + "defaults plain\nbackend web"));
  CHECK_FALSE(verifies("backend web\n  default-server inter 1s # ca-file /ca.pem"));
}

}  // namespace shoal::haproxy::config_template_test
