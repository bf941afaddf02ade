// Which backend owns each route that a task has ever claimed. Proxies copy entries from each other, and the newest
// wins. A removed route stays as an entry without a backend, so that a proxy that was away does not bring it back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "route/route.h"

namespace shoal::route {

struct Entry {
  Target target;
  std::int64_t since_ms = 0;  // Unix time at which that backend got the route.
  std::int64_t version = 0;   // Likewise of the last change, but above every earlier version.

  [[nodiscard]] bool is_removed() const { return target.backend.empty(); }
  /// Never one that `parse_entry` refuses: others would take the entry for damaged, and overwrite it again and again.
  [[nodiscard]] std::int64_t next_version() const;
  [[nodiscard]] bool is_newer_than(const Entry& other) const;
  friend bool operator==(const Entry&, const Entry&) = default;
};

/// As it is stored and sent: "BACKEND SINCE VERSION", then the options. "(removed)" stands for no backend.
[[nodiscard]] std::string to_text(const Entry& entry);
/// Further words that are no options are ignored.
[[nodiscard]] std::optional<Entry> parse_entry(std::string_view text);
/// "ROUTE ENTRY" and a line end.
[[nodiscard]] std::string entry_line(std::string_view route, const Entry& entry);
[[nodiscard]] std::optional<std::pair<std::string, Entry>> parse_entry_line(std::string_view line);

class RouteTable {
 public:
  /// The sides of a partition may each have reached the limits that claims have.
  static constexpr std::size_t kLiveMax = 2 * kRoutesMax;
  static constexpr std::size_t kOwnersMax = 2 * kBackendsMax;
  static constexpr std::size_t kRemovedMax = kRoutesMax;  // Beyond it the oldest is forgotten.

  struct Row {
    Entry entry;
    std::uint64_t change = 0;  // Its number in this table.
  };
  using Rows = std::map<std::string, Row, std::less<>>;

  /// False if there is no room: nothing has changed then.
  bool put(std::string_view route, const Entry& entry);
  [[nodiscard]] const Entry* find(std::string_view route) const;
  [[nodiscard]] const Rows& rows() const { return rows_; }
  /// The row that was changed next after that change; null if none was.
  [[nodiscard]] const Rows::value_type* next_after(std::uint64_t change) const;
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

  [[nodiscard]] std::size_t live() const { return rows_.size() - removed_.size(); }
  [[nodiscard]] std::size_t owners() const { return owners_.size(); }
  [[nodiscard]] bool is_owner(std::string_view backend) const { return owners_.contains(backend); }

 private:
  void erase(Rows::iterator row);

  Rows rows_;
  std::map<std::uint64_t, const Rows::value_type*> by_change_;
  std::set<std::pair<std::int64_t, std::string>> removed_;  // By version.
  std::map<std::string, std::size_t, std::less<>> owners_;  // How many routes each has.
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::route
