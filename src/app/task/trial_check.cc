#include "app/task/trial_check.h"

#include <algorithm>
#include <utility>

namespace shoal::app {
namespace {

// This pause between attempts allows about three retries even within the shortest time limit, task::Renewer::kTrial.
constexpr Duration kTrialPause = 500ms;

}  // namespace

TrialCheck::TrialCheck(reactor::Loop& loop, const config::Config& config, std::size_t service, CheckContext& context)
    : loop_(loop),
      settings_(config.worker),
      service_(service),
      own_(config.task.services[service]),
      how_(own_.health.value_or(service == 0 ? settings_.health : config::WorkerHealth::kOff)),
      check_(own_.health ? own_.health_check : settings_.health_check),
      path_(own_.health ? own_.health_path : settings_.health_path),
      context_(context),
      probe_(
          loop, path_, [this](WorkerProbe::Result result, int status) { on_probe(result, status); }, check_.host),
      command_(loop, context, check_.command,
               [this](CheckCommand::Result result) {
                 end_try(result == CheckCommand::Result::kPassed ? std::string() : command_.failure());
               }),
      pause_(loop, [this] { try_once(); }),
      timeout_(loop, [this] { end_try(std::string(task::to_text(task::HealthFault::kNoAnswer))); }) {}

void TrialCheck::start(bool accepts) {
  // A kQueue check passes at once, because the readiness check has just shown that the worker empties its accept queue.
  if (!accepts || how_ == config::WorkerHealth::kOff || how_ == config::WorkerHealth::kQueue) return end_try({});
  result_ = task::Renewer::Check::kPending;
  fails_at_ =
      loop_.now() + std::max<Duration>(task::Renewer::kTrial, settings_.health_interval * settings_.health_fall);
  pause_.at(loop_.now());
}

void TrialCheck::stop() {
  pause_.stop();
  timeout_.stop();
  probe_.end();
  command_.end();
}

void TrialCheck::try_once() {
  timeout_.at(loop_.now() + settings_.health_timeout);
  if (how_ == config::WorkerHealth::kCommand) return command_.run(context_.serving);
  context_.aim(probe_, check_, service_);
  how_ == config::WorkerHealth::kHttp ? probe_.get() : probe_.connect();
}

void TrialCheck::on_probe(WorkerProbe::Result result, int status) {
  if (result == WorkerProbe::Result::kConnected) return end_try({});
  if (result == WorkerProbe::Result::kNotTried) return end_try("shoal could not open a connection");
  if (result == WorkerProbe::Result::kNoTls) return end_try(probe_.tls_failure());
  if (result != WorkerProbe::Result::kAnswered) return end_try(std::string(task::to_text(fault_of(result))));
  const bool has_passed = check_.statuses.contains(status);
  end_try(has_passed ? std::string() : "GET " + path_ + " returned " + std::to_string(status));
}

void TrialCheck::end_try(std::string failure) {
  stop();
  failure_ = std::move(failure);
  if (!failure_.empty() && loop_.now() < fails_at_) return pause_.at(loop_.now() + kTrialPause);
  result_ = failure_.empty() ? task::Renewer::Check::kPassed : task::Renewer::Check::kFailed;
}

}  // namespace shoal::app
