// RenewalDriver connects change::RenewHandler to a task's workers, releases and worker.before.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "app/control/renew_api.h"
#include "app/task/change_parts.h"
#include "change/renew_handler.h"
#include "change/time_limits.h"

namespace shoal::app {

class RenewalDriver final : public change::RenewHandler::Driver {
 public:
  using Event = std::function<void(task::SupervisorOutbox&)>;

  /// `drive` calls its argument, and carries out the supervisor's effects. `step` takes a renewal's next step.
  RenewalDriver(const ChangeParts& parts, change::TimeLimits& limits, change::TaskReload& reload, RenewApi& api,
                std::function<void(const Event&)> drive, std::function<void()> step, std::function<void()> forward_hup);

  [[nodiscard]] change::RenewHandler& core() { return core_; }
  /// Returns the generation of a rejected worker that is to be restarted, or 0.
  [[nodiscard]] std::uint32_t take_worker_to_replace() { return std::exchange(to_replace_, 0); }

 private:
  using Handler = change::RenewHandler;

  void describe_way(admin::RenewReport& report) override;
  void on_request() override { limits_.on_renewal_request(parts_.task.loop.now()); }
  void on_reload() override { parts_.renewal.on_reload(); }
  void forward_hup() override { forward_hup_(); }
  [[nodiscard]] Handler::Ticket request(bool is_reload) override;
  [[nodiscard]] bool withdraw(Handler::Ticket ticket) override;
  void undo(std::uint32_t generation) override;
  void keep_release(admin::RenewReport& report) override;
  [[nodiscard]] Handler::Undone reject_release(std::uint32_t generation, admin::RenewReport& report) override;
  void replace_worker(std::uint32_t generation) override { to_replace_ = generation; }
  void describe_links(admin::RenewReport& report) const override;
  [[nodiscard]] Handler::Before state_of_run(std::uint32_t run) const override;
  [[nodiscard]] std::string probation_obstacle() const override { return parts_.renewal.probation_obstacle(); }
  [[nodiscard]] std::string remark() const override { return parts_.renewal.remark(); }
  [[nodiscard]] Duration warm_up_left() const override { return parts_.renewal.warm_up_left(); }
  [[nodiscard]] admin::LastOutput last_output() const override { return parts_.task.workers.last_output(); }

  const ChangeParts& parts_;
  change::TimeLimits& limits_;
  std::function<void(const Event&)> drive_;
  std::function<void()> step_;
  std::function<void()> forward_hup_;
  Handler core_;
  std::uint32_t to_replace_ = 0;
};

}  // namespace shoal::app
