// Parses the route options with which the proxy answers a request itself, so that no worker gets it:
//
//   redirect=301 /remote.php/dav/
//   redirect=https://docs.example.com/v2/*
//   respond=200 {"m.server": "matrix.example.com:443"}
//   respond=200 text/plain User-agent: *\nDisallow: /\n
//
// proxy/answer_rules.cc writes the HAProxy rules that send such an answer.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "route/route.h"

namespace shoal::route {

inline constexpr std::string_view kWellKnownPath = "/.well-known";
/// The map sends a route that has an answer to this backend, once the request has passed the route's protection.
inline constexpr std::string_view kAnswerBackend = "shoal_answer";

// HAProxy can take neither a status nor a header's name from a map, so haproxy.cfg has one rule for each of these.
inline constexpr std::string_view kRedirectStatuses = "301 302 303 307 308";
inline constexpr std::string_view kResponseStatuses =
    "200 201 202 204 400 401 402 403 404 405 406 409 410 418 421 422 426 429 451 500 501 502 503 504";
inline constexpr std::string_view kAnswerHeaders =
    "access-control-allow-credentials access-control-allow-headers access-control-allow-methods "
    "access-control-allow-origin access-control-expose-headers access-control-max-age allow cache-control "
    "content-disposition content-language content-security-policy content-type cross-origin-resource-policy expires "
    "link permissions-policy referrer-policy retry-after strict-transport-security vary www-authenticate "
    "x-content-type-options x-frame-options x-robots-tag";
/// A body may have this many line ends. haproxy.cfg grows with the square of this number.
inline constexpr std::size_t kLineEndsMax = 16;

struct Answer {
  int status = 0;
  std::string type{};
  std::string body{};
  std::string location{};   // This is empty unless the answer is a redirect. It lacks a final "/*".
  bool keeps_path = false;  // True if the part of the request's path below the route is appended to `location`.

  [[nodiscard]] std::size_t line_ends() const;
  [[nodiscard]] bool keeps_query() const { return location.find_first_of("?#") == std::string::npos; }
  /// Returns where a request is redirected that has taken `route`. `query` is empty, or begins with a question mark.
  [[nodiscard]] std::string location_for(std::string_view route, std::string_view path, std::string_view query) const;
};

/// Parses "[STATUS] TARGET". This function and the next are parsers for the rows of option_table.cc.
[[nodiscard]] std::string parse_redirect(std::string_view text, std::string& value);
/// Parses "STATUS [TYPE] [BODY]". `text` may have line ends, but `value` has none.
[[nodiscard]] std::string parse_response(std::string_view text, std::string& value);

[[nodiscard]] bool has_answer(const Options& options);
/// Returns nullopt unless one of the two values is valid. Each is empty if the route lacks that option.
[[nodiscard]] std::optional<Answer> answer_of(std::string_view redirect, std::string_view respond);
[[nodiscard]] std::optional<Answer> answer_of(const Options& options);
/// Returns the headers of the answer by their names in lower case, after the changes of the option response_header.
/// The result may have names that are not in kAnswerHeaders, which HAProxy does not send.
[[nodiscard]] std::map<std::string, std::string> headers_of_answer(const Answer& answer, const Options& options);
[[nodiscard]] bool is_answer_header(std::string_view name);
/// Returns the options without those that concern only a worker's requests.
[[nodiscard]] Options without_worker_options(const Options& options);
/// Keeps a route that answers all of /.well-known from taking ACME's challenges away from a worker that orders its own
/// certificates. This adds a route for the challenges, which leads where they would go without that answer.
void spare_challenges(Routes& routes);

}  // namespace shoal::route
