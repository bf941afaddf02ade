#include "app/cli/share_answer.h"

#include <algorithm>

#include "base/safe_text.h"

namespace shoal::app {
namespace {

/// Only if a sidecar says so: one that does not know the share yet cannot tell.
bool has_no_tasks(const share::Share& share, const admin::ShareAnswer& answer, std::string_view backend) {
  const std::string tag = share::tag_text(share);
  bool is_known = false;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares == nullptr) continue;
    for (const admin::ShareSide& side : shares->sides) {
      if (side.tag != tag) continue;
      if (side.tasks > 0) return false;
      is_known = true;
    }
  }
  return is_known;
}

bool names_share(const share::Rule& rule, const share::Share& share) {
  return std::any_of(rule.shares.begin(), rule.shares.end(),
                     [&share](const share::Share& other) { return other.has_tag_of(share); });
}

}  // namespace

const admin::BackendShares* backend_at(const admin::SidecarShares& sidecar, std::string_view backend) {
  for (const admin::BackendShares& each : sidecar.backends) {
    if (each.backend == backend && each.exists && sidecar.error.empty()) return &each;
  }
  return nullptr;
}

bool is_unknown_backend(const admin::ShareAnswer& answer, std::string_view backend) {
  bool is_answered = false;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    if (backend_at(sidecar, backend) != nullptr) return false;
    is_answered = is_answered || sidecar.error.empty();
  }
  return is_answered;
}

std::vector<PendingSidecar> pending_sidecars(const admin::ShareAnswer& answer, std::string_view backend,
                                             std::uint64_t version) {
  std::vector<PendingSidecar> pending;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    PendingSidecar late{plain_text(sidecar.name), {}, false};
    if (!sidecar.error.empty()) {
      late.reason = plain_text(sidecar.error);
      late.is_final = sidecar.error.find("too old") != std::string::npos;
    } else if (shares == nullptr) {
      continue;
    } else if (!sidecar.accepts_rules) {
      late.reason = "its settings forbid rules from commands (haproxy.accept_shares = false)";
      late.is_final = true;
    } else {
      late.reason = shares->version < version ? "the rule has not reached it" : plain_text(shares->waits_for);
    }
    if (!late.reason.empty()) pending.push_back(std::move(late));
  }
  return pending;
}

std::size_t add_lost(std::vector<PendingSidecar>& pending, const std::vector<PendingSidecar>& earlier_pending,
                     const admin::ShareAnswer& answer) {
  const std::size_t living = pending.size();
  for (const PendingSidecar& sidecar : earlier_pending) {
    const auto is_it = [&sidecar](const std::string& name) { return plain_text(name) == sidecar.name; };
    if (std::none_of(answer.lost.begin(), answer.lost.end(), is_it)) continue;
    pending.push_back({sidecar.name, "it does not answer, and gossip has declared it failed", true});
  }
  return pending.size() - living;
}

std::string to_text(const PendingSidecar& sidecar) { return sidecar.name + ": " + sidecar.reason; }

std::vector<std::string> why_no_rule(const admin::ShareAnswer& answer, std::string_view backend) {
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    if (sidecar.accepts_rules && backend_at(sidecar, backend) != nullptr) return {};
  }
  std::vector<std::string> lines;
  lines.emplace_back(answer.sidecars.empty() ? "no sidecar is known, so nothing was changed; start one first"
                                             : "no sidecar can apply a rule, so nothing was changed");
  for (const PendingSidecar& sidecar : pending_sidecars(answer, backend, 0)) lines.push_back("  " + to_text(sidecar));
  for (const std::string& note : answer.notes) lines.push_back("note: " + plain_text(note));
  return lines;
}

share::Rule rule_in_force(const admin::ShareAnswer& answer, std::string_view backend) {
  std::string_view text = answer.rule;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (text.empty() && shares != nullptr && shares->is_from_settings && sidecar.accepts_rules) text = shares->rule;
  }
  share::Rule rule;
  return share::parse_rule(text, rule).empty() ? rule : share::Rule();
}

std::string change_with_room(share::Rule& rule, const share::Rule& change, const admin::ShareAnswer& answer,
                             std::string_view backend) {
  const auto is_spare = [&](const share::Share& share) {
    return share.amount == 0 && !names_share(change, share) && has_no_tasks(share, answer, backend);
  };
  std::string first_error;
  for (share::Rule base = rule;;) {
    rule = base;
    const std::string wrong = share::change_rule(rule, change);
    if (wrong.empty()) return {};
    if (first_error.empty()) first_error = wrong;
    const auto* const spare = std::find_if(base.shares.begin(), base.shares.end(), is_spare);
    if (spare == base.shares.end()) return first_error;
    base.shares.erase(static_cast<std::size_t>(spare - base.shares.begin()));
  }
}

}  // namespace shoal::app
