// Fuzzes tokens. Each input is tried as a token, as the ledger's file and as every message of a session. It is also
// read as a script in which four callers talk to a proxy's Guard. The script seals their messages, because the fuzzer
// could not guess a MAC.
#include <array>
#include <string>

#include "announce/route_codec.h"
#include "announce/rule_codec.h"
#include "base/base64.h"
#include "base/check.h"
#include "input.h"
#include "route/claims.h"
#include "target.h"
#include "trust/guard.h"
#include "trust/history.h"
#include "trust/key_follower.h"
#include "unit/trust/fixtures.h"
#include "wire/crc32.h"

namespace {

using namespace shoal;
using namespace shoal::announce;
using namespace shoal::trust;
using namespace shoal::trust::fixtures;

constexpr int kStepsMax = 200;
constexpr std::size_t kSealedPayloadMax = 900;
constexpr std::array<std::string_view, 13> kQueries = {
    kProfileQuery, kAnnounceQuery, kDepartQuery, kRulesQuery,    kSharesQuery, kLedgerQuery, kCallQuery,
    kRoutesQuery,  kSolicitQuery,  kSteerQuery,  kLifelineQuery, kHelloQuery,  kKnockQuery};

void check_token(std::string_view text) {
  const Result<Token> token = parse_token(text);
  if (!token.ok()) return;
  const Grant& grant = token.value().credential.grant;
  SHOAL_ASSERT(grant.kind == Grant::Kind::kTask || grant.kind == Grant::Kind::kOperator);
  for (const std::string& route : routes_in(grant)) SHOAL_ASSERT(allows_route(grant, route));
  for (const std::string& backend : backends_in(grant)) static_cast<void>(allows_backend(grant, backend));
  const Token again = parse_token(make_token(kRoot, grant, token.value().way).value()).value();
  SHOAL_ASSERT(again.credential.grant.encoded == grant.encoded && again.way.seeds == token.value().way.seeds);
}

std::string with_checksum(Bytes fields) {
  std::array<std::uint8_t, 4> checksum{};
  ByteWriter(checksum).u32(wire::crc32(fields));
  return std::string(kTokenPrefix) + base64url_text(as_bytes(fuzz::copy_of(fields).append(as_text(checksum))));
}

void check_ledger(std::string_view file) {
  Ledger first;
  if (!first.load(file, kToday).ok()) return;
  Ledger second;
  SHOAL_ASSERT(second.load(first.file_text(), kToday).value() == 0 && second.file_text() == first.file_text());
  Ledger copy;
  for (Ledger::Page page; !page.message.is_last;) {
    page = first.page_after(page.last_change);
    SHOAL_ASSERT(page.message.is_last || !page.message.lines.empty());
    SHOAL_ASSERT(copy.merge(page.message.lines, kToday) == 0);
  }
  for (const auto& [id, entry] : first.entries()) SHOAL_ASSERT(copy.is_revoked(id) == first.is_revoked(id));
}

void check_key_fetch(std::string_view text) {
  const std::string history = History::from_file(text).file_text();
  SHOAL_ASSERT(History::from_file(history).file_text() == history);
  SHOAL_ASSERT(!remembered_keys_in(credential_of(operator_grant(3)), text).has_value());
  RecordingHost host;
  Ledger ledger;
  const Guard guard(proxy_options(), host, ledger);
  KeyFollower follower({}, guard, ledger, "", {std::string(32, 'k')}, 0);
  SHOAL_ASSERT(follower.answer({}, message_in_frame(text).value_or(text)).message.empty());
}

template <typename Decode>
void check_round_trip(Bytes payload, Decode decode) {
  const auto message = decode(payload);
  if (!message) return;
  const std::string bytes = encoded(*message);
  SHOAL_ASSERT(encoded(decode(as_bytes(bytes)).value()) == bytes);
}

void check_without_rules(Bytes payload) {
  std::vector<std::uint8_t> memory(payload.size());
  const Bytes rest = without_rules(payload, memory);
  SHOAL_ASSERT(!decode_announced_rules(rest).has_value());
  const std::optional<Announcement> before = decode_announcement(payload);
  if (!before) return;
  const Announcement after = decode_announcement(rest).value();
  SHOAL_ASSERT(after.pool == before->pool && after.port == before->port && after.generation == before->generation);
  SHOAL_ASSERT(decode_announced_routes(rest) == decode_announced_routes(payload));
}

/// Checks a message that has passed from a holder of the token for this backend, or from nobody's task if the backend
/// is empty. The route of such a token is BACKEND.com.
void check_passed(std::string_view backend, std::string_view query, Bytes payload) {
  if (query == kAnnounceQuery) {
    const Announcement said = decode_announcement(payload).value();
    SHOAL_ASSERT(!backend.empty() && (said.pool == backend || (said.port == 0 && said.pool.empty())));
    const route::Declaration routes = decode_announced_routes(payload).value_or(route::Declaration{});
    for (const route::ClaimedRoute& claimed : route::claims_of(routes).routes) {
      SHOAL_ASSERT(route::host_of(claimed.route) == std::string(backend) + ".com");
      SHOAL_ASSERT(route::path_of(claimed.route).size() <= 1);
    }
    SHOAL_ASSERT(decode_announced_rules(payload).value_or(share::RulePage{}).rules.empty());
  } else if (query == kDepartQuery) {
    SHOAL_ASSERT(!backend.empty() && decode_departure(payload).value().pool == backend);
  } else if (query == kRulesQuery) {
    SHOAL_ASSERT(decode_rule_page(payload).value().rules.empty());
  } else if (query == kSharesQuery) {
    SHOAL_ASSERT(!decode_shares_request(payload).value_or(SharesRequest{}).rule.has_value());
  } else {
    SHOAL_ASSERT(query == kCallQuery || (query == kLifelineQuery && !backend.empty()));
  }
}

class Script {
 public:
  explicit Script(fuzz::Input& input) : input_(input) { guard_.set_self(now_, "proxy", place(1)); }

