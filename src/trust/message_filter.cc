#include "trust/message_filter.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "admin/sidecar_report.h"
#include "admin/tokens.h"
#include "announce/codec.h"
#include "announce/report_codec.h"
#include "announce/route_codec.h"
#include "announce/rule_codec.h"
#include "base/no_backend.h"
#include "base/safe_text.h"
#include "base/words.h"
#include "route/claims.h"
#include "route/proposal.h"
#include "trust/queries.h"
#include "trust/unit_grants.h"
#include "wire/messages.h"

namespace shoal::trust {
namespace {

using Verdict = MessageFilter::Verdict;
using PayloadMemory = std::array<std::uint8_t, serf::kQueryBytesMax>;

constexpr std::size_t kVersionSizeMax = 8;

template <typename Message>
Verdict answered_with(const Message& message) {
  PayloadMemory memory{};
  return {false, std::string(as_text(announce::encode(message, memory)))};
}

void replace_payload(MessageFilter::Payload& payload, Bytes bytes) { SHOAL_ASSERT(payload.assign(bytes)); }

bool is_good_task(const Sender& sender) {
  return sender.grant != nullptr && sender.grant->kind == Grant::Kind::kTask && sender.refusal.empty() &&
         !sender.is_guest;
}

/// Returns the command that makes a token for this backend and these routes, or a shorter hint if that is long.
std::string token_command(std::string_view backend, const route::Claims& claims) {
  constexpr std::size_t kCommandSizeMax = 200;
  std::string out = "`shoal token";
  for (const route::ClaimedRoute& claimed : claims.routes) {
    const std::string route = claimed.route.substr(0, claimed.route.find('['));
    const std::string_view quote = route.starts_with('*') ? "'" : "";
    out.append(" --route ").append(quote).append(route).append(quote);
  }
  const bool is_named_after_route =
      !claims.routes.empty() && (backend.empty() || backend == route::backend_name_of(claims.routes.front().route));
  if (!is_named_after_route) {
    out.append(" --backend ").append(plain_text(backend));
  }
  return out.size() <= kCommandSizeMax ? out + "`" : "`shoal token`";
}

}  // namespace

std::string task_tags(Bytes tags, const Grant& grant, const Options& options) {
  std::vector<std::pair<std::string_view, std::string>> kept;
  // A member without this tag would count as a stock serf agent, which need not prove that it owns its port.
  std::string_view version = "1";
  static_cast<void>(wire::for_each_tag(tags, [&](std::string_view name, std::string_view value) {
    if (name == "shoal" && !value.empty()) version = value.substr(0, kVersionSizeMax);
    if (name == kRoleTag || name == "shoal") return;
    if (name != admin::kBackendsTag) return void(kept.emplace_back(name, value));
    std::string allowed;
    for (std::string_view backend; !(backend = take_word(value)).empty();) {
      const std::string_view meant = backend == admin::kDefaultBackend ? options.default_backend : backend;
      if (meant != kNoBackend && !allows_backend(grant, meant)) continue;
      allowed.append(allowed.empty() ? "" : " ").append(backend);
    }
    kept.emplace_back(name, allowed);
  }));
  kept.emplace(kept.begin(), "shoal", version);
  kept.emplace(kept.begin(), kRoleTag, "task");
  for (;; kept.pop_back()) {
    std::array<std::uint8_t, swim::kMetaBytesMax> memory{};
    ByteWriter writer(memory);
    wire::encode_tags_header(writer, static_cast<std::uint32_t>(kept.size()));
    for (const auto& [name, value] : kept) wire::encode_tag(writer, name, value);
    if (writer.ok()) return std::string(as_text(writer.written()));
  }
}

std::string objection_to(const Grant& grant, std::string_view backend, const route::Declaration& routes) {
  const route::Claims claims = route::claims_of(routes);
  const auto lacks = [&](const std::string& what) {
    return what + " is not in the token " + id_text(grant.id) +
           (is_of_unit(grant) ? "; name it in the unit's settings file, and run `systemctl reload` for the unit"
                              : "; get a token from " + token_command(backend, claims));
  };
  for (const route::ClaimedRoute& claimed : claims.routes) {
    if (allows_route(grant, claimed.route)) continue;
    std::string what = route::about_route(claimed.route, "");
    what.pop_back();
    return lacks(what);
  }
  return backend.empty() || allows_backend(grant, backend) ? "" : lacks("the backend " + plain_text(backend));
}

std::string_view MessageFilter::backend_named(std::string_view announced) const {
  return announced.empty() ? options_.default_backend : announced;
}

void MessageFilter::note(Refusal refusal) {
  ++refusal_count_;
  // Each command has a new node name, so the commands of one host share an entry.
  const bool is_command = refusal.of == Refusal::Of::kCommand;
  const std::string key = (is_command ? std::string(to_text(refusal.address.addr).view()) : refusal.node) + "\n" +
                          (is_command ? "" : refusal.reason);
  const auto known = refusals_.find(key);
  if (known != refusals_.end()) {
    refusal.token = known->second.token;
    return void(known->second = std::move(refusal));
  }
  if (refusals_.size() >= options_.peers_max || quota_.is_used_up(refusal.token)) return;
  quota_.add(refusal.token);
  host_.on_refusal(refusals_.emplace(key, std::move(refusal)).first->second);
}

Verdict MessageFilter::on_query(Instant now, const Sender& sender, std::string_view query, Payload& payload) {
  if (sender.grant != nullptr && is_proxy(*sender.grant)) return {true};
  if (!options_.is_proxy()) {
    if (query != announce::kSteerQuery) return {};
    return answered_with(announce::SteeringAnswer{false, admin::kNeedsOperatorsToken, ErrorKind::kDenied});
  }
  if (!options_.reports_only) return filter_for_proxy(now, sender, query, payload);
  Payload copy = payload;
  static_cast<void>(filter_for_proxy(now, sender, query, copy));
  return {true};
}

bool MessageFilter::on_response(Instant now, const Sender& sender, std::string_view query, Payload& payload) {
  if (is_proxy(*sender.grant) || options_.reports_only) return true;
  if (!is_good_task(sender)) return false;
  if (query == announce::kSolicitQuery) return filter_announcement(now, sender, payload).passes;
  return query != announce::kRulesQuery || filter_rules(payload);
}

Verdict MessageFilter::filter_for_proxy(Instant now, const Sender& sender, std::string_view query, Payload& payload) {
  const std::optional<Query> known = query_named(query);
  if (!known) return {};
  switch (*known) {
    case Query::kAnnounce: return filter_announcement(now, sender, payload);
    case Query::kDepart: return filter_departure(sender, payload.view());
    case Query::kLifeline:
    case Query::kReadmit: return {is_good_task(sender)};
    case Query::kShares: return filter_shares(now, sender, payload);
    case Query::kRules: return {sender.grant != nullptr && filter_rules(payload)};
    // The receiver of a call checks the token's rights, and that of a list of HAProxies checks the list's seal.
    case Query::kCall:
    case Query::kHaproxies: return {sender.grant != nullptr};
    case Query::kServers: return {true};
    case Query::kRoutes:
      if (sender.grant != nullptr) return {};
      note({Refusal::Of::kProxy, std::string(sender.name), sender.address,
            "it acts as a proxy without this cluster's secret; give it the same trust.secret, or stop it", now});
      return {};
    // Only proxies send the first two, and the Guard handles the others itself.
    case Query::kSolicit:
    case Query::kSteer:
    case Query::kHello:
    case Query::kKnock:
    case Query::kProfile:
    case Query::kLedger: return {};
  }
  SHOAL_UNREACHABLE();
}

Verdict MessageFilter::filter_announcement(Instant now, const Sender& sender, Payload& payload) {
  const std::optional<announce::Announcement> said = announce::decode_announcement(payload.view());
  if (!said || payload.size() > announce::kPayloadBytesMax) return {};
  const route::Declaration routes = announce::decode_announced_routes(payload.view()).value_or(route::Declaration{});
  // A task that is not ready yet answers a solicit without a port, and need not name its backend.
  const std::string_view backend = said->port == 0 ? said->pool.view() : backend_named(said->pool);
  std::string objection(sender.refusal);
  if (sender.grant == nullptr) {
    objection = "the proxy requires a token; set SHOAL_TOKEN to the output of " +
                token_command(backend_named(backend), route::claims_of(routes));
  } else if (objection.empty()) {
    objection = is_good_task(sender) ? objection_to(*sender.grant, backend, routes)
                                     : "this token is not a task's; get one from `shoal token --route ROUTE`";
  }
  if (!objection.empty()) {
    announce::AnnounceAnswer answer;
    answer.reason = announce::Reason::kFix;
    answer.reason_text.assign_cut(objection);
    Refusal refusal{Refusal::Of::kTask, std::string(sender.name), sender.address, std::move(objection), now};
    if (sender.grant != nullptr) refusal.token = sender.grant->id;
    if (sender.grant != nullptr && !sender.is_guest && said->port != 0 && allows_backend(*sender.grant, backend)) {
      refusal.backend = backend;
      refusal.service = {sender.address.addr, said->port};
    }
    note(std::move(refusal));
    return answered_with(answer);
  }
  std::optional<share::RulePage> page = announce::decode_announced_rules(payload.view());
  if (!page || page->rules.empty()) return {true};
  keep_sealed_rules(*page);
  PayloadMemory memory{};
  replace_payload(payload, announce::with_rules(announce::without_rules(payload.view(), memory), *page, memory));
  return {true};
}

Verdict MessageFilter::filter_departure(const Sender& sender, Bytes payload) const {
  const std::optional<announce::Departure> said = announce::decode_departure(payload);
  if (!said) return {};
  if (is_good_task(sender) && allows_backend(*sender.grant, backend_named(said->pool))) return {true};
  // The task has no server here, so it need not wait for a drain.
  announce::DepartAnswer answer;
  answer.accepted = answer.drained = true;
  return answered_with(answer);
}

bool MessageFilter::is_own_proposal(const Sender& sender, std::string_view question) const {
  if (!is_good_task(sender) || !question.starts_with(admin::kAskProposal)) return false;
  const std::optional<route::Proposal> proposal = route::parse_proposal(question.substr(admin::kAskProposal.size()));
  return proposal && objection_to(*sender.grant, backend_named(proposal->backend), proposal->declaration).empty();
}

Verdict MessageFilter::filter_shares(Instant now, const Sender& sender, Payload& payload) {
  const auto note_command = [&] {
    note({Refusal::Of::kCommand, std::string(sender.name), sender.address, std::string(admin::kNeedsOperatorsToken),
          now});
  };
  PayloadMemory memory{};
  if (std::optional<announce::ReportRequest> request = announce::decode_report_request(payload.view())) {
    if (admin::is_for_any_member(request->question) || is_own_proposal(sender, request->question)) return {true};
    note_command();
    request->question = admin::kAskWithoutRight;
    replace_payload(payload, announce::encode(*request, memory));
    return {true};
  }
  std::optional<announce::SharesRequest> request = announce::decode_shares_request(payload.view());
  if (!request) return {};
  // A command that sets a rule waits for it. Other commands only pass on the rule that they know.
  if (request->rule && request->waits) {
    note_command();
    admin::ShareAnswer report;
    admin::SidecarShares& own = report.sidecars.emplace_back();
    own.error = admin::kNeedsOperatorsToken;
    own.error_kind = ErrorKind::kDenied;
    const std::string text = to_json(report);
    return answered_with(announce::SharesPart{static_cast<std::uint32_t>(text.size()), std::string_view(text)});
  }
  request->rule.reset();
  request->rollout_step = request->rollout_steps = 0;
  replace_payload(payload, announce::encode(*request, memory));
  return {true};
}

void MessageFilter::keep_sealed_rules(share::RulePage& page) const {
  for (std::size_t i = page.rules.size(); i-- > 0;) {
    // The seal does not cover a rule's memory, which proxies keep changing.
    page.rules[i].memory.reset();
    if (!verifier_->is_sealed(page.rules[i])) page.rules.erase(i);
  }
}

bool MessageFilter::filter_rules(Payload& payload) const {
  std::optional<share::RulePage> page = announce::decode_rule_page(payload.view());
  if (!page || payload.size() > announce::kPayloadBytesMax) return false;
  keep_sealed_rules(*page);
  PayloadMemory memory{};
  replace_payload(payload, announce::encode(*page, memory));
  return true;
}

}  // namespace shoal::trust
