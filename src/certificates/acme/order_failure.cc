#include "certificates/acme/order_failure.h"

#include <algorithm>
#include <array>

namespace shoal::certificates {
namespace {

constexpr auto kCauseWords = std::to_array<std::string_view>(
    {"other",        "lego",          "storage",      "unreachable",     "server_untrusted", "no_directory",
     "server_error", "account",       "contact",      "binding",         "dns_unknown",      "dns_setup",
     "rate_limit",   "name_rejected", "dns_provider", "dns_propagation", "name_unknown",     "no_connection",
     "wrong_answer", "wrong_record",  "caa"});
static_assert(kCauseWords.size() == static_cast<std::size_t>(Cause::kCaa) + 1);

}  // namespace

std::string_view to_text(Cause cause) { return kCauseWords.at(static_cast<std::size_t>(cause)); }

Cause cause_named(std::string_view word) {
  const auto* const found = std::find(kCauseWords.begin(), kCauseWords.end(), word);
  return found == kCauseWords.end() ? Cause::kOther : static_cast<Cause>(found - kCauseWords.begin());
}

}  // namespace shoal::certificates
