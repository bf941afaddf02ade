// What this task says to the sidecars: an announcer (announce/announcer.h) for each of its backends, their words sent
// as gossip's queries and their news told to the log.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "announce/announcer.h"
#include "app/gossip/gossip_driver.h"
#include "app/task/held_lifelines.h"
#include "app/task/task_backends.h"
#include "base/log.h"
#include "reactor/loop.h"

namespace shoal::app {

class Announcements {
 public:
  using Announcer = announce::Announcer;

  /// `gossip` may not be started yet.
  Announcements(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, Rng rng);

  // Gossip's news. `version`: of the sidecar's query fields, its tag `shoal`; 0 = it is none.
  void on_sidecar(std::string_view name, const Endpoint& where, MemberStatus status, std::uint32_t version);
  void on_solicit(std::uint64_t ref, std::string_view from, Bytes payload);
  void on_response(std::uint64_t token, std::string_view from, Bytes payload);
  void on_ask_failed(std::uint64_t token);
  /// This node has got another name.
  void repeat();

  // What is so. `service`: its place in config::Task::services.
  void set_ready(std::size_t service, std::uint16_t port, std::uint16_t weight);
  void set_unready(std::size_t service);
  void set_unready();
  void depart(Duration timeout, bool returns);
  void confirm(Instant since);

  /// "unready" is in force with every sidecar that is here.
  [[nodiscard]] bool is_aside() const;
  /// Since the last depart no backend is left to wait for: once, with AllDrained's `confirmed` of all of them.
  [[nodiscard]] std::optional<bool> take_drained();
  [[nodiscard]] Announcer::InFlight in_flight() const;
  [[nodiscard]] Announcer::Drain drain() const;

  [[nodiscard]] std::size_t sidecars_here() const { return all_.front().announcer->sidecars_here(); }
  [[nodiscard]] bool is_confirmed(Instant since) const;
  /// HAProxy processes that have the task in rotation in each of its backends. See Announcer::proxies_in_rotation.
  [[nodiscard]] std::uint32_t proxies_in_rotation(Instant since = Instant{}) const;

  struct Backend {
    TaskBackend of;
    std::unique_ptr<Announcer> announcer;
    std::optional<bool> drained;  // AllDrained's `confirmed`, since the last depart.
  };
  /// In the order of backends_of.
  [[nodiscard]] const std::vector<Backend>& backends() const { return all_; }

 private:
  /// `f(announcer, now)`
  template <typename F>
  void drive(std::size_t backend, F&& f);
  template <typename F>
  void drive_all(F&& f);
  template <typename F>
  void drive_service(std::size_t service, F&& f);
  void carry_out(std::size_t backend, const announce::AnnouncerEffect& effect);
  void tell(std::string_view pool, const announce::AnnouncerEffect& effect);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipDriver& gossip_;
  std::vector<Backend> all_;
  announce::AnnouncerOutbox out_;
  HeldLifelines lifelines_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
