// LocalLeaves decides which of the local authority's leaves, its server certificates, must be issued or deleted. It
// remembers what each file holds, so that a file is read again only when it has changed or is due for renewal.
//
// Each host name has its own leaf. All IP addresses share one, because a client that connects to an address sends no
// SNI, and HAProxy has only one certificate for such clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "certificates/certificate.h"
#include "certificates/local_ca/local_scope.h"

namespace shoal::certificates {

class LocalLeaves {
 public:
  enum class Step : std::uint8_t { kKeep, kIssue, kDelete };

  /// Returns the name of the file for the host's leaf, without a directory.
  [[nodiscard]] static std::string file_of(std::string_view host);
  /// Returns false for a file that file_of() cannot have named. Such a file is left alone.
  [[nodiscard]] static bool is_leaf_file(std::string_view file);

  /// Sets the routed hosts. Those outside `scope` get no leaf.
  void set_hosts(const std::set<std::string>& hosts, const LocalScope& scope);
  /// Has the host's leaf issued again, even if it is not due. This has no effect unless the host is routed.
  void renew(std::string_view host);
  [[nodiscard]] bool is_renewing(std::string_view host) const;
  /// Abandons all requests of renew().
  void give_up_renewals();

  /// Records that the file has appeared or changed, so that its content is unknown.
  void on_changed(const std::string& file);
  /// Records that the root has a new key, so that all leaves must be examined again.
  void on_new_key();
  /// Records what the file holds, which is nullopt if it is gone. `is_new` is true if it has just been issued.
  void on_settled(const std::string& file, std::optional<Certificate> leaf, bool is_new);
  /// Records that the file could not be written or deleted.
  void on_failed(const std::string& file);
  [[nodiscard]] bool has_failures() const;
  [[nodiscard]] bool has_failed(std::string_view host) const;

  /// Returns at most `count_max` files that need attention, the most urgent first. Call step_for() with the content of
  /// each. This takes constant time while there is nothing to do.
  [[nodiscard]] std::vector<std::string> files_to_examine(std::int64_t now_ms, std::size_t count_max);
  /// `found` is what the file holds, or nullopt if it is missing, damaged or signed with another key.
  [[nodiscard]] Step step_for(const std::string& file, const std::optional<Certificate>& found,
                              std::int64_t now_ms) const;
  /// Returns the routed hosts that the file's leaf must name.
  /// REQUIRES: step_for() has returned kIssue.
  [[nodiscard]] const std::vector<std::string>& hosts_of(const std::string& file) const;

 private:
  struct Entry {
    std::vector<std::string> hosts;    // These are sorted. There are none if the file's hosts are no longer routed.
    std::optional<Certificate> known;  // This is nullopt if the file is missing or has not been examined.
    bool exists = false;
    bool is_forced = false;
    bool has_failed = false;
  };

  [[nodiscard]] Step step_of(const Entry& entry, const std::optional<Certificate>& found, std::int64_t now_ms) const;
  void end_quiet() { quiet_until_ms_ = quiet_from_ms_; }

  LocalScope scope_{std::vector<std::string>()};
  std::map<std::string, Entry> entries_;  // The key is the file's name.
  // No file needs attention while the clock is within this period.
  std::int64_t quiet_from_ms_ = 0;
  std::int64_t quiet_until_ms_ = 0;
};

}  // namespace shoal::certificates
