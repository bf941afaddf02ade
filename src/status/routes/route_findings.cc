#include "status/routes/route_findings.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "base/words.h"
#include "route/foreign_placeholders.h"
#include "route/inheritance.h"
#include "route/questions.h"
#include "route/redirect_loops.h"
#include "route/route.h"

namespace shoal::status {
namespace {

using admin::RouteRow;

/// RouteGroup holds the routes that have one problem.
class RouteGroup {
 public:
  template <typename Test>
  RouteGroup(const admin::RouteList& all, Test has_problem) {
    for (const RouteRow& row : all.routes) {
      if (row.state != admin::RouteState::kRemoving && has_problem(row) && count_++ == 0) first_ = &row;
    }
  }

  /// Returns null if no route has the problem.
  [[nodiscard]] const RouteRow* first() const { return first_; }
  /// REQUIRES: first() is not null.
  [[nodiscard]] admin::Finding finding(std::string seen, std::string matters, std::string fix,
                                       admin::Severity severity = admin::kWarning) const {
    if (count_ > 1) seen += " (and " + std::to_string(count_ - 1) + " more like it)";
    return {first_->route, std::move(seen), std::move(matters), std::move(fix), severity, first_->backend};
  }

 private:
  const RouteRow* first_ = nullptr;
  std::size_t count_ = 0;
};

/// Returns the route's options that work through lines in a generated backend, separated by commas.
std::string backend_options_of(const RouteRow& row) {
  std::string out = row.strip_prefix ? "strip_prefix" : "";
  for (const std::string_view name : {route::kSticky, route::kTimeout}) {
    if (row.option(name)) out.append(out.empty() ? "" : ", ").append(name);
  }
  return out;
}

bool is_protected(const RouteRow& row) { return row.option(route::kAuth) || row.option(route::kAllow); }

bool has_exemption(const route::Options& options) {
  return options.value_of(route::kAuth) == route::kOff || options.value_of(route::kAllow) == route::kOff;
}

bool reaches_tasks(const RouteRow& row) {
  return !row.option(route::kRedirectTo) &&
         (row.ignores_options || !(row.option(route::kRedirect) || row.option(route::kRespond)));
}

/// Returns true if the settings or a task have written options for the route that pass the test. Unlike the options in
/// force, those still have the value "off".
template <typename Test>
bool is_written_with(const route::Router& router, const std::string& route, const std::string& backend, Test test) {
  if (const auto fixed = router.rules().fixed.find(route); fixed != router.rules().fixed.end()) {
    const route::Options* const claimed = router.demands().valid_claim_of(route, backend);
    return test(fixed->second.options) || (claimed != nullptr && test(*claimed));
  }
  const route::Entry* const entry = router.table().find(route);
  return entry != nullptr && test(entry->target.options);
}

/// WiderRoutes finds the route that would get the requests of another route in its absence.
class WiderRoutes {
 public:
  explicit WiderRoutes(const admin::RouteList& all) {
    for (const RouteRow& row : all.routes) {
      if (row.state != admin::RouteState::kRemoving) rows_.emplace(row.route, &row);
    }
  }

  /// Returns null if there is no such route, or if the requests of either route reach no task.
  [[nodiscard]] const RouteRow* of(const RouteRow& row) const {
    if (!reaches_tasks(row)) return nullptr;
    for (const std::string& wider : route::routes_covering(row.route)) {
      const auto found = rows_.find(wider);
      if (found != rows_.end() && wider != row.route) return reaches_tasks(*found->second) ? found->second : nullptr;
    }
    return nullptr;
  }

 private:
  std::map<std::string_view, const RouteRow*> rows_;
};

/// Keeps only a few of the findings from the index `first` on. The last of them says how many are left out.
void shorten_findings(std::size_t first, std::vector<admin::Finding>& out) {
  constexpr std::size_t kFindingsMax = 8;
  const std::size_t end = first + kFindingsMax;
  if (out.size() <= end) return;
  out[end - 1].seen += " (and " + std::to_string(out.size() - end) + " more like it)";
  out.erase(out.begin() + static_cast<std::ptrdiff_t>(end), out.end());
}

/// WildcardLimits finds the paths on which a host's route loses the max_body of a wildcard route of its backend.
class WildcardLimits {
 public:
  explicit WildcardLimits(route::Routes in_force) : written_(std::move(in_force)) {
    // The copies that protect a wildcard's paths have the limit of their original, so the original is reported.
    std::erase_if(written_, [](const auto& row) { return !row.second.original.empty(); });
    for (const auto& row : written_) {
      if (row.first.starts_with('*') && row.second.options.is_on(route::kMaxBody))
        limited_[row.second.backend].insert(row);
    }
  }

