#include "app/sidecar/etcd_rules.h"

#include <algorithm>
#include <utility>

#include "reactor/system.h"

namespace shoal::app {
namespace {

/// This limits how long deregistering from etcd can delay the sidecar's exit. Giving up early is cheap, because the
/// sidecar's key expires after 10 s anyway (etcd::Responder::kTtl).
constexpr Duration kUnlistWithin = 300ms;
// The key that lists this HAProxy is renewed this often, so it expires within this time of ten minutes after a crash.
constexpr Duration kHaproxyKeyRenewal = 20s;
// To avoid flooding the log, at most kBadRulesMost invalid rules are logged per kBadRulesEvery.
constexpr std::uint32_t kBadRulesMost = 20;
constexpr Duration kBadRulesEvery = 10s;
constexpr std::size_t kBadRuleShown = 200;

}  // namespace

EtcdRules::EtcdRules(reactor::Loop& loop, const config::Config& config, Log& log, EtcdLink& link,
                     GossipControl& control, const announce::HaproxyMark& mark, Rng rng)
    : loop_(loop),
      config_(config),
      log_(log),
      link_(link),
      share_service_(control.shares()),
      servers_(control.servers_responder()),
      reports_(control.report_responder()),
      keys_(config.etcd.prefix),
      store_(loop, config, link, share_service_),
      responder_(
          keys_, config.node.name, link.calls(), [this](std::string_view question) { return answer(question); },
          rng.fork(), loop.now()),
      mark_(mark),
      haproxy_key_({.key = keys_.haproxy(std::to_string(mark.site)),
                    .ttl = announce::HaproxyList::kListedFor + kHaproxyKeyRenewal,
                    .renew_every = kHaproxyKeyRenewal},
                   link.calls(), rng.fork(), loop.now()),
      mirror_(keys_, link.calls(), share_service_.heard(),
              {[this](const share::VersionedRule& rule) { share_service_.merge(rule); },
               [this](auto key, auto value, auto why) { log_bad_value(key, value, why); },
               [this](std::string_view question, std::int64_t lease) { on_request(question, lease); }},
              rng.fork(), loop.now()),
      timer_(loop, [this] {
        mirror_.on_deadline(loop_.now());
        responder_.on_deadline(loop_.now());
        haproxy_key_.on_deadline(loop_.now());
      }) {}

void EtcdRules::settle() {
  const Instant now = loop_.now();
  mirror_.set_relays(config_.haproxy.accept_shares);
  mirror_.update(now, static_cast<std::uint64_t>(reactor::wall_clock_ms()));
  if (mirror_.is_current()) was_followed_ = true;
  if (mirror_.is_denied() && std::exchange(was_followed_, false) && share_service_.rules().in_force() > 0) {
    log_.warn("share rules in etcd are no longer followed", {{"fix", keys_.permission_fix()}});
  }
  responder_.update(now, was_followed_ && leave_by_ == kNever);
  keep_haproxy_key(now);
  timer_.at(std::min({mirror_.next_deadline(), responder_.next_deadline(), haproxy_key_.next_deadline(),
                      on_left_ ? leave_by_ : kNever}));
  if (on_left_ && (is_unlisted() || now >= leave_by_)) loop_.post(std::exchange(on_left_, nullptr));
}

void EtcdRules::keep_haproxy_key(Instant now) {
  if (mark_.fate == announce::HaproxyMark::Fate::kNone || (haproxy_key_.is_denied() && !responder_.is_listed())) {
    haproxy_key_.remove(now);
  } else if (responder_.is_listed()) {
    haproxy_key_.put(now, config_.node.name);
  }
}

bool EtcdRules::is_unlisted() const {
  return responder_.is_gone() && (mark_.fate != announce::HaproxyMark::Fate::kNone || haproxy_key_.is_gone());
}

void EtcdRules::leave(std::function<void()> done) {
  if (is_unlisted() || !link_.is_up()) return done();
  leave_by_ = loop_.now() + kUnlistWithin;
  on_left_ = std::move(done);
  timer_.at(loop_.now());
}

void EtcdRules::on_request(std::string_view question, std::int64_t lease) {
  if (const auto request = announce::parse_report_request(question)) {
    return reports_.prepare(*request, "etcd", true, [this, asked = std::string(question), lease] {
      responder_.on_request(asked, lease);
      loop_.post([] {});  // Wake the event loop again, because settle() may already have run in this iteration.
    });
  }
  if (question != kServersQuestion) return responder_.on_request(question, lease);
  if (std::exchange(servers_lease_, lease) != 0) return;
  servers_.renew([this] {
    responder_.on_request(kServersQuestion, std::exchange(servers_lease_, 0));
    loop_.post([] {});  // Wake the event loop again, because settle() may already have run in this iteration.
  });
}

std::string EtcdRules::answer(std::string_view question) const {
  if (question.starts_with(kRolloutQuestion)) share_service_.on_release(question.substr(kRolloutQuestion.size()));
  if (question.starts_with(kSharesQuestion))
    return to_json(share_service_.own_shares(question.substr(kSharesQuestion.size())));
  if (const auto request = announce::parse_report_request(question)) {
    return to_text(reports_.part(*request, announce::ReportPart::kEtcdBytesMax));
  }
  if (question != kServersQuestion) return {};
  std::vector<admin::SidecarServers> own{servers_.own_list()};
  for (admin::Server& server : own.front().servers) {
    if (!server.traffic) continue;
    // Keep the response small, because etcd stores every response until its next compaction.
    server.traffic->past_requests.clear();
    server.traffic->past_failures.clear();
  }
  return to_json(own);
}

void EtcdRules::log_bad_value(std::string_view key, std::string_view value, std::string_view why) {
  if (loop_.now() >= bad_values_since_ + kBadRulesEvery) {
    bad_values_since_ = loop_.now();
    bad_values_ = 0;
  }
  if (++bad_values_ > kBadRulesMost) return;
  log_.warn("a share rule in etcd cannot be read",
            {{"key", key}, {"value", value.substr(0, kBadRuleShown)}, {"reason", why}});
}

}  // namespace shoal::app