  void step() {
    const std::uint8_t choice = input_.u8();
    Caller& caller = callers_[choice / 8 % callers_.size()];
    switch (choice % 8) {
      case 0: connect(caller); break;
      case 1: send_sealed(caller); break;
      case 2: send_plain(); break;
      case 3: now_ += input_.u8() * 250ms; break;
      case 4: spread_rumour(); break;
      case 5: respond(caller); break;
      case 6: static_cast<void>(guard_.ask(now_, {1, any_name(), place(2), kSolicitQuery})); break;
      default: revoke(caller);
    }
    settle();
  }

 private:
  struct Caller {
    Credential credential;
    std::optional<Session> session{};
  };

  std::string any_name() { return "node-" + std::to_string(input_.u8() % 4); }
  Endpoint any_place() { return place(static_cast<std::uint8_t>(1 + input_.u8() % 6)); }
  Bytes any_payload() { return input_.take(std::min<std::size_t>(input_.u16(), kSealedPayloadMax)); }

  static serf::QueryEvent query_of(std::string_view name, std::string_view source, const Endpoint& from,
                                   Bytes payload) {
    serf::QueryEvent query;
    query.ref.reply_to = from;
    SHOAL_ASSERT(query.name.assign(name) && query.source.assign(source) && query.payload.assign(payload));
    return query;
  }

  void connect(Caller& caller) {
    const std::string name = any_name();
    const Endpoint from = any_place();
    const std::uint8_t run = input_.u8();
    const bool is_guest = run >= 200;
    const Hello hello{caller.credential.grant.encoded, 1, run};
    const std::string sealed = seal_hello(caller.credential, hello, name, is_guest ? Endpoint{} : from);
    serf::QueryEvent query = query_of(kHelloQuery, name, from, as_bytes(sealed));
    query.ref.from_observer = is_guest;
    SHOAL_ASSERT(!guard_.on_query(now_, query));
    const Welcome welcome = open_welcome(caller.credential, hello.nonce, as_bytes(host_.responses.back())).value();
    if (welcome.session == 0) return;
    caller.session.emplace(welcome.session, caller.credential.secret, hello.nonce, true, Identity{});
  }

  void send_sealed(Caller& caller) {
    const std::string_view name = kQueries[input_.u8() % kQueries.size()];
    const Bytes payload = any_payload();
    if (!caller.session) return;
    const std::string sealed = caller.session->seal_request(name, payload);
    serf::QueryEvent query = query_of(std::string(kSealedPrefix).append(name), "x", place(9), as_bytes(sealed));
    serf::QueryEvent replay = query;
    const Grant& grant = caller.credential.grant;
    if (guard_.on_query(now_, query) && !is_proxy(grant)) {
      check_passed(ledger_.is_revoked(grant.id) ? "" : grant.backends, name, query.payload.view());
    }
    SHOAL_ASSERT(!guard_.on_query(now_, replay));
  }

