#include "app/control/share_service.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/safe_text.h"
#include "config/values.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr std::size_t kShareQueriesMax =
    ShareService::kCommandsMax * SharesSurvey::kAtOnce + share::RuleSync::kExchangesMax + RuleCopies::kTasksMost;
// Each QueryClient in a process needs its own lane, which is a range of query ids.
constexpr std::uint8_t kRuleLane = 1;

std::string check_backend(const admin::ShareRequest& request) {
  if (request.backend.empty()) return request.rule ? "a rule needs a backend; name one" : "";
  const std::string wrong = config::check_pool_name(request.backend);
  return wrong.empty() ? "" : "\"" + plain_text(request.backend.substr(0, 80)) + "\" " + wrong;
}

/// Inserts a sidecar's report, keeping the list sorted by name. If a sidecar has responded through both gossip and
/// etcd, prefers the report without an error, then the newer rule, then the rule that is fully applied.
void add_sidecar(std::vector<admin::SidecarShares>& sidecars, const admin::SidecarShares& sidecar) {
  const auto rank = [](const admin::SidecarShares& each) {
    const admin::BackendShares* const first = each.backends.empty() ? nullptr : &each.backends.front();
    return std::tuple(each.error.empty(), first == nullptr ? 0 : first->version,
                      first != nullptr && first->waits_for.empty());
  };
  auto at = sidecars.begin();
  while (at != sidecars.end() && at->name < sidecar.name) ++at;
  if (at == sidecars.end() || at->name != sidecar.name) {
    sidecars.insert(at, sidecar);
  } else if (rank(sidecar) > rank(*at)) {
    *at = sidecar;
  }
}

}  // namespace

ShareService::ShareService(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
                           RoleView& view, HaproxyDirectory& haproxies, admin::ApiDispatcher& api)
    : loop_(loop),
      config_(config),
      log_(log),
      gossip_(gossip),
      view_(view),
      haproxies_(haproxies),
      queries_(loop, gossip, kShareQueriesMax, kRuleLane),
      exchanges_(loop, gossip, queries_, rules_, is_sidecar(),
                 [this](const share::VersionedRule& rule, std::string_view from) { merge(rule, from); }),
      copies_(loop, gossip, queries_, rules_),
      responder_(loop, gossip, [this](std::string_view backend) { return own_report(backend); }) {
  queries_.set_silent_sidecars(haproxies.silent_sidecars());
  api.handle("/v1/shares", [this](const admin::ApiRequest&, admin::ApiReply reply) {
    admin::SidecarShares own = own_shares({});
    for (admin::BackendShares& each : own.backends) each.rollout = rollouts_.find(loop_.now(), each.backend);
    reply.json(to_json(own));
  });
  api.handle("/v1/share", [this](const admin::ApiRequest& request, admin::ApiReply reply) {
    on_request(request.body_as<admin::ShareRequest>(), reply);
  });
  on_settings_changed();
}

/// A proxy with tokens seals each rule that it accepts, so that tasks can hand the rule to later proxies.
share::VersionedRule ShareService::sealed(share::VersionedRule rule) const {
  const TrustDriver* const trust = gossip_.trust();
  if (trust != nullptr && is_sidecar()) SHOAL_ASSERT(rule.seal.assign(trust->guard().verifier()->seal_of(rule)));
  return rule;
}

bool ShareService::merge(const share::VersionedRule& rule, std::string_view from) {
  const std::uint64_t digest = rules_.digest();
  if (!rules_.merge(sealed(rule)) || !accepts_) return false;
  // An unchanged digest means that only the rule's metadata was updated, which is not worth logging.
  if (rules_.digest() != digest) log_received(rule, from);
  // Before gossip starts, rules come only from the state file.
  if (is_sidecar() && gossip_.started()) copies_.on_rule(rule.backend, rules_.digest() != digest);
  for (const auto& listener : listeners_) listener(rule);
  exchanges_.on_book_changed();
  return true;
}

void ShareService::log_received(const share::VersionedRule& rule, std::string_view from) {
  const std::initializer_list<Field> fields = {
      {"backend", rule.backend}, {"rule", rule.text}, {"version", rule.version}, {"from", from}};
  if (is_sidecar() || from == gossip_.name()) {
    log_.info("share rule received", fields);
  } else {
    // Every task receives every backend's rules, which would be noisy at info level.
    log_.debug("share rule received", fields);
  }
}

void ShareService::on_settings_changed() {
  const bool accepts = !is_sidecar() || config_.haproxy.accept_shares;
  if (std::exchange(accepts_, accepts) == accepts) return;
  exchanges_.set_on(accepts);
  for (share::VersionedRule rule : rules_.all()) {
    if (!accepts) rule.text.clear();
    for (const auto& listener : listeners_) listener(rule);
  }
}

share::DigestText ShareService::digest_tag() const {
  return accepts_ ? share::digest_text(rules_.digest()) : share::DigestText(share::kTakesNoRules);
}

