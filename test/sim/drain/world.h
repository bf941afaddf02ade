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

  [[nodiscard]] static Scenario draw(Rng& rng);
  [[nodiscard]] bool has(Source source) const;
};

struct Proxy {
  Source source = Source::kSidecar;
  bool in_rotation = false;
  std::uint64_t version = 0;  // Of the last statement or key change that it has acted on.
  Instant frozen_until{};     // Its sidecar; HAProxy serves on.
};

struct Request {
  std::size_t proxy = 0;
  std::uint32_t generation = 0;
  Instant began;
  Instant ends;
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
  void send_query(std::size_t proxy, const announce::SendQuery& query, std::function<void(Bytes)> on_answer);
  void set_key(bool wanted);
  void gossip_leave();
  void add_worker(std::uint32_t generation) { workers_.push_back({.generation = generation}); }
  void end_worker(std::uint32_t generation);

  // Faults.
  void freeze_sidecar(std::size_t proxy, Duration duration);
  void stall_etcd(Duration duration) { etcd_stalls_until_ = timeline_.now() + duration; }

  [[nodiscard]] const std::vector<Proxy>& proxies() const { return proxies_; }
  [[nodiscard]] const std::vector<Worker>& workers() const { return workers_; }
  [[nodiscard]] Worker& worker(std::uint32_t generation) { return workers_[generation - 1]; }
  /// The oldest one in service, or null.
  [[nodiscard]] const Worker* serving_worker() const;
  [[nodiscard]] const Key& key() const { return key_; }
  /// Includes some that have ended.
  [[nodiscard]] const std::vector<Request>& requests() const { return requests_; }
  /// When the last request so far ends or has ended.
  [[nodiscard]] Instant busy_until() const;
  [[nodiscard]] Instant connected_until() const { return busy_until() + scenario_.keep_alive; }
  /// Until when a lost query or a frozen sidecar may delay an answer.
  [[nodiscard]] Instant gossip_disturbed_until() const { return gossip_disturbed_until_; }

 private:
  using Payload = std::vector<std::uint8_t>;

  void next_request(std::size_t proxy);
  void transmit(std::size_t proxy, std::function<void()> arrive);
  void when_thawed(std::size_t proxy, const std::function<void()>& action);
  void set_rotation(std::size_t proxy, std::uint64_t version, bool in_rotation);
  [[nodiscard]] Payload answer(std::size_t proxy, const announce::Announcement& announcement);
  [[nodiscard]] Payload answer(std::size_t proxy, const announce::Departure& departure);

  const Scenario& scenario_;
  Timeline& timeline_;
  Rng rng_;
  std::vector<Proxy> proxies_;
  std::vector<Worker> workers_;
  std::vector<Request> requests_;
  Instant forgotten_requests_ended_{};
  Key key_;
  Instant etcd_stalls_until_{};
  Instant gossip_disturbed_until_{};
};

}  // namespace shoal::test::drain
