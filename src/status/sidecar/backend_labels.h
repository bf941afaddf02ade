// BackendLabels chooses the value of the label `backend` for each backend of one HAProxy. To bound the number of time
// series, only some backends get their own value, and the rest share `other`.
//
// Prometheus takes a counter that falls for one that has restarted, and its whole value for new requests. So `other` is
// not the sum over its present members. It keeps what a backend has counted while it was a member.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace shoal::status {

class BackendLabels {
 public:
  static constexpr std::size_t kOwnMax = 64;
  static constexpr std::string_view kOther = "other";

  enum Counter : std::uint8_t { kAttempts, kErrors, kRetries, kEjections, kRequests, kFailures, kCounters };
  using Counts = std::array<std::uint64_t, kCounters>;
  using Totals = std::map<std::string, Counts, std::less<>>;

  /// Takes the totals of the backends that are to be reported. A backend keeps its own label for as long as it is among
  /// them. `may_return` tells whether one that is missing could come back with its old totals.
  void update(const Totals& totals, const std::function<bool(std::string_view)>& may_return);
  /// Returns `backend` or kOther.
  [[nodiscard]] std::string_view label_of(std::string_view backend) const;
  /// REQUIRES: label_of() has returned `label`.
  [[nodiscard]] const Counts& counts_of(std::string_view label) const;

 private:
  struct Known {
    Counts totals{};
    bool has_label = false;
  };

  std::map<std::string, Known, std::less<>> known_;
  Counts other_{};
};

}  // namespace shoal::status
