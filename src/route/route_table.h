// RouteTable is the book of the claims that have been granted to tasks. It has at most two for each route: the present
// one and, while that is conditional, the one before. Proxies copy entries from each other, and the newest entry wins.
// A removed route stays as a tombstone (an entry without a backend), so that a proxy that missed the removal does not
// restore the route.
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

/// The values are saved and sent.
enum class Trial : char {
  kNone = 0,
  kFirstVersion = 'f',  // The origin's version is the first one of its backend.
  kAdded = 'a',         // A reload has added the route.
  kChanged = 'c',       // A reload has given up the route, or has changed its options.
};

/// An Origin holds the condition of a claim, and the older claim that shows again if this one is void (conditions.h).
struct Origin {
  std::string version{};  // This version of a service (choice.h) has made the claim. It is empty without a rule.
  // This is the Choice::revision under which the claim was made, or 0 if the version has merely stood in.
  std::int64_t revision = 0;
  Target former{};  // This has no backend if the route was free.
  std::int64_t former_since_ms = 0;
  Trial trial = Trial::kNone;

  [[nodiscard]] bool exists() const { return !version.empty() || trial != Trial::kNone; }
  [[nodiscard]] bool is_of_reload() const { return trial == Trial::kAdded || trial == Trial::kChanged; }
  friend bool operator==(const Origin&, const Origin&) = default;
};

struct Entry {
  Target target;
  std::int64_t since_ms = 0;  // This is the Unix time at which the backend got the route.
  // This is the Unix time of the last change in ms, raised if necessary to exceed the route's earlier versions.
  std::int64_t version = 0;
  Origin origin{};

  [[nodiscard]] bool is_removed() const { return target.backend.empty(); }
  /// Returns true if the origin's version has only changed the options of a route that its backend already had.
  [[nodiscard]] bool has_former_options() const { return !is_removed() && origin.former.backend == target.backend; }
  /// Returns version + 1, capped at the largest value that parse_entry() accepts. Other proxies would treat an entry
  /// with a larger version as corrupt, and keep overwriting it.
  [[nodiscard]] std::int64_t next_version() const;
  [[nodiscard]] bool is_newer_than(const Entry& other) const;
  friend bool operator==(const Entry&, const Entry&) = default;
};

/// Returns the key of the entry that exists while a backend is in maintenance. No route has such a name, so older shoal
/// releases ignore the entry.
[[nodiscard]] std::string maintenance_key(std::string_view backend);
[[nodiscard]] bool is_maintenance_key(std::string_view key);
/// Returns true if `key` is a route or a maintenance key.
[[nodiscard]] bool is_table_key(std::string_view key);

/// Serializes an entry as "BACKEND SINCE VERSION", followed by the options. BACKEND is "(removed)" for a tombstone.
/// An origin comes last, as in "+version%3Dv2,REVISION,". That word has no equals sign, so earlier releases skip it.
/// After a takeover the word continues with "BACKEND,SINCE,OPTIONS" of the former owner, and then with its sponsor.
/// A sponsor is the token's id in hex after "@", or after "~" if the token does not name the route. The entry's own
/// sponsor is a word before the origin, which earlier releases skip too. So is a last word for a Trial, such as "?a".
/// If the origin has no version, the former owner follows there, after a comma.
[[nodiscard]] std::string to_text(const Entry& entry);
/// Parses the output of to_text(). Ignores trailing tokens that are not options.
[[nodiscard]] std::optional<Entry> parse_entry(std::string_view text);
/// Returns the route, a space, to_text(entry) and a newline.
[[nodiscard]] std::string entry_line(std::string_view route, const Entry& entry);
[[nodiscard]] std::optional<std::pair<std::string, Entry>> parse_entry_line(std::string_view line);

using RoutesByBackend = std::map<std::string, Names, std::less<>>;
/// Returns no routes for an unknown backend.
[[nodiscard]] const Names& routes_of(const RoutesByBackend& all, std::string_view backend);

class RouteTable {
 public:
  /// The table holds twice as many routes and backends as a proxy grants, because each side of a network partition may
  /// reach the limits before their tables merge.
  static constexpr std::size_t kLiveMax = 2 * kRoutesMax;
  static constexpr std::size_t kOwnersMax = 2 * kBackendsMax;
  static constexpr std::size_t kRemovedMax = kRoutesMax;  // Above this number of tombstones, the oldest is dropped.
  // A longer entry_line() would not fit into a Page. The entry then loses the former options, or else its whole origin.
  static constexpr std::size_t kLineMax = 600;

  struct Row {
    Entry entry;
    std::uint64_t change = 0;  // This is the local sequence number of the row's latest change.
  };
  using Rows = std::map<std::string, Row, std::less<>>;

  /// Inserts or replaces an entry. Returns false, and changes nothing, if the table is full or the entry is too long.
  bool put(std::string_view route, const Entry& entry);
  [[nodiscard]] const Entry* find(std::string_view route) const;
  [[nodiscard]] const Rows& rows() const { return rows_; }
  /// Returns the row with the lowest sequence number above `change`, or null if there is none.
  [[nodiscard]] const Rows::value_type* next_after(std::uint64_t change) const;
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

  [[nodiscard]] std::size_t live() const { return rows_.size() - removed_.size(); }
  [[nodiscard]] std::size_t owners() const { return owned_.size(); }
  [[nodiscard]] bool is_owner(std::string_view backend) const { return owned_.contains(backend); }
  /// Returns the keys of the backend's entries, including its maintenance key.
  [[nodiscard]] const Names& keys_of(std::string_view backend) const { return routes_of(owned_, backend); }
  /// Returns, for each backend that has any, the routes whose entry has an origin.
  [[nodiscard]] const RoutesByBackend& conditional() const { return conditional_; }
  [[nodiscard]] const Names& conditional_routes(std::string_view backend) const {
    return routes_of(conditional_, backend);
  }

 private:
  void erase(Rows::iterator row);

  Rows rows_;
  std::map<std::uint64_t, const Rows::value_type*> by_change_;
  std::set<std::pair<std::int64_t, std::string>> removed_;  // Holds each tombstone's version and route.
  RoutesByBackend owned_;
  RoutesByBackend conditional_;
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::route
