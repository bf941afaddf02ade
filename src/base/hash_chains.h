// Finds the rows of a table that have the same 64-bit hash. Fixed capacity; a row has at most one hash.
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

  /// The latest row with this hash for which `is_it(row)` holds, or NameIndex::kNone. REQUIRES: that calls no `set`.
  template <typename Condition>
  std::uint32_t find(std::uint64_t hash, Condition&& is_it) const {
    for (std::uint32_t at = hash == 0 ? 0 : heads_[hash % buckets_]; at != 0; at = links_[at - 1].next) {
      if (links_[at - 1].hash == hash && is_it(at - 1)) return at - 1;
    }
    return NameIndex::kNone;
  }
  /// Likewise calls `visit(row)` for each.
  template <typename Visit>
  void each(std::uint64_t hash, Visit&& visit) const {
    find(hash, [&](std::uint32_t row) {
      visit(row);
      return false;
    });
  }

 private:
  // Rows are stored plus 1, so that untouched memory is empty.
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
