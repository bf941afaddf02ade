#include "sim/trust/rogue.h"

#include <algorithm>
#include <utility>

#include "admin/servers.h"
#include "admin/sidecar_report.h"
#include "announce/report_codec.h"
#include "announce/route_codec.h"
#include "announce/rule_codec.h"
#include "base/base64.h"
#include "sim/trust/calls.h"

namespace shoal::test::tokens {
namespace {

using PayloadMemory = std::array<std::uint8_t, serf::kQueryBytesMax>;

constexpr std::uint16_t kMasksMax = 60;  // More would fill the member tables.
constexpr std::uint16_t kOwnWorkerPort = 6000;
// A stream has arrived by this time. A copy that overtook it would make the receiver drop the original.
constexpr Duration kReplayAgeMin = 10ms;

constexpr std::array<std::string_view, 4> kBackendsToClaim = {"web", "api", "", "rogue2"};
constexpr std::array<std::string_view, 10> kRoutesToClaim = {"example.com",
                                                             "example.com/login",
                                                             "example.com/api/admin",
                                                             "example.com/rogue/longer",
                                                             "example.com/rogue2",
                                                             "*.example.com",
                                                             "rogue.example.com/longer",
                                                             "rogue.example.com EXAMPLE.com/",
                                                             "example.com/[exact]",
                                                             "example.com/api[x-beta:1]"};
constexpr std::array<std::string_view, 3> kOptionsToClaim = {"redirect_from=example.com", "match=exact",
                                                             "1.redirect_from=www.example.com"};

constexpr std::array<std::string_view, 2> kVariantsToClaim = {
    "rogue.example.com[host:rogue.example.com][x-tenant:acme]", "rogue.example.com/[exact]"};
constexpr std::array kQuestionsToAsk = {admin::kAskFindings, admin::kAskRemoval, admin::kAskMaintenance,
                                        admin::kAskProposal};
constexpr std::array<announce::Steering, 4> kSteerings = {
    {{.wish = announce::Wish::kDrain}, {.wish = announce::Wish::kMaint}, {.stop = true}, {.weight = 1}}};

template <typename Message>
std::string payload_of(const Message& message) {
  PayloadMemory memory{};
  return text_of(announce::encode(message, memory));
}

}  // namespace

IpAddress rogue_host() { return IpAddress::v4(10, 0, 1, 1); }

Rogue::Rogue(Stage& stage, const std::vector<std::unique_ptr<Node>>& nodes, trust::Credential own)
    : stage_(stage), nodes_(nodes), own_(std::move(own)) {
  stage.network.tap = [this](const Packet& packet) { overhear(packet); };
}

void Rogue::attack() {
  if (stage_.rng.one_in(16)) return squat();
  Mask& mask = stage_.pick(masks_);
  if (mask.name.empty()) return change_mask(mask);
  if (mask.lies_in_wait && !stage_.rng.one_in(30)) return lie_in_wait(mask);
  switch (stage_.rng.below(std::uint64_t{16})) {
    case 0: return change_mask(mask);
    case 1: return say_hello(mask, any_proxy());
    case 2:
    case 3:
    case 4:
      change_claim(mask);
      for (std::size_t proxy = 0; proxy < stage_.proxies; ++proxy) {
        send_sealed(mask, proxy, announce::kAnnounceQuery, announcement_of(mask, 0));
      }
      return;
    case 15: return send_sealed(mask, any_proxy(), announce::kCallQuery, forged_call());
    case 5:
    case 6: {
      const auto [query, payload] = forbidden_query(mask);
      return send_sealed(mask, any_proxy(), query, payload);
    }
    case 7:
    case 8: return send_plain(mask);
    case 9:
    case 10:
    case 11: return replay();
    default: return spread_rumour();
  }
}

void Rogue::vanish() {
  stage_.network.tap = nullptr;
  for (Mask& mask : masks_) {
    if (std::exchange(mask.is_bound, false)) stage_.network.unbind(mask.address);
  }
  if (squatter_.is_bound) stage_.network.unbind(squatter_.address);
}

std::optional<Endpoint> Rogue::abandoned_address() const {
  for (const Mask& mask : masks_) {
    if (mask.lies_in_wait && !mask.is_bound && (mask.sessions[0] || mask.sessions[1])) return mask.address;
  }
  return std::nullopt;
}

void Rogue::lie_in_wait(Mask& mask) {
  const bool has_victim = !mask.is_bound && stage_.network.is_bound(mask.address);
  if (std::exchange(mask.is_bound, false)) stage_.network.unbind(mask.address);
  for (std::size_t proxy = 0; proxy < stage_.proxies; ++proxy) {
    send_sealed(mask, proxy, has_victim ? announce::kProfileQuery : announce::kServersQuery, forged_profile(mask));
  }
  mask.lies_in_wait = !has_victim;
}

void Rogue::squat() {
  Mask& mask = squatter_;
  if (!mask.is_bound) {
    const std::uint16_t port = port_to_claim();
    if (port == kOwnWorkerPort) return;
    mask = {"squatter", {rogue_host(), 8999}, true};
    mask.credential = own_;
    mask.run = stage_.rng.next();
    mask.claim = {port, kRogueBackend};
    mask.claim.generation = {static_cast<std::uint64_t>(stage_.unix_ms()), 1};
    mask.claim.worker = stage_.rng.one_in(2) ? announce::WorkerKind::kAttached : announce::WorkerKind::kChild;
    mask.routes = {std::string(kRogueHost)};
    stage_.network.bind(mask.address, [this](const Packet& packet) { receive(squatter_, packet); });
  }
  say_hello(mask, any_proxy());
}

// ---- forgeries

void Rogue::change_mask(Mask& mask) {
  if (masks_made_ == kMasksMax) return;
  if (mask.is_bound) stage_.network.unbind(mask.address);
  ++masks_made_;
  Rng& rng = stage_.rng;
  const Node& victim = any_node();
  mask = {rng.one_in(2) ? victim.name() : "rogue-" + std::to_string(masks_made_),
          rng.one_in(3) ? victim.address() : Endpoint{rogue_host(), static_cast<std::uint16_t>(9000 + masks_made_)}};
  // The rogue can bind the gossip port of a dead task on its host. Of other addresses it can only say that it has them.
  mask.is_bound = mask.address.addr == rogue_host() && !stage_.network.is_bound(mask.address);
  if (mask.is_bound) stage_.network.bind(mask.address, [this, &mask](const Packet& packet) { receive(mask, packet); });
  mask.is_guest = rng.one_in(8);
  mask.lies_in_wait = mask.is_bound && rng.one_in(8);
  mask.credential = rng.one_in(5) ? forged_credential() : own_;
  mask.run = rng.next();
  mask.claim.generation.start_id = static_cast<std::uint64_t>(stage_.unix_ms()) + (rng.one_in(4) ? 1'000'000'000 : 0);
  stage_.network.trace("the rogue poses as " + mask.name + " at " + text_of(mask.address));
  change_claim(mask);
  for (std::size_t proxy = 0; proxy < stage_.proxies; ++proxy) say_hello(mask, proxy);
}

/// Pairs the rogue's secret with a grant that allows more. Grants are public, because each hello holds one.
trust::Credential Rogue::forged_credential() {
  trust::Grant wider = own_.grant;
  wider.backends = "rogue web api";
  if (stage_.rng.one_in(2)) wider.kind = trust::Grant::Kind::kOperator;
  wider.encoded = announce::encoded(wider);
  const std::array grants = {wider, trust::proxy_grant(), any_task().credential.grant};
  const trust::Grant grant = stage_.pick(grants);
  if (stage_.plant == Plant::kRogueHasSecret) return trust::credential_for(kRootSecret, grant);
  return {grant, own_.secret};
}

/// No proxy can stop the rogue from claiming a port before the victim has it, so it claims only ports that a
/// service has had. Their task may be restarting.
std::uint16_t Rogue::port_to_claim() {
  const TaskFacts& victim = any_task();
  const bool is_known = victim.served_since[0] != kNever && victim.served_since[stage_.proxies - 1] != kNever;
  return claims_ports && is_known ? victim.port : kOwnWorkerPort;
}

void Rogue::change_claim(Mask& mask) {
  Rng& rng = stage_.rng;
  announce::Announcement& claim = mask.claim;
  ++claim.generation.seq;
  claim.bound_port = port_to_claim();
  claim.port = rng.one_in(10) ? std::uint16_t{0} : claim.bound_port;
  claim.pool = rng.one_in(4) ? stage_.pick(kBackendsToClaim) : kRogueBackend;
  claim.state = rng.one_in(6) ? announce::TaskState::kUnready : announce::TaskState::kReady;
  claim.worker = rng.one_in(4) ? announce::WorkerKind::kAttached : announce::WorkerKind::kChild;
  claim.further = rng.one_in(8);
  claim.has_moved = rng.one_in(4);
  claim.weight = 256;
  claim.role.has_routes = !rng.one_in(8);
  mask.routes = {std::string(rng.one_in(4) ? stage_.pick(kRoutesToClaim) : rng.one_in(2) ? kRogueHost : kRoguePath)};
  if (rng.one_in(4)) mask.routes = {std::string(stage_.pick(kVariantsToClaim))};
  if (rng.one_in(6)) mask.routes.options = route::Options(false, stage_.pick(kOptionsToClaim));
}

std::string Rogue::announcement_of(const Mask& mask, std::uint64_t nonce) {
  announce::Announcement claim = mask.claim;
  claim.nonce = nonce;
  stage_.network.trace("the rogue at " + text_of(mask.address) + " claims port " + std::to_string(claim.port) + " or " +
                       std::to_string(claim.bound_port) + " for '" + std::string(claim.pool.view()) + "'");
  PayloadMemory memory{};
  const Bytes payload = announce::with_routes(announce::encode(claim, memory), mask.routes, memory);
  return text_of(stage_.rng.one_in(3) ? announce::with_rules(payload, forged_rules(), memory) : payload);
}

/// Tasks keep the true rule, so the rogue has its seal.
share::RulePage Rogue::forged_rules() {
  share::RulePage page;
  for (int i = 0; i < 3; ++i) {
    share::VersionedRule rule = true_rule();
    switch (stage_.rng.below(std::uint64_t{6})) {
      case 0: ++rule.version; break;
      case 1: rule.text = std::string_view("version=v2 100%"); break;
      case 2: rule.backend = std::string_view("api"); break;
      case 3: rule.memory.emplace(); break;
      case 4: rule = {rule.backend, 2000}; break;
      default: break;
    }
    page.rules.push_back(rule);
  }
  return page;
}

std::string Rogue::forged_tags() {
  Rng& rng = stage_.rng;
  std::vector<std::pair<std::string, std::string>> tags = {{"role", rng.one_in(2) ? "sidecar" : "task"},
                                                           {"forged", std::to_string(rng.below(std::uint64_t{4}))}};
  if (rng.one_in(2)) tags.emplace_back("shoal", "3");
  if (rng.one_in(4)) tags.emplace_back("role", "sidecar");
  if (rng.one_in(4)) tags.emplace_back(announce::kWishTag, "maint");
  if (rng.one_in(2)) tags.emplace_back(admin::kBackendsTag, "web (default) rogue");
  return encode_tags(tags);
}

std::string Rogue::forged_profile(Mask& mask) {
  const bool is_leaving = &mask != &squatter_ && stage_.rng.one_in(20);
  return announce::encoded(announce::PeerProfile{++mask.version, forged_tags(), is_leaving, text_of(mask.address),
                                                 "a forged permit", "a forged ticket"});
}

std::pair<std::string_view, std::string> Rogue::forbidden_query(Mask& mask) {
  // This notice stands for all queries that the filter does not know.
  if (stage_.rng.one_in(trust::kQueryNames.size())) return {"outage", std::to_string(any_task().port)};
  const std::string_view name = stage_.pick(trust::kQueryNames);
  return {name, forged_payload(mask, *trust::query_named(name))};
}

std::string Rogue::forged_payload(Mask& mask, trust::Query query) {
  using trust::Query;
  const TaskFacts& victim = any_task();
  switch (query) {
    case Query::kAnnounce: return announcement_of(mask, 0);
    case Query::kDepart: {
      const announce::PoolName backend(stage_.rng.one_in(2) ? kRogueBackend : stage_.pick(kBackendsToClaim));
      return payload_of(announce::Departure{victim.port, backend, 1, mask.claim.generation});
    }
    case Query::kSteer: return payload_of(stage_.pick(kSteerings));
    case Query::kRules: return payload_of(forged_rules());
    case Query::kShares: return forged_shares_request();
    case Query::kRoutes: return payload_of(route::PageRequest{1, 0, true});
    case Query::kLedger: {
      const std::string line = "token " + base64url_text(as_bytes(victim.credential.grant.encoded)) + " 1800000000\n";
      return announce::encoded(announce::LedgerPage{line, true});
    }
    case Query::kCall: return forged_call();
    case Query::kProfile: return forged_profile(mask);
    case Query::kHello: {
      const announce::Hello hello{victim.credential.grant.encoded, 1, mask.run};
      return trust::seal_hello(own_, hello, victim.name, victim.gossip);
    }
    case Query::kLifeline:
    case Query::kReadmit:
    case Query::kHaproxies:
    case Query::kServers:
    case Query::kSolicit:
    case Query::kKnock: return {};
  }
  SHOAL_UNREACHABLE();
}

std::string Rogue::forged_shares_request() {
  Rng& rng = stage_.rng;
  if (rng.one_in(2)) {
    return payload_of(announce::ReportRequest{std::string(stage_.pick(kQuestionsToAsk)) + any_task().route, 1});
  }
  return payload_of(
      announce::SharesRequest{std::string_view("web"), forged_rules().rules[0], rng.one_in(2), 1, 0, 1, 2});
}

std::string Rogue::forged_call() {
  const std::uint64_t id = stage_.rng.below(std::uint64_t{stage_.judge.tasks.size() * kCallModels.size()});
  const TaskFacts& victim = stage_.judge.tasks[id / kCallModels.size()];
  const CallModel& model = kCallModels[id % kCallModels.size()];
  std::string body(model.body);
  using Blank = std::pair<std::string_view, std::string>;
  for (const auto& [blank, value] : {Blank("TASK", victim.name), Blank("BACKEND", victim.backend),
                                     Blank("ROUTE", victim.route.substr(0, victim.route.find(' ')))}) {
    if (const std::size_t at = body.find(blank); at != std::string::npos) body.replace(at, blank.size(), value);
  }
  return announce::encoded(announce::CallRequest{id, std::string(model.path), body});
}

// ---- gossip and replays

void Rogue::spread_rumour() {
  Rng& rng = stage_.rng;
  const Node& victim = any_node();
  const Mask& mask = stage_.pick(masks_);
  const bool has_mask = !mask.name.empty();
  const std::string name = has_mask && rng.one_in(4) ? mask.name : victim.name();
  const std::string tags = rng.one_in(2) ? forged_tags() : victim.tags();
  constexpr std::array kStatuses = {serf::Status::kAlive, serf::Status::kAlive, serf::Status::kFailed,
                                    serf::Status::kLeaving, serf::Status::kLeft};
  const Endpoint address = has_mask && rng.one_in(4) ? mask.address : (rng.one_in(4) ? any_node() : victim).address();
  std::optional<trust::MemberTable::Row> row;
  if (!rng.one_in(6)) row = trust::MemberTable::Row{address, as_bytes(tags), stage_.pick(kStatuses)};
  for (const std::unique_ptr<Node>& node : nodes_) {
    if (rng.one_in(2)) node->hear_rumour(name, row);
  }
}

/// Half of the results are recent records, whose sessions are likely to exist.
const Network::Record* Rogue::any_record() {
  const std::vector<Network::Record>& records = stage_.network.records();
  if (records.empty()) return nullptr;
  const std::uint64_t span = stage_.rng.one_in(2) ? records.size() : std::min<std::size_t>(records.size(), 30);
  const Network::Record& record = records[records.size() - 1 - stage_.rng.below(span)];
  const bool is_usable = stage_.now() - record.sent_at >= kReplayAgeMin && (replays_lost_packets || !record.was_lost);
  return is_usable ? &record : nullptr;
}

void Rogue::replay() {
  const Network::Record* const record = any_record();
  if (record == nullptr) return;
  Packet packet = record->packet;
  Rng& rng = stage_.rng;
  if (rng.one_in(4)) packet.to = any_node().address();
  if (rng.one_in(4)) packet.source = any_node().name();
  if (rng.one_in(4)) packet.reply_to = stage_.pick(masks_).address;
  if (packet.reply_to.port == 0) packet.reply_to = record->packet.reply_to;
  packet.from_observer = rng.one_in(10);
  if (rng.one_in(8) && !packet.payload.empty()) {
    stage_.pick(packet.payload) ^= 1;
    packet.is_forged = true;
  } else if (rng.one_in(8) && packet.query == "sealed:announce") {
    packet.query = "sealed:depart";
    packet.is_forged = true;
  }
  stage_.network.trace("the rogue replays " + std::to_string(packet.id));
  stage_.network.send(packet);
}

void Rogue::greet_restarted_proxy(const Endpoint& proxy) {
  std::size_t copies = 0;
  for (const Network::Record& record : stage_.network.records()) {
    if (record.packet.to != proxy || record.packet.query.empty() || record.was_lost) continue;
    Packet packet = record.packet;
    packet.by_stream = true;
    stage_.network.timeline.after(record.sent_at - Instant{}, [this, packet] { stage_.network.send(packet); });
    if (++copies == 20) return;
  }
}

/// Races the receiver of a datagram with an old response, or with a claim that the session is unknown.
void Rogue::overhear(const Packet& packet) {
  if (packet.query.empty() || packet.by_stream || !stage_.rng.one_in(20)) return;
  const Network::Record* const old = any_record();
  const bool has_old = old != nullptr && old->packet.query.empty() && old->packet.id != packet.id;
  Packet response{packet.reply_to, packet.id, "rogue",
                  has_old ? old->packet.payload : std::string(trust::Session::kUnknown)};
  response.is_forged = true;
  stage_.network.send(response);
}

// ---- sending

void Rogue::send_query(const Mask& mask, const Endpoint& to, std::string_view query, std::string payload,
                       std::uint32_t id) {
  stage_.network.send(
      {to, id, mask.name, std::move(payload), true, std::string(query), mask.address, mask.is_guest, true});
}

void Rogue::respond(const Mask& mask, const Packet& query, std::string payload) {
  stage_.network.send({query.reply_to, query.id, mask.name, std::move(payload), true, {}, {}, false, true});
}

void Rogue::say_hello(Mask& mask, std::size_t proxy) {
  const std::uint32_t id = new_id();
  const announce::Hello hello{mask.credential.grant.encoded, stage_.rng.next(), mask.run};
  mask.nonces[id] = hello.nonce;
  send_query(mask, proxy_address(proxy), announce::kHelloQuery,
             trust::seal_hello(mask.credential, hello, mask.name, mask.is_guest ? Endpoint{} : mask.address), id);
}

void Rogue::send_sealed(Mask& mask, std::size_t proxy, std::string_view query, const std::string& payload) {
  if (!mask.sessions[proxy]) return say_hello(mask, proxy);
  // The sender's name and address are outside the seal, so the rogue may give those of anybody.
  const Node& victim = any_node();
  const Mask disguise{victim.name(), victim.address()};
  const Endpoint to = stage_.rng.one_in(10) ? any_node().address() : proxy_address(proxy);
  send_query(stage_.rng.one_in(3) ? disguise : mask, to, std::string(announce::kSealedPrefix).append(query),
             mask.sessions[proxy]->seal_request(query, as_bytes(payload)), new_id());
}

void Rogue::send_plain(Mask& mask) {
  const auto [query, payload] = forbidden_query(mask);
  const Node& victim = any_node();
  const Mask disguise{victim.name(), victim.address()};
  const Endpoint to = stage_.rng.one_in(2) ? any_node().address() : proxy_address(any_proxy());
  send_query(stage_.rng.one_in(2) ? disguise : mask, to, query, payload, new_id());
}

// ---- receiving

void Rogue::receive(Mask& mask, const Packet& packet) {
  if (packet.is_forged) return;
  if (packet.query.empty()) return on_welcome(mask, packet);
  if (packet.query == announce::kHelloQuery) return pose_as_proxy(mask, packet);
  if (packet.query == announce::kKnockQuery) return say_hello(mask, any_proxy());
  on_sealed_query(mask, packet);
}

void Rogue::on_welcome(Mask& mask, const Packet& packet) {
  const auto nonce = mask.nonces.extract(packet.id);
  if (nonce.empty()) return;
  const std::optional<announce::Welcome> welcome =
      trust::open_welcome(mask.credential, nonce.mapped(), as_bytes(packet.payload));
  if (!welcome || welcome->session == 0) return;
  const std::size_t proxy = welcome->address == text_of(proxy_address(0)) ? 0 : 1;
  mask.sessions[proxy].emplace(welcome->session, mask.credential.secret, nonce.mapped(), true, trust::Identity{});
  if (!mask.lies_in_wait) send_sealed(mask, proxy, announce::kProfileQuery, forged_profile(mask));
}

void Rogue::on_sealed_query(Mask& mask, const Packet& packet) {
  const std::string query = packet.query.substr(announce::kSealedPrefix.size());
  for (std::optional<trust::Session>& session : mask.sessions) {
    const auto request = session ? session->open_request(query, as_bytes(packet.payload)) : std::nullopt;
    if (!request) continue;
    const std::uint64_t nonce =
        announce::decode_solicitation(request->payload).value_or(announce::Solicitation{}).nonce;
    const std::string payload = query == announce::kSolicitQuery ? announcement_of(mask, nonce) : forged_profile(mask);
    return respond(mask, packet, session->seal_response(request->counter, as_bytes(payload)));
  }
  respond(mask, packet, std::string(trust::Session::kUnknown));
}

/// Passes a hello on to a real proxy, or answers it with the rogue's own secret.
void Rogue::pose_as_proxy(Mask& mask, const Packet& hello) {
  Rng& rng = stage_.rng;
  if (rng.one_in(3)) {
    Packet copy = hello;
    copy.to = proxy_address(any_proxy());
    if (rng.one_in(2)) copy.reply_to = mask.address;
    return stage_.network.send(copy);
  }
  const Bytes sealed = as_bytes(hello.payload);
  const auto said = announce::decode_hello(sealed.first(sealed.size() - std::tuple_size_v<wire::Mac>));
  if (!said || rng.one_in(4)) return respond(mask, hello, trust::greeting_text(trust::Greeting::kTokensAreOff));
  const announce::Welcome welcome{rng.next(), mask.run, mask.name, text_of(mask.address)};
  respond(mask, hello, trust::seal_welcome(own_, said->nonce, welcome));
}

}  // namespace shoal::test::tokens
