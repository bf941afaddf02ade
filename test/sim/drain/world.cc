#include "sim/drain/world.h"

#include <algorithm>
#include <array>
#include <utility>

#include "announce/codec.h"

namespace shoal::test::drain {
namespace {

// The two retry limits are the longest times, including jitter, that the task waits before it resends a query.
constexpr Duration kDepartRetryMax = 2500ms;
constexpr Duration kAnnounceRetryMax = 13s;
constexpr Duration kCheckFailsWithin = 5600ms;
constexpr Duration kAckDelay = 40ms;  // This is the minimum timeout of a delayed TCP ACK on Linux.

template <typename Message>
std::vector<std::uint8_t> encoded(const Message& message) {
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const Bytes bytes = announce::encode(message, memory);
  return {bytes.begin(), bytes.end()};
}

}  // namespace

Scenario Scenario::draw(Rng& rng) {
  Scenario s;
  const std::uint64_t setup = rng.below(std::uint64_t{3});  // 0 selects gossip, 1 selects etcd, and 2 selects both.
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
  s.is_multiplexed = rng.one_in(4);
  s.has_one_host = rng.one_in(2);
  s.can_block = !rng.one_in(8);
  s.has_dead_sidecars = rng.one_in(3);
  s.has_two_backends = rng.one_in(4);
  if (s.has_dead_sidecars && rng.one_in(2)) s.keep_alive = rng.below(Duration(20s));
  s.has_follow_ups = s.keep_alive > Duration{} && rng.one_in(2);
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
    const std::size_t host = proxies_.size();
    proxies_.push_back({.source = source, .host = host});
    if (source == Source::kSidecar && scenario.has_two_backends) proxies_.push_back({.backend = 1, .host = host});
  }
  for (std::size_t proxy = 0; proxy < proxies_.size(); ++proxy) next_request(proxy);
}

Endpoint World::endpoint_of(std::size_t host) const {
  const auto number = static_cast<std::uint8_t>(host + 1);
  return {IpAddress::v4(10, 0, 0, scenario_.has_one_host ? 1 : number), number};
}

// --- HAProxy and the worker

Instant Connection::busy_until() const {
  Instant last{};
  for (const Request& request : requests) last = std::max(last, request.ends);
  return last;
}

task::Conversation Connection::conversation(Instant now) const {
  task::Conversation it;
  Instant sent = requests.front().began;
  for (const Request& request : requests) {
    const Instant answered = request.ends <= now ? request.ends : request.pauses ? request.began + 1us : kNever;
    if (answered > now) continue;
    sent = std::max(sent, answered);
    ++it.packets_sent;
  }
  it.received = it.packets_received = static_cast<std::uint32_t>(requests.size());
  it.since_received = now - requests.back().began;
  it.since_sent = now - sent;
  it.since_acked =
      it.since_sent < kAckDelay ? it.since_received : std::min(it.since_received, it.since_sent - kAckDelay);
  if (seen_waiting != kNever) it.since_waiting = now - seen_waiting;
  return it;
}

std::vector<Connection>& World::connections() {
  std::erase_if(connections_, [this](const Connection& connection) {
    if (connection.closes > timeline_.now()) return false;
    closed_requests_ended_ = std::max(closed_requests_ended_, connection.busy_until());
    return true;
  });
  return connections_;
}

bool World::can_send(std::size_t proxy, std::uint32_t generation) {
  const Proxy& host = host_of(proxies_[proxy]);
  if (!proxies_[proxy].in_rotation || host.check_fails) return false;
  const std::vector<Connection>& open = connections();
  return !is_blocked_ || std::any_of(open.begin(), open.end(), [&](const Connection& it) {
    return it.proxy == proxy && it.process == host.process && it.generation == generation;
  });
}

