#include "haproxy/advice/last_try.h"

#include "haproxy/advice/request_rules.h"

namespace shoal::haproxy {

bool is_last_try_rule(const ConfigLine& line) {
  return line.starts_with("tcp-response content") &&
         (line.mentions("shoal_") || kLastTryWait.ends_with("\n" + line.text()));
}

LastTry::LastTry(const ConfigReview& review) : review_(review) {
  for (const ConfigSection& section : review.config.sections()) {
    for (const ConfigLine* line : review.lines_of(section)) {
      const std::string_view keyword = filter_keyword(line->word(0), line->word(1));
      if (!keyword.empty()) filters_[&section] = keyword;
    }
  }
  filter_for_all_ = first_filter(review.dynamic_frontends);
}

std::string_view LastTry::filter_of(const ReviewedBackend& backend) const {
  if (const std::string_view own = first_filter({backend.section}); !own.empty()) return own;
  return filter_for_all_.empty() ? first_filter(backend.frontends) : filter_for_all_;
}

std::string LastTry::obstacle_in(const ReviewedBackend& backend) const {
  if (const std::string_view filter = filter_of(backend); !filter.empty()) return concat({"beside `", filter, "`"});
  if (!review_.sidecar.has_lua) return "without Lua";
  if (review_.calls_hold && hold_script_line(review_.config) == nullptr) return "without shoal's own hold.lua";
  if (!review_.sidecar.version.empty() && !review_.is_at_least({2, 6})) return "before HAProxy 2.6";
  // shoal's retry-limiting rule (kLastTryRule) needs a long `inspect-delay`, which would also apply to the operator's
  // own `tcp-response` rules.
  for (const ConfigLine* line : review_.config.find_all(*backend.section, "tcp-response")) {
    if (line->text() != kLastTryDelay && !is_last_try_rule(*line)) return "beside `tcp-response`";
  }
  return {};
}

std::string_view LastTry::first_filter(const std::vector<const ConfigSection*>& sections) const {
  for (const ConfigSection* section : sections) {
    if (const auto found = filters_.find(section); found != filters_.end()) return found->second;
  }
  return {};
}

}  // namespace shoal::haproxy
