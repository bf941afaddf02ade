#include "app/gossip/gossip_driver.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

#include "app/gossip/ecs_tags.h"
#include "app/gossip/gossip_keys.h"
#include "app/gossip/seed_hint.h"
#include "config/settings.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr std::size_t kInboundStreams = 16;
constexpr std::size_t kOutboundStreams = 8;
constexpr std::size_t kStreams = kInboundStreams + kOutboundStreams + 1;  // One that another may have to go for.
constexpr std::size_t kSeedJoinsInContact = 3;  // At once. Silent seeds must leave streams for the cluster's own syncs.
constexpr std::size_t kQuestionsMax = 512;
constexpr std::size_t kPendingAsksMax = 4;
constexpr std::size_t kRefsMax = 8192;  // More than a sidecar keeps waiting, and touched only as they come.
constexpr std::uint16_t kTaskPortFirst = 7947;
constexpr std::uint16_t kTaskPortLast = 7999;

swim::Timing timing_of(const config::Gossip& gossip) {
  swim::Timing t = gossip.profile == config::Profile::kLan   ? swim::lan_timing()
                   : gossip.profile == config::Profile::kWan ? swim::wan_timing()
                                                             : swim::local_timing();
  const config::Timing& own = gossip.timing;
  t.probe_interval = own.probe_interval.value_or(t.probe_interval);
  t.probe_timeout = own.probe_timeout.value_or(t.probe_timeout);
  t.gossip_interval = own.gossip_interval.value_or(t.gossip_interval);
  t.push_pull_interval = own.push_pull_interval.value_or(t.push_pull_interval);
  t.tcp_timeout = own.tcp_timeout.value_or(t.tcp_timeout);
  t.gossip_to_the_dead = own.dead_gossip_time.value_or(t.gossip_to_the_dead);
  t.suspicion_mult = own.suspicion_mult.value_or(t.suspicion_mult);
  t.suspicion_max_mult = own.suspicion_max_mult.value_or(t.suspicion_max_mult);
  t.gossip_nodes = own.gossip_nodes.value_or(t.gossip_nodes);
  t.retransmit_mult = own.retransmit_mult.value_or(t.retransmit_mult);
  t.indirect_checks = own.indirect_checks.value_or(t.indirect_checks);
  t.awareness_max = own.awareness_max.value_or(t.awareness_max);
  return t;
}

serf::SeedOptions seed_options(const config::Config& config) {
  serf::SeedOptions options;
  options.seeds = config.gossip.join.size();
  options.keep_interval = config.role == config::Role::kSidecar ? 30s : 60s;
  return options;
}

InlineVector<Cidr, 32> ranges_of(const config::Gossip& gossip) {
  InlineVector<Cidr, 32> out;
  for (const Cidr& range : gossip.allow) {
    if (!out.full()) out.push_back(range);
  }
  return out;
}

/// Why nobody took our connection.
std::string_view words_for_failed(reactor::StreamEnd why) {
  switch (why) {
    case reactor::StreamEnd::kRefused: return seed_reason::kRefused;
    case reactor::StreamEnd::kTimedOut: return seed_reason::kTimedOut;
    case reactor::StreamEnd::kUnreachable: return seed_reason::kNoWay;
    case reactor::StreamEnd::kReset:
    case reactor::StreamEnd::kFailed: return seed_reason::kFailed;
  }
  SHOAL_UNREACHABLE();
}

JoinGate gate_of(const config::Config& config) {
  return JoinGate(config.role == config::Role::kSidecar && config.gossip.enabled ? config.gossip.join.size() : 0);
}

std::size_t members_max(const config::Config& config) {
  return config.gossip.enabled ? config.gossip.members_max : GossipDriver::kMembersAlone;
}

}  // namespace

Bytes encode_meta(const Tags& tags, MutableBytes memory) {
  ByteWriter writer(memory);
  wire::encode_tags_header(writer, static_cast<std::uint32_t>(tags.size()));
  for (const auto& [key, value] : tags) wire::encode_tag(writer, key, value);
  return writer.ok() ? writer.written() : Bytes{};
}