/// Returns a connection to the worker for the next request, reusing an open one if possible. Returns null if HAProxy
/// would send the request to another server.
Connection* World::connection_for(std::size_t proxy) {
  const Proxy& host = host_of(proxies_[proxy]);
  if (!proxies_[proxy].in_rotation || host.check_fails) return nullptr;
  for (Connection& it : connections()) {
    const bool is_free = scenario_.is_multiplexed || it.busy_until() <= timeline_.now();
    if (it.proxy == proxy && it.process == host.process && is_free && worker(it.generation).in_service()) return &it;
  }
  // While a worker is being replaced, the old and the new process both accept on the same listening socket.
  const Worker* accepting = nullptr;
  for (const Worker& worker : workers_) {
    if (worker.in_service() && worker.accepts && (accepting == nullptr || rng_.one_in(2))) accepting = &worker;
  }
  if (accepting == nullptr || is_blocked_) return nullptr;
  Connection& made = connections_.emplace_back();
  made.proxy = proxy;
  made.process = host.process;
  made.generation = accepting->generation;
  return &made;
}

void World::next_request(std::size_t proxy) {
  timeline_.after(rng_.below(scenario_.request_gap), [this, proxy] { next_request(proxy); });
  send_request(proxy, rng_.one_in(60) ? 40s : rng_.one_in(5) ? 5s : 200ms);
}

void World::send_request(std::size_t proxy, Duration longest) {
  Connection* const connection = connection_for(proxy);
  if (connection == nullptr) return;
  const Instant now = timeline_.now();
  connection->requests.push_back({now, now + 1ms + rng_.below(longest), rng_.one_in(10)});
  connection->closes = connection->busy_until() + scenario_.keep_alive;
  if (!scenario_.has_follow_ups || !rng_.one_in(3)) return;
  timeline_.at(connection->requests.back().ends + 1ms + rng_.below(Duration(60ms)),
               [this, proxy] { send_request(proxy, 10s); });
}

void World::reload(std::size_t host) {
  for (Connection& it : connections()) {
    if (proxies_[it.proxy].host != host || it.process != proxies_[host].process) continue;
    it.closes = it.busy_until();
    it.is_watched = !proxies_[host].is_dead;
  }
  ++proxies_[host].process;
}

void World::set_blocked(bool is_blocked) {
  if (!scenario_.can_block || std::exchange(is_blocked_, is_blocked) == is_blocked) return;
  const std::uint64_t block = ++blocks_;
  for (std::size_t host = 0; host < proxies_.size(); ++host) {
    timeline_.after(rng_.below(is_blocked ? kCheckFailsWithin : 200ms), [this, host, block] {
      if (block == blocks_) proxies_[host].check_fails = is_blocked_;
    });
  }
}

void World::end_worker(std::uint32_t generation) {
  worker(generation).alive = false;
  for (Connection& it : connections()) {
    if (it.generation != generation) continue;
    it.closes = timeline_.now();
    for (Request& request : it.requests) request.ends = earlier(request.ends, it.closes);
  }
}

const Worker* World::serving_worker() const {
  const auto found = std::find_if(workers_.begin(), workers_.end(), [](const Worker& w) { return w.in_service(); });
  return found == workers_.end() ? nullptr : &*found;
}

Instant World::busy_until() const {
  Instant last = closed_requests_ended_;
  for (const Connection& it : connections_) last = std::max(last, it.busy_until());
  return last;
}

void World::set_rotation(std::size_t proxy, std::uint64_t version, bool in_rotation) {
  if (version < proxies_[proxy].version) return;
  proxies_[proxy].version = version;
  proxies_[proxy].in_rotation = in_rotation;
}

// --- sidecars

void World::freeze_sidecar(std::size_t host, Duration duration) {
  if (proxies_[host].source != Source::kSidecar) return;
  Instant& until = proxies_[host].frozen_until;
  until = std::max(until, timeline_.now() + duration);
  gossip_disturbed_until_ = std::max(gossip_disturbed_until_, until);
}

void World::kill_sidecar(std::size_t host) {
  proxies_[host].is_dead = has_lost_sidecar_ = true;
  for (Connection& it : connections()) {
    if (proxies_[it.proxy].host == host && it.process != proxies_[host].process) it.is_watched = false;
  }
}

void World::start_sidecar(std::size_t host) {
  proxies_[host].is_dead = false;
  ++proxies_[host].sidecar_starts;
}

announce::ProcessWatch World::watch_of(std::size_t host) {
  std::uint32_t processes = 1U << proxies_[host].process;
  for (const Connection& it : connections()) {
    if (proxies_[it.proxy].host == host && it.is_watched) processes |= 1U << it.process;
  }
  return {proxies_[host].sidecar_starts, static_cast<std::uint32_t>(host) << 24 | processes};
}

