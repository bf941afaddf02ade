// Checks haproxy.cfg for three hazards of retries and connection reuse:
//   - A slow request, or a request that crashes its worker, is retried on several workers.
//   - A worker reads one client's request as the rest of another client's upload.
//   - A request is sent on an idle connection just as the worker closes it.
#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/last_try.h"
#include "haproxy/advice/request_rules.h"
#include "haproxy/advice/shipped_rules.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kRepeatsSlowRequests = {
    Severity::kWarning, "the backend %0 repeats requests that reach `timeout server`",
    "a slow request runs several times at once, and its client waits several times as long for the 504"};
constexpr AdviceText kRepeatsDeadlyRequests = {
    Severity::kWarning, "the backend %0 can send one request to more than two workers",
    "a request that crashes its worker is repeated until it has crashed several"};
constexpr AdviceText kLastTryLeaks = {
    Severity::kWarning, "the backend %0 has `lua.shoal_last_try` beside a filter (`%1`)",
    "HAProxy never ends a request that this rule answers with 502, so each keeps a connection and delays drains"};
constexpr AdviceText kMixesUploads = {
    Severity::kWarning, "the backend %0 reuses a connection after an upload over HTTP/2",
    "if a worker refuses an upload unread, it can get the next client's request as the rest of that upload"};

constexpr std::string_view kAllErrors = "all-retryable-errors";
constexpr std::string_view kAllErrorsButTimeout =
    "conn-failure empty-response junk-response 0rtt-rejected 500 502 503 504";

bool has_word(const ConfigLine& line, std::string_view word) {
  return std::find(line.words.begin(), line.words.end(), word) != line.words.end();
}

void review_slow_requests(ConfigReview& review, const ConfigSection& section, const ConfigLine& retry_on) {
  if (!has_word(retry_on, "response-timeout") && !has_word(retry_on, kAllErrors)) return;
  std::string rest;
  for (const std::string& word : retry_on.words) {
    if (word != "retry-on" && word != "response-timeout") {
      rest.append(" ").append(word == kAllErrors ? kAllErrorsButTimeout : word);
    }
  }
  review.report(kRepeatsSlowRequests, section, retry_on)
      .write_instead(section, &retry_on, "retry-on" + (rest.empty() ? " conn-failure" : rest))
      .note("a request for a worker that hangs now gets 504, and does not go to another");
}

void review_deadly_requests(ConfigReview& review, const ReviewedBackend& backend, const ConfigLine& retry_on,
                            const LastTry& last_try) {
  constexpr const char* kOneRetryFails = "a request then also fails if it cannot connect to two servers in a row";
  if (!has_word(retry_on, "empty-response") && !has_word(retry_on, kAllErrors)) return;
  const ConfigSection& section = *backend.section;
  const ConfigLine* const limit = review.config.find(section, kLastTryRule);
  const bool has_last_try = limit != nullptr && section.has(*limit);
  if (const std::string_view filter = last_try.filter_of(backend); has_last_try && !filter.empty()) {
    Fix fix = review.report(kLastTryLeaks, section, *limit, {filter});
    for (const ConfigLine& line : section.lines) {
      if (is_last_try_rule(line)) fix.remove(line);
    }
    fix.write_instead(section, review.config.find(section, "retries"), "retries 1").note(kOneRetryFails);
    return;
  }
  if (has_last_try) {
    // A rule with a condition waits in Lua, where a malformed response ends the wait only from HAProxy 3.2 on.
    if (limit->word(3) == "unless" && !review.is_at_least({3, 2})) review.report(kOutdatedRules, section, *limit);
    return;
  }
  if (review.value(section, "retries") == "1") return;
  Fix fix = review.report(kRepeatsDeadlyRequests, section, retry_on);
  if (!last_try.obstacle_in(backend).empty()) {
    fix.note(concat({"remove `empty-response` from `retry-on`, or write `retries 1`; ", kOneRetryFails}));
    return;
  }
  if (review.config.find(section, kLastTryDelay) == nullptr) fix.write(section, kLastTryDelay);
  fix.write(section, concat({kLastTryException, "\n", kLastTryWait, "\n", kLastTryRule}));
  load_hold_script(review, fix);
}

bool pools_connections(const ConfigReview& review, const ConfigSection& section) {
  return review.value(section, "http-reuse") != "never" &&
         review.config.find(section, "option http-server-close") == nullptr &&
         review.config.find(section, "option httpclose") == nullptr;
}

/// Reports a backend that may reuse a connection after an HTTP/2 upload. We do not check the `bind` lines for HTTP/2,
/// because every HTTP frontend without TLS accepts it anyway.
void review_uploads(ConfigReview& review, const ConfigSection& section) {
  if (review.is_at_least({3, 4}) || !pools_connections(review, section)) return;
  if (review.config.find(section, "http-request set-header Connection close") != nullptr) return;
  review.report(kMixesUploads, section, section.header).write(section, kUploadGuard);
}

}  // namespace

void review_requests(ConfigReview& review) {
  const LastTry last_try(review);
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use == nullptr || !backend.is_http) continue;
    const ConfigSection& section = *backend.section;
    review_uploads(review, section);
    const ConfigLine* const retry_on = review.config.find(section, "retry-on");
    if (retry_on == nullptr || review.value(section, "retries") == "0") continue;
    review_slow_requests(review, section, *retry_on);
    review_deadly_requests(review, backend, *retry_on, last_try);
  }
}

}  // namespace shoal::haproxy
