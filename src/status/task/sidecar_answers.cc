#include "status/task/sidecar_answers.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "announce/idle_reasons.h"
#include "base/check.h"
#include "status/servers/server_status.h"

namespace shoal::status {
namespace {

using announce::Announcer;

std::string_view member_word(MemberStatus status) {
  switch (status) {
    case MemberStatus::kAlive: return "alive";
    case MemberStatus::kSuspect: return "suspect";
    case MemberStatus::kFailed: return "failed";
    case MemberStatus::kLeaving:
    case MemberStatus::kLeft: return "left";
    case MemberStatus::kRemembered:
    case MemberStatus::kReaped: return "forgotten";
  }
  SHOAL_UNREACHABLE();
}

std::string_view answer_word(Announcer::Answered answered) {
  switch (answered) {
    case Announcer::Answered::kNothing: return "silent";
    case Announcer::Answered::kPending: return "pending";
    case Announcer::Answered::kRefused: return "refused";
    case Announcer::Answered::kAccepted: return "accepted";
    case Announcer::Answered::kDrained: return "drained";
  }
  SHOAL_UNREACHABLE();
}

std::string_view drain_word(Announcer::Drain drain) {
  switch (drain) {
    case Announcer::Drain::kNotAsked: return "";
    case Announcer::Drain::kWaiting: return "waiting";
    case Announcer::Drain::kUnreachable: return "unreachable";
    case Announcer::Drain::kDone: return "done";
  }
  SHOAL_UNREACHABLE();
}

admin::SidecarRow sidecar_row(Instant now, const SidecarAnswer& sidecar) {
  admin::SidecarRow row;
  row.name = sidecar.name;
  row.address = to_text(sidecar.gossip).view();
  row.member = member_word(sidecar.status);
  row.reason = sidecar.reason_text;
  const bool by_hand = sidecar.answered == Announcer::Answered::kRefused && sidecar.by_operator;
  row.state = by_hand ? "out" : answer_word(sidecar.answered);
  row.needs_a_fix = announce::needs_a_fix(sidecar.reason, sidecar.by_operator);
  row.server = sidecar.server;
  row.proxies_up = sidecar.proxies_up;
  row.proxies_total = sidecar.proxies_total;
  row.proxies_in_rotation = sidecar.proxies_in_rotation;
  row.in_flight = sidecar.in_flight;
  if (sidecar.answered_at != kNever) row.answered_ms = to_ms(now - sidecar.answered_at);
  row.unanswered = sidecar.unanswered;
  return row;
}

std::string why_not_in_backend(const announce::AnnouncerSet& sidecars, const Announcer& announcer, Instant since) {
  if (!announcer.is_ready() && sidecars.backends().front().announcer->is_ready())
    return "the worker is not accepting connections on this service, or is unhealthy";
  // A sidecar that is not shoal is told only about a task's first backend. The caller has checked that sidecars exist,
  // so if this backend has none, none of them is shoal.
  if (announcer.sidecars_here() == 0) return "the sidecars are not shoal, and take one backend per task; replace them";
  std::string why;
  Urgency worst = Urgency::kSidecarGone;
  announcer.each_sidecar([&](const SidecarAnswer& sidecar) {
    const Urgency urgency = urgency_of(sidecar);
    if (urgency >= worst) return;
    const bool is_late = sidecar.answered_at == kNever || sidecar.answered_at < since;
    if (urgency == Urgency::kAccepted && !is_late) return;
    worst = urgency;
    why = "sidecar " + std::string(sidecar.name) + ": ";
    // Quote a refusal only if it is recent, because the cause of an older refusal may have been fixed.
    if ((urgency == Urgency::kRefused && !is_late) || (urgency == Urgency::kPending && !sidecar.reason_text.empty())) {
      why += sidecar.reason_text;
    } else if (is_late) {
      why += "it has not answered";
    } else {
      why += "pending";
    }
  });
  return why;
}

}  // namespace

Urgency urgency_of(const SidecarAnswer& sidecar) {
  if (!is_here(sidecar.status)) return Urgency::kSidecarGone;
  switch (sidecar.answered) {
    case Announcer::Answered::kRefused: return sidecar.by_operator ? Urgency::kPending : Urgency::kRefused;
    case Announcer::Answered::kNothing: return Urgency::kSilent;
    case Announcer::Answered::kPending: return Urgency::kPending;
    case Announcer::Answered::kAccepted:
    case Announcer::Answered::kDrained: return Urgency::kAccepted;
  }
  SHOAL_UNREACHABLE();
}

std::string why_not_served(const announce::AnnouncerSet& sidecars, Instant since) {
  if (sidecars.sidecars_here() == 0) return "no sidecar is known";
  for (const announce::AnnouncerSet::Backend& backend : sidecars.backends()) {
    std::string why = why_not_in_backend(sidecars, *backend.announcer, since);
    if (why.empty()) continue;
    if (sidecars.backends().size() == 1) return why;
    const std::string name = backend.of.pool.empty() ? "the sidecar's default" : "`" + backend.of.pool + "`";
    return why.insert(0, "backend " + name + ": ");
  }
  return {};
}

std::string_view why_idle(const announce::AnnouncerSet& sidecars) {
  std::string_view why;
  bool serves = false;
  for (const announce::AnnouncerSet::Backend& backend : sidecars.backends()) {
    backend.announcer->each_sidecar([&](const SidecarAnswer& sidecar) {
      if (!is_here(sidecar.status) || sidecar.proxies_in_rotation == 0) return;
      serves = serves || sidecar.idle == announce::Idle::kNo;
      why = sidecar.idle == announce::Idle::kEjected ? announce::kEjectedReason : announce::kOnStandbyReason;
    });
  }
  return serves ? std::string_view() : why;
}

bool is_out_only_by_operator(const announce::AnnouncerSet& sidecars) {
  bool has_mark = false;
  bool has_fault = false;
  for (const announce::AnnouncerSet::Backend& backend : sidecars.backends()) {
    backend.announcer->each_sidecar([&](const SidecarAnswer& sidecar) {
      if (!is_here(sidecar.status) || sidecar.answered == Announcer::Answered::kAccepted) return;
      (sidecar.by_operator ? has_mark : has_fault) = true;
    });
  }
  return has_mark && !has_fault && sidecars.proxies_in_rotation(Instant{}) == 0;
}

admin::Server server_row(const SidecarAnswer& sidecar, const admin::ServiceRow& service, const TaskCondition& own) {
  admin::Server row;
  row.pool = service.pool;
  row.server = sidecar.server;
  row.address = service.address;
  row.weight = service.weight;
  row.proxies = sidecar.proxies_up;
  row.proxies_in_rotation = sidecar.proxies_in_rotation;
  row.told_by.decode(sidecar.name);
  row.reason = sidecar.reason_text;
  row.by_hand = own.has_wish || sidecar.by_operator;
  const bool is_withdrawn =
      own.stopping || own.worker != admin::WorkerPhase::kReady || service.state != admin::ServiceState::kReady;
  auto if_idle = sidecar.reason == announce::Reason::kFix ? admin::ServerState::kRefused : admin::ServerState::kWaiting;
  if (row.by_hand || is_withdrawn) if_idle = admin::ServerState::kOut;
  row.state = state_of({.is_serving = sidecar.proxies_in_rotation > 0, .is_draining = sidecar.in_flight > 0}, if_idle);
  if (row.state == admin::ServerState::kDraining) row.requests_now = sidecar.in_flight;
  if (sidecar.idle != announce::Idle::kNo) {
    row.state = sidecar.idle == announce::Idle::kEjected ? admin::ServerState::kEjected : admin::ServerState::kStandby;
    row.proxies_in_rotation = 0;
  }
  if (!row.reason.empty()) return row;
  if (row.proxies_in_rotation == 0 && is_withdrawn) {
    row.reason = own.stopping ? "its task is stopping" : "its worker is not ready";
  } else if (sidecar.answered == Announcer::Answered::kNothing) {
    row.reason = "it has not answered";
  }
  return row;
}

void fill_answers(const announce::AnnouncerSet& sidecars, Instant now, admin::TaskStatus& task) {
  task.drain = drain_word(sidecars.drain());
  task.proxies_in_rotation = sidecars.proxies_in_rotation(Instant{});
  std::vector<std::pair<Urgency, admin::SidecarRow>> rows;
  const std::vector<announce::AnnouncerSet::Backend>& backends = sidecars.backends();
  for (std::size_t i = 0; i < backends.size(); ++i) {
    if (i < task.services.size()) task.services[i].proxies_in_rotation = backends[i].announcer->proxies_in_rotation();
    backends[i].announcer->each_sidecar([&](const SidecarAnswer& sidecar) {
      rows.emplace_back(urgency_of(sidecar), sidecar_row(now, sidecar));
      rows.back().second.pool = backends[i].of.pool;
    });
  }
  std::stable_sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  for (auto& [urgency, row] : rows) {
    if (task.sidecars.size() < admin::kRowsMax) {
      task.sidecars.push_back(std::move(row));
    } else {
      ++task.sidecars_left_out;
    }
  }
}

}  // namespace shoal::status
