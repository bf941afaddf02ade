#include "app/gossip/gossip_driver.h"

#include <algorithm>
#include <array>

#include "announce/messages.h"
#include "app/gossip/ecs_tags.h"
#include "config/settings.h"
#include "gossip/contact.h"
#include "gossip/news.h"
#include "gossip/node_options.h"
#include "reactor/system.h"

namespace shoal::app {

GossipDriver::GossipDriver(reactor::Loop& loop, const config::Config& config, Log& log, GossipHandler& handler)
    : loop_(loop),
      config_(config),
      log_(log),
      handler_(handler),
      operator_tags_(config.node.tags),
      news_(gossip::members_max(config.gossip)),
      address_(loop, config, log, [this] { check_address(); }),
      snapshot_(loop, log),
      keys_(loop, config.gossip, log, config.role != config::Role::kSidecar && !config.trust.token.empty()),
      runner_(
          loop, config, [this](const IpAddress& source) { return listens_to(source); },
          [this](const serf::Outbox& outbox) { collect_news(outbox); }),
      joiner_(loop, config, log, runner_, address_, admission_, troubles_),
      user_events_(loop, log, news_.user_events,
                   [this](serf::LamportTime ltime, std::string_view event, Bytes payload, bool coalesce) {
                     if (listener_ != nullptr) listener_->on_user_event(ltime, event, payload, coalesce);
                   }) {
  loop_.at_end_of_turn([this] { give_news(); });
}

GossipDriver::~GossipDriver() = default;

Result<void> GossipDriver::load_keys() {
  if (TrustDriver::is_needed(config_)) {
    trust_ = std::make_unique<TrustDriver>(loop_, config_, log_, runner_, joiner_);
    if (Result<void> opened = trust_->open(is_observer_); !opened.ok()) return opened;
  }
  return keys_.load();
}

void GossipDriver::close() {
  if (trust_ != nullptr) trust_->close();
  if (key_keeper_ != nullptr) key_keeper_->close();
  snapshot_.close();
}

Result<void> GossipDriver::bind() {
  if (const auto usable = address_.check_interface(); !usable.ok()) return usable.error();
  if (!is_on()) return {};
  return runner_.bind();
}

void GossipDriver::find_address(std::function<void()> ready) {
  if (!config_.node.ecs_tags || is_observer_) return look_for_address(std::move(ready));
  ecs_tags_ = std::make_unique<EcsTags>(loop_, log_, operator_tags_, [this] {
    if (started()) handler_.on_tags_changed();
  });
  ecs_tags_->start([this, ready = std::move(ready)] { look_for_address(ready); });
}

void GossipDriver::look_for_address(std::function<void()> ready) {
  if (!address_.find(runner_.bound(), std::move(ready))) joiner_.resolve_peers();
}

void GossipDriver::check_address() {
  if (node().leaving() || !address_.check(node(), joiner_.has_contact())) return;
  if (!is_on()) return move_lone_node();
  admission_.update(advertise().addr);
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.move(now, advertise(), out); });
}

bool GossipDriver::listens_to(const IpAddress& source) {
  if (admits(source) || !admission_.admission().ignores(source)) return true;
  troubles_.on_not_allowed(loop_.now(), source);
  return false;
}

Bytes GossipDriver::marked_meta(const Tags& tags, MutableBytes memory) const {
  const Bytes meta = encode_meta(tags, memory);
  if (meta.empty() || meta.size() + mark_.size() + swim::kIdBytes > memory.size()) return meta;
  ByteWriter(memory.subspan(meta.size())).put(as_bytes(mark_));
  return memory.first(meta.size() + mark_.size());
}

