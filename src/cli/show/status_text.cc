#include "cli/show/status_text.h"

#include <algorithm>
#include <vector>

#include "base/no_backend.h"
#include "cli/control_text.h"
#include "cli/show/services_text.h"

namespace shoal::cli {
namespace {

constexpr std::size_t kRowsShown = 12;  // Of each list; the JSON has more.

using Rows = std::vector<std::vector<std::string>>;

std::string number(std::uint64_t n) { return std::to_string(n); }
std::string or_dash(std::string text) { return text.empty() ? "-" : text; }
std::string age_or_dash(const std::optional<std::int64_t>& ms) { return ms ? age_text(*ms) : "-"; }

std::string more(std::size_t shown, std::size_t rows, std::uint64_t left_out) {
  const std::uint64_t rest = rows - shown + left_out;
  return rest == 0 ? "" : "and " + number(rest) + " more\n";
}

std::string verdict(const admin::Health& health, bool has_colours, bool is_intended = false) {
  const Tone tone = health.healthy ? Tone::kGood : is_intended ? Tone::kWarn : Tone::kBad;
  return toned(health.healthy ? "yes"
               : is_intended  ? "no"
                              : "NO",
               tone, has_colours) +
         (health.reason.empty() ? "" : ", " + plain_text(health.reason));
}

void add_common(const admin::Status& s, Rows& rows, bool has_colours) {
  const std::string role = s.sidecar && s.sidecar->is_proxy ? "proxy" : plain_text(s.role);
  rows.push_back({"node", plain_text(s.name) + ", " + role + ", shoal " + plain_text(s.version)});
  rows.push_back({"process", std::to_string(s.pid) + ", up " + age_text(s.uptime_ms)});
  if (s.sidecar && !s.sidecar->services.empty()) {
    const Tone tone = tone_of_service(s.sidecar->services.front());
    rows.push_back({"services", toned(plain_text(s.sidecar->summary), tone, has_colours)});
  }
  rows.push_back({"healthy", verdict(s.health, has_colours)});
  rows.push_back({"ready", verdict(s.ready, has_colours, s.health.healthy && s.task && s.task->by_hand)});
  for (const admin::Blocker& blocker : s.blockers) {
    rows.push_back({"blocked", toned(plain_text(blocker.reason), Tone::kBad, has_colours)});
    if (!blocker.fix.empty()) rows.push_back({"  fix", plain_text(blocker.fix)});
  }
  if (s.exposure) {
    rows.push_back({"exposed", toned(plain_text(s.exposure->reason), Tone::kBad, has_colours)});
    rows.push_back({"  fix", plain_text(s.exposure->fix)});
  }
  std::string cluster = number(s.alive) + " alive";
  if (s.failed > 0) cluster += ", " + number(s.failed) + " failed";
  if (s.leaving > 0) cluster += ", " + number(s.leaving) + " leaving";
  if (s.left > 0) cluster += ", " + number(s.left) + " left";
  if (!s.address.empty()) cluster += "; this node at " + plain_text(s.address);
  if (s.address.empty() && s.members == 1) cluster = "none, gossip is off";
  rows.push_back({"cluster", cluster});
}

/// They have a table of their own.
bool has_services(const admin::TaskStatus& t) { return t.services.size() > 1; }

std::string or_default(const std::string& pool) { return pool.empty() ? "(default)" : plain_text(pool); }

std::string etcd_key_text(const admin::EtcdKey& key) {
  const std::string missing = key.value.empty() ? ", taken out" : ", NOT confirmed";
  std::string out = plain_text(key.key) + (key.registered ? " = " + plain_text(key.value) : missing);
  if (!key.reason.empty()) out += ": " + plain_text(key.reason);
  return out;
}

std::string services_text(const admin::TaskStatus& t) {
  if (!has_services(t)) return {};
  Rows rows = {{"SERVICE", "BACKEND", "LISTEN", "PORT", "WEIGHT", "STATE", "SERVING", "WAITING"}};
  std::string keys;
  for (const admin::ServiceRow& s : t.services) {
    rows.push_back({plain_text(s.name), or_default(s.pool), plain_text(s.listen), number(s.port), number(s.weight),
                    plain_text(s.state.text()), "in " + number(s.proxies_in_rotation),
                    s.accept_queue ? number(s.accept_queue->depth) : "-"});
    if (s.etcd) keys += "etcd: " + etcd_key_text(*s.etcd) + "\n";
  }
  return "\n" + columns(rows) + keys;
}

/// A sidecar that has accepted the task gives a reason only if it sends it no requests, such as "on standby".
std::string rotation_label(const admin::TaskStatus& t) {
  std::string reason;
  for (const admin::SidecarRow& sidecar : t.sidecars) {
    if (sidecar.state != "accepted") continue;
    reason = plain_text(sidecar.reason);
    if (reason.empty()) break;
  }
  return reason.empty() ? "in rotation" : reason;
}

void add_task(const admin::TaskStatus& t, Rows& rows) {
  std::string state = plain_text(t.state.text());
  if (!t.drain.empty()) state += ", drain " + plain_text(t.drain);
  if (!t.wish.empty()) state += ", taken out of rotation by an operator: " + plain_text(t.wish);
  rows.push_back({"task", state});
  for (const admin::WorkerRow& worker : t.workers)
    rows.push_back({"worker", "process " + std::to_string(worker.pid) + ", " + plain_text(worker.state) + ", up " +
                                  age_text(worker.up_ms) + ", generation " + number(worker.generation)});
  if (t.workers.empty())
    rows.push_back({"worker", t.attached.empty() ? "none" : "attached, " + plain_text(t.attached)});
  if (t.before_pid) {
    rows.push_back({"worker.before", "process " + std::to_string(*t.before_pid) + ", running, up " +
                                         age_text(t.before_up_ms.value_or(0))});
  }
  if (t.restarts > 0) rows.push_back({"restarts", number(t.restarts)});
  if (t.failed_renewal) {
    rows.push_back({"last renewal", "failed: " + plain_text(*t.failed_renewal) + "; " +
                                        plain_text(t.moved_link.value_or(admin::kRestartRunsRejected))});
  }
  if (t.refused_reload) {
    const std::string link = t.moved_link && !t.failed_renewal ? "; " + *t.moved_link : "";
    rows.push_back({"last reload", "refused: " + plain_text(*t.refused_reload + link)});
  }
  if (t.link_fix) rows.push_back({"put the link back", plain_text(*t.link_fix)});
  for (const admin::Guess& guess : t.guesses) {
    rows.push_back({guess.ambiguous ? "doubtful guess" : "guess", plain_text(guess.seen)});
    rows.push_back({"  cost", guess.cost.empty() ? "none" : plain_text(guess.cost)});
    rows.push_back({"  to settle it", plain_text(guess.fix)});
  }
  if (t.pool == kNoBackend) return rows.push_back({"service", "none, because task.listen is off"});
  const std::string proxies = number(t.proxies_in_rotation) + (t.proxies_in_rotation == 1 ? " HAProxy" : " HAProxies");
  if (has_services(t)) {
    rows.push_back({rotation_label(t), proxies + ", in all its backends"});
    return;
  }
  rows.push_back({"service", plain_text(t.listen) + ", advertised port " + number(t.port) + ", backend " +
                                 (t.pool.empty() ? "(default)" : plain_text(t.pool)) + ", weight " + number(t.weight)});
  if (t.accept_queue)
    rows.push_back({"accept queue", number(t.accept_queue->depth) + " waiting, limit " + number(t.accept_queue->limit) +
                                        ", peak " + number(t.accept_queue->highest)});
  if (t.etcd) {
    rows.push_back({"etcd", etcd_key_text(*t.etcd)});
    if (t.sidecars.empty()) return;  // Who reads etcd tells nobody.
  }
  rows.push_back({rotation_label(t), proxies});
}

std::string sidecars_text(const admin::TaskStatus& t) {
  if (t.sidecars.empty()) return t.etcd || t.pool == kNoBackend ? "" : "\nno proxy or sidecar is known\n";
  Rows rows = {{"SIDECAR", "MEMBER", "ANSWER", "HAPROXIES", "ANSWERED", "SERVER OR REASON"}};
  if (has_services(t)) rows[0].insert(rows[0].begin() + 1, "BACKEND");
  const std::size_t shown = std::min(t.sidecars.size(), kRowsShown);
  for (std::size_t i = 0; i < shown; ++i) {
    const admin::SidecarRow& s = t.sidecars[i];
    std::string last = plain_text(s.reason.empty() ? s.server : s.reason);
    if (last.empty() && t.state == admin::TaskState::kStarting) last = "not announced until the worker is ready";
    if (s.needs_a_fix) last = "needs a fix: " + last;
    if (s.in_flight > 0) last = number(s.in_flight) + " requests in flight; " + last;
    rows.push_back({plain_text(s.name), plain_text(s.member), plain_text(s.state),
                    number(s.proxies_in_rotation) + "/" + number(std::max(s.proxies_total, s.proxies_in_rotation)),
                    s.answered_ms ? age_text(*s.answered_ms) + " ago" : "never", or_dash(last)});
    if (has_services(t)) rows.back().insert(rows.back().begin() + 1, or_default(s.pool));
  }
  return "\n" + columns(rows) + more(shown, t.sidecars.size(), t.sidecars_left_out);
}

std::string proxies_text(const admin::SidecarStatus& s) {
  Rows rows = {{"SOCKET", "HAPROXY", "PID", "SERVING", "OUT", "CLAIMED", "MISSING", "RECONCILED", "SENT", "REFUSED"}};
  std::string words;
  for (const admin::ProxyRow& p : s.proxies) {
    rows.push_back({plain_text(p.socket), p.connected ? or_dash(plain_text(p.version)) : "unreachable",
                    p.connected ? std::to_string(p.pid) : "-", p.connected ? number(p.in_rotation) : "?",
                    p.connected ? number(p.out) : "?", p.connected ? number(p.claimed) : "?",
                    p.connected ? number(p.missing) : "?", age_or_dash(p.compared_ms), number(p.commands),
                    number(p.refused)});
    if (!p.connected) words += plain_text(p.socket) + " is unreachable: " + plain_text(p.reason) + "\n";
    if (p.old_processes > 0)
      words += plain_text(p.socket) + ": " + number(p.old_processes) + " old processes are finishing their requests\n";
    if (p.by_hand > 0)
      words += plain_text(p.socket) + ": " + number(p.by_hand) + " taken out by an operator; see `shoal servers`\n";
    if (p.standby > 0) words += plain_text(p.socket) + ": " + number(p.standby) + " on standby\n";
    if (!p.method.empty()) words += plain_text(p.socket) + ": servers are set by " + plain_text(p.method) + "\n";
  }
  return "\n" + columns(rows) + words;
}

std::string servers_text(const char* heading, const std::vector<admin::ServerRow>& servers, std::uint32_t left_out) {
  if (servers.empty()) return {};
  Rows rows = {{heading, "BACKEND", "NODE", "SOCKET"}};
  const std::size_t shown = std::min(servers.size(), kRowsShown);
  for (std::size_t i = 0; i < shown; ++i) {
    const admin::ServerRow& row = servers[i];
    rows.push_back(
        {plain_text(row.server), plain_text(row.pool), or_dash(plain_text(row.node)), plain_text(row.socket)});
  }
  return "\n" + columns(rows) + more(shown, servers.size(), left_out);
}

std::string rules_text(const admin::SidecarStatus& s) {
  if (s.rules.empty()) return {};
  Rows rows = {{"BACKEND", "SHARE RULE", "SET BY"}};
  const std::size_t shown = std::min(s.rules.size(), kRowsShown);
  for (std::size_t i = 0; i < shown; ++i) {
    const admin::RuleRow& row = s.rules[i];
    const char* const source = row.is_from_settings ? "the settings" : "a command";
    rows.push_back({plain_text(row.backend), plain_text(row.rule), source});
  }
  return "\n" + columns(rows) + more(shown, s.rules.size(), s.rules_left_out);
}

std::string config_errors_text(const admin::SidecarStatus& s) {
  if (s.findings.empty()) return {};
  std::string out = "\nERRORS IN HAPROXY'S CONFIGURATION\n";
  const std::size_t shown = std::min(s.findings.size(), kRowsShown);
  for (std::size_t i = 0; i < shown; ++i) {
    const admin::Finding& finding = s.findings[i];
    out += plain_text(finding.about) + ": " + plain_text(finding.seen) + "\n  fix  " + plain_text(finding.fix) + "\n";
  }
  return out + more(shown, s.findings.size(), s.findings_left_out);
}

std::string etcd_text(const admin::EtcdStatus& e) {
  std::string out = e.followed ? "watching" : "UNAVAILABLE";
  if (!e.followed && e.away_ms) out += " for " + age_text(*e.away_ms);
  if (!e.reason.empty()) out += ", " + plain_text(e.reason);
  if (!e.followed && e.has_read) out += "; its servers are kept";
  out += "; " + number(e.keys) + (e.keys == 1 ? " key under " : " keys under ") + plain_text(e.prefix);
  if (e.left_out > 0) out += ", " + number(e.left_out) + " more ignored";
  if (e.unreadable > 0) out += ", " + number(e.unreadable) + " invalid";
  return out;
}

std::string backends_text(const admin::SidecarStatus& s) {
  if (s.backends.empty()) return {};
  Rows rows = {{"SERVER", "BACKEND", "ADDRESS", "SERVING", "SOURCE"}};
  const std::size_t shown = std::min(s.backends.size(), kRowsShown);
  for (std::size_t i = 0; i < shown; ++i) {
    const admin::BackendRow& row = s.backends[i];
    rows.push_back({plain_text(row.server), plain_text(row.pool), plain_text(row.address),
                    "in " + number(row.proxies_in_rotation),
                    plain_text(row.source) + (row.key.empty() ? "" : ", " + plain_text(row.key))});
  }
  return "\n" + columns(rows) + more(shown, s.backends.size(), s.backends_left_out);
}

/// One of the tasks is in several of them: nothing else would tell them apart.
bool has_several_of_one(const admin::SidecarStatus& s) {
  return std::any_of(s.backends.begin(), s.backends.end(), [&s](const admin::BackendRow& row) {
    return !row.node.empty() && std::count_if(s.backends.begin(), s.backends.end(),
                                              [&row](const auto& other) { return other.node == row.node; }) > 1;
  });
}

/// Tasks that no HAProxy serves until somebody changes something.
std::string refused_text(const admin::SidecarStatus& s) {
  Rows rows = {{"NEEDS A FIX", "BACKEND", "ADDRESS", "REASON"}};
  std::size_t all = 0;
  for (const admin::BackendRow& row : s.backends) {
    if (!row.needs_a_fix || row.proxies_in_rotation > 0 || ++all > kRowsShown) continue;
    rows.push_back({plain_text(row.node.empty() ? row.key : row.node), plain_text(row.pool), plain_text(row.address),
                    plain_text(row.reason)});
  }
  return all == 0 ? std::string() : "\n" + columns(rows) + more(std::min(all, kRowsShown), all, 0);
}

}  // namespace

std::string age_text(std::int64_t ms) {
  if (ms < 1000) return std::to_string(std::max<std::int64_t>(ms, 0)) + "ms";
  const std::int64_t s = ms / 1000;
  if (s < 60) return std::to_string(s) + "s";
  if (s < 3600) return std::to_string(s / 60) + "m" + std::to_string(s % 60) + "s";
  if (s < 86400) return std::to_string(s / 3600) + "h" + std::to_string(s / 60 % 60) + "m";
  return std::to_string(s / 86400) + "d" + std::to_string(s / 3600 % 24) + "h";
}

std::string status_text(const admin::Status& status, bool has_colours) {
  Rows rows;
  add_common(status, rows, has_colours);
  if (status.task) add_task(*status.task, rows);
  if (status.sidecar) {
    std::string tasks = number(status.sidecar->tasks) + " known";
    if (status.sidecar->dry_run) tasks += "; dry run: HAProxy is not changed";
    if (status.sidecar->tasks_refused > 0)
      tasks += "; " + number(status.sidecar->tasks_refused) + " refused by their backend's members list";
    if (status.sidecar->supervises) {
      tasks += status.sidecar->is_proxy ? "; shoal configures and supervises HAProxy" : "; shoal supervises HAProxy";
    }
    rows.push_back({"tasks", tasks});
    if (status.sidecar->etcd) rows.push_back({"etcd", etcd_text(*status.sidecar->etcd)});
  }
  std::string out = columns(rows);
  if (status.task) out += services_text(*status.task) + sidecars_text(*status.task);
  if (status.sidecar) {
    const admin::SidecarStatus& sidecar = *status.sidecar;
    out += ill_services_text(sidecar.services, has_colours) + proxies_text(sidecar) + rules_text(sidecar);
    out += (sidecar.etcd || has_several_of_one(sidecar) ? backends_text(sidecar) : "") + refused_text(sidecar) +
           servers_text("HELD IN ROTATION", sidecar.held, sidecar.held_left_out) +
           servers_text("UNMANAGED SERVER AT A TASK'S ADDRESS", sidecar.foreign, 0) + config_errors_text(sidecar);
  }
  return out;
}

}  // namespace shoal::cli
