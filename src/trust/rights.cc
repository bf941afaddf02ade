#include "trust/rights.h"

#include <algorithm>

#include "admin/tokens.h"
#include "base/safe_text.h"

namespace shoal::trust {
namespace {

/// An Effect describes what one request would do.
struct Effect {
  admin::Right needs = admin::Right::kOperator;
  // If the request changes something, this returns the backends that it touches.
  std::function<std::vector<std::string>()> backends{};
};

template <typename Request>
Request request_in(std::string_view body) {
  Request request;
  static_cast<void>(read_request(body, request));  // The dispatcher refuses a malformed body later.
  return request;
}

Effect change_if(bool changes, const std::string& backend) {
  if (!changes) return {admin::Right::kMember};
  return {admin::Right::kOperator, [backend] { return std::vector{backend}; }};
}

Effect effect_of_question(const std::string& question, const Directory& directory) {
  if (admin::is_for_any_member(question)) return {admin::Right::kMember};
  if (question == admin::kAskFindings) return {};
  if (!question.starts_with(admin::kAskRemoval))
    return {admin::Right::kOperator, [] { return std::vector<std::string>(); }};
  return {admin::Right::kOperator,
          [&directory, question] { return directory.backends_of_route(question.substr(admin::kAskRemoval.size())); }};
}

Effect effect_of_force_leave(const Grant& grant, const std::string& name, const Directory& directory) {
  // Without its HAProxy in the list, the deployment of any service could stop the tasks that this HAProxy still uses.
  if (directory.has_haproxy != nullptr && directory.has_haproxy(name)) return {};
  if (directory.backends_of_task == nullptr) return {admin::Right::kMember};
  // The removal floor keeps the server of a task that has failed, but not of one that has been made to leave.
  std::vector<std::string> backends = directory.backends_of_task(name);
  const auto is_own = [&grant](const std::string& backend) { return allows_backend(grant, backend); };
  if (std::all_of(backends.begin(), backends.end(), is_own)) return {admin::Right::kMember};
  return {admin::Right::kOperator, [backends = std::move(backends)] { return backends; }};
}

Effect effect_of(const Grant& grant, const admin::ApiEndpoint& endpoint, std::string_view body,
                 const Directory& directory) {
  if (const std::optional<std::string> task = task_named_in(endpoint, body)) {
    return {admin::Right::kOperator, [&directory, name = *task] { return directory.backends_of_task(name); }};
  }
  if (endpoint.path == "/v1/share") {
    const auto request = request_in<admin::ShareRequest>(body);
    return change_if(request.rule || request.rollout || request.remember, request.backend);
  }
  if (endpoint.path == "/v1/maintenance") {
    const auto request = request_in<admin::MaintenanceRequest>(body);
    return change_if(!request.wish.empty(), request.backend);
  }
  if (endpoint.path == "/v1/force-leave") {
    return effect_of_force_leave(grant, request_in<admin::ForceLeaveRequest>(body).name, directory);
  }
  if (endpoint.path == "/v1/reports") {
    return effect_of_question(request_in<admin::ReportsRequest>(body).question, directory);
  }
  return {endpoint.right};
}

}  // namespace

std::optional<std::string> task_named_in(const admin::ApiEndpoint& endpoint, std::string_view body) {
  if (endpoint.path == "/v1/steer") return request_in<admin::SteerRequest>(body).name;
  if (endpoint.path == "/v1/renew") return request_in<admin::RenewRequest>(body).name;
  return std::nullopt;
}

bool is_change(const admin::ApiEndpoint& endpoint, std::string_view body) {
  const Directory unused;
  const Effect effect = effect_of(proxy_grant(), endpoint, body, unused);
  return effect.backends != nullptr ||
         (effect.needs == admin::Right::kSecret && endpoint.method == admin::Method::kPost);
}

std::string refusal_of_request(const Grant& grant, const admin::ApiEndpoint& endpoint, std::string_view body,
                               const Directory& directory) {
  if (endpoint.right == admin::Right::kOwnHost) return "this request works only on the control socket";
  const Effect effect = effect_of(grant, endpoint, body, directory);
  if (is_proxy(grant) || effect.needs == admin::Right::kMember) return {};
  if (effect.needs == admin::Right::kSecret) {
    return "no token allows this command; run it on a proxy's host, or with SHOAL_TRUST_SECRET and --join";
  }
  if (grant.kind != Grant::Kind::kOperator) return std::string(admin::kNeedsOperatorsToken);
  if (grant.backends.empty() || effect.backends == nullptr) return {};
  const std::string limit = "the token " + id_text(grant.id) + " is only for the backend " + plain_text(grant.backends);
  const std::vector<std::string> backends = effect.backends();
  if (backends.empty()) return limit + ", which has no such task or route";
  const auto other = std::find_if(backends.begin(), backends.end(),
                                  [&grant](const std::string& backend) { return !allows_backend(grant, backend); });
  if (other == backends.end()) return {};
  return limit + ", and this command affects " + plain_text(*other) + "; use a token for that backend";
}

}  // namespace shoal::trust
