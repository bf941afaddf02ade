#include "haproxy/runtime/refusals.h"

#include <doctest/doctest.h>

namespace refusals_test {

using namespace shoal::haproxy;

TEST_CASE("Each refusal that an operator can mend has its cure, in the words of 2.6.12, 3.0.11 and 3.2.26") {
  const auto says = [](std::string_view refusal, std::string_view cure) {
    CAPTURE(refusal);
    CHECK(cure_of(refusal).find(cure) != std::string_view::npos);
  };
  says("'ca-file' : unable to load /etc/ssl/ca.pem.", "on a `server` line with `disabled`");
  says("'crl-file' : unable to load /etc/ssl/crl.pem.", "on a `server` line with `disabled`");
  says("unable to stat SSL certificate '/etc/ssl/client.pem'.", "on a `server` line with `disabled`");
  says("verify is enabled by default but no CA file specified. If you're running on a LAN", "`verify none`");
  says("unknown keyword 'guid'.", "update HAProxy");
  says("'cookie' option is not accepted for dynamic server", "remove it from haproxy.server_options");
  says("MUX protocol is not usable for server.", "mode http");
  says("'proto' :  unknown MUX protocol 'h3'.", "`proto`");
  says("unable to set SSL cipher list to 'NONSENSE'.", "see haproxy.server_options");
  says("", "see haproxy.server_options");
}

}  // namespace refusals_test