  void send_plain() {
    const std::uint8_t choice = input_.u8();
    const std::string name = std::string(choice >= 200 ? kSealedPrefix : "").append(kQueries[choice % kQueries.size()]);
    const std::string source = any_name();
    const Endpoint from = any_place();
    serf::QueryEvent query = query_of(name, source, from, any_payload());
    if (guard_.on_query(now_, query)) check_passed("", query.name, query.payload.view());
  }

  /// Answers the proxy's last query. If that is not for this caller, the response has no seal.
  void respond(Caller& caller) {
    const Bytes payload = any_payload();
    serf::ResponseEvent response;
    response.token = static_cast<serf::QueryToken>(host_.queries.size());
    if (!guard_.awaits(response.token)) return;
    const auto [name, sealed] = host_.queries.back();
    std::optional<Session::Request> request;
    if (caller.session) request = caller.session->open_request(name.substr(kSealedPrefix.size()), as_bytes(sealed));
    const std::string bytes =
        request ? caller.session->seal_response(request->counter, payload) : fuzz::copy_of(payload);
    SHOAL_ASSERT(response.payload.assign(as_bytes(bytes)));
    if (!guard_.on_response(now_, response)) return;
    SHOAL_ASSERT(request.has_value());
    const Grant& grant = caller.credential.grant;
    if (!is_proxy(grant)) check_passed(grant.backends, kAnnounceQuery, response.payload.view());
  }

  void spread_rumour() {
    const std::string name = any_name();
    const Endpoint address = any_place();
    const auto status = static_cast<serf::Status>(input_.u8() % 5);
    const Bytes tags = input_.short_bytes();
    status == serf::Status::kNone ? host_.rumours.erase(name)
                                  : host_.rumours.put(now_, name, {address, tags, status}, {});
    for (const serf::MemberEvent& event : host_.rumours.take_events()) guard_.on_gossip(now_, event);
  }

  void revoke(const Caller& caller) {
    if (is_proxy(caller.credential.grant)) return;
    ledger_.put(caller.credential.grant, kToday);
    guard_.on_ledger_changed(now_);
  }

  void settle() {
    if (guard_.next_deadline() <= now_) guard_.on_deadline(now_);
    SHOAL_ASSERT(guard_.next_deadline() > now_);
    static_cast<void>(guard_.take_events());
    for (const auto& [id, peer] : guard_.roster().peers()) {
      const serf::Member* const member = guard_.members().get(peer.name);
      // A peer that has yet to send its profile may have the row of its predecessor.
      if (member == nullptr || peer.is_proxy() || peer.heard_version == 0) continue;
      SHOAL_ASSERT(member->role() == MemberRole::kTask);
      SHOAL_ASSERT(!ledger_.is_revoked(peer.identity.grant.id) || member->status == serf::Status::kLeft);
    }
  }

  static Options small_options() {
    Options options = proxy_options();
    options.peers_max = 4;
    options.reap_after = 1min;
    return options;
  }

  fuzz::Input& input_;
  Instant now_{};
  RecordingHost host_;
  Ledger ledger_;
  Guard guard_{small_options(), host_, ledger_};
  std::array<Caller, 4> callers_{{{credential_of(task_grant(1, "web.com", "web"))},
                                  {credential_of(task_grant(2, "api.com", "api"))},
                                  {credential_of(operator_grant(3))},
                                  {credential_for(kRoot, proxy_grant())}}};
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes bytes(data, size);
  check_token(as_text(bytes));
  check_token(with_checksum(bytes));
  check_ledger(as_text(bytes));
  check_round_trip(bytes, decode_grant);
  check_round_trip(bytes, decode_token_fields);
  check_round_trip(bytes, decode_hello);
  check_round_trip(bytes, decode_welcome);
  check_round_trip(bytes, decode_peer_profile);
  check_round_trip(bytes, decode_key_request);
  check_round_trip(bytes, decode_cluster_keys);
  check_key_fetch(as_text(bytes));
  check_round_trip(bytes, decode_ledger_page);
  check_round_trip(bytes, decode_call_request);
  check_without_rules(bytes);

  fuzz::Input input(data, size);
  Script script(input);
  for (int steps = 0; steps < kStepsMax && !input.empty(); ++steps) script.step();
  return 0;
}
