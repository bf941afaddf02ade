// Runs lego for each served host that needs a certificate, one at a time, when proxy::OrderBook allows it.
//
//   lock acme.dir -> read the book again -> record the attempt -> lego -> record the outcome -> unlock
//
// So of the proxies that share the directory one orders, and the others find the attempt or the certificate there.
// A shared directory can hang, so only jobs touch it.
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

  /// `served_hosts`: those that are to have a certificate now. All outlive this.
  AcmeOrders(reactor::Loop& loop, const config::Acme& settings, Log& log, CertificateStore& store,
             std::function<std::vector<std::string>()> served_hosts);

  /// The hosts or the certificates have changed.
  void wake();
  /// SIGHUP: failed orders are tried again at once.
  void retry();
  void close();

  /// Of served hosts that still need a certificate, whichever proxy has ordered.
  [[nodiscard]] std::vector<Failure> failures() const;
  /// Why nothing can be ordered; empty unless acme.dir cannot be used.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  [[nodiscard]] std::uint64_t succeeded() const { return succeeded_; }
  [[nodiscard]] std::uint64_t failed() const { return failed_; }

  [[nodiscard]] static std::string webroot_of(const config::Acme& settings) { return settings.dir + "/challenges"; }
  [[nodiscard]] static Result<void> make_directories(const config::Acme& settings);

 private:
  enum class Stage : std::uint8_t { kIdle, kLooking, kOrdering, kConcluding };
  /// What a look at acme.dir has come to.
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
  std::string host_;  // Being ordered.
  std::string fault_;
  bool ends_waits_ = false;
  bool is_woken_ = false;  // The present look may have missed a change.
  bool is_lego_5_ = false;
  std::uint64_t succeeded_ = 0;
  std::uint64_t failed_ = 0;
};

}  // namespace shoal::app
