// Checks that haproxy.cfg retries a request whose worker has died, and that it repeats only requests that are safe to
// repeat.
#include <array>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/last_try.h"
#include "haproxy/advice/retry_guard.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kNoRedispatch = {Severity::kWarning, "the backend %0 has no `option redispatch`",
                                      "a request to a dead worker is retried on the same server, and can fail", nullptr,
                                      true};
constexpr AdviceText kNoConnectTimeout = {Severity::kWarning, "the backend %0 has no `timeout connect`",
                                          "requests to an unresponsive address hang indefinitely"};
constexpr AdviceText kNoRetryOn = {Severity::kWarning, "the backend %0 has no `retry-on`",
                                   "requests in flight on a killed worker fail"};
constexpr AdviceText kRetryOnHasItsPrice = {
    Severity::kInfo, kNoRetryOn.seen, kNoRetryOn.matters,
    "the patch leaves it out: %1, only `retries 1` keeps a request from crashing one worker after the other; write "
    "that if one retry of a failed connect is enough, and the patch adds the rest"};
constexpr AdviceText kUnguardedRetry = {
    Severity::kError, "the backend %0 has an unguarded `retry-on`: it repeats %1",
    "a request that is not idempotent can run several times when a server is slow or dies"};

// The last entry matches no real method, and stands for any method that the rules do not name.
constexpr std::array kUnsafeMethods = {"POST", "PATCH", "LOCK", "unknown methods"};

/// Returns a bit mask of the entries in kUnsafeMethods for which the section's rules do not disable retries.
unsigned unguarded_methods(const ConfigReview& review, const ConfigSection& section) {
  const std::vector<const ConfigLine*> lines = review.lines_of(section);
  unsigned bits = 0;
  for (std::size_t i = 0; i < kUnsafeMethods.size(); ++i)
    bits |= disables_retry(lines, kUnsafeMethods[i]) ? 0 : 1U << i;
  return bits;
}

void review_redispatch(ConfigReview& review, const ConfigSection& section) {
  const ConfigLine* last = nullptr;
  for (const ConfigLine* line : review.lines_of(section)) {
    if (line->starts_with("option redispatch") || line->starts_with("no option redispatch")) last = line;
  }
  if (last == nullptr) {
    review.report(kNoRedispatch, section, section.header).write(section, "option redispatch 1");
  } else if (last->word(0) == "no" || last->word(2) == "0") {
    review.report(kNoRedispatch, section, *last)
        .note("write `option redispatch 1`, unless a client must never change its server");
  }
}

void review_missing_retries(ConfigReview& review, const ReviewedBackend& backend, const LastTry& last_try) {
  const ConfigSection& section = *backend.section;
  if (review.config.find(section, "timeout connect") == nullptr) {
    // 4 s allows for two retransmissions of a lost SYN, which the kernel sends after 1 s and 3 s.
    Fix fix = review.report(kNoConnectTimeout, section, section.header).write(section, "timeout connect 4s");
    // `timeout queue` defaults to `timeout connect`. Set it explicitly, or the new 4 s limit would also apply to queued
    // requests.
    if (review.config.find(section, "timeout queue") == nullptr) fix.write(section, "timeout queue 24h");
  }
  if (review.value(section, "retries") == "0") return;
  review_redispatch(review, section);
  if (!backend.is_http || review.config.find(section, "retry-on") != nullptr) return;
  if (const std::string obstacle = last_try.obstacle_in(backend);
      !obstacle.empty() && review.value(section, "retries") != "1") {
    return review.hint(kRetryOnHasItsPrice, section, {obstacle});
  }
  // The fix omits `response-timeout`, which would run a slow request four times with HAProxy's default of 3 retries.
  Fix fix = review.report(kNoRetryOn, section, section.header);
  if (unguarded_methods(review, section) != 0) fix.write(section, kRetryGuard);
  fix.write(section, "retry-on conn-failure empty-response");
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

  const LastTry last_try(review);
  for (const ReviewedBackend& backend : review.backends) {
    const ConfigSection& section = *backend.section;
    if (backend.use != nullptr) review_missing_retries(review, backend, last_try);
    // Check backends without tasks too, because they also inherit a `retry-on` from `defaults`.
    const ConfigLine* const retry_on = review.config.find(section, "retry-on");
    if (retry_on == nullptr || !backend.is_http || !repeats_sent_requests(*retry_on)) continue;
    if (review.value(section, "retries") == "0" || !review.forwards_requests(backend)) continue;
    // A method is protected by a `disable-l7-retry` rule either in the backend or in every frontend that routes to it.
    unsigned by_frontends = backend.frontends.empty() && review.dynamic_frontends.empty() ? ~0U : by_dynamic_frontends;
    for (const ConfigSection* frontend : backend.frontends) by_frontends |= unguarded_in(frontend);
    if (backend.hand_over_frontend != nullptr) by_frontends |= unguarded_in(backend.hand_over_frontend);
    std::string methods;
    for (std::size_t i = 0; i < kUnsafeMethods.size(); ++i) {
      if ((unguarded_in(&section) & by_frontends & 1U << i) != 0) add_to_list(methods, kUnsafeMethods[i]);
    }
    if (methods.empty()) continue;
    review.report(kUnguardedRetry, section, *retry_on, {methods})
        .write(section, kRetryGuard)
        .note("these are then retried only if the connection fails: add those that are idempotent here to the rule");
  }
}

}  // namespace shoal::haproxy
