#include "admin/blockers.h"

#include <algorithm>
#include <utility>

namespace shoal::admin {
namespace {

// At most this many reasons are logged per blocker, so that a reason that keeps changing cannot flood the log.
constexpr std::size_t kReasonsLoggedMax = 8;

bool contains(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

}  // namespace

Blocker& add_blocker(Blockers& out, std::string_view cause, std::string_view about, std::string_view reason,
                     std::string_view matters, std::string_view fix, bool fails_ready) {
  Blocker& blocker = out.emplace_back();
  blocker.cause = cause;
  blocker.about = about;
  blocker.reason = reason;
  blocker.matters = matters;
  blocker.fix = fix;
  blocker.fails_ready = fails_ready;
  return blocker;
}

Health with_blockers(Health ready, const Blockers& blockers) {
  const auto fails = [](const Blocker& blocker) { return blocker.fails_ready; };
  if (ready.healthy && std::any_of(blockers.begin(), blockers.end(), fails)) ready = {};
  for (const Blocker& blocker : blockers) {
    // sidecar_ready() already reports an unreachable HAProxy, but in different wording, so comparing the text would
    // miss the duplicate.
    const bool is_named =
        blocker.cause == kCauseHaproxy ? !ready.reason.empty() : contains(ready.reason, blocker.reason);
    if (is_named) continue;
    if (!ready.reason.empty()) ready.reason += ready.healthy ? "; but " : "; ";
    ready.reason += blocker.reason;
  }
  return ready;
}

Health sidecar_joined(const SidecarFacts& facts, const Blockers& blockers) {
  if (!facts.gossips) return {false, "gossip has not started yet"};
  std::string reason(facts.is_joining ? kJoiningText : facts.start_obstacle);
  for (const Blocker& blocker : blockers) {
    if (blocker.cause != kCauseJoin && blocker.cause != kCauseHaproxy) continue;
    if (reason != blocker.reason) reason += (reason.empty() ? "" : "; ") + blocker.reason;
  }
  return reason.empty() ? Health{true, "this sidecar has joined its cluster, and every HAProxy is reachable"}
                        : Health{false, reason};
}

Finding finding_of(const Blocker& blocker) {
  Finding out{blocker.about, blocker.reason, blocker.matters, blocker.fix, blocker.fails_ready ? kError : kWarning};
  out.quotes_lines = blocker.cause == kCauseTemplate || blocker.cause == kCauseReload;
  return out;
}

void measure_blockers(Exposition& out, std::span<const std::string_view> causes, const Blockers& blockers) {
  out.gauge("shoal_blocked", "Whether this cause blocks updates to HAProxy, its configuration file or etcd.");
  for (const std::string_view cause : causes) {
    const auto has_it = [cause](const Blocker& blocker) { return blocker.cause == cause; };
    out.value({{"cause", cause}}, std::any_of(blockers.begin(), blockers.end(), has_it) ? 1 : 0);
  }
}

std::string_view etcd_fix(std::string_view reason) {
  if (contains(reason, "space exceeded")) {
    return "free space in etcd: `etcdctl compact REVISION`, `etcdctl defrag`, then `etcdctl alarm disarm`";
  }
  if (contains(reason, "permission denied")) return "grant etcd.user's role this permission; no restart is needed";
  if (contains(reason, "user") || contains(reason, "password")) {
    return "set etcd.user and etcd.password_file to those of a user that etcd knows";
  }
  if (contains(reason, "certificate") || contains(reason, "TLS")) {
    return "check the scheme and names in etcd.endpoints, and etcd.ca_file, etcd.cert_file and etcd.key_file";
  }
  return "check etcd.endpoints, and etcd itself with `etcdctl endpoint health`";
}

void BlockerLog::update(Instant now, const Blockers& blockers, Log& log) {
  const auto is_same = [](const Entry& a, const Blocker& b) { return a.cause == b.cause && a.about == b.about; };
  std::erase_if(entries_, [&](const Entry& entry) {
    if (std::any_of(blockers.begin(), blockers.end(), [&](const Blocker& b) { return is_same(entry, b); }))
      return false;
    if (entry.logs_end) {
      log.info("work is no longer blocked",
               {{"cause", entry.cause}, {"about", entry.about}, {"elapsed_ms", now - entry.since}});
    }
    return true;
  });
  for (const Blocker& blocker : blockers) {
    const auto known =
        std::find_if(entries_.begin(), entries_.end(), [&](const Entry& e) { return is_same(e, blocker); });
    Entry& entry =
        known != entries_.end() ? *known : entries_.emplace_back(Entry{blocker.cause, blocker.about, "", now});
    entry.logs_end = entry.logs_end || blocker.logged == Blocker::Logged::kStart;
    if (entry.reason != blocker.reason) {
      entry.reason = blocker.reason;
      entry.log_at = now + kLasts;
    }
    if (now < entry.log_at) continue;
    entry.log_at = kNever;
    if (blocker.logged != Blocker::Logged::kNothing || entry.reasons.size() == kReasonsLoggedMax) continue;
    if (std::find(entry.reasons.begin(), entry.reasons.end(), entry.reason) != entry.reasons.end()) continue;
    entry.reasons.push_back(entry.reason);
    entry.logs_end = true;
    log.error("work is blocked",
              {{"cause", blocker.cause}, {"about", blocker.about}, {"reason", blocker.reason}, {"fix", blocker.fix}});
  }
}

Instant BlockerLog::next_deadline() const {
  Instant next = kNever;
  for (const Entry& entry : entries_) next = std::min(next, entry.log_at);
  return next;
}

}  // namespace shoal::admin
