// Packer and Unpacker serialize values into one string, so that a forked child can return them to its parent. The
// format is not stable and must not be stored.
#pragma once

#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace shoal {

class Packer {
 public:
  template <typename T>
  void put_value(const T& value) {
    static_assert(std::is_trivially_copyable_v<T>);
    bytes_.resize(bytes_.size() + sizeof value);
    std::memcpy(bytes_.data() + bytes_.size() - sizeof value, &value, sizeof value);
  }
  void put(std::string_view text) {
    put_value(text.size());
    bytes_ += text;
  }
  [[nodiscard]] std::string take() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

/// Reads values in the order in which Packer wrote them. Reading past the end yields zero or empty values.
class Unpacker {
 public:
  explicit Unpacker(std::string_view bytes) : rest_(bytes) {}

  template <typename T>
  [[nodiscard]] T take_value() {
    static_assert(std::is_trivially_copyable_v<T>);
    T value{};
    const std::string_view bytes = take_bytes(sizeof value);
    if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof value);
    return value;
  }
  [[nodiscard]] std::string_view take() { return take_bytes(take_value<std::size_t>()); }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  /// Returns true if a read went past the end of the data.
  [[nodiscard]] bool is_cut() const { return is_cut_; }

 private:
  std::string_view take_bytes(std::size_t size) {
    is_cut_ = is_cut_ || size > rest_.size();
    if (is_cut_) return rest_ = {};
    return std::exchange(rest_, rest_.substr(size)).substr(0, size);
  }

  std::string_view rest_;
  bool is_cut_ = false;
};

}  // namespace shoal