std::uint32_t shoal_version(std::string_view tag) {
  std::uint32_t version = 0;
  const auto [end, error] = std::from_chars(tag.data(), tag.data() + tag.size(), version);
  return tag.empty() ? 0 : error == std::errc{} && end == tag.data() + tag.size() ? std::max(version, 1U) : 1;
}

Tags tags_of(std::span<const config::Tag> operators, std::string_view role, std::string_view state) {
  Tags tags = {{"role", std::string(role)},
               {"state", std::string(state)},
               {std::string(kShoalTag), std::string(kShoalTagValue)}};
  for (const config::Tag& tag : operators) tags.emplace_back(tag.name, tag.value);
  return tags;
}

Result<void> check_tags(std::span<const config::Tag> operators) {
  Tags tags = tags_of(operators, "sidecar", "starting");
  tags.emplace_back(announce::kWishTag, announce::to_text(announce::Wish::kDrain));
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  if (!encode_meta(tags, memory).empty()) return {};
  return Error{0, "all tags together, shoal's own included, must fit into 512 bytes; shorten them"};
}

GossipDriver::GossipDriver(reactor::Loop& loop, const config::Config& config, Log& log, GossipHandler& handler)
    : loop_(loop),
      config_(config),
      log_(log),
      handler_(handler),
      operator_tags_(config.node.tags),
      address_(loop, config, log, [this] { check_address(); }),
      gate_(gate_of(config)),
      outbox_(members_max(config)),
      news_(members_max(config)),
      snapshot_(loop, log),
      keyring_writer_(loop, config.gossip, log),
      questions_(kQuestionsMax),
      pending_asks_(kPendingAsksMax),
      failed_asks_(kQuestionsMax),
      refs_(kRefsMax),
      streams_(loop, *this, kStreams),
      stream_ids_(kStreams),
      peer_ended_(kStreams),
      lifelines_(kStreams),
      brought_lifelines_(kInboundStreams),
      sockets_(loop, streams_,
               [this](const Endpoint& from, Bytes bytes) {
                 if (node_ == nullptr || shuts_out(from.addr)) return;
                 traffic_.udp_in += bytes.size();
                 drive([&](Instant now) { node_->on_packet(now, from, bytes, outbox_); });
               }),
      resolver_(loop, [this](const reactor::Resolved& answer) { on_resolved(answer); }),
      node_timer_(loop, [this] { drive([this](Instant now) { node_->on_deadline(now, outbox_); }); }),
      seeds_timer_(loop,
                   [this] {
                     gate_.on_deadline(loop_.now());
                     contact_stale_ = contact_stale_ || !seeds_->contact();
                     serf::Seeds::Effects effects;
                     seeds_->on_deadline(loop_.now(), effects);
                     run_seeds(effects);
                   }),
      keys_timer_(loop, [this] { finish_keys(); }),
      events_timer_(loop, [this] { give_user_events(); }) {
  loop_.at_end_of_turn([this] { give_news(); });
}

GossipDriver::~GossipDriver() = default;

Result<void> GossipDriver::load_keys() {
  if (!is_on()) return {};
  auto keys = load_gossip_keys(config_.gossip);
  if (!keys.ok()) return Error{keys.error().code, "gossip.keyring_file: " + keys.error().message};
  keys_ = keys.value();
  return {};
}

Result<void> GossipDriver::bind_port(std::uint16_t port) {
  const auto bound = sockets_.bind(config_.gossip.bind.addr, port, config_.gossip.udp_port);
  if (!bound.ok()) return bound.error();
  bound_ = bound.value();
  return {};
}