void GossipDriver::start(const Tags& tags) {
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  const Bytes meta = marked_meta(tags, memory);
  if (!is_on()) {
    joiner_.start_alone();
    start_lone_node(meta);
    return address_.start();
  }
  serf::NodeOptions options = gossip::node_options(config_, advertise());
  options.swim.is_observer = is_observer_;
  keys_.move_keys_to(options.swim);
  reactor::fill_with_entropy(options.swim.nonce_seed);
  options.swim.id = snapshot_.open(config_.gossip.snapshot_dir, config::to_text(*config_.role),
                                   config_.gossip.members_max, swim::id_from(reactor::entropy_u64()));
  options.clock_seen = snapshot_.clocks().member;
  options.event_clock_seen = snapshot_.clocks().event;
  options.query_clock_seen = snapshot_.clocks().query;
  runner_.start(options, meta);
  for (FixedBytes<wire::kAeadKeyBytesMax>& key : options.swim.keys) key = {};
  log_.info("gossip encryption", {{"on", !node().keyring().empty()}, {"keys", node().keyring().size()}});
  if (trust_ != nullptr) {
    trust_->on_node_started();
    trust_->drive([meta](trust::Guard& guard, Instant now) { guard.set_tags(now, meta); });
    key_keeper_ = std::make_unique<KeyKeeper>(loop_, config_, log_, runner_, joiner_, keys_, *trust_, troubles_);
    if (trust_->guard().options().is_proxy()) {
      key_change_ = std::make_unique<KeyChange>(loop_, runner_, keys_, *key_keeper_, *trust_);
    }
  }
  if (!is_observer_) admission_.start(advertise().addr);
  joiner_.start(snapshot_.take_known());
  address_.start();
}

void GossipDriver::start_lone_node(Bytes meta) {
  serf::NodeOptions options = gossip::node_options(config_, advertise());
  reactor::fill_with_entropy(options.swim.nonce_seed);
  runner_.start(options, meta);
}

/// The name stays: nobody has heard of it with another address.
void GossipDriver::move_lone_node() {
  log_.warn("another address of this host is told from now on",
            {{"own_addr", to_text(advertise().addr)}, {"reason", "advertise address changed"}});
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  const serf::Member* const self = node().members().get(node().name());
  const Bytes meta = self == nullptr ? Bytes{} : self->meta();
  std::copy(meta.begin(), meta.end(), memory.begin());
  start_lone_node(Bytes(memory).first(meta.size()));
  handler_.on_renamed();
}

void GossipDriver::settings_changed() {
  admission_.update(advertise().addr);
  troubles_.on_settings_changed();
  joiner_.on_settings_changed();
  if (trust_ != nullptr) trust_->on_settings_changed();
}

void GossipDriver::set_tags(const Tags& tags) {
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  const Bytes meta = marked_meta(tags, memory);
  SHOAL_ASSERT(!meta.empty());  // check_tags has said so.
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.set_meta(now, meta, out); });
  if (trust_ != nullptr) trust_->drive([meta](trust::Guard& guard, Instant now) { guard.set_tags(now, meta); });
}

void GossipDriver::ask(const gossip::Question& question) {
  if (trust_ != nullptr) {
    const serf::Route route =
        question.route == announce::Route::kDirectTcp ? serf::Route::kStream : serf::Route::kDatagram;
    const trust::Guard::Question sealed{question.token,   question.node, question.to,     question.query,
                                        question.payload, route,         question.timeout};
    // A query that cannot be sent is repeated when it times out.
    if (trust_->drive([&sealed](trust::Guard& guard, Instant now) { return guard.ask(now, sealed); })) return;
  }
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { questions_.ask(now, question, core, out); });
}

bool GossipDriver::answer(std::uint64_t ref, Bytes payload) {
  const serf::QueryRef* const received = received_queries_.find(ref);
  if (received == nullptr) return false;
  if (trust_ != nullptr)
    return trust_->drive([&](trust::Guard& guard, Instant) { return guard.answer(*received, payload); });
  bool sent = false;
  runner_.drive(
      [&](serf::Node& core, Instant now, serf::Outbox& out) { sent = core.respond(now, *received, payload, out); });
  return sent;
}

