#include "certificates/report/certificate_report.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "certificates/report/order_report.h"

namespace shoal::certificates {
namespace {

// Each certificate adds two time series, so we limit how many certificates the metrics cover.
constexpr std::size_t kExpiryMetricsMax = 64;
// This limit keeps the output of `shoal doctor` readable if thousands of certificates have a problem.
constexpr std::size_t kCertificateFindingsMax = 32;

}  // namespace

void add_validity_finding(std::vector<admin::Finding>& out, const std::string& file, const Certificate& served,
                          std::int64_t now_ms, bool is_own) {
  const bool is_valid = served.is_valid_at(now_ms);
  if (is_valid && now_ms < served.warn_at_ms()) return;
  const bool is_early = now_ms < served.not_before_ms;
  const std::string when = is_early ? " is not valid before " : is_valid ? " expires at " : " has expired at ";
  const char* const renewal =
      is_own ? "keep the file, because the proxy renews it; `shoal certificates` shows when, and why a try has failed"
             : "renew it, or delete the file";
  out.push_back({file,
                 "the certificate for " + served.names.front() + when +
                     moment_text(is_early ? served.not_before_ms : served.not_after_ms),
                 is_valid ? "clients will refuse it" : "clients refuse it",
                 is_early ? "check this host's clock" : renewal, is_valid ? admin::kWarning : admin::kError});
}

void shorten_findings(std::vector<admin::Finding>& findings) {
  if (findings.size() <= kCertificateFindingsMax) return;
  std::stable_partition(findings.begin(), findings.end(),
                        [](const auto& one) { return one.severity == admin::kError; });
  const std::size_t more = findings.size() - kCertificateFindingsMax;
  findings.resize(kCertificateFindingsMax);
  findings.push_back({"certificates", "there are " + std::to_string(more) + " more findings about them",
                      "this list is incomplete", "run `shoal certificates`, which lists every host"});
}

void measure_expiry(admin::Exposition& out, std::vector<const Certificate*> shown) {
  std::stable_sort(shown.begin(), shown.end(),
                   [](const auto* a, const auto* b) { return a->warn_at_ms() < b->warn_at_ms(); });
  std::set<std::string_view> seen;
  std::erase_if(shown, [&seen](const auto* certificate) { return !seen.insert(certificate->names.front()).second; });
  shown.resize(std::min(shown.size(), kExpiryMetricsMax));
  const auto moment = [&out](const Certificate& certificate, std::int64_t unix_ms) {
    out.value({{"host", certificate.names.front()}},
              static_cast<std::uint64_t>(std::max<std::int64_t>(unix_ms, 0) / 1000));
  };
  out.gauge("shoal_certificate_expiry_timestamp_seconds", "When a served certificate expires; the 64 most urgent.");
  for (const Certificate* const certificate : shown) moment(*certificate, certificate->not_after_ms);
  out.gauge("shoal_certificate_overdue_timestamp_seconds",
            "When its renewal is overdue: a sixth of its life is left, and at most 14 days.");
  for (const Certificate* const certificate : shown) moment(*certificate, certificate->warn_at_ms());
}

}  // namespace shoal::certificates