Result<void> GossipDriver::bind() {
  const config::Advertise& told = config_.gossip.advertise;
  const bool by_interface =
      told.kind == config::Advertise::Kind::kNetwork || told.kind == config::Advertise::Kind::kInterface;
  if (by_interface && address_.interface_address().empty()) {
    return Error{
        0,
        "gossip.advertise: no interface that is up has a matching address in the address family of gossip.bind (and "
        "task.listen); use one of this host's addresses, networks or interfaces, or leave it unset"};
  }
  if (!is_on()) return {};
  const config::Bind& wanted = config_.gossip.bind;
  if (wanted.port.has_value() && *wanted.port != 0) {
    const auto bound = bind_port(*wanted.port);
    if (bound.ok()) return {};
    const AddressText where = to_text(Endpoint{wanted.addr, *wanted.port});
    return Error{bound.error().code, "gossip.bind = \"" + std::string(where.view()) + "\": " + bound.error().message};
  }
  if (!wanted.port.has_value()) {
    for (std::uint16_t port = kTaskPortFirst; port <= kTaskPortLast; ++port) {
      const auto bound = bind_port(port);
      if (bound.ok()) return {};
      if (bound.error().code != EADDRINUSE) break;
    }
  }
  // The kernel's choice for UDP may be taken for TCP: a few tries.
  Error last;
  for (int attempt = 0; attempt < 8; ++attempt) {
    const auto bound = bind_port(0);
    if (bound.ok()) return {};
    last = bound.error();
  }
  return Error{last.code, "gossip.bind: " + last.message};
}

void GossipDriver::find_address(std::function<void()> ready) {
  if (!config_.node.ecs_tags || is_observer_) return look_for_address(std::move(ready));
  ecs_tags_ = std::make_unique<EcsTags>(loop_, log_, operator_tags_, [this] {
    if (started()) handler_.on_tags_changed();
  });
  ecs_tags_->start([this, ready = std::move(ready)] { look_for_address(ready); });
}

void GossipDriver::look_for_address(std::function<void()> ready) {
  if (address_.find(bound_, std::move(ready))) return;
  if (!is_on()) return resolve_etcd();
  serf::Seeds::Effects effects;
  for (std::size_t i = 0; i < config_.gossip.join.size(); ++i) {
    effects.push_back({serf::SeedEffect::Kind::kResolve, i, {}});
  }
  run_seeds(effects);
}

void GossipDriver::check_address() {
  if (node_->leaving() || !address_.check(*node_, seeds_->contact())) return;
  if (!is_on()) return move_alone();
  drive([&](Instant now) { node_->move(now, advertise(), outbox_); });
}

void GossipDriver::start(const Tags& tags) {
  if (!is_on()) return start_alone(tags);
  serf::NodeOptions options;
  SHOAL_ASSERT(options.swim.name.assign(config_.node.name));
  options.swim.advertise = advertise();
  options.swim.timing = timing_of(config_.gossip);
  options.swim.members_max = config_.gossip.members_max;
  options.swim.inbound_streams_max = kInboundStreams;
  options.swim.outbound_streams_max = kOutboundStreams;
  options.swim.allow = ranges_of(config_.gossip);
  options.swim.is_observer = is_observer_;
  options.reap_after = config_.gossip.reap_after;
  options.describes_updates = config_.role == config::Role::kSidecar;
  for (serf::Key& key : keys_) {
    options.swim.keys.push_back(key);
    key = serf::Key{};
  }
  reactor::fill_with_entropy(options.swim.nonce_seed);
  SHOAL_ASSERT(options.swim.label.assign(config_.gossip.label));
  options.swim.id = snapshot_.open(config_.gossip.snapshot_dir, config::to_text(*config_.role),
                                   config_.gossip.members_max, swim::id_from(reactor::entropy_u64()));
  options.clock_seen = snapshot_.clocks().member;
  options.event_clock_seen = snapshot_.clocks().event;
  options.query_clock_seen = snapshot_.clocks().query;
  Rng rng(reactor::entropy_u64());
  seeds_ = std::make_unique<serf::Seeds>(seed_options(config_), rng.fork());
  texts_ = std::make_unique<TextStore>(swim::texts_max(options.swim.members_max), reactor::entropy_u64());
  node_ = std::make_unique<serf::Node>(options, *texts_, rng, loop_.now());
  rejoin_ = snapshot_.take_known();
  std::erase_if(rejoin_, [this](const serf::SnapshotNode& known) { return same_place(known.endpoint, advertise()); });
  if (config_.node.local) std::erase_if(rejoin_, [](const auto& known) { return !known.endpoint.addr.is_loopback(); });
  rng.shuffle(std::span(rejoin_));
  joined_ = config_.gossip.join.empty() && rejoin_.empty();
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  const Bytes meta = encode_meta(tags, memory);
  drive([&](Instant now) { node_->start(now, meta, outbox_); });
  for (FixedBytes<wire::kAeadKeyBytesMax>& key : options.swim.keys) key = {};
  log_.info("gossip encryption", {{"on", !node_->keyring().empty()}, {"keys", node_->keyring().size()}});
  if (!is_observer_) exposure_.start();
  rejoin_next();
  seeds_->start(loop_.now());
  seeds_timer_.at(seeds_->next_deadline());
  address_.start();
}

