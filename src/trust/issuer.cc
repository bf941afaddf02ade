#include "trust/issuer.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"
#include "route/route.h"
#include "trust/token_report.h"

namespace shoal::trust {
namespace {

constexpr std::int64_t kLifetimeSecondsMax = std::int64_t{3650} * 24 * 3600;
// A token can claim only variants of the routes that it names: the prefix, and the exact path with or without a final
// slash, each with headers. This limit therefore keeps a token to half of a proxy's routes and backends.
constexpr std::size_t kTokenRoutesMax = 100;
static_assert(kTokenRoutesMax * 3 * route::kHeaderRoutesMax <= route::kRoutesMax / 2);
static_assert(kTokenRoutesMax <= route::kBackendsMax / 2);

bool is_one_word(const std::string& text) {
  return !text.empty() && plain_text(text) == text && text.find(' ') == std::string::npos;
}

std::string fault_of_request(const admin::TokenRequest& request) {
  if (request.is_operator && !request.routes.empty()) return "an operator's token has no routes; name its backend";
  if (!request.is_operator && request.routes.empty() && request.backends.empty()) {
    return "a task's token needs a route or a backend";
  }
  if (std::max(request.routes.size(), request.backends.size()) > kTokenRoutesMax) {
    return "a token can name at most " + std::to_string(kTokenRoutesMax) + " routes, and as many backends";
  }
  if (!std::all_of(request.routes.begin(), request.routes.end(), route::is_route)) return "a route is not valid";
  if (!std::all_of(request.backends.begin(), request.backends.end(), route::is_backend_name)) {
    return "a backend's name is not valid";
  }
  if (!std::all_of(request.seeds.begin(), request.seeds.end(), is_one_word)) return "a seed is not valid";
  if (std::any_of(request.seeds.begin(), request.seeds.end(), has_token)) return "a seed is a token; name an address";
  if (request.name.size() > Grant::kNameSizeMax || plain_text(request.name) != request.name) {
    return "the name must be one line of at most " + std::to_string(Grant::kNameSizeMax) + " bytes";
  }
  const bool is_in_range = request.lifetime_seconds >= 0 && request.lifetime_seconds <= kLifetimeSecondsMax;
  return is_in_range ? "" : "a token can be valid for at most 3650 days, or without a limit";
}

}  // namespace

Result<IssuedToken> issue_token(std::string_view root, const admin::TokenRequest& request, Way way,
                                std::uint64_t random, std::int64_t unix_seconds) {
  if (std::string fault = fault_of_request(request); !fault.empty()) return Error{0, std::move(fault)};
  Grant grant{token_id_from(random), request.is_operator ? Grant::Kind::kOperator : Grant::Kind::kTask,
              route::joined_routes(request.routes), route::joined_routes(request.backends), unix_seconds,
              // The current second has partly passed, and must not count towards the lifetime.
              request.lifetime_seconds == 0 ? 0 : unix_seconds + 1 + request.lifetime_seconds, request.name};
  grant.encoded = announce::encoded(grant);
  if (!request.seeds.empty()) way.seeds = request.seeds;
  const Result<std::string> text = make_token(root, grant, way);
  if (!text.ok()) return text.error();
  return IssuedToken{grant, {text.value(), describe_token(grant, {}, unix_seconds), std::move(way.seeds)}};
}

}  // namespace shoal::trust
