// Announcements runs in `shoal task`, and reports the ports and readiness of the task's services to the sidecar beside
// each HAProxy. It runs announce::AnnouncerSet on the event loop, sends the set's queries by gossip, and logs the set's
// events.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "announce/announcer_set.h"
#include "app/gossip/gossip_driver.h"
#include "app/task/held_lifelines.h"
#include "base/log.h"
#include "config/task_backends.h"
#include "reactor/loop.h"
#include "share/rule_book.h"

namespace shoal::app {

class Announcements {
 public:
  using Announcer = announce::Announcer;

  /// `gossip` does not have to be started yet.
  Announcements(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, Rng rng);

  void on_sidecar(std::string_view name, const Endpoint& where, MemberStatus status, bool is_shoal);
  /// Makes each later announcement include its backend's traffic-splitting rule. `rules` must stay valid while this
  /// object is in use.
  void carry(const share::RuleBook& rules) { rules_ = &rules; }
  void describe_task(std::uint16_t port, announce::WorkerKind worker) { set_.describe_task(port, worker); }
  void on_solicit(std::uint64_t ref, std::string_view from, Bytes payload) {
    apply(set_.on_solicit(loop_.now(), ref, from, payload));
  }
  void on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    apply(set_.on_response(loop_.now(), token, from, payload));
  }
  void on_ask_failed(std::uint64_t token) { apply(set_.on_send_failed(loop_.now(), token)); }
  void repeat() { apply(set_.repeat(loop_.now())); }
  /// Announces the routes that a reload has given the backend, which is an index into config::backends_of().
  void set_routes(std::size_t backend, const route::Declaration& routes, bool is_on_trial);
  /// `service` is an index into config::Task::services. If `port` has changed, the sidecars start to move the service's
  /// traffic to the new port.
  void set_ready(std::size_t service, std::uint16_t port, std::uint16_t weight, WarmUp warm_up) {
    apply(set_.set_ready(loop_.now(), service, port, weight, warm_up));
  }
  void set_unready(std::optional<std::size_t> service = {}) { apply(set_.set_unready(loop_.now(), service)); }
  void depart(Duration timeout, bool returns) { apply(set_.depart(loop_.now(), timeout, returns)); }
  void hold_requests(bool holds) { apply(set_.hold_requests(loop_.now(), holds)); }
  void confirm(Instant since) { apply(set_.confirm(loop_.now(), since)); }

  [[nodiscard]] bool can_move() const { return set_.can_move(); }
  [[nodiscard]] announce::MoveProgress move_progress() const { return set_.move_progress(); }
  [[nodiscard]] announce::Others others() const { return set_.others(); }
  [[nodiscard]] bool holds_requests() const { return set_.holds_requests(); }
  [[nodiscard]] bool is_aside() const { return set_.is_accepted_everywhere(); }
  [[nodiscard]] std::optional<bool> take_drained() { return set_.take_drained(); }
  [[nodiscard]] Announcer::InFlight in_flight() const { return set_.in_flight(); }
  [[nodiscard]] Announcer::Drain drain() const { return set_.drain(); }
  [[nodiscard]] std::size_t sidecars_here() const { return set_.sidecars_here(); }
  [[nodiscard]] Endpoint own_address() const { return gossip_.advertise(); }
  [[nodiscard]] bool is_confirmed(Instant since) const { return set_.is_confirmed(since); }
  [[nodiscard]] const announce::SidecarHistory& history() const { return set_.history(); }
  [[nodiscard]] const announce::AnnouncerSet& announcers() const { return set_; }

 private:
  void apply(announce::AnnouncerSet::Effects effects);
  /// Returns `announcement` with the routes and the traffic-splitting rule of `backend` added.
  [[nodiscard]] Bytes completed(Bytes announcement, std::string_view backend, MutableBytes memory) const;
  void log_event(std::string_view pool, const announce::AnnouncerEffect& effect);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipDriver& gossip_;
  std::vector<config::TaskBackend> declared_;
  std::bitset<announce::AnnouncerSet::kBackendsMax> on_trial_;  // A bit is set while a backend's routes are on trial.
  announce::AnnouncerSet set_;
  const share::RuleBook* rules_ = nullptr;
  HeldLifelines lifelines_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
