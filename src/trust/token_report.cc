#include "trust/token_report.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "base/safe_text.h"
#include "base/utc.h"
#include "trust/unit_grants.h"
#include "wire/messages.h"

namespace shoal::trust {
namespace {

// Two weeks leave time to replace a token with the next ordinary deployment.
constexpr std::int64_t kExpiryWarningSeconds = std::int64_t{14} * 24 * 3600;
constexpr std::size_t kRefusalsShownMax = 10;

std::string_view word_for(Refusal::Of of) {
  if (of == Refusal::Of::kCommand) return "command";
  return of == Refusal::Of::kTask ? "task" : "proxy";
}

std::string phrase_for(const admin::TokenRow& token) {
  std::string subject = token.name;
  if (subject.empty() && !token.routes.empty()) subject = token.routes.front();
  if (subject.empty()) subject = token.backends.empty() ? "operator" : token.backends.front();
  return "the token " + token.id + " (" + plain_text(subject) + ")";
}

/// Returns advice about the proxy's clock if the refused task's token has expired, or else an empty string. The proxy
/// cannot know whether its clock is ahead, because no message carries its sender's present time.
std::string clock_fix_for(const Peer* refused, std::int64_t unix_seconds) {
  if (refused == nullptr || !has_expired(refused->identity.grant, unix_seconds)) return {};
  return "if the token should not have expired yet, correct this proxy's clock, which shows " +
         std::string(utc_text(unix_seconds, '-', ' ').view()) + " UTC";
}

}  // namespace

admin::TokenRow describe_token(const Grant& grant, const Ledger& ledger, std::int64_t unix_seconds) {
  const bool is_operator = grant.kind == Grant::Kind::kOperator;
  admin::TokenRow out{id_text(grant.id),  is_operator ? "operator" : "task", "valid", grant.name, routes_in(grant),
                      backends_in(grant), grant.issued_seconds * 1000};
  if (grant.expires_seconds != 0) out.expires_ms = grant.expires_seconds * 1000;
  if (has_expired(grant, unix_seconds)) out.state = "expired";
  if (ledger.is_revoked(grant.id)) out.state = "revoked";
  const Ledger::Entry* const entry = ledger.find(grant.id);
  if (entry != nullptr && entry->revoked_seconds != 0) out.revoked_ms = entry->revoked_seconds * 1000;
  return out;
}

std::vector<admin::TokenRow> TokenReport::rows() const {
  std::map<TokenId, std::uint32_t> tasks;
  for (const auto& [id, peer] : guard_.roster().peers()) {
    if (peer.is_alive() && (peer.refusal.empty() || guard_.options().reports_only)) ++tasks[peer.identity.grant.id];
  }
  std::vector<admin::TokenRow> out;
  for (const auto& [id, entry] : ledger_.entries()) {
    out.push_back(describe_token(entry.grant, ledger_, unix_seconds_));
    out.back().tasks = tasks[id];
  }
  return out;
}

admin::TokenList TokenReport::list() const {
  admin::TokenList out{rows(), guard_.options().reports_only};
  // Root revokes the token of each unit that is gone, and those would fill the list.
  std::set<std::string> spent;
  for (const auto& [id, entry] : ledger_.entries()) {
    if (entry.revoked_seconds != 0 && is_of_unit(entry.grant)) spent.insert(id_text(id));
  }
  for (const auto& [id, peer] : guard_.roster().peers()) {
    if (peer.is_alive()) spent.erase(id_text(peer.identity.grant.id));
  }
  std::erase_if(out.tokens, [&spent](const admin::TokenRow& token) { return spent.contains(token.id); });
  std::stable_sort(out.tokens.begin(), out.tokens.end(),
                   [](const admin::TokenRow& a, const admin::TokenRow& b) { return a.issued_ms < b.issued_ms; });
  for (const Refusal& refusal : guard_.refusals()) {
    out.refusals.push_back({std::string(word_for(refusal.of)), refusal.node,
                            std::string(to_text(refusal.address).view()), refusal.reason});
  }
  return out;
}

void TokenReport::add_refused_servers(std::vector<admin::Server>& out) const {
  const std::vector<Refusal> refusals = guard_.refusals();
  if (refusals.empty() || guard_.options().reports_only) return;
  std::set<std::pair<std::string, std::string>> listed;
  for (const admin::Server& server : out) listed.emplace(server.node, server.pool);
  for (const Refusal& refusal : refusals) {
    const Peer* const peer = guard_.roster().named(refusal.node);
    if (peer == nullptr || refusal.backend.empty() || !listed.emplace(refusal.node, refusal.backend).second) continue;
    admin::Server& server = out.emplace_back();
    server.node = refusal.node;
    server.pool = refusal.backend;
    server.address = to_text(refusal.service).view();
    server.state = admin::ServerState::kRefused;
    server.reason = refusal.reason;
    server.told_by = admin::ServerSource::kGossip;
    admin::TagPairs& tags = server.tags.emplace();
    static_cast<void>(wire::for_each_tag(as_bytes(peer->tags), [&tags](std::string_view name, std::string_view value) {
      if (!admin::is_own_tag(name)) tags.emplace_back(name, value);
    }));
  }
}

void TokenReport::add_expiry_finding(const admin::TokenRow& token, std::vector<admin::Finding>& out) const {
  if (!token.expires_ms || token.state == "revoked") return;
  const std::int64_t expires_seconds = *token.expires_ms / 1000;
  const bool has_expired = token.state == "expired";
  if (expires_seconds - unix_seconds_ > kExpiryWarningSeconds || (has_expired && token.tasks == 0)) return;
  const std::string when = std::string(utc_text(expires_seconds, '-', ' ').view()) + " UTC";
  out.push_back({phrase_for(token), (has_expired ? "it has expired at " : "it expires at ") + when,
                 token.kind == "task" ? "running tasks stay, but a task that starts after that time is refused"
                                      : "its commands are refused after that time",
                 "replace it with a new one from `shoal token`, and then run `shoal token revoke " + token.id + "`",
                 has_expired ? admin::kError : admin::kWarning});
  out.back().is_about_phrase = true;
}

void TokenReport::add_refusal_findings(std::vector<admin::Finding>& out) const {
  const bool reports_only = guard_.options().reports_only;
  const std::vector<Refusal> refusals = guard_.refusals();
  // The tasks of one service have the same reason, and share a finding.
  std::map<std::string_view, std::pair<const Refusal*, std::size_t>> by_reason;
  for (const Refusal& refusal : refusals) ++by_reason.try_emplace(refusal.reason, &refusal, 0).first->second.second;
  std::size_t shown = 0;
  for (const auto& [reason, group] : by_reason) {
    if (++shown > kRefusalsShownMax) break;
    const auto [first, count] = group;
    const bool is_command = first->of == Refusal::Of::kCommand;
    const std::string more = count > 1 ? " and " + std::to_string(count - 1) + " more" : "";
    out.push_back({(is_command ? "a command from " + std::string(to_text(first->address.addr).view())
                               : "the " + std::string(word_for(first->of)) + " " + plain_text(first->node)) +
                       more,
                   (reports_only ? "--require-token would refuse it: " : "it was refused: ") + first->reason,
                   "`shoal token list` shows all refusals",
                   clock_fix_for(guard_.roster().named(first->node), unix_seconds_),
                   is_command && !reports_only ? admin::kInfo : admin::kWarning});
  }
  if (!reports_only) return;
  out.push_back({"trust.report_only", "the proxy only reports who lacks a token", "any member can still do anything",
                 refusals.empty() ? "nobody would be refused, so start the proxy with --require-token instead" : "",
                 admin::kInfo});
}

void TokenReport::add_seed_findings(const std::map<TokenId, SeedDigests>& seeds,
                                    std::vector<admin::Finding>& out) const {
  std::set<std::uint32_t> running = {digest_of_seed(guard_.self().address)};
  for (const PeerId id : guard_.roster().proxies()) {
    const Peer& peer = guard_.roster().peers().find(id)->second;
    if (peer.is_alive()) running.insert(digest_of_seed(peer.identity.address));
  }
  std::size_t shown = 0;
  for (const auto& [id, digests] : seeds) {
    const auto reached = std::count_if(running.begin(), running.end(), [&own = digests](std::uint32_t proxy) {
      return std::find(own.begin(), own.end(), proxy) != own.end();
    });
    const Ledger::Entry* const entry = ledger_.find(id);
    if (entry == nullptr || reached > (running.size() > 1 ? 1 : 0)) continue;
    const admin::TokenRow token = describe_token(entry->grant, ledger_, unix_seconds_);
    if (token.state != "valid" || ++shown > kRefusalsShownMax) continue;
    out.push_back({phrase_for(token),
                   reached == 0 ? "its seeds name no proxy that is running"
                                : "its seeds name only one of the " + std::to_string(running.size()) + " proxies",
                   std::string(reached == 0 ? "" : "while that proxy is away, ") +
                       "the token works only on machines that remember another proxy",
                   "replace it with a new one from `shoal token`, and then run `shoal token revoke " + token.id + "`"});
    out.back().is_about_phrase = true;
  }
}

void TokenReport::add_findings(std::vector<admin::Finding>& out) const {
  for (const Dialer::Target& target : guard_.dialer().targets()) {
    if (target.trouble.empty()) continue;
    out.push_back({"the proxy at " + std::string(to_text(target.address).view()), target.trouble,
                   guard_.options().is_proxy() ? "it does not get this proxy's revocations, or its tasks"
                                               : "it sends this task no requests",
                   "", guard_.options().is_proxy() || guard_.has_live_proxy() ? admin::kWarning : admin::kError});
  }
  if (!guard_.options().is_proxy()) {
    admin::TokenRow own = describe_token(guard_.options().credential.grant, ledger_, unix_seconds_);
    own.tasks = 1;
    // If a proxy has refused the token, the task already reports that.
    if (guard_.own_refusal().empty()) add_expiry_finding(own, out);
    return;
  }
  for (const admin::TokenRow& token : rows()) add_expiry_finding(token, out);
  add_refusal_findings(out);
}

std::string TokenReport::why_without_proxy() const {
  if (guard_.has_live_proxy()) return {};
  if (!guard_.own_refusal().empty()) return guard_.own_refusal();
  for (const Dialer::Target& target : guard_.dialer().targets()) {
    if (target.trouble.empty()) continue;
    return "the proxy at " + std::string(to_text(target.address).view()) + " is of no use: " + target.trouble;
  }
  return {};
}

void TokenReport::measure(admin::Exposition& out) const {
  if (!guard_.options().is_proxy()) return;
  const std::vector<Refusal> refusals = guard_.refusals();
  out.gauge("shoal_token_refused_tasks", "Running tasks that lack a good token, also if the proxy only reports them.");
  out.value(static_cast<std::uint64_t>(std::count_if(refusals.begin(), refusals.end(),
                                                     [](const Refusal& one) { return one.of == Refusal::Of::kTask; })));
  out.counter("shoal_token_refusals_total", "Announcements and commands that lacked a good token.");
  out.value(guard_.filter().refusal_count());
  out.gauge("shoal_token_expiry_time_seconds", "Expiry in Unix seconds of each token that running tasks use.");
  for (const admin::TokenRow& token : rows()) {
    if (token.tasks == 0 || !token.expires_ms) continue;
    out.value({{"token", token.id}}, static_cast<std::uint64_t>(*token.expires_ms / 1000));
  }
}

}  // namespace shoal::trust
