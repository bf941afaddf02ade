#include "app/worker/port_gate.h"

#include <algorithm>
#include <utility>

namespace shoal::app {
namespace {

constexpr Duration kGatePoll = 50ms;
// Within the 4 s for which `shoal proxy` tries to connect, Linux repeats a SYN at intervals of at most 2 s.
constexpr Duration kSynRepeatedWithin = 2200ms;
// A connect times out after at most 4 s, and the sidecar removes the server 1 s later. The connects that have begun by
// then take another 4 s. Whoever still tries after that is no HAProxy that a sidecar will stop.
constexpr Duration kStaleServerGoneWithin = 10s;

}  // namespace

PortGate::PortGate(reactor::Loop& loop, const config::Config& config, Log& log, std::function<void()> on_change)
    : loop_(loop),
      config_(config),
      log_(log),
      on_change_(std::move(on_change)),
      marker_(loop, {}, [this](WorkerProbe::Result, int) { marker_.end(); }),
      timer_(loop, [this] { poll(); }) {
  marker_.sign_while([this] { return is_shut(); });
}

void PortGate::watch(const ServiceSocket& socket, Checks checks) {
  stop();
  if (!socket.is_gated()) return;
  socket_ = socket;
  Duration longest = checks.has_unsigned_checks ? Duration{} : kStaleServerGoneWithin;
  if (config_.worker.ready_timeout > Duration{}) longest = std::min(longest, config_.worker.ready_timeout / 2);
  opens_from_ = loop_.now() + longest;
  timer_.at(loop_.now() + kGatePoll);
  if (checks.is_probed_at_once) return;
  marker_.aim(socket.bound());
  marker_.connect();
}

void PortGate::stop() {
  timer_.stop();
  marker_.end();
  socket_.reset();
}

bool PortGate::delays_readiness() {
  if (!socket_ || !socket_->is_gated()) return false;
  count_drops();
  if (loop_.now() >= std::min(quiet_at_, opens_from_)) return false;
  if (!std::exchange(has_logged_, true)) {
    log_.info("the announcement waits, because clients already try the port",
              {{"port", socket_->bound().port}, {"reason", "their requests may be meant for the port's former owner"}});
  }
  return true;
}

void PortGate::poll() {
  if (socket_ && socket_->is_gated()) {
    count_drops();
    if (loop_.now() >= opens_from_ && !reactor::has_waiting_connection(socket_->listener())) socket_->open_gate();
  }
  is_shut() ? timer_.at(loop_.now() + kGatePoll) : stop();
  on_change_();
}

void PortGate::count_drops() {
  const std::uint32_t drops = socket_ ? reactor::dropped_packets(socket_->listener()) : drops_;
  if (std::exchange(drops_, drops) < drops) quiet_at_ = loop_.now() + kSynRepeatedWithin;
}

}  // namespace shoal::app
