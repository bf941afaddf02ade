#include "trust/rights.h"

#include <doctest/doctest.h>

#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::rights_test {
namespace {

using namespace fixtures;

/// Each holder may do all that the ones before it may.
enum class Holder : std::uint8_t { kTask, kWebOperator, kOperator, kSecret };

struct Case {
  std::string_view path;
  std::string_view body;
  Holder needs;
  bool changes;
};

const std::vector<Case> cases = {
    {"/v1/servers", "", Holder::kTask, false},
    {"/v1/members", "", Holder::kTask, false},
    {"/v1/share", R"({"backend": "api"})", Holder::kTask, false},
    {"/v1/maintenance", R"({"backend": "api"})", Holder::kTask, false},
    {"/v1/reports", R"({"question": "routes"})", Holder::kTask, false},
    {"/v1/reports", R"({"question": "lookup:a.com/x"})", Holder::kTask, false},
    {"/v1/reports", R"({"question": "findings"})", Holder::kWebOperator, false},
    {"/v1/tokens", "", Holder::kWebOperator, false},
    {"/v1/steer", R"({"name": "web-1", "wish": "drain"})", Holder::kWebOperator, true},
    {"/v1/steer", R"({"name": "api-1", "wish": "drain"})", Holder::kOperator, true},
    {"/v1/steer", R"({"name": "both-1", "wish": "drain"})", Holder::kOperator, true},
    {"/v1/steer", R"({"name": "unknown-1", "wish": "drain"})", Holder::kOperator, true},
    {"/v1/steer", R"({"name": "web-1", "name": "api-1", "wish": "drain"})", Holder::kOperator, true},
    {"/v1/steer", "{", Holder::kOperator, true},
    {"/v1/renew", R"({"name": "web-1", "action": "check"})", Holder::kWebOperator, true},
    {"/v1/renew", R"({"name": "api-1", "action": "check"})", Holder::kOperator, true},
    {"/v1/share", R"({"backend": "web", "rule": "version=v2 5%"})", Holder::kWebOperator, true},
    {"/v1/share", R"({"backend": "api", "rule": ""})", Holder::kOperator, true},
    {"/v1/maintenance", R"({"backend": "web", "wish": "maint"})", Holder::kWebOperator, true},
    {"/v1/maintenance", R"({"backend": "api", "wish": "ready"})", Holder::kOperator, true},
    {"/v1/reports", R"({"question": "remove:web.com"})", Holder::kWebOperator, true},
    {"/v1/reports", R"({"question": "remove:api.com"})", Holder::kOperator, true},
    {"/v1/reports", R"({"question": "maintenance:api"})", Holder::kOperator, true},
    {"/v1/reports", R"({"question": "of a later release"})", Holder::kOperator, true},
    {"/v1/keys", "", Holder::kSecret, false},
    {"/v1/keys/install", "{}", Holder::kSecret, true},
    {"/v1/keys/use", "{}", Holder::kSecret, true},
    {"/v1/keys/remove", "{}", Holder::kSecret, true},
    {"/v1/tokens/revoke", "{}", Holder::kSecret, true},
};

/// A task or a route belongs to the backend that its name begins with.
std::vector<std::string> backends_of(std::string_view name) {
  if (name.starts_with("both")) return {"web", "api"};
  if (name.starts_with("web") || name.starts_with("api")) return {std::string(name.substr(0, 3))};
  return {};
}

std::string refusal_for(Holder holder, std::string_view path, std::string_view body) {
  const std::array grants = {task_grant(1, "web.com", "web"), operator_grant(2, "web"), operator_grant(3),
                             proxy_grant()};
  return refusal_of_request(grants.at(static_cast<std::size_t>(holder)), *admin::find_endpoint(path), body,
                            {backends_of, backends_of});
}

}  // namespace

TEST_CASE("each request is allowed to the holders that it is meant for, and to no others") {
  for (const Case& request : cases) {
    CAPTURE(request.path);
    CAPTURE(request.body);
    for (const Holder holder : {Holder::kTask, Holder::kWebOperator, Holder::kOperator, Holder::kSecret}) {
      CAPTURE(holder);
      CHECK(refusal_for(holder, request.path, request.body).empty() == (holder >= request.needs));
    }
    CHECK(is_change(*admin::find_endpoint(request.path), request.body) == request.changes);
  }
}

TEST_CASE("nobody makes a token or asks about a proxy's own process through gossip") {
  for (const std::string_view path :
       {"/v1/tokens/create", "/v1/routes/remove", "/v1/certificates/renew", "/v1/findings"}) {
    CAPTURE(path);
    CHECK(test::contains(refusal_for(Holder::kSecret, path, "{}"), "only on the control socket"));
  }
}

TEST_CASE("the refusal of a request names the token that would do") {
  const std::string_view drain = R"({"name": "api-1", "wish": "drain"})";
  CHECK(refusal_for(Holder::kTask, "/v1/steer", drain) == admin::kNeedsOperatorsToken);
  CHECK(test::contains(refusal_for(Holder::kWebOperator, "/v1/steer", drain),
                       "backend web, and this command affects api"));
  CHECK(test::contains(refusal_for(Holder::kOperator, "/v1/keys/use", "{}"), "SHOAL_TRUST_SECRET"));
}

TEST_CASE("only a token for a task's backends may force that task to leave") {
  const auto backends = [](std::string_view name) {
    return name == "web-1" ? std::vector<std::string>{"web"} : std::vector<std::string>{};
  };
  const auto may = [&](const Grant& grant, const std::string& name) {
    const std::string body = R"({"name": ")" + name + R"("})";
    return refusal_of_request(grant, *admin::find_endpoint("/v1/force-leave"), body, {backends, backends}).empty();
  };
  CHECK_FALSE(may(task_grant(1, "", "api"), "web-1"));
  CHECK_FALSE(may(operator_grant(1, "api"), "web-1"));
  CHECK(may(task_grant(1, "", "web"), "web-1"));
  CHECK(may(operator_grant(1), "web-1"));
  CHECK(may(task_grant(1, "", "api"), "an-agent"));
}

}  // namespace shoal::trust::rights_test
