// Findings about what happens to a request whose worker has died.
#include <array>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/retry_guard.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kNoRedispatch = {Severity::kWarning, "the backend %0 has no `option redispatch`",
                                      "a request to a dead worker is retried on the same server, and can fail",
                                      "write `option redispatch 1` into `defaults`", true};
constexpr AdviceText kNoConnectTimeout = {Severity::kWarning, "the backend %0 has no `timeout connect`",
                                          "requests to an unresponsive address hang indefinitely",
                                          "write `timeout connect 1s` into `defaults`"};
constexpr AdviceText kNoRetryOn = {
    Severity::kWarning, "the backend %0 has no `retry-on`", "requests in flight on a killed worker fail",
    "write `retry-on conn-failure empty-response response-timeout` into the backend, and with it `%1`"};
constexpr AdviceText kUnguardedRetry = {
    Severity::kError, "the backend %0 has an unguarded `retry-on`: it repeats %1",
    "a request that is not idempotent can run several times when a server is slow or dies",
    "write `%2` as the backend's first `http-request` rule"};

constexpr std::array kUnsafeMethods = {"POST", "PATCH", "LOCK", "unknown methods"};  // No rule can name the last.

/// One bit for each of kUnsafeMethods that the section's rules leave to be retried.
unsigned unguarded_methods(const ConfigReview& review, const ConfigSection& section) {
  const std::vector<const ConfigLine*> lines = review.lines_of(section);
  unsigned bits = 0;
  for (std::size_t i = 0; i < kUnsafeMethods.size(); ++i)
    bits |= disables_retry(lines, kUnsafeMethods[i]) ? 0 : 1U << i;
  return bits;
}

/// It has servers, or waits for them: it is no statistics page and no fixed answer.
bool forwards_requests(const ConfigReview& review, const ReviewedBackend& backend) {
  if (backend.use != nullptr || !backend.servers.empty()) return true;
  for (const char* keyword : {"stats", "redirect", "http-request return", "http-request deny", "http-request redirect",
                              "http-request use-service", "stick-table"}) {
    if (review.config.find(*backend.section, keyword) != nullptr) return false;
  }
  return true;
}

void review_missing_retries(ConfigReview& review, const ReviewedBackend& backend) {
  const ConfigSection& section = *backend.section;
  const auto require = [&](std::string_view keyword, const AdviceText& text) {
    if (review.config.find(section, keyword) == nullptr) review.report(text, section, section.header, {kRetryGuard});
  };
  require("option redispatch", kNoRedispatch);
  const ConfigLine* const redispatch = review.config.find(section, "option redispatch");
  if (redispatch != nullptr && redispatch->word(2) == "0") review.report(kNoRedispatch, section, *redispatch);
  require("timeout connect", kNoConnectTimeout);
  if (backend.is_http) require("retry-on", kNoRetryOn);
}

}  // namespace

void review_retries(ConfigReview& review) {
  const std::vector<ConfigSection>& sections = review.config.sections();
  std::vector<unsigned> unguarded(sections.size());
  const auto unguarded_in = [&](const ConfigSection* section) -> unsigned& {
    return unguarded[section - sections.data()];
  };
  for (const ConfigSection& section : sections) {
    if (section.is_frontend() || section.is_backend()) unguarded_in(&section) = unguarded_methods(review, section);
  }
  unsigned by_dynamic_frontends = 0;
  for (const ConfigSection* frontend : review.dynamic_frontends) by_dynamic_frontends |= unguarded_in(frontend);

  for (const ReviewedBackend& backend : review.backends) {
    const ConfigSection& section = *backend.section;
    if (backend.use != nullptr) review_missing_retries(review, backend);
    // A `retry-on` in `defaults` also reaches the backends that have no task.
    const ConfigLine* const retry_on = review.config.find(section, "retry-on");
    if (retry_on == nullptr || !backend.is_http || !repeats_sent_requests(*retry_on)) continue;
    if (review.value(section, "retries") == "0" || !forwards_requests(review, backend)) continue;
    // The guard may stand in the backend, or in every frontend that leads to it.
    unsigned by_frontends = backend.frontends.empty() && review.dynamic_frontends.empty() ? ~0U : by_dynamic_frontends;
    for (const ConfigSection* frontend : backend.frontends) by_frontends |= unguarded_in(frontend);
    if (backend.hand_over_frontend != nullptr) by_frontends |= unguarded_in(backend.hand_over_frontend);
    std::string methods;
    for (std::size_t i = 0; i < kUnsafeMethods.size(); ++i) {
      if ((unguarded_in(&section) & by_frontends & 1U << i) != 0) add_to_list(methods, kUnsafeMethods[i]);
    }
    if (!methods.empty()) review.report(kUnguardedRetry, section, *retry_on, {methods, kRetryGuard});
  }
}

}  // namespace shoal::haproxy
