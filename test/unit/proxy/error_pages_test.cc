#include "proxy/error_pages.h"

#include <doctest/doctest.h>

#include "support/texts.h"

namespace shoal::proxy::error_pages_test {

TEST_CASE("only the message of a maintenance page is a format for HAProxy") {
  CHECK(maintenance_format("100% %[src] {message}{other}") == "100%% %%[src] %[var(txn.shoal_message)]{other}");
  CHECK(test::contains(maintenance_format(""), "<p>%[var(txn.shoal_message)]</p>"));
}

}  // namespace shoal::proxy::error_pages_test