admin::SidecarShares ShareService::own_shares(std::string_view backend) const {
  admin::SidecarShares own;
  own.name = gossip_.name();
  own.accepts_rules = accepts_;
  if (is_sidecar()) own.default_backend = config_.haproxy.backend;
  if (is_sidecar()) own.remembers_deployments = true;
  own.backends = view_.shares(loop_.now(), backend);
  for (admin::BackendShares& each : own.backends) {
    if (const share::VersionedRule* const rule = rules().find(each.backend)) each.version = rule->version;
    copies_.amend(each);
  }
  return own;
}

admin::ShareAnswer ShareService::own_report(std::string_view backend) const {
  admin::ShareAnswer report;
  if (const share::VersionedRule* const rule = rules().find(backend)) {
    report.version = rule->version;
    report.rule = rule->text.view();
    if (rule->memory) report.memory = to_text(*rule->memory);
  }
  report.sidecars.push_back(own_shares(backend));
  return report;
}

// ---- messages from other members

bool ShareService::is_allowed(const serf::QueryEvent& query) const { return gossip_.admits(query.ref.reply_to.addr); }

bool ShareService::on_query(std::uint64_t ref, const serf::QueryEvent& query) {
  const bool is_own = query.name == announce::kRulesQuery || query.name == announce::kSharesQuery;
  if (!is_allowed(query)) return is_own;
  if (query.name == announce::kRulesQuery) {
    exchanges_.on_query(ref, query);
  } else if (query.name == announce::kAnnounceQuery) {
    on_announcement(query.source.view(), query.payload.view());
  } else if (is_own && is_sidecar()) {
    const auto request = announce::decode_shares_request(query.payload.view());
    if (request && request->rule) merge(*request->rule, query.source.view());
    if (request) rollouts_.add(loop_.now(), request->backend.view(), {request->rollout_step, request->rollout_steps});
    if (request) responder_.on_request(ref, *request);
  }
  return is_own;
}

void ShareService::on_release(std::string_view json) {
  admin::ShareRequest request;
  if (!from_json(json, request)) return;
  if (request.rollout) rollouts_.add(loop_.now(), request.backend, *request.rollout);
  remember(request);
}

void ShareService::remember(const admin::ShareRequest& request) {
  const share::VersionedRule* const known = rules_.find(request.backend);
  if (!request.remember || known == nullptr || known->version != request.after) return;
  share::VersionedRule rule = *known;
  rule.memory = share::parse_memory(*request.remember);
  merge(rule, gossip_.name());
}

bool ShareService::on_response(std::uint64_t token, std::string_view from, Bytes payload) {
  if (queries_.on_response(token, from, payload)) return true;
  // If DirectQueries did not issue the token, this is a response to `solicit`, the only other query that a sidecar
  // sends. Tasks respond to `solicit` by announcing their servers, and may attach traffic share rules.
  if (!announce::DirectQueries::owns(token)) on_announcement(from, payload);
  return false;
}

void ShareService::on_announcement(std::string_view node, Bytes payload) {
  if (!is_sidecar()) return;
  if (const auto page = announce::decode_announced_rules(payload)) exchanges_.on_announced(node, *page);
}

// ---- commands

/// Validates the request's rule, and writes it to `out` with a new version number. Returns an error message, or an
/// empty string on success.
std::string ShareService::stamp(const admin::ShareRequest& request, share::VersionedRule& out) const {
  share::Rule rule;
  if (std::string wrong = share::parse_rule(request.rule.value_or(""), rule); !wrong.empty()) return wrong;
  const share::VersionedRule* const known = rules_.find(request.backend);
  const bool is_one_more = !rule.empty() && (known == nullptr || known->text.empty());
  if (is_one_more && rules_.in_force() >= share::kRulesMax) {
    return "at most " + std::to_string(share::kRulesMax) +
           " backends can have a rule; clear one with `shoal share BACKEND --clear`";
  }
  out.backend.assign_cut(request.backend);
  out.text.assign_cut(to_text(rule));
  out.version = share::next_version(rules_, request.backend, reactor::wall_clock_ms(), request.after);
  if (out.version <= share::kVersionMax) return {};
  return "no version is left above " + std::to_string(share::kVersionMax) +
         "; set haproxy.accept_shares = false, and the share in the sidecars' settings";
}

void ShareService::on_request(const admin::ShareRequest& asked, admin::ApiReply reply) {
  share::VersionedRule rule;
  std::string wrong = check_backend(asked);
  if (wrong.empty() && asked.rule) wrong = stamp(asked, rule);
  if (!wrong.empty()) return reply.fail(400, wrong);
  if (asked.rule && !accepts_) {
    return reply.fail(409,
                      "this sidecar accepts no rules from commands (haproxy.accept_shares); set "
                      "haproxy.backend.NAME.share in its settings, or run the command at another member");
  }
  auto* const command = std::find_if(commands_.begin(), commands_.end(), [](const Command& c) { return !c.reply; });
  if (command == commands_.end()) {
    return reply.fail(503, "too many pending commands; try again in a few seconds");
  }
  command->reply = reply;
  command->backend = asked.backend;
  command->rollout = asked.rollout;
  command->remembering = asked.remember ? std::optional(asked) : std::nullopt;
  remember(asked);
  begin(*command, asked.rule ? &rule : nullptr);
}

