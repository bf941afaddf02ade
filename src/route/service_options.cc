#include "route/service_options.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/answers.h"
#include "route/inheritance.h"

namespace shoal::route {
namespace {

/// Returns `own` on top of `inherited`. If the result would be too long for HAProxy's map, it inherits no headers, and
/// `lacks_headers` is set.
Options on_top_of(Options inherited, const Options& own, bool& lacks_headers) {
  if (inherited.pairs().empty() || inherited == own) return own;
  Options limits = inherited;
  for (const OptionSpec& option : option_table()) {
    if (option.form != OptionSpec::Form::kSequence || !inherited.is_on(option.name)) continue;
    // The routes of a task all have its common headers, which must not be added twice.
    const Values repeated = own.values_of(option.name);
    Values values = inherited.values_of(option.name);
    std::erase_if(values,
                  [&](const std::string& value) { return std::count(repeated.begin(), repeated.end(), value) > 0; });
    inherited.put(option.name, values);
    limits.put(option.name, {});
  }
  Options all = inherited.with_stripping(own.strips_prefix()).overridden_by(own);
  if (inherited == limits || all.pairs().size() < Options::kPairsSizeMax + kAnnouncedSizeMax) return all;
  lacks_headers = true;
  return limits.with_stripping(own.strips_prefix()).overridden_by(own);
}

}  // namespace

void inherit_service_options(const Routes& fixed, const DemandIndexes& demands, Routes& routes) {
  Routes givers;
  Names with_wildcards;
  for (auto& [route, target] : routes) {
    if (target.options.pairs().empty()) continue;
    if (!fixed.contains(route)) {
      // A route that is left from an earlier release has that release's common options, which the present ones replace.
      const Options common = index_of(demands, target.backend).common_for(route);
      for (const OptionSpec& option : common.pairs().empty() ? OptionTable() : option_table()) {
        if (!common.values_of(option.name).empty()) target.options.put(option.name, {});
      }
    }
    Options given = target.options.of_service();
    if (given.pairs().empty() || has_answer(target.options)) continue;
    givers.emplace_hint(givers.end(), route, Target{target.backend, std::move(given)});
    if (route.starts_with('*')) with_wildcards.insert(target.backend);
  }
  for (auto& [route, target] : routes) {
    Options inherited = index_of(demands, target.backend).common_for(route);
    if (!givers.empty() && (host_of(route) != route || with_wildcards.contains(target.backend))) {
      const RouteRefs wider = backend_routes_covering(givers, route, target.backend);
      for (auto row = wider.rbegin(); row != wider.rend(); ++row) {
        if ((*row)->first != route)
          inherited = on_top_of(std::move(inherited), (*row)->second.options, target.lacks_headers);
      }
    }
    if (!inherited.pairs().empty() && !target.options.is_on(kRedirectTo))
      target.options = on_top_of(std::move(inherited), target.options, target.lacks_headers);
  }
}

}  // namespace shoal::route
