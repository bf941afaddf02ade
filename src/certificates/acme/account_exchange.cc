#include "certificates/acme/account_exchange.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <utility>

#include "base/base64.h"
#include "base/endpoint.h"
#include "base/json.h"
#include "base/safe_text.h"

namespace shoal::certificates {
namespace {

constexpr std::size_t kHttpsUrlBytesMax = 2048;
constexpr std::size_t kAuthorityQuoteBytesMax = 400;
constexpr std::string_view kAcmeProblemPrefix = "urn:ietf:params:acme:error:";

/// Makes text from the authority short and safe enough for a message.
std::string authority_quote(std::string_view text) { return plain_text(text.substr(0, kAuthorityQuoteBytesMax)); }

/// Returns the text of the member `name`, or an empty string if `json` is not an object with such a text.
std::string json_member_text(std::string_view json, std::string_view name) {
  std::string text;
  JsonReader reader(json);
  reader.object([&](std::string_view key) { key == name ? reader.text(text) : reader.skip(); });
  return reader.at_end() ? text : std::string();
}

/// Returns the type and detail of a problem document (RFC 8555 section 6.7), or an empty string for any other body.
std::string acme_problem_in(std::string_view body) {
  const std::string type = json_member_text(body, "type");
  if (!type.starts_with(kAcmeProblemPrefix)) return {};
  const std::string detail = json_member_text(body, "detail");
  return authority_quote(detail.empty() ? type : type + ": " + detail);
}

struct JoseMember {
  std::string_view name;
  std::string_view value;
  bool is_json = false;  // If false, the value is a text.
};

std::string jose_object(std::initializer_list<JoseMember> members) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  for (const JoseMember& member : members) {
    json.key(member.name);
    member.is_json ? json.raw(member.value) : json.text(member.value);
  }
  json.end_object();
  return out;
}

std::string jose_encoded(std::string_view text) { return base64url_text(as_bytes(text)); }

/// Returns a JWS in the flattened JSON serialization (RFC 7515 section 7.2.2).
template <typename Sign>
Result<std::string> jose_signed(std::string_view header, std::string_view payload, const Sign& sign) {
  const std::string encoded_header = jose_encoded(header);
  const std::string encoded_payload = jose_encoded(payload);
  const Result<std::string> signature = sign(encoded_header + "." + encoded_payload);
  if (!signature.ok()) return signature.error();
  return jose_object(
      {{"protected", encoded_header}, {"payload", encoded_payload}, {"signature", jose_encoded(signature.value())}});
}

}  // namespace

std::optional<HttpsUrl> parse_https_url(std::string_view url) {
  constexpr std::string_view kScheme = "https://";
  if (!url.starts_with(kScheme) || url.size() > kHttpsUrlBytesMax) return std::nullopt;
  if (!std::all_of(url.begin(), url.end(), [](char c) { return c > ' ' && c <= '~'; })) return std::nullopt;
  url = url.substr(0, url.find('#')).substr(kScheme.size());
  HttpsUrl out;
  std::string_view host = url.substr(0, url.find_first_of("/?"));
  out.authority = host;
  out.target = url.substr(host.size());
  if (!out.target.starts_with('/')) out.target.insert(out.target.begin(), '/');
  if (const std::size_t colon = host.rfind(':'); colon != std::string_view::npos && !host.ends_with(']')) {
    const char* const end = host.data() + host.size();
    const auto [stop, error] = std::from_chars(host.data() + colon + 1, end, out.port);
    if (error != std::errc{} || stop != end || out.port == 0) return std::nullopt;
    host = host.substr(0, colon);
  }
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  out.host = has_brackets ? host.substr(1, host.size() - 2) : host;
  const bool is_host = has_brackets ? IpAddress::parse(out.host).has_value()
                                    : !host.empty() && host.find_first_of("@:[]") == std::string_view::npos;
  if (!is_host) return std::nullopt;
  return out;
}

Result<void> AccountExchange::open(Options options) {
  options_ = std::move(options);
  hmac_.resize(options_.hmac_base64url.size());
  hmac_.resize(base64url_decode(options_.hmac_base64url, hmac_).value_or(0));
  if (hmac_.empty()) return Error{0, "the binding's HMAC key is not Base64"};
  auto key = tls::make_account_key(options_.fill_random);
  if (!key.ok()) return key.error();
  key_ = std::move(key.value());
  return ask(Step::kDirectory, options_.server);
}

