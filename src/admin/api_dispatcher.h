// Passes each request to the handler of its endpoint. The object that owns the data registers the handler:
//
//   api.handle("/v1/routes", [this](const ApiRequest&, ApiReply reply) { reply.json(to_json(list())); });
//
// A handler sees only requests that satisfy their row in admin/endpoints.h. It may keep the reply, and answer later.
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
  std::uint64_t from = 0;  // The value of ?from=NUMBER.

  /// REQUIRES: the endpoint's row checks the body as this type.
  template <typename Request>
  [[nodiscard]] Request body_as() const {
    Request request;
    const std::string wrong = read_request(body, request);
    SHOAL_ASSERT(wrong.empty());
    return request;
  }
};

/// The server that holds the clients' connections.
class ApiResponder {
 public:
  /// Does nothing if the request has been answered or has timed out, or if its client has gone.
  virtual void respond(std::uint64_t request_id, int status, std::string_view body, Content content) = 0;

 protected:
  ~ApiResponder() = default;
};

/// The means to answer one request. It is cheap to copy, and only the first answer counts.
class ApiReply {
 public:
  ApiReply(ApiResponder& responder, std::uint64_t request_id) : responder_(&responder), request_id_(request_id) {}

  void send(int status, std::string_view body, Content content) const;
  /// Answers 200.
  void json(std::string_view body) const;
  /// Answers 200 if the result is healthy, and 503 otherwise.
  void health(const Health& result) const;
  /// Answers 200 with an empty object.
  void done() const;
  /// `status` is 400 (the caller must change something), 404 (no such member), 409 (not possible now), 503 (not
  /// possible yet) or 504 (another member is silent). `message` says what is wrong, and the fix.
  void fail(int status, std::string_view message) const;

 private:
  ApiResponder* responder_;
  std::uint64_t request_id_;
};

class ApiDispatcher {
 public:
  using Handler = std::function<void(const ApiRequest&, ApiReply)>;
  /// Returns an error if the node does not meet the need now. The error's code is the HTTP status.
  using CheckNeeds = std::function<Result<void>(Needs)>;

  explicit ApiDispatcher(CheckNeeds check_needs) : check_needs_(std::move(check_needs)) {}

  /// REQUIRES: the endpoint has no handler yet, and what the handler refers to lives as long as requests arrive.
  void handle(ApiPath path, Handler handler);
  /// Calls the handler, or answers with an error. REQUIRES: `endpoint` is a row of the table.
  void dispatch(const ApiEndpoint& endpoint, const ApiRequest& request, ApiReply reply);

 private:
  [[nodiscard]] Handler& handler_of(const ApiEndpoint& endpoint) { return handlers_[&endpoint - kEndpoints.data()]; }

  CheckNeeds check_needs_;
  std::array<Handler, kEndpoints.size()> handlers_;
};

}  // namespace shoal::admin
