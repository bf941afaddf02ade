#include "route/same_pages.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/answers.h"
#include "route/inheritance.h"
#include "route/protection.h"
#include "route/route_map.h"
#include "route/rows.h"

namespace shoal::route {
namespace {

// In this file, a "page" is a path that the worker gets. It is spelt as a route for any host, such as */admin, so that
// routes_covering() finds the pages above it. A "place" is a route without headers, which need not exist.

constexpr std::array<std::string_view, 2> kProtections = {kAuth, kAllow};
// The backends share kRoutesMax copies evenly, but each may have at least this many.
constexpr std::size_t kCopiesOfBackendMin = 100;

/// Returns the part of the route's path that the proxy strips.
std::string_view stripped_prefix_of(const Routes::value_type& row) {
  return path_of(row.first).substr(0, destination_of(row.first, row.second).size() - row.second.backend.size());
}

std::string page_of(std::string_view route, std::string_view prefix) {
  const std::string_view path = path_of(route).substr(std::min(prefix.size(), path_of(route).size()));
  std::string out = std::string(kAnyHost).append(path);
  return is_exact(route) ? out.append(path.empty() ? "/" : "").append(kExactMark) : out;
}

bool reaches_worker(const Target& target) { return !target.options.is_on(kRedirectTo) && !has_answer(target.options); }

/// A Statement is the value of one protection that was written for a route, or for a route above it.
struct Statement {
  Options value{};
  std::string page{};  // The value was written for this page. This is empty if there is no such value.
  bool is_fixed = false;
};

/// A View is a route as the workers of one backend see it.
struct View {
  const Routes::value_type* row;
  std::string_view backend;
  std::string_view prefix;
  std::string page;
  // Each array has one element for each of kProtections.
  std::array<Options, 2> in_force{};
  std::array<Statement, 2> written{};
  // This is the value on which all tasks agree. During a deployment, one of them may rely on a wider route's instead.
  std::array<Statement, 2> agreed{};

  [[nodiscard]] std::string mount() const { return std::string(host_of(row->first)).append(prefix); }
};

/// Pages indexes the protected pages of one backend.
struct Pages {
  struct Guards {
    std::vector<const View*> views;
    std::size_t longest_page = 0;  // Their values were written for pages of at most this length.
  };
  /// A Mount has the routes with one host and one stripped prefix, by their page.
  using Mount = std::map<std::string, const View*>;

  /// Returns the route that gives the worker this page on the host and under the prefix of `view`, or null.
  [[nodiscard]] const View* beside(const View& view, const std::string& page) const {
    const auto mount = mounts.find(view.mount());
    if (mount == mounts.end()) return nullptr;
    for (const std::string& wider : routes_covering(page)) {
      if (const auto found = mount->second.find(wider); found != mount->second.end()) return found->second;
    }
    return nullptr;
  }

  std::map<std::string, Mount> mounts;
  std::array<std::map<std::string, Guards>, 2> guards;  // The key is the page.
  std::set<std::string> boundaries;                     // A value was written for each of these pages.
  Options strictest;
  std::size_t copies = 0;
  std::map<std::string, Options> known_values;  // This remembers the results of SamePages::value_at().
};

class SamePages {
 public:
  SamePages(const Routes& fixed, const DemandIndexes& demands, const Routes& stated, Routes& routes)
      : fixed_(fixed), demands_(demands), stated_(stated), inherited_(routes), routes_(routes) {}

  bool apply() {
    std::map<std::string_view, Options> first_protections;
    for (const auto& [route, target] : inherited_) {
      const Options protection = target.options.protection();
      if (first_protections.try_emplace(target.backend, protection).first->second != protection) {
        pages_.try_emplace(target.backend);
      }
    }
    if (pages_.empty()) return false;
    for (const Routes::value_type& row : inherited_) add_views(row);
    for (const auto& [route, view] : views_) add_to_pages(view);
    std::map<std::string, std::vector<const View*>> places;  // A place sorts before the places below it.
    for (const auto& [route, view] : views_) {
      if (!reaches_worker(view.row->second)) continue;
      protect(view.row->first, route, routes_.find(route)->second.options);
      for (std::string& place : places_below(view)) places[std::move(place)].push_back(&view);
    }
    for (const auto& [place, views] : places) note_ceded(place, views);
    for (const bool exact : {false, true}) {
      for (const auto& [place, views] : places) {
        if (is_exact(place) != exact || copy_routes_to(place)) continue;
        for (const View* view : views) whole_.insert(view);
      }
    }
    // Without copies, the strictest protection of the backend has to cover the whole route.
    for (auto& [route, target] : routes_) {
      const auto [first, end] = views_.equal_range(original_of(route));
      for (auto one = first; one != end; ++one) {
        if (whole_.contains(&one->second)) target.options.tighten(pages_.at(one->second.backend).strictest);
      }
    }
    return std::any_of(pages_.begin(), pages_.end(),
                       [](const auto& one) { return one.second.copies > kCopiesOfBackendMin; });
  }

