// LegoRun carries out one step of OrderPlanner with the ACME client lego:
//
//   read lego's help -> fill the workspace -> run lego -> keep the account and the certificate
//
// The help is read each time, because lego can be replaced while the proxy runs. Two failures are mended at once by
// another run. If the authority will not replace the present certificate, lego orders one without naming it. If the
// authority does not accept the account, lego registers a new one.
#pragma once

#include <functional>
#include <string>

#include "app/proxy/certificates/acme/account_registration.h"
#include "app/proxy/certificates/acme/acme_dir.h"
#include "base/log.h"
#include "certificates/acme/lego.h"
#include "certificates/acme/order_planner.h"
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
  void on_help(const reactor::ProcessResult& answer);
  void begin();
  void in_job(const reactor::ForkedCall::Work& work, void (LegoRun::*then)(const std::string& output));
  void on_job_done(const Result<void>& done);
  void fill_workspace();
  void on_filled(const std::string& output);
  void register_account(std::string roots_pem);
  void run_lego();
  void watch_lego();
  void on_exit(const reactor::ProcessResult& answer);
  void on_kept(const std::string& output);
  void fail(certificates::Cause cause, const std::string& text);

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

  certificates::LegoAbilities lego_;
  certificates::LegoCall call_;
  certificates::OrderOutcome outcome_;
  Instant started_at_{};
  bool may_replace_account_ = false;
  bool uses_stored_account_ = true;
  bool has_account_ = false;       // True if the workspace had an account before lego ran.
  bool has_placed_order_ = false;  // True if lego's last output shows that the authority has accepted an order.
};

}  // namespace shoal::app
