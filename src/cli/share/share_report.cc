#include "cli/share/share_report.h"

#include <algorithm>
#include <cstdio>

#include "base/json.h"
#include "cli/control_text.h"
#include "cli/steer/maintenance_verdict.h"

namespace shoal::cli {
namespace {

/// A backend's rule splits its requests between "sides", which are groups of tasks with the same tag. A SideSum
/// combines the figures for one side from all sidecars that have the same rule.
struct SideSum {
  // `side` has the lowest `possible` (the share that the weights achieve) and `healthy` that any sidecar reports, and
  // the highest `tasks` and `held` (failing tasks kept in rotation). Its `recent_` counters are sums.
  admin::ShareSide side;
  std::uint32_t possible_max = 0;
  // These are the lowest and highest number of working tasks that a sidecar reports. Unlike `healthy`, they exclude
  // failing tasks that stay in rotation only because too few others are left.
  std::uint32_t working_min = 0;
  std::uint32_t working_max = 0;
};

struct BackendSum {
  const admin::BackendShares* newest = nullptr;
  std::vector<SideSum> sides;
  std::uint64_t recent_requests = 0;
  bool has_cookie = false;
};

void add_note(std::vector<std::string>& notes, const std::string& text) {
  std::string note = plain_text(text);
  if (std::find(notes.begin(), notes.end(), note) == notes.end()) notes.push_back(std::move(note));
}

/// Returns one entry per backend, sorted by name. Each entry points to the newest rule that any sidecar has applied.
std::vector<BackendSum> newest_rules(const admin::ShareAnswer& answer) {
  std::vector<BackendSum> sums;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    for (const admin::BackendShares& shares : sidecar.backends) {
      if (!shares.exists && shares.rule.empty()) continue;
      auto at = sums.begin();
      while (at != sums.end() && at->newest->backend < shares.backend) ++at;
      if (at == sums.end() || at->newest->backend != shares.backend) {
        sums.insert(at, {&shares, {}, 0, false});
      } else if (shares.exists && (!at->newest->exists || shares.version > at->newest->version)) {
        at->newest = &shares;
      }
    }
  }
  return sums;
}

void add_sidecar(BackendSum& sum, const admin::BackendShares& shares) {
  sum.has_cookie = sum.has_cookie || shares.has_cookie;
  for (std::size_t i = 0; i < shares.sides.size(); ++i) {
    const admin::ShareSide& side = shares.sides[i];
    sum.recent_requests += side.recent_requests;
    const std::uint32_t working = side.healthy - std::min(side.held, side.healthy);
    if (i == sum.sides.size()) {
      sum.sides.push_back({side, side.possible, working, working});
      continue;
    }
    SideSum& all = sum.sides[i];
    all.side.possible = std::min(all.side.possible, side.possible);
    all.possible_max = std::max(all.possible_max, side.possible);
    all.side.healthy = std::min(all.side.healthy, side.healthy);
    all.working_min = std::min(all.working_min, working);
    all.working_max = std::max(all.working_max, working);
    all.side.held = std::max(all.side.held, side.held);
    all.side.tasks = std::max(all.side.tasks, side.tasks);
    all.side.recent_requests += side.recent_requests;
    all.side.recent_failures += side.recent_failures;
  }
}

void note_sides(const BackendSum& sum, std::vector<std::string>& notes) {
  const std::string& backend = sum.newest->backend;
  const bool keeps_clients = sum.has_cookie && !sum.newest->rule.ends_with(share::kMoveClients);
  for (const SideSum& each : sum.sides) {
    const admin::ShareSide& side = each.side;
    // Only a side at 0% needs this note, because the sidecars themselves report any other side that has no tasks.
    if (!side.tag.empty() && side.tasks == 0 && side.wanted == 0)
      add_note(notes,
               "backend " + backend + ": no task with " + side.tag + " is ready; its 0% applies to any that join");
    if (keeps_clients && side.wanted == 0 && side.tasks > 0) {
      add_note(notes, "backend " + backend + ": clients with a cookie stay on tasks at 0%; --move-clients moves them");
    }
  }
}

void fill_sum(BackendSum& sum, const admin::ShareAnswer& answer, std::vector<std::string>& notes) {
  const admin::BackendShares& newest = *sum.newest;
  const std::string prefix = "backend " + newest.backend + ": ";
  if (!newest.exists) return add_note(notes, prefix + "no sidecar has this backend; its rule is " + newest.rule);
  if (newest.is_from_settings) add_note(notes, prefix + "the rule is from the sidecars' settings");
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, newest.backend);
    if (shares == nullptr) continue;
    if (shares->rule != newest.rule) {
      add_note(notes, prefix + sidecar.name + (shares->rule.empty() ? " has no rule" : " has the rule ") +
                          shares->rule + (sidecar.accepts_rules ? "" : " (haproxy.accept_shares = false)"));
      continue;
    }
    add_sidecar(sum, *shares);
    if (shares->is_in_maintenance) add_note(notes, maintenance_note(newest.backend));
    if (!shares->waits_for.empty()) add_note(notes, prefix + sidecar.name + ": " + shares->waits_for);
    for (const std::string& note : shares->notes) add_note(notes, prefix + note);
  }
  note_sides(sum, notes);
}