 private:
  void add_views(const Routes::value_type& row) {
    if (row.second.options.is_on(kRedirectTo)) return;
    add_view(row, row);
    // A canary runs the same application as the backend whose route it narrows.
    const Routes::value_type* const narrowed = narrowed_route(inherited_, row.first);
    if (narrowed == nullptr || narrowed->second.backend == row.second.backend) return;
    if (reaches_worker(narrowed->second)) add_view(row, *narrowed);
  }

  /// Adds the view that the backend of `as` would have if it got the requests of `row`.
  void add_view(const Routes::value_type& row, const Routes::value_type& as) {
    if (!pages_.contains(as.second.backend)) return;
    const std::string_view prefix = stripped_prefix_of(as);
    View view{&row, as.second.backend, prefix, page_of(row.first, prefix)};
    RouteRefs above = backend_routes_covering(stated_, row.first, row.second.backend);
    if (&as != &row) {
      const RouteRefs more = backend_routes_covering(stated_, without_headers(row.first), view.backend);
      above.insert(above.end(), more.begin(), more.end());
    }
    for (std::size_t i = 0; i < kProtections.size(); ++i) {
      const std::string_view name = kProtections.at(i);
      view.in_force.at(i) = only_option(name, row.second.options).without_off();
      for (const Routes::value_type* wider : above) {
        if (wider->second.options.values_of(name).empty()) continue;
        const auto setting = fixed_.find(wider->first);
        const Statement said{only_option(name, wider->second.options), page_of(wider->first, prefix),
                             setting != fixed_.end() && !setting->second.options.values_of(name).empty()};
        if (view.written.at(i).page.empty()) view.written.at(i) = said;
        if (!said.is_fixed && index_of(demands_, wider->second.backend).is_claimed_without(wider->first, name))
          continue;
        view.agreed.at(i) = said;
        break;
      }
    }
    views_.emplace(row.first, std::move(view));
  }

  void add_to_pages(const View& view) {
    const auto& [route, target] = *view.row;
    if (target.backend != view.backend) return;
    Pages& pages = pages_.at(view.backend);
    if (reaches_worker(target) && header_conditions(route).empty()) pages.mounts[view.mount()][view.page] = &view;
    // A fixed answer can block a path of the worker. But one for a whole host says nothing about the worker's pages.
    if (!reaches_worker(target) && view.page == kAnyHost) return;
    for (std::size_t i = 0; i < kProtections.size(); ++i) {
      const std::string& page = view.written.at(i).page;
      if (page == view.page) pages.boundaries.insert(page);
      if (page.empty() || !view.in_force.at(i).is_protected()) continue;
      Pages::Guards& guards = pages.guards.at(i)[view.page];
      guards.views.push_back(&view);
      guards.longest_page = std::max(guards.longest_page, page.size());
      pages.strictest.tighten(view.in_force.at(i));
    }
  }

  /// Returns true if the protection with the index `i` that `guard` has for `page` concerns the requests of `view`.
  [[nodiscard]] bool concerns(const View& guard, const View& view, const std::string& page, std::size_t i) const {
    const std::size_t length = guard.written.at(i).page.size();
    const std::size_t other = 1 - i;
    const bool has_other_kind = view.agreed.at(other).page.size() >= length &&
                                view.agreed.at(other).value.is_protected() && !guard.in_force.at(other).is_protected();
    if (view.agreed.at(i).page.size() >= length || has_other_kind) return false;
    // A whole host with a condition on headers protects the requests with those headers, and no particular page.
    if (length == kAnyHost.size() && !needs_only(headers_of(view.row->first), guard.row->first)) return false;
    const View* const nearest = pages_.at(view.backend).beside(guard, page);
    return nearest == nullptr || nearest->page.size() <= guard.page.size();
  }

  /// Returns the value of the protection with the index `i` for the requests of `view` that give the worker `page`.
  [[nodiscard]] Options value_at(const View& view, const std::string& page, std::size_t i, bool is_demanded) const {
    const Pages& pages = pages_.at(view.backend);
    const Options& own = view.in_force.at(i);
    const Statement& agreed = view.agreed.at(i);
    bool keeps_own = true;
    Options out;
    for (const std::string& wider : routes_covering(page)) {
      const auto guards = pages.guards.at(i).find(wider);
      if (guards == pages.guards.at(i).end() || guards->second.longest_page <= agreed.page.size()) continue;
      for (const View* guard : guards->second.views) {
        if (!is_looser(own, guard->in_force.at(i)) || !concerns(*guard, view, page, i)) continue;
        const View* const twin = agreed.page.empty() ? nullptr : pages.beside(*guard, agreed.page);
        const bool is_repeated = twin != nullptr && twin->written.at(i).value == agreed.value;
        if (!is_repeated && !agreed.page.empty() && !agreed.value.is_protected()) continue;
        out.tighten(guard->in_force.at(i));
        // A task's value cannot take the place of one from the settings.
        if (is_repeated && own == agreed.value && (!is_demanded || guard->written.at(i).is_fixed)) keeps_own = false;
      }
    }
    if (keeps_own) out.tighten(own);
    return out;
  }

