// HashChains is an index that finds the rows of a table by a 64-bit hash. Its capacity is fixed. Several rows may share
// a hash, but each row has at most one hash.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/containers.h"

namespace shoal {

class HashChains {
 public:
  explicit HashChains(std::size_t rows) : buckets_(rows / 4 + 1), heads_(buckets_), links_(rows) {}

  /// A `hash` of 0 removes the row.
  void set(std::uint32_t row, std::uint64_t hash) {
    Link& link = links_[row];
    if (link.hash == hash) return;
    if (link.hash != 0) {
      (link.previous != 0 ? links_[link.previous - 1].next : heads_[link.hash % buckets_]) = link.next;
      if (link.next != 0) links_[link.next - 1].previous = link.previous;
    }
    link = {hash, 0, 0};
    if (hash == 0) return;
    std::uint32_t& head = heads_[hash % buckets_];
    if (head != 0) links_[head - 1].previous = row + 1;
    link.next = head;
    head = row + 1;
  }

  /// Returns the most recently added row that has this hash and satisfies `is_it(row)`, or NameIndex::kNone.
  /// REQUIRES: `is_it` does not call set().
  template <typename Condition>
  std::uint32_t find(std::uint64_t hash, Condition&& is_it) const {
    for (std::uint32_t at = hash == 0 ? 0 : heads_[hash % buckets_]; at != 0; at = links_[at - 1].next) {
      if (links_[at - 1].hash == hash && is_it(at - 1)) return at - 1;
    }
    return NameIndex::kNone;
  }
  /// Calls `visit(row)` for each row with this hash, newest first. REQUIRES: `visit` does not call set().
  template <typename Visit>
  void each(std::uint64_t hash, Visit&& visit) const {
    find(hash, [&](std::uint32_t row) {
      visit(row);
      return false;
    });
  }

 private:
  // Links and `heads_` store a row's index plus 1, so that zero-filled memory means "no row".
  struct Link {
    std::uint64_t hash;
    std::uint32_t previous;
    std::uint32_t next;
  };
  std::size_t buckets_;
  ZeroedArray<std::uint32_t> heads_;
  ZeroedArray<Link> links_;
};

}  // namespace shoal
