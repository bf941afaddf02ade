#include "sidecar/runtime/health_checks.h"

#include <algorithm>
#include <utility>

#include "sidecar/runtime/step_commands.h"

namespace shoal::sidecar {

void HealthChecks::on_table() {
  for (Server& server : table_.rows()) {
    const Observed& observed = server.observed();
    if (observed.is_up()) server.check.is_awaited_ = false;
    if (observed.check_kind == haproxy::CheckKind::kUnknown || server.adoption.is_foreign()) continue;
    shows_application_check_[server.backend_number] = observed.check_kind == haproxy::CheckKind::kApplication;
  }
}

bool HealthChecks::checks_first(const Server& server) const {
  const haproxy::ServerOptions& options = backends_.server_options(server.backend.view());
  const bool uses_tls = server.speaks_tls || options.text().find("ssl") != std::string_view::npos;
  // Such a check includes the handshake.
  return checks_application(server) || (uses_tls && options.has_check() && !server.slot.exists());
}

bool HealthChecks::checks_application(const Server& server) const {
  if (options_.check_first || shows_application_check_[server.backend_number]) return true;
  if (backends_.options().config(server.backend.view()).has_application_check) return true;
  if (server.slot.exists()) return server.observed().checks_elsewhere;
  const haproxy::ServerOptions& options = backends_.server_options(server.backend.view());
  return options.checks_elsewhere() || options.names_check();
}

bool HealthChecks::only_connects(const Server& server) const {
  const Observed& observed = server.observed();
  if (!observed.has_check || observed.is_check_disabled || checks_application(server)) return false;
  if (server.slot.exists()) return observed.check_kind == haproxy::CheckKind::kConnect;
  const haproxy::ServerOptions& options = backends_.server_options(server.backend.view());
  const auto has = [&](std::string_view word) { return options.text().find(word) != std::string_view::npos; };
  // The default interval is 2 s. An operator who has chosen rarer checks may not want additional probes either.
  return options.check_interval() <= 2s && !has("check-ssl") && !has("check-send-proxy");
}

bool HealthChecks::may_start(const Server& server) const {
  // A `server-template` slot has its check from haproxy.cfg, so the check runs in any case.
  if (server.slot.exists()) return true;
  const bool is_needed = waits_for_check(server, checks_first(server));
  return crashes_.has_checks(server.backend_number) && (is_needed || !crashes_.is_careful());
}

void HealthChecks::on_step(Server& server, Step step) {
  if (brings_in(step) && !server.observed().is_enabled()) poll_.reset();
  if (brings_in(step) && (!server.observed().is_enabled() || server.saved.exists())) {
    server.check.is_awaited_ = waits_for_check(server, checks_first(server));
    server.check.result_.clear();
  }
  const bool enables = (step == Step::kAdd || step == Step::kBringUp) && !server.slot.exists();
  if (enables) server.check.is_withheld_ = !may_start(server);
}

void HealthChecks::on_command(Instant now, Server& server, const haproxy::Command& command) {
  if (command.kind == haproxy::CommandKind::kAddServer) server.check.has_init_state_ = command.init_down;
  if (command.kind != haproxy::CommandKind::kEnableHealth) return;
  crashes_.checks_begin(now, server.backend_number, backends_.server_options(server.backend.view()).check_interval());
}

void HealthChecks::on_process_replaced(Server& server) {
  server.check.is_withheld_ = false;
  server.check.has_init_state_ = false;
}

bool HealthChecks::start_withheld(Instant now, haproxy::RuntimeSession& session) {
  if (!crashes_.is_careful()) return false;
  if (now < crashes_.turn_until()) {
    schedule_.plan_all_at(crashes_.turn_until());
    return false;
  }
  std::uint32_t backend = Crashes::kNone;
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    Server& server = table_[row];
    const bool is_due = server.check.is_withheld_ && server.observed().present && server.observed().has_check &&
                        crashes_.has_checks(server.backend_number);
    if (!is_due || (backend != Crashes::kNone && server.backend_number != backend)) continue;
    const haproxy::Command command{
        .kind = haproxy::CommandKind::kEnableHealth, .tag = row, .backend = server.backend, .server = server.name};
    if (session.batch_room() < kStepCommandsMax || !session.add(command)) break;
    backend = server.backend_number;
    server.check.is_withheld_ = false;
    on_command(now, server, command);
  }
  if (backend == Crashes::kNone) {
    crashes_.end_careful_mode();
    return false;
  }
  schedule_.plan_all_at(crashes_.turn_until());
  return true;
}

Instant HealthChecks::next_poll(Instant now) {
  for (const Server& server : table_.rows()) {
    if (!server.fails_check() || !(options_.check_first || server.check.is_awaited_)) continue;
    return now + std::min(poll_.take(), options_.reconcile_interval);
  }
  return kNever;
}

void HealthChecks::on_failing_row(Server& server, std::string_view reply, Reporter& report) const {
  const haproxy::ServerName name = name_in_haproxy(server, options_.registry.server_prefix);
  const haproxy::CheckResult check = haproxy::parse_check(reply, server.backend.view(), name.view());
  decltype(server.check.result_) text;
  const bool has_not_failed =
      check.what == "Initializing" || check.what == "Unknown" || check.what.ends_with("check passed");
  if (!has_not_failed || !server.check.is_awaited_) text.assign_cut(check.what);
  if (!text.empty() && !check.code.empty() && text.append(", code ")) static_cast<void>(text.append(check.code));
  if (std::exchange(server.check.result_, text) != text) report.status_changed(server);
}

}  // namespace shoal::sidecar
