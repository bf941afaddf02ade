#include "cli/show/services_text.h"

#include "cli/show/status_text.h"

namespace shoal::cli {
namespace {

std::string verdict_word(const admin::Service& service, bool has_colours) {
  return toned(plain_text(service.phrase()), tone_of_service(service), has_colours);
}

}  // namespace

Tone tone_of_service(const admin::Service& service) {
  if (service.is_serving()) return Tone::kGood;
  return service.verdict == admin::Verdict::kDown ? Tone::kBad : Tone::kWarn;
}

std::string verdict_text(const admin::Service& service, bool has_colours) {
  return plain_text(service.backend) + " has been " + verdict_word(service, has_colours) + " for " +
         age_text(service.since_ms) + (service.reason.empty() ? "" : ": " + plain_text(service.reason));
}

std::string ill_services_text(const std::vector<admin::Service>& services, bool has_colours) {
  std::vector<std::vector<std::string>> rows = {{"SERVICE", "VERDICT", "FOR", "WHY"}};
  for (const admin::Service& service : services) {
    if (service.is_serving()) continue;
    rows.push_back({plain_text(service.backend), verdict_word(service, has_colours), age_text(service.since_ms),
                    plain_text(service.reason)});
  }
  return rows.size() == 1 ? "" : "\n" + columns(rows);
}

}  // namespace shoal::cli