void GossipDriver::settings_changed() {
  troubles_.forget_seeds();  // Those that are left are tried again.
  if (!gate_.is_open()) gate_ = gate_of(config_);
  if (node_ == nullptr || !is_on()) return;
  node_->set_allow(ranges_of(config_.gossip));
  troubles_.on_allowed(config_.gossip.allow);
  seeds_ = std::make_unique<serf::Seeds>(seed_options(config_), Rng(reactor::entropy_u64()));
  seeds_->start(loop_.now());
  contact_stale_ = true;
  seeds_timer_.at(seeds_->next_deadline());
}

void GossipDriver::set_tags(const Tags& tags) {
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  const Bytes meta = encode_meta(tags, memory);
  SHOAL_ASSERT(!meta.empty());  // check_tags has said so.
  drive([&](Instant now) { node_->set_meta(now, meta, outbox_); });
}

void GossipDriver::drain() {
  for (const swim::Packet& packet : outbox_.net.packets()) {
    if (sockets_.try_send(packet.to, outbox_.net.view(packet))) traffic_.udp_out += packet.size;
  }
  for (const swim::StreamEffect& effect : outbox_.net.streams()) carry_out(effect);
  const auto move = [](auto& from, auto& to) {
    for (auto& event : from) {
      if (!to.full()) to.push_back(event);
    }
  };
  contact_stale_ = contact_stale_ || !outbox_.members.empty();
  move(outbox_.members, news_.members);
  move(outbox_.queries, news_.queries);
  move(outbox_.responses, news_.responses);
  move(outbox_.joins, news_.joins);
  move(outbox_.strangers, news_.strangers);
  move(outbox_.conflicts, news_.conflicts);
  move(outbox_.renames, news_.renames);
  move(outbox_.blocked, news_.blocked);
  move(outbox_.foreign, news_.foreign);
  // Of all news the only one that nobody repeats.
  if (news_.user_events.size() + outbox_.user_events.size() > news_.user_events.capacity()) give_user_events();
  move(outbox_.user_events, news_.user_events);
  move(outbox_.keyring_changes, news_.keyring_changes);
  news_.left = news_.left || outbox_.left;
  news_.replaced = news_.replaced || outbox_.replaced;
  outbox_.clear();
  // Alone there is nobody to gossip with or to probe: only a leave has to go on.
  node_timer_.at(is_on() || node_->leaving() ? node_->next_deadline() : kNever);
}

void GossipDriver::carry_out(const swim::StreamEffect& effect) {
  reactor::TcpStream* stream = stream_of(effect.stream);
  switch (effect.kind) {
    case swim::StreamEffect::Kind::kConnect:
      stream = streams_.connect(effect.to);
      if (stream != nullptr) {
        stream_ids_[stream->index()] = effect.stream;
        lifelines_[stream->index()] = std::exchange(opening_lifeline_, 0);
      } else {
        const swim::StreamId id = effect.stream;
        loop_.post([this, id] {
          drive([&](Instant now) { node_->on_stream_closed(now, id, outbox_, seed_reason::kFailed); });
        });
      }
      return;
    case swim::StreamEffect::Kind::kWrite:
      if (stream == nullptr || !stream->is_open()) return;
      traffic_.tcp_out += effect.bytes.size();
      return stream->write(effect.bytes);
    case swim::StreamEffect::Kind::kFinish:
      // The peer closes when it has read all; the core's deadline ends one that does not.
      if (stream != nullptr && stream->is_open() && lifelines_[stream->index()] == 0) stream->shutdown_write();
      return;
    case swim::StreamEffect::Kind::kClose:
      if (stream != nullptr) {
        stream_ids_[stream->index()] = 0;
        peer_ended_[stream->index()] = false;
        if (has_brought_lifeline(*stream)) return keep_lifeline(*stream);
        stream->close();
        fail_lifeline(stream->index());
      }
      return;
  }
}

