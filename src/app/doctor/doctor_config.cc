#include "app/doctor/doctor_config.h"

#include <algorithm>
#include <utility>

#include "admin/status.h"
#include "app/inspect/config_check.h"
#include "config/runtime_socket.h"
#include "doctor/config_findings.h"

namespace shoal::app {
namespace {

std::vector<admin::Finding> all_findings(const LocatedConfig& config, const admin::SidecarSetup& setup) {
  std::vector<admin::Finding> out = check_config_on_disk(config, setup, check_loaded_config(config, setup));
  for (admin::Finding& finding : out) finding.setup.reset();
  return out;
}

}  // namespace

std::optional<RunningHaproxy> ask_haproxy(const config::RuntimeSocket& socket) {
  reactor::Loop loop;
  std::optional<RunningHaproxy> out;
  ReportQuery query(loop, socket, [&](std::optional<RunningHaproxy> running) {
    out = std::move(running);
    loop.stop();
  });
  query.start();
  loop.run();
  return out;
}

/// Falls back on the pid and version that the sidecar reported if this user cannot open HAProxy's socket, or if the
/// same socket path leads this process to a different HAProxy.
LocatedConfig locate_config_of(const admin::ProxyRow& proxy, const config::Haproxy& settings) {
  config::RuntimeSocket socket;
  std::optional<RunningHaproxy> running;
  if (config::read_runtime_socket(proxy.socket, socket).empty()) running = ask_haproxy(socket);
  if (!running || running->report.info.pid != static_cast<std::uint64_t>(proxy.pid)) {
    haproxy::Info& info = running.emplace().report.info;
    info.pid = static_cast<std::uint64_t>(proxy.pid);
    info.version.assign_cut(proxy.version);
  }
  LocatedConfig out = locate_config(*running, settings);
  // Without a backend list from HAProxy itself, only the pid that the sidecar reported links these files to that
  // HAProxy. In our pid namespace, the same pid could belong to a different process.
  if (!running->report.backends && settings.config_paths.empty()) out.is_guess = true;
  out.is_hidden_from_sidecar = proxy.config_files.empty();
  return out;
}

void complete_config_findings(const config::Haproxy& settings, const admin::SidecarStatus& sidecar,
                              std::vector<admin::Finding>& findings) {
  std::vector<admin::Finding> own;
  std::erase_if(findings, [&](admin::Finding& finding) {
    const std::optional<admin::SidecarSetup> setup = std::exchange(finding.setup, std::nullopt);
    for (const admin::ProxyRow& proxy : sidecar.proxies) {
      if (!setup || proxy.socket != setup->socket) continue;
      const LocatedConfig config = locate_config_of(proxy, settings);
      if (config.is_found()) doctor::add_new_findings(all_findings(config, *setup), own);
      // Remove the sidecar's "not checked" finding if doctor could check the files instead. But if the sidecar has
      // haproxy.config_paths set, that setting failed to lead it to the files, so keep the finding to get it corrected.
      return config.is_found() && !setup->has_config_paths;
    }
    return false;
  });
  doctor::add_new_findings(own, findings);
}

void check_configs_by_settings(const config::Haproxy& settings, std::vector<admin::Finding>& out) {
  for (const config::RuntimeSocket& socket : settings.sockets) {
    const std::optional<RunningHaproxy> running = ask_haproxy(socket);
    const LocatedConfig config = running ? locate_config(*running, settings) : locate_config(settings);
    doctor::add_new_findings(all_findings(config, doctor::setup_of(settings, socket.text)), out);
  }
}

}  // namespace shoal::app
