// An array with room for many values of which few are used, such as one for each backend that HAProxy may have.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/check.h"
#include "base/containers.h"

namespace shoal {

/// `size` values, each `T{}` at first. They are made up to the highest index that was written to, so memory and loops
/// cost only that much. Values never move.
template <typename T>
class LazyArray {
 public:
  explicit LazyArray(std::size_t size) : made_(size) {}

  T& operator[](std::size_t index) {
    SHOAL_ASSERT(index < made_.capacity());
    while (made_.size() <= index) made_.emplace_back();
    return made_[index];
  }
  const T& operator[](std::size_t index) const {
    SHOAL_ASSERT(index < made_.capacity());
    return index < made_.size() ? made_[index] : kUnused;
  }
  /// Every value is `T{}` again.
  void reset() { std::fill(begin(), end(), T{}); }

  /// The values that have been made, from index 0 on. All others are `T{}`.
  T* begin() { return made_.begin(); }
  T* end() { return made_.end(); }
  [[nodiscard]] std::size_t made() const { return made_.size(); }

 private:
  static constexpr T kUnused{};

  FixedVector<T> made_;
};

}  // namespace shoal