  /// Returns the wildcard route whose limit the row loses, or an empty string.
  [[nodiscard]] std::string lost_by(const RouteRow& row) const {
    const auto limited = limited_.find(row.backend);
    if (limited == limited_.end() || !reaches_tasks(row)) return {};
    const std::vector<std::string> paths = route::paths_taken_from_wildcards(limited->second, written_, row.route);
    const auto* const wildcard = paths.empty() ? nullptr : route::serving_route(limited->second, paths.front());
    return wildcard == nullptr ? std::string() : wildcard->first;
  }

 private:
  route::Routes written_;
  std::map<std::string, route::Routes> limited_;  // The key is the backend.
};

/// Returns true if some of the names are lists of users, and no user is in all of those.
bool has_no_common_user(std::string_view names, const config::AuthSchemes& schemes) {
  std::map<std::string_view, int> memberships;
  int lists = 0;
  while (!names.empty()) {
    const auto scheme = schemes.find(take_until(names, ','));
    if (scheme == schemes.end() || scheme->second.server) continue;
    ++lists;
    for (const config::AuthUser& user : scheme->second.users) ++memberships[user.name];
  }
  const auto is_in_all = [lists](const auto& one) { return one.second == lists; };
  return lists > 0 && std::none_of(memberships.begin(), memberships.end(), is_in_all);
}

route::PlaceholderNote placeholder_note_of(const RouteRow& row) {
  for (std::string_view option : row.options) {
    const std::string_view name = take_until(option, '=');
    if (route::PlaceholderNote note = route::placeholder_note(name, option); !note.fault.empty()) return note;
  }
  return {};
}

}  // namespace

void add_route_findings(const admin::RouteList& all, const std::set<std::string, std::less<>>& own_backends,
                        std::vector<admin::Finding>& out) {
  const RouteGroup locked(all, [](const RouteRow& row) { return row.fault.has_value(); });
  if (const RouteRow* const row = locked.first()) {
    out.push_back(locked.finding(row->fault.value_or(""), "its requests get 503", "", admin::kError));
  }
  const RouteGroup literal(all, [](const RouteRow& row) { return route::has_parameter(row.route); });
  if (literal.first() != nullptr) {
    out.push_back(literal.finding("the route looks like a pattern, but shoal compares paths literally",
                                  "the requests that it is meant for do not match it",
                                  "end the route before the parameter, because a route covers all paths below it"));
  }
  const RouteGroup ignored(all, [](const RouteRow& row) { return row.ignores_options && !row.fault; });
  if (ignored.first() != nullptr) {
    out.push_back(ignored.finding(
        std::string("the route has ") + (ignored.first()->options.empty() ? "a maintenance page" : "options") +
            ", which this HAProxy cannot apply",
        "its requests go to the tasks unchanged", "use `shoal proxy`, with a HAProxy that has Lua"));
  }
  const RouteGroup own(all, [&own_backends](const RouteRow& row) {
    return own_backends.contains(row.backend) && !backend_options_of(row).empty();
  });
  if (const RouteRow* const row = own.first()) {
    out.push_back(own.finding("the route has " + backend_options_of(*row) + ", but leads to a backend of your own",
                              "that has no effect, because shoal adds no lines to such a backend",
                              "write the HAProxy lines for it in proxy.lines.sections, and remove it from the route"));
  }
  const RouteGroup copied(all, [](const RouteRow& row) { return !placeholder_note_of(row).fault.empty(); });
  if (const RouteRow* const row = copied.first()) {
    const route::PlaceholderNote note = placeholder_note_of(*row);
    out.push_back(copied.finding(note.fault, "the header does not have the value that is meant", note.fix));
  }
}

void add_bypass_findings(const admin::RouteList& all, const route::Router& router, std::vector<admin::Finding>& out) {
  const WiderRoutes wider_routes(all);
  const RouteGroup open(all, [&](const RouteRow& row) {
    const RouteRow* const wider = is_protected(row) ? nullptr : wider_routes.of(row);
    return wider != nullptr && is_protected(*wider) && wider->backend != row.backend &&
           route::host_of(wider->route) == route::host_of(row.route) &&
           !is_written_with(router, row.route, row.backend, has_exemption);
  });
  if (const RouteRow* const row = open.first()) {
    out.push_back(open.finding(
        "the route takes its path from " + wider_routes.of(*row)->route + ", without that route's protection",
        "every client may request that path", "give the route that protection, or auth=off if it is meant to be open"));
  }
  const auto lifts_limit = [](const route::Options& options) {
    return options.value_of(route::kMaxBody) == route::kOff;
  };
  const WildcardLimits wildcard_limits(router.in_force());
  const RouteGroup unlimited(all, [&](const RouteRow& row) {
    return !row.option(route::kMaxBody) && !wildcard_limits.lost_by(row).empty() &&
           !is_written_with(router, row.route, row.backend, lifts_limit);
  });
  if (const RouteRow* const row = unlimited.first()) {
    out.push_back(unlimited.finding("the route does not inherit the max_body of " + wildcard_limits.lost_by(*row),
                                    "clients may send bodies of any size to the same tasks",
                                    "give the route its own max_body, or max_body=0 if it is meant to have no limit"));
  }
  const RouteGroup crowded(all,
                           [&router](const RouteRow& row) { return router.in_force().at(row.route).lacks_headers; });
  if (crowded.first() != nullptr) {
    out.push_back(crowded.finding("the route's options are too long to inherit the headers of its service",
                                  "its requests and responses pass without those changes of headers",
                                  "shorten the headers in proxy.routes, of this route or of the wider ones"));
  }
}

void add_lockout_findings(const admin::RouteList& all, const route::Router& router, const config::AuthSchemes& schemes,
                          std::vector<admin::Finding>& out) {
  const auto auth_names_of = [](const RouteRow& row) { return std::string(row.option(route::kAuth).value_or("")); };
  std::map<std::string, bool> judged;
  const RouteGroup impassable(all, [&](const RouteRow& row) {
    const auto [known, is_new] = judged.try_emplace(auth_names_of(row));
    if (is_new) known->second = has_no_common_user(known->first, schemes);
    return known->second;
  });
  if (const RouteRow* const row = impassable.first()) {
    out.push_back(impassable.finding("no user is in every list of the route's auth=" + auth_names_of(*row),
                                     "every client gets 401",
                                     "add the users to those lists, or stop the tasks that still name an old list"));
  }
  const RouteGroup left_over(all, [&router](const RouteRow& row) {
    return route::is_left_over(router.facts(), row.route) &&
           router.table().rows().at(row.route).entry.target.options.is_protected();
  });
  if (left_over.first() != nullptr) {
    out.push_back(left_over.finding("the route is protected, and no running task claims it",
                                    "it keeps the protection that an earlier task has given it",
                                    "if that is not meant, remove it with `shoal routes --remove`", admin::kInfo));
  }
}

void add_loop_findings(const route::Router& router, std::vector<admin::Finding>& out) {
  if (!router.rules().applies_options) return;
  const route::Routes& routes = router.in_force();
  const std::string looping = route::looping_route(routes);
  if (looping.empty()) return;
  out.push_back({looping, "the route redirects in a loop", "its clients never get a page",
                 "follow its redirects with `shoal explain`, and change or remove one of those routes", admin::kError,
                 routes.at(looping).backend});
}

void add_kept_protection_findings(const route::Router& router, std::vector<admin::Finding>& out) {
  for (const route::Demands::Saved& kept : router.demands().kept()) {
    const std::string owner = kept.version.empty() ? "tasks that are not chosen" : kept.version;
    admin::Finding& finding = out.emplace_back(admin::Finding{
        "the backend " + kept.backend, "its routes keep the auth or allow of " + owner + ", although other tasks serve",
        "clients that those tasks would admit may get 401 or 403",
        "to lift that, choose a version with `shoal share " + kept.backend + " TAG=VALUE 100%`", admin::kWarning,
        kept.backend});
    finding.is_about_phrase = true;
  }
}

void add_exemption_findings(const route::Router& router, std::vector<admin::Finding>& out) {
  const route::Routes& fixed = router.rules().fixed;
  const std::size_t first = out.size();
  for (const auto& [route, row] : router.table().rows()) {
    const route::Target& target = row.entry.target;
    for (const std::string_view option : {route::kAuth, route::kAllow}) {
      if (target.options.value_of(option) != route::kOff) continue;
      const route::Routes::value_type* const setting = route::demanding_setting(fixed, route, target.backend, option);
      if (setting == nullptr) continue;
      const std::string off = std::string(option) + "=off";
      out.push_back({route, "the task's " + off + " has no effect, because proxy.routes protects " + setting->first,
                     "the route refuses clients that it is meant to admit",
                     "if it should be open, add it to proxy.routes with " + off, admin::kWarning, target.backend});
    }
  }
  shorten_findings(first, out);
}

}  // namespace shoal::status
