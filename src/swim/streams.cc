// Exchanges over TCP: push/pull both ways, the ping of last resort, user messages (gossip-protocol facts 1.1, 2.5).
// A stream carries one message each way. The acceptor of a push/pull sends its own state before it merges, so a joiner
// is not in the answer.
#include <algorithm>

#include "swim/core.h"

namespace shoal::swim {
namespace {

constexpr std::string_view kNoStreamText = "too many state syncs at once; retrying later";

}  // namespace

Core::Session* Core::free_session(bool inbound, bool is_push_pull) {
  // Both kinds have their own share, so that a storm of incoming streams cannot stop our own.
  std::size_t used = 0;
  Session* found = nullptr;
  for (Session& s : sessions_) {
    if (s.kind == Session::Kind::kFree) {
      found = &s;
    } else if ((s.kind == Session::Kind::kInbound) == inbound) {
      ++used;
    }
  }
  const std::size_t share =
      inbound ? options_.inbound_streams_max : options_.outbound_streams_max - (is_push_pull ? kStreamsKept : 0);
  return used < share ? found : nullptr;
}

Core::Session* Core::session(StreamId id) {
  for (Session& s : sessions_) {
    if (s.kind != Session::Kind::kFree && s.id == id) return &s;
  }
  return nullptr;
}

void Core::free_up(Session& s) {
  s.kind = Session::Kind::kFree;
  s.deadline = kNever;
  s.in.give_back(std::exchange(s.in_size, 0));
  s.out.give_back(std::exchange(s.out_size, 0));
  s.finishing = false;
}

void Core::close(Session& s) {
  out_->stream({StreamEffect::Kind::kClose, s.id, {}, {}});
  free_up(s);
}

void Core::finish(Session& s) {
  s.finishing = true;
  out_->stream({StreamEffect::Kind::kFinish, s.id, {}, {}});
}

void Core::fail(Session& s, std::string_view why) {
  const JoinResult result{s.peer, false, why, true, s.is_rejoin};
  const bool asked = s.kind == Session::Kind::kPushPull || s.kind == Session::Kind::kRejoinPing;
  close(s);
  if (asked) upper_.on_join_result(result);
}

Core::Session* Core::connect(const Destination& to, Session::Kind kind, Instant deadline) {
  Session* s = free_session(false, kind == Session::Kind::kPushPull || kind == Session::Kind::kRejoinPing);
  if (s == nullptr) {
    refuse(Refusal::kTooManyStreams);
    return nullptr;
  }
  s->kind = kind;
  s->id = ++last_stream_;
  s->peer = to.address;
  s->peer_id = to.id;
  s->deadline = deadline;
  s->join = s->is_rejoin = false;
  s->reader = wire::StreamReader(inflate_.bytes(), security_, wire::StreamSide::kAcceptor, s->in.size());
  out_->stream({StreamEffect::Kind::kConnect, s->id, to.address, {}});
  return s;
}

void Core::push_pull(Instant now, const Destination& to, bool join, Outbox& out) {
  begin(now);
  out_ = &out;
  start_push_pull(to, join, false);
  out_ = nullptr;
}

void Core::start_push_pull(const Destination& to, bool join, bool is_rejoin) {
  Session* s = connect(to, Session::Kind::kPushPull, now_ + options_.timing.tcp_timeout);
  if (s == nullptr) return upper_.on_join_result({to.address, false, kNoStreamText, false, is_rejoin});
  s->join = join;
  s->is_rejoin = is_rejoin;
}

void Core::rejoin(Instant now, std::string_view name, const Destination& to, bool join, Outbox& out) {
  begin(now);
  out_ = &out;
  if (Session* s = connect(to, Session::Kind::kRejoinPing, now + options_.timing.tcp_timeout)) {
    s->join = join;
    s->is_rejoin = true;
    seal_ping(*s, ++seq_no_, name);
  } else {
    upper_.on_join_result({to.address, false, kNoStreamText, false, true});
  }
  out_ = nullptr;
}

bool Core::send_user_by_stream(Instant now, const Destination& to, Bytes payload, Outbox& out) {
  begin(now);
  Outbox* const outer = std::exchange(out_, &out);
  Session* s = connect(to, Session::Kind::kUser, now_ + options_.timing.tcp_timeout);
  out_ = outer;
  if (s == nullptr) return false;
  ByteWriter writer(plain_.bytes());
  wire::encode(writer, wire::UserHeader{static_cast<std::uint32_t>(payload.size()), to.id});
  writer.put(payload);
  SHOAL_ASSERT(writer.ok());
  s->out_size = wire::seal_stream(writer.written(), options_.compress, s->out.bytes(), security_);
  return true;
}

void Core::start_tcp_ping(const Destination& to, std::string_view node) {
  if (Session* s = connect(to, Session::Kind::kPing, probe_.end)) seal_ping(*s, probe_.seq_no, node);
}

void Core::seal_ping(Session& s, std::uint32_t seq_no, std::string_view node) {
  s.seq_no = seq_no;
  ByteWriter writer(plain_.bytes());
  wire::encode(writer, wire::Ping{seq_no, node, options_.advertise.addr.raw(), options_.advertise.port,
                                  options_.name.view(), s.peer_id});
  s.out_size = wire::seal_stream(writer.written(), options_.compress, s.out.bytes(), security_);
}

// Room for one more, if somebody holds a place and has not said all that it came for: who has is being answered.
void Core::close_silent() {
  Session* silent = nullptr;
  for (Session& s : sessions_) {
    if (s.kind != Session::Kind::kInbound || s.finishing || now_ - s.heard < kSilenceMax) continue;
    if (silent == nullptr || s.heard < silent->heard) silent = &s;
  }
  if (silent == nullptr) return;
  refuse(Refusal::kStreamTimeout);
  close(*silent);
}

bool Core::on_stream_accepted(Instant now, const Endpoint& from, StreamId& stream, Outbox& out) {
  begin(now);
  Session* s = free_session(true, false);
  if (s == nullptr) {
    out_ = &out;
    close_silent();
    out_ = nullptr;
    s = free_session(true, false);
  }
  if (s == nullptr || self_ == kNoSlot || options_.is_observer) {
    refuse(Refusal::kTooManyStreams);
    return false;
  }
  s->kind = Session::Kind::kInbound;
  s->id = stream = ++last_stream_;
  s->peer = from;
  s->peer_id = kNoId;
  s->deadline = now + options_.timing.tcp_timeout;
  s->heard = now;
  s->reader = wire::StreamReader(inflate_.bytes(), security_, wire::StreamSide::kInitiator, s->in.size());
  return true;
}

void Core::on_stream_connected(Instant now, StreamId stream, Outbox& out) {
  begin(now);
  Session* s = session(stream);
  if (s == nullptr) return;
  out_ = &out;
  switch (s->kind) {
    case Session::Kind::kPushPull:
      ++counters_.push_pulls_out;
      write_push_pull(*s, s->join);
      break;
    case Session::Kind::kPing:
    case Session::Kind::kRejoinPing:
      out.stream({StreamEffect::Kind::kWrite, s->id, {}, s->out.bytes().first(s->out_size)});
      break;
    case Session::Kind::kUser:
      out.stream({StreamEffect::Kind::kWrite, s->id, {}, s->out.bytes().first(s->out_size)});
      finish(*s);
      break;
    case Session::Kind::kInbound:
    case Session::Kind::kFree: SHOAL_UNREACHABLE();
  }
  out_ = nullptr;
}

void Core::write_sealed(Session& s, Bytes plain) {
  const bool inbound = s.kind == Session::Kind::kInbound;
  s.out_size = wire::seal_stream(plain, options_.compress, s.out.bytes(), security_,
                                 inbound ? wire::StreamSide::kAcceptor : wire::StreamSide::kInitiator);
  if (s.out_size == 0) return fail(s, "the state is too large to send");
  out_->stream({StreamEffect::Kind::kWrite, s.id, {}, s.out.bytes().first(s.out_size)});
}

void Core::write_push_pull(Session& s, bool join) {
  if (options_.is_observer) {
    ByteWriter empty(plain_.bytes());
    wire::encode(empty, wire::PushPullHeader{false, 0, 0, s.peer_id});
    return write_sealed(s, empty.written());
  }
  // The user state is made first, because its length stands in the header; `out` is free until the sealed form.
  ByteWriter state(s.out.bytes());
  upper_.write_state(state);
  if (!state.ok()) return fail(s, "the state is too large to send");
  ByteWriter nodes(plain_.bytes());
  wire::encode(nodes, wire::PushPullHeader{join, static_cast<std::uint32_t>(members_.size()),
                                           static_cast<std::uint32_t>(state.size()), s.peer_id});
  for (const Slot slot : members_.slots()) {
    const Record& r = members_[slot];
    const Versions versions = r.versions();
    wire::encode(nodes, wire::NodeState{r.name.view(), r.profile.address(), r.profile.port(), r.meta(), r.incarnation,
                                        static_cast<std::uint8_t>(r.state), versions});
  }
  nodes.put(state.written());
  if (!nodes.ok()) return fail(s, "the state is too large to send");
  write_sealed(s, nodes.written());
  plain_.give_back(nodes.size());
}

void Core::on_stream_bytes(Instant now, StreamId stream, Bytes bytes, Outbox& out) {
  begin(now);
  Session* s = session(stream);
  if (s == nullptr || s->finishing) return;
  out_ = &out;
  s->heard = now;
  if (bytes.size() > s->in.size() - s->in_size) {
    refuse(Refusal::kBadStream);
    fail(*s, "the peer's state is larger than gossip.members_max allows");
  } else {
    std::copy(bytes.begin(), bytes.end(), s->in.bytes().begin() + static_cast<std::ptrdiff_t>(s->in_size));
    s->in_size += bytes.size();
    switch (const auto status = s->reader.advance_in_place(s->in.bytes().first(s->in_size))) {
      case wire::StreamStatus::kIncomplete: break;
      case wire::StreamStatus::kComplete: {
        const std::size_t unpacked = s->reader.unpacked();
        on_stream_message(*s);
        inflate_.give_back(unpacked);
        break;
      }
      case wire::StreamStatus::kMalformed:
      case wire::StreamStatus::kTooLarge:
      case wire::StreamStatus::kBadLabel:
      case wire::StreamStatus::kEncrypted:
      case wire::StreamStatus::kNotEncrypted:
      case wire::StreamStatus::kBadKey:
      case wire::StreamStatus::kBadCompress: on_bad_stream(*s, status); break;
    }
  }
  out_ = nullptr;
}

void Core::on_bad_stream(Session& s, wire::StreamStatus status) {
  const Endpoint peer = s.peer;
  Refusal why = Refusal::kBadStream;
  std::string_view text = "malformed response";
  switch (status) {
    case wire::StreamStatus::kIncomplete:
    case wire::StreamStatus::kComplete: SHOAL_UNREACHABLE();
    case wire::StreamStatus::kMalformed:
    case wire::StreamStatus::kBadCompress: break;
    case wire::StreamStatus::kTooLarge: text = "the peer's state is larger than gossip.members_max allows"; break;
    case wire::StreamStatus::kBadLabel:
      why = Refusal::kBadLabel;
      text = "the peer has a different gossip label";
      break;
    case wire::StreamStatus::kEncrypted:
      why = Refusal::kEncrypted;
      text = "the peer encrypts its gossip; this node has no key";
      break;
    case wire::StreamStatus::kNotEncrypted:
      why = Refusal::kNotEncrypted;
      text = "the peer does not encrypt its gossip; this node does";
      break;
    case wire::StreamStatus::kBadKey:
      why = Refusal::kBadKey;
      text = "no installed gossip key decrypts the peer's messages";
      break;
  }
  if (s.kind == Session::Kind::kInbound && wire::owes_err(status)) {
    answer_error(s, to_text(status));
  } else {
    fail(s, text);
  }
  refuse(why);
  if (is_foreign(why)) upper_.on_foreign(peer, why);
}

void Core::answer_error(Session& s, std::string_view text) {
  std::array<std::uint8_t, 256> memory;
  ByteWriter writer(memory);
  wire::encode(writer, wire::Err{text});
  const StreamId id = s.id;
  write_sealed(s, writer.written());
  Session* still = session(id);
  if (still == nullptr) return;
  finish(*still);
  // It is short, and whoever needs no key to be told so must not hold a place for it.
  still->deadline = earlier(still->deadline, now_ + kSilenceMax);
}

void Core::on_stream_message(Session& s) {
  const wire::StreamReader& reader = s.reader;
  const bool inbound = s.kind == Session::Kind::kInbound;
  const bool is_ping = s.kind == Session::Kind::kPing || s.kind == Session::Kind::kRejoinPing;
  if (inbound && reader.type() == wire::MessageType::kPushPull) {
    if (is_for_another(reader.header().to)) {
      refuse(Refusal::kWrongNode);
      return close(s);
    }
    ++counters_.push_pulls_in;
    s.deadline = now_ + options_.timing.tcp_timeout;
    const StreamId id = s.id;
    // Our state goes out as it is before the merge. The reader's views stay whole: sealing uses other memory.
    write_push_pull(s, false);
    merge(reader, false);
    if (Session* still = session(id)) finish(*still);
  } else if (inbound && reader.type() == wire::MessageType::kPing) {
    on_stream_ping(s);
  } else if (inbound && reader.type() == wire::MessageType::kUser) {
    const UserSource source{.via_stream = true, .is_for_another = is_for_another(reader.user_header().to)};
    if (source.is_for_another) refuse(Refusal::kWrongNode);
    upper_.on_user_message(reader.body(), source);
    close(s);
  } else if (s.kind == Session::Kind::kPushPull && reader.type() == wire::MessageType::kPushPull) {
    const JoinResult result{s.peer, true, {}, true, s.is_rejoin};
    merge(reader, s.join);
    close(s);
    upper_.on_join_result(result);
  } else if (!inbound && s.kind != Session::Kind::kPing && reader.type() == wire::MessageType::kErr) {
    wire::Err err;
    const bool ok = wire::decode(reader.body(), err);
    fail(s, ok ? err.error : "malformed response");
  } else if (is_ping && (reader.type() == wire::MessageType::kAck || reader.type() == wire::MessageType::kNack)) {
    on_ping_answer(s);
  } else {
    refuse(Refusal::kBadStream);
    fail(s, "unexpected response type");
  }
}

void Core::on_stream_ping(Session& s) {
  wire::Ping ping;
  if (!wire::decode(s.reader.body(), ping)) {
    refuse(Refusal::kBadStream);
    return close(s);
  }
  const bool is_wrong = is_for_another(ping.to) || (!ping.node.empty() && ping.node != options_.name.view());
  if (is_wrong) refuse(Refusal::kWrongNode);
  if (is_wrong && ping.to == kNoId) return close(s);
  std::array<std::uint8_t, 64> memory;
  ByteWriter writer(memory);
  is_wrong ? wire::encode(writer, wire::Nack{ping.seq_no}) : wire::encode(writer, wire::Ack{ping.seq_no, {}});
  write_sealed(s, writer.written());
  finish(s);
}

void Core::on_ping_answer(Session& s) {
  wire::Ack ack;
  const bool is_nack = s.reader.type() == wire::MessageType::kNack;
  const bool is_acked = !is_nack && wire::decode(s.reader.body(), ack) && ack.seq_no == s.seq_no;
  if (s.kind == Session::Kind::kRejoinPing) {
    if (!is_acked) return fail(s, "another node has this address now");
    const Destination to{s.peer, s.peer_id};
    const bool join = s.join;
    close(s);
    return start_push_pull(to, join, true);
  }
  const bool is_of_probe = probe_.phase != Probe::Phase::kIdle && probe_.seq_no == s.seq_no;
  close(s);
  if (is_of_probe && is_acked) probe_.tcp_acked = true;
  if (is_of_probe && is_nack) on_probed_replaced();
}

void Core::merge(const wire::StreamReader& reader, bool joining) {
  in_join_answer_ = joining;
  reader.for_each_node([this](const wire::NodeState& node) { merge_node(node); });
  in_join_answer_ = false;
  if (options_.is_observer) forget_unmentioned();
  if (!reader.user_state().empty()) upper_.merge_state(reader.user_state(), joining);
}

void Core::merge_node(const wire::NodeState& node) {
  // memberlist refuses a whole merge for one entry with bad versions; we skip the entry: one poisoned record must not
  // keep two clusters apart.
  Versions versions{};
  if (node.vsn.size() < versions.size()) return refuse(Refusal::kBadVersions);
  std::copy_n(node.vsn.begin(), versions.size(), versions.begin());
  if (!compatible(versions)) return refuse(Refusal::kBadVersions);
  if (options_.is_observer) return observe_node(node);
  note_if_predecessor(node.addr, node.port, node.meta);
  switch (node.state) {
    case static_cast<std::uint8_t>(State::kAlive):
      return apply_alive(AliveNews{.message = {node.incarnation, node.name, node.addr, node.port, node.meta, node.vsn},
                                   .from_datagram = false,
                                   .local = false});
    case static_cast<std::uint8_t>(State::kLeft):
      if (is_about_another_address(node)) return;
      return apply_dead(wire::Dead{node.incarnation, node.name, node.name});
    case static_cast<std::uint8_t>(State::kDead):  // Hearsay: it gets the chance to refute.
    case static_cast<std::uint8_t>(State::kSuspect):
      if (is_about_another_address(node)) return;
      return apply_suspect(wire::Suspect{node.incarnation, node.name, options_.name.view()});
    default: return refuse(Refusal::kMalformed);
  }
}

// A member that restarts elsewhere counts its incarnations from 1 again, so the end of its earlier run would outrank
// it. Not for our own name: we refute that, because memberlist does not compare addresses.
bool Core::is_about_another_address(const wire::NodeState& node) const {
  const Slot slot = members_.find(node.name);
  const auto addr = IpAddress::from_raw(node.addr);
  if (slot == kNoSlot || slot == self_ || !addr) return false;
  return !same_place(members_[slot].endpoint(), {*addr, node.port != 0 ? node.port : options_.advertise.port});
}

bool Core::is_exchanging_with(const Endpoint& place) const {
  return std::any_of(sessions_.begin(), sessions_.end(),
                     [&](const Session& s) { return s.kind == Session::Kind::kPushPull && same_place(s.peer, place); });
}

std::size_t Core::exchanges_under_way() const {
  return static_cast<std::size_t>(std::count_if(sessions_.begin(), sessions_.end(),
                                                [](const Session& s) { return s.kind == Session::Kind::kPushPull; }));
}

bool Core::is_sending() const {
  return std::any_of(sessions_.begin(), sessions_.end(),
                     [](const Session& s) { return s.kind == Session::Kind::kUser; });
}

bool Core::is_known_to_others() const {
  return others_alive() > 0 || std::any_of(sessions_.begin(), sessions_.end(), [](const Session& s) {
           return s.kind == Session::Kind::kPushPull && s.out_size > 0;
         });
}

void Core::on_stream_closed(Instant now, StreamId stream, Outbox& out, std::string_view why, bool refused) {
  begin(now);
  Session* s = session(stream);
  if (s == nullptr) return;
  out_ = &out;
  if (s->kind == Session::Kind::kPing && s->seq_no == probe_.seq_no) on_ping_unanswered(refused);
  const bool asked = s->kind == Session::Kind::kPushPull || s->kind == Session::Kind::kRejoinPing;
  const bool answered_nothing = s->in_size == 0;
  if (why.empty()) why = "no answer: connection refused or closed";
  const JoinResult result{s->peer, false, answered_nothing ? why : "truncated response", true, s->is_rejoin};
  free_up(*s);
  if (asked) upper_.on_join_result(result);
  out_ = nullptr;
}

void Core::expire_streams() {
  for (Session& s : sessions_) {
    if (s.kind == Session::Kind::kFree || s.deadline > now_) continue;
    if (s.kind != Session::Kind::kPing) refuse(Refusal::kStreamTimeout);
    fail(s, "timed out");
  }
}

}  // namespace shoal::swim
