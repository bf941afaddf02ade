// ApiDispatcher passes each API request to the handler of its endpoint. The object that owns the data registers the
// handler:
//
//   api.handle("/v1/routes", [this](const ApiRequest&, ApiReply reply) { reply.json(to_json(list())); });
//
// A handler sees only requests that pass the checks which admin/endpoints.h lists for the endpoint. A handler may store
// its ApiReply and respond later.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "admin/endpoints.h"
#include "admin/health.h"
#include "admin/http_request.h"
#include "base/check.h"
#include "base/result.h"

namespace shoal::admin {

/// A request is valid until its handler returns.
struct ApiRequest {
  std::string_view body;
  // For /v1/events, `from` is the number of the first log event to return (?from=NUMBER), or 0 if absent.
  std::uint64_t from = 0;
  bool is_public = false;  // True if the request has come through http.bind, which has no authentication.

  /// Parses the body. REQUIRES: the endpoint's `check_body` validates the body as this same type.
  template <typename Request>
  [[nodiscard]] Request body_as() const {
    Request request;
    const std::string wrong = read_request(body, request);
    SHOAL_ASSERT(wrong.empty());
    return request;
  }
};

/// ApiResponder is implemented by the HTTP server that owns the client connections.
class ApiResponder {
 public:
  /// Does nothing if the request has been answered or has timed out, or if its client has gone.
  virtual void respond(std::uint64_t request_id, int status, std::string_view body, Content content) = 0;

 protected:
  ~ApiResponder() = default;
};

/// ApiReply sends the response to one request. It is cheap to copy. Any response after the first is ignored.
class ApiReply {
 public:
  ApiReply(ApiResponder& responder, std::uint64_t request_id) : responder_(&responder), request_id_(request_id) {}

  void send(int status, std::string_view body, Content content) const;
  /// Responds with status 200.
  void json(std::string_view body) const;
  /// Responds with status 200 if the result is healthy, and 503 otherwise.
  void health(const Health& result) const;
  /// Responds with status 200 and an empty JSON object.
  void done() const;
  /// Responds with an error. `status` is 400 (invalid request), 403 (not allowed by the token), 404 (no such member),
  /// 409 (not possible in the current state), 503 (not possible yet) or 504 (another member did not respond). `message`
  /// describes the problem and its fix. `kind` is needed only if it says more than the status.
  void fail(int status, std::string_view message, ErrorKind kind = ErrorKind::kOther) const;

 private:
  ApiResponder* responder_;
  std::uint64_t request_id_;
};

class ApiDispatcher {
 public:
  using Handler = std::function<void(const ApiRequest&, ApiReply)>;
  /// Returns an error if this node does not meet an endpoint's precondition. The error's code is the HTTP status.
  using CheckNeeds = std::function<Result<void>(Needs)>;

  /// Sees each valid request before its handler. Returns true if it has taken the request, and will respond to it.
  using Gate = std::function<bool(const ApiEndpoint&, const ApiRequest&, ApiReply)>;

  explicit ApiDispatcher(CheckNeeds check_needs) : check_needs_(std::move(check_needs)) {}

  /// REQUIRES: the endpoint has no handler yet, and everything that `handler` captures outlives the last request.
  void handle(ApiPath path, Handler handler);
  void set_gate(Gate gate) { gate_ = std::move(gate); }
  /// Calls the handler, or responds with an error. REQUIRES: `endpoint` refers to an element of kEndpoints.
  void dispatch(const ApiEndpoint& endpoint, const ApiRequest& request, ApiReply reply);

 private:
  [[nodiscard]] Handler& handler_of(const ApiEndpoint& endpoint) { return handlers_[&endpoint - kEndpoints.data()]; }

  CheckNeeds check_needs_;
  Gate gate_;
  std::array<Handler, kEndpoints.size()> handlers_;
};

}  // namespace shoal::admin
