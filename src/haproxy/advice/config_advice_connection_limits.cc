// Reports a `maxconn` that is low enough for held requests to exhaust. shoal's script hold.lua holds (delays) requests
// while their backend has no servers, and if they take all connections, requests for other backends wait too. The
// script detects the global `maxconn` by itself, but needs the variable proc.shoal_maxconn to know the limit of a
// frontend or a `bind` line.
#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr std::string_view kLimitVariable = "set-var proc.shoal_maxconn";
constexpr AdviceText kHoldMissesLimit = {
    Severity::kWarning, "the hold does not know that %0 has `maxconn %1`",
    "while one backend is empty, its waiting requests can take all connections, and delay those for other backends"};

struct ConnectionLimit {
  std::uint32_t count = 0;  // 0 means that there is no limit.
  const ConfigSection* section = nullptr;
  const ConfigLine* line = nullptr;

  void lower_to(const ConfigSection& owner, const ConfigLine* limit) {
    const std::uint32_t value = limit == nullptr ? 0 : number_or_zero(word_after(*limit, "maxconn"));
    if (value > 0 && (count == 0 || value < count)) *this = {value, &owner, limit};
  }
};

ConnectionLimit lowest_frontend_limit(ConfigReview& review) {
  ConnectionLimit lowest;
  for (const ConfigSection* frontend : review.frontends_of_tasks(false)) {
    const ReviewedBackend* const own = frontend->is_backend() ? review.backend(frontend->name) : nullptr;
    const bool serves_only_its_tasks = own != nullptr && own->use != nullptr && !review.routes_elsewhere(*frontend) &&
                                       review.config.find(*frontend, "stats uri") == nullptr &&
                                       review.config.find(*frontend, "monitor-uri") == nullptr;
    if (serves_only_its_tasks) continue;
    lowest.lower_to(*frontend, review.config.find(*frontend, "maxconn"));
    for (const ConfigLine* bind : review.config.find_all(*frontend, "bind")) lowest.lower_to(*frontend, bind);
  }
  return lowest;
}

}  // namespace

void review_connection_limits(ConfigReview& review) {
  // The rule that calls hold.lua holds at most this many requests per backend (kHasRoom).
  constexpr std::uint64_t kHeldPerBackend = 1000;
  const auto has_tasks = [](const ReviewedBackend& backend) { return backend.use != nullptr; };
  const std::uint64_t most_held =
      kHeldPerBackend * std::count_if(review.backends.begin(), review.backends.end(), has_tasks);
  ConnectionLimit lowest;
  for (const ConfigSection* global : review.config.globals())
    lowest.lower_to(*global, review.config.find(*global, "maxconn"));
  const ConnectionLimit frontend = lowest_frontend_limit(review);
  const bool is_frontend_lower = frontend.count > 0 && (lowest.count == 0 || frontend.count < lowest.count);
  if (is_frontend_lower) lowest = frontend;
  if (lowest.count == 0 || crowded_at(lowest.count) >= most_held) return;
  review.low_maxconn = lowest.count;
  if (!review.calls_hold || !is_frontend_lower) return;

  const std::string count = std::to_string(lowest.count);
  const ConfigLine* const told = review.config.find_global(kLimitVariable);
  const std::string_view told_value = told == nullptr ? "" : told->word(2);
  const std::uint32_t told_count = leading_number(told_value.substr(told_value.find('(') + 1));
  // Zero says that the limit is so close to the process's own that the hold need not know it.
  if (told_value == "int(0)" || (told_count > 0 && told_count <= lowest.count)) return;
  Fix fix = review.report(kHoldMissesLimit, *lowest.section, *lowest.line, {count});
  const std::string value = concat({"int(", count, ")"});
  if (told == nullptr) return review.write_global(fix, concat({kLimitVariable, " ", value}));
  fix.replace_word(*told, 2, value);
}

}  // namespace shoal::haproxy
