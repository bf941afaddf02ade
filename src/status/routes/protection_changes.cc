#include "status/routes/protection_changes.h"

#include <optional>

#include "route/protection.h"

namespace shoal::status {
namespace {

// A report names at most this many routes, so that it stays readable and fits into a few packets.
constexpr std::size_t kChangedRoutesMax = 5;

}  // namespace

bool limits_more(const route::Options& after, const route::Options& before) {
  route::Options both = before;
  both.tighten(after);
  return both.value_of(route::kMaxBody) != before.value_of(route::kMaxBody);
}

void ProtectionChanges::add(const std::string& backend, std::uint64_t revision, const std::string& route,
                            const route::Options& before, const route::Options& after) {
  if (revision == 0) return;
  OfRule& known = by_backend_[backend];
  if (known.revision != revision) known = {revision};
  if (known.by_route.size() == kChangedRoutesMax && !known.by_route.contains(route)) {
    known.has_more = true;
    return;
  }
  known.by_route.try_emplace(route, Change{before, {}}).first->second.after = after;
}

void ProtectionChanges::amend(std::uint64_t revision, admin::BackendShares& shares) const {
  const auto known = by_backend_.find(shares.backend);
  if (known == by_backend_.end() || known->second.revision != revision) return;
  const auto add_to = [](std::optional<std::string>& list, const std::string& text) {
    list = list ? *list + "; " + text : text;
  };
  for (const auto& [route, change] : known->second.by_route) {
    const std::string text =
        route + " now has " + protection_text(change.after) + ", and had " + protection_text(change.before);
    if (is_looser(change.after, change.before)) add_to(shares.loosened, text);
    if (is_looser(change.before, change.after)) add_to(shares.tightened, text);
    if (limits_more(change.after, change.before)) {
      add_to(shares.limited, route + " now has max_body=" + change.after.value_of(route::kMaxBody));
    }
  }
  for (std::optional<std::string>* const list : {&shares.loosened, &shares.tightened, &shares.limited}) {
    if (known->second.has_more && list->has_value()) list->value().append("; `shoal routes` shows the other routes");
  }
}

}  // namespace shoal::status
