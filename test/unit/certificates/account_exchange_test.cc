#include "certificates/acme/account_exchange.h"

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>

#include "base/base64.h"
#include "base/json.h"
#include "base/rng.h"
#include "base/safe_text.h"
#include "support/source_path.h"
#include "tls/client.h"

namespace shoal::certificates::account_exchange_test {
namespace {

using admin::HttpResponse;

void fill_random(MutableBytes out) {
  static Rng rng(1);
  for (std::uint8_t& byte : out) byte = static_cast<std::uint8_t>(rng.next());
}

HttpResponse recorded(const std::string& name) {
  std::ifstream in(source_path("test/vectors/pebble/" + name + ".http"), std::ios::binary);
  const std::string text(std::istreambuf_iterator<char>(in), {});
  return admin::read_http_response(text, {.has_ended = true}).value().value_or(HttpResponse());
}

AccountExchange::Options options() {
  return {"https://localhost:14000/dir", "ops@example.com", "kid-1", "c2VjcmV0", &fill_random};
}

/// Returns an exchange that has taken these recorded responses.
AccountExchange after(std::initializer_list<const char*> names) {
  AccountExchange exchange;
  REQUIRE(exchange.open(options()).ok());
  for (const char* name : names) REQUIRE(exchange.on_response(recorded(name)).ok());
  return exchange;
}

std::string member(std::string_view json, std::string_view name) {
  std::string text;
  JsonReader reader(json);
  reader.object([&](std::string_view key) { key == name ? reader.text(text) : reader.skip(); });
  return text;
}

std::string decoded(std::string_view jws, std::string_view name) {
  std::vector<std::uint8_t> bytes(jws.size());
  bytes.resize(base64url_decode(member(jws, name), bytes).value_or(0));
  return std::string(as_text(bytes));
}

std::string body_of(const AccountExchange& exchange) {
  return exchange.request().text.substr(exchange.request().text.find("\r\n\r\n") + 4);
}

std::string parts_of(std::string_view text) {
  const std::optional<HttpsUrl> url = parse_https_url(text);
  return url ? url->authority + " " + url->host + " " + std::to_string(url->port) + " " + url->target : "none";
}

}  // namespace

TEST_CASE("the URL of an authority is split, and cannot add to the request") {
  CHECK(parts_of("https://ca.example") == "ca.example ca.example 443 /");
  CHECK(parts_of("https://ca.example:8443/a/b?c=d#e") == "ca.example:8443 ca.example 8443 /a/b?c=d");
  CHECK(parts_of("https://ca.example?a=/b") == "ca.example ca.example 443 /?a=/b");
  CHECK(parts_of("https://[::1]/dir") == "[::1] ::1 443 /dir");
  CHECK(parts_of("https://[::1]:1/dir") == "[::1]:1 ::1 1 /dir");
  for (const char* url : {"", "http://a/", "https://", "https://#", "https://:1/", "https://a:/", "https://a:0/",
                          "https://a:65536/", "https://a:1x/", "https://u@a/", "https://::1/", "https://[a]/",
                          "https://[::1/", "https://a/b c", "https://a/\r\nX:y"}) {
    CAPTURE(url);
    CHECK(parts_of(url) == "none");
  }
}

TEST_CASE("a registration with unusable settings fails before its first request") {
  AccountExchange::Options wrong = options();
  wrong.hmac_base64url = "not*base64";
  CHECK(AccountExchange().open(wrong).error().message == "the binding's HMAC key is not Base64");
  wrong = options();
  wrong.server = "http://localhost/dir";
  CHECK_FALSE(AccountExchange().open(wrong).ok());
}

TEST_CASE("an account is registered with a binding that is signed over its key" * doctest::skip(!tls::is_built_in())) {
  AccountExchange exchange = after({});
  CHECK(exchange.request().text ==
        "GET /dir HTTP/1.1\r\nHost: localhost:14000\r\nUser-Agent: shoal\r\nConnection: close\r\n\r\n");
  REQUIRE(exchange.on_response(recorded("directory")).ok());
  CHECK(exchange.request().text.starts_with("HEAD /nonce-plz "));
  CHECK(exchange.request().is_head);
  REQUIRE(exchange.on_response(recorded("nonce")).ok());
  CHECK(exchange.request().text.starts_with("POST /sign-me-up "));

  const std::string payload = decoded(body_of(exchange), "payload");
  const std::string start =
      R"({"contact":["mailto:ops@example.com"],"termsOfServiceAgreed":true,"externalAccountBinding":)";
  REQUIRE(payload.starts_with(start));
  const std::string binding = payload.substr(start.size());
  const std::string url = R"("url":"https://localhost:14000/sign-me-up"})";
  CHECK(decoded(binding, "protected") == R"({"alg":"HS256","kid":"kid-1",)" + url);
  CHECK(decoded(binding, "signature") ==
        tls::sign_hs256(as_bytes("secret"), member(binding, "protected") + "." + member(binding, "payload")).value());
  CHECK(decoded(body_of(exchange), "protected") ==
        R"({"alg":"ES256","jwk":)" + decoded(binding, "payload") + R"(,"nonce":"I4zr66jr5Zuhm6hZZV70RA",)" + url);

  CHECK_FALSE(exchange.is_registered());
  REQUIRE(exchange.on_response(recorded("account")).ok());
  CHECK(exchange.is_registered());
}

TEST_CASE("a rejected nonce is replaced a few times, and is no refusal" * doctest::skip(!tls::is_built_in())) {
  AccountExchange exchange = after({"directory", "nonce", "bad-nonce"});
  CHECK(member(decoded(body_of(exchange), "protected"), "nonce") == "e7zXfeK70E5GDihqhxBSng");
  REQUIRE(exchange.on_response({400, "", recorded("bad-nonce").body}).ok());
  CHECK(exchange.request().is_head);  // The response had no new nonce.
  REQUIRE(exchange.on_response(recorded("nonce")).ok());
  for (int count = 3; count < AccountExchange::kRepeatsMax; ++count) {
    REQUIRE(exchange.on_response(recorded("bad-nonce")).ok());
  }
  CHECK(exchange.on_response(recorded("bad-nonce")).error().code == 0);
}

TEST_CASE("only a problem with the account counts as a refusal" * doctest::skip(!tls::is_built_in())) {
  const auto error_of = [](const HttpResponse& last) {
    return after({"directory", "nonce"}).on_response(last).error();
  };
  const Error refusal = error_of(recorded("binding-wrong"));
  CHECK(refusal.code == AccountExchange::kRefused);
  CHECK(refusal.message.starts_with("urn:ietf:params:acme:error:unauthorized: external account binding JWS"));
  const Error unsafe = error_of(
      {400, "", R"({"type":"urn:ietf:params:acme:error:x","detail":"\u001b\n)" + std::string(9000, 'x') + "\"}"});
  CHECK(unsafe.message == plain_text(unsafe.message));
  CHECK(unsafe.message.size() == 400);

