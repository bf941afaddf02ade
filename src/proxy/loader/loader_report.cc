#include "proxy/loader/loader_report.h"

namespace shoal::proxy {
namespace {

constexpr std::string_view kCorrectLines = "correct them, then send SIGHUP";
constexpr std::string_view kRestoreSurroundings =
    "restore what the lines need, which the proxy notices within a minute, or correct them and send SIGHUP";
constexpr std::string_view kMakeRoom = "make room in proxy.dir, and let this user write there";
constexpr std::string_view kSeeHaproxysLog = "see HAProxy's lines in the log; SIGHUP retries at once";
constexpr std::string_view kNoNewService = "no new service gets a backend, and no change to proxy.auth applies";

void add_trouble(const std::string& part, const LinesChoice::Trouble& trouble, admin::Blockers& out) {
  const std::string backend = "backend " + part;
  switch (trouble.remedy) {
    case LinesChoice::Remedy::kParked:
      add_blocker(out, admin::kCauseTemplate, "bind " + part.substr(kAddressPart.size()),
                  "an address is out of service: " + trouble.reason,
                  "HAProxy does not listen there, so that the services can run", kRestoreSurroundings, false);
      return;
    case LinesChoice::Remedy::kClosed:
      add_blocker(out, admin::kCauseTemplate, backend, backend + " is closed: " + trouble.reason,
                  "it serves no request, so that the other services can run", kRestoreSurroundings, false);
      return;
    case LinesChoice::Remedy::kClosedAsNew:
      add_blocker(out, admin::kCauseTemplate, backend, backend + " is closed: " + trouble.reason,
                  "it serves no request, because its lines may restrict who is let in",
                  "correct proxy.lines, then send SIGHUP", false);
      return;
    case LinesChoice::Remedy::kKeepsAddresses:
      add_blocker(out, admin::kCauseTemplate, backend, backend + " keeps its servers' addresses: " + trouble.reason,
                  "it will be closed if HAProxy has to start again", kRestoreSurroundings, false);
      return;
  }
}

void add_failure(const Loader::Failure& failure, const Files& files, admin::Blockers& out) {
  switch (failure.stage) {
    case Loader::Stage::kRefusedFile: return;  // The writer of haproxy.cfg reports this.
    case Loader::Stage::kDisk:
      add_blocker(out, admin::kCauseConfigFile, files.config_template, failure.reason, kNoNewService, kMakeRoom, false)
          .logged = admin::Blocker::Logged::kNothing;
      return;
    case Loader::Stage::kBeforeReload:
      add_blocker(out, admin::kCauseReload, files.config, "HAProxy is not reloaded: " + failure.reason,
                  "HAProxy keeps its old ports and settings, and no new service gets a backend",
                  "remove that obstacle, or restart the proxy with other settings", false)
          .logged = admin::Blocker::Logged::kNothing;
      return;
    case Loader::Stage::kReload:
      add_blocker(out, admin::kCauseReload, files.admin_socket, "HAProxy is not reloaded: " + failure.reason,
                  kNoNewService, kSeeHaproxysLog, false);
      return;
  }
}

}  // namespace

void log_choice(Log& log, const LinesChoice& before, const LinesChoice& choice) {
  for (const auto& [part, trouble] : choice.troubles) {
    const auto known = before.troubles.find(part);
    if (known != before.troubles.end() && known->second.remedy == trouble.remedy) continue;
    const Field backend("backend", part);
    const Field reason("reason", trouble.reason);
    const Field fix("fix", trouble.remedy == LinesChoice::Remedy::kClosedAsNew ? kCorrectLines : kRestoreSurroundings);
    if (trouble.remedy == LinesChoice::Remedy::kParked) {
      log.error("an address in proxy.lines is out of service", {reason, fix});
    } else if (trouble.remedy == LinesChoice::Remedy::kKeepsAddresses) {
      log.error("a backend keeps the last addresses of its servers", {backend, reason, fix});
    } else {
      log.error("a backend is closed, because HAProxy refuses its lines", {backend, reason, fix});
    }
  }
  if (!choice.good_fault.empty() && choice.good_fault != before.good_fault) {
    log.error("HAProxy cannot load the last good proxy.lines",
              {{"reason", choice.good_fault}, {"fix", kRestoreSurroundings}});
  }
  if (!choice.fault.empty() && choice.fault != before.fault) {
    log.error("proxy.lines are refused; the last good ones stay",
              {{"reason", choice.fault}, {"fix", choice.may_pass ? kRestoreSurroundings : kCorrectLines}});
  }
}

void log_reload(Log& log, const Loader::Event& event, const Files& files) {
  const Field socket("socket", files.admin_socket);
  if (event.kind == Loader::Event::Kind::kLoaded) {
    return log.info("HAProxy has loaded its configuration file", {{"elapsed_ms", event.elapsed}, socket});
  }
  log.error("HAProxy is not reloaded and serves as before; tried again",
            {{"reason", event.reason}, socket, {"fix", kSeeHaproxysLog}});
}

void add_loader_blockers(const Loader& loader, const Files& files, admin::Blockers& out) {
  const LinesChoice& choice = loader.choice();
  if (!choice.fault.empty()) {
    add_blocker(out, admin::kCauseTemplate, "proxy.lines", "proxy.lines are not in effect: " + choice.fault,
                "the last good ones stay", choice.may_pass ? kRestoreSurroundings : kCorrectLines, false);
  }
  if (!choice.good_fault.empty()) {
    add_blocker(out, admin::kCauseTemplate, files.good_lines,
                "HAProxy cannot load the last good proxy.lines: " + choice.good_fault,
                "HAProxy is not reloaded, so no new service gets a backend, no change to proxy.auth applies, and its "
                "next start may fail",
                kRestoreSurroundings, false);
  }
  for (const auto& [part, trouble] : loader.usable().troubles) add_trouble(part, trouble, out);
  if (!loader.save_fault().empty()) {
    add_blocker(out, admin::kCauseConfigFile, files.good_lines, loader.save_fault(),
                "a failed start would have no proxy.lines to fall back to", kMakeRoom, false)
        .logged = admin::Blocker::Logged::kNothing;
  }
  if (const std::optional<Loader::Failure>& failure = loader.failure(); failure && choice.lines) {
    add_failure(*failure, files, out);
  }
}

std::vector<std::string> loader_faults(const Loader& loader, const Files& files) {
  admin::Blockers blockers;
  add_loader_blockers(loader, files, blockers);
  std::vector<std::string> out;
  for (const admin::Blocker& one : blockers) out.push_back(one.reason + " (" + one.matters + "); " + one.fix);
  const std::optional<Loader::Failure>& failure = loader.failure();
  if (failure && failure->stage == Loader::Stage::kRefusedFile) {
    out.push_back(files.config + " is not written: " + failure->reason + "; `shoal doctor` shows the fix");
  } else if (!failure && loader.is_unanswered()) {
    out.emplace_back("HAProxy is not reloaded: no HAProxy answers on its runtime socket; see its lines in the log");
  }
  return out;
}

}  // namespace shoal::proxy