reactor::TcpStream* GossipDriver::stream_of(swim::StreamId id) {
  for (std::uint32_t i = 0; i < stream_ids_.size(); ++i) {
    if (stream_ids_[i] == id) return &streams_.at(i);
  }
  return nullptr;
}

void GossipDriver::on_accepted(reactor::TcpStream& stream) {
  if (node_ == nullptr || shuts_out(stream.peer().addr)) return stream.close();
  drive([&](Instant now) {
    swim::StreamId id = 0;
    if (node_->on_stream_accepted(now, stream.peer(), id, outbox_)) {
      stream_ids_[stream.index()] = id;
    } else {
      stream.close();
    }
  });
}

void GossipDriver::on_connected(reactor::TcpStream& stream) {
  drive([&](Instant now) { node_->on_stream_connected(now, stream_ids_[stream.index()], outbox_); });
}

void GossipDriver::on_bytes(reactor::TcpStream& stream, Bytes bytes) {
  traffic_.tcp_in += bytes.size();
  speaking_ = &stream;
  drive([&](Instant now) { node_->on_stream_bytes(now, stream_ids_[stream.index()], bytes, outbox_); });
  speaking_ = nullptr;
}

void GossipDriver::stream_over(reactor::TcpStream& stream, std::string_view why, bool refused) {
  const swim::StreamId id = std::exchange(stream_ids_[stream.index()], 0);
  peer_ended_[stream.index()] = false;
  if (id != 0) drive([&](Instant now) { node_->on_stream_closed(now, id, outbox_, why, refused); });
  fail_lifeline(stream.index());
}

void GossipDriver::on_failed(reactor::TcpStream& stream, reactor::StreamEnd why) {
  stream_over(stream, words_for_failed(why), why == reactor::StreamEnd::kRefused);
}
void GossipDriver::on_closed(reactor::TcpStream& stream, reactor::StreamEnd) {
  stream_over(stream, seed_reason::kHungUp);
}
void GossipDriver::on_written(reactor::TcpStream& stream) {
  if (lifelines_[stream.index()] != 0) return hold_lifeline(stream);
  if (peer_ended_[stream.index()]) end_stream(stream);
}

void GossipDriver::on_end(reactor::TcpStream& stream) {
  // The peer has said all. An answer that is still being written goes on; otherwise the exchange is over.
  if (stream.is_writing()) {
    peer_ended_[stream.index()] = true;
  } else {
    end_stream(stream);
  }
}

void GossipDriver::end_stream(reactor::TcpStream& stream) {
  stream.close();
  stream_over(stream, seed_reason::kHungUp);
}

/// Members of an earlier life, one after the other until one answers.
void GossipDriver::rejoin_next() {
  rejoining_ = {};
  if (rejoin_.empty()) {
    joined_ = joined_ || config_.gossip.join.empty();
    return;
  }
  const serf::SnapshotNode known = rejoin_.back();
  rejoin_.pop_back();
  rejoining_ = known.endpoint;
  drive([&](Instant now) { node_->rejoin(now, known.name.view(), {known.endpoint, known.id}, outbox_); });
}

