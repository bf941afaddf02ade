// World simulates the environment of a draining `shoal task` process: HAProxies and their requests, the sidecars and
// etcd that control them, and the task's child processes (workers). The checker compares the task's actions with this
// state.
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

/// A Source is the kind of program that puts the task into an HAProxy's rotation and takes it out.
enum class Source : std::uint8_t {
  kSidecar,
  // The sidecar of shoal's Go prototype accepts every announcement and ignores requests to drain. It removes a task
  // only when the task leaves the gossip cluster.
  kPrototype,
  kEtcd,  // A controller reads the task's key from etcd.
};

struct Scenario {
  std::vector<Source> proxies;
  bool has_etcd = false;
  task::Supervisor::Options supervisor;
  bool restarts_unhealthy = false;  // If true, an unhealthy worker is restarted (see `worker.health_action`).
  // True if the task is its backend's only server. Sidecars then keep it in rotation even when it is unready.
  bool is_alone_in_backend = false;
  std::uint32_t loss_ppm = 0;   // The network drops this many queries and responses per million.
  Duration request_gap{};       // Each HAProxy waits at most this long between two requests.
  Duration keep_alive{};        // HAProxy keeps an idle connection open for this long.
  bool is_multiplexed = false;  // True if one connection carries concurrent requests, as in HTTP/2.
  bool has_one_host = false;    // True if all HAProxies connect from the same address.
  bool can_block = true;        // True if the task can make its listener drop new connections.
  bool has_dead_sidecars = false;
  bool has_two_backends = false;
  // If true, some requests immediately follow a response. These are the hardest for the task to detect, because it
  // infers the requests in flight from TCP statistics.
  bool has_follow_ups = false;

  [[nodiscard]] static Scenario draw(Rng& rng);
  [[nodiscard]] bool has(Source source) const;
};

struct Proxy {
  Source source = Source::kSidecar;
  // This is the backend's index, 0 or 1. An HAProxy has one Proxy for each backend in which it lists the task.
  std::size_t backend = 0;
  // This is the index in World::proxies() of the first Proxy that belongs to the same HAProxy. The fields from
  // `frozen_until` onwards apply to the whole HAProxy, and are valid only in that first Proxy.
  std::size_t host = 0;
  bool in_rotation = false;
  std::uint64_t version = 0;  // This is the sequence number of the last announcement or etcd change that was applied.
  Instant frozen_until{};     // The sidecar is frozen until this time, while HAProxy keeps serving.
  bool is_dead = false;       // True if the sidecar is dead. HAProxy keeps serving.
  std::uint32_t sidecar_starts = 1;
  std::uint32_t process = 1;  // Numbers the current HAProxy process. Each reload increments it.
  bool check_fails = false;
};

struct Request {
  Instant began;
  Instant ends;
  bool pauses = false;  // If true, the response headers are sent immediately, and then nothing until `ends`.
};

struct Connection {
  std::size_t proxy = 0;
  std::uint32_t process = 0;
  bool is_watched = true;  // True if a sidecar can query the HAProxy process that owns this connection.
  std::uint32_t generation = 0;
  std::vector<Request> requests;  // The requests are sorted by start time.
  Instant closes;
  Instant seen_waiting = kNever;  // At this time the task last saw the connection waiting for a response.

  [[nodiscard]] Instant busy_until() const;
  /// Returns the TCP statistics that the kernel would report for this connection.
  [[nodiscard]] task::Conversation conversation(Instant now) const;
};

struct Worker {
  std::uint32_t generation = 0;
  bool alive = true;
  bool accepts = false;  // True if the worker accepts connections, which it may do before it is ready.
  bool ready = false;
  bool healthy = true;
  bool signalled = false;

  [[nodiscard]] bool in_service() const { return alive && !signalled; }
};

/// Key models the task's key in etcd.
struct Key {
  static constexpr Duration kReadersAct = 1s;
  static constexpr Duration kRemovalTimeout = 5s;

  bool wanted = false;
  std::uint64_t version = 0;
  Instant removal_asked{};  // The task requested the deletion at this time. Valid only if `wanted` is false.
  Instant removed{};        // etcd confirmed the deletion at this time. kNever means that it has not yet.

  /// Returns the time when the task may assume that etcd's readers have taken it out of rotation. If etcd has not
  /// confirmed the key's deletion, returns the time when the task stops waiting.
  [[nodiscard]] Instant aside_at() const;
  [[nodiscard]] bool removal_timed_out(Instant now) const;
};

class World {
 public:
  World(const Scenario& scenario, Timeline& timeline, Rng rng);

  // These methods carry out the task's actions.
  void send_query(std::size_t host, const announce::SendQuery& query, std::function<void(Bytes)> on_answer);
  void set_key(bool wanted);
  void gossip_leave();
  void set_blocked(bool is_blocked);
  void add_worker(std::uint32_t generation) { workers_.push_back({.generation = generation}); }
  void end_worker(std::uint32_t generation);

  // These methods inject faults.
  void freeze_sidecar(std::size_t host, Duration duration);
  void kill_sidecar(std::size_t host);
  void start_sidecar(std::size_t host);
  void reload(std::size_t host);
  void stall_etcd(Duration duration) { etcd_stalls_until_ = timeline_.now() + duration; }

  [[nodiscard]] const std::vector<Proxy>& proxies() const { return proxies_; }
  [[nodiscard]] const std::vector<Worker>& workers() const { return workers_; }
  [[nodiscard]] Worker& worker(std::uint32_t generation) { return workers_[generation - 1]; }
  /// Returns the oldest worker that is in service, or null if there is none.
  [[nodiscard]] const Worker* serving_worker() const;
  [[nodiscard]] const Key& key() const { return key_; }
  [[nodiscard]] const Proxy& host_of(const Proxy& proxy) const { return proxies_[proxy.host]; }
  [[nodiscard]] Endpoint endpoint_of(std::size_t host) const;
  /// Returns the open connections.
  [[nodiscard]] std::vector<Connection>& connections();
  /// Returns true if `proxy` can send a new request to the worker with this generation number.
  [[nodiscard]] bool can_send(std::size_t proxy, std::uint32_t generation);
  /// Returns true if any sidecar has died during this run.
  [[nodiscard]] bool has_lost_sidecar() const { return has_lost_sidecar_; }
  /// Returns the latest end time of all requests sent so far. The time may be in the future.
  [[nodiscard]] Instant busy_until() const;
  [[nodiscard]] Instant connected_until() const { return busy_until() + scenario_.keep_alive; }
  /// Returns the time until which a lost query or a frozen sidecar may delay a response to the task.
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
