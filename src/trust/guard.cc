#include "trust/guard.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <utility>

#include "announce/codec.h"
#include "base/safe_text.h"
#include "trust/unit_grants.h"
#include "wire/messages.h"

namespace shoal::trust {
namespace {

constexpr Duration kSweepInterval = 10s;
// The Guard sends at most 3,200 contacts a second, so that their responses fit into the socket's buffer.
constexpr std::size_t kSendsAtOnce = 32;
constexpr Duration kSendPause = 10ms;
constexpr Duration kOwnQueryTimeout = 5s;
// A starting proxy waits at most this long for the other proxies' revocations. A longer wait would keep new tasks out
// whenever another proxy is down.
constexpr Duration kCatchUpTimeMax = 2s;
// A proxy keeps trying the addresses of its former peers for this long after its start.
constexpr Duration kFormerProxiesSoughtFor = 1h;
constexpr Duration kCommandsRememberedFor = 1h;

serf::Route route_if(bool by_stream) { return by_stream ? serf::Route::kStream : serf::Route::kDatagram; }

std::string trouble_in(Bytes greeting, bool is_proxy) {
  if (as_text(greeting) == greeting_text(Greeting::kTokensAreOff)) {
    return "it does not use tokens; start it with --require-token or --trust-report-only";
  }
  if (as_text(greeting) != greeting_text(Greeting::kUnknownSecret)) return {};
  return is_proxy ? "it has another secret; give all proxies the same trust.secret"
                  : "the token was made with a secret that this proxy lacks; get a new one from `shoal token`";
}

}  // namespace

Guard::Guard(Options options, Host& host, Ledger& ledger)
    : options_(std::move(options)),
      host_(host),
      ledger_(ledger),
      verifier_(options_.is_proxy() ? std::make_optional<HelloVerifier>(options_.roots, ledger) : std::nullopt),
      roster_(options_, host, ledger, sessions_),
      filter_(options_, host, verifier()),
      self_{options_.credential.grant} {
  roster_.set_news({profile_.version, ledger_.changes()});
}

std::uint64_t Guard::draw_random() {
  const wire::Digest bytes = wire::hmac(options_.entropy, {as_bytes("random"), big_endian(++draws_)});
  return std::max<std::uint64_t>(ByteReader(bytes).u64(), 1);
}

// ---- this node

void Guard::set_self(Instant now, std::string_view name, const Endpoint& address) {
  self_ = {options_.credential.grant, draw_random(), std::string(name), address};
  std::vector<Endpoint> proxies;
  for (const PeerId id : roster_.proxies()) proxies.push_back(roster_.find(id)->identity.address);
  roster_.clear();
  while (!open_.empty()) close(open_.begin()->first);
  ticket_.clear();
  roster_.set_self(now, name, address, as_bytes(profile_.tags));
  for (const Endpoint& proxy : proxies) hint(now, proxy, {.is_reliable = true});
  started_at_ = earlier(started_at_, now);
  sweep_at_ = now;
}

void Guard::set_tags(Instant now, Bytes tags) {
  if (profile_.tags == as_text(tags)) return;
  profile_.tags = as_text(tags);
  roster_.set_self(now, self_.name, self_.address, tags);
  on_profile_changed();
}

void Guard::replace_token(Instant now, Credential credential) {
  SHOAL_ASSERT(succeeds(credential.grant, options_.credential.grant));
  options_.credential = std::move(credential);
  self_.grant = options_.credential.grant;
  for (const PeerId id : roster_.proxies()) roster_.find(id)->has_former_token = true;
  show_token(now);
}

void Guard::show_token(Instant now) {
  for (const PeerId id : roster_.proxies()) {
    const Peer& proxy = *roster_.find(id);
    if (proxy.has_former_token && proxy.is_alive()) dialer_.hint(now, proxy.identity.address, {false, true, true});
  }
}

bool Guard::has_shown_token() const {
  return std::none_of(roster_.peers().begin(), roster_.peers().end(), [](const auto& row) {
    const Peer& proxy = row.second;
    return proxy.is_alive() && (proxy.has_former_token || proxy.told_version == 0);
  });
}

void Guard::set_keys_mark(const announce::KeysMark& mark) {
  if (std::exchange(profile_.keys, mark) != mark) on_profile_changed();
}

void Guard::leave() {
  profile_.is_leaving = true;
  on_profile_changed();
}

void Guard::permit_key_change(Bytes permit) {
  profile_.key_permit = as_text(permit);
  if (!permit.empty()) on_profile_changed();
}

void Guard::on_profile_changed() { roster_.set_news({++profile_.version, ledger_.changes()}); }

bool Guard::has_told_all() const {
  return std::none_of(roster_.peers().begin(), roster_.peers().end(), [this](const auto& row) {
    return row.second.is_alive() && row.second.told_version != profile_.version;
  });
}

bool Guard::has_live_proxy() const {
  return std::any_of(roster_.proxies().begin(), roster_.proxies().end(),
                     [this](PeerId id) { return roster_.peers().find(id)->second.is_alive(); });
}

void Guard::on_ledger_changed(Instant now) {
  roster_.set_news({profile_.version, ledger_.changes()});
  if (!verifier_ || std::exchange(revocations_seen_, ledger_.revocations()) == ledger_.revocations()) return;
  std::vector<PeerId> revoked;
  for (const auto& [id, peer] : roster_.peers()) {
    if (peer.refusal.empty() && ledger_.is_revoked(peer.identity.grant.id)) revoked.push_back(id);
  }
  for (const PeerId id : revoked) {
    Peer& peer = *roster_.find(id);
    // A solicit makes the task announce itself again, and the answer to that tells it why it is out.
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    const Bytes solicit = announce::encode(announce::Solicitation{draw_random()}, memory);
    send_sealed(now, peer, {0, peer.name, peer.identity.address, announce::kSolicitQuery, solicit});
    roster_.refuse(now, peer, verifier_->refusal_of(peer.identity.grant, true, host_.unix_seconds()));
  }
}

// ---- hints

void Guard::hint(Instant now, const Endpoint& address, Dialer::Hint hint) {
  if (address.port == 0 || same_place(address, self_.address) || profile_.is_leaving) return;
  Peer* const peer = roster_.at(address);
  if (peer == nullptr || peer->is_leaving || is_gone(peer->status)) return dialer_.hint(now, address, hint);
  // If the peer has been restarted, its successor answers that it does not know the session.
  if (hint.is_news) roster_.question(*peer);
  // The next contact with a silent peer may be many seconds away, and a restarted proxy cannot wait that long.
  if (hint.is_news && peer->misses > 1) dialer_.hint(now, address, hint);
}

void Guard::invite(Instant now, const serf::Member& member, bool is_news) {
  if (member.status != serf::Status::kAlive || member.name == self_.name) return;
  if (member.role() == MemberRole::kSidecar) return hint(now, member.endpoint(), {true, false, is_news});
  if (!options_.is_proxy() || member.role() != MemberRole::kTask || knocks_.size() >= options_.peers_max) return;
  const Peer* const peer = roster_.at(member.endpoint());
  if (peer != nullptr && peer->is_alive() && member.name == peer->identity.name) return;
  knocks_.push_back({std::string(member.name.view()), member.endpoint()});
}

void Guard::on_gossip(Instant now, const serf::MemberEvent& event) {
  roster_.on_gossip(now, event);
  const serf::Member* const member = host_.gossip().get(event.name);
  if (member == nullptr) return;
  member->status == serf::Status::kAlive ? invite(now, *member, true) : dialer_.withdraw(member->endpoint());
}

void Guard::on_seed(Instant now, const Endpoint& address) { hint(now, address, {false, true, true}); }

void Guard::sweep(Instant now) {
  sweep_at_ = now + kSweepInterval;
  sessions_.end_idle(now);
  while (!open_.empty() && open_.begin()->second.until <= now) {
    const OpenQuery& open = open_.begin()->second;
    Peer* const peer = open.token == 0 ? nullptr : roster_.at(open.to);
    if (peer != nullptr && peer->answered_at < open.until - kOwnQueryTimeout) roster_.question(*peer);
    close(open_.begin()->first);
  }
  forget_outdated_refusals(now);
  show_token(now);
  const serf::Members& rumours = host_.gossip();
  for (const Slot slot : rumours.slots()) invite(now, rumours[slot], false);
  for (const Endpoint& proxy : std::vector(ledger_.proxies())) {
    if (roster_.at(proxy) == nullptr && now - started_at_ >= kFormerProxiesSoughtFor) {
      ledger_.forget_proxy(proxy);
    } else {
      hint(now, proxy, {.is_reliable = true});
    }
  }
  filter_.forget_if([&](const Refusal& refusal) {
    if (refusal.of == Refusal::Of::kCommand) return now - refusal.at >= kCommandsRememberedFor;
    // A member's query can arrive before gossip knows the member.
    return now - refusal.at >= kSweepInterval && !is_current(refusal);
  });
}

/// A token can become good again, if the clock was ahead or trust.revoked has changed. Its tasks then start anew.
void Guard::forget_outdated_refusals(Instant now) {
  if (!verifier_) return;
  std::vector<PeerId> outdated;
  for (const auto& [id, peer] : roster_.peers()) {
    if (!peer.refusal.empty() && verifier_->refusal_of(peer.identity.grant, false, host_.unix_seconds()).empty()) {
      outdated.push_back(id);
    }
  }
  for (const PeerId id : outdated) roster_.forget(now, *roster_.find(id));
}

bool Guard::is_current(const Refusal& refusal) const {
  if (refusal.of == Refusal::Of::kCommand) return true;
  const Peer* const peer = roster_.named(refusal.node);
  if (peer != nullptr) return peer->is_alive() && !peer->is_proxy() && refusal.at >= peer->status_since;
  const serf::Member* const member = host_.gossip().get(refusal.node);
  return member != nullptr && member->status == serf::Status::kAlive;
}

std::vector<Refusal> Guard::refusals() const {
  std::vector<Refusal> out;
  for (const auto& [key, refusal] : filter_.refusals()) {
    if (is_current(refusal)) out.push_back(refusal);
  }
  if (!options_.reports_only) return out;
  // A member can also get a server by answering a solicit, which the MessageFilter does not see.
  std::set<std::string, std::less<>> listed;
  for (const Refusal& refusal : out) listed.insert(refusal.node);
  const serf::Members& rumours = host_.gossip();
  for (const Slot slot : rumours.slots()) {
    const serf::Member& member = rumours[slot];
    const std::string_view name = member.name.view();
    if (member.status != serf::Status::kAlive || host_.token_of_server(name) != TokenId{0}) continue;
    if (listed.contains(name) || roster_.named(name) != nullptr) continue;
    out.push_back({Refusal::Of::kTask, std::string(name), member.endpoint(),
                   "the proxy requires a token; set SHOAL_TOKEN to the output of `shoal token`"});
  }
  return out;
}

// ---- sending

void Guard::on_deadline(Instant now) {
  if (now >= sweep_at_) sweep(now);
  if (now < paused_until_) return;
  for (std::size_t sent = 0; sent < kSendsAtOnce; ++sent) {
    if (const std::optional<Dialer::Attempt> attempt = dialer_.poll(now)) {
      send_hello(now, *attempt);
    } else if (Peer* const peer = roster_.poll(now)) {
      send_contact(now, *peer);
    } else if (!knocks_.empty()) {
      send_knock(knocks_.front());
      knocks_.pop_front();
    } else {
      return;
    }
  }
  paused_until_ = now + kSendPause;
}

Instant Guard::next_deadline() const {
  const Instant next_send = knocks_.empty() ? earlier(dialer_.next_deadline(), roster_.next_deadline()) : started_at_;
  return earlier(sweep_at_, std::max(next_send, paused_until_));
}

void Guard::send(const OpenQuery& open, const std::string& name, const std::string& payload, serf::Route route,
                 Duration timeout) {
  // serf takes only the first query and the first response with an id. A random id cannot be guessed, so nobody can get
  // in first with a forgery.
  const auto id = static_cast<std::uint32_t>(draw_random() >> 33U);
  const serf::QueryToken query =
      host_.send(open.to, {}, route, {.name = name, .payload = as_bytes(payload), .timeout = timeout, .id = id});
  if (query == 0) return;
  if (open_.size() == serf::OpenQueries::kOpenMax) close(open_.begin()->first);
  open_.emplace(query, open);
}

void Guard::close(serf::QueryToken query) {
  host_.close(query);
  open_.erase(query);
}

void Guard::send_sealed(Instant now, Peer& peer, const Question& question, std::uint64_t told) {
  Session& session = *sessions_.find(peer.sessions[0]);
  const std::string payload = session.seal_request(question.query, question.payload);
  send({question.query, now + question.timeout, peer.identity.address, question.token, session.id(),
        session.last_counter(), told},
       std::string(announce::kSealedPrefix).append(question.query), payload, question.route, question.timeout);
}

void Guard::send_hello(Instant now, const Dialer::Attempt& attempt) {
  if (attempt.has_new_trouble) host_.on_trouble(attempt.to, dialer_.find(attempt.to)->trouble);
  const std::uint64_t nonce = draw_random();
  send({announce::kHelloQuery, now + kOwnQueryTimeout, attempt.to, 0, 0, nonce}, std::string(announce::kHelloQuery),
       key_request(nonce).hello, route_if(attempt.by_stream), kOwnQueryTimeout);
}

void Guard::send_contact(Instant now, Peer& peer) {
  const serf::Route route = route_if(goes_by_stream(peer.misses - 1));
  const bool sends_ledger = options_.is_proxy() && peer.is_proxy() && peer.told_version == profile_.version &&
                            peer.told_change != ledger_.changes();
  if (!sends_ledger) {
    const std::string profile = profile_for(&peer);
    send_sealed(now, peer, {0, {}, {}, announce::kProfileQuery, as_bytes(profile), route}, profile_.version);
    return;
  }
  const Ledger::Page page = ledger_.page_after(peer.told_change.value_or(0));
  const std::string message = announce::encoded(page.message);
  send_sealed(now, peer, {0, {}, {}, announce::kLedgerQuery, as_bytes(message), route}, page.last_change);
}

void Guard::send_knock(const Knock& knock) {
  if (profile_.is_leaving) return;
  host_.close(
      host_.send(knock.to, knock.member, knock.route, {.name = announce::kKnockQuery, .timeout = kOwnQueryTimeout}));
}

bool Guard::ask(Instant now, const Question& question) {
  if (Peer* const peer = roster_.named(question.node)) {
    if (!peer->is_replaced) send_sealed(now, *peer, question);
    return true;
  }
  if (options_.reports_only) return false;
  // The proxy knows this task from its state file.
  if (options_.is_proxy()) send_knock({std::string(question.node), question.to, question.route});
  return true;
}

bool Guard::answer(const serf::QueryRef& query, Bytes payload) {
  if (query.is_for_another) {
    // Anybody can send such a solicit, and the options of a route may hold secrets, so the answer leaves them out.
    const std::optional<announce::Announcement> said = announce::decode_announcement(payload);
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    return said && host_.respond(query, announce::encode(*said, memory));
  }
  if (query.session == 0) return host_.respond(query, payload);
  const Session* const session = sessions_.find(query.session);
  return session != nullptr && host_.respond(query, as_bytes(session->seal_response(query.counter, payload)));
}

// ---- the handshake

announce::KeyRequest Guard::key_request(std::uint64_t nonce) const {
  const announce::Hello hello{options_.credential.grant.encoded, nonce, self_.run, ticket_};
  const Endpoint address = options_.role == Options::Role::kGuest ? Endpoint{} : self_.address;
  return {self_.name, address.port == 0 ? "" : std::string(to_text(address).view()),
          seal_hello(options_.credential, hello, self_.name, address)};
}

std::optional<Guard::KeyCaller> Guard::check_key_request(const announce::KeyRequest& request) const {
  if (!verifier_) return std::nullopt;
  const Endpoint address = Endpoint::parse(request.address).value_or(Endpoint{});
  const std::optional<HelloVerifier::Caller> caller =
      verifier_->open_hello(as_bytes(request.hello), request.name, address);
  if (!caller || caller->hello.run == self_.run) return std::nullopt;
  const Grant& grant = caller->credential.grant;
  const bool has_ticket =
      verifier_->is_ticket_for({grant, caller->hello.run, request.name, address}, caller->hello.ticket);
  return KeyCaller{caller->credential, caller->hello.nonce, address,
                   verifier_->refusal_of(grant, has_ticket, host_.unix_seconds())};
}

bool Guard::is_catching_up(Instant now) const {
  if (now - started_at_ >= kCatchUpTimeMax) return false;
  const auto owes_ledger = [this](PeerId id) { return !roster_.peers().find(id)->second.has_sent_ledger; };
  return !host_.has_joined() || now >= sweep_at_ || dialer_.is_busy() ||
         std::any_of(roster_.proxies().begin(), roster_.proxies().end(), owes_ledger);
}

std::string Guard::refuse_beyond_quota(Instant now, const Identity& task) {
  if (roster_.find_quota(task)) return {};
  std::string reason = "the token " + id_text(task.grant.id) + " has reached its limit of " +
                       std::to_string(Quota(options_.peers_max).limit()) +
                       " tasks or servers, which is half of gossip.members_max; raise that setting on the proxies";
  filter_.note({.node = task.name, .address = task.address, .reason = reason, .at = now, .token = task.grant.id});
  return reason;
}

void Guard::on_hello(Instant now, const serf::QueryEvent& query) {
  serf::QueryRef ref = query.ref;
  ref.relay_factor = 0;  // The welcome must reach nobody but the stated address.
  const Endpoint address = ref.from_observer ? Endpoint{} : ref.reply_to;
  if (!verifier_ || query.source.empty() || query.source.size() > kNodeNameSizeMax + 6) return;
  if (!host_.is_allowed(ref.reply_to.addr) || profile_.is_leaving) return;
  const std::optional<HelloVerifier::Caller> caller =
      verifier_->open_hello(query.payload.view(), query.source, address);
  if (!caller) return void(host_.respond(ref, as_bytes(greeting_text(Greeting::kUnknownSecret))));

  const Grant& grant = caller->credential.grant;
  const Identity identity{caller->credential.grant, caller->hello.run, std::string(query.source.view()), ref.reply_to};
  announce::Welcome welcome{0, self_.run, self_.name, std::string(to_text(self_.address).view())};
  const bool is_guest = ref.from_observer || grant.kind == Grant::Kind::kOperator;
  // A task whose server is already here need not wait, because its server would leave rotation meanwhile.
  const bool is_known = is_proxy(grant) || roster_.has_server(identity);
  const bool must_wait = (!is_known && is_catching_up(now)) || (!is_guest && roster_.contest(identity));
  if (!must_wait && !is_guest) welcome.refusal = refuse_beyond_quota(now, identity);
  if (!must_wait && welcome.refusal.empty() && identity.run != self_.run) {
    Session session(draw_random(), caller->credential.secret, caller->hello.nonce, false, identity);
    session.is_guest = is_guest;
    session.has_ticket = !is_guest && verifier_->is_ticket_for(identity, caller->hello.ticket);
    if (!options_.reports_only)
      welcome.refusal = verifier_->refusal_of(grant, session.has_ticket, host_.unix_seconds());
    welcome.session = session.id();
    sessions_.add(now, std::move(session));
  }
  host_.respond(ref, as_bytes(seal_welcome(caller->credential, caller->hello.nonce, welcome)));
}

void Guard::on_welcome(Instant now, const OpenQuery& hello, Bytes payload) {
  const std::optional<announce::Welcome> welcome = open_welcome(options_.credential, hello.counter, payload);
  if (!welcome) {
    const std::string trouble = trouble_in(payload, is_proxy(options_.credential.grant));
    if (!trouble.empty() && dialer_.on_trouble(hello.to, trouble)) host_.on_trouble(hello.to, trouble);
    return;
  }
  // An earlier attempt has already succeeded.
  if (dialer_.find(hello.to) == nullptr) return;
  const std::optional<Endpoint> address = Endpoint::parse(welcome->address);
  if (!address || welcome->name.empty() || welcome->run == self_.run) return dialer_.on_welcome(hello.to);
  if (welcome->session == 0 && !welcome->refusal.empty()) {
    const std::string trouble = plain_text(welcome->refusal);
    if (dialer_.on_refused(now, hello.to, trouble)) host_.on_trouble(hello.to, trouble);
    return;
  }
  if (welcome->session == 0) return dialer_.on_deferred(now, hello.to);
  dialer_.on_welcome(hello.to);
  dialer_.on_welcome(*address);
  own_refusal_ = plain_text(welcome->refusal);
  // The proxy's own word says where it is. So a member that passes on our hellos does not become our way to the proxy.
  const Identity proxy{proxy_grant(), welcome->run, welcome->name, *address};
  Session* const session =
      sessions_.add(now, {welcome->session, options_.credential.secret, hello.counter, true, proxy});
  if (session != nullptr) roster_.add(*session);
}

// ---- profiles and ledgers

std::string Guard::profile_for(Peer* peer) {
  announce::PeerProfile out = profile_;
  if (!verifier_ || peer == nullptr) return announce::encoded(out);
  if (!peer->is_proxy() && peer->refusal.empty()) out.ticket = verifier_->ticket_for(peer->identity);
  // Gossip can be made to hide a proxy, so proxies name each other. The newest has the first turn.
  std::vector<Endpoint> others;
  for (const PeerId id : roster_.proxies()) {
    const Peer& other = *roster_.find(id);
    if (other.is_alive() && &other != peer) others.push_back(other.identity.address);
  }
  if (peer->told_version != profile_.version) peer->proxies_named = 0;
  if (!others.empty()) {
    out.other_proxy = to_text(others[others.size() - 1 - peer->proxies_named++ % others.size()]).view();
  }
  return announce::encoded(out);
}

void Guard::take_profile(Instant now, Peer& peer, const announce::PeerProfile& profile) {
  const bool is_first = peer.heard_version == 0;
  const bool is_news = profile.version > peer.heard_version;
  roster_.on_profile(peer, profile);
  if (!peer.is_proxy()) return;
  if (!profile.ticket.empty()) ticket_ = profile.ticket;
  if (is_news && !profile.key_permit.empty()) host_.on_key_permit(as_bytes(profile.key_permit));
  if (const std::optional<Endpoint> other = Endpoint::parse(profile.other_proxy)) {
    hint(now, *other, {.is_reliable = true});
  }
  if (!options_.is_proxy()) return;
  peer.is_leaving ? ledger_.forget_proxy(peer.identity.address) : ledger_.remember_proxy(peer.identity.address);
  if (is_first) on_profile_changed();  // Our tasks learn of the new proxy from our next profile.
}

/// A token that was made without a proxy is listed from its first use on, and so is a later grant of a token.
void Guard::list_token(Instant now, const Grant& grant) {
  const Ledger::Entry* const known = ledger_.find(grant.id);
  if (!verifier_ || is_proxy(grant) || (known != nullptr && !succeeds(grant, known->grant))) return;
  ledger_.put(grant);
  on_ledger_changed(now);
  std::vector<PeerId> replaced;
  for (const auto& [id, peer] : roster_.peers()) {
    if (peer.refusal.empty() && ledger_.is_replaced(peer.identity.grant)) replaced.push_back(id);
  }
  for (const PeerId id : replaced) {
    Peer& peer = *roster_.find(id);
    roster_.refuse(now, peer, verifier_->refusal_of(peer.identity.grant, true, host_.unix_seconds()));
  }
}

void Guard::on_profile_query(Instant now, Session& session, const serf::QueryEvent& query) {
  const std::optional<announce::PeerProfile> profile = announce::decode_peer_profile(query.payload.view());
  if (!profile) return;
  const Grant& grant = session.other().grant;
  if (verifier_ && session.peer == 0 && !profile->seeds.empty()) seed_reports_[grant.id] = profile->seeds;
  if (session.is_guest) {
    list_token(now, grant);
    return void(answer(query.ref, as_bytes(profile_for(nullptr))));
  }
  Peer* peer = roster_.find(session.peer);
  if (peer == nullptr) {
    // The caller has proved its address only for the time of the welcome, and another task may have come there since.
    // Other tasks may also have used up the token's quota since the welcome.
    if (roster_.contest(session.other()) || !roster_.find_quota(session.other())) return sessions_.erase(session.id());
    peer = roster_.add(session);
    if (peer == nullptr) return;
    peer->answered_at = session.used_at;
    if (verifier_)
      peer->refusal = verifier_->refusal_of(peer->identity.grant, session.has_ticket, host_.unix_seconds());
    list_token(now, grant);
    // The caller repeats its request until it has the response, which holds our profile.
    peer->told_version = profile_.version;
  }
  take_profile(now, *peer, *profile);
  answer(query.ref, as_bytes(profile_for(peer)));
  roster_.on_request(now, *peer);
}

void Guard::on_ledger_query(Instant now, Peer& peer, const serf::QueryEvent& query) {
  const std::optional<announce::LedgerPage> page = announce::decode_ledger_page(query.payload.view());
  if (!page || !options_.is_proxy() || !peer.is_proxy()) return;
  ledger_.merge(page->lines, host_.unix_seconds());
  peer.has_sent_ledger = peer.has_sent_ledger || page->is_last;
  answer(query.ref, {});
  roster_.on_request(now, peer);
  on_ledger_changed(now);
}

// ---- receiving

bool Guard::on_query(Instant now, serf::QueryEvent& query) {
  if (query.name.view().starts_with(announce::kSealedPrefix)) return on_sealed_query(now, query);
  if (query.name == announce::kHelloQuery) {
    on_hello(now, query);
    return false;
  }
  return on_plain_query(now, query);
}

bool Guard::on_plain_query(Instant now, serf::QueryEvent& query) {
  // The answer to such a query only shows another cluster's proxy that its task no longer has this address.
  if (query.ref.is_for_another) return true;
  const bool is_invitation = query.name == announce::kKnockQuery || query.name == announce::kSolicitQuery;
  if (is_invitation && !options_.is_proxy()) hint(now, query.ref.reply_to, {.is_news = true});
  if (is_invitation) return false;
  if (Peer* const peer = roster_.named(query.source); peer != nullptr && options_.reports_only) {
    // Either the query is forged, or a task without a token has taken the peer's place. The peer's silence will tell.
    if (!peer->is_leaving) {
      roster_.question(*peer);
      return false;
    }
  }
  return pass_filter(now, {query.source, query.ref.reply_to}, query);
}

bool Guard::on_sealed_query(Instant now, serf::QueryEvent& query) {
  Session* const session = sessions_.find(Session::id_in(query.payload.view()));
  if (session == nullptr) {
    host_.respond(query.ref, as_bytes(Session::kUnknown));
    if (options_.role == Options::Role::kTask) dialer_.hint(now, query.ref.reply_to, {.is_news = true});
    return false;
  }
  const std::string name(query.name.view().substr(announce::kSealedPrefix.size()));
  const std::optional<Session::Request> request = session->open_request(name, query.payload.view());
  if (!request) return false;
  if (session->is_guest) session->used_at = now;
  query.name = std::string_view(name);
  SHOAL_ASSERT(query.payload.assign(request->payload));
  query.ref.session = session->id();
  query.ref.counter = request->counter;
  query.ref.is_for_another = false;
  if (!session->is_guest) query.ref.reply_to = session->other().address;

  if (name == announce::kProfileQuery) {
    on_profile_query(now, *session, query);
    return false;
  }
  if (session->is_guest) {
    query.source = std::string_view(session->other().name);
    return pass_filter(now, {query.source, query.ref.reply_to, &session->other().grant, {}, true}, query);
  }
  Peer* const peer = roster_.find(session->peer);
  if (peer == nullptr || peer->is_replaced) return false;
  if (name == announce::kLedgerQuery) {
    on_ledger_query(now, *peer, query);
    return false;
  }
  query.source = std::string_view(peer->name);
  const bool passes =
      pass_filter(now, {peer->name, peer->identity.address, &peer->identity.grant, peer->refusal}, query);
  roster_.on_request(now, *peer);
  return passes;
}

bool Guard::pass_filter(Instant now, const Sender& sender, serf::QueryEvent& query) {
  const MessageFilter::Verdict verdict = filter_.on_query(now, sender, query.name, query.payload);
  if (verdict.answer) answer(query.ref, as_bytes(*verdict.answer));
  return verdict.passes;
}

Result<Grant> Guard::grant_of(const serf::QueryRef& query) {
  const Session* const session = sessions_.find(query.session);
  if (session == nullptr || !verifier_) return Error{0, "the command has no token"};
  const std::string refusal = verifier_->refusal_of(session->other().grant, false, host_.unix_seconds());
  if (!refusal.empty()) return Error{0, refusal};
  return session->other().grant;
}

std::optional<std::uint64_t> Guard::on_response(Instant now, serf::ResponseEvent& response) {
  const OpenQuery open = open_.find(response.token)->second;
  if (response.ack) return std::nullopt;
  if (open.query == announce::kHelloQuery) {
    close(response.token);
    on_welcome(now, open, response.payload.view());
    return std::nullopt;
  }
  const Session* const session = sessions_.find(open.session);
  Peer* const peer = session == nullptr ? nullptr : roster_.find(session->peer);
  if (peer == nullptr || peer->is_replaced) return std::nullopt;
  const std::optional<Bytes> payload = session->open_response(open.counter, response.payload.view());
  if (!payload) {
    const bool is_lost = as_text(response.payload.view()) == Session::kUnknown && peer->sessions[0] == open.session;
    // We believe this response although it has no MAC, because it repeats our query's random id. Only the process that
    // has the peer's address has seen that id.
    if (is_lost) peer->is_disowned = true;
    if (is_lost && peer->is_proxy()) dialer_.hint(now, open.to, {false, true, true});
    return std::nullopt;
  }
  close(response.token);
  SHOAL_ASSERT(response.payload.assign(*payload));
  response.from = std::string_view(peer->name);

  bool passes = false;
  if (open.query == announce::kProfileQuery) {
    // The peer takes up a new session only when our profile arrives in it.
    if (open.session == peer->sessions[0]) peer->told_version = std::max(peer->told_version, open.told);
    peer->is_awaited = false;
    if (const auto profile = announce::decode_peer_profile(response.payload.view())) take_profile(now, *peer, *profile);
  } else if (open.query == announce::kLedgerQuery) {
    peer->told_change = std::max(peer->told_change.value_or(0), open.told);
    peer->is_awaited = false;
  } else if (open.token != 0) {
    const Sender sender{peer->name, peer->identity.address, &peer->identity.grant, peer->refusal};
    passes = filter_.on_response(now, sender, open.query, response.payload);
  }
  roster_.on_response(now, *peer);
  return passes ? std::optional(open.token) : std::nullopt;
}

}  // namespace shoal::trust
