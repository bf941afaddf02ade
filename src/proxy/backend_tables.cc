#include "proxy/backend_tables.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/words.h"
#include "config/text.h"
#include "haproxy/words.h"
#include "proxy/own_lines.h"

namespace shoal::proxy {
namespace {

// A check may copy all routes, of which there can be thousands, so it must not run in every event loop iteration.
constexpr Duration kTableCheckGap = 2s;
// Warnings are delayed by two check intervals, because at first startup every backend looks unused until its tasks have
// announced their routes.
constexpr Duration kWarningGrace = 4s;
constexpr std::size_t kBypassesMax = 32;

using Names = std::set<std::string, std::less<>>;

/// Returns the line's words separated by single spaces, or an empty string for a comment line.
std::string normal_form(std::string_view line) {
  std::string out;
  for (std::string_view word; !(word = take_word(line, " \t")).empty();)
    out.append(out.empty() ? "" : " ").append(word);
  return out.starts_with('#') ? "" : out;
}

/// Groups the user's custom haproxy.cfg lines by backend. If the user has written a whole section for a backend in
/// proxy.lines.sections, that section replaces the lines from the TOML table [haproxy.backend.NAME].
route::BackendLines lines_by_backend(const Lines& lines) {
  route::BackendLines out;
  for (const auto& [place, text] : lines) {
    std::set<std::string>* its_lines = nullptr;
    if (place.starts_with(kOneBackend)) its_lines = &out[place.substr(kOneBackend.size())];
    for (std::string_view rest = text; !rest.empty();) {
      const std::string line = normal_form(take_until(rest, '\n'));
      std::string_view words = line;
      const std::string_view keyword = take_word(words);
      // At a `backend NAME` header, `= {}` discards the lines collected from that backend's TOML table. The table is
      // always visited first, because its key in `lines`, "backend.NAME", sorts before "sections".
      if (haproxy::begins_section(keyword)) {
        const bool is_backend = keyword == "backend" || keyword == "listen";
        its_lines = is_backend ? &(out[std::string(take_word(words, " \"'#"))] = {}) : nullptr;
      } else if (its_lines != nullptr && !line.empty()) {
        its_lines->insert(line);
      }
    }
  }
  return out;
}

/// Returns, for each backend, the keys that its [haproxy.backend.NAME] table sets, as in "lines, eject".
std::map<std::string, std::string> keys_by_backend(const config::Config& config) {
  std::map<std::string, std::string> out;
  const auto add = [&out](const std::string& backend, std::string_view key) {
    std::string& keys = out[backend];
    keys.append(keys.empty() ? "" : ", ").append(key);
  };
  for (const auto& [place, text] : config.proxy.lines) {
    if (place.starts_with(kOneBackend) && !text.empty()) add(place.substr(kOneBackend.size()), "lines");
  }
  for (const auto& [backend, own] : config.haproxy.by_backend) {
    if (own.members) add(backend, "members");
    if (own.server_options) add(backend, "server_options");
    if (own.eject.has_value()) add(backend, "eject");
  }
  for (const auto& one : config.haproxy.backend_shares) add(one.backend, "share");
  return out;
}

/// Returns true if one of the user's `use_backend` or `default_backend` lines can select this backend. A dynamic name
/// (`%[...]`) is assumed to match every backend.
bool is_chosen_by_lines(const Lines& lines, std::string_view backend) {
  for (const auto& [place, text] : lines) {
    for (std::string_view rest = text; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      const std::string_view keyword = take_word(line, " \t");
      if (keyword != "use_backend" && keyword != "default_backend") continue;
      const std::string_view name = take_word(line, " \t\"'#");
      if (name == backend || name.find("%[") != std::string_view::npos) return true;
    }
  }
  return false;
}

admin::Finding table_finding(const std::string& backend, std::string seen, std::string fix, admin::Severity severity) {
  return {"[haproxy.backend." + config::in_quotes(backend) + "]",
          std::move(seen),
          "what it sets, such as a password, applies to no request",
          std::move(fix),
          severity,
          backend};
}

/// UnroutedTables builds the warning for a [haproxy.backend.NAME] table whose backend has no route. It indexes the
/// routes once, to avoid searching them all for each table.
class UnroutedTables {
 public:
  explicit UnroutedTables(const route::Router& router) : router_(router), routes_(router.in_force()) {
    std::set<std::string_view> routed;
    for (const auto& [route, target] : routes_) {
      routed.insert(target.backend);
      if (route != route::kAnyHost) namesakes_.emplace(route::backend_name_of(route), route);
    }
    routed_.assign(routed.begin(), routed.end());
  }

  admin::Finding describe(const std::string& backend, const std::string& keys) {
    std::string seen = "its settings (" + keys + ") are unused: no route leads to that backend";
    if (const auto namesake = namesakes_.find(backend); namesake != namesakes_.end()) {
      const std::string& owner = routes_.find(namesake->second)->second.backend;
      seen.append(", and ").append(namesake->second).append(" leads to `").append(owner).append("`");
      return table_finding(backend, seen, "move the settings to that backend's table",
                           router_.facts().loses_lines(backend, owner) ? admin::kError : admin::kWarning);
    }
    std::string fix = "start its tasks, or give the table a backend's name from `shoal routes`";
    if (++guesses_ <= kGuessesMax) fix += config::did_you_mean(config::nearest(backend, routed_));
    return table_finding(backend, seen, fix, admin::kWarning);
  }

