#include "trust/unit_grants.h"

#include <algorithm>
#include <utility>

#include "route/route.h"

namespace shoal::trust {
namespace {

constexpr std::string_view kUnitNamePrefix = "unit:";

std::string sorted_list(std::vector<std::string> words) {
  std::sort(words.begin(), words.end());
  words.erase(std::unique(words.begin(), words.end()), words.end());
  return route::joined_routes(words);
}

}  // namespace

std::string token_name_of_unit(std::string_view unit) {
  return std::string(kUnitNamePrefix).append(unit.substr(0, unit.rfind(".service"))).substr(0, Grant::kNameSizeMax);
}

bool is_of_unit(const Grant& grant) { return grant.name.starts_with(kUnitNamePrefix); }

Grant grant_for(const Grant& last, Needs needs, std::int64_t unix_seconds) {
  Grant out = last;
  out.kind = Grant::Kind::kTask;
  out.routes = sorted_list(std::move(needs.routes));
  out.backends = sorted_list(std::move(needs.backends));
  if (out.routes == last.routes && out.backends == last.backends) return last;
  // The time orders a token's grants, so it has to grow even if the clock does not.
  out.issued_seconds = std::max(unix_seconds, last.issued_seconds + 1);
  out.encoded = announce::encoded(out);
  return out;
}

Needs united(Needs needs, const Grant& grant) {
  for (std::string& name : routes_in(grant)) needs.routes.push_back(std::move(name));
  for (std::string& name : backends_in(grant)) needs.backends.push_back(std::move(name));
  return needs;
}

UnitGrants grants_for_reload(const UnitGrants& last, const Needs& needs, std::int64_t unix_seconds) {
  // The proxy may have seen `last.next`, so both grants follow that one.
  const Grant held = grant_for(last.next, united(needs, last.held), unix_seconds);
  return {held, grant_for(held, needs, unix_seconds)};
}

}  // namespace shoal::trust
