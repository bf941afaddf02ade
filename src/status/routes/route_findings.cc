#include "status/routes/route_findings.h"

#include <algorithm>
#include <map>

#include "base/words.h"
#include "route/foreign_placeholders.h"
#include "route/inheritance.h"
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
  [[nodiscard]] std::size_t others() const { return count_ - 1; }
  /// REQUIRES: first() is not null.
  [[nodiscard]] admin::Finding finding(std::string seen, std::string matters, std::string fix,
                                       admin::Severity severity = admin::kWarning) const {
    if (others() > 0) seen += " (and " + std::to_string(others()) + " more like it)";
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

/// Returns the part of the route's path that the worker does not see.
std::string_view stripped_part_of(const RouteRow& row) {
  if (!row.strip_prefix) return {};
  const std::string_view path = route::path_of(row.route);
  const std::string_view part = path.substr(0, row.option(route::kStripOnly).value_or(path).size());
  return part.substr(0, part.find_last_not_of('/') + 1);
}

bool reaches_tasks(const RouteRow& row) {
  return !row.option(route::kRedirectTo) &&
         (row.ignores_options || !(row.option(route::kRedirect) || row.option(route::kRespond)));
}

/// Returns true if the route, or a wider one of its backend, has auth=off or allow=off.
bool is_open_on_purpose(const RouteRow& row, const route::Router& router) {
  const auto exempts = [&row](const route::Target& target) {
    return target.backend == row.backend && (target.options.value_of(route::kAuth) == route::kOff ||
                                             target.options.value_of(route::kAllow) == route::kOff);
  };
  std::vector<std::string> names = route::routes_covering(row.route);
  names.push_back(row.route);
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
    const auto fixed = router.rules().fixed.find(name);
    const auto claimed = router.table().rows().find(name);
    return (fixed != router.rules().fixed.end() && exempts(fixed->second)) ||
           (claimed != router.table().rows().end() && exempts(claimed->second.entry.target));
  });
}

/// Reports a path of a worker that has a protected route, while another host or prefix leads there without one.
void add_open_twin_finding(const admin::RouteList& all, std::vector<admin::Finding>& out) {
  std::map<std::string_view, const RouteRow*> rows;
  std::map<std::string_view, std::map<std::string_view, const RouteRow*>> protected_paths;
  for (const RouteRow& row : all.routes) {
    rows.emplace(row.route, &row);
    const std::string_view path = route::path_of(row.route).substr(stripped_part_of(row).size());
    if (is_protected(row) && path.size() > 1) protected_paths[row.backend].emplace(path, &row);
  }
  for (const RouteRow& open : all.routes) {
    const auto paths = protected_paths.find(open.backend);
    if (paths == protected_paths.end() || is_protected(open) || !reaches_tasks(open)) continue;
    for (const auto& [path, guarded] : paths->second) {
      const std::string twin = std::string(route::host_of(open.route)).append(stripped_part_of(open)).append(path);
      const std::vector<std::string> matching = route::routes_matching(twin);
      const auto taken =
          std::find_if(matching.begin(), matching.end(), [&](const auto& one) { return rows.contains(one); });
      if (taken == matching.end() || *taken != open.route || open.route == twin) continue;
      return out.push_back(
          {open.route, "the route leads to the same tasks as " + guarded->route + ", without its protection",
           "clients may reach the protected pages as " + twin,
           "add the route " + twin + " with that protection, or with auth=off if it is meant to be open",
           admin::kWarning, open.backend});
    }
  }
}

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

void add_maintenance_findings(const admin::RouteList& all, std::vector<admin::Finding>& out) {
  std::set<std::string_view> told;
  for (const RouteRow& row : all.routes) {
    if (row.state != admin::RouteState::kMaintenance || !told.insert(row.backend).second) continue;
    admin::Finding& finding = out.emplace_back(admin::intended_finding(
        "the backend " + row.backend, "an operator has put it into maintenance", "its requests get 503"));
    finding.fix = "end that with `shoal ready --backend " + row.backend + "`";
    finding.backend = row.backend;
    finding.is_about_phrase = true;
  }
}

}  // namespace

