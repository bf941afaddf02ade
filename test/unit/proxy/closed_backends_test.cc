// Tests how the proxy closes a backend whose custom lines HAProxy refuses.
#include "proxy/closed_backends.h"

#include <doctest/doctest.h>

#include "haproxy/config/config_check.h"
#include "support/texts.h"

namespace shoal::proxy::closed_backends_test {

using haproxy::backend_around;
using test::contains;

TEST_CASE("Only a line of a backend section is blamed on a backend") {
  constexpr std::string_view kConfig = "global\n  one\nbackend 'api' from x\n  two\nlisten all\n  three\nbackend b\n";
  const auto around = [&](std::string_view word) {
    return backend_around(kConfig, kConfig.substr(kConfig.find(word), word.size()));
  };
  CHECK(around("one").empty());
  CHECK(around("backend 'api'") == "api");
  CHECK(around("two") == "api");
  CHECK(around("three").empty());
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
  CHECK(marks_closed_backend(lines_mark(lines)));
  CHECK_FALSE(marks_closed_backend(open_mark));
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
  CHECK(lines["sections"].ends_with("size 1k\n  .if 1\nbackend next\n  server b here:1\n  .endif"));
}

}  // namespace shoal::proxy::closed_backends_test