void GossipDriver::on_stranger(const serf::StrangerEvent& stranger) {
  // A restarted seed has no other quick way back to older members. Whoever can use seeds of its own does not guess.
  const bool has_nobody_to_join =
      config_.gossip.join.empty() || (config_.role == config::Role::kSidecar && gate_.is_open());
  if (loop_.now() < stranger_after_ || (stranger.is_for_another && !has_nobody_to_join)) return;
  // One at a time. A ping says where to turn to, and whoever is there may take the connection and say nothing: an
  // exchange a second would hold every stream that a join and our own push/pulls need.
  stranger_ = stranger.source;
  stranger_after_ = loop_.now() + node_->swim().options().timing.tcp_timeout + kStrangerPause;
  push_pull(stranger.name.view(), stranger.source);
}

void GossipDriver::update_contact() {
  const bool sidecar = config_.role == config::Role::kSidecar;
  bool known = false;
  std::size_t alive = 1;
  for (const serf::Slot slot : node_->members().slots()) {
    const serf::Member& member = node_->members()[slot];
    if (member.status != serf::Status::kAlive || member.name == node_->name()) continue;
    ++alive;
    known = known || sidecar || wire::tag_value(member.meta(), "role") == "sidecar";
    if (gate_.is_open()) continue;
    const bool is_joining =
        wire::tag_value(member.meta(), "role") == "sidecar" && wire::tag_value(member.meta(), "state") == kStateJoining;
    if (!is_joining) gate_.on_settled_member();
  }
  if (known) address_.on_contact();
  exposure_.on_members_changed(*node_);
  // Behind a closed gate the seeds are tried at the quick pace, whoever is known.
  seeds_->on_contact(loop_.now(), known && gate_.is_open(), alive);
  arm_seeds();
}

void GossipDriver::arm_seeds() { seeds_timer_.at(earlier(seeds_->next_deadline(), gate_.next_deadline())); }

void GossipDriver::run_seeds(serf::Seeds::Effects& effects) {
  for (std::size_t i = 0; i < effects.size(); ++i) {
    const serf::SeedEffect effect = effects[i];
    if (effect.kind == serf::SeedEffect::Kind::kJoin) {
      // One that keeps us waiting (a firewall that says nothing) would soon hold every stream.
      const bool has_room = !seeds_->contact() || node_->swim().exchanges_under_way() < kSeedJoinsInContact;
      if (has_room && !node_->swim().is_exchanging_with(effect.to)) {
        drive([&](Instant now) { node_->join(now, effect.to, outbox_); });
      }
      continue;
    }
    const config::Seed& seed = config_.gossip.join[effect.seed];
    switch (seed.kind) {
      case config::Seed::Kind::kAddress:
        if (node_ != nullptr) join_seed(effect.seed, {&seed.address, 1});
        break;
      case config::Seed::Kind::kHost:
        static_cast<void>(resolver_.resolve_host(effect.seed, seed.host, seed.port));
        break;
      case config::Seed::Kind::kSrv: static_cast<void>(resolver_.resolve_srv(effect.seed, seed.host)); break;
    }
  }
  if (seeds_ != nullptr) arm_seeds();
}

void GossipDriver::on_resolved(const reactor::Resolved& answer) {
  const std::span<const Endpoint> endpoints(answer.endpoints.begin(), answer.endpoints.size());
  if (endpoints.empty() && resolver_.in_use() == 0) address_.on_none_resolved();
  if (!is_on()) return endpoints.empty() ? void() : address_.on_resolved(endpoints);  // etcd's client logs a failure.
  if (answer.token >= config_.gossip.join.size()) return;  // The seeds have changed meanwhile.
  const config::Seed& seed = config_.gossip.join[answer.token];
  troubles_.forget_seed(seed.text);
  if (answer.endpoints.empty()) {
    if (node_ != nullptr && answer.is_absent) join_seed(answer.token, {});
    if (node_ != nullptr && !answer.is_absent) gate_.on_lookup_failed(answer.token);
    if (!joined_) {
      troubles_.note(
          loop_.now(), GossipTroubles::kSeed + seed.text,
          {"gossip.join", "the seed " + seed.text + " cannot be resolved: " + std::string(answer.error.view()),
           GossipTroubles::kAlone, "correct the name, or the DNS of this host"});
    }
    if (!joined_ && seed_trouble_.is_news(loop_.now(), seed.text, answer.error.view())) {
      log_.warn("cannot resolve a seed yet; tried again for ever", {{"seed", seed.text}, {"reason", answer.error}});
    }
    return;
  }
  if (node_ == nullptr) address_.on_resolved(endpoints);  // That starts the node, as a rule.
  if (node_ != nullptr) join_seed(answer.token, endpoints, answer.preferred);
}

