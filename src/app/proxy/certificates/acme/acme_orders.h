// AcmeOrders carries out the steps that certificates::OrderPlanner chooses, one at a time:
//
//   lock acme.dir -> read the book and the certificate again -> record the attempt -> run lego -> record the outcome ->
//   unlock
//
// If several proxies share acme.dir, only one places an order, and the rest see the recorded attempt or the
// certificate. A shared directory can hang, so it is accessed only from background jobs.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "app/proxy/certificates/acme/acme_holdings.h"
#include "app/proxy/certificates/acme/lego_run.h"
#include "base/log.h"
#include "certificates/acme/order_planner.h"
#include "certificates/report/order_report.h"
#include "reactor/fs/parked_file.h"
#include "reactor/process/background_job.h"

namespace shoal::app {

class AcmeOrders {
 public:
  /// All references must outlive this object.
  AcmeOrders(reactor::Loop& loop, const config::Config& config, Log& log, CertificateStore& store,
             const HandshakeWatch& handshakes, AcmeHoldings::Hosts hosts);

  /// Schedules a check for due orders. Call this when the hosts, the certificates or their verdicts change.
  void wake();
  /// Retries failed orders as soon as the limits allow. This is called on SIGHUP.
  void retry();
  /// Orders a new certificate for the name next, whether or not it is due.
  void request(const std::string& name);
  void close();

  [[nodiscard]] const AcmeDir& dir() const { return dir_; }
  /// Returns true from request() until that order has ended.
  [[nodiscard]] bool is_requested(std::string_view name) const { return planner_.is_requested(name); }
  /// Returns the state of the orders for all wanted names, including the attempts of other proxies.
  [[nodiscard]] certificates::OrderReport report() const;
  [[nodiscard]] std::uint64_t succeeded() const { return succeeded_; }
  [[nodiscard]] std::uint64_t failed() const { return failed_; }

 private:
  enum class Stage : std::uint8_t { kIdle, kLooking, kOrdering, kConcluding };
  /// Describes the result of checking acme.dir for due steps.
  enum class DueCheck : std::uint8_t { kNothingDue, kLocked, kRecorded };

  void look();
  [[nodiscard]] Result<std::string> look_in_directory(Rng rng) const;
  [[nodiscard]] Result<certificates::OrderStep> begin_step(certificates::Holdings& holdings,
                                                           certificates::OrderBook& book, Rng& rng) const;
  [[nodiscard]] Result<void> record_origins(certificates::Holdings& holdings, certificates::OrderBook& book) const;
  [[nodiscard]] certificates::OrderBook read_book() const;
  void on_job_done(const Result<void>& done);
  void on_looked(std::string_view output);
  void on_lego_done(const certificates::OrderOutcome& outcome, const certificates::Certificate& issued);
  void advise_wildcards();
  void rest(Duration pause);
  void set_fault(const std::string& fault);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  CertificateStore& store_;
  const AcmeDir dir_;
  const AcmeHoldings holdings_;
  certificates::OrderPlanner planner_;
  Rng rng_;
  reactor::ParkedFile lock_;
  reactor::BackgroundJob job_;
  LegoRun lego_;
  reactor::Timer timer_;
  certificates::OrderBook book_;
  Stage stage_ = Stage::kIdle;
  certificates::OrderStep step_;
  std::string fault_;                      // This error makes acme.dir unusable.
  std::set<std::string> advised_domains_;  // The log has advised a wildcard for these domains.
  bool is_closed_ = false;
  bool has_hangup_ = false;
  bool is_woken_ = false;  // True if something changed during the running check, which must then be repeated.
  std::uint64_t succeeded_ = 0;
  std::uint64_t failed_ = 0;
};

}  // namespace shoal::app
