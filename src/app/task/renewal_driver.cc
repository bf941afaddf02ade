#include "app/task/renewal_driver.h"

namespace shoal::app {

RenewalDriver::RenewalDriver(const ChangeParts& parts, change::TimeLimits& limits, change::TaskReload& reload,
                             RenewApi& api, std::function<void(const Event&)> drive, std::function<void()> step,
                             std::function<void()> forward_hup)
    : parts_(parts),
      limits_(limits),
      drive_(std::move(drive)),
      step_(std::move(step)),
      forward_hup_(std::move(forward_hup)),
      core_(parts.task.config, parts.task.log,
            {parts.renewal, parts.task.supervisor, parts.renewal.renewer(), parts.renewal.probation(),
             parts.renewal.witness(), reload},
            *this) {
  api.set_handler(
      [this](const admin::RenewRequest& request, std::string_view from) { return core_.answer(request, from); });
}

void RenewalDriver::describe_way(admin::RenewReport& report) {
  parts_.renewal.look_at_state();
  if (parts_.renewal.lacks_hold()) report.lacks_hold = true;
  if (parts_.renewal.needs_new_port()) report.needs_new_port = true;
}

change::RenewHandler::Ticket RenewalDriver::request(bool is_reload) {
  const std::uint32_t run = parts_.before.request(is_reload ? BeforeGate::Asker::kReload : BeforeGate::Asker::kCommand);
  if (run != 0) return {.run = run};
  const std::uint32_t generation = parts_.renewal.renewer().request();
  step_();
  return {.generation = generation};
}

bool RenewalDriver::withdraw(Handler::Ticket ticket) {
  bool is_withdrawn = ticket.run != 0 && parts_.before.is_pending(ticket.run);
  if (is_withdrawn) parts_.before.withdraw(ticket.run);
  if (ticket.generation == 0) return is_withdrawn;
  drive_([&](task::SupervisorOutbox&) {
    is_withdrawn = parts_.renewal.withdraw(ticket.generation);
    if (is_withdrawn) parts_.settings.on_cancelled();
  });
  return is_withdrawn;
}

void RenewalDriver::undo(std::uint32_t generation) {
  drive_([&](task::SupervisorOutbox& out) { parts_.renewal.undo(generation, out); });
}

void RenewalDriver::keep_release(admin::RenewReport& report) {
  parts_.settings.on_passed();
  parts_.releases.on_passed();
  parts_.releases.describe(report);
}

change::RenewHandler::Undone RenewalDriver::reject_release(std::uint32_t generation, admin::RenewReport& report) {
  std::string keys = parts_.settings.on_rejected(report.reason);
  parts_.releases.on_rejected(generation, !keys.empty());
  parts_.releases.describe(report);
  return {std::move(keys), parts_.releases.avoids_a_link()};
}

void RenewalDriver::describe_links(admin::RenewReport& report) const {
  parts_.releases.describe_links(report.moved_link, report.link_fix);
}

change::RenewHandler::Before RenewalDriver::state_of_run(std::uint32_t run) const {
  const BeforeGate& before = parts_.before;
  if (!before.is_pending(run)) return Handler::Before::kOver;
  if (before.is_running(run) || before.is_due()) return Handler::Before::kRunning;
  return before.command().is_running() ? Handler::Before::kAwaitsRun : Handler::Before::kAwaitsRenewal;
}

}  // namespace shoal::app
