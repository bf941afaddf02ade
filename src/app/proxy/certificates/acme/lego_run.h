// LegoRun carries out one step of OrderPlanner with the ACME client lego. It runs the processes and handles the files,
// and certificates::LegoAttempt takes the decisions. lego's help is read each time, because lego can be replaced while
// the proxy runs.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "app/proxy/certificates/acme/account_registration.h"
#include "app/proxy/certificates/acme/acme_dir.h"
#include "base/log.h"
#include "certificates/acme/lego_attempt.h"
#include "reactor/process/background_job.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class LegoRun {
 public:
  /// If the outcome is a new certificate, `issued` has its times of validity.
  using Done = std::function<void(const certificates::OrderOutcome& outcome, const certificates::Certificate& issued)>;

  /// `done` is called once for each start(), and never from within it. All references must outlive this object.
  LegoRun(reactor::Loop& loop, const config::Acme& settings, const AcmeDir& dir, Log& log, Done done);

  /// REQUIRES: the caller holds the lock of acme.dir, and the step is not OrderStep::Kind::kRetire.
  void start(const certificates::OrderStep& step, bool may_replace_account);
  void stop();

 private:
  /// `roots_pem` holds the CAs that verify acme.server, which only the registration of an account needs.
  void perform(certificates::LegoAttempt::Action action, std::string_view roots_pem = {});
  void in_job(const reactor::ForkedCall::Work& work, void (LegoRun::*then)(const std::string& output));
  void on_job_done(const Result<void>& done);
  void fill_workspace();
  void on_filled(const std::string& output);
  void register_account(std::string roots_pem);
  void run_lego();
  void watch_lego();
  void on_exit(certificates::LegoEnd end, const std::string& raw_output);
  void on_kept(const std::string& output);

  reactor::Loop& loop_;
  const config::Acme& settings_;
  const AcmeDir& dir_;
  Log& log_;
  Done done_;
  reactor::Subprocess process_;
  reactor::BackgroundJob job_;
  AccountRegistration registration_;
  reactor::Timer timer_;
  void (LegoRun::*after_job_)(const std::string& output) = nullptr;

  std::optional<certificates::LegoAttempt> attempt_;
  certificates::Certificate issued_;
  Instant started_at_{};
};

}  // namespace shoal::app
