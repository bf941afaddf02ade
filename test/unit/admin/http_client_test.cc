#include "admin/http_client.h"

#include <doctest/doctest.h>

#include <charconv>

#include "admin/http_request.h"
#include "base/rng.h"

namespace http_client_test {

using namespace shoal;
using namespace shoal::admin;

namespace {

enum class State : std::uint8_t { kReading, kComplete, kFailed };

State judge(std::string_view text) {
  const auto read = read_http_response(text, kFromShoal);
  return !read.ok() ? State::kFailed : read.value() ? State::kComplete : State::kReading;
}

/// Returns the body of the response in `text`, or the error, or "more" if the response is incomplete.
std::string body_in(std::string_view text, HttpReading reading = {}) {
  const auto read = read_http_response(text, reading);
  return read.ok() ? read.value().value_or(HttpResponse{0, "", "more"}).body : read.error().message;
}

/// Returns `body` in chunks of random sizes, up to the end of the last chunk's line.
std::string in_chunks(std::string_view body, Rng& rng) {
  std::string out;
  while (!body.empty()) {
    const std::size_t size = 1 + rng.below(body.size());
    char digits[16];
    out.append(digits, std::to_chars(digits, digits + sizeof digits, size, 16).ptr);
    out += (rng.one_in(4) ? ";a=b\r\n" : "\r\n") + std::string(body.substr(0, size)) + "\r\n";
    body.remove_prefix(size);
  }
  return out + "0\r\n";
}

}  // namespace

TEST_CASE("what the client writes the server reads, for every endpoint") {
  for (const ApiEndpoint& endpoint : kEndpoints) {
    CAPTURE(endpoint.path);
    const std::string body = endpoint.method == Method::kPost ? R"({"a":"b"})" : "";
    HttpRequestParser server;
    REQUIRE(server.on_bytes(as_bytes(http_request(endpoint, body))) == HttpRequestParser::State::kComplete);
    CHECK(&server.endpoint() == &endpoint);
    CHECK(server.body() == body);
  }
}

TEST_CASE("what the server writes the client reads") {
  const std::string body = "{\"error\":\"x\r\n\r\n\"}" + std::string(kHttpResponseBytesMax, ' ');
  const auto read = read_http_response(http_response(404, body), kFromShoal);
  CHECK(read.value().value_or(HttpResponse()).status == 404);
  CHECK(read.value().value_or(HttpResponse()).body == body);
}

TEST_CASE("an answer that is cut short is not complete") {
  const std::string text = http_response(200, "{\"members\":[]}");
  for (std::size_t size = 0; size < text.size(); ++size)
    CHECK(judge(std::string_view(text).substr(0, size)) == State::kReading);
}

TEST_CASE("an answer that no shoal gives is a failure") {
  CHECK(judge("HTTP/1.1 200 OK\r\n\r\n") == State::kFailed);  // No length.
  CHECK(judge("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx") == State::kFailed);
  CHECK(judge("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n") == State::kFailed);
  CHECK(judge("HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n") == State::kFailed);
  CHECK(judge("HTTP/1.1 xyz OK\r\nContent-Length: 0\r\n\r\n") == State::kFailed);
  CHECK(judge("HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n") == State::kFailed);
  CHECK(judge("SSH-2.0-OpenSSH\r\n\r\n") == State::kFailed);
  CHECK(judge(std::string(9000, 'x')) == State::kFailed);
}

TEST_CASE("any response is complete with its last byte, and is an error if the connection ends earlier") {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    std::string body(rng.below(60), ' ');
    for (char& c : body) c = "\r\n0a;"[rng.below(5)];
    std::string text = rng.one_in(3) ? "HTTP/1.1 103 Early Hints\r\nReplay-Nonce: early\r\n\r\n" : "";
    text += "HTTP/1.1 201 Created\r\nREPLAY-nonce:  abc \r\n";
    text += rng.one_in(2) ? "Transfer-Encoding: chunked\r\n\r\n" + in_chunks(body, rng)
                          : "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
    for (std::size_t size = 0; size < text.size(); ++size) {
      REQUIRE(body_in(text.substr(0, size)) == "more");
      REQUIRE_FALSE(read_http_response(text.substr(0, size), {.has_ended = true}).ok());
    }
    const HttpResponse response = read_http_response(text, {}).value().value_or(HttpResponse());
    CHECK(response.status == 201);
    CHECK(response.body == body);
    CHECK(response.field("replay-nonce") == "abc");
    CHECK(response.field("location").empty());
    CHECK(body_in(text + "\r\nfurther bytes") == body);
  }
}

TEST_CASE("a response without a length ends with the connection, unless it cannot have a body") {
  CHECK(body_in("HTTP/1.0 200 OK\r\n\r\nabc") == "more");
  CHECK(body_in("HTTP/1.0 200 OK\r\n\r\nabc", {.has_ended = true}) == "abc");
  CHECK(body_in("HTTP/1.1 204 No Content\r\n\r\n").empty());
  CHECK(body_in("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n", {.is_for_head = true}).empty());
}

TEST_CASE("a response that is malformed or too long is an error") {
  const std::string chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const char* chunks : {"\r\n", "x\r\n", "1x\r\n", "-1\r\n", "1\r\nabc", "10000000000000000\r\n"}) {
    CHECK(body_in(chunked + chunks) == "the response is not valid HTTP/1");
  }
  CHECK(body_in("SSH-2.0-OpenSSH\r\n\r\n") == "the response is not valid HTTP/1");
  for (const std::string& start : {std::string(), std::string("HTTP/1.1 200 OK\r\n\r\n"), chunked + "ffffffff\r\n"}) {
    CHECK(body_in(start + std::string(kHttpResponseBytesMax + 1, 'x'), {.has_ended = true}) ==
          "the response is longer than 32 KiB");
  }
}

}  // namespace http_client_test
