#include "certificates/report/certificate_report.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "support/texts.h"

namespace shoal::certificates::certificate_report_test {
namespace {

using test::contains;

constexpr std::int64_t kDayMs = 86'400'000;

Certificate valid_until(int day, const std::string& host = "a.test") { return {{host}, kDayMs, day * kDayMs}; }

TEST_CASE("A certificate is a warning when its renewal is overdue, and an error when clients refuse it") {
  const auto found_on = [](int day) {
    std::vector<admin::Finding> found;
    add_validity_finding(found, "a.pem", valid_until(13), day * kDayMs);
    return found.empty() ? "" : std::string(found[0].severity.text()) + ": " + found[0].seen;
  };
  CHECK(found_on(0) == "error: the certificate for a.test is not valid before 1970-01-02 00:00:00 UTC");
  CHECK(found_on(10).empty());
  CHECK(found_on(11) == "warning: the certificate for a.test expires at 1970-01-14 00:00:00 UTC");
  CHECK(found_on(13) == "error: the certificate for a.test has expired at 1970-01-14 00:00:00 UTC");
}

TEST_CASE("A long list of findings keeps its errors, and says how many are left out") {
  std::vector<admin::Finding> found(40, {"a.test", "a warning", "", ""});
  found.push_back({"b.test", "an error", "", "", admin::kError});
  shorten_findings(found);
  CHECK((found.size() == 33 && found.front().about == "b.test" && contains(found.back().seen, "9 more")));
}

TEST_CASE("The metrics show the 64 most urgent hosts, each once") {
  std::vector<Certificate> all = {valid_until(3, "h2")};
  for (int day = 66; day >= 2; --day) all.push_back(valid_until(day, "h" + std::to_string(day)));
  std::vector<const Certificate*> shown;
  shown.reserve(all.size());
  for (const Certificate& certificate : all) shown.push_back(&certificate);
  admin::Exposition out;
  measure_expiry(out, shown);
  CHECK(contains(out.text(), "expiry_timestamp_seconds{host=\"h2\"} 172800\n"));
  CHECK(!contains(out.text(), "{host=\"h2\"} 259200\n"));
  CHECK(contains(out.text(), "h65"));
  CHECK(!contains(out.text(), "h66"));
}

}  // namespace
}  // namespace shoal::certificates::certificate_report_test
