// World simulates `shoal proxy` processes that synchronize their route tables, which map host names and paths to
// backends. A table is sent in several messages (pages). Each proxy runs the real Router, PeerSync and map file code,
// connected as in app/proxy. Time, the network, clock skew and gossip are simulated. Gossip informs each proxy about
// tasks and other proxies with a delay.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "route/peer_sync.h"

namespace shoal::test::routes {

/// A Plant is a deliberately injected bug that the simulation must detect.
enum class Plant : std::uint8_t {
  kNone,
  kLosesFile,      // A proxy loses its saved routes when it restarts.
  kDropsRemovals,  // A proxy's map file does not record which routes were removed.
  kSkipsLines,     // A proxy ignores the first line of each page of routes that it receives.
  // On receiving a page, a proxy forgets how long its tasks have run, so a backend can lose its route to another.
  kForgetsLifetime,
};

struct Task {
  std::string backend;
  std::string routes;
  int side = 0;  // The task is on this side of a network partition.
  bool is_alive = true;
};

struct Process {
  explicit Process(Rng rng) : sync(router, rng) {}

  route::Router router;
  route::PeerSync sync;
  std::int64_t started_ms = 0;
  bool knows_tasks = false;
  Instant timer = kNever;
};

struct Proxy {
  std::string name;
  std::int64_t skew_ms = 0;
  int side = 0;
  std::optional<Process> process{};
  std::uint32_t life = 0;  // This counter increases whenever the proxy is started or killed.
  std::string file{};
};

class World {
 public:
  World(std::uint64_t seed, Plant plant) : rng(seed), plant_(plant) {}

  Proxy& add_proxy(std::int64_t skew_ms);
  void start(Proxy& proxy);
  void kill(Proxy& proxy);
  Task& start_task(const std::string& backend, const std::string& routes, int side);
  void stop(Task& task);
  /// Tells each proxy, after a delay, which tasks and proxies it can reach. Call this when a partition changes or a
  /// process ends.
  void gossip();
  /// Removes a route like `shoal routes --remove`. Returns false if the proxy refuses.
  bool remove_route(Proxy& proxy, const std::string& route);
  void run_for(Duration time);

  Rng rng;
  std::uint32_t loss_ppm = 0;
  Duration gossip_delay = 1s;
  std::size_t requests = 0;
  std::deque<Proxy> proxies;
  std::deque<Task> tasks;  // A task's index is its TaskId.

 private:
  [[nodiscard]] std::int64_t clock_of(const Proxy& proxy) const;
  /// Runs `action` after `delay`, unless the proxy is killed or restarted in the meantime.
  void after(Duration delay, Proxy& proxy, const std::function<void()>& action);
  void send(const Proxy& from, Proxy& to, const std::function<void()>& arrive);
  void tell_of_task(Proxy& proxy, route::TaskId id);
  void tell_of_proxy(Proxy& proxy, const Proxy& other);
  void ask(Proxy& from, const route::PeerSync::Request& request);
  void take_page(Proxy& proxy, const std::string& from, route::Page page);
  void pump(Proxy& proxy);

  const Plant plant_;
  Instant now_{};
  std::multimap<Instant, std::function<void()>> events_;
};

}  // namespace shoal::test::routes
