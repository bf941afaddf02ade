#include "admin/api_error.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::admin::api_error_test {

TEST_CASE("an error's code follows from its status, unless the handler knows more") {
  CHECK(error_json(503, "wait") == R"({"error":"wait","code":"busy"})");
  CHECK(error_json(431, "long") == R"({"error":"long","code":"invalid"})");
  const Error error = error_from_json(409, error_json(409, "no \"x\"", ErrorKind::kStopping));
  CHECK(error.message == "no \"x\"");
  CHECK(error.kind == ErrorKind::kStopping);
}

TEST_CASE("a code outranks the words of the message") {
  CHECK(error_from_json(404, error_json(404, "no member has this name: too old")).kind == ErrorKind::kNotFound);
  CHECK(error_from_json(503, R"({"error":"too old","code":"of_a_later_release"})").kind == ErrorKind::kBusy);
}

TEST_CASE("an error without a code has the kind of its status, whatever it says") {
  CHECK(error_from_json(409, R"({"error":"the task is stopping"})").kind == ErrorKind::kRefused);
  CHECK(error_from_json(404, R"({"error":"no"})").kind == ErrorKind::kTooOld);
}

TEST_CASE("a body that is not an error of shoal's has no message") {
  for (const char* body : {"{}", "<html>", R"({"error":"cut)", R"({"error":"x"} more)"}) {
    CHECK(error_from_json(504, body).message.empty());
    CHECK(error_from_json(504, body).kind == ErrorKind::kTimedOut);
  }
}

}  // namespace shoal::admin::api_error_test
