// AcmeOrders runs the ACME client lego for each host that needs a certificate, one host at a time. proxy::OrderBook is
// the history of attempts, which is stored in acme.dir and determines when a host may be tried again.
//
//   lock acme.dir -> read the history again -> record the attempt -> run lego -> record the outcome -> unlock
//
// If several proxies share acme.dir, only one places an order, and the rest see the recorded attempt or the
// certificate. A shared directory can hang, so it is accessed only from background jobs.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "app/proxy/certificate_store.h"
#include "base/log.h"
#include "proxy/order_book.h"
#include "reactor/fs/parked_file.h"
#include "reactor/process/background_job.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class AcmeOrders {
 public:
  struct Failure {
    std::string host;
    proxy::OrderBook::Attempt attempt;
  };

  /// `served_hosts` returns the hosts that should currently have a certificate. All references must outlive this
  /// object.
  AcmeOrders(reactor::Loop& loop, const config::Acme& settings, Log& log, CertificateStore& store,
             std::function<std::vector<std::string>()> served_hosts);

  /// Schedules a check for due orders. Call this when the hosts or the certificates change.
  void wake();
  /// Retries failed orders immediately. This is called on SIGHUP.
  void retry();
  void close();

  /// Returns the last failed attempt, by any proxy, for each served host that still needs a certificate.
  [[nodiscard]] std::vector<Failure> failures() const;
  /// Returns the error that makes acme.dir unusable, or an empty string.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  [[nodiscard]] std::uint64_t succeeded() const { return succeeded_; }
  [[nodiscard]] std::uint64_t failed() const { return failed_; }

  [[nodiscard]] static std::string webroot_of(const config::Acme& settings) { return settings.dir + "/challenges"; }
  [[nodiscard]] static Result<void> make_directories(const config::Acme& settings);

 private:
  enum class Stage : std::uint8_t { kIdle, kLooking, kOrdering, kConcluding };
  /// Describes the result of checking acme.dir for due orders.
  enum class Look : std::uint8_t { kNothingDue, kLocked, kRecorded };

  void look();
  [[nodiscard]] Result<std::string> look_in_directory(bool ends_waits, Rng rng) const;
  [[nodiscard]] std::string next_host(const proxy::OrderBook& book) const;
  [[nodiscard]] bool has_fresh_file(const std::string& host, std::int64_t now_ms) const;
  [[nodiscard]] proxy::OrderBook read_book() const;
  void on_job_done(const Result<void>& done);
  void on_looked(std::string_view output);
  void run_lego();
  void on_lego_exit(const reactor::ProcessResult& answer);
  void rest(Duration pause);
  void set_fault(const std::string& fault);

  reactor::Loop& loop_;
  const config::Acme& settings_;
  Log& log_;
  CertificateStore& store_;
  std::function<std::vector<std::string>()> served_hosts_;
  const std::string book_file_;
  Rng rng_;
  reactor::ParkedFile lock_;
  reactor::BackgroundJob job_;
  reactor::Subprocess lego_;
  reactor::Timer timer_;
  proxy::OrderBook book_;
  Stage stage_ = Stage::kIdle;
  std::string host_;  // Names the host whose certificate is being ordered.
  std::string fault_;
  bool ends_waits_ = false;
  bool is_woken_ = false;  // True if something changed during the running check, which must then be repeated.
  bool is_lego_5_ = false;
  std::uint64_t succeeded_ = 0;
  std::uint64_t failed_ = 0;
};

}  // namespace shoal::app
