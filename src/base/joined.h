// Concatenates strings, integers and addresses into a FixedString, without allocating and without a format string.
#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <string_view>

#include "base/containers.h"

namespace shoal {

/// Appends as much of `part` as fits. `part` may be a string, an integer, or any type that supports view() or
/// to_text().
template <std::size_t kCapacity, typename Part>
void append_cut(FixedString<kCapacity>& out, const Part& part) {
  if constexpr (std::same_as<Part, std::string_view>) {
    SHOAL_ASSERT(out.append(part.substr(0, kCapacity - out.size())));
  } else if constexpr (std::convertible_to<const Part&, std::string_view>) {
    append_cut(out, std::string_view(part));
  } else if constexpr (std::integral<Part>) {
    static_assert(!std::same_as<Part, char>, "write a character as a string");
    std::array<char, 20> digits{};
    const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), part).ptr;
    append_cut(out, std::string_view(digits.data(), static_cast<std::size_t>(end - digits.data())));
  } else if constexpr (requires { part.view(); }) {
    append_cut(out, part.view());
  } else {
    append_cut(out, to_text(part));
  }
}

/// Concatenates `parts`, truncating the result to the capacity of `Text`.
template <typename Text = FixedString<255>, typename... Parts>
[[nodiscard]] Text joined(const Parts&... parts) {
  Text out;
  (append_cut(out, parts), ...);
  return out;
}

}  // namespace shoal