  CHECK(error_of({500, "", R"({"type":"urn:ietf:params:acme:error:serverInternal"})"}).code == 0);
  CHECK(error_of({403, "", "<html>"}).code == 0);
  CHECK(error_of({200, "", "<html>"}).code == 0);
  CHECK(error_of({201, "", R"({"status":"valid")"}).code == 0);
  CHECK(after({}).on_response(recorded("binding-wrong")).error().code == 0);
  CHECK(after({}).on_response(recorded("not-found")).error().message ==
        "https://localhost:14000/dir answered with status 404, and not with an ACME directory");
  CHECK(after({"directory"}).on_response(recorded("not-found")).error().message ==
        "https://localhost:14000/nonce-plz answered with status 404, and not with a nonce");
}

TEST_CASE("the directory may be redirected, but not for ever and not to HTTP" * doctest::skip(!tls::is_built_in())) {
  AccountExchange exchange = after({});
  REQUIRE(exchange.on_response({301, "Location: https://ca.example/a", ""}).ok());
  for (int count = 2; count < AccountExchange::kRepeatsMax; ++count) {
    REQUIRE(exchange.on_response({308, "Location: /b", ""}).ok());
  }
  CHECK(exchange.request().text.starts_with("GET /b HTTP/1.1\r\nHost: ca.example\r\n"));
  CHECK_FALSE(exchange.on_response({308, "Location: /b", ""}).ok());
  CHECK_FALSE(after({}).on_response({301, "Location: http://ca.example/", ""}).ok());
}

}  // namespace shoal::certificates::account_exchange_test