void GossipDriver::open_lifeline(std::uint64_t number, std::string_view sidecar, const Endpoint& to) {
  runner_.open_lifeline(number, [&] {
    if (trust_ != nullptr) return ask({0, announce::Route::kDirectTcp, to, sidecar, announce::kLifelineQuery, {}, 1s});
    runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
      static_cast<void>(core.query_direct(now, core.destination(sidecar, to), serf::Route::kStream,
                                          {.name = announce::kLifelineQuery, .timeout = 1s}, out));
    });
  });
}

std::string GossipDriver::reload_keys() {
  std::string error = keys_.reload(runner_);
  if (key_keeper_ != nullptr) key_keeper_->on_keys_changed();
  return error;
}

std::string GossipDriver::key_change_warning() const {
  return key_change_ == nullptr || key_change_->is_possible() ? "" : key_change_->warning_about_query();
}

bool GossipDriver::key_operation(serf::KeyOperation operation, Bytes key, KeyManager::Done done) {
  if (keys_.is_busy() || (key_change_ != nullptr && (trust_->is_permitting() || key_change_->is_busy()))) return false;
  if (key_change_ == nullptr || operation == serf::KeyOperation::kList) {
    return keys_.begin_operation(runner_, operation, key, std::move(done));
  }
  if (key_change_->is_possible()) {
    key_change_->begin(operation, key, std::move(done));
    return true;
  }
  trust_->permit_key_change(
      operation, key, [this, operation, bytes = std::string(as_text(key)), done = std::move(done)] {
        SHOAL_ASSERT(keys_.begin_operation(runner_, operation, as_bytes(bytes), done, key_change_->followers()));
      });
  return true;
}

trust::TokenId GossipDriver::token_of(std::string_view member) const {
  const trust::Peer* const peer = trust_ == nullptr ? nullptr : trust_->guard().roster().named(member);
  return peer == nullptr ? 0 : peer->identity.grant.id;
}

void GossipDriver::push_pull(std::string_view node, const Endpoint& at) {
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.sync_with(now, node, at, out); });
}

void GossipDriver::leave() {
  snapshot_.leave();
  if (trust_ != nullptr) trust_->drive([](trust::Guard& guard, Instant) { guard.leave(); });
  left_alone_ = !node().swim().is_known_to_others();
  // A proxy's ports are closed by now, and its next start waits for this process.
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
    config_.proxy.is_on ? core.leave_quickly(now, out) : core.leave(now, out);
  });
}

bool GossipDriver::force_leave(std::string_view node, bool prune) {
  bool told = false;
  runner_.drive(
      [&](serf::Node& core, Instant now, serf::Outbox& out) { told = core.force_leave(now, node, prune, out); });
  return told;
}

serf::QueryToken GossipDriver::query(const serf::QueryParams& params) {
  serf::QueryToken token = 0;
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { token = core.query(now, params, out); });
  return token;
}

void GossipDriver::join(const Endpoint& to, bool replay) {
  const serf::OldEvents old_events = replay ? serf::OldEvents::kTold : serf::OldEvents::kIgnored;
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) { core.join(now, to, out, old_events); });
}

bool GossipDriver::user_event(std::string_view name, Bytes payload, bool coalesce) {
  bool told = false;
  runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
    told = core.user_event(now, name, payload, coalesce, out);
  });
  return told;
}

void GossipDriver::each_refusal(const gossip::RefusalVisitor& visit) const {
  if (started()) gossip::each_refusal(node(), visit);
}

void GossipDriver::log_refused() {
  if (started()) gossip::log_refusals(node(), log_);
}

void GossipDriver::find_trouble(std::vector<admin::Finding>& out) const {
  if (!unreachable().empty())
    out.push_back({"gossip.advertise", unreachable(), "other members cannot reach this node", "", admin::kError});
  if (std::optional<admin::Finding> open = exposure()) out.push_back(std::move(*open));
  troubles_.add_findings(loop_.now(), out);
  if (ecs_tags_ != nullptr) ecs_tags_->find_trouble(out);
  if (trust_ != nullptr && started()) trust_->find_trouble(out);
  if (key_keeper_ != nullptr) key_keeper_->find_trouble(out);
}