void World::when_thawed(std::size_t host, const std::function<void()>& action) {
  if (proxies_[host].is_dead) return;
  if (timeline_.now() >= proxies_[host].frozen_until) return action();
  timeline_.at(proxies_[host].frozen_until, [this, host, action] { when_thawed(host, action); });
}

void World::transmit(std::size_t host, Duration retry_within, std::function<void()> arrive) {
  // Allow time for a retry if the message is lost, and also if the sidecar is frozen. A frozen sidecar does respond
  // later, but the task remembers only its last few queries and may ignore that response.
  const bool is_lost = rng_.chance_ppm(scenario_.loss_ppm);
  if (is_lost || timeline_.now() < proxies_[host].frozen_until) {
    const Instant retry = std::max(timeline_.now(), proxies_[host].frozen_until) + retry_within;
    gossip_disturbed_until_ = std::max(gossip_disturbed_until_, retry);
  }
  if (!is_lost) timeline_.after(1ms + rng_.below(Duration(20ms)), std::move(arrive));
}

void World::send_query(std::size_t host, const announce::SendQuery& query, std::function<void(Bytes)> on_answer) {
  const bool is_depart = query.query == announce::kDepartQuery;
  if (is_depart && proxies_[host].source == Source::kPrototype) return;
  const Duration retry_within = is_depart ? kDepartRetryMax : kAnnounceRetryMax;
  const auto handle = [this, host, is_depart, retry_within, on_answer = std::move(on_answer),
                       payload = Payload(query.payload.begin(), query.payload.end())] {
    const Payload reply = is_depart ? answer(host, *announce::decode_departure(payload))
                                    : answer(host, *announce::decode_announcement(payload));
    transmit(host, retry_within, [on_answer, reply] { on_answer(reply); });
  };
  transmit(host, retry_within, [this, host, handle] { when_thawed(host, handle); });
}

World::Payload World::answer(std::size_t host, const announce::Announcement& announcement) {
  const bool is_shoal = proxies_[host].source == Source::kSidecar;
  const bool wants_in = announcement.state == announce::TaskState::kReady || !is_shoal;
  const bool is_held = !wants_in && scenario_.is_alone_in_backend;
  if (!is_held) set_rotation(proxy_of(host, announcement.further), announcement.generation.seq, wants_in);
  announce::AnnounceAnswer reply;
  reply.accepted = !is_held;
  reply.pending = is_held;
  if (is_shoal) reply.watch = watch_of(host);
  return encoded(reply);
}

World::Payload World::answer(std::size_t host, const announce::Departure& departure) {
  const std::size_t proxy = proxy_of(host, departure.further);
  set_rotation(proxy, departure.generation.seq, false);
  announce::DepartAnswer reply;
  reply.accepted = true;
  for (const Connection& it : connections()) {
    if (it.proxy != proxy || !it.is_watched) continue;
    for (const Request& request : it.requests) reply.in_flight += request.ends > timeline_.now() ? 1 : 0;
  }
  reply.drained = reply.in_flight == 0;
  reply.watch = watch_of(host);
  return encoded(reply);
}

void World::gossip_leave() {
  for (std::size_t proxy = 0; proxy < proxies_.size(); ++proxy) {
    if (proxies_[proxy].source == Source::kEtcd) continue;
    timeline_.after(rng_.below(Duration(1s)), [this, proxy] {
      when_thawed(proxies_[proxy].host, [this, proxy] { set_rotation(proxy, UINT64_MAX, false); });
    });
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
    if (version != key_.version) return;  // A newer change superseded this one before it reached etcd.
    if (!wanted) key_.removed = timeline_.now();
    for (std::size_t proxy = 0; proxy < proxies_.size(); ++proxy) {
      if (proxies_[proxy].source != Source::kEtcd) continue;
      timeline_.after(100ms + rng_.below(Duration(500ms)),
                      [this, proxy, version, wanted] { set_rotation(proxy, version, wanted); });
    }
  });
}

}  // namespace shoal::test::drain
