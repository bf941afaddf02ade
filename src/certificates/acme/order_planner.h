// OrderPlanner decides what a proxy does next about its ACME certificates, without reaching the authority's rate
// limits. The caller repeats these steps while it holds the lock of acme.dir:
//
//   read the book -> prepare() -> next_step() -> on_begin() -> save the book -> run lego -> on_end() -> save the book
//
// on_begin() records an order as if it will fail, so that a proxy that keeps crashing cannot repeat the order without
// end. on_end() removes the order or the failed validation from the book if the authority did not count it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "certificates/acme/certificate_needs.h"
#include "config/config.h"

namespace shoal::certificates {

struct OrderStep {
  enum class Kind : std::uint8_t {
    kOrder,
    kReplace,  // The order names the present certificate, which the same authority has issued.
    kAsk,      // The authority is asked for advice. If it advises a renewal, that is ordered at once.
    // The name's certificate is deleted, because it is unfit and another certificate covers the name. HAProxy would
    // otherwise prefer it to a wildcard.
    kRetire,
  };

  Kind kind = Kind::kOrder;
  std::string name;
  Reason reason = Reason::kMissing;
  std::int64_t at_ms = kNeverMs;
};

class OrderPlanner {
 public:
  static constexpr std::size_t kOrdersPerHour = 90;            // Let's Encrypt allows 300 in three hours.
  static constexpr std::size_t kFailedValidationsPerHour = 5;  // Let's Encrypt allows this many for each name.
  // A retry is an order for a name whose last order has failed. Retries leave the rest of the hour's orders to new
  // hosts and renewals: they stop at this many orders of any kind.
  static constexpr std::size_t kOrdersPerHourForRetries = 70;

  /// `sees_files_late` is true if acme.dir is on a network file system. `settings` must outlive this object.
  OrderPlanner(const config::Config& settings, std::int64_t now_ms, bool sees_files_late);

  /// Makes the name's order the next step, whatever its certificate and the limits say.
  void request(const std::string& name) { requested_.insert(name); }
  [[nodiscard]] bool is_requested(std::string_view name) const { return requested_.contains(name); }
  /// Ends the waits of all failed orders at the next prepare(), because the operator may have fixed the cause. The
  /// limits, and the waits that the authority has asked for, still apply.
  void end_waits();

  /// Returns true after a start or SIGHUP, when prepare() must update the book even if no step is due.
  [[nodiscard]] bool must_prepare() const { return news_ != News::kNone; }
  /// Updates a book that has just been read. Call on_prepared() once the book is saved.
  void prepare(std::int64_t now_ms, OrderBook& book) const;
  void on_prepared() { news_ = News::kNone; }
  /// Returns a record for a certificate that the book does not describe. `url` is where lego has fetched it, if known.
  [[nodiscard]] OrderBook::Origin origin_from(const Certificate& certificate, std::string_view url) const;

  /// Returns the name's next step, which may lie in the future.
  [[nodiscard]] OrderStep step_for(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book,
                                   const std::string& name) const;
  /// Returns the most urgent of the steps that are due, or else the one that is due first.
  [[nodiscard]] OrderStep next_step(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book) const;
  /// Returns true if the name needs an order now, even if that has to wait.
  [[nodiscard]] bool needs_order(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book,
                                 const std::string& name) const;
  /// Returns when the name is ordered next, or kNeverMs if a wildcard is ordered in its place.
  [[nodiscard]] std::int64_t order_at_ms(std::int64_t now_ms, const Holdings& holdings, const OrderBook& book,
                                         const std::string& name) const;
  /// Returns when the back-off, the limits and the authority allow another attempt for the name.
  [[nodiscard]] std::int64_t may_begin_at_ms(std::int64_t now_ms, const OrderBook& book, std::string_view name) const;
  /// Returns until when the name waits because its last certificate was already due when it arrived, or else 0.
  [[nodiscard]] std::int64_t stale_wait_ends_ms(std::int64_t now_ms, std::string_view name) const;
  /// Returns the failure that holds up all orders of this proxy. Its text is empty if there is none.
  [[nodiscard]] const OrderFailure& general_failure() const { return general_failure_; }
  /// Returns false if a new account has been tried recently, and no order has succeeded since.
  [[nodiscard]] bool may_replace_account(std::int64_t now_ms) const;

  void on_begin(std::int64_t now_ms, const OrderStep& step, OrderBook& book, Rng& rng) const;
  /// `issued` is the new certificate. REQUIRES: it is not null if `outcome.is_issued`.
  void on_end(std::int64_t now_ms, const OrderStep& step, const OrderOutcome& outcome, const Certificate* issued,
              OrderBook& book, Rng& rng);

 private:
  enum class News : std::uint8_t { kNone, kStart, kHangup };

  /// StaleArrivals describes a name's latest certificates, if they were already due when they arrived.
  struct StaleArrivals {
    std::uint32_t count = 0;
    std::int64_t last_ms = 0;
    std::int64_t retry_at_ms = 0;
    std::int64_t repaid_at_ms = 0;  // This has the same meaning as in OrderBook::Attempt.
  };

  [[nodiscard]] CertificateNeeds needs(const Holdings& holdings, const OrderBook& book) const;
  void on_issued(std::int64_t now_ms, const OrderStep& step, const Certificate& issued, OrderBook& book);
  void back_off_if_stale(std::int64_t now_ms, const std::string& name, const Certificate& issued);
  void on_failed(std::int64_t now_ms, const OrderOutcome& outcome, OrderBook::Attempt& attempt, Rng& rng);

  const config::Acme& settings_;
  const std::int64_t settings_hash_;
  const std::int64_t started_ms_;
  const bool sees_files_late_;
  News news_ = News::kStart;
  std::set<std::string, std::less<>> requested_;
  // The usual cause is that this machine's clock is ahead. The book cannot hold these records, because another proxy
  // with the right clock drops what lies in its future.
  std::map<std::string, StaleArrivals, std::less<>> stale_arrivals_;
  // A general failure may concern only this proxy, for example its network, so it is not shared through the book.
  OrderFailure general_failure_;
  std::uint32_t general_failures_ = 0;
  std::int64_t paused_until_ms_ = 0;
  std::int64_t account_failed_ms_ = 0;
  std::int64_t asks_from_ms_ = 0;  // This lies in the future while the installed lego cannot ask for advice.
};

}  // namespace shoal::certificates