 private:
  // The number of "did you mean" suggestions is limited, because each requires a comparison with every backend name.
  static constexpr std::size_t kGuessesMax = 8;

  const route::Router& router_;
  const route::Routes& routes_;
  // A task without --backend names its backend after its route. This maps such a name back to the route.
  std::map<std::string, std::string_view> namesakes_;
  std::vector<std::string_view> routed_;
  std::size_t guesses_ = 0;
};

/// Returns true if the line can reject requests, as a password check or an IP allowlist does.
bool restricts_access(std::string_view line) {
  const std::string_view stage = take_word(line);
  if (stage == "tcp-request") take_word(line);
  return (stage == "http-request" || stage == "tcp-request") &&
         haproxy::is_one_of(take_word(line), "auth deny reject tarpit silent-drop");
}

/// Returns the route that would get the requests of `inner` if `inner` were removed. The default route is excluded,
/// because if it had a password, every other route would be reported as a bypass.
route::Routes::const_iterator enclosing_route(const route::Routes& routes, const std::string& inner) {
  for (const std::string& candidate : route::routes_matching(inner)) {
    if (candidate == inner || candidate == route::kAnyHost) continue;
    if (const auto found = routes.find(candidate); found != routes.end()) return found;
  }
  return routes.end();
}

}  // namespace

void BackendTables::set_loaded_lines(const Lines& lines) {
  if (lines == loaded_) return;
  loaded_ = lines;
  route::BackendLines all = lines_by_backend(lines);
  restricted_.clear();
  for (const auto& [backend, its_lines] : all) {
    if (std::any_of(its_lines.begin(), its_lines.end(), restricts_access)) restricted_.insert(backend);
  }
  router_.set_lines(std::move(all));
}

void BackendTables::find_trouble(std::vector<admin::Finding>& out) const {
  find_unused(out);
  find_bypasses(out);
}

void BackendTables::find_empty_backends(std::span<const haproxy::FileServer> servers,
                                        std::vector<admin::Finding>& out) const {
  for (const std::string& backend : backends_named_in(loaded_)) {
    const auto is_its = [&backend](const haproxy::FileServer& server) { return server.pool.view() == backend; };
    // find_unused() reports a backend that has a table.
    if (router_.facts().is_routed(backend) || loaded_.contains(std::string(kOneBackend) + backend) ||
        backend == config_.haproxy.backend || std::any_of(servers.begin(), servers.end(), is_its)) {
      continue;
    }
    out.push_back({"proxy.lines", "they name the backend `" + backend + "`, which has no route and no task",
                   "requests that the lines send there get 503", "start its tasks, or correct the name",
                   admin::kWarning, backend});
  }
}

void BackendTables::find_bypasses(std::vector<admin::Finding>& out) const {
  if (restricted_.empty()) return;
  const route::Routes& routes = router_.in_force();
  std::size_t count = 0;
  for (const auto& [inner, target] : routes) {
    if (restricted_.contains(target.backend) || router_.rules().fixed.contains(inner)) continue;
    const auto outer = enclosing_route(routes, inner);
    if (outer == routes.end() || !restricted_.contains(outer->second.backend)) continue;
    if (++count > kBypassesMax) return;
    out.push_back({inner,
                   "it takes requests from " + outer->first + ", whose backend `" + outer->second.backend +
                       "` restricts access, to the backend `" + target.backend + "`, which does not",
                   "a password or another restriction does not apply to these requests",
                   "copy the lines to that backend's table; if the route is meant to be open, name it in proxy.routes",
                   admin::kWarning, target.backend});
  }
}

void BackendTables::find_unused(std::vector<admin::Finding>& out) const {
  const Lines& lines = config_.proxy.lines;
  Names own = own_sections(lines, "backend");
  own.merge(own_sections(lines, "listen"));
  std::optional<UnroutedTables> unrouted;
  for (const auto& [backend, keys] : keys_by_backend(config_)) {
    if (own.contains(backend) && keys.starts_with("lines")) {
      out.push_back(table_finding(backend, "its lines are unused: proxy.lines.sections has that backend",
                                  "move the lines into that section", admin::kError));
    }
    if (router_.facts().is_routed(backend) || own.contains(backend) || is_chosen_by_lines(lines, backend)) continue;
    if (!unrouted) unrouted.emplace(router_);
    out.push_back(unrouted->describe(backend, keys));
  }
}

void BackendTables::poll(Instant now) {
  if (now < check_at_) return;
  check_at_ = now + kTableCheckGap;
  std::vector<admin::Finding> found;
  find_unused(found);
  const std::size_t unused_count = found.size();
  find_bypasses(found);
  const std::map<std::string, Instant> before = std::exchange(warn_at_, {});
  for (std::size_t i = 0; i < found.size(); ++i) {
    const admin::Finding& finding = found[i];
    const auto known = before.find(finding.about);
    Instant& warn_at = warn_at_[finding.about] = known == before.end() ? now + kWarningGrace : known->second;
    if (now < warn_at) continue;
    warn_at = kNever;
    if (i < unused_count) {
      log_.warn("a backend's settings apply to no request",
                {{"backend", finding.backend}, {"reason", finding.seen}, {"fix", finding.fix}});
    } else {
      log_.warn("a route bypasses a restriction",
                {{"route", finding.about}, {"reason", finding.seen}, {"fix", finding.fix}});
    }
  }
}

}  // namespace shoal::proxy