Result<void> AccountExchange::on_response(const admin::HttpResponse& response) {
  if (step_ == Step::kDirectory) return on_directory(response);
  if (step_ == Step::kAccount) return on_account(response);
  const std::string_view nonce = response.field("replay-nonce");
  if (nonce.empty()) return unexpected(response, "a nonce");
  return ask_for_account(nonce);
}

Result<void> AccountExchange::ask(Step step, const std::string& url, const std::string& body) {
  std::optional<HttpsUrl> parsed = parse_https_url(url);
  if (!parsed) return Error{0, "\"" + authority_quote(url) + "\" is not a URL of the form https://HOST[:PORT]/PATH"};
  step_ = step;
  request_.url = std::move(*parsed);
  request_.is_head = step == Step::kNonce;
  std::string& text = request_.text;
  text = request_.is_head ? "HEAD " : body.empty() ? "GET " : "POST ";
  text += request_.url.target + " HTTP/1.1\r\nHost: " + request_.url.authority +
          "\r\nUser-Agent: shoal\r\nConnection: close\r\n";
  if (!body.empty()) {
    text += "Content-Type: application/jose+json\r\nContent-Length: " + std::to_string(body.size()) + "\r\n";
  }
  text += "\r\n" + body;
  return {};
}

// The inner JWS binds the new public key to the operator's account at the authority, and is signed with the HMAC key.
// The outer JWS is the request itself, and is signed with the new key.
Result<void> AccountExchange::ask_for_account(std::string_view nonce) {
  const std::string jwk =
      jose_object({{"crv", "P-256"}, {"kty", "EC"}, {"x", jose_encoded(key_.x)}, {"y", jose_encoded(key_.y)}});
  const auto binding = jose_signed(jose_object({{"alg", "HS256"}, {"kid", options_.key_id}, {"url", new_account_url_}}),
                                   jwk, [&](std::string_view text) { return tls::sign_hs256(hmac_, text); });
  if (!binding.ok()) return binding.error();
  std::string contact = "[";
  append_json_text(contact, "mailto:" + options_.email);
  contact += ']';
  const auto body =
      jose_signed(jose_object({{"alg", "ES256"}, {"jwk", jwk, true}, {"nonce", nonce}, {"url", new_account_url_}}),
                  jose_object({{"contact", contact, true},
                               {"termsOfServiceAgreed", "true", true},
                               {"externalAccountBinding", binding.value(), true}}),
                  [&](std::string_view text) { return tls::sign_es256(key_, text, options_.fill_random); });
  if (!body.ok()) return body.error();
  return ask(Step::kAccount, new_account_url_, body.value());
}

Result<void> AccountExchange::on_directory(const admin::HttpResponse& response) {
  const std::string location(response.field("location"));
  if (response.status / 100 == 3 && !location.empty() && ++redirects_ < kRepeatsMax) {
    return ask(Step::kDirectory, location.starts_with('/') ? "https://" + request_.url.authority + location : location);
  }
  new_nonce_url_ = json_member_text(response.body, "newNonce");
  new_account_url_ = json_member_text(response.body, "newAccount");
  if (response.status != 200 || new_nonce_url_.empty() || new_account_url_.empty()) {
    return unexpected(response, "an ACME directory");
  }
  return ask(Step::kNonce, new_nonce_url_);
}

Result<void> AccountExchange::on_account(const admin::HttpResponse& response) {
  if (response.status / 100 == 2 && json_member_text(response.body, "status") == "valid") {
    step_ = Step::kRegistered;
    return {};
  }
  const std::string problem = acme_problem_in(response.body);
  if (response.status / 100 != 4 || problem.empty()) return unexpected(response, "a valid account");
  if (json_member_text(response.body, "type") != std::string(kAcmeProblemPrefix) + "badNonce") {
    return Error{kRefused, problem};
  }
  // A rejected nonce says nothing about the binding, so it never counts as a refusal.
  if (++rejected_nonces_ == kRepeatsMax) return unexpected(response, "a valid account");
  const std::string_view nonce = response.field("replay-nonce");
  return nonce.empty() ? ask(Step::kNonce, new_nonce_url_) : ask_for_account(nonce);
}

Error AccountExchange::unexpected(const admin::HttpResponse& response, std::string_view wanted) const {
  const std::string problem = acme_problem_in(response.body);
  return {0, "https://" + request_.url.authority + request_.url.target + " answered with status " +
                 std::to_string(response.status) + ", and not with " + std::string(wanted) +
                 (problem.empty() ? "" : ": " + problem)};
}

}  // namespace shoal::certificates
