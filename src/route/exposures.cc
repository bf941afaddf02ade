#include "route/exposures.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "route/answers.h"
#include "route/route_map.h"
#include "route/stripped_paths.h"

namespace shoal::route {
namespace {

// The proxy searches whenever its routes change, so it examines at most this many pairs of routes closely.
constexpr int kPairsExaminedMax = 20'000;

/// A WorkerView describes a route as its worker sees it.
struct WorkerView {
  explicit WorkerView(const Routes::value_type& row) : route(row.first), target(row.second) {
    const std::size_t stripped = destination_of(route, target).size() - target.backend.size();
    prefix = path_of(route).substr(0, stripped);
    path = path_of(route).substr(stripped);
    if (path.empty() && is_exact(route)) path = "/";
  }

  [[nodiscard]] bool strips_whole_path() const { return path.empty() && !prefix.empty(); }
  /// Returns the host and path that a client must send for the worker to get `worker_path`.
  [[nodiscard]] std::string url_of(std::string_view worker_path) const {
    return std::string(host_of(route)).append(prefix).append(worker_path);
  }
  /// Returns true if the worker can get all paths of `other` through this route, unless a narrower one takes them.
  [[nodiscard]] bool covers(const WorkerView& other) const {
    if (is_exact(route)) return is_exact(other.route) && other.path == path;
    return other.path.starts_with(path) && (other.path.size() == path.size() || other.path[path.size()] == '/');
  }

  const std::string& route;
  const Target& target;
  std::string_view prefix;  // The proxy strips this part of the route's path.
  std::string_view path;    // This is the rest.
  Options protection = target.options.protection();
};

class ExposureSearch {
 public:
  ExposureSearch(const Routes& routes, const Routes& fixed, const std::function<bool(const std::string&)>& is_exempt)
      : routes_(routes), fixed_(fixed), is_exempt_(is_exempt) {}

  std::vector<Exposure> run() {
    // Of a backend's routes with the same protection for the same paths of the worker, one stands for all.
    std::map<std::string_view, std::map<std::string, WorkerView>> guards;
    for (const Routes::value_type& row : routes_) {
      const Options& options = row.second.options;
      if (!options.is_protected() || options.has_unknown_protection() || options.is_on(kRedirectTo)) continue;
      const WorkerView guard(row);
      if (guard.path.empty() && (has_answer(options) || !header_conditions(row.first).empty())) continue;
      std::string key = std::string(guard.path).append(is_exact(row.first) ? kExactMark : "");
      guards[row.second.backend].emplace(key.append(" ").append(guard.protection.text()), guard);
    }
    std::vector<Exposure> out;
    for (const Routes::value_type& row : routes_) {
      const Options& options = row.second.options;
      const auto of_backend = guards.find(row.second.backend);
      if (of_backend == guards.end() || options.is_on(kRedirectTo) || has_answer(options)) continue;
      if (options.has_unknown_protection()) continue;
      const WorkerView open(row);
      for (const auto& [key, guard] : of_backend->second) {
        if (open.protection == guard.protection || !(guard.covers(open) || open.covers(guard))) continue;
        if (++examined_ > kPairsExaminedMax) return out;
        std::optional<Exposure> found = compare(open, guard);
        if (!found) continue;
        out.push_back(std::move(*found));
        break;
      }
    }
    return out;
  }

 private:
  /// REQUIRES: one of the two covers the other.
  [[nodiscard]] std::optional<Exposure> compare(const WorkerView& open, const WorkerView& guard) const {
    Options both = open.protection;
    both.tighten(guard.protection);
    if (both == open.protection) return std::nullopt;
    const bool is_within = guard.covers(open);
    const WorkerView& narrower = is_within ? open : guard;
    // No route has an exclamation mark in its path, so that segment stands for any that has no route of its own.
    const std::string page = std::string(narrower.path).append(is_exact(narrower.route) ? "" : "/!");
    if (!delivers(open, page) || !delivers(guard, page) || (is_within && is_meant(open, guard))) return std::nullopt;
    const std::string example = open.url_of(narrower.path.empty() ? "/" : narrower.path);
    return Exposure{open.route, guard.route, example, fix_for(open, is_within, example)};
  }

  /// Returns true if the request that would give the worker this path really takes the route.
  [[nodiscard]] bool delivers(const WorkerView& view, std::string_view worker_path) const {
    if (is_exact(view.route)) return true;
    for (const std::string& place : routes_matching(view.url_of(worker_path))) {
      if (place == without_headers(view.route)) return true;
      if (routes_.contains(place) || routes_.contains(place + std::string(header_conditions(view.route)))) return false;
    }
    return false;
  }

  /// Returns true if the route's author has chosen another protection for its pages, or none.
  [[nodiscard]] bool is_meant(const WorkerView& open, const WorkerView& guard) const {
    for (const std::string_view option : {kAuth, kAllow}) {
      const bool differs = open.protection.value_of(option) != guard.protection.value_of(option);
      if (differs && open.protection.is_on(option)) return true;
    }
    // An exemption for /health speaks of that path, and not of all the worker's pages.
    return !open.strips_whole_path() && (is_exempt_(open.route) || has_wider_route(open, is_exempt_));
  }

  template <typename Test>
  [[nodiscard]] bool has_wider_route(const WorkerView& view, const Test& is_wanted) const {
    const std::vector<std::string> wider = routes_covering(view.route);
    return std::any_of(wider.begin(), wider.end(), [&](const std::string& one) {
      const auto found = routes_.find(one);
      return one != view.route && found != routes_.end() && found->second.backend == view.target.backend &&
             is_wanted(one);
    });
  }

  [[nodiscard]] std::string fix_for(const WorkerView& open, bool is_within, const std::string& example) const {
    if (open.strips_whole_path()) {
      // The usual advice is to add a protected route below this one. That does not help if proxy.routes decides what
      // this route strips, or if the backend has a wider route: the added route would then strip a different prefix.
      const auto setting = fixed_.find(open.route);
      const bool strips_alone = (setting != fixed_.end() && decides_stripping(setting->second.options)) ||
                                has_wider_route(open, [](const std::string&) { return true; });
      if (is_within || strips_alone) {
        return "give the route that protection, or strip_prefix=false and auth=off to open only the worker's " +
               std::string(open.prefix);
      }
    }
    if (is_within) return "give the route that protection, or auth=off if it is meant to be open";
    return "add the route " + example + " with that protection, or with auth=off if it is meant to be open";
  }

  const Routes& routes_;
  const Routes& fixed_;
  const std::function<bool(const std::string&)>& is_exempt_;
  int examined_ = 0;
};

}  // namespace

bool has_exemption(const Options& options) {
  return options.value_of(kAuth) == kOff || options.value_of(kAllow) == kOff;
}

std::vector<Exposure> exposures_in(const Routes& routes, const Routes& fixed,
                                   const std::function<bool(const std::string&)>& is_exempt) {
  return ExposureSearch(routes, fixed, is_exempt).run();
}

}  // namespace shoal::route
