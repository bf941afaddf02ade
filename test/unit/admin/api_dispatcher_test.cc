#include "admin/api_dispatcher.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

namespace api_dispatcher_test {

using namespace shoal;
using namespace shoal::admin;

struct Api final : ApiResponder {
  void respond(std::uint64_t request_id, int status, std::string_view body, Content) override {
    answers[request_id] = std::to_string(status) + " " + std::string(body);
  }
  /// Sends a request and returns "STATUS BODY", or an empty string if the handler has not responded yet.
  std::string ask(ApiPath path, std::string_view body = {}, std::uint64_t from = 0) {
    dispatcher.dispatch(path.endpoint(), {body, from}, ApiReply(*this, ++requests));
    return answers[requests];
  }
  [[nodiscard]] Result<void> check(Needs needs) const {
    if (needs != Needs::kNothing && !has_started) return Error{503, "not started"};
    return {};
  }

  bool has_started = true;
  std::uint64_t requests = 0;
  std::map<std::uint64_t, std::string> answers;
  ApiDispatcher dispatcher{[this](Needs needs) { return check(needs); }};
};

TEST_CASE("each path has one row, and exactly the POST endpoints check a body") {
  for (const ApiEndpoint& endpoint : kEndpoints) {
    CAPTURE(endpoint.path);
    CHECK(find_endpoint(endpoint.path) == &endpoint);
    CHECK((endpoint.check_body != nullptr) == (endpoint.method == Method::kPost));
  }
  CHECK(find_endpoint("/v1/status/") == nullptr);
}

TEST_CASE("a request reaches the handler of its own endpoint") {
  Api api;
  api.dispatcher.handle("/v1/events",
                        [](const ApiRequest& request, ApiReply reply) { reply.json(std::to_string(request.from)); });
  api.dispatcher.handle("/v1/event", [](const ApiRequest& request, ApiReply reply) {
    reply.json(request.body_as<EventRequest>().payload);
  });
  const std::vector<std::string> answers = {api.ask("/v1/events", "", 7),
                                            api.ask("/v1/event", R"({"name":"a","payload":"8"})")};
  CHECK(answers == std::vector<std::string>{"200 7", "200 8"});
}

TEST_CASE("a handler can answer later, and in another order") {
  Api api;
  std::vector<ApiReply> kept;
  api.dispatcher.handle("/v1/survey", [&kept](const ApiRequest&, ApiReply reply) { kept.push_back(reply); });
  CHECK(api.ask("/v1/survey").empty());
  CHECK(api.ask("/v1/survey").empty());
  kept.at(1).fail(504, "\"late\"");
  kept.at(0).done();
  CHECK(api.answers[1] == "200 {}");
  CHECK(api.answers[2] == R"(504 {"error":"\"late\"","code":"timed_out"})");
}

TEST_CASE("a bad body is refused first, then an unmet need, then a missing handler") {
  Api api;
  const std::string good = to_json(RouteRemoval{"example.com"});
  api.has_started = false;
  CHECK(api.ask("/v1/routes/remove", "{").starts_with("400 "));
  CHECK(api.ask("/v1/routes/remove", good) == R"(503 {"error":"not started","code":"busy"})");
  api.has_started = true;
  CHECK(api.ask("/v1/routes/remove", good).starts_with(R"(409 {"error":"this shoal keeps no routes)"));
}

TEST_CASE("health is answered before the node has started, and members are not") {
  Api api;
  api.has_started = false;
  const auto done = [](const ApiRequest&, ApiReply reply) { reply.done(); };
  api.dispatcher.handle("/livez", done);
  api.dispatcher.handle("/v1/members", done);
  CHECK(api.ask("/livez") == "200 {}");
  CHECK(api.ask("/v1/members").starts_with("503 "));
}

}  // namespace api_dispatcher_test
