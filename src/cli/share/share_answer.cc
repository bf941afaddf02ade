#include "cli/share/share_answer.h"

#include <algorithm>

#include "admin/haproxies.h"
#include "base/safe_text.h"
#include "cli/deploy/deploy_tasks.h"

namespace shoal::cli {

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
      late.is_final = sidecar.error_kind == ErrorKind::kTooOld;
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
  for (const std::string& name : answer.lost) {
    pending.push_back({plain_text(name), admin::absence_text(name), false, true});
  }
  return pending;
}

std::string to_text(const PendingSidecar& sidecar) { return sidecar.name + ": " + sidecar.reason; }

std::vector<std::string> why_no_rule(const admin::ShareAnswer& answer, std::string_view backend) {
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    if (sidecar.accepts_rules && backend_at(sidecar, backend) != nullptr) return {};
  }
  std::vector<std::string> lines;
  lines.emplace_back(answer.sidecars.empty() && answer.lost.empty()
                         ? "no sidecar is known, so nothing was changed; start one first"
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

share::RuleFacts rule_facts(const admin::ShareAnswer& answer, std::string_view backend) {
  share::RuleFacts facts;
  const share::Rule rule = rule_in_force(answer, backend);
  for (const share::Share& share : rule.shares) {
    if (has_no_tasks(share, answer, backend)) facts.without_tasks.push_back(share);
  }
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares == nullptr || shares->rule != share::to_text(rule)) continue;
    if (share::Share previous; share::parse_tag(shares->previous, previous).empty()) facts.previous = previous;
  }
  return facts;
}

std::vector<std::string> serving_tags(const admin::ShareAnswer& answer, std::string_view backend) {
  std::vector<std::string> tags;
  const auto add = [&tags](const std::string& tag) {
    std::string text = plain_text(tag.empty() ? kOthersText : tag);
    const auto at = std::lower_bound(tags.begin(), tags.end(), text);
    if (at == tags.end() || *at != text) tags.insert(at, std::move(text));
  };
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares == nullptr) continue;
    for (const std::string& tag : shares->serving) add(tag);
    for (const admin::ShareSide& side : shares->sides) {
      if (shares->serving.empty() && side.possible > 0) add(side.tag);
    }
  }
  return tags;
}

std::vector<std::string> share_warnings(const admin::ShareAnswer& answer) {
  std::vector<std::string> lines;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    for (const admin::BackendShares& shares : sidecar.backends) {
      for (const std::string& warning : shares.warnings) {
        std::string line = plain_text("warning: backend " + shares.backend + ": " + warning);
        if (std::find(lines.begin(), lines.end(), line) == lines.end()) lines.push_back(std::move(line));
      }
    }
  }
  return lines;
}

std::string serving_text(const std::vector<std::string>& tags, const admin::ShareAnswer& answer,
                         std::string_view backend) {
  if (tags.empty()) return "no task is known to serve this backend";
  std::string text;
  for (const std::string& tag : tags)
    text.append(text.empty() ? "serving now: " : " and ").append(tag == kOthersText ? "the other tasks" : tag);
  std::vector<std::string> unread = answer.lost;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    // A sidecar that has not read HAProxy's table knows no algorithm, and reports the file that it has written.
    const bool lacks_table = shares != nullptr && !shares->is_counted && shares->algorithm.empty();
    if (!sidecar.error.empty() || lacks_table) unread.push_back(sidecar.name);
  }
  if (unread.empty()) return text;
  return text + ", except perhaps at " + plain_text(first_few_text(unread)) + ", where HAProxy could not be asked";
}

std::vector<std::string> to_texts(const std::vector<PendingSidecar>& sidecars) {
  std::vector<std::string> lines;
  lines.reserve(sidecars.size());
  for (const PendingSidecar& sidecar : sidecars) lines.push_back(to_text(sidecar));
  return lines;
}

}  // namespace shoal::cli
