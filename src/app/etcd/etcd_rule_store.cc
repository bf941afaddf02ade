#include "app/etcd/etcd_rule_store.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"
#include "etcd/grpc_status.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr const char* kNotAskedThroughEtcd = "the sidecars cannot be asked through etcd: ";

bool has_tag_without_task(const std::vector<admin::SidecarShares>& sidecars) {
  for (const admin::SidecarShares& sidecar : sidecars) {
    for (const admin::BackendShares& backend : sidecar.backends) {
      for (const admin::ShareSide& side : backend.sides) {
        if (!side.tag.empty() && side.tasks == 0) return true;
      }
    }
  }
  return false;
}

const char* why_no_answer(const etcd::Survey::Sidecar& sidecar) {
  if (!sidecar.answer) return "it does not answer through etcd";
  return sidecar.answer->empty() ? "its response is too long for etcd" : "its response in etcd is malformed";
}

}  // namespace

EtcdRuleStore::EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link,
                             const share::RuleBook& book, etcd::Survey::Merge merge)
    : loop_(loop),
      config_(config),
      link_(link),
      book_(book),
      merge_(std::move(merge)),
      keys_(config.etcd.prefix),
      rng_(reactor::entropy_u64()),
      timer_(loop, [this] {
        for (const Round& round : rounds_) {
          if (round.survey != nullptr) round.survey->on_deadline(loop_.now());
        }
        for (const Lookup& each : lookups_) each.lookup->on_deadline(loop_.now());
      }) {
  loop_.at_end_of_turn([this] { settle(); });
}

EtcdRuleStore::EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link,
                             ShareService& share_service)
    : EtcdRuleStore(loop, config, link, share_service.heard(),
                    [&share_service](const share::VersionedRule& rule) { share_service.merge(rule); }) {
  share_service.set_store(this);
  share_service.haproxies().set_store(this);
}

void EtcdRuleStore::ask(std::string_view backend, const share::VersionedRule* rule, std::function<void(Result)> done) {
  etcd::Survey::Options options{std::string(kSharesQuestion).append(backend), std::nullopt};
  if (rule != nullptr) options.rule = *rule;
  begin(std::move(options), [this, sets_rule = rule != nullptr, done = std::move(done)](const auto& found) {
    done(shares_of(found, sets_rule));
  });
}

void EtcdRuleStore::ask_servers(std::vector<std::string> skipped, std::function<void(Lists)> done) {
  begin({std::string(kServersQuestion), std::nullopt, std::move(skipped)},
        [this, began = loop_.now(), done = std::move(done)](const auto& found) {
          done(lists_of(found, loop_.now() - began));
        });
}

void EtcdRuleStore::tell_release(const admin::ShareRequest& request, std::function<void()> done) {
  // Rollout progress is only shown on the status page, so skip the update if other commands may need the capacity.
  if (!request.remember && rounds_.size() > kRoundsMax / 2) return done();
  begin({std::string(kRolloutQuestion) + to_json(request), std::nullopt},
        [done = std::move(done)](const etcd::Survey::Result&) { done(); });
}

void EtcdRuleStore::ask_for_reports(std::string request, std::vector<std::string> skipped,
                                    std::function<void(const Replies&)> done) {
  ask_each(std::move(request), std::move(skipped), [done = std::move(done)](const Answers& answers) {
    Replies replies{answers.error, {}};
    for (const auto& [name, answer] : answers.sidecars) replies.sidecars.emplace_back(name, answer);
    done(replies);
  });
}

void EtcdRuleStore::ask_each(std::string question, std::vector<std::string> skipped,
                             std::function<void(const Answers&)> done) {
  begin({std::move(question), std::nullopt, std::move(skipped)},
        [this, done = std::move(done)](const etcd::Survey::Result& found) {
          const bool is_asked = found.outcome == etcd::Survey::Outcome::kAsked;
          if (is_asked) return done({{}, found.sidecars});
          const bool is_forbidden = found.failure.code == etcd::Code::kPermissionDenied;
          done({kNotAskedThroughEtcd + reason_of(found.failure), {}, is_forbidden});
        });
}

void EtcdRuleStore::begin(etcd::Survey::Options options, Done done) {
  Round& round = rounds_.emplace_back(Round{nullptr, {}, std::move(done)});
  if (rounds_.size() > kRoundsMax) {
    round.refusal = etcd::call_end(etcd::Code::kResourceExhausted, "too many commands at once; try again");
  } else if (config_.gossip.enabled && !link_.is_up() && !link_.trouble().empty()) {
    // etcd is down, but the command can use gossip, so fail at once instead of waiting. The sidecars will copy the rule
    // to etcd later.
    round.refusal = etcd::call_end(etcd::Code::kUnavailable, link_.trouble());
  } else {
    round.survey = std::make_unique<etcd::Survey>(keys_, std::move(options), link_.calls(), book_, merge_, rng_.fork(),
                                                  loop_.now());
  }
  timer_.at(loop_.now());
}

