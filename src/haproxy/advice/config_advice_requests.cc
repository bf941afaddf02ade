// Findings about ordinary requests that do harm: they are repeated too often, or end up in another client's upload.
#include <algorithm>

#include "haproxy/advice/config_review.h"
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
      .write_instead(section, &retry_on, "retry-on" + (rest.empty() ? " conn-failure" : rest));
}

/// kLastTryRule needs Lua, and a long `inspect-delay`, which would change the operator's own `tcp-response` rules.
bool can_use_last_try(const ConfigReview& review, const ConfigSection& section) {
  const bool has_unknown_script = review.calls_hold && hold_script_line(review.config) == nullptr;
  const bool is_too_old = !review.sidecar.version.empty() && !review.is_at_least({2, 6});
  return review.sidecar.has_lua && !has_unknown_script && !is_too_old &&
         review.config.find(section, "tcp-response") == nullptr;
}

void review_deadly_requests(ConfigReview& review, const ConfigSection& section, const ConfigLine& retry_on) {
  if (!has_word(retry_on, "empty-response") && !has_word(retry_on, kAllErrors)) return;
  const ConfigLine* const limit = review.config.find(section, "tcp-response content lua.shoal_last_try");
  if (review.value(section, "retries") == "1" || (limit != nullptr && section.has(*limit))) return;
  Fix fix = review.report(kRepeatsDeadlyRequests, section, retry_on);
  if (!can_use_last_try(review, section)) {
    fix.write_instead(section, review.config.find(section, "retries"), "retries 1")
        .note("a request then also fails if it cannot connect to two servers in a row");
    return;
  }
  fix.write(section, concat({kLastTryDelay, "\n", kLastTryRule}));
  const ConfigLine* const script = hold_script_line(review.config);
  if (script == nullptr) return load_hold_script(review, fix);
  if (!review.sidecar.lacks_last_try || script->word(1) == review.sidecar.hold_script) return;
  replace_hold_script(review, fix, *script);
}

/// Every HTTP frontend without TLS also takes HTTP/2, so the `bind` lines say nothing about this.
void review_uploads(ConfigReview& review, const ConfigSection& section) {
  if (review.is_at_least({3, 4}) || review.value(section, "http-reuse") == "never") return;
  for (const char* line :
       {"http-request set-header Connection close", "option http-server-close", "option httpclose"}) {
    if (review.config.find(section, line) != nullptr) return;
  }
  review.report(kMixesUploads, section, section.header).write(section, kUploadGuard);
}

}  // namespace

void review_requests(ConfigReview& review) {
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use == nullptr || !backend.is_http) continue;
    const ConfigSection& section = *backend.section;
    review_uploads(review, section);
    const ConfigLine* const retry_on = review.config.find(section, "retry-on");
    if (retry_on == nullptr || review.value(section, "retries") == "0") continue;
    review_slow_requests(review, section, *retry_on);
    review_deadly_requests(review, section, *retry_on);
  }
}

}  // namespace shoal::haproxy
