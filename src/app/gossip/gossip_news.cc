// What gossip has to tell, given on at the end of a turn: to the role's app, to the log, to the snapshot. And the
// operator's commands that end in news.
#include <string>

#include "app/gossip/ecs_tags.h"
#include "app/gossip/gossip_driver.h"
#include "app/gossip/gossip_keys.h"
#include "app/gossip/seed_hint.h"
#include "config/private_ranges.h"
#include "config/values.h"

namespace shoal::app {
namespace {

constexpr Duration kConflictPause = 30s;
constexpr Duration kBlockedPause = 1h;
constexpr Duration kForeignPause = 10min;

/// What the operator should look at when gossip of this kind comes.
std::string_view hint_at(swim::Refusal why) {
  if (why == swim::Refusal::kEncrypted) {
    return "the peer encrypts and this node has no key: set gossip.key or gossip.keyring_file";
  }
  if (why == swim::Refusal::kNotEncrypted)
    return "the peer does not encrypt and this node does: give it the cluster's key";
  if (why == swim::Refusal::kBadKey) {
    return "no installed key decrypts it: give both the same gossip.key, or rotate with `shoal keys`";
  }
  return "the labels differ: set the same gossip.label on both, or keep the clusters apart";
}

}  // namespace

void GossipDriver::give_news() {
  if (node_ == nullptr || giving_news_) return;
  giving_news_ = true;
  // A handler's command can make more news (an answer by a push/pull that fails at once): until there is none.
  for (int round = 0; round < 16 && (!news_.empty() || !failed_asks_.empty()); ++round) {
    for (std::size_t i = 0; i < news_.members.size(); ++i) on_member(serf::MemberEvent(news_.members[i]));
    news_.members.clear_and_give_back();
    for (const serf::JoinEvent& join : news_.joins) tell_join(join);
    for (std::size_t i = 0; listener_ != nullptr && i < news_.joins.size(); ++i) {
      if (!news_.joins[i].is_rejoin) listener_->on_join(news_.joins[i]);
    }
    news_.joins.clear();
    give_queries();
    give_responses();
    for (const serf::StrangerEvent& stranger : news_.strangers) on_stranger(stranger);
    news_.strangers.clear();
    for (const serf::ConflictEvent& conflict : news_.conflicts) tell_conflict(conflict);
    news_.conflicts.clear();
    for (const serf::RenameEvent& rename : news_.renames) tell_rename(rename);
    news_.renames.clear();
    for (const serf::BlockedEvent& blocked : news_.blocked) tell_blocked(blocked);
    news_.blocked.clear();
    for (const serf::ForeignEvent& foreign : news_.foreign) tell_foreign(foreign);
    news_.foreign.clear();
    if (!news_.user_events.empty()) give_user_events();
    if (!news_.keyring_changes.empty()) keep_keyring();
    while (!failed_asks_.empty()) {
      const std::uint64_t token = failed_asks_.back();
      failed_asks_.pop_back();
      handler_.on_ask_failed(token);
    }
    if (std::exchange(news_.replaced, false)) {
      seeds_->on_member_replaced(loop_.now());
      arm_seeds();
    }
    if (std::exchange(news_.left, false)) handler_.on_left();
  }
  if (std::exchange(contact_stale_, false)) update_contact();
  const serf::LamportTime clock = node_->clock();
  snapshot_.on_clocks({clock - 1, node_->event_clock() - 1, node_->query_clock() - 1});
  giving_news_ = false;
}

void GossipDriver::give_queries() {
  for (std::size_t i = 0; i < news_.queries.size(); ++i) {
    const serf::QueryEvent& query = news_.queries[i];
    // The answer to a solicit shows any cluster's sidecar that its task's address has changed hands.
    if (query.ref.is_for_another && query.name != announce::kSolicitQuery) continue;
    const std::uint64_t ref = ++last_ref_;
    if (refs_.full()) {
      refs_[(ref - 1) % refs_.capacity()] = query.ref;
    } else {
      refs_.push_back(query.ref);
    }
    if (listener_ != nullptr && !query.ref.is_for_another) listener_->on_query(ref, query);
    handler_.on_query(ref, query);
  }
  news_.queries.clear_and_give_back();
  brought_lifelines_.clear();
}

void GossipDriver::give_responses() {
  for (std::size_t i = 0; i < news_.responses.size(); ++i) {
    const serf::ResponseEvent& response = news_.responses[i];
    if (listener_ != nullptr && listener_->on_response(response)) continue;
    if (response.ack) continue;
    if (key_tally_.on_answer(response.token, response.from.view(), response.payload.view())) {
      if (key_tally_.done(loop_.now())) finish_keys();
      continue;
    }
    for (std::size_t q = 0; q < questions_.size(); ++q) {
      if (questions_[q].query != response.token) continue;
      const std::uint64_t token = questions_[q].token;
      questions_.erase(q);
      handler_.on_response(token, response.from.view(), response.payload.view());
      break;
    }
  }
  news_.responses.clear_and_give_back();
}

void GossipDriver::on_member(const serf::MemberEvent& event) {
  const serf::Member* member = node_->members().get(event.name.view());
  if (event.name != node_->name()) {
    const bool alive = member != nullptr && member->status == serf::Status::kAlive;
    const bool gone =
        member == nullptr || member->status == serf::Status::kLeft || member->status == serf::Status::kFailed;
    if (alive) snapshot_.on_member_alive(event.name.view(), member->destination());
    if (alive) troubles_.forget_seeds();  // Somebody has reached this node.
    if (alive && event.kind == serf::MemberEventKind::kJoin)
      troubles_.on_member_joined(event.name.view(), member->endpoint());
    if (gone) troubles_.on_member_gone(event.name.view());
    if (gone) snapshot_.on_member_gone(event.name.view());
  }
  if (listener_ != nullptr) listener_->on_member(event.kind, event.name.view(), member);
  if (is_on()) handler_.on_member(event, member);  // Else it is this node.
}

void GossipDriver::tell_join(const serf::JoinEvent& join) {
  if (join.ok) rejoin_.clear();
  if (join.ok && !join.is_rejoin) seeds_->on_joined(loop_.now(), join.to, *node_);
  if (join.tried && !join.is_rejoin && !gate_.is_open()) {
    const std::string_view error = join.error.empty() ? seed_reason::kHungUp : join.error.view();
    gate_.on_join(loop_.now(), join.to, join.ok ? "" : error);
    contact_stale_ = true;
  }
  if (stranger_.port != 0 && same_place(stranger_, join.to)) {
    stranger_ = {};
    stranger_after_ = loop_.now() + kStrangerPause;
  }
  if (join.is_rejoin && rejoining_.port != 0 && same_place(rejoining_, join.to)) {
    if (join.ok) log_.info("found the cluster again by the snapshot", {{"member", to_text(join.to)}});
    // Not from here: another failure may come at once, and the next turn is soon enough.
    loop_.post([this] { rejoin_next(); });
  }
  for (std::size_t i = 0; i < pending_asks_.size(); ++i) {
    if (!same_place(pending_asks_[i].question.to, join.to)) continue;
    PendingAsk pending = pending_asks_[i];
    pending_asks_.swap_erase(i);
    pending.question.node = pending.node.view();
    pending.question.payload = Bytes(pending.payload).first(pending.payload_size);
    send_question(pending.question, serf::Route::kDatagram);
    break;
  }
  if (join.ok) troubles_.forget_seeds();
  const bool is_of_seed = join.tried && !join.is_rejoin;
  if (!join.ok && !joined_ && is_of_seed && node_->swim().others_alive() == 0) {
    const std::string to(to_text(join.to).view());
    troubles_.note(loop_.now(), GossipTroubles::kSeed + to,
                   {"gossip.join", "the seed " + to + " cannot be joined: " + std::string(join.error.view()),
                    GossipTroubles::kAlone, std::string(hint_at_seed(join.error.view()))});
  }
  if (join.ok) {
    if (!joined_) log_.info("joined", {{"seed", to_text(join.to)}, {"members", node_->members().size()}});
    joined_ = true;
    seed_trouble_.clear();
  } else if (!joined_ && is_of_seed && seed_trouble_.is_news(loop_.now(), to_text(join.to).view(), join.error.view())) {
    log_.warn("cannot reach a seed yet; tried again for ever",
              {{"seed", to_text(join.to)}, {"reason", join.error}, {"hint", hint_at_seed(join.error.view())}});
  } else {
    log_.debug("push/pull failed", {{"peer", to_text(join.to)}, {"reason", join.error}});
  }
}

void GossipDriver::tell_conflict(const serf::ConflictEvent& conflict) {
  troubles_.note(
      loop_.now(), "conflict",
      {std::string(conflict.name.view()),
       "two members have this name, at " + std::string(to_text(conflict.existing).view()) + " and " +
           std::string(to_text(conflict.other).view()),
       "one of them is not seen by the others", "give each its own node.name, or leave it unset", admin::kError},
      {.renamed = conflict.other, .member = std::string(conflict.name.view())});
  if (loop_.now() < conflict_after_) return;  // It comes again with every alive message of the other one.
  conflict_after_ = loop_.now() + kConflictPause;
  log_.warn("name conflict: another node uses a member's name; give each node its own node.name",
            {{"node", conflict.name}, {"member", to_text(conflict.existing)}, {"other", to_text(conflict.other)}});
}

void GossipDriver::tell_rename(const serf::RenameEvent& rename) {
  if (rename.moved) {
    log_.warn("another address of this host is told from now on, under a new name",
              {{"name", rename.old_name},
               {"new_name", rename.new_name},
               {"advertise", to_text(advertise())},
               {"reason", "advertise address changed"}});
    return handler_.on_renamed();
  }
  if (rename.other.addr.empty()) {
    log_.error(
        "somebody forged news about this node that it cannot contradict under its name; it goes on under a new one: "
        "encrypt gossip (gossip.key), or change the cluster's key if it is",
        {{"name", rename.old_name},
         {"new_name", rename.new_name},
         {"reason", "cannot refute a message with the maximum incarnation"}});
    return handler_.on_renamed();
  }
  log_.error(
      "another node has this node's name and the cluster knows it by that; this node goes on under a new one: "
      "give each node its own node.name, or none",
      {{"name", rename.old_name}, {"new_name", rename.new_name}, {"other", to_text(rename.other)}});
  handler_.on_renamed();
}

void GossipDriver::tell_blocked(const serf::BlockedEvent& blocked) {
  troubles_.note(loop_.now(), blocked.name.view(),
                 {std::string(blocked.name.view()),
                  "it answers over TCP and not over UDP, at " + std::string(to_text(blocked.endpoint).view()) +
                      "; this node advertises " + std::string(to_text(advertise()).view()),
                  "updates spread slowly, and healthy members may be declared failed",
                  "open UDP as well, both ways; behind NAT set gossip.advertise"},
                 {.member = std::string(blocked.name.view())});
  if (loop_.now() < blocked_after_) {
    return log_.debug("a member answers over TCP only", {{"node", blocked.name}, {"addr", to_text(blocked.endpoint)}});
  }
  blocked_after_ = loop_.now() + kBlockedPause;
  log_.warn(
      "a member answers over TCP but not over UDP; it stays a member, but news travels slowly. Usual cause: a "
      "firewall or security group that lets only TCP through to or from this port, or a gossip.advertise (own_addr) "
      "that it cannot reach: behind NAT that has to be set",
      {{"node", blocked.name},
       {"addr", to_text(blocked.endpoint)},
       {"port", blocked.endpoint.port},
       {"own_addr", to_text(advertise())}});
}

bool GossipDriver::shuts_out(const IpAddress& source) {
  const config::Gossip& gossip = config_.gossip;
  if (!gossip.refuses_public() || is_observer_ || !config::is_public(source) || config::is_in(gossip.allow, source)) {
    return false;
  }
  tell_not_allowed(source);
  return true;
}

void GossipDriver::tell_not_allowed(const IpAddress& address) {
  const std::string text(to_text(address).view());
  const bool needs_key = config_.gossip.refuses_public() && config::is_public(address);
  if (needs_key || config_.gossip.is_allow_implied) {
    const char* const reason = config_.node.local
                                   ? "it is not on this machine (node.local)"
                                   : "its address is public, and gossip has no key (gossip.public_needs_key)";
    const char* const fix = config_.node.local
                                ? "if it belongs here, give every member the same gossip key, and none of them --local"
                                : "if it belongs here, give every member the same gossip key";
    troubles_.note(loop_.now(), "stranger", {text, std::string("this node refuses it: ") + reason, "", fix},
                   {.allowed = address});
    if (!refused_networks_.is_news(loop_.now(), address)) return;
    return log_.warn("a stranger was refused", {{"from", text}, {"reason", reason}, {"fix", fix}});
  }
  troubles_.note(loop_.now(), "allow " + std::to_string(RefusedNetworks::network_of(address)),
                 {text, "its address is outside gossip.allow, and this node refuses it as a member",
                  "a sidecar that refuses a task's address gives it no requests",
                  "add its network to gossip.allow, then send shoal SIGHUP"},
                 {.allowed = address});
  if (!refused_networks_.is_news(loop_.now(), address)) return;
  log_.warn("an address outside gossip.allow is refused as a member; add its network there if it belongs here",
            {{"from", text}});
}

void GossipDriver::tell_foreign(const serf::ForeignEvent& foreign) {
  if (foreign.why == swim::Refusal::kNotAllowed) return tell_not_allowed(foreign.from.addr);
  troubles_.note(loop_.now(), swim::to_text(foreign.why),
                 {std::string(to_text(foreign.from).view()),
                  "its gossip cannot be read: " + std::string(swim::to_text(foreign.why)),
                  "the two do not see each other", std::string(hint_at(foreign.why))},
                 {.joined = foreign.from.addr});
  Instant& after = foreign_after_[static_cast<std::size_t>(foreign.why)];
  if (loop_.now() < after) return;
  after = loop_.now() + kForeignPause;
  log_.warn("gossip that cannot be read was refused",
            {{"from", to_text(foreign.from)}, {"reason", swim::to_text(foreign.why)}, {"hint", hint_at(foreign.why)}});
}

void GossipDriver::tell_user_event(serf::LamportTime ltime, std::string_view name, Bytes payload, bool coalesce) {
  log_.info("user event", {{"name", name}, {"payload", as_text(payload)}, {"ltime", ltime}});
  if (listener_ != nullptr) listener_->on_user_event(ltime, name, payload, coalesce);
}

void GossipDriver::give_user_events() {
  const auto tell = [this](serf::LamportTime ltime, std::string_view name, Bytes payload) {
    tell_user_event(ltime, name, payload, true);
  };
  coalescer_.on_deadline(loop_.now(), tell);
  for (const serf::UserEventNews& event : news_.user_events) {
    if (event.coalesce) {
      coalescer_.on_event(loop_.now(), event.ltime, event.name.view(), event.payload.view(), tell);
    } else {
      tell_user_event(event.ltime, event.name.view(), event.payload.view(), false);
    }
  }
  news_.user_events.clear();
  events_timer_.at(coalescer_.next_deadline());
}

void GossipDriver::keep_keyring() {
  const std::string error = written_keyring();
  for (std::size_t i = 0; i < news_.keyring_changes.size(); ++i) {
    const serf::QueryRef ref = news_.keyring_changes[i].ref;
    drive([&](Instant now) { node_->answer_key_change(now, ref, error, outbox_); });
  }
  news_.keyring_changes.clear();
}

/// What went wrong, in words for whoever changed the keys.
std::string GossipDriver::written_keyring() {
  log_.info("gossip keys changed", {{"keys", node_->keyring().size()}});
  if (config_.gossip.keyring_file.empty()) {
    log_.warn(
        "the changed keys live in memory only; after a restart gossip.key is all that is known. Set "
        "gossip.keyring_file to keep them");
    return {};
  }
  const auto saved = keyring_writer_.save(node_->keyring());
  if (saved.ok()) return {};
  log_.error("the changed keys could not be written; after a restart the old ones are used",
             {{"reason", saved.error().message}});
  return "the change is in memory, and could not be written: " + saved.error().message;
}

void GossipDriver::reload_keys() {
  if (config_.gossip.keyring_file.empty() || node_ == nullptr) {
    return log_.info("SIGHUP: nothing to read anew; change the settings by a restart",
                     {{"reason", "no settings file or keyring file to reload"}});
  }
  if (keyring_writer_.is_behind()) {
    return log_.error("SIGHUP: the keys stay as they are", {{"reason", "the last change is still being written"}});
  }
  const auto keys = load_gossip_keys(config_.gossip);
  if (!keys.ok()) return log_.error("SIGHUP: the keys stay as they are", {{"reason", keys.error().message}});
  if (!node_->set_keys({keys.value().begin(), keys.value().size()})) {
    return log_.error("SIGHUP: the keys stay as they are", {{"reason", "gossip was not encrypted at the start"}});
  }
  log_.info("SIGHUP: gossip keys read anew", {{"keys", node_->keyring().size()}});
}

bool GossipDriver::key_operation(serf::KeyOperation operation, Bytes key, KeysDone done) {
  if (key_tally_.busy() || node_ == nullptr) return false;
  const std::size_t nodes = node_->swim().others_alive() + (is_observer_ ? 0 : 1);
  const Duration timeout = node_->default_query_timeout();
  serf::QueryToken query = 0;
  drive([&](Instant now) { query = node_->key_query(now, operation, key, outbox_); });
  if (query == 0) return false;
  key_tally_.begin(loop_.now(), operation, query, nodes, timeout);
  keys_done_ = std::move(done);
  keys_timer_.at(key_tally_.next_deadline());
  return true;
}

void GossipDriver::finish_keys() {
  if (!key_tally_.busy()) return;
  keys_timer_.stop();
  const KeysDone done = std::exchange(keys_done_, nullptr);
  done(key_tally_);
  key_tally_.end();
}

bool GossipDriver::force_leave(std::string_view node, bool prune) {
  bool told = false;
  drive([&](Instant now) { told = node_->force_leave(now, node, prune, outbox_); });
  return told;
}

serf::QueryToken GossipDriver::query(const serf::QueryParams& params) {
  serf::QueryToken token = 0;
  drive([&](Instant now) { token = node_->query(now, params, outbox_); });
  return token;
}

void GossipDriver::join(const Endpoint& to, bool replay) {
  const serf::OldEvents old_events = replay ? serf::OldEvents::kTold : serf::OldEvents::kIgnored;
  drive([&](Instant now) { node_->join(now, to, outbox_, old_events); });
}

Result<void> GossipDriver::change_tags(std::span<const std::string_view> without,
                                       std::span<const std::pair<std::string_view, std::string_view>> with) {
  std::vector<config::Tag> tags = operator_tags_;
  config::Tag tag;
  for (const std::string_view name : without) {
    if (const std::string wrong = config::read_tag(std::string(name) + "=", tag); !wrong.empty()) {
      return Error{0, "the tag " + std::string(name) + " cannot be deleted: it " + wrong};
    }
    std::erase_if(tags, [name](const config::Tag& known) { return known.name == name; });
  }
  for (const auto& [name, value] : with) {
    const std::string text = std::string(name) + "=" + std::string(value);
    const std::string wrong =
        name.find('=') == std::string_view::npos ? config::read_tag(text, tag) : "has = in its name";
    if (!wrong.empty()) return Error{0, "the tag " + std::string(name) + " cannot be set: it " + wrong};
    std::erase_if(tags, [&](const config::Tag& known) { return known.name == tag.name; });
    tags.push_back(tag);
  }
  if (const auto fits = check_tags(tags); !fits.ok()) return fits.error();
  operator_tags_ = std::move(tags);
  return {};
}

bool GossipDriver::user_event(std::string_view name, Bytes payload, bool coalesce) {
  bool told = false;
  drive([&](Instant now) { told = node_->user_event(now, name, payload, coalesce, outbox_); });
  return told;
}

void GossipDriver::each_refusal(const std::function<void(std::string_view, std::uint64_t)>& visit) const {
  if (node_ == nullptr) return;
  const swim::Counters& swim = node_->swim().counters();
  for (std::size_t i = 0; i < swim.refused.size(); ++i) {
    visit(swim::to_text(static_cast<swim::Refusal>(i)), swim.refused[i]);
  }
  const serf::NodeCounters& serf = node_->counters();
  visit("serf_malformed", serf.malformed);
  visit("serf_unsupported", serf.unsupported);
  visit("queries_old", serf.queries_old);
  visit("filters_refused", serf.filters_refused);
  visit("relays_refused", serf.relays_refused);
  visit("events_refused", serf.events_refused);
  visit("coordinates_refused", serf.coordinates_refused);
  visit("clock_jumps", serf.clock_jumps);
  visit("members_refused", serf.members_refused);
}

void GossipDriver::find_trouble(std::vector<admin::Finding>& out) const {
  if (!unreachable().empty())
    out.push_back({"gossip.advertise", unreachable(), "other members cannot reach this node", "", admin::kError});
  if (std::optional<admin::Finding> open = exposure()) out.push_back(std::move(*open));
  troubles_.tell(loop_.now(), out);
  if (ecs_tags_ != nullptr) ecs_tags_->find_trouble(out);
}

void GossipDriver::log_refused() {
  FixedString<512> text;
  each_refusal([&text](std::string_view name, std::uint64_t count) {
    if (count == 0) return;
    const std::string part = std::string(text.empty() ? "" : " ") + std::string(name) + "=" + std::to_string(count);
    static_cast<void>(text.append(part));
  });
  if (!text.empty())
    log_.info("gossip that was not used, by reason",
              {{"counts", text}, {"reason", "gossip messages dropped since the start"}});
}

}  // namespace shoal::app
