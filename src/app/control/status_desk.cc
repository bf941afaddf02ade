#include "app/control/status_desk.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "app/common/advice.h"
#include "app/control/stall_report.h"
#include "config/settings.h"

namespace shoal::app {

StatusDesk::StatusDesk(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, RoleView& view,
                       HaproxyDirectory& haproxies, admin::ApiDispatcher& api)
    : loop_(loop), config_(config), gossip_(gossip), view_(view), started_(loop.now()), timer_(loop, [this] {
        settle();
      }) {
  using admin::ApiReply;
  using admin::ApiRequest;
  const auto on_health = [this](const ApiRequest&, ApiReply reply) {
    ask({Question::kHealth, [this, reply](Instant) { reply.health(adapted(health())); }});
  };
  const auto on_ready = [this](const ApiRequest&, ApiReply reply) {
    ask({Question::kReady, [this, reply](Instant since) { reply.health(adapted(ready(since))); }});
  };
  api.handle("/v1/health", on_health);
  api.handle("/livez", on_health);
  api.handle("/v1/ready", on_ready);
  api.handle("/readyz", on_ready);
  api.handle("/joinedz", [this](const ApiRequest&, ApiReply reply) { reply.health(adapted(view_.joined())); });
  api.handle("/v1/status", [this](const ApiRequest&, ApiReply reply) {
    ask({Question::kStatus, [this, reply](Instant since) { reply.json(to_json(status(since))); }});
  });
  api.handle("/v1/findings", [this, &haproxies](const ApiRequest&, ApiReply reply) {
    find_trouble([this, &haproxies, reply](const std::vector<admin::Finding>& own) {
      haproxies.list([this, reply, found = own](const admin::Haproxies& list) mutable {
        for (const admin::ListedHaproxy& haproxy : list.listed) {
          if (!haproxy.is_absent || haproxy.sidecar == gossip_.name()) continue;
          admin::Finding& finding = found.emplace_back(admin::absence_finding(haproxy));
          finding.node = gossip_.name();
          finding.is_of_cluster = true;
        }
        reply.json(to_json(found));
      });
    });
  });
  loop_.at_end_of_turn([this] { settle(); });
}

void StatusDesk::list_servers(OnServers done) {
  ask({Question::kServers, [this, deliver = std::move(done)](Instant) { deliver(view_.servers(loop_.now())); }});
}

void StatusDesk::find_trouble(OnFindings done) {
  view_.prepare_findings(
      [this, deliver = std::move(done)] { ask({.question = Question::kFindings, .on_findings = deliver}); });
}

void StatusDesk::ask(Waiting asked) {
  const Instant now = loop_.now();
  asked.since = now - kFreshFor;
  asked.until = now + kConfirmMost;
  const bool is_known = asked.question == Question::kHealth && !view_.health_is_open();
  if (asked.question == Question::kServers) {
    view_.refresh_servers(now, asked.since);
  } else if (!is_known) {
    view_.refresh(now, asked.since);
  }
  // Full: as many as there are connections are waiting already, some of clients that have gone.
  if (is_known || waiting_.full()) return answer(asked);
  if (!advance(asked)) waiting_.push_back(std::move(asked));
}

void StatusDesk::settle() {
  view_.observe(loop_.now());
  Instant next = kNever;
  for (std::size_t i = 0; i < waiting_.size();) {
    if (advance(waiting_[i])) {
      waiting_.erase(i);
    } else {
      next = std::min({next, waiting_[i].until, waiting_[i].second_look_at});
      ++i;
    }
  }
  timer_.at(next);
}

bool StatusDesk::advance(Waiting& waiting) {
  const Instant now = loop_.now();
  if (waiting.second_look_at != kNever) {
    if (now < waiting.second_look_at) return false;
    waiting.second_look_at = kNever;
    waiting.since = now;
    view_.refresh(now, now);
  }
  if (!is_over(waiting)) return false;
  if (waiting.question == Question::kFindings && !std::exchange(waiting.has_looked, true))
    return look_for_trouble(waiting);
  answer(waiting);
  return true;
}

/// True if the first look has been enough for the answer.
bool StatusDesk::look_for_trouble(Waiting& waiting) {
  const Instant now = loop_.now();
  std::vector<admin::Finding> found;
  view_.find_trouble(now, waiting.since, found);
  const bool has_time = now + 2 * kSecondLookAfter <= waiting.until;
  if (found.empty() || !has_time) {
    deliver_findings(waiting, std::move(found));
    return true;
  }
  view_.recheck();
  waiting.second_look_at = now + kSecondLookAfter;
  return false;
}

/// For health and ready one good answer is enough; a status wants everybody's.
bool StatusDesk::is_over(const Waiting& waiting) const {
  const Instant now = loop_.now();
  if (now >= waiting.until) return true;
  if (waiting.question == Question::kServers) return view_.has_fresh_servers(waiting.since);
  if (view_.is_fresh(waiting.since)) return true;
  if (waiting.question == Question::kHealth) return !view_.health_is_open();
  return waiting.question == Question::kReady && ready(waiting.since).healthy;
}

void StatusDesk::answer(const Waiting& waiting) {
  if (waiting.question != Question::kFindings) return waiting.answer(waiting.since);
  std::vector<admin::Finding> found;
  view_.find_trouble(loop_.now(), waiting.since, found);
  deliver_findings(waiting, std::move(found));
}

/// `found` has the role's findings. Those that any node can have are added here.
void StatusDesk::deliver_findings(const Waiting& waiting, std::vector<admin::Finding> found) {
  gossip_.find_trouble(found);
  StallReport::find_trouble(found);
  if (http_finding_) found.push_back(*http_finding_);
  for (admin::Finding& finding : found) {
    finding.node = gossip_.name();
    adapt(finding);
  }
  waiting.on_findings(std::move(found));
}

/// A task that nobody can reach is unhealthy, whatever the sidecars accepted before. An unreachable sidecar stays
/// healthy, because the platform would otherwise end its HAProxy with it.
admin::Health StatusDesk::health() const {
  const admin::Health of_role = view_.health(loop_.now());
  if (gossip_.unreachable().empty() || !of_role.healthy) return of_role;
  return {config_.role != config::Role::kTask, gossip_.unreachable()};
}

admin::Health StatusDesk::ready(Instant since) const {
  if (!gossip_.unreachable().empty()) return {false, gossip_.unreachable()};
  admin::Health of_role = view_.ready(loop_.now(), since);
  if (of_role.healthy || config_.role != config::Role::kTask || gossip_.trust() == nullptr) return of_role;
  const std::string why = gossip_.trust()->report().why_without_proxy();
  return why.empty() ? of_role : admin::Health{false, why};
}

admin::Status StatusDesk::status(Instant since) const {
  admin::Status out;
  view_.fill(loop_.now(), since, out);
  out.health = health();
  out.ready = ready(since);
  if (const auto open = gossip_.exposure(); open && open->severity == admin::kError) {
    out.exposure = admin::Exposure{open->seen, open->matters, open->fix};
  }
  out.name = gossip_.name();
  out.role = std::string(config::to_text(*config_.role));
  out.version = SHOAL_VERSION;
  out.pid = ::getpid();
  out.uptime_ms = to_ms(loop_.now() - started_);
  if (gossip_.started()) {
    const serf::Members& members = gossip_.node().members();
    const auto count = [&](serf::Status status) { return static_cast<std::uint32_t>(members.count(status)); };
    if (gossip_.is_on()) out.address = std::string(to_text(gossip_.advertise()).view());
    out.members = static_cast<std::uint32_t>(members.size());
    out.alive = count(serf::Status::kAlive);
    out.leaving = count(serf::Status::kLeaving);
    out.left = count(serf::Status::kLeft);
    out.failed = count(serf::Status::kFailed);
  }
  adapt(out);
  return out;
}

}  // namespace shoal::app
