#include "admin/api_dispatcher.h"

#include "admin/api_error.h"

namespace shoal::admin {

void ApiReply::send(int status, std::string_view body, Content content) const {
  responder_->respond(request_id_, status, body, content);
}

void ApiReply::json(std::string_view body) const { send(200, body, Content::kJson); }

void ApiReply::health(const Health& result) const { send(result.healthy ? 200 : 503, to_json(result), Content::kJson); }

void ApiReply::done() const { json("{}"); }

void ApiReply::fail(int status, std::string_view message, ErrorKind kind) const {
  send(status, error_json(status, message, kind), Content::kJson);
}

void ApiDispatcher::handle(ApiPath path, Handler handler) {
  Handler& registered = handler_of(path.endpoint());
  SHOAL_ASSERT(registered == nullptr);
  registered = std::move(handler);
}

void ApiDispatcher::dispatch(const ApiEndpoint& endpoint, const ApiRequest& request, ApiReply reply) {
  if (endpoint.check_body != nullptr) {
    const std::string wrong = endpoint.check_body(request.body);
    if (!wrong.empty()) return reply.fail(400, wrong);
  }
  const Result<void> met = check_needs_(endpoint.needs);
  if (!met.ok()) return reply.fail(met.error().code, met.error().message);
  if (gate_ != nullptr && gate_(endpoint, request, reply)) return;
  const Handler& handler = handler_of(endpoint);
  if (handler == nullptr) return reply.fail(409, endpoint.without_handler);
  handler(request, reply);
}

}  // namespace shoal::admin
