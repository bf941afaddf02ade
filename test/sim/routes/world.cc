#include "sim/routes/world.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "route/route_map.h"

namespace shoal::test::routes {
namespace {

constexpr Duration kReviewInterval = 1s;
constexpr Duration kRequestTimeout = 1800ms;

}  // namespace

Proxy& World::add_proxy(std::int64_t skew_ms) {
  start(proxies.emplace_back(Proxy{std::to_string(proxies.size()), skew_ms}));
  return proxies.back();
}

void World::start(Proxy& proxy) {
  ++proxy.life;
  Process& process = proxy.process.emplace(rng.fork());
  process.started_ms = clock_of(proxy);
  const route::MapFile file = route::parse_map_file(plant_ == Plant::kLosesFile ? "" : proxy.file).value();
  for (const auto& [route, entry] : file.entries) {
    if (plant_ != Plant::kDropsRemovals || !entry.is_removed()) process.router.load(route, entry);
  }
  // On joining the cluster, a proxy immediately learns of all reachable proxies.
  for (const Proxy& other : proxies) tell_of_proxy(proxy, other);
  after(gossip_delay, proxy, [&process] { process.knows_tasks = true; });
  gossip();
  pump(proxy);
}

void World::kill(Proxy& proxy) {
  proxy.file = route::map_file_text({}, proxy.process->router.table(), proxy.process->router.demands());
  proxy.process.reset();
  ++proxy.life;
  gossip();
}

Task& World::start_task(const std::string& backend, const std::string& routes, int side) {
  tasks.push_back({backend, routes, side});
  gossip();
  return tasks.back();
}

void World::stop(Task& task) {
  task.is_alive = false;
  gossip();
}

void World::gossip() {
  for (Proxy& proxy : proxies) {
    if (!proxy.process) continue;
    for (route::TaskId id = 0; id < tasks.size(); ++id) {
      if (!tasks[id].is_alive && proxy.process->router.verdict(id) == nullptr) continue;
      after(rng.below(gossip_delay), proxy, [this, &proxy, id] { tell_of_task(proxy, id); });
    }
    for (const Proxy& other : proxies) {
      after(rng.below(gossip_delay), proxy, [this, &proxy, &other] { tell_of_proxy(proxy, other); });
    }
  }
}

bool World::remove_route(Proxy& proxy, const std::string& route) {
  const bool is_done = proxy.process->router.remove_route(clock_of(proxy), route).empty();
  pump(proxy);
  return is_done;
}

void World::run_for(Duration time) {
  const Instant end = now_ + time;
  for (auto next = events_.begin(); next != events_.end() && next->first <= end; next = events_.begin()) {
    now_ = next->first;
    events_.extract(next).mapped()();
  }
  now_ = end;
}

std::int64_t World::clock_of(const Proxy& proxy) const {
  return 1'800'000'000'000 + proxy.skew_ms + to_ms(now_.time_since_epoch());
}

void World::after(Duration delay, Proxy& proxy, const std::function<void()>& action) {
  events_.emplace(now_ + delay, [this, &proxy, life = proxy.life, action] {
    if (proxy.life != life) return;
    action();
    pump(proxy);
  });
}

void World::send(const Proxy& from, Proxy& to, const std::function<void()>& arrive) {
  if (to.process && from.side == to.side && !rng.chance_ppm(loss_ppm)) after(1ms + rng.below(50ms), to, arrive);
}

void World::tell_of_task(Proxy& proxy, route::TaskId id) {
  const Task& task = tasks[id];
  if (!task.is_alive || task.side != proxy.side) return proxy.process->router.remove_task(id);
  proxy.process->router.set_task(clock_of(proxy), id, {task.backend, {task.routes}, true});
}

void World::tell_of_proxy(Proxy& proxy, const Proxy& other) {
  if (&other != &proxy) proxy.process->sync.on_sidecar(now_, other.name, other.process && other.side == proxy.side);
}

void World::ask(Proxy& from, const route::PeerSync::Request& request) {
  ++requests;
  Proxy& to = proxies[std::stoul(request.node)];
  const auto is_open = std::make_shared<bool>(true);
  const auto arrive = [this, &from, &to, is_open, asked = request.page, life = from.life] {
    const route::Page page = to.process->sync.answer(now_, from.name, asked);
    if (from.life != life) return;
    send(to, from, [this, &from, &to, is_open, page] {
      if (std::exchange(*is_open, false)) take_page(from, to.name, page);
    });
  };
  for (const Duration delay : {0ms, 300ms, 800ms}) {
    after(delay, from, [this, &from, &to, is_open, arrive] {
      if (*is_open) send(from, to, arrive);
    });
  }
  after(kRequestTimeout, from, [this, &from, &to, is_open] {
    if (std::exchange(*is_open, false)) from.process->sync.on_answer(now_, clock_of(from), to.name, nullptr);
  });
}

void World::take_page(Proxy& proxy, const std::string& from, route::Page page) {
  if (plant_ == Plant::kSkipsLines) page.entries.erase(0, page.entries.find('\n'));
  for (route::TaskId id = 0; plant_ == Plant::kForgetsLifetime && id < tasks.size(); ++id) {
    proxy.process->router.remove_task(id);
    tell_of_task(proxy, id);
  }
  proxy.process->sync.on_answer(now_, clock_of(proxy), from, &page);
}

void World::pump(Proxy& proxy) {
  Process& process = *proxy.process;
  process.router.set_knowledge({!process.sync.is_catching_up(), process.knows_tasks, process.started_ms});
  while (process.router.needs_review()) static_cast<void>(process.router.review(clock_of(proxy)));
  while (const auto request = process.sync.poll(now_)) ask(proxy, *request);
  const Instant deadline =
      earlier(process.sync.next_deadline(), process.router.has_unsettled() ? now_ + kReviewInterval : kNever);
  if (deadline >= process.timer) return;
  process.timer = deadline;
  after(deadline - now_, proxy, [this, &proxy, &process, deadline] {
    if (process.timer != deadline) return;
    process.timer = kNever;
    if (process.router.has_unsettled()) static_cast<void>(process.router.review(clock_of(proxy)));
  });
}

}  // namespace shoal::test::routes