void add_route_findings(const admin::RouteList& all, const std::set<std::string, std::less<>>& own_backends,
                        std::vector<admin::Finding>& out) {
  const RouteGroup empty(all, [](const RouteRow& row) { return row.state == admin::RouteState::kEmpty; });
  if (const RouteRow* const row = empty.first()) {
    const std::string more = empty.others() > 0 ? ", nor have " + std::to_string(empty.others()) + " more" : "";
    out.push_back({row->route, "the route has no task" + more, "its requests get 503",
                   "start its tasks, or remove it with `shoal routes --remove`", admin::kWarning, row->backend});
  }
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
  add_open_twin_finding(all, out);
  add_maintenance_findings(all, out);
}

void add_bypass_findings(const admin::RouteList& all, const route::Router& router, std::vector<admin::Finding>& out) {
  std::map<std::string_view, const RouteRow*> by_route;
  std::map<std::string_view, const RouteRow*> whole_by_backend;
  for (const RouteRow& row : all.routes) {
    const bool is_plain = route::without_conditions(row.route) == row.route;
    if (!is_plain || !is_protected(row) || !reaches_tasks(row) || row.state == admin::RouteState::kRemoving) continue;
    by_route.emplace(row.route, &row);
    if (route::path_of(row.route) == stripped_part_of(row)) whole_by_backend.emplace(row.backend, &row);
  }
  const auto is_open = [&router](const RouteRow& row) {
    return !is_protected(row) && reaches_tasks(row) && !is_open_on_purpose(row, router);
  };
  const std::string fix = "give the route that protection, or auth=off if it is meant to be open";
  const RouteGroup twins(all,
                         [&](const RouteRow& row) { return whole_by_backend.contains(row.backend) && is_open(row); });
  if (const RouteRow* const row = twins.first()) {
    out.push_back(twins.finding(
        "the route leads to the same tasks as " + whole_by_backend.at(row->backend)->route + ", without its protection",
        "clients may reach the protected pages through this route", fix));
  }
  const RouteGroup exact(all, [&](const RouteRow& row) {
    const auto wider = by_route.find(route::without_conditions(row.route));
    return route::is_exact(row.route) && wider != by_route.end() && wider->second->backend != row.backend &&
           is_open(row);
  });
  if (const RouteRow* const row = exact.first()) {
    out.push_back(exact.finding("the route takes its path from " + std::string(route::without_conditions(row->route)) +
                                    ", without that route's protection",
                                "every client may request that path", fix));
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
    return router.is_left_over(row.route) && router.table().rows().at(row.route).entry.target.options.is_protected();
  });
  if (left_over.first() != nullptr) {
    out.push_back(left_over.finding("the route is protected, and no running task claims it",
                                    "it keeps the protection that an earlier task has given it",
                                    "if that is not meant, remove it with `shoal routes --remove`", admin::kInfo));
  }
}

void add_loop_findings(const route::Router& router, std::vector<admin::Finding>& out) {
  if (!router.rules().applies_options) return;
  const route::Routes routes = router.in_force();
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
  constexpr std::size_t kFindingsMax = 8;
  const std::size_t end = out.size() + kFindingsMax;
  for (const auto& [route, row] : router.table().rows()) {
    const route::Target& target = row.entry.target;
    for (const std::string_view option : {route::kAuth, route::kAllow}) {
      if (target.options.value_of(option) != route::kOff) continue;
      const route::Routes::value_type* const setting = route::demanding_setting(fixed, route, target.backend, option);
      if (setting == nullptr || out.size() == end) continue;
      const std::string off = std::string(option) + "=off";
      out.push_back({route, "the task's " + off + " has no effect, because proxy.routes protects " + setting->first,
                     "the route refuses clients that it is meant to admit",
                     "if it should be open, add it to proxy.routes with " + off, admin::kWarning, target.backend});
    }
  }
}

}  // namespace shoal::status
