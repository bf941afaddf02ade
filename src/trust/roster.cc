#include "trust/roster.h"

#include <algorithm>

#include "trust/dialer.h"
#include "trust/message_filter.h"
#include "trust/unit_grants.h"

namespace shoal::trust {
namespace {

using serf::Status;

// Each miss is counted when its contact is sent, so the fourth means that three have gone unanswered.
constexpr std::uint32_t kMissesIfRumoured = 4;
// If gossip says that a silent peer is alive, only this node may be cut off. It then waits for about half a minute.
constexpr std::uint32_t kMissesIfAlive = 9;
constexpr Duration kRumourInterval = 1s;
// Tasks make the routine contacts, because each query that a node receives costs it some memory. A proxy waits longer,
// and so contacts a task only if that has fallen silent.
constexpr Duration kCallersInterval = 30s;
constexpr Duration kProxysInterval = 45s;
constexpr Duration kLeavingTimeMax = 5s;

}  // namespace

Roster::Roster(const Options& options, const Host& host, const Ledger& ledger, Sessions& sessions)
    : options_(options),
      host_(host),
      ledger_(ledger),
      sessions_(sessions),
      table_(options.peers_max + 1, ByteReader(wire::hmac(options.entropy, {as_bytes("names")})).u64()),
      quota_(options.peers_max) {}

void Roster::set_self(Instant now, std::string_view name, const Endpoint& address, Bytes tags) {
  own_address_ = address;
  if (own_name_ != name) table_.erase(std::exchange(own_name_, name));
  const serf::Member* const self = host_.gossip().get(name);
  table_.put(now, name, {address, tags, Status::kAlive, self == nullptr ? swim::Versions{} : self->versions()}, {});
}

void Roster::set_news(const News& news) {
  const bool is_for_all = news.profile_version != news_.profile_version;
  news_ = news;
  for (const PeerId id : proxies_) reschedule(*find(id));
  if (!is_for_all) return;
  for (auto& [id, peer] : peers_) reschedule(peer);
}

void Roster::clear() {
  while (!peers_.empty()) {
    table_.erase(peers_.begin()->second.name);
    erase(peers_.begin()->second);
  }
}

Peer* Roster::find(PeerId id) {
  const auto known = peers_.find(id);
  return known == peers_.end() ? nullptr : &known->second;
}

const Peer* Roster::named(std::string_view name) const {
  const auto known = by_name_.find(name);
  return known == by_name_.end() ? nullptr : &peers_.find(known->second)->second;
}

Peer* Roster::named(std::string_view name) {
  const auto known = by_name_.find(name);
  return known == by_name_.end() ? nullptr : find(known->second);
}

Peer* Roster::at(const Endpoint& address) {
  const auto known = by_address_.find(address);
  return known == by_address_.end() ? nullptr : find(known->second);
}

// ---- arrivals and departures

bool Roster::contest(const Identity& newcomer) {
  Peer* const holder = at(newcomer.address);
  if (holder == nullptr || !holder->is_alive() || holder->identity.grant.id == newcomer.grant.id) return false;
  // If the holder is dead, HAProxy may be sending its requests to the newcomer's worker. So we admit the newcomer as
  // soon as another process responds at the holder's address, or the holder has missed three attempts.
  if (holder->is_disowned || holder->misses >= kMissesIfRumoured) return false;
  question(*holder);
  return true;
}

bool Roster::is_name_free(const std::string& name, const Identity& newcomer) const {
  if (name == own_name_) return false;
  const Peer* const holder = named(name);
  const bool is_valid = !ledger_.is_revoked(newcomer.grant.id);
  if (holder != nullptr && holder->is_alive()) return is_valid && ledger_.is_revoked(holder->identity.grant.id);
  // A server that an earlier proxy has saved, or whose task is silent, keeps its name for its own service.
  const TokenId token = host_.token_of_server(name).value_or(0);
  if (token == 0 || token == newcomer.grant.id) return true;
  if (!is_valid || ledger_.is_revoked(token)) return is_valid;
  // A service that has got a new token is still the same service.
  const Ledger::Entry* const earlier = ledger_.find(token);
  if (earlier == nullptr) return false;
  const std::vector<std::string> backends = backends_in(earlier->grant);
  return std::all_of(backends.begin(), backends.end(),
                     [&newcomer](const std::string& backend) { return allows_backend(newcomer.grant, backend); });
}

/// Returns a process's own name, and then its fallback names. A restart of this node does not change them, and other
/// members cannot foresee the last one.
Roster::Names Roster::names_of(const Identity& identity) const {
  const wire::Digest alias = wire::hmac(options_.credential.secret,
                                        {as_bytes("name"), to_text(own_address_).bytes(), big_endian(identity.run)});
  return {identity.name, identity.name + "-" + id_text(identity.run).substr(0, 5),
          "node-" + id_text(ByteReader(alias).u64())};
}

bool Roster::has_server(const Identity& newcomer) const {
  const Names names = names_of(newcomer);
  return std::any_of(names.begin(), names.end(),
                     [&](const std::string& name) { return host_.token_of_server(name) == newcomer.grant.id; });
}

std::string Roster::name_for(const Session& session) const {
  const Identity& newcomer = session.other();
  const Names names = names_of(newcomer);
  // If an earlier proxy has saved the newcomer's server under a fallback name, another name would replace that server.
  for (const std::string& name : {names[1], names[2]}) {
    if (host_.token_of_server(name) == newcomer.grant.id && is_name_free(name, newcomer)) return name;
  }
  for (const std::string& name : names) {
    if (is_name_free(name, newcomer)) return name;
  }
  return "node-" + id_text(ByteReader(wire::hmac(options_.entropy, {big_endian(session.id())})).u64());
}

bool Roster::make_room() {
  if (peers_.size() < options_.peers_max) return true;
  Peer* oldest = nullptr;
  for (auto& [id, peer] : peers_) {
    if (is_gone(peer.status) && (oldest == nullptr || peer.status_since < oldest->status_since)) oldest = &peer;
  }
  if (oldest == nullptr) return false;
  table_.erase(oldest->name);
  erase(*oldest);
  return true;
}

bool Roster::find_quota(const Identity& newcomer) {
  const TokenId token = newcomer.grant.id;
  const auto is_used_up = [&] { return quota_.is_used_up(token) || host_.fills_half_of_servers(token); };
  if (options_.reports_only || !is_used_up()) return true;
  // A known task needs no new row, and neither does one that takes the name of its token's dead task.
  const Peer* const known = at(newcomer.address);
  if (known != nullptr && known->identity.run == newcomer.run && known->identity.grant.id == token) return true;
  const Peer* const namesake = named(newcomer.name);
  if (namesake != nullptr && namesake->identity.grant.id == token && (!namesake->is_alive() || namesake == known)) {
    if (host_.token_of_server(newcomer.name).value_or(token) == token) return true;
  }
  // A server from the state file is one that the token already holds.
  for (const std::string& name : names_of(newcomer)) {
    if (named(name) == nullptr && host_.token_of_server(name) == token) return true;
  }
  const auto oldest = left_.lower_bound({token, 0});
  if (oldest == left_.end() || oldest->first != token) return false;
  Peer& gone = *find(oldest->second);
  table_.erase(gone.name);
  erase(gone);
  return !is_used_up();
}

Peer* Roster::add(Session& session) {
  const Identity& identity = session.other();
  Peer* peer = at(identity.address);
  if (peer != nullptr && (peer->identity.run != identity.run || peer->identity.grant.id != identity.grant.id)) {
    peer->is_replaced = true;
    question(*std::exchange(peer, nullptr));
  }
  if (peer == nullptr) {
    const std::string name = name_for(session);
    // The member keeps its row in the table, as it does in gossip if it restarts before its failure is noticed. With
    // another token it is another member, and the rest of this process must hear of that.
    if (Peer* const predecessor = named(name)) {
      if (predecessor->identity.grant.id != identity.grant.id) table_.erase(name);
      erase(*predecessor);
    }
    if (!make_room()) return nullptr;
    ++last_id_;
    peer = &peers_.emplace(last_id_, Peer{last_id_, identity, name}).first->second;
    by_name_[name] = by_address_[identity.address] = peer->id;
    if (peer->is_proxy()) proxies_.insert(peer->id);
    quota_.add(identity.grant.id);
  }
  if (succeeds(identity.grant, peer->identity.grant)) peer->identity.grant = identity.grant;
  peer->has_former_token = false;
  sessions_.erase(peer->sessions[1]);
  peer->sessions = {session.id(), peer->sessions[0]};
  session.peer = peer->id;
  // The peer may have forgotten us.
  peer->told_version = 0;
  peer->told_change.reset();
  peer->is_awaited = false;
  peer->is_disowned = false;
  peer->misses = 0;
  reschedule(*peer);
  return peer;
}

void Roster::erase(Peer& peer) {
  const PeerId id = peer.id;
  for (const SessionId session : peer.sessions) sessions_.erase(session);
  by_name_.erase(peer.name);
  if (at(peer.identity.address) == &peer) by_address_.erase(peer.identity.address);
  schedule_.erase({peer.due_at, id});
  proxies_.erase(id);
  quota_.remove(peer.identity.grant.id);
  left_.erase({peer.identity.grant.id, id});
  peers_.erase(id);
}

void Roster::forget(Instant now, Peer& peer) {
  const std::string name = peer.name;
  erase(peer);
  options_.reports_only ? copy_from_gossip(now, name, own_name_) : table_.erase(name);
}

// ---- evidence

void Roster::on_request(Instant now, Peer& peer) {
  if (peer.is_proxy()) return on_response(now, peer);
  peer.heard_at = now;
  if (peer.misses > 0) peer.is_in_question = true;
  review(now, peer);
}

void Roster::on_response(Instant now, Peer& peer) {
  peer.heard_at = peer.answered_at = now;
  peer.misses = 0;
  peer.is_in_question = false;
  peer.is_disowned = false;
  review(now, peer);
}

void Roster::on_profile(Peer& peer, const announce::PeerProfile& profile) const {
  if (profile.version <= peer.heard_version) return;
  peer.heard_version = profile.version;
  peer.is_leaving = profile.is_leaving;
  peer.keys = profile.keys;
  peer.tags = peer.is_proxy() ? profile.tags : task_tags(as_bytes(profile.tags), peer.identity.grant, options_);
}

void Roster::refuse(Instant now, Peer& peer, std::string refusal) {
  peer.refusal = std::move(refusal);
  review(now, peer);
}

void Roster::question(Peer& peer) {
  peer.is_in_question = true;
  reschedule(peer);
}

void Roster::copy_from_gossip(Instant now, std::string_view name, std::string_view said_by) {
  const serf::Member* const member = host_.gossip().get(name);
  if (member == nullptr) return table_.erase(name);
  table_.put(now, name, {member->endpoint(), member->meta(), member->status, member->versions()}, said_by);
}

void Roster::on_gossip(Instant now, const serf::MemberEvent& event) {
  if (event.name == own_name_) return;
  Peer* const peer = named(event.name);
  if (peer == nullptr || peer->heard_version == 0) {
    if (options_.reports_only) copy_from_gossip(now, event.name, event.detail);
    return;
  }
  const serf::Member* const member = host_.gossip().get(event.name);
  const bool is_alive = member != nullptr && member->status == Status::kAlive;
  // If the proxy only reports, the name may have passed to a task without a token.
  const bool is_superseded = options_.reports_only && is_alive && event.kind == serf::MemberEventKind::kJoin;
  if (peer->status != Status::kAlive && (member == nullptr || is_superseded) && peer->refusal.empty()) {
    return forget(now, *peer);
  }
  // A proxy that has restarted under its old name shows only in such an event.
  if (peer->is_proxy() || (is_alive && peer->status != Status::kAlive)) peer->is_in_question = true;
  review(now, *peer);
}

// ---- verdicts

const serf::Member* Roster::rumour_of(const Peer& peer) const {
  const serf::Member* const member = host_.gossip().get(peer.identity.name);
  return member != nullptr && same_place(member->endpoint(), peer.identity.address) ? member : nullptr;
}

Status Roster::status_of(Instant now, const Peer& peer) const {
  const serf::Member* const member = rumour_of(peer);
  const Status rumour = member == nullptr ? Status::kFailed : member->status;
  if (peer.is_leaving) {
    const bool has_lingered = peer.status == Status::kLeaving && now - peer.status_since >= kLeavingTimeMax;
    return is_gone(rumour) || has_lingered || peer.status == Status::kLeft ? Status::kLeft : Status::kLeaving;
  }
  const bool is_silent = peer.misses >= (rumour == Status::kAlive ? kMissesIfAlive : kMissesIfRumoured);
  if (!is_silent && (peer.misses == 0 || !is_gone(peer.status))) return Status::kAlive;
  const bool has_left = rumour == Status::kLeft || rumour == Status::kLeaving || peer.status == Status::kLeft;
  return has_left ? Status::kLeft : Status::kFailed;
}

Instant Roster::contact_time(const Peer& peer) const {
  if (peer.is_leaving) return kNever;
  if (peer.misses > 0) {
    const Duration wait = wait_for_answer(peer.misses - 1);
    return peer.asked_at + (peer.is_in_question && is_gone(peer.status) ? std::min<Duration>(wait, 1s) : wait);
  }
  const bool lacks_ledger = options_.is_proxy() && peer.is_proxy() && peer.told_change != news_.ledger_change;
  if (peer.told_version != news_.profile_version || lacks_ledger) {
    return peer.is_awaited ? peer.asked_at + wait_for_answer(0) : peer.asked_at;
  }
  // The pause keeps forged hints from making this node flood a peer.
  if (peer.is_in_question) return peer.asked_at + wait_for_answer(0);
  const serf::Member* const member = rumour_of(peer);
  if (member == nullptr || member->status != Status::kAlive) return peer.answered_at + kRumourInterval;
  return peer.heard_at + (options_.is_proxy() ? kProxysInterval : kCallersInterval);
}

void Roster::reschedule(Peer& peer) {
  schedule_.erase({peer.due_at, peer.id});
  peer.due_at = contact_time(peer);
  if (peer.status == Status::kLeaving) peer.due_at = peer.status_since + kLeavingTimeMax;
  if (is_gone(peer.status)) peer.due_at = earlier(peer.due_at, peer.status_since + options_.reap_after);
  schedule_.emplace(peer.due_at, peer.id);
}

void Roster::review(Instant now, Peer& peer) {
  if (peer.heard_version == 0) return peer.misses >= kMissesIfAlive ? forget(now, peer) : reschedule(peer);
  const Status status = status_of(now, peer);
  if (std::exchange(peer.status, status) != status) {
    peer.status_since = now;
    const std::pair key(peer.identity.grant.id, peer.id);
    status == Status::kLeft ? void(left_.insert(key)) : void(left_.erase(key));
  }
  const serf::Member* const member = rumour_of(peer);
  const bool is_reaped = is_gone(status) && now - peer.status_since >= options_.reap_after;
  const bool yields_to_gossip = options_.reports_only && peer.misses >= kMissesIfRumoured;
  if (is_reaped || yields_to_gossip) return forget(now, peer);
  reschedule(peer);
  if (!peer.refusal.empty() && !options_.reports_only) {
    // A refused task keeps its session, so that it can be told why. To the rest of this process it has left.
    if (table_.members().get(peer.name) == nullptr) return;
    return table_.put(now, peer.name, {peer.identity.address, as_bytes(peer.tags), Status::kLeft}, {});
  }
  const swim::Versions versions = member == nullptr ? swim::Versions{} : member->versions();
  table_.put(now, peer.name, {peer.identity.address, as_bytes(peer.tags), status, versions}, own_name_);
}

Peer* Roster::poll(Instant now) {
  while (next_deadline() <= now) {
    const PeerId id = schedule_.begin()->second;
    Peer& peer = *find(id);
    const bool is_contacted = contact_time(peer) <= now;
    if (is_contacted) {
      ++peer.misses;
      peer.asked_at = now;
      peer.is_awaited = true;
      peer.is_in_question = false;
    }
    review(now, peer);
    // A replaced peer only has its misses counted. Its successor would take each contact for a lost session.
    if (Peer* const kept = find(id); is_contacted && kept != nullptr && !kept->is_replaced) return kept;
  }
  return nullptr;
}

}  // namespace shoal::trust
