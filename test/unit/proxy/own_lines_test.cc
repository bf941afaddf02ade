// Tests how the proxy reads and rewrites the user's own lines.
#include "proxy/own_lines.h"

#include <doctest/doctest.h>

#include "haproxy/config/config_check.h"
#include "support/texts.h"

namespace shoal::proxy::own_lines_test {

using haproxy::backend_around;
using test::contains;

TEST_CASE("Only a line of a backend or listen section is blamed on a backend") {
  constexpr std::string_view kConfig = "global\n  one\nbackend 'api' from x\n  two\nlisten all\n  three\nbackend b\n";
  const auto around = [&](std::string_view word) {
    return backend_around(kConfig, kConfig.substr(kConfig.find(word), word.size()));
  };
  CHECK(around("one").empty());
  CHECK(around("backend 'api'") == "api");
  CHECK(around("two") == "api");
  CHECK(around("three") == "all");
  CHECK(backend_around(kConfig, {}).empty());
}

TEST_CASE("A closed backend of tasks refuses every request, and no other line changes") {
  Lines lines = {{"frontend", "http-request deny if x"}, {"backend.api", "a"}, {"backend.web", "b"}};
  const std::string open_mark = lines_mark(lines);
  CHECK_FALSE(close_backend(lines, "other"));
  CHECK_FALSE(close_backend(lines, ""));
  CHECK(lines_mark(lines) == open_mark);
  CHECK(close_backend(lines, "api"));
  CHECK(lines["backend.api"].ends_with("\nhttp-request deny deny_status 503"));
  CHECK(lines["backend.web"] == "b");
  CHECK(lines["frontend"] == "http-request deny if x");
}

TEST_CASE("An earlier `allow` does not open a closed backend") {
  Lines lines = {{"backend", "http-request allow if { path /up }"}, {"backend.api", "a"}};
  CHECK(close_backend(lines, "api"));
  CHECK(lines["backend.api"].ends_with("\ntcp-request content reject"));
}

TEST_CASE("A closed backend of the user's loses its servers and rules, but not what other sections need") {
  Lines lines = {{"sections",
                  "backend old\n  stick-table type ip size 1k\n  server a gone:1\n  .if 1\n"
                  "backend next\n  server b here:1\n  .endif"}};
  CHECK(close_backend(lines, "old"));
  CHECK(lines["sections"].starts_with("backend old\n"));
  CHECK_FALSE(contains(lines["sections"], "gone"));
  CHECK(lines["sections"].ends_with("size 1k\n#shoal_closed\n  .if 1\nbackend next\n  server b here:1\n  .endif"));
}

TEST_CASE("The backends that the lines refer to are generated, unless the lines define them") {
  const Lines lines = {{"frontend",
                        "use_backend 'api' if { nbsrv(spare) gt 0 } # use_backend commented\n"
                        "use_backend %[req.hdr(x)]\nuse_backend own\nuse_backend shoal_unrouted\n"
                        "http-request set-header X %[avg_queue(queued)]-%[srv_queue(own/one)]"},
                       {"backend.web", "timeout server 1s"},
                       {"sections", "backend own\nserver one 10.0.0.1:80\nfrontend more\ndefault_backend last"}};
  CHECK(backends_named_in(lines) == Backends{"api", "last", "queued", "spare", "web"});
  CHECK(backends_with_lines(lines) == Backends{"own", "web"});
  CHECK(backends_with_servers(lines) == Backends{"own"});
}

TEST_CASE("Only the servers of the one backend keep their addresses") {
  Lines lines = {
      {"sections", "backend old\n  server a a.test:1 # Why.\nserver b b.test:1\nbackend next\nserver a x:1"}};
  keep_addresses(lines, "old", {{"old/a", "10.0.0.1"}, {"next/b", "10.0.0.2"}});
  CHECK(lines["sections"] ==
        "backend old\nserver a a.test:1 init-addr libc,10.0.0.1\nserver b b.test:1 init-addr libc,none\n"
        "backend next\nserver a x:1");
}

TEST_CASE("A stick table gets the local peers, unless it has its own") {
  const std::string others = "\n\n# stick-table\nbackend b\n  stick-table type ip peers mine";
  CHECK(with_lasting_tables({{"sections", "backend a\n\tstick-table type ip # peers" + others}}).at("sections") ==
        "backend a\n\tstick-table peers shoal_tables type ip # peers" + others);
}

TEST_CASE("An `allow` in the frontend skips the user's later request rules, and no others") {
  const std::string allowed = "{ var(txn.shoal_is_allowed) -m found }";
  const auto after_allow = [](const std::string& line) {
    const std::string text = with_local_allow("http-request allow\n" + line);
    return text.substr(text.find('\n') + 1);
  };
  const std::string before = "http-request deny if a # http-request allow\n";
  CHECK(with_local_allow(before + "http-request allow if b") ==
        before + "http-request set-var(txn.shoal_is_allowed) bool(true) if !" + allowed + " b");
  CHECK(after_allow("http-request deny # Why.") == "http-request deny unless " + allowed);
  CHECK(after_allow("http-request auth unless a b") == "http-request auth unless " + allowed + " || a b");
  CHECK(after_allow("http-request deny if a or !{ path or } || c") ==
        "http-request deny if !" + allowed + " a or !" + allowed + " !{ path or } || !" + allowed + " c");
  CHECK(after_allow(R"(http-request set-header X "as if #" if\ so)") ==
        R"(http-request set-header X "as if #" if\ so unless )" + allowed);
  CHECK(after_allow("http-response deny if a") == "http-response deny if a");
}

}  // namespace shoal::proxy::own_lines_test
