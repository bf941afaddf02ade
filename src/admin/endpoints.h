// Lists the endpoints of shoal's HTTP API, one row each. For example, `shoal force-leave web-3` sends this request:
//
//   POST /v1/force-leave
//   {"name": "web-3", "prune": false}
//
// The request matches this row of kEndpoints:
//
//   {.method = Method::kPost,
//    .path = "/v1/force-leave",
//    .needs = Needs::kStartedNode,                // Respond 503 while the node starts.
//    .check_body = check_as<ForceLeaveRequest>},  // Respond 400 if the body is invalid.
//
// If both checks pass, the request goes to the handler that was registered for the path (admin/api_dispatcher.h).
//
// A running shoal serves every endpoint on its control socket. Endpoints marked `is_public` are also served over TCP,
// at the address in the setting http.bind.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "admin/api.h"
#include "admin/certificates.h"
#include "admin/maintenance.h"
#include "admin/renewal.h"
#include "admin/route_list.h"
#include "admin/shares.h"
#include "admin/sidecar_report.h"
#include "admin/tokens.h"

namespace shoal::admin {

enum class Method : std::uint8_t { kGet, kPost };

[[nodiscard]] constexpr std::string_view to_text(Method method) { return method == Method::kGet ? "GET" : "POST"; }

/// Needs is the precondition that this node (the running shoal process) must meet before an endpoint's handler is
/// called.
enum class Needs : std::uint8_t {
  kNothing,
  kStartedNode,  // The node knows its address and has a member list. Without gossip, the list has only this node.
  kGossip,       // The node has started, and gossip is on.
};

/// Right says who may use an endpoint through a proxy that requires tokens. trust/rights.h also lets any member make a
/// request that only reads.
enum class Right : std::uint8_t {
  kOwnHost,  // The endpoint is about the process that is asked, so a command never passes it on to a proxy.
  kMember,
  kOperator,
  kSecret,  // No token is enough.
};

struct ApiEndpoint {
  Method method;
  std::string_view path;
  bool is_public = false;  // Anyone who can reach http.bind may call a public endpoint, so it must be read-only.
  // If true, the path may be followed by ?from=NUMBER, the number of the first log event to return.
  bool takes_from = false;
  Needs needs = Needs::kNothing;
  Right right = Right::kOwnHost;
  /// Returns an error message, or an empty string if the body is valid. The pointer is null if the endpoint takes no
  /// body.
  std::string (*check_body)(std::string_view body) = nullptr;
  /// If no handler is registered for the endpoint, the response is a 409 with this message.
  std::string_view without_handler = "this shoal cannot answer that in its role";
};

template <typename Request>
[[nodiscard]] std::string check_as(std::string_view body) {
  Request request;
  return read_request(body, request);
}

inline constexpr std::string_view kKeepsNoRoutes =
    "this shoal keeps no routes; run the command as the user of `shoal proxy` on its host, or at a sidecar with "
    "haproxy.route_map, or "
    "name a member of their cluster with --join";

inline constexpr std::string_view kKeepsNoCertificates =
    "this shoal serves no HTTPS; run the command on the host of a `shoal proxy` that has acme.email, proxy.ca or "
    "proxy.certificates";

inline constexpr std::string_view kKeepsNoTokens =
    "this shoal keeps no tokens; run the command on the host of a proxy or sidecar that has --require-token or "
    "--trust-report-only";

inline constexpr auto kCommonEndpoints = std::to_array<ApiEndpoint>({
    {.method = Method::kGet, .path = "/", .is_public = true},
    {.method = Method::kGet, .path = "/metrics", .is_public = true},
    {.method = Method::kGet, .path = "/livez", .is_public = true},
    {.method = Method::kGet, .path = "/readyz", .is_public = true},
    {.method = Method::kGet, .path = "/joinedz", .is_public = true},
    {.method = Method::kGet, .path = "/v1/health", .is_public = true},
    {.method = Method::kGet, .path = "/v1/ready", .is_public = true},
    {.method = Method::kGet, .path = "/v1/status", .is_public = true},
    {.method = Method::kGet, .path = "/v1/servers", .is_public = true, .right = Right::kMember},
    {.method = Method::kGet, .path = "/v1/services", .is_public = true, .needs = Needs::kStartedNode},
    {.method = Method::kGet, .path = "/v1/events", .is_public = true, .takes_from = true},
    {.method = Method::kGet, .path = "/v1/findings"},
    {.method = Method::kGet,
     .path = "/v1/members",
     .is_public = true,
     .needs = Needs::kStartedNode,
     .right = Right::kMember},
    {.method = Method::kGet, .path = "/v1/survey", .needs = Needs::kStartedNode, .right = Right::kMember},
    {.method = Method::kGet, .path = "/v1/keys", .needs = Needs::kGossip, .right = Right::kSecret},
    {.method = Method::kPost,
     .path = "/v1/keys/install",
     .needs = Needs::kGossip,
     .right = Right::kSecret,
     .check_body = check_as<DecodedKey>},
    {.method = Method::kPost,
     .path = "/v1/keys/use",
     .needs = Needs::kGossip,
     .right = Right::kSecret,
     .check_body = check_as<DecodedKey>},
    {.method = Method::kPost,
     .path = "/v1/keys/remove",
     .needs = Needs::kGossip,
     .right = Right::kSecret,
     .check_body = check_as<DecodedKey>},
    {.method = Method::kPost,
     .path = "/v1/force-leave",
     .needs = Needs::kStartedNode,
     .right = Right::kMember,
     .check_body = check_as<ForceLeaveRequest>},
    {.method = Method::kPost,
     .path = "/v1/event",
     .needs = Needs::kGossip,
     .right = Right::kMember,
     .check_body = check_as<EventRequest>},
    {.method = Method::kPost,
     .path = "/v1/steer",
     .needs = Needs::kStartedNode,
     .right = Right::kOperator,
     .check_body = check_as<SteerRequest>},
    {.method = Method::kPost,
     .path = "/v1/renew",
     .needs = Needs::kStartedNode,
     .right = Right::kOperator,
     .check_body = check_as<RenewRequest>},
    {.method = Method::kGet,
     .path = "/v1/shares",
     .is_public = true,
     .needs = Needs::kStartedNode,
     .right = Right::kMember},
    {.method = Method::kPost,
     .path = "/v1/share",
     .needs = Needs::kStartedNode,
     .right = Right::kOperator,
     .check_body = check_as<ShareRequest>},
    {.method = Method::kPost,
     .path = "/v1/maintenance",
     .needs = Needs::kStartedNode,
     .right = Right::kOperator,
     .check_body = check_as<MaintenanceRequest>},
});

/// Only some processes have a handler for these.
inline constexpr auto kSpecialEndpoints = std::to_array<ApiEndpoint>({
    {.method = Method::kGet,
     .path = "/v1/routes",
     .is_public = true,
     .needs = Needs::kStartedNode,
     .without_handler = kKeepsNoRoutes},
    {.method = Method::kPost,
     .path = "/v1/routes/remove",
     .needs = Needs::kStartedNode,
     .check_body = check_as<RouteRemoval>,
     .without_handler = kKeepsNoRoutes},
    {.method = Method::kPost,
     .path = "/v1/routes/lookup",
     .needs = Needs::kStartedNode,
     .check_body = check_as<ReportsRequest>,
     .without_handler = kKeepsNoRoutes},
    {.method = Method::kGet,
     .path = "/v1/traffic",
     .is_public = true,
     .needs = Needs::kStartedNode,
     .without_handler = "a task counts no requests; ask a proxy or a sidecar"},
    {.method = Method::kGet,
     .path = "/v1/certificates",
     .needs = Needs::kStartedNode,
     .without_handler = kKeepsNoCertificates},
    {.method = Method::kPost,
     .path = "/v1/certificates/renew",
     .needs = Needs::kStartedNode,
     .check_body = check_as<CertificateRenewal>,
     .without_handler = kKeepsNoCertificates},
    {.method = Method::kPost,
     .path = "/v1/reports",
     .needs = Needs::kStartedNode,
     .right = Right::kOperator,
     .check_body = check_as<ReportsRequest>,
     .without_handler = "only a command with --join collects reports"},
    {.method = Method::kGet,
     .path = "/v1/tokens",
     .needs = Needs::kStartedNode,
     .right = Right::kOperator,
     .without_handler = kKeepsNoTokens},
    {.method = Method::kPost,
     .path = "/v1/tokens/create",
     .needs = Needs::kStartedNode,
     .check_body = check_as<TokenRequest>,
     .without_handler = kKeepsNoTokens},
    {.method = Method::kPost,
     .path = "/v1/tokens/revoke",
     .needs = Needs::kStartedNode,
     .right = Right::kSecret,
     .check_body = check_as<Revocation>,
     .without_handler = kKeepsNoTokens},
});

inline constexpr auto kEndpoints = [] {
  std::array<ApiEndpoint, kCommonEndpoints.size() + kSpecialEndpoints.size()> all{};
  std::copy(kCommonEndpoints.begin(), kCommonEndpoints.end(), all.begin());
  std::copy_backward(kSpecialEndpoints.begin(), kSpecialEndpoints.end(), all.end());
  return all;
}();

/// Returns the endpoint with exactly this path, or null. The caller removes the query string and compares the method.
[[nodiscard]] constexpr const ApiEndpoint* find_endpoint(std::string_view path) {
  for (const ApiEndpoint& endpoint : kEndpoints) {
    if (endpoint.path == path) return &endpoint;
  }
  return nullptr;
}

/// ApiPath looks up an endpoint by its path at compile time, as in `api.handle("/v1/status", ...)`. A path that is not
/// in kEndpoints fails to compile, because the search runs past the end of the array.
class ApiPath {
 public:
  consteval ApiPath(const char* path) {
    while (kEndpoints.at(row_).path != path) ++row_;
  }

  [[nodiscard]] constexpr const ApiEndpoint& endpoint() const { return kEndpoints[row_]; }

 private:
  std::size_t row_ = 0;
};

}  // namespace shoal::admin
