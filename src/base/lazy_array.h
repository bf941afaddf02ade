// LazyArray is a fixed-size array for cases where few elements are used, such as an array with an element for every
// possible HAProxy backend.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/check.h"
#include "base/containers.h"

namespace shoal {

/// All elements initially read as `T{}`. They are constructed only up to the highest index accessed through the
/// non-const operator[], so the rest cost no memory or iteration time. Elements never move.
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
  void reset() { std::fill(begin(), end(), T{}); }

  /// Iteration covers only the elements constructed so far, starting at index 0.
  T* begin() { return made_.begin(); }
  T* end() { return made_.end(); }
  [[nodiscard]] std::size_t made() const { return made_.size(); }

 private:
  static constexpr T kUnused{};

  FixedVector<T> made_;
};

}  // namespace shoal
