// What surrounds a task that drains: HAProxys with their requests, the sidecars and etcd that steer them, and the
// worker's processes. It is the truth that the checker judges by.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "announce/announcer_effects.h"
#include "base/rng.h"
#include "sim/timeline.h"
#include "task/supervisor.h"

namespace shoal::test::drain {

/// Who puts the task into a HAProxy's rotation and takes it out.
enum class Source : std::uint8_t {
  kSidecar,
  kPrototype,  // The Go prototype's sidecar: accepts every announcement, ignores departs, acts on the leave.
  kEtcd,       // A controller that reads the task's key.
};

struct Scenario {
  std::vector<Source> proxies;
  bool has_etcd = false;
  task::Supervisor::Options supervisor;
  bool restarts_unhealthy = false;   // worker.health_action
  bool is_alone_in_backend = false;  // The removal floor keeps it in rotation when it says `unready`.
  std::uint32_t loss_ppm = 0;        // Of queries and their answers.
  Duration request_gap{};            // The longest between two requests of one HAProxy.
  Duration keep_alive{};             // How long HAProxy keeps a connection after its request.
  bool is_multiplexed = false;       // HTTP/2: one connection carries any number of requests.
  bool has_one_host = false;         // All HAProxys connect from the same address.
  bool can_block = true;             // The task can make its listener drop new connections.
  bool has_dead_sidecars = false;
  bool has_two_backends = false;
  bool has_follow_ups = false;  // Requests right behind an answer: the hardest to see on a connection.

  [[nodiscard]] static Scenario draw(Rng& rng);
  [[nodiscard]] bool has(Source source) const;
};

struct Proxy {
  Source source = Source::kSidecar;
  std::size_t backend = 0;  // Where the task has two, each has a Proxy of its own.
  std::size_t host = 0;     // The first Proxy of the same HAProxy, which has what follows `version`.
  bool in_rotation = false;
  std::uint64_t version = 0;  // Of the last statement or key change that it has acted on.
  Instant frozen_until{};     // Its sidecar; HAProxy serves on.
  bool is_dead = false;       // The same.
  std::uint32_t sidecar_starts = 1;
  std::uint32_t process = 1;  // One more with each reload.
  bool check_fails = false;
};

struct Request {
  Instant began;
  Instant ends;
  bool pauses = false;  // The head of its answer comes at once, and then nothing until its end.
};

struct Connection {
  std::size_t proxy = 0;
  std::uint32_t process = 0;
  bool is_watched = true;  // A sidecar can ask its process.
  std::uint32_t generation = 0;
  std::vector<Request> requests;  // In the order of their begin.
  Instant closes;
  Instant seen_waiting = kNever;  // By the task.

  [[nodiscard]] Instant busy_until() const;
  /// As the kernel shows it.
  [[nodiscard]] task::Conversation conversation(Instant now) const;
};

struct Worker {
  std::uint32_t generation = 0;
  bool alive = true;
  bool accepts = false;  // It may before it is ready.
  bool ready = false;
  bool healthy = true;
  bool signalled = false;

  [[nodiscard]] bool in_service() const { return alive && !signalled; }
};

/// The task's key in etcd.
struct Key {
  static constexpr Duration kReadersAct = 1s;
  static constexpr Duration kRemovalTimeout = 5s;

  bool wanted = false;
  std::uint64_t version = 0;
  Instant removal_asked{};  // While it is not wanted.
  Instant removed{};        // When etcd confirmed that; kNever = it has not.

  /// From when on the task may assume that the key's readers send it nothing new, or has waited long enough.
  [[nodiscard]] Instant aside_at() const;
  [[nodiscard]] bool removal_timed_out(Instant now) const;
};

class World {
 public:
  World(const Scenario& scenario, Timeline& timeline, Rng rng);

  // What the task does.
  void send_query(std::size_t host, const announce::SendQuery& query, std::function<void(Bytes)> on_answer);
  void set_key(bool wanted);
  void gossip_leave();
  void set_blocked(bool is_blocked);
  void add_worker(std::uint32_t generation) { workers_.push_back({.generation = generation}); }
  void end_worker(std::uint32_t generation);

  // Faults.
  void freeze_sidecar(std::size_t host, Duration duration);
  void kill_sidecar(std::size_t host);
  void start_sidecar(std::size_t host);
  void reload(std::size_t host);
  void stall_etcd(Duration duration) { etcd_stalls_until_ = timeline_.now() + duration; }

  [[nodiscard]] const std::vector<Proxy>& proxies() const { return proxies_; }
  [[nodiscard]] const std::vector<Worker>& workers() const { return workers_; }
  [[nodiscard]] Worker& worker(std::uint32_t generation) { return workers_[generation - 1]; }
  /// The oldest one in service, or null.
  [[nodiscard]] const Worker* serving_worker() const;
  [[nodiscard]] const Key& key() const { return key_; }
  [[nodiscard]] const Proxy& host_of(const Proxy& proxy) const { return proxies_[proxy.host]; }
  [[nodiscard]] Endpoint endpoint_of(std::size_t host) const;
  /// The open ones.
  [[nodiscard]] std::vector<Connection>& connections();
  /// It may send a new request that reaches this generation.
  [[nodiscard]] bool can_send(std::size_t proxy, std::uint32_t generation);
  /// A sidecar has died at some time.
  [[nodiscard]] bool has_lost_sidecar() const { return has_lost_sidecar_; }
  /// When the last request so far ends or has ended.
  [[nodiscard]] Instant busy_until() const;
  [[nodiscard]] Instant connected_until() const { return busy_until() + scenario_.keep_alive; }
  /// Until when a lost query or a frozen sidecar may delay an answer.
  [[nodiscard]] Instant gossip_disturbed_until() const { return gossip_disturbed_until_; }

 private:
  using Payload = std::vector<std::uint8_t>;

  void next_request(std::size_t proxy);
  void send_request(std::size_t proxy, Duration longest);
  [[nodiscard]] Connection* connection_for(std::size_t proxy);
  [[nodiscard]] announce::ProcessWatch watch_of(std::size_t host);
  [[nodiscard]] std::size_t proxy_of(std::size_t host, bool further) const { return host + (further ? 1 : 0); }
  void transmit(std::size_t host, Duration retry_within, std::function<void()> arrive);
  void when_thawed(std::size_t host, const std::function<void()>& action);
  void set_rotation(std::size_t proxy, std::uint64_t version, bool in_rotation);
  [[nodiscard]] Payload answer(std::size_t host, const announce::Announcement& announcement);
  [[nodiscard]] Payload answer(std::size_t host, const announce::Departure& departure);

  const Scenario& scenario_;
  Timeline& timeline_;
  Rng rng_;
  std::vector<Proxy> proxies_;
  std::vector<Worker> workers_;
  std::vector<Connection> connections_;
  Instant closed_requests_ended_{};
  bool is_blocked_ = false;
  std::uint64_t blocks_ = 0;
  bool has_lost_sidecar_ = false;
  Key key_;
  Instant etcd_stalls_until_{};
  Instant gossip_disturbed_until_{};
};

}  // namespace shoal::test::drain
