// OpenEnum wraps an enum that is serialized as a string (its "word"), and to which newer versions of shoal may add
// values. An unrecognized word decodes to kUnknown, but is stored so that it can still be displayed and forwarded.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace shoal::admin {

/// Returns the index of `word`, or the number of words if it is not among them.
[[nodiscard]] inline std::size_t index_of_word(std::span<const std::string_view> words, std::string_view word) {
  std::size_t index = 0;
  while (index < words.size() && words[index] != word) ++index;
  return index;
}

/// REQUIRES: `value` is not kUnknown.
template <typename Enum>
[[nodiscard]] std::string_view word_of(Enum value) {
  return words_of(value)[static_cast<std::size_t>(value)];
}

/// Returns all values except kUnknown, in order.
template <typename Enum>
[[nodiscard]] constexpr auto known_values() {
  std::array<Enum, static_cast<std::size_t>(Enum::kUnknown)> values{};
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = static_cast<Enum>(i);
  return values;
}

/// The last value of `Enum` must be kUnknown, and `words_of(Enum)` must return the words of its other values, in order.
template <typename Enum>
class OpenEnum {
 public:
  OpenEnum() = default;
  OpenEnum(Enum known) : value_(known) {}

  void decode(std::string_view word) {
    value_ = static_cast<Enum>(index_of_word(words_of(value_), word));
    unknown_word_ = value_ == Enum::kUnknown ? word : "";
  }

  [[nodiscard]] Enum value() const { return value_; }
  /// Returns the word. An unknown word comes from the network, so sanitize it with `plain_text` before printing it.
  [[nodiscard]] std::string_view text() const {
    if (value_ == Enum::kUnknown) return unknown_word_;
    return word_of(value_);
  }
  [[nodiscard]] bool operator==(Enum other) const { return value_ == other; }

 private:
  Enum value_ = Enum::kUnknown;
  std::string unknown_word_;
};

}  // namespace shoal::admin
