#include "status/routes/mixed_backend_finding.h"

#include <doctest/doctest.h>

#include "support/texts.h"

namespace shoal::status::mixed_backend_finding_test {
namespace {

TEST_CASE("The fix for a mixed backend speaks of tasks without a route only if it has some") {
  route::MixedBackend backend{"web", {}};
  backend.tasks[{"a.test"}] = 1;
  backend.tasks[{"b.test"}] = 2;
  const admin::Finding finding = mixed_finding(backend);
  CHECK(finding.backend == "web");
  CHECK(finding.severity == admin::kError);
  CHECK(!test::contains(finding.fix, "without a route"));
  backend.tasks[{}] = 1;
  CHECK(test::contains(mixed_finding(backend).fix, "without a route"));
}

}  // namespace
}  // namespace shoal::status::mixed_backend_finding_test
