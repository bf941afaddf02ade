#include "haproxy/config_advice.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "base/rng.h"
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

std::vector<ConfigAdvice> advise(const std::string& text, const std::vector<std::string>& pools = {"shoal"}) {
  return advise_on_config(text, pools);
}

/// The packaged file without the lines that begin with `words`, or with `more` in `defaults`.
std::string changed(const std::string& words, const std::string& more = "") {
  std::string out;
  const std::string text = packaged();
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = text.find('\n', at);
    const std::string line = text.substr(at, end - at);
    const std::size_t first = line.find_first_not_of(' ');
    const bool is_out = !words.empty() && first != std::string::npos && line.compare(first, words.size(), words) == 0;
    if (!is_out) out += line + "\n";
    if (line == "defaults") out += more;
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
    const char* words;  // what the advice says once it is gone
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
  const auto found = advise(changed("", "    option httpchk GET /health\n"));
  REQUIRE(found.size() == 1);
  CHECK(found[0].seen.find("option httpchk") != std::string::npos);
}

TEST_CASE("sections, their defaults and comments are read as HAProxy does") {
  const std::string text =
      "global\n stats socket /s expose-fd listeners # x\n hard-stop-after 60s\n"
      "defaults a\n mode tcp\n timeout connect 1s\n option redispatch 1\n"
      "defaults b\n mode tcp\n timeout connect 1s\n #option redispatch 1\n"
      "frontend f\n bind :1\nbackend one from a\n balance roundrobin\nbackend two\n"
      " server \"a # b\" 10.0.0.1:1\n";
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

}  // namespace config_advice_test
