// The task's end of `shoal renew`. It begins one renewal for each request, however often the request arrives, and keeps
// the reports of the last renewals until their commands fetch them.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "admin/renewal.h"
#include "app/control/renew_api.h"
#include "base/log.h"
#include "config/config.h"
#include "diagnosis/worker_advice.h"
#include "task/renewal_progress.h"

namespace shoal::app {

class RenewDesk {
 public:
  struct Task {
    std::function<bool()> is_stopping;
    /// Asks for a worker that is started after this call, and returns its generation. It may call `on_ended`.
    std::function<std::uint32_t()> request;
    std::function<task::RenewalProgress(std::uint32_t generation)> progress;
    /// Rereads the settings and the keyring.
    std::function<void()> reread;
    std::function<void()> forward_hup;
    /// Returns the port that is announced for this service.
    std::function<std::uint16_t(std::size_t service)> port;
    std::function<admin::LastOutput()> last_output;
  };

  /// All references outlive this object.
  RenewDesk(const config::Config& config, Log& log, RenewApi& api, Task task);

  /// `trouble` is what else is known about a failure, and may be empty. REQUIRES: no later worker has been started.
  void on_ended(const task::RenewalProgress& progress, const diagnosis::WorkerTrouble& trouble);

 private:
  struct Request {
    std::uint64_t id = 0;
    std::uint32_t generation = 0;  // This is 0 for a reload that has not asked for a new worker.
  };
  struct Ended {
    std::uint32_t generation = 0;
    admin::RenewReport report;
  };

  [[nodiscard]] admin::RenewReport answer(const admin::RenewRequest& request, std::string_view from);
  /// Returns the value for Request::generation.
  [[nodiscard]] std::uint32_t begin(bool is_reload, std::string_view from);
  [[nodiscard]] admin::RenewReport report_on(std::uint32_t generation) const;

  const config::Config& config_;
  Log& log_;
  Task task_;
  std::vector<Request> requests_;  // Both lists have their oldest entry first.
  std::vector<Ended> ended_;
};

}  // namespace shoal::app