std::string range_text(const std::string& least, const std::string& most) {
  return least == most ? least : least + ".." + most;
}

std::string shares_table(const std::vector<BackendSum>& sums) {
  std::vector<std::vector<std::string>> rows = {
      {"BACKEND", "TAG", "WANTED", "POSSIBLE", "MEASURED", "ERRORS", "HEALTHY"}};
  for (const BackendSum& sum : sums) {
    for (const SideSum& each : sum.sides) {
      const admin::ShareSide& side = each.side;
      const char* const unnamed = sum.sides.size() == 1 ? "(no rule)" : "(others)";
      rows.push_back({plain_text(sum.newest->backend), side.tag.empty() ? unnamed : plain_text(side.tag),
                      share::amount_text(side.wanted),
                      range_text(share::amount_text(side.possible), share::amount_text(each.possible_max)),
                      percent_text(side.recent_requests, sum.recent_requests),
                      percent_text(side.recent_failures, side.recent_requests),
                      range_text(std::to_string(each.working_min), std::to_string(each.working_max)) + "/" +
                          std::to_string(side.tasks) +
                          (side.held > 0 ? " (" + std::to_string(side.held) + " held)" : "")});
    }
  }
  return columns(rows);
}

void write_sum(JsonWriter& json, const BackendSum& sum, const admin::ShareAnswer& answer) {
  json.begin_object();
  json.text("backend", sum.newest->backend);
  json.text("rule", sum.newest->rule);
  json.boolean("is_from_settings", sum.newest->is_from_settings);
  write_serving(json, serving_tags(answer, sum.newest->backend));
  json.key("sides");
  json.begin_array();
  for (const SideSum& each : sum.sides) {
    const admin::ShareSide& side = each.side;
    json.begin_object();
    json.text("tag", side.tag);
    json.number("wanted", side.wanted);
    json.number("possible", side.possible);
    if (sum.recent_requests > 0) {
      const std::uint64_t measured = std::uint64_t{side.recent_requests} * share::kWhole / sum.recent_requests;
      json.number("measured", static_cast<std::int64_t>(measured));
    }
    json.number("recent_requests", side.recent_requests);
    json.number("recent_failures", side.recent_failures);
    json.number("tasks", side.tasks);
    json.number("healthy", side.healthy);
    json.number("held", side.held);
    json.end_object();
  }
  json.end_array();
  json.end_object();
}

/// Returns one JSON object with the fields of `answer`, plus "backends" and "pending".
std::string shares_json(const admin::ShareAnswer& answer, const std::vector<BackendSum>& sums,
                        const std::vector<PendingSidecar>& pending) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.members_of(admin::to_json(answer));
  json.key("backends");
  json.begin_array();
  for (const BackendSum& sum : sums) write_sum(json, sum, answer);
  json.end_array();
  json.key("pending");
  json.begin_array();
  for (const PendingSidecar& sidecar : pending) {
    json.begin_object();
    json.text("name", sidecar.name);
    json.text("reason", sidecar.reason);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return out + "\n";
}

}  // namespace

void write_serving(JsonWriter& json, const std::vector<std::string>& tags) {
  json.key("serving");
  json.begin_array();
  for (const std::string& tag : tags) json.text(tag);
  json.end_array();
}

std::string percent_text(std::uint64_t part, std::uint64_t all) {
  if (all == 0) return "-";
  char text[32];
  std::snprintf(text, sizeof text, "%.1f%%", 100.0 * static_cast<double>(part) / static_cast<double>(all));
  return text;
}

Outcome share_report(const admin::ShareAnswer& answer, const std::vector<PendingSidecar>& pending, bool json) {
  admin::ShareAnswer told = answer;
  told.notes.clear();
  told.memory.reset();
  for (admin::SidecarShares& sidecar : told.sidecars) sidecar.remembers_deployments.reset();
  for (const std::string& note : answer.notes) add_note(told.notes, note);
  if (answer.sidecars.empty()) {
    add_note(told.notes, "no sidecar is known" + (answer.rule.empty() ? "" : "; the rule is " + answer.rule));
  }
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    if (pending.empty() && !sidecar.error.empty()) add_note(told.notes, sidecar.name + ": " + sidecar.error);
  }
  for (const std::string& name : answer.lost) {
    add_note(told.notes, "the sidecar " + name + " has failed; its HAProxy keeps its weights until it is back");
  }
  std::vector<BackendSum> sums = newest_rules(answer);
  for (BackendSum& sum : sums) fill_sum(sum, answer, told.notes);
  if (json) return {0, shares_json(told, sums, pending), share_warnings(answer)};
  Outcome out{0, shares_table(sums), share_warnings(answer)};
  for (const std::string& note : told.notes) out.errors.push_back("note: " + note);
  return out;
}

}  // namespace shoal::cli
