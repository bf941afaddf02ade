#include "admin/http_head.h"

#include <doctest/doctest.h>

namespace shoal::admin::http_head_test {
namespace {

HttpResponseHead head_with(const std::string& fields) {
  const std::optional<HttpResponseHead> head = parse_http_response_head("HTTP/1.1 200 OK\r\n" + fields);
  REQUIRE(head.has_value());
  return head.value_or(HttpResponseHead{});
}

TEST_CASE("a field is a token, a colon and a value without the blanks around it") {
  const HttpField field = parse_http_field("Content-LENGTH: \t12 \t").value_or(HttpField{});
  CHECK(field.is_named("content-length"));
  CHECK(field.value == "12");
  for (const char* const line : {"", "no colon", ": no name", " Folded: line", "Blank : before"}) {
    CAPTURE(line);
    CHECK(!parse_http_field(line));
  }
}

TEST_CASE("a response's length counts only if there is exactly one, and it is a number") {
  CHECK(head_with("content-length:7").content_length == 7);
  CHECK(head_with("Content-Length: 99999999999999999999999").content_length == UINT64_MAX);
  for (const char* const fields : {"", "Content-Length: -1", "Content-Length: 1\r\nContent-Length: 1"}) {
    CAPTURE(fields);
    CHECK(!head_with(fields).content_length);
  }
  CHECK(head_with("X: y\r\nTransfer-Encoding:  Chunked").is_chunked);
  CHECK(!head_with("X: Transfer-Encoding: chunked").is_chunked);
  CHECK(!parse_http_response_head("SSH-2.0-OpenSSH"));
}

}  // namespace
}  // namespace shoal::admin::http_head_test