void GossipDriver::collect_news(const serf::Outbox& outbox) {
  if (!outbox.members.empty()) joiner_.on_members_changed();
  // User events are the only news that no sender repeats, so they are delivered early rather than dropped.
  if (news_.user_events.size() + outbox.user_events.size() > news_.user_events.capacity()) user_events_.flush();
  gossip::collect_news(outbox, news_);
}

void GossipDriver::give_news() {
  if (!started() || giving_news_) return;
  giving_news_ = true;
  // A handler's command can make more news (an answer by a push/pull that fails at once): until there is none.
  for (int round = 0; round < 16 && (!news_.empty() || questions_.has_failed()); ++round) {
    for (std::size_t i = 0; i < news_.members.size(); ++i) give_member(serf::MemberEvent(news_.members[i]));
    news_.members.clear_and_give_back();
    give_joins();
    give_queries();
    give_responses();
    for (const serf::StrangerEvent& stranger : news_.strangers) joiner_.on_stranger(stranger);
    news_.strangers.clear();
    give_troubles();
    if (!news_.user_events.empty()) user_events_.flush();
    if (!news_.keyring_changes.empty()) keys_.on_keyring_changed(runner_, news_.keyring_changes);
    if (!news_.keyring_changes.empty() && key_keeper_ != nullptr) key_keeper_->on_keys_changed();
    news_.keyring_changes.clear();
    while (questions_.has_failed()) handler_.on_ask_failed(questions_.take_failed());
    if (std::exchange(news_.replaced, false)) joiner_.on_member_replaced();
    if (std::exchange(news_.left, false)) handler_.on_left();
  }
  give_trusted_members();
  if (joiner_.take_contact_request()) update_contact();
  const serf::LamportTime clock = node().clock();
  snapshot_.on_clocks({clock - 1, node().event_clock() - 1, node().query_clock() - 1});
  giving_news_ = false;
}

void GossipDriver::give_member(const serf::MemberEvent& event) {
  const serf::Member* member = node().members().get(event.name.view());
  if (event.name != node().name()) {
    const bool alive = member != nullptr && member->status == serf::Status::kAlive;
    const bool gone =
        member == nullptr || member->status == serf::Status::kLeft || member->status == serf::Status::kFailed;
    if (alive) snapshot_.on_member_alive(event.name.view(), member->destination());
    if (alive) admission_.on_member_alive(*member);
    if (alive) troubles_.on_member_alive(event, member->endpoint());
    if (gone) troubles_.on_member_gone(event.name.view());
    if (gone) snapshot_.on_member_gone(event.name.view());
  }
  if (listener_ != nullptr) listener_->on_member(event.kind, event.name.view(), member);
  if (trust_ != nullptr) {
    trust_->drive([&event](trust::Guard& guard, Instant now) { guard.on_gossip(now, event); });
    return give_trusted_members();
  }
  if (is_on()) handler_.on_member(event, member);  // Else it is this node.
}

void GossipDriver::give_trusted_members() {
  if (trust_ == nullptr) return;
  const auto take = [](trust::Guard& guard, Instant) { return guard.take_events(); };
  for (auto events = trust_->drive(take); !events.empty(); events = trust_->drive(take)) {
    for (const serf::MemberEvent& event : events) handler_.on_member(event, members().get(event.name.view()));
    // A sidecar counts its contacts in gossip's list, which these events do not change.
    if (config_.role != config::Role::kSidecar) joiner_.on_members_changed();
  }
}

void GossipDriver::give_joins() {
  for (const serf::JoinEvent& ended : news_.joins) {
    joiner_.on_join(ended);
    if (trust_ != nullptr && ended.ok) {
      trust_->drive([&ended](trust::Guard& guard, Instant now) { guard.on_seed(now, ended.to); });
    }
    if (questions_.has_deferred(ended.to)) {
      runner_.drive([&](serf::Node& core, Instant now, serf::Outbox& out) {
        questions_.send_deferred(now, ended.to, core, out);
      });
    }
    if (key_keeper_ == nullptr || !key_keeper_->on_join(ended)) joiner_.report_join(ended);
  }
  for (std::size_t i = 0; listener_ != nullptr && i < news_.joins.size(); ++i) {
    if (!news_.joins[i].is_rejoin) listener_->on_join(news_.joins[i]);
  }
  news_.joins.clear();
}