  /// Gives `options` the protection for the requests of the route `original` that go to `place`.
  void protect(const std::string& original, std::string_view place, Options& options) {
    const auto [first, end] = views_.equal_range(original);
    for (std::size_t i = 0; i < kProtections.size() && first != end; ++i) {
      const std::string_view name = kProtections.at(i);
      Options value;
      for (auto one = first; one != end; ++one) {
        const View& view = one->second;
        const std::string page = page_of(place, view.prefix);
        const bool is_demanded = demanding_setting(fixed_, without_headers(original), view.backend, name) != nullptr;
        // A backend may have thousands of hosts, of which most ask the same question.
        std::string question = page + std::string(header_conditions(original)).append(is_demanded ? "!" : " ");
        question.append(name).append("\n").append(view.in_force.at(i).text());
        for (const Statement& said : view.agreed) question.append("\n" + said.page + " " + said.value.text());
        const auto [known, is_new] = pages_.at(view.backend).known_values.try_emplace(std::move(question));
        if (is_new) known->second = value_at(view, page, i, is_demanded);
        value.tighten(known->second);
      }
      if (value.is_protected()) options.put(name, value.values_of(name));
    }
  }

  /// Returns the places below the route at which its protection may have to change.
  std::vector<std::string> places_below(const View& view) {
    std::vector<std::string> out;
    if (is_exact(view.row->first)) return out;
    Pages& pages = pages_.at(view.backend);
    const std::size_t room = std::max(kRoutesMax / pages_.size(), kCopiesOfBackendMin);
    for (const std::string& start : {view.page + "/", view.page + std::string(kExactMark)}) {
      for (const std::string& page : rows_starting_with(pages.boundaries, start)) {
        // A route for this very page, with the same host and prefix, needs no copy.
        const View* const nearest = pages.beside(view, page);
        if (nearest != nullptr && nearest->page == page) continue;
        if (++pages.copies > room) {
          whole_.insert(&view);
          return {};
        }
        out.push_back(view.mount().append(path_with_mark(page)));
        // The prefix gives the worker the path / with or without a final slash.
        if (path_of(page) == "/" && !view.prefix.empty()) out.push_back(view.mount().append(kExactMark));
      }
    }
    return out;
  }

  /// If another route takes a protected place from one of `views`, its other spellings still reach their workers.
  void note_ceded(const std::string& place, const std::vector<const View*>& views) {
    const RouteRefs takers = routes_taking(inherited_, place);
    for (const View* view : views) {
      const auto& [route, target] = *view->row;
      if (std::find(takers.begin(), takers.end(), view->row) != takers.end()) continue;
      Options options = target.options;
      protect(route, place, options);
      if (options != target.options) routes_.find(route)->second.ceded.insert(place);
    }
  }

  /// Copies the routes that take the requests for `place`, if one of them needs another protection there. Returns false
  /// if that is impossible.
  bool copy_routes_to(const std::string& place) {
    const RouteRefs takers = routes_taking(routes_, place);
    bool is_needed = false;
    Routes copies;
    for (const Routes::value_type* taker : takers) {
      if (without_headers(taker->first) == place) continue;
      const Routes::value_type& original = *inherited_.find(original_of(taker->first));
      const std::string route = place + std::string(header_conditions(taker->first));
      Target copy = narrowed_copy(original, route);
      copy.ceded = taker->second.ceded;
      if (reaches_worker(copy)) protect(original.first, place, copy.options);
      is_needed = is_needed || copy.options.protection() != taker->second.options.protection();
      copies.emplace(route, std::move(copy));
    }
    if (!is_needed) return true;
    if (!can_be_copied(takers) || place.size() > kRouteSizeMax) return false;
    for (const Routes::value_type* taker : takers) {
      const auto copy = copies.find(place + std::string(header_conditions(taker->first)));
      if (copy != copies.end() && routes_.insert(*copy).second) originals_[copy->first] = original_of(taker->first);
    }
    return true;
  }

  [[nodiscard]] const std::string& original_of(const std::string& route) const {
    const auto copied = originals_.find(route);
    return copied != originals_.end() ? copied->second : route;
  }

  const Routes& fixed_;
  const DemandIndexes& demands_;
  const Routes& stated_;
  const Routes inherited_;  // These are the routes as apply() has found them.
  Routes& routes_;
  std::map<std::string_view, Pages> pages_;       // This holds only the backends whose routes differ in protection.
  std::multimap<std::string_view, View> views_;   // The key is the route.
  std::map<std::string, std::string> originals_;  // This maps each copy to its route in inherited_.
  std::set<const View*> whole_;                   // These routes need copies, and cannot have them.
};

}  // namespace

bool protect_same_pages(const Routes& fixed, const DemandIndexes& demands, const Routes& stated, Routes& routes) {
  return SamePages(fixed, demands, stated, routes).apply();
}

}  // namespace shoal::route
