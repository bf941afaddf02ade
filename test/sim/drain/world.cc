#include "sim/drain/world.h"

#include <algorithm>
#include <array>
#include <utility>

#include "announce/codec.h"

namespace shoal::test::drain {
namespace {

constexpr Duration kDepartRetryMax = 2500ms;  // The announcer's longest wait for an answer, with jitter.

template <typename Message>
std::vector<std::uint8_t> encoded(const Message& message) {
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const Bytes bytes = announce::encode(message, memory);
  return {bytes.begin(), bytes.end()};
}

}  // namespace

Scenario Scenario::draw(Rng& rng) {
  Scenario s;
  const std::uint64_t setup = rng.below(std::uint64_t{3});  // Gossip, etcd, both.
  s.has_etcd = setup != 0;
  if (setup != 1) {
    s.proxies.assign(rng.below(std::uint64_t{3}), Source::kSidecar);
    if (rng.one_in(3)) s.proxies.push_back(Source::kPrototype);
  }
  if (s.has_etcd) {
    s.proxies.insert(s.proxies.end(), 1 + rng.below(std::uint64_t{2}), Source::kEtcd);
    s.supervisor.aside_most += Key::kReadersAct;
  }
  if (rng.one_in(3)) s.supervisor.stop_timeout = 3s + rng.below(Duration(30s));
  s.supervisor.restart = rng.one_in(4) ? task::Restart::kNever : task::Restart::kAlways;
  if (rng.one_in(4)) s.supervisor.backlog_wait = 2s;
  s.restarts_unhealthy = rng.one_in(2);
  s.is_alone_in_backend = rng.one_in(5);
  if (rng.one_in(4)) s.loss_ppm = static_cast<std::uint32_t>(rng.below(std::uint64_t{300'000}));
  s.request_gap = rng.one_in(2) ? 1s : 10s;
  if (rng.one_in(3)) s.keep_alive = rng.below(Duration(5s));
  return s;
}

bool Scenario::has(Source source) const { return std::find(proxies.begin(), proxies.end(), source) != proxies.end(); }

Instant Key::aside_at() const {
  if (wanted) return kNever;
  return removed == kNever ? removal_asked + kRemovalTimeout : removed + kReadersAct;
}

bool Key::removal_timed_out(Instant now) const {
  return !wanted && earlier(now, removed) >= removal_asked + kRemovalTimeout;
}

World::World(const Scenario& scenario, Timeline& timeline, Rng rng)
    : scenario_(scenario), timeline_(timeline), rng_(rng) {
  for (const Source source : scenario.proxies) {
    proxies_.push_back({.source = source});
    next_request(proxies_.size() - 1);
  }
}

// --- HAProxy and the worker

void World::next_request(std::size_t proxy) {
  timeline_.after(rng_.below(scenario_.request_gap), [this, proxy] { next_request(proxy); });
  if (!proxies_[proxy].in_rotation) return;
  // During a renewal both generations accept on one listener.
  const Worker* accepting = nullptr;
  for (const Worker& worker : workers_) {
    if (worker.in_service() && worker.accepts && (accepting == nullptr || rng_.one_in(2))) accepting = &worker;
  }
  if (accepting == nullptr) return;
  const Instant now = timeline_.now();
  std::erase_if(requests_, [&](const Request& request) {
    if (request.ends <= now) forgotten_requests_ended_ = std::max(forgotten_requests_ended_, request.ends);
    return request.ends <= now;
  });
  const Duration longest = rng_.one_in(60) ? 40s : rng_.one_in(5) ? 5s : 200ms;
  requests_.push_back({proxy, accepting->generation, now, now + rng_.below(longest)});
}

void World::end_worker(std::uint32_t generation) {
  worker(generation).alive = false;
  for (Request& request : requests_) {
    if (request.generation == generation) request.ends = earlier(request.ends, timeline_.now());
  }
}

const Worker* World::serving_worker() const {
  const auto found = std::find_if(workers_.begin(), workers_.end(), [](const Worker& w) { return w.in_service(); });
  return found == workers_.end() ? nullptr : &*found;
}

Instant World::busy_until() const {
  Instant last = forgotten_requests_ended_;
  for (const Request& request : requests_) last = std::max(last, request.ends);
  return last;
}

void World::set_rotation(std::size_t proxy, std::uint64_t version, bool in_rotation) {
  if (version < proxies_[proxy].version) return;
  proxies_[proxy].version = version;
  proxies_[proxy].in_rotation = in_rotation;
}

// --- sidecars

void World::freeze_sidecar(std::size_t proxy, Duration duration) {
  if (proxies_[proxy].source != Source::kSidecar) return;
  Instant& until = proxies_[proxy].frozen_until;
  until = std::max(until, timeline_.now() + duration);
  gossip_disturbed_until_ = std::max(gossip_disturbed_until_, until);
}

void World::when_thawed(std::size_t proxy, const std::function<void()>& action) {
  if (timeline_.now() >= proxies_[proxy].frozen_until) return action();
  timeline_.at(proxies_[proxy].frozen_until, [this, proxy, action] { when_thawed(proxy, action); });
}

void World::transmit(std::size_t proxy, std::function<void()> arrive) {
  // The announcer keeps its last few queries only: after a long freeze the answers to the first ones are void.
  const bool is_lost = rng_.chance_ppm(scenario_.loss_ppm);
  if (is_lost || timeline_.now() < proxies_[proxy].frozen_until) {
    const Instant retry = std::max(timeline_.now(), proxies_[proxy].frozen_until) + kDepartRetryMax;
    gossip_disturbed_until_ = std::max(gossip_disturbed_until_, retry);
  }
  if (!is_lost) timeline_.after(1ms + rng_.below(Duration(20ms)), std::move(arrive));
}

void World::send_query(std::size_t proxy, const announce::SendQuery& query, std::function<void(Bytes)> on_answer) {
  const bool is_depart = query.query == announce::kDepartQuery;
  if (is_depart && proxies_[proxy].source == Source::kPrototype) return;
  const auto handle = [this, proxy, is_depart, on_answer = std::move(on_answer),
                       payload = Payload(query.payload.begin(), query.payload.end())] {
    const Payload reply = is_depart ? answer(proxy, *announce::decode_departure(payload))
                                    : answer(proxy, *announce::decode_announcement(payload));
    transmit(proxy, [on_answer, reply] { on_answer(reply); });
  };
  transmit(proxy, [this, proxy, handle] { when_thawed(proxy, handle); });
}

World::Payload World::answer(std::size_t proxy, const announce::Announcement& announcement) {
  const bool wants_in = announcement.state == announce::TaskState::kReady || proxies_[proxy].source != Source::kSidecar;
  const bool is_held = !wants_in && scenario_.is_alone_in_backend;
  if (!is_held) set_rotation(proxy, announcement.generation.seq, wants_in);
  announce::AnnounceAnswer reply;
  reply.accepted = !is_held;
  reply.pending = is_held;
  return encoded(reply);
}

World::Payload World::answer(std::size_t proxy, const announce::Departure& departure) {
  set_rotation(proxy, departure.generation.seq, false);
  announce::DepartAnswer reply;
  reply.accepted = true;
  for (const Request& request : requests_) reply.in_flight += request.proxy == proxy && request.ends > timeline_.now();
  reply.drained = reply.in_flight == 0;
  return encoded(reply);
}

void World::gossip_leave() {
  for (std::size_t proxy = 0; proxy < proxies_.size(); ++proxy) {
    if (proxies_[proxy].source == Source::kEtcd) continue;
    timeline_.after(rng_.below(Duration(1s)),
                    [this, proxy] { when_thawed(proxy, [this, proxy] { set_rotation(proxy, UINT64_MAX, false); }); });
  }
}

// --- etcd

void World::set_key(bool wanted) {
  if (!scenario_.has_etcd || std::exchange(key_.wanted, wanted) == wanted) return;
  const std::uint64_t version = ++key_.version;
  key_.removal_asked = timeline_.now();
  key_.removed = kNever;
  const Instant written = std::max(timeline_.now(), etcd_stalls_until_) + 1ms + rng_.below(Duration(50ms));
  timeline_.at(written, [this, version, wanted] {
    if (version != key_.version) return;  // Overtaken before etcd had it.
    if (!wanted) key_.removed = timeline_.now();
    for (std::size_t proxy = 0; proxy < proxies_.size(); ++proxy) {
      if (proxies_[proxy].source != Source::kEtcd) continue;
      timeline_.after(100ms + rng_.below(Duration(500ms)),
                      [this, proxy, version, wanted] { set_rotation(proxy, version, wanted); });
    }
  });
}

}  // namespace shoal::test::drain
