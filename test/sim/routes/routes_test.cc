#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "base/words.h"
#include "route/route_map.h"
#include "sim/routes/world.h"
#include "support/seed_range.h"

namespace shoal::test::routes {
namespace {

// The backend "owner" must keep this route although other backends request it. A backend may lose a route when it has
// no tasks, so the test keeps the task of "owner" connected to the first proxy, and never restarts that proxy.
const std::string kept_route = "kept.example.com";
// The task that declared these two routes stops before the faults begin. An operator may later remove `removed_route`,
// while `idle_route` must survive.
const std::string removed_route = "removed.example.com";
const std::string idle_route = "idle.example.com";

class Story {
 public:
  Story(std::uint64_t seed, Plant plant) : world_(seed, plant) {}

  /// Runs the simulation. Returns an error message, or an empty string on success.
  std::string run() {
    begin();
    world_.loss_ppm = static_cast<std::uint32_t>(rng_.below(500'000));
    for (std::uint64_t steps = 10 + rng_.below(50); steps > 0; --steps) {
      make_trouble();
      world_.run_for(rng_.below(rng_.one_in(3) ? Duration(15s) : Duration(300ms)));
    }
    world_.loss_ppm = 0;
    cut(1);
    for (Proxy& proxy : world_.proxies) {
      if (!proxy.process) world_.start(proxy);
    }
    world_.add_proxy(any_skew());
    world_.run_for(90s);
    std::string fault = check_routes();
    if (fault.empty()) fault = check_tasks();
    return fault.empty() ? check_quiescence() : fault;
  }

 private:
  std::int64_t any_skew() { return static_cast<std::int64_t>(rng_.below(2 * skew_max_ms_) - skew_max_ms_); }
  Proxy& any_proxy() { return world_.proxies[rng_.below(world_.proxies.size())]; }
  [[nodiscard]] const route::Router& first() const { return world_.proxies[0].process->router; }
  /// Returns a random route. Some routes are long, so that the route table does not fit into one message.
  std::string any_route() {
    const std::uint64_t number = rng_.below(8);
    return number < 2 ? kept_route : "h.example.com/" + std::string(number * number * 4, 'p');
  }

  void begin() {
    world_.gossip_delay = 100ms + rng_.below(8s);
    world_.add_proxy(any_skew());
    owner_task_ = &world_.start_task("owner", kept_route, 0);
    Task& brief = world_.start_task("brief", removed_route + " " + idle_route, 0);
    world_.run_for(10s);
    for (std::uint64_t more = 1 + rng_.below(4); more > 0; --more) world_.add_proxy(any_skew());
    world_.stop(brief);
    world_.run_for(20s);
  }

  void cut(std::uint64_t sides) {
    for (Proxy& proxy : world_.proxies) proxy.side = static_cast<int>(rng_.below(sides));
    for (Task& task : world_.tasks) task.side = static_cast<int>(rng_.below(sides));
    world_.proxies[0].side = owner_task_->side = 0;
    world_.gossip();
  }

  void make_trouble() {
    Proxy& proxy = any_proxy();
    Task& task = world_.tasks[rng_.below(world_.tasks.size())];
    const std::uint64_t what = rng_.below(10);
    if (what < 2) return cut(1 + rng_.below(3));
    if (what < 4) return task.is_alive && &task != owner_task_ ? world_.stop(task) : void();
    if (!proxy.process) return world_.start(proxy);
    if (what < 7) {
      const std::string backend = rng_.one_in(6) ? "owner" : "b" + std::to_string(rng_.below(3));
      std::string routes = backend == "owner" ? kept_route : any_route();
      if (rng_.one_in(2)) routes += " " + any_route();
      world_.start_task(backend, routes, proxy.side);
    } else if (what < 9) {
      const std::string route = rng_.one_in(3) ? removed_route : any_route();
      if (world_.remove_route(proxy, route)) removed_.insert(route);
    } else if (&proxy != &world_.proxies[0]) {
      for (const auto& [route, target] : proxy.process->router.in_force()) once_in_force_.insert(route);
      world_.kill(proxy);
      if (rng_.one_in(2)) world_.start(proxy);
    }
  }

  [[nodiscard]] std::string check_routes() const {
    const route::Routes& routes = first().in_force();
    for (const Proxy& proxy : world_.proxies) {
      if (route::map_file_text({}, proxy.process->router.table()) != route::map_file_text({}, first().table()) ||
          proxy.process->router.in_force() != routes) {
        return "the proxies disagree";
      }
    }
    if (!routes.contains(kept_route) || routes.at(kept_route).backend != "owner") return "the owner has lost its route";
    if (routes.contains(removed_route) && removed_.contains(removed_route)) return "a removed route is back";
    if (!routes.contains(idle_route) || routes.at(idle_route).backend != "brief") return "the idle route is lost";
    const auto is_lost = [&](const std::string& route) { return !routes.contains(route) && !removed_.contains(route); };
    return std::any_of(once_in_force_.begin(), once_in_force_.end(), is_lost) ? "a route is lost" : "";
  }

  [[nodiscard]] std::string check_tasks() const {
    const route::Routes& routes = first().in_force();
    for (route::TaskId id = 0; id < world_.tasks.size(); ++id) {
      const Task& task = world_.tasks[id];
      if (!task.is_alive) continue;
      std::vector<std::string> owned;
      for (std::string_view rest = task.routes; !rest.empty();) {
        const auto found = routes.find(take_word(rest));
        if (found == routes.end()) return "a claimed route is missing";
        if (first().tasks_of(found->second.backend) == 0) return "a backend without tasks keeps a claimed route";
        // A task may name a route twice, and is granted it once.
        const bool is_listed = std::find(owned.begin(), owned.end(), found->first) != owned.end();
        if (found->second.backend == task.backend && !is_listed) owned.push_back(found->first);
      }
      for (const Proxy& proxy : world_.proxies) {
        const route::Grant& verdict = *proxy.process->router.verdict(id);
        if (verdict.waits || verdict.granted != owned || verdict.is_admitted == owned.empty()) {
          return "a task is told something else than the table says";
        }
      }
    }
    return {};
  }

  std::string check_quiescence() {
    const std::uint64_t changes = first().changes();
    world_.requests = 0;
    world_.run_for(1min);
    const std::size_t pairs = world_.proxies.size() * (world_.proxies.size() - 1);
    return first().changes() != changes || world_.requests > 17 * pairs ? "the proxies do not come to rest" : "";
  }

  World world_;
  Rng& rng_ = world_.rng;
  const std::uint64_t skew_max_ms_ = rng_.one_in(2) ? 20 : 3'600'000;
  Task* owner_task_ = nullptr;
  std::set<std::string> removed_;        // Holds every route that was ever removed at any proxy.
  std::set<std::string> once_in_force_;  // Holds the routes that were active at a proxy when it was killed.
};

bool is_found(Plant plant, std::string_view fault) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    if (Story(seed, plant).run() == fault) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("proxies agree once they are healed; an owner keeps its route, and only a removal ends one") {
  const auto [first, last] = test::seed_range(120);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE(seed);
    REQUIRE(Story(seed, Plant::kNone).run() == "");
  }
}

TEST_CASE("planted faults in routes are found") {
  CHECK(is_found(Plant::kLosesFile, "a route is lost"));
  CHECK(is_found(Plant::kDropsRemovals, "a removed route is back"));
  CHECK(is_found(Plant::kSkipsLines, "the proxies disagree"));
  CHECK(is_found(Plant::kForgetsLifetime, "the owner has lost its route"));
}

}  // namespace shoal::test::routes
