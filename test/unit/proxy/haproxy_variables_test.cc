#include "proxy/haproxy_variables.h"

#include <doctest/doctest.h>

namespace shoal::proxy::haproxy_variables_test {
namespace {

using Names = std::vector<std::string>;

const std::vector<std::string_view> environment = {"PATH=/bin",    "LC_ALL=C",   "LD_PRELOAD=x", "LEGO_EAB_HMAC=x",
                                                   "DO_TOKEN=a=b", "PASSWORD=x", "PATH_KEY=x"};

TEST_CASE("Without a DNS provider, only lego's own variables are withheld") {
  CHECK(variables_to_withhold(environment, false, {}) == Names{"LEGO_EAB_HMAC"});
}

TEST_CASE("With a DNS provider, HAProxy gets only common variables and those that the lines name") {
  CHECK(variables_to_withhold(environment, true, {}) == Names{"LEGO_EAB_HMAC", "DO_TOKEN", "PASSWORD", "PATH_KEY"});
  const std::vector<Lines> lines = {{{"global", "$MY_DO_TOKEN $DO_TOKENS $LEGO_EAB_HMAC\n# PATH_KEY"}},
                                    {{"backend.web", "PASSWORDS \"${PASSWORD}\""}}};
  CHECK(variables_to_withhold(environment, true, lines) == Names{"LEGO_EAB_HMAC", "DO_TOKEN"});
}

TEST_CASE("Lines are refused if they would expand a withheld variable, but not for a word that looks like one") {
  const auto fault = [](const char* text) {
    return withheld_variable_fault({{"frontend", text}}, Names{"USER", "LEGO_X"});
  };
  for (const char* text : {"a \"$USER\"", "a\nb \"${USER-x}\"", "a %[env(USER)]", ".if defined(USER)"}) {
    CHECK_MESSAGE(fault(text).ends_with("stop the proxy and start it again"), text);
  }
  for (const char* text : {"http-request del-header X-USER", "a \"$USERS\"", "  # a $USER"})
    CHECK_MESSAGE(fault(text).empty(), text);
  CHECK(fault("a \"$LEGO_X\"").ends_with("give the value another name"));
}

}  // namespace
}  // namespace shoal::proxy::haproxy_variables_test
