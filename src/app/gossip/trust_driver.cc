#include "app/gossip/trust_driver.h"

#include <algorithm>
#include <utility>

#include "app/common/trust_settings.h"
#include "reactor/system.h"
#include "trust/unit_grants.h"

namespace shoal::app {
namespace {

// A task announces itself to at most 64 proxies, and the rest of this room is for proxies that are gone.
constexpr std::size_t kCallersPeersMax = 96;
// The control socket allows a change of the keys 12 s, and serf's query may take 7 s of them.
constexpr Duration kPermitWaitMax = 4s;
constexpr Duration kPermitPollInterval = 20ms;
constexpr Duration kPermitLife = 30s;

}  // namespace

bool TrustDriver::is_needed(const config::Config& config) {
  if (!config.gossip.enabled) return false;
  if (config.role == config::Role::kSidecar) return config.trust.is_on();
  return !config.trust.token.empty() || !config.trust.secrets.empty();
}

TrustDriver::TrustDriver(reactor::Loop& loop, const config::Config& config, Log& log, NodeRunner& runner,
                         const ClusterJoiner& joiner)
    : loop_(loop),
      config_(config),
      log_(log),
      runner_(runner),
      joiner_(joiner),
      timer_(loop, [this] { on_deadline(); }),
      permit_timer_(loop, [this] { advance_permit(); }) {}

Result<void> TrustDriver::open(bool is_guest) {
  trust::Options options;
  reactor::fill_with_entropy(options.entropy);
  options.reap_after = config_.gossip.reap_after;
  if (config_.role == config::Role::kSidecar) {
    if (Result<void> opened = open_for_proxy(options); !opened.ok()) return opened;
    log_.info(options.reports_only ? "members without a token are only reported" : "tokens are required",
              {{"tokens", ledger_.entries().size()}});
  } else {
    options.role = is_guest ? trust::Options::Role::kGuest : trust::Options::Role::kTask;
    options.peers_max = kCallersPeersMax;
    const Result<trust::Token> token = trust::parse_token(config_.trust.token);
    options.credential = token.ok() ? token.value().credential
                                    : trust::credential_for(given_secrets(config_.trust).front(), trust::proxy_grant());
    log_.info("a token is in use", {{"token", trust::id_text(options.credential.grant.id)}});
  }
  trust::Host& host = *this;
  guard_ = std::make_unique<trust::Guard>(std::move(options), host, ledger_);
  return {};
}

Result<void> TrustDriver::open_for_proxy(trust::Options& options) {
  Result<trust::RootSecrets> roots = prepare_secrets(config_);
  if (!roots.ok()) return roots.error();
  Result<trust::History> history = saved_history(config_.trust);
  if (!history.ok()) return history.error();
  history_at_start_ = std::move(history.value());
  if (Result<void> made = prepare_keyring(config_, roots.value(), history_at_start_, log_); !made.ok()) return made;
  options.role = trust::Options::Role::kProxy;
  options.roots = std::move(roots.value());
  options.credential = trust::credential_for(options.roots.front(), trust::proxy_grant());
  options.reports_only = config_.trust.reports_only;
  options.peers_max = config_.gossip.members_max;
  options.default_backend = config_.haproxy.backend;
  ledger_.set_barred({config_.trust.revoked.begin(), config_.trust.revoked.end()});
  file_ = std::make_unique<LedgerFile>(loop_, log_, ledger_, ledger_path(config_.trust));
  return file_->load();
}

void TrustDriver::on_node_started() {
  serf::Node& node = runner_.node();
  if (!guard_->options().reports_only) node.guard_keys();
  drive([&node](trust::Guard& guard, Instant now) { guard.set_self(now, node.name(), node.swim().self().endpoint()); });
}

void TrustDriver::on_settings_changed() {
  if (file_ == nullptr) return;
  const std::vector<std::uint64_t>& ids = config_.trust.revoked;
  change_ledger([&ids](trust::Ledger& ledger) { ledger.set_barred({ids.begin(), ids.end()}); });
}

bool TrustDriver::is_own_token(std::string_view token) const {
  const Result<trust::Token> parsed = trust::parse_token(token);
  return parsed.ok() && parsed.value().credential.grant.id == guard_->options().credential.grant.id;
}

bool TrustDriver::take_token(std::string_view token) {
  const Result<trust::Token> parsed = trust::parse_token(token);
  if (!parsed.ok() || !trust::succeeds(parsed.value().credential.grant, guard_->options().credential.grant))
    return false;
  log_.info("a token is in use", {{"token", trust::id_text(parsed.value().credential.grant.id)}});
  drive([&parsed](trust::Guard& guard, Instant now) { guard.replace_token(now, parsed.value().credential); });
  return true;
}

void TrustDriver::close() {
  if (file_ != nullptr && runner_.started()) file_->close();
}

void TrustDriver::change_ledger(const std::function<void(trust::Ledger&)>& change) {
  change(ledger_);
  if (runner_.started()) drive([](trust::Guard& guard, Instant now) { guard.on_ledger_changed(now); });
}

void TrustDriver::settle() {
  timer_.at(guard_->next_deadline());
  if (file_ != nullptr) file_->follow();
  // Another name would end the sessions, and so take a task out of rotation.
  if (!guard_->roster().peers().empty()) runner_.node().keep_name();
  if (on_settled_ != nullptr) on_settled_();
}

void TrustDriver::on_deadline() {
  drive([](trust::Guard& guard, Instant now) { guard.on_deadline(now); });
}

void TrustDriver::permit_key_change(serf::KeyOperation operation, Bytes key, std::function<void()> then) {
  const wire::Mac permit = serf::key_permit(operation, key);
  on_key_permit(permit);
  drive([&permit](trust::Guard& guard, Instant) { guard.permit_key_change(permit); });
  after_permit_ = std::move(then);
  permit_until_ = loop_.now() + kPermitWaitMax;
  permit_timer_.at(loop_.now());
}

void TrustDriver::advance_permit() {
  if (!guard_->has_told_all() && loop_.now() < permit_until_)
    return permit_timer_.at(loop_.now() + kPermitPollInterval);
  guard_->permit_key_change({});
  std::exchange(after_permit_, nullptr)();
}

void TrustDriver::find_trouble(std::vector<admin::Finding>& out) const {
  report().add_findings(out);
  if (file_ != nullptr) file_->add_findings(out);
}

serf::QueryToken TrustDriver::send(const Endpoint& to, std::string_view member, serf::Route route,
                                   const serf::QueryParams& query) {
  serf::QueryToken token = 0;
  runner_.drive([&](serf::Node& node, Instant now, serf::Outbox& out) {
    token = node.query_direct(now, member.empty() ? swim::Destination(to) : node.destination(member, to), route, query,
                              out);
  });
  return token;
}

bool TrustDriver::respond(const serf::QueryRef& query, Bytes payload) {
  bool is_sent = false;
  runner_.drive(
      [&](serf::Node& node, Instant now, serf::Outbox& out) { is_sent = node.respond(now, query, payload, out); });
  return is_sent;
}

std::int64_t TrustDriver::unix_seconds() const { return reactor::wall_clock_ms() / 1000; }

bool TrustDriver::is_allowed(const IpAddress& address) const { return runner_.node().swim().allowed(address); }

std::optional<trust::TokenId> TrustDriver::token_of_server(std::string_view node) const {
  return server_tokens_ == nullptr ? std::nullopt : server_tokens_(node);
}

void TrustDriver::on_key_permit(Bytes permit) { runner_.node().permit_key_change(permit, loop_.now() + kPermitLife); }

void TrustDriver::on_refusal(const trust::Refusal& refusal) {
  log_.warn(config_.trust.reports_only ? "--require-token would refuse a member" : "a member is refused",
            {{"node", refusal.node}, {"addr", to_text(refusal.address)}, {"reason", refusal.reason}});
}

void TrustDriver::on_trouble(const Endpoint& proxy, std::string_view trouble) {
  log_.warn("no session with a proxy", {{"addr", to_text(proxy)}, {"reason", trouble}});
}

}  // namespace shoal::app
