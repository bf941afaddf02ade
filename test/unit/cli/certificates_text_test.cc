#include "cli/show/certificates_text.h"

#include <doctest/doctest.h>

#include "support/texts.h"

namespace shoal::cli::certificates_text_test {
namespace {

using admin::CertificateState;
using test::contains;

admin::CertificateTable sample() {
  return {{{.host = "*.a.com",
            .state = CertificateState::kValid,
            .source = "acme",
            .issuer = "CA\x1b[2J",
            .revision = "1",
            .expires_ms = 86'400'000},
           {.host = "b.com", .state = CertificateState::kMissing, .fault = "it has none", .fix = "get one"},
           {.host = "c.com", .state = CertificateState::kMissing, .fault = "it has none", .fix = "get one"}}};
}

}  // namespace

TEST_CASE("The list of certificates is safe to print, and hosts with the same trouble share a note") {
  const Outcome all = show_certificates("", sample(), {});
  CHECK((all.exit_code == 0 && contains(all.out, "CA?[2J  1970-01-02 00:00")));
  CHECK(all.out.ends_with("\n\nb.com and 1 more: it has none; get one\n"));
}

TEST_CASE("For one host, the exit code says whether clients can use HTTPS") {
  CHECK(show_certificates("x.a.com", sample(), {}).exit_code == 0);
  CHECK(show_certificates("b.com", sample(), {}).exit_code == kExitFailed);
  CHECK(show_certificates("d.com", sample(), {.json = true}).out == "{\"certificates\":[]}\n");
}

TEST_CASE("A renewal has succeeded only if another certificate is served") {
  admin::CertificateTable now = sample();
  const auto exit_code = [&now] {
    return renewal_outcome("*.a.com", sample(), now, {}).value_or(Outcome{-1, "", {}}).exit_code;
  };
  CHECK(exit_code() == kExitFailed);
  now.certificates[0].is_renewing = true;
  CHECK(exit_code() == -1);
  now.certificates[0].is_renewing = false;
  now.certificates[0].revision = "2";
  CHECK(exit_code() == 0);
}

}  // namespace shoal::cli::certificates_text_test