/// `rule` is null for a read-only command.
void ShareService::begin(Command& command, const share::VersionedRule* rule) {
  command.sets = rule != nullptr;
  if (rule != nullptr) {
    // With etcd but no gossip, this member adopts the rule only once etcd has stored it. Adopting it here would leave
    // it in effect on this member even if the write, and so the command, failed.
    if (!is_store_alone()) merge(*rule, gossip_.name());
    command.answer.version = rule->version;
    command.answer.rule = rule->text.view();
  }
  announce::SharesRequest request;
  request.backend.assign_cut(command.backend);
  request.waits = command.sets;
  // Even a read-only command sends the current rule, in case a sidecar missed the request that set it.
  if (const share::VersionedRule* const known = rules().find(command.backend)) request.rule = *known;
  const bool asks_itself = is_sidecar() && !is_store_alone();
  command.pending = 2 + (store_ != nullptr ? 1 : 0) + (asks_itself ? 1 : 0);
  if (store_ != nullptr) {
    store_->ask(command.backend, rule, [this, &command](RuleStore::Result result) {
      for (const admin::SidecarShares& sidecar : result.sidecars) add_sidecar(command.answer.sidecars, sidecar);
      for (std::string& note : result.notes) command.answer.notes.push_back(std::move(note));
      if (is_sidecar()) add_sidecar(command.answer.sidecars, own_shares(command.backend));
      command.error = std::move(result.error);
      end_step(command);
    });
  }
  if (const std::optional<admin::RolloutProgress> progress = command.rollout) {
    rollouts_.add(loop_.now(), command.backend, *progress);
    request.rollout_step = progress->step;
    request.rollout_steps = progress->steps;
    if (store_ != nullptr) {
      ++command.pending;
      store_->tell_release({command.backend, {}, 0, progress}, [this, &command] { end_step(command); });
    }
  }
  if (command.remembering && store_ != nullptr) {
    ++command.pending;
    store_->tell_release(*command.remembering, [this, &command] { end_step(command); });
  }
  if (asks_itself) {
    responder_.report(command.backend, command.sets, [this, &command](const admin::ShareAnswer& report) {
      take_report(command, report);
      end_step(command);
    });
  }
  haproxies_.list([this, &command](const admin::Haproxies& haproxies) {
    command.haproxies = haproxies;
    end_step(command);
  });
  command.survey = std::make_unique<SharesSurvey>(loop_, gossip_, queries_);
  command.survey->begin(request, [this, &command](const std::vector<admin::ShareAnswer>& reports) {
    for (const admin::ShareAnswer& report : reports) take_report(command, report);
    end_step(command);
  });
}

void ShareService::take_report(Command& command, const admin::ShareAnswer& report) {
  const admin::SidecarShares& sidecar = report.sidecars.front();
  add_sidecar(command.answer.sidecars, sidecar);
  share::VersionedRule rule;
  rule.version = report.version;
  if (report.memory) rule.memory = share::parse_memory(*report.memory);
  if (rule.backend.assign(command.backend) && rule.text.assign(report.rule)) merge(rule, sidecar.name);
}

void ShareService::end_step(Command& command) {
  if (--command.pending > 0) return;
  const admin::ApiReply reply = *std::exchange(command.reply, std::nullopt);
  const admin::Haproxies haproxies = std::exchange(command.haproxies, {});
  if (command.error.empty()) command.error = haproxies.error;
  const std::string error = std::exchange(command.error, {});
  admin::ShareAnswer answer = std::exchange(command.answer, {});
  if (!error.empty() && is_store_alone()) return reply.fail(503, error);
  if (!error.empty()) answer.notes.push_back(error);
  const share::VersionedRule* const newest = rules_.find(command.backend);
  if (newest != nullptr && !command.sets) {
    answer.version = newest->version;
    answer.rule = newest->text.view();
    if (newest->memory) answer.memory = to_text(*newest->memory);
  } else if (newest != nullptr && (newest->version != answer.version || newest->text != answer.rule)) {
    answer.notes.emplace_back("another command has set a newer rule meanwhile");
  }
  if (gossip_.is_on() && !gossip_.joined() && gossip_.members().count(serf::Status::kAlive) < 2) {
    answer.notes.emplace_back("this member has not joined the cluster yet, and knows no other sidecar");
  }
  answer.lost = haproxies.missing_from(answer.sidecars);
  reply.json(to_json(answer));
}

}  // namespace shoal::app
