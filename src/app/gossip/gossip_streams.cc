#include "app/gossip/gossip_streams.h"

#include <utility>

#include "base/check.h"
#include "gossip/node_options.h"
#include "gossip/seed_hint.h"
#include "trust/key_fetch.h"

namespace shoal::app {
namespace {

/// The pool has one spare slot, which holds a new connection while the node decides whether to evict an older one.
constexpr std::size_t kStreamSlots = gossip::kInboundStreams + gossip::kOutboundStreams + 1;

std::string_view connect_failure_text(reactor::StreamEnd why) {
  switch (why) {
    case reactor::StreamEnd::kRefused: return gossip::seed_reason::kRefused;
    case reactor::StreamEnd::kTimedOut: return gossip::seed_reason::kTimedOut;
    case reactor::StreamEnd::kUnreachable: return gossip::seed_reason::kNoWay;
    case reactor::StreamEnd::kReset:
    case reactor::StreamEnd::kFailed: return gossip::seed_reason::kFailed;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace

GossipStreams::GossipStreams(reactor::Loop& loop, Handler& handler, bool accepts_lifelines)
    : loop_(loop),
      handler_(handler),
      pool_(loop, *this, kStreamSlots),
      slots_(kStreamSlots),
      outbound_lifelines_(kStreamSlots),
      inbound_lifelines_(gossip::kInboundStreams, accepts_lifelines) {}

void GossipStreams::carry_out(const serf::Outbox& outbox) {
  for (const swim::StreamEffect& effect : outbox.net.streams()) {
    switch (effect.kind) {
      case swim::StreamEffect::Kind::kConnect: connect(effect.stream, effect.to); break;
      case swim::StreamEffect::Kind::kWrite: write(effect.stream, effect.bytes); break;
      case swim::StreamEffect::Kind::kFinish: finish(effect.stream); break;
      case swim::StreamEffect::Kind::kClose: close(effect.stream, outbox); break;
    }
  }
}

void GossipStreams::connect(swim::StreamId id, const Endpoint& to) {
  const reactor::TcpStream* const stream = pool_.connect(to);
  if (stream == nullptr) {
    loop_.post([this, id] { handler_.on_stream_closed(id, gossip::seed_reason::kFailed, false); });
    return;
  }
  slots_[stream->index()].id = id;
  outbound_lifelines_.on_connecting(stream->index());
}

void GossipStreams::write(swim::StreamId id, Bytes bytes) {
  reactor::TcpStream* const stream = stream_of(id);
  if (stream == nullptr || !stream->is_open()) return;
  bytes_out_ += bytes.size();
  stream->write(bytes);
}

void GossipStreams::finish(swim::StreamId id) {
  reactor::TcpStream* const stream = stream_of(id);
  // Only half-close. The peer closes the connection once it has read everything, or else the node times the stream out.
  if (stream != nullptr && stream->is_open() && !outbound_lifelines_.uses(stream->index())) stream->shutdown_write();
}

void GossipStreams::close(swim::StreamId id, const serf::Outbox& outbox) {
  reactor::TcpStream* const stream = stream_of(id);
  if (stream == nullptr) return;
  slots_[stream->index()] = {};
  const bool has_brought_query = stream == reading_ && !outbox.queries.empty();
  if (has_brought_query && inbound_lifelines_.keep(outbox.queries.view().back(), *stream)) return;
  stream->close();
  outbound_lifelines_.on_closed(stream->index());
}

reactor::TcpStream* GossipStreams::stream_of(swim::StreamId id) {
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].id == id) return &pool_.at(i);
  }
  return nullptr;
}

void GossipStreams::on_accepted(reactor::TcpStream& stream) { handler_.on_stream_accepted(stream); }

void GossipStreams::on_connected(reactor::TcpStream& stream) {
  handler_.on_stream_connected(slots_[stream.index()].id);
}

void GossipStreams::on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) {
  report_closed(stream, connect_failure_text(why), why == reactor::StreamEnd::kRefused);
}

void GossipStreams::on_bytes(reactor::TcpStream& stream, Bytes bytes) {
  bytes_in_ += bytes.size();
  Slot& slot = slots_[stream.index()];
  const bool begins_key_request = std::exchange(slot.is_unread, false) && bytes[0] == trust::kKeyFetchByte;
  if (begins_key_request || !slot.key_request.empty()) return on_key_request_bytes(stream, bytes);
  reading_ = &stream;
  handler_.on_stream_bytes(slots_[stream.index()].id, bytes);
  reading_ = nullptr;
}

void GossipStreams::on_key_request_bytes(reactor::TcpStream& stream, Bytes bytes) {
  const std::optional<std::string_view> request =
      trust::message_in_frame(slots_[stream.index()].key_request.append(as_text(bytes)));
  if (!request) return;
  // The answer fits into the kernel's buffer of a new connection.
  const std::string answer =
      trust::key_fetch_frame(key_desk_ == nullptr ? "" : key_desk_(*request, stream.peer().addr));
  bytes_out_ += answer.size();
  stream.finish_now(as_bytes(answer));
  end_exchange(stream);
}

void GossipStreams::on_end(reactor::TcpStream& stream) {
  // The peer has sent EOF. Finish writing any response before closing.
  if (stream.is_writing()) {
    slots_[stream.index()].has_peer_ended = true;
  } else {
    end_exchange(stream);
  }
}

void GossipStreams::on_written(reactor::TcpStream& stream) {
  if (outbound_lifelines_.uses(stream.index())) return hand_over_lifeline(stream);
  if (slots_[stream.index()].has_peer_ended) end_exchange(stream);
}

void GossipStreams::on_closed(reactor::TcpStream& stream, reactor::StreamEnd) {
  report_closed(stream, gossip::seed_reason::kHungUp);
}

void GossipStreams::hand_over_lifeline(reactor::TcpStream& stream) {
  const std::uint64_t number = outbound_lifelines_.release(stream.index());
  reactor::OwnedFd connection = stream.release();
  report_closed(stream, {});
  outbound_lifelines_.hand_over(number, std::move(connection));
}

void GossipStreams::end_exchange(reactor::TcpStream& stream) {
  stream.close();
  report_closed(stream, gossip::seed_reason::kHungUp);
}

void GossipStreams::report_closed(const reactor::TcpStream& stream, std::string_view why, bool refused) {
  const swim::StreamId id = std::exchange(slots_[stream.index()], {}).id;
  if (id != 0) handler_.on_stream_closed(id, why, refused);
  outbound_lifelines_.on_closed(stream.index());
}

}  // namespace shoal::app
