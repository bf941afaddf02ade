#include "app/etcd/etcd_rule_store.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"
#include "etcd/grpc_status.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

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
      }) {
  loop_.at_end_of_turn([this] { settle(); });
}

EtcdRuleStore::EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link, ShareDesk& desk)
    : EtcdRuleStore(loop, config, link, desk.heard(), [&desk](const share::VersionedRule& rule) { desk.merge(rule); }) {
  desk.set_store(this);
}

void EtcdRuleStore::ask(std::string_view backend, const share::VersionedRule* rule, std::function<void(Result)> done) {
  etcd::Survey::Options options{std::string(kSharesQuestion).append(backend), std::nullopt};
  if (rule != nullptr) options.rule = *rule;
  begin(std::move(options), [this, sets_rule = rule != nullptr, done = std::move(done)](const auto& found) {
    done(shares_of(found, sets_rule));
  });
}

void EtcdRuleStore::begin(etcd::Survey::Options options, Done done) {
  Round& round = rounds_.emplace_back(Round{nullptr, std::move(done)});
  if (rounds_.size() <= kCallsMax) {
    round.survey = std::make_unique<etcd::Survey>(keys_, std::move(options), link_.calls(), book_, merge_, rng_.fork(),
                                                  loop_.now());
  }
  timer_.at(loop_.now());
}

void EtcdRuleStore::settle() {
  for (std::size_t i = 0; i < rounds_.size();) {
    if (rounds_[i].survey != nullptr && !rounds_[i].survey->is_done()) {
      ++i;
      continue;
    }
    const Round round = std::move(rounds_[i]);
    rounds_.erase(rounds_.begin() + static_cast<std::ptrdiff_t>(i));
    etcd::Survey::Result busy;
    busy.failure = etcd::call_end(etcd::Code::kResourceExhausted, "too many commands at once; try again");
    round.done(round.survey != nullptr ? round.survey->result() : busy);
  }
  Instant next = kNever;
  for (const Round& round : rounds_) next = earlier(next, round.survey->next_deadline());
  timer_.at(next);
}

std::string EtcdRuleStore::reason_of(const etcd::CallEnd& failure) const {
  if (failure.code == etcd::Code::kPermissionDenied) return "permission denied; " + keys_.permission_fix();
  return std::string(link_.is_up() || link_.trouble().empty() ? failure.text.view() : link_.trouble());
}

RuleStore::Result EtcdRuleStore::shares_of(const etcd::Survey::Result& found, bool sets_rule) const {
  using Outcome = etcd::Survey::Outcome;
  Result out;
  if (found.outcome != Outcome::kAsked) {
    out.error = found.outcome == Outcome::kMaybeStored ? "etcd may or may not have stored the rule; look again"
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
      shares.error = sidecar.answer ? "its answer in etcd cannot be read" : "it does not answer through etcd";
    }
    shares.name = plain_text(sidecar.name);
  }
  if (config_.gossip.enabled) return out;
  out.notes.push_back("a sidecar is not listed if it is older, cut off from etcd, or may not write below " +
                      keys_.base());
  if (has_tag_without_task(out.sidecars)) {
    out.notes.emplace_back("a key in etcd has its task's tags only with etcd.value = \"json\"");
  }
  return out;
}

}  // namespace shoal::app
