#include "app/sidecar/hang_probes.h"

namespace shoal::app {
namespace {

// Each look visits all servers.
constexpr Duration kHangLookPause = 2s;

}  // namespace

void HangProbes::poll() {
  if (loop_.now() >= look_at_) look();
}

void HangProbes::look() {
  const Instant now = loop_.now();
  look_at_ = now + kHangLookPause;
  servers_.observe(now, core_);
  if (!streams_ && !servers_.has_suspects()) return;
  if (!streams_) streams_.emplace(loop_, static_cast<reactor::StreamHandler&>(*this), kProbesMax);
  for (std::uint32_t i = 0; i < kProbesMax; ++i) {
    reactor::TcpStream& stream = streams_->at(i);
    if (stream.is_free() || now < deadlines_.at(i)) continue;
    finish(stream, stream.is_open() ? Outcome::kIgnored : Outcome::kNotConnected);
  }
  while (streams_->in_use() < kProbesMax) {
    const std::optional<Endpoint> place = servers_.take_probe(now);
    if (!place) break;
    deadlines_.at(streams_->connect(*place)->index()) = now + status::HungServers::kProbeTimeout;
  }
  if (servers_.has_suspects() || streams_->in_use() > 0) timer_.at(look_at_);
}

void HangProbes::on_connected(reactor::TcpStream& stream) {
  deadlines_.at(stream.index()) = loop_.now() + status::HungServers::kProbeTimeout;
  stream.write(as_bytes(status::HungServers::kProbeRequest));
}

void HangProbes::on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) {
  finish(stream, why == reactor::StreamEnd::kRefused ? Outcome::kReacted : Outcome::kNotConnected);
}

void HangProbes::finish(reactor::TcpStream& stream, Outcome outcome) {
  servers_.on_probed(loop_.now(), stream.peer(), outcome);
  stream.close();
}

}  // namespace shoal::app