void GossipDriver::give_queries() {
  for (std::size_t i = 0; i < news_.queries.size(); ++i) {
    const serf::QueryEvent& query = news_.queries[i];
    // The answer to a solicit shows any cluster's sidecar that its task's address has changed hands.
    if (!query.ref.is_for_another || query.name == announce::kSolicitQuery) give_query(query);
  }
  news_.queries.clear_and_give_back();
  runner_.inbound_lifelines().close_untaken();
}

void GossipDriver::give_query(serf::QueryEvent query) {
  bool passes = true;
  const bool is_about_sessions = query.name.view().starts_with(announce::kSealedPrefix) ||
                                 query.name == announce::kHelloQuery || query.name == announce::kKnockQuery;
  if (trust_ != nullptr) {
    passes = trust_->drive([&query](trust::Guard& guard, Instant now) { return guard.on_query(now, query); });
    give_trusted_members();
  }
  // The listener serves serf's RPC, whose clients may have queries of their own.
  const bool is_listened = listener_ != nullptr && !query.ref.is_for_another && (passes || !is_about_sessions);
  if (!passes && !is_listened) return;
  const std::uint64_t ref = received_queries_.add(query.ref);
  if (is_listened) listener_->on_query(ref, query);
  if (trust_ == nullptr && config_.role == config::Role::kSidecar && query.name == announce::kHelloQuery) {
    answer(ref, as_bytes(trust::greeting_text(trust::Greeting::kTokensAreOff)));
  } else if (passes) {
    handler_.on_query(ref, query);
  }
}

void GossipDriver::give_responses() {
  for (std::size_t i = 0; i < news_.responses.size(); ++i) {
    serf::ResponseEvent& response = news_.responses[i];
    if (trust_ != nullptr && trust_->guard().awaits(response.token)) {
      const auto token =
          trust_->drive([&response](trust::Guard& guard, Instant now) { return guard.on_response(now, response); });
      give_trusted_members();
      if (token) handler_.on_response(*token, response.from.view(), response.payload.view());
      continue;
    }
    if (listener_ != nullptr && listener_->on_response(response)) continue;
    if (response.ack || keys_.on_response(response)) continue;
    if (const std::optional<std::uint64_t> token = questions_.take_answered(response.token)) {
      handler_.on_response(*token, response.from.view(), response.payload.view());
    }
  }
  news_.responses.clear_and_give_back();
}

void GossipDriver::give_troubles() {
  for (const serf::ConflictEvent& conflict : news_.conflicts) troubles_.on_conflict(loop_.now(), conflict);
  news_.conflicts.clear();
  for (const serf::RenameEvent& rename : news_.renames) {
    troubles_.on_rename(rename, advertise());
    if (trust_ != nullptr) trust_->on_node_started();
    give_trusted_members();
    handler_.on_renamed();
  }
  news_.renames.clear();
  for (const serf::BlockedEvent& blocked : news_.blocked) troubles_.on_blocked(loop_.now(), blocked, advertise());
  news_.blocked.clear();
  for (const serf::ForeignEvent& foreign : news_.foreign) {
    const bool may_fetch = key_keeper_ != nullptr && foreign.why == swim::Refusal::kBadKey;
    may_fetch ? key_keeper_->on_wrong_key(foreign) : troubles_.on_foreign(loop_.now(), foreign);
  }
  news_.foreign.clear();
}

void GossipDriver::update_contact() {
  gossip::Contact contact = gossip::contact_of(node(), config_.role == config::Role::kSidecar);
  // A member that only poses as a proxy must not keep a task from going back to its seeds.
  if (trust_ != nullptr && config_.role != config::Role::kSidecar) contact.has_peer = trust_->guard().has_live_proxy();
  if (contact.has_peer) address_.on_contact();
  joiner_.on_contact(contact);
}

}  // namespace shoal::app
