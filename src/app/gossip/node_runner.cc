#include "app/gossip/node_runner.h"

#include "announce/messages.h"
#include "gossip/node_options.h"
#include "reactor/system.h"

namespace shoal::app {

NodeRunner::NodeRunner(reactor::Loop& loop, const config::Config& config, SourceFilter admits, EventSink on_events)
    : loop_(loop),
      settings_(config.gossip),
      admits_(std::move(admits)),
      on_events_(std::move(on_events)),
      outbox_(gossip::members_max(config.gossip)),
      streams_(loop, *this, config.role == config::Role::kSidecar),
      sockets_(loop, streams_.pool(), [this](const Endpoint& from, Bytes bytes) { on_packet(from, bytes); }),
      timer_(loop, [this] { on_deadline(); }) {}

Result<void> NodeRunner::bind() {
  const Result<Endpoint> address = sockets_.bind(settings_);
  if (!address.ok()) return address.error();
  bound_ = address.value();
  return {};
}

void NodeRunner::start(const serf::NodeOptions& options, Bytes meta) {
  node_.reset();  // The old node refers to `texts_`, so destroy the node first.
  texts_ = std::make_unique<TextStore>(swim::texts_max(options.swim.members_max), reactor::entropy_u64());
  node_ = std::make_unique<serf::Node>(options, *texts_, Rng(reactor::entropy_u64()), loop_.now());
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.start(now, meta, out); });
}

void NodeRunner::drain() {
  for (const swim::Packet& packet : outbox_.net.packets()) {
    if (sockets_.try_send(packet.to, outbox_.net.view(packet))) udp_out_ += packet.size;
  }
  streams_.carry_out(outbox_);
  on_events_(outbox_);
  outbox_.clear();
  // With gossip off there are no peers to contact, so the node needs the timer only to finish leaving the cluster.
  timer_.at(settings_.enabled || node_->leaving() ? node_->next_deadline() : kNever);
}

void NodeRunner::open_lifeline(std::uint64_t number, const std::function<void()>& send) {
  streams_.outbound_lifelines().begin_opening(number);
  send();
  streams_.outbound_lifelines().end_opening();
}

void NodeRunner::on_packet(const Endpoint& from, Bytes bytes) {
  if (!started() || !admits_(from.addr)) return;
  udp_in_ += bytes.size();
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.on_packet(now, from, bytes, out); });
}

void NodeRunner::on_deadline() {
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.on_deadline(now, out); });
}

void NodeRunner::on_stream_accepted(reactor::TcpStream& stream) {
  if (!started() || !admits_(stream.peer().addr)) return stream.close();
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
    swim::StreamId id = 0;
    if (core.on_stream_accepted(now, stream.peer(), id, out)) {
      streams_.adopt(stream, id);
    } else {
      stream.close();
    }
  });
}

void NodeRunner::on_stream_connected(swim::StreamId id) {
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.on_stream_connected(now, id, out); });
}

void NodeRunner::on_stream_bytes(swim::StreamId id, Bytes bytes) {
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.on_stream_bytes(now, id, bytes, out); });
}

void NodeRunner::on_stream_closed(swim::StreamId id, std::string_view why, bool refused) {
  drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.on_stream_closed(now, id, out, why, refused); });
}

}  // namespace shoal::app
