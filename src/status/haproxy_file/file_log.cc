#include "status/haproxy_file/file_log.h"

#include <string>

namespace shoal::status {

void log_file_event(Log& log, const config::Config& config, const sidecar::ConfigSync::Event& event,
                    std::size_t server_count) {
  using Kind = sidecar::ConfigSync::Event::Kind;
  const Field file("file", config.haproxy.config_file), servers("servers", server_count);
  const Field reason("reason", event.detail);
  switch (event.kind) {
    case Kind::kWritten: return log.info("HAProxy's configuration file is written", {file, servers});
    case Kind::kWrittenFromFallback:
      return log.warn("servers are written into the last good template; haproxy.template is not in effect",
                      {file, servers, {"fix", "fix the last error logged for haproxy.template"}});
    case Kind::kWouldWrite: return log.info("dry run: would write HAProxy's configuration file", {file, servers});
    case Kind::kTemplateAccepted: return;
    case Kind::kTemplateRecovered: return log.info("haproxy.template is accepted again", {file});
    case Kind::kTemplateUnreadable: return log.error("haproxy.template cannot be read", {reason});
    case Kind::kTemplateInvalid:
      return log.error("haproxy.template cannot be used",
                       {{"reason", config.haproxy.template_file + ": " + event.detail}});
    case Kind::kRefused:
      return log.error("HAProxy refuses the configuration file that haproxy.template makes; the file stays as it was",
                       {reason});
    case Kind::kWriteFailed:
      return log.error("HAProxy's configuration file cannot be written; it stays as it was", {reason});
    case Kind::kUnchecked:
      return log.warn("no haproxy program is here to check the configuration file, which is written without",
                      {reason, {"fix", "put your version of `haproxy` in the sidecar's PATH"}});
    case Kind::kNoMarker:
      // `shoal proxy` generates its own template, so the warning does not apply. The proxy is either about to add the
      // backend, or reports to the task why it cannot.
      if (config.proxy.is_on) return;
      return log.warn("a backend with tasks has no marker in haproxy.template: HAProxy begins without its servers",
                      {{"backend", event.detail}, {"fix", "write `# shoal: servers` into that backend's section"}});
  }
}

void warn_of_lossy_reloads(Log& log, const haproxy::Configuration& config, bool has_reload_command) {
  bool has_http = false, closes_idle = false, passes_sockets = false;
  for (const haproxy::ConfigSection& section : config.sections()) {
    if (section.is_frontend()) {
      const haproxy::ConfigLine* const mode = config.find(section, "mode");
      has_http = has_http || (mode != nullptr && mode->word(1) == "http");
      closes_idle = closes_idle || config.find(section, "option idle-close-on-response") != nullptr;
    }
    for (const haproxy::ConfigLine* const line : config.find_all(section, "stats socket")) {
      passes_sockets = passes_sockets || line->text().find(" expose-fd listeners") != std::string::npos;
    }
  }
  if (has_http && !closes_idle) {
    log.warn("a reload may cost requests on connections that clients keep",
             {{"fix", "write `option idle-close-on-response` into the template's `defaults`"}});
  }
  if (config.find_global("hard-stop-after") == nullptr) {
    log.warn("an old process of HAProxy may stay for as long as a client keeps its connection",
             {{"fix", "write `hard-stop-after 60s` into the template's `global`"}});
  }
  if (has_reload_command && !passes_sockets) {
    log.warn("a reload by a new process with -sf costs connections unless it takes the listening sockets over",
             {{"fix", "add `expose-fd listeners` to the template's `stats socket`, and start with -x SOCKET"}});
  }
}

}  // namespace shoal::status
