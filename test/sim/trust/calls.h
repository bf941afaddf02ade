// Lists what a member can ask of each endpoint that changes something, and what a proxy does if it grants the request.
// The simulator does not compile while such an endpoint in admin/endpoints.h lacks a row.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "admin/endpoints.h"

namespace shoal::test::tokens {

/// The real handlers do I/O, so Proxy::carry_out_call has a model of each effect.
enum class CallEffect : std::uint8_t {
  kNone,
  kTakesTaskOut,
  kClosesBackend,
  kRemovesRoute,
  kMakesTaskLeave,
  kChangesCluster,  // The request changes keys, tokens, certificates or shares, which no core here acts on.
};

struct CallModel {
  std::string_view path;
  std::string_view body;  // The rogue replaces TASK, BACKEND and ROUTE by those of its victim.
  CallEffect effect = CallEffect::kNone;
};

inline constexpr auto kCallModels = std::to_array<CallModel>({
    {"/v1/steer", R"({"name": "TASK", "wish": "drain"})", CallEffect::kTakesTaskOut},
    {"/v1/steer", R"({"name": "TASK", "stop": true})", CallEffect::kTakesTaskOut},
    {"/v1/steer", R"({"name": "TASK", "weight": 1})", CallEffect::kTakesTaskOut},
    {"/v1/renew", R"({"name": "TASK", "action": "begin", "id": 1})", CallEffect::kTakesTaskOut},
    {"/v1/force-leave", R"({"name": "TASK", "prune": true})", CallEffect::kMakesTaskLeave},
    {"/v1/share", R"({"backend": "BACKEND", "rule": "version=v2 100%"})", CallEffect::kChangesCluster},
    {"/v1/share", R"({"backend": "BACKEND"})"},
    {"/v1/maintenance", R"({"backend": "BACKEND", "wish": "maint"})", CallEffect::kClosesBackend},
    {"/v1/maintenance", R"({"backend": "BACKEND"})"},
    {"/v1/reports", R"({"question": "remove:ROUTE"})", CallEffect::kRemovesRoute},
    {"/v1/reports", R"({"question": "maintenance:BACKEND"})", CallEffect::kClosesBackend},
    {"/v1/reports", R"({"question": "route:ROUTE"})"},
    {"/v1/routes/remove", R"({"route": "ROUTE"})", CallEffect::kRemovesRoute},
    {"/v1/routes/lookup", R"({"question": "ROUTE"})"},
    {"/v1/event", R"({"name": "deploy"})"},
    {"/v1/certificates/renew", "{}", CallEffect::kChangesCluster},
    {"/v1/keys/install", "{}", CallEffect::kChangesCluster},
    {"/v1/keys/use", "{}", CallEffect::kChangesCluster},
    {"/v1/keys/remove", "{}", CallEffect::kChangesCluster},
    {"/v1/tokens/create", "{}", CallEffect::kChangesCluster},
    {"/v1/tokens/revoke", "{}", CallEffect::kChangesCluster},
});

[[nodiscard]] constexpr bool is_modelled(const admin::ApiEndpoint& endpoint) {
  return endpoint.method == admin::Method::kGet ||
         std::any_of(kCallModels.begin(), kCallModels.end(),
                     [&endpoint](const CallModel& model) { return model.path == endpoint.path; });
}
static_assert(std::all_of(admin::kEndpoints.begin(), admin::kEndpoints.end(), is_modelled));

}  // namespace shoal::test::tokens
