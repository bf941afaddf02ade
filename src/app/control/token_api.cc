#include "app/control/token_api.h"

#include <algorithm>
#include <array>

#include "app/common/trust_settings.h"
#include "base/base64.h"
#include "base/safe_text.h"
#include "reactor/system.h"
#include "route/route.h"
#include "trust/issuer.h"

namespace shoal::app {
namespace {

// This covers a proxy's first three attempts to reach another one.
constexpr Duration kRevocationWaitMax = 3s;
constexpr Duration kRevocationPollInterval = 10ms;
constexpr std::size_t kRevocationsWaitingMax = 64;
// So many addresses leave room for gossip.join among a token's seeds.
constexpr std::size_t kProxiesInTokenMax = 12;

std::int64_t unix_seconds_now() { return reactor::wall_clock_ms() / 1000; }

std::optional<trust::Grant> grant_in(const admin::Revocation& request, const trust::Ledger& ledger) {
  const trust::TokenId id = trust::parse_id(request.id).value_or(0);
  if (const trust::Ledger::Entry* const entry = ledger.find(id)) return entry->grant;
  std::array<std::uint8_t, trust::Grant::kBytesMax> memory{};
  const std::size_t size = base64url_decode(request.grant, memory).value_or(0);
  const std::optional<trust::Grant> grant = announce::decode_grant(Bytes(memory).first(size));
  return grant && id != 0 && grant->id == id ? grant : std::nullopt;
}

}  // namespace

TokenApi::TokenApi(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
                   HaproxyDirectory& haproxies, admin::ApiDispatcher& api)
    : loop_(loop),
      config_(config),
      log_(log),
      gossip_(gossip),
      haproxies_(haproxies),
      trust_(*gossip.trust()),
      timer_(loop, [this] { poll(); }) {
  using admin::ApiReply;
  using admin::ApiRequest;
  api.handle("/v1/tokens", [this](const ApiRequest&, ApiReply reply) { reply.json(to_json(trust_.report().list())); });
  api.handle("/v1/tokens/create", [this](const ApiRequest& request, ApiReply reply) {
    create(request.body_as<admin::TokenRequest>(), reply);
  });
  api.handle("/v1/tokens/revoke", [this](const ApiRequest& request, ApiReply reply) {
    revoke(request.body_as<admin::Revocation>(), reply);
  });
}

trust::Way TokenApi::way() const {
  const wire::Keyring& keys = gossip_.node().keyring();
  trust::Way out = way_in(config_, keys.empty() ? "" : std::string(as_text(keys[0].raw())));
  if (!config_.trust.seeds.empty()) return out;
  std::vector<std::string> proxies = {std::string(to_text(gossip_.advertise()).view())};
  for (const auto& [id, peer] : trust_.guard().roster().peers()) {
    if (!peer.is_proxy() || !peer.is_alive() || proxies.size() == kProxiesInTokenMax) continue;
    proxies.emplace_back(to_text(peer.identity.address).view());
  }
  std::erase_if(out.seeds, [&proxies](const std::string& seed) {
    return std::find(proxies.begin(), proxies.end(), seed) != proxies.end();
  });
  out.seeds.insert(out.seeds.begin(), proxies.begin(), proxies.end());
  return out;
}

void TokenApi::create(const admin::TokenRequest& request, admin::ApiReply reply) {
  for (const std::string& text : request.routes) {
    const std::string_view host = route::host_of(text);
    if (config_.proxy.domains.empty() || host == route::kAnyHost || route::is_under(host, config_.proxy.domains))
      continue;
    return reply.fail(409, "the route " + plain_text(text) + " is not under proxy.domains; add its domain there first");
  }
  const Result<trust::IssuedToken> issued = trust::issue_token(trust_.guard().options().roots.front(), request, way(),
                                                               reactor::entropy_u64(), unix_seconds_now());
  if (!issued.ok()) return reply.fail(400, issued.error().message);
  const trust::Grant& grant = issued.value().grant;
  bool has_room = false;
  trust_.change_ledger([&](trust::Ledger& ledger) { has_room = ledger.put(grant); });
  if (!has_room) {
    return reply.fail(409, "the proxy lists 10,000 tokens, which is its limit; let the tasks of a service share one");
  }
  gossip_.key_keeper()->on_token_made(grant.id, issued.value().description.seeds);
  const admin::TokenRow& about = issued.value().description.about;
  log_.info("a token is made",
            {{"token", about.id}, {"kind", about.kind}, {"routes", grant.routes}, {"backends", grant.backends}});
  reply.json(to_json(issued.value().description));
}

void TokenApi::revoke(const admin::Revocation& request, admin::ApiReply reply) {
  const std::optional<trust::Grant> grant = grant_in(request, trust_.ledger());
  if (!grant) {
    return reply.fail(404, "the proxy knows no token with this id; see `shoal token list`, or give the token itself");
  }
  if (waiting_.size() >= kRevocationsWaitingMax) return reply.fail(503, "too many pending commands; try again");
  bool has_room = false;
  trust_.change_ledger([&](trust::Ledger& ledger) { has_room = ledger.put(*grant, unix_seconds_now()); });
  if (!has_room) return reply.fail(409, "the proxy has no room for another token; add its id to trust.revoked");
  log_.info("a token is revoked", {{"token", trust::id_text(grant->id)}});
  const Waiting waiting{*grant, trust_.ledger().find(grant->id)->change, loop_.now() + kRevocationWaitMax, reply};
  haproxies_.list([this, waiting](const admin::Haproxies& haproxies) {
    waiting_.emplace_back(waiting).haproxies = haproxies;
    poll();
  });
}

bool TokenApi::finish(const Waiting& waiting) const {
  admin::RevokedToken result{trust::describe_token(waiting.grant, trust_.ledger(), unix_seconds_now()),
                             {std::string(gossip_.name())}};
  result.reports_only = config_.trust.reports_only;
  if (!config_.etcd.endpoints.empty()) result.reads_etcd = true;
  bool awaits_proxy = false;
  for (const auto& [id, peer] : trust_.guard().roster().peers()) {
    if (!peer.is_proxy() || peer.is_leaving || peer.is_replaced || peer.status == serf::Status::kLeft) continue;
    const bool has_it = peer.told_change.value_or(0) >= waiting.change;
    (has_it ? result.confirmed_by : result.missed_by).push_back(peer.name);
    awaits_proxy = awaits_proxy || (!has_it && peer.status != serf::Status::kFailed);
  }
  // A proxy that has left may have a HAProxy that still serves the token's tasks.
  for (const admin::ListedHaproxy& haproxy : waiting.haproxies.listed) {
    const auto has_it = [&haproxy](const std::vector<std::string>& names) {
      return std::find(names.begin(), names.end(), haproxy.sidecar) != names.end();
    };
    if (!has_it(result.confirmed_by) && !has_it(result.missed_by)) result.missed_by.push_back(haproxy.sidecar);
  }
  const LedgerFile& file = trust_.file();
  if (!file.is_saved()) result.save_error = file.error().empty() ? "the disk is slow" : file.error();
  const bool awaits_disk = !file.is_saved() && file.error().empty();
  if ((awaits_proxy || awaits_disk) && loop_.now() < waiting.until) return false;
  waiting.reply.json(to_json(result));
  return true;
}

void TokenApi::poll() {
  std::erase_if(waiting_, [this](const Waiting& waiting) { return finish(waiting); });
  timer_.at(waiting_.empty() ? kNever : loop_.now() + kRevocationPollInterval);
}

}  // namespace shoal::app