void GossipDriver::join_seed(std::size_t seed, std::span<const Endpoint> addresses, std::size_t preferred) {
  if (!gate_.is_open()) {
    std::vector<Endpoint> others(addresses.begin(), addresses.end());
    std::erase_if(others, [this](const Endpoint& address) { return !serf::is_worth_joining(address, *node_); });
    const auto is_own = [this](const Endpoint& address) { return same_place(address, advertise()); };
    if (std::any_of(addresses.begin(), addresses.end(), is_own)) gate_.on_own_address(loop_.now());
    gate_.on_resolved(seed, others);
    contact_stale_ = true;
  }
  serf::Seeds::Effects joins;
  seeds_->on_resolved(loop_.now(), seed, addresses, *node_, joins, preferred);
  run_seeds(joins);
}

void GossipDriver::ask(const Question& question) {
  switch (question.route) {
    case announce::Route::kDirectUdp: return send_question(question, serf::Route::kDatagram);
    case announce::Route::kDirectTcp: return send_question(question, serf::Route::kStream);
    case announce::Route::kPushPullThenUdp: {
      if (pending_asks_.full() || question.payload.size() > announce::kPayloadBytesMax) {
        return send_question(question, serf::Route::kDatagram);
      }
      PendingAsk& pending = pending_asks_.emplace_back();
      pending.question = question;
      pending.payload_size = question.payload.size();
      std::copy(question.payload.begin(), question.payload.end(), pending.payload.begin());
      pending.node = serf::NodeName(std::exchange(pending.question.node, {}));  // Not ours to keep.
      return push_pull(question.node, question.to);
    }
    case announce::Route::kBroadcast: {
      serf::QueryToken query = 0;
      const std::span<const std::string_view> nodes(&question.node, question.node.empty() ? 0 : 1);
      drive([&](Instant now) {
        query = node_->query(
            now, {.name = question.query, .payload = question.payload, .timeout = question.timeout, .nodes = nodes},
            outbox_);
      });
      if (questions_.full()) questions_.erase(0);
      questions_.push_back({query, question.token});
      return;
    }
  }
}

void GossipDriver::send_question(const Question& question, serf::Route route) {
  serf::QueryToken query = 0;
  drive([&](Instant now) {
    query = node_->query_direct(now, node_->destination(question.node, question.to), route,
                                {.name = question.query, .payload = question.payload, .timeout = question.timeout},
                                outbox_);
  });
  if (query == 0) {
    if (!failed_asks_.full()) failed_asks_.push_back(question.token);
    return;
  }
  if (questions_.full()) questions_.erase(0);
  questions_.push_back({query, question.token});
}

bool GossipDriver::answer(std::uint64_t ref, Bytes payload) {
  if (ref == 0 || ref + kRefsMax <= last_ref_) return false;  // Overwritten: it is long past its deadline.
  bool sent = false;
  drive([&](Instant now) { sent = node_->respond(now, refs_[(ref - 1) % kRefsMax], payload, outbox_); });
  return sent;
}

void GossipDriver::push_pull(std::string_view node, const Endpoint& at) {
  drive([&](Instant now) { node_->sync_with(now, node, at, outbox_); });
}

void GossipDriver::close() { snapshot_.close(); }

void GossipDriver::leave() {
  snapshot_.leave();
  left_alone_ = !node_->swim().is_known_to_others();
  // A proxy's ports are closed by now, and its next start waits for this process.
  drive([&](Instant now) { config_.proxy.is_on ? node_->leave_quickly(now, outbox_) : node_->leave(now, outbox_); });
}

}  // namespace shoal::app
