// HandshakeBook keeps each host's verdict, decides which hosts to check next, and logs when clients begin or cease to
// refuse a certificate.
//
// A check is urgent if the host is new, if its last result is in doubt, or if a certificate has just expired or become
// valid. All other checks are routine. Each kind may take only a share of the time, so with thousands of hosts the
// routine checks become rarer instead of costing more.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/time.h"
#include "certificates/certificate.h"
#include "certificates/handshake/handshake_judge.h"

namespace shoal::certificates {

class HandshakeBook {
 public:
  static constexpr Duration kRecheckAfter = 5min;
  /// A fault that a start or reload of HAProxy could explain is believed only once it has lasted this long.
  static constexpr Duration kDoubtLasts = 7s;
  /// The caller should end a batch after this time, even if hosts are left.
  static constexpr Duration kBatchLasts = 250ms;

  /// `log` must outlive this object.
  explicit HandshakeBook(Log& log) : log_(log) {}

  /// A host that is new, or whose certificate has changed, has no verdict. A host without a certificate is left out.
  void set_hosts(const std::map<std::string, const Bundle*>& hosts);
  [[nodiscard]] const HandshakeVerdict* verdict(std::string_view host) const;

  /// Returns when begin_batch() will have hosts to check.
  [[nodiscard]] Instant next_batch_at() const;
  /// Returns the hosts to check now, in order. Hosts that were last checked before `stale_before` are included whether
  /// or not they are due.
  [[nodiscard]] std::vector<HandshakeRequest> begin_batch(Instant now, Instant stale_before = Instant::min());
  /// `outcomes` belong to the first hosts of the batch. Returns true if a verdict has changed.
  bool end_batch(const std::vector<HandshakeOutcome>& outcomes, Instant now, std::int64_t now_ms);

 private:
  struct Der {
    std::string bytes;
    bool is_used = false;
  };
  struct Host {
    std::uint64_t chain_id = 0;
    // These are the expected certificates, in `ders_`. Hosts share them, and most certificates have the same issuers.
    Der* leaf = nullptr;
    Der* issuers = nullptr;
    HandshakeVerdict verdict;
    Instant checked_at = Instant::min();
    Instant urgent_at = Instant::min();
    Instant routine_at = kNever;
    Instant doubted_since = kNever;
    std::uint32_t failures = 0;  // This counts the bad results in a row.
    bool has_verdict = false;
    bool skips_handshake = false;
    bool is_warned_of = false;
  };
  struct Checked {
    std::string host;
    std::uint64_t chain_id = 0;
  };

  [[nodiscard]] Der* shared_der(std::string_view pem);
  bool record(const std::string& name, Host& host, const HandshakeOutcome& outcome, Instant now, std::int64_t now_ms);
  void log_verdict(const std::string& name, Host& host, Instant now);

  Log& log_;
  std::map<std::string, Host, std::less<>> hosts_;
  std::map<std::uint64_t, Der> ders_;  // The key is a hash of the PEM text.
  std::vector<Checked> batch_;
  Instant batch_began_at_{};
  Instant urgent_from_ = Instant::min();  // No batch of the kind begins before these two times.
  Instant routine_from_ = Instant::min();
  Instant obstructed_until_ = Instant::min();
  Instant warnings_reset_at_ = Instant::min();
  std::uint32_t warnings_ = 0;
};

}  // namespace shoal::certificates