void EtcdRuleStore::settle() {
  settle_lookups();
  for (std::size_t i = 0; i < rounds_.size();) {
    if (rounds_[i].survey != nullptr && !rounds_[i].survey->is_done()) {
      ++i;
      continue;
    }
    const Round round = std::move(rounds_[i]);
    rounds_.erase(rounds_.begin() + static_cast<std::ptrdiff_t>(i));
    round.done(round.survey != nullptr ? round.survey->result()
                                       : etcd::Survey::Result{etcd::Survey::Outcome::kUnchanged, round.refusal, {}});
  }
  Instant next = kNever;
  for (const Round& round : rounds_) next = earlier(next, round.survey->next_deadline());
  for (const Lookup& each : lookups_) next = earlier(next, each.lookup->next_deadline());
  timer_.at(next);
}

void EtcdRuleStore::list_haproxies(std::string dismissed, HaproxyStore::Done done) {
  const auto fail = [&done](std::string_view why) { done({{}, kNotAskedThroughEtcd + std::string(why)}, false); };
  if (lookups_.size() == kRoundsMax) return fail("too many commands at once; try again");
  if (config_.gossip.enabled && !link_.is_up() && !link_.trouble().empty()) return fail(link_.trouble());
  Lookup& added = lookups_.emplace_back(Lookup{nullptr, std::move(done)});
  added.lookup = std::make_unique<etcd::HaproxyLookup>(keys_, std::move(dismissed), link_.calls(), loop_.now());
  timer_.at(loop_.now());
}

void EtcdRuleStore::settle_lookups() {
  for (std::size_t i = 0; i < lookups_.size();) {
    if (!lookups_[i].lookup->is_done()) {
      ++i;
      continue;
    }
    const Lookup ended = std::move(lookups_[i]);
    lookups_.erase(lookups_.begin() + static_cast<std::ptrdiff_t>(i));
    const etcd::HaproxyLookup::Result& found = ended.lookup->result();
    admin::Haproxies out;
    if (found.end.code != etcd::Code::kOk) out.error = kNotAskedThroughEtcd + reason_of(found.end);
    for (const etcd::HaproxyLookup::Haproxy& haproxy : found.haproxies) {
      const std::string name = plain_text(haproxy.sidecar);
      if (out.error.empty() && out.find(name) == nullptr) out.listed.push_back({name, haproxy.is_absent});
    }
    ended.done(std::move(out), found.has_dismissed);
  }
}

std::string EtcdRuleStore::reason_of(const etcd::CallEnd& failure) const {
  if (failure.code == etcd::Code::kPermissionDenied) return "permission denied; " + keys_.permission_fix();
  return std::string(link_.is_up() || link_.trouble().empty() ? failure.text.view() : link_.trouble());
}

RuleStore::Result EtcdRuleStore::shares_of(const etcd::Survey::Result& found, bool sets_rule) const {
  using Outcome = etcd::Survey::Outcome;
  Result out;
  if (found.outcome != Outcome::kAsked) {
    out.error = found.outcome == Outcome::kMaybeStored
                    ? "etcd may or may not have stored the rule; check with `shoal share`"
                : found.outcome == Outcome::kUnchanged
                    ? (sets_rule ? "the rule was not stored in etcd" : "the rules cannot be read from etcd")
                    : (sets_rule ? "the rule is in etcd, but the sidecars cannot be asked there"
                                 : "the sidecars cannot be asked through etcd");
    out.error += ": " + reason_of(found.failure);
    return out;
  }
  for (const etcd::Survey::Sidecar& sidecar : found.sidecars) {
    admin::SidecarShares& shares = out.sidecars.emplace_back();
    if (!sidecar.answer || !from_json(*sidecar.answer, shares)) {
      shares = {};
      shares.error = why_no_answer(sidecar);
    }
    shares.name = plain_text(sidecar.name);
  }
  if (config_.gossip.enabled) return out;
  out.notes.push_back("a sidecar is not listed if it is cut off from etcd, or may not write below " + keys_.base());
  if (has_tag_without_task(out.sidecars)) {
    out.notes.emplace_back("a key in etcd has its task's tags only with etcd.value = \"json\"");
  }
  return out;
}

RuleStore::Lists EtcdRuleStore::lists_of(const etcd::Survey::Result& found, Duration took) const {
  if (found.outcome != etcd::Survey::Outcome::kAsked) {
    return {kNotAskedThroughEtcd + reason_of(found.failure), {}};
  }
  Lists out;
  for (const etcd::Survey::Sidecar& sidecar : found.sidecars) {
    std::vector<admin::SidecarServers> told;
    const bool is_told = sidecar.answer && from_json(*sidecar.answer, told) && told.size() == 1;
    admin::SidecarServers& list = out.sidecars.emplace_back();
    if (is_told) {
      list = std::move(told.front());
    } else {
      list.error = why_no_answer(sidecar);
    }
    list.name = plain_text(sidecar.name);
    list.age_ms += static_cast<std::uint32_t>(to_ms(took));
  }
  return out;
}

}  // namespace shoal::app
