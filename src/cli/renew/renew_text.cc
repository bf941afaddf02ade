#include "cli/renew/renew_text.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/ascii.h"
#include "base/json.h"
#include "base/safe_text.h"
#include "config/text.h"

namespace shoal::cli {
namespace {

using RenewResult = TaskRenewal::Result;

std::string renewals_json(const std::vector<TaskRenewal>& tasks) {
  constexpr auto kResults =
      std::to_array<std::string_view>({"untouched", "renewed", "reloaded", "skipped", "refused", "failed", "unknown"});
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("tasks");
  json.begin_array();
  for (const TaskRenewal& task : tasks) {
    json.begin_object();
    json.text("name", task.name);
    json.text("result", kResults[static_cast<std::size_t>(task.result)]);
    json.text("reason", task.report.reason);
    json.text("fix", task.report.fix);
    if (task.report.is_untested) json.boolean("untested", true);
    if (task.report.applied) json.text("applied", *task.report.applied);
    if (task.report.unapplied) json.text("unapplied", *task.report.unapplied);
    if (task.report.directory) json.text("directory", *task.report.directory);
    if (task.report.warning) json.text("warning", *task.report.warning);
    if (task.report.moved_link) json.text("moved_link", *task.report.moved_link);
    if (task.report.link_fix) json.text("link_fix", *task.report.link_fix);
    if (task.result == RenewResult::kFailed) {
      json.boolean("old_worker_serves", task.report.old_worker_serves);
      if (task.report.unconfirmed) {
        json.key("unconfirmed");
        json.begin_array();
        for (const std::string& sidecar : *task.report.unconfirmed) json.text(sidecar);
        json.end_array();
      }
      json.text("output_in", task.report.output.where);
      json.key("output");
      json.begin_array();
      for (const std::string& line : task.report.output.lines) json.text(line);
      json.end_array();
    }
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text + "\n";
}

void tell_worker_output(const admin::LastOutput& output, std::vector<std::string>& lines) {
  if (output.where.empty()) return;
  if (!output.lines.empty()) {
    lines.push_back(output.is_shared ? "the last lines since its start, from a log that it shares with the old worker:"
                                     : "its last lines:");
    for (const std::string& line : output.lines) lines.push_back("  | " + line);
    return;
  }
  std::string command;
  for (const std::string& word : journal_command(output)) command.append(" ").append(word);
  std::string& line = lines.emplace_back("its output, if any, is in " + output.where);
  if (!command.empty()) {
    line.append("; as root on its host, run:").append(command);
  } else if (output.is_shared) {
    line.append("; with worker.log = \"wrap\", this command shows it");
  }
}

void tell_renewal_problem(const TaskRenewal& task, std::vector<std::string>& lines) {
  const admin::RenewReport& report = task.report;
  lines.push_back(task.name + (task.result == RenewResult::kRefused ? " cannot be renewed: " : ": ") + report.reason);
  tell_worker_output(report.output, lines);
  if (!report.fix.empty()) lines.push_back("fix: " + report.fix);
  if (report.directory && task.result == RenewResult::kFailed)
    lines.push_back(task.name + ": the renewal used the directory " + *report.directory);
  if (report.moved_link && report.link_fix) {
    lines.push_back(task.name + ": " + *report.moved_link);
    lines.push_back("put the link back: " + *report.link_fix);
  }
  if (task.result != RenewResult::kFailed) return;
  if (report.remark) lines.push_back(task.name + ": " + *report.remark);
  if (report.unapplied) lines.push_back(task.name + ": " + *report.unapplied);
  if (report.route_fault) lines.push_back(task.name + ": its routes are not confirmed: " + *report.route_fault);
  if (report.unconfirmed) {
    lines.push_back(task.name + ": the task has gone back to the old worker, but not every HAProxy has followed");
    for (const std::string& sidecar : *report.unconfirmed) {
      lines.push_back(sidecar + ": it has not confirmed the return, so its HAProxy may still send requests to the " +
                      "rejected worker; make sure that this sidecar runs");
    }
    return;
  }
  if (report.old_worker_serves) return lines.push_back(task.name + ": the old worker is still serving");
  if (report.restarts_good_release) {
    return lines.push_back(task.name +
                           ": the old worker is NOT serving, but the task starts the last good release again");
  }
  if (report.unapplied) {
    return lines.push_back(task.name + ": the old worker is NOT serving, and the task's next worker gets the former " +
                           "settings with the program that is in place; mend the cause, and reload again");
  }
  lines.push_back(task.name + ": the old worker is NOT serving; put a working program in place, and run `shoal renew " +
                  task.name + "`, or start the task again if it has exited");
}

/// Returns true if `output` contains one of `phrases` at the start of a word, so "lock" does not match "block" or
/// "package-lock.json". A match right after a quotation mark is ignored, because `output` may include shoal's own log,
/// whose hints contain text such as: if it said "Address already in use".
bool speaks_of(std::string_view output, std::initializer_list<std::string_view> phrases) {
  const std::string text = " " + lowered(output);
  for (const std::string_view phrase : phrases) {
    for (std::size_t at = text.find(phrase); at != text.npos; at = text.find(phrase, at + 1)) {
      const char before = text[at - 1];
      if (!is_ascii_letter(before) && before != '-' && before != '"') return true;
    }
  }
  return false;
}

bool speaks_of_running_twice(const std::string& line) {
  return speaks_of_taken_port(line) ||
         speaks_of(line, {"lock", "flock", "pid file", "pidfile", "pid-file", "already running"});
}

}  // namespace

bool speaks_of_taken_port(std::string_view output) {
  return speaks_of(output, {"address already in use", "address in use", "eaddrinuse"});
}

void fit_fix_to_output(admin::RenewReport& report) {
  const std::vector<std::string>& lines = report.output.lines;
  std::string& fix = report.fix;
  if (!report.fix_without_lock || std::any_of(lines.begin(), lines.end(), speaks_of_running_twice)) return;
  if (!lines.empty()) fix = *report.fix_without_lock;
  fix.insert(0, std::string("mend the program and renew again") + (fix.empty() ? "" : "; "));
}

void excuse_by_outage(admin::RenewReport& report) {
  report.doubt = "its requests fail or wait, but so do those of the old version";
  report.reason = "the new worker has not shown that it works: " + *report.doubt;
  report.fix = "look for a cause that both share, such as the database, and then repeat the change";
}

Outcome tell_renewals(const std::vector<TaskRenewal>& tasks, Format format) {
  Outcome out;
  std::string renewed;
  std::string not_renewed;
  std::string unknown;
  std::string failed_since;
  bool has_begun = false;
  bool has_failure = false;
  for (const TaskRenewal& task : tasks) {
    const RenewResult result = task.result;
    std::string& list = result == RenewResult::kRenewed   ? renewed
                        : result == RenewResult::kUnknown ? unknown
                        : task.has_failed_since           ? failed_since
                                                          : not_renewed;
    list.append(list.empty() ? "" : ", ").append(task.name);
    has_begun = has_begun || &list != &not_renewed || result == RenewResult::kFailed;
    has_failure = has_failure || result == RenewResult::kFailed;
    if (task.went_well() || result == RenewResult::kUntouched) continue;
    add_failure(out, task.exit_code);
    tell_renewal_problem(task, out.errors);
  }
  const auto went_well = [](const TaskRenewal& task) { return task.went_well(); };
  const bool is_incomplete = !std::all_of(tasks.begin(), tasks.end(), went_well);
  const auto has_doubt = [](const TaskRenewal& task) { return task.report.doubt.has_value(); };
  const bool is_undecided = std::any_of(tasks.begin(), tasks.end(), has_doubt);
  if (is_incomplete && (out.exit_code == 0 || (!renewed.empty() && !is_undecided))) out.exit_code = kExitFailed;
  for (const TaskRenewal& task : tasks) {
    if (!has_failure || task.result != RenewResult::kRenewed || !task.report.is_untested) continue;
    out.errors.push_back(task.name + ": it runs its new program, which no request has tested; renew it again too");
  }
  if (out.exit_code == 0 && !has_begun && !tasks.empty() && tasks[0].result == RenewResult::kSkipped) {
    out = failed(kExitFailed, "all of these tasks are stopping or on standby");
  }
  if (out.exit_code != 0 && !has_begun) {
    out.errors.emplace_back("nothing was changed");
  } else if (out.exit_code != 0 && tasks.size() > 1) {
    out.errors.push_back("renewed: " + (renewed.empty() ? "none" : renewed));
    if (!failed_since.empty()) out.errors.push_back("renewed, and failed afterwards: " + failed_since);
    if (!unknown.empty()) out.errors.push_back("not known: " + unknown);
    if (!not_renewed.empty()) out.errors.push_back("not renewed: " + not_renewed);
  }
  for (std::string& line : out.errors) line = plain_text(line);
  if (format.json) out.out = renewals_json(tasks);
  return out;
}

std::vector<std::string> journal_command(const admin::LastOutput& output) {
  constexpr std::size_t kIdDigits = 32;
  const std::string& id = output.invocation_id;
  if (id.size() != kIdDigits || id.find_first_not_of("0123456789abcdef") != id.npos || output.since_ms <= 0) return {};
  const std::string millis = std::to_string(1000 + output.since_ms % 1000).substr(1);
  return {"journalctl", "_SYSTEMD_INVOCATION_ID=" + id,
          "--since=@" + std::to_string(output.since_ms / 1000) + "." + millis};
}

}  // namespace shoal::cli
