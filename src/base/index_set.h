// IndexSet is an unordered set of a table's row indices.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/containers.h"

namespace shoal {

class IndexSet {
 public:
  /// The set can hold the indices from 0 to `size` - 1.
  explicit IndexSet(std::size_t size) : indices_(size), is_in_(size) {}

  [[nodiscard]] bool empty() const { return indices_.empty(); }
  [[nodiscard]] std::size_t size() const { return indices_.size(); }
  [[nodiscard]] std::uint32_t operator[](std::size_t place) const { return indices_[place]; }
  void insert(std::uint32_t index) {
    if (is_in_[index]) return;
    is_in_[index] = true;
    indices_.push_back(index);
  }
  /// Removes and returns an index, which is the newest unless an erase has reordered the set. REQUIRES: !empty().
  std::uint32_t pop() {
    const std::uint32_t index = indices_.back();
    indices_.pop_back();
    is_in_[index] = false;
    return index;
  }
  /// Pops an element into `index`. Returns false if the set is empty.
  [[nodiscard]] bool take(std::uint32_t& index) {
    if (empty()) return false;
    index = pop();
    return true;
  }
  [[nodiscard]] bool contains(std::uint32_t index) const { return is_in_[index]; }
  void erase(std::uint32_t index) {
    if (is_in_[index]) erase_if([index](std::uint32_t one) { return one == index; });
  }
  void clear() {
    for (const std::uint32_t index : indices_) is_in_[index] = false;
    indices_.clear();
  }
  template <typename Condition>
  void erase_if(Condition&& is_over) {
    for (std::size_t place = 0; place < indices_.size();) {
      const std::uint32_t index = indices_[place];
      if (!is_over(index)) {
        ++place;
        continue;
      }
      is_in_[index] = false;
      indices_.swap_erase(place);
    }
  }

 private:
  FixedVector<std::uint32_t> indices_;
  ZeroedArray<bool> is_in_;
};

}  // namespace shoal
