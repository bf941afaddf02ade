// Options holds the options of one route as a string that is safe to store and to send:
//
//   strip header=X-Team:%20web timeout=5000
//
// The word "strip" stands for the option strip_prefix. It comes first, because older shoal releases look for it there
// and ignore the rest. Every other option is a NAME=VALUE pair. Pairs are sorted by name, so that equal options give
// equal strings. Values are percent-encoded, so that they contain no characters that are special to HAProxy.
//
// A pair whose name is not in option_table() is kept and forwarded to other proxies, because a newer release may
// understand it. Such a pair is never passed to HAProxy.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "route/option_table.h"

namespace shoal::route {

inline constexpr std::string_view kStripWord = "strip";

class Options {
 public:
  /// Limits the total length of the pairs, so that even the longest route fits into one message to another proxy.
  static constexpr std::size_t kPairsSizeMax = 224;

  Options() = default;
  /// Builds the options from what a `shoal task` process announces: the "strip" flag and the space-separated pairs.
  /// Pairs that are malformed, repeat a name, or exceed kPairsSizeMax are dropped.
  Options(bool has_strip_word, std::string_view words);
  /// Parses the result of text(), dropping invalid pairs.
  [[nodiscard]] static Options from_text(std::string_view words);

  /// Sets an option from the user's input. Returns an empty string on success. On failure, returns an error message and
  /// changes nothing.
  [[nodiscard]] std::string set(const OptionSpec& option, std::string_view written);
  /// Returns the decoded value, which is empty if the option is not set.
  [[nodiscard]] std::string value_of(std::string_view name) const;

  [[nodiscard]] bool strips_prefix() const;
  [[nodiscard]] std::string_view pairs() const;
  [[nodiscard]] const std::string& text() const { return text_; }

  /// Returns a copy with only the options that are in `table` and have valid values. If a value is invalid and `wrong`
  /// is not null, `*wrong` receives an error message.
  [[nodiscard]] Options checked(OptionTable table, std::string* wrong = nullptr) const;
  /// Returns an option that is marked `tasks_must_agree` and has a different value in `other`, or null.
  [[nodiscard]] const OptionSpec* conflict_with(const Options& other) const;
  /// Returns true if these options win the tie when two proxies have different options for a route. The order is total.
  /// An older release forwards a route without its pairs. That copy must not replace the original, so options with
  /// pairs rank above the same options without them.
  [[nodiscard]] bool outranks(const Options& other) const;

  friend bool operator==(const Options&, const Options&) = default;

 private:
  void assign(bool has_strip_word, std::string_view sorted_pairs);
  /// An empty value removes the pair. Returns false if the result would exceed kPairsSizeMax.
  bool put_pair(std::string_view name, std::string_view value);

  std::string text_;
};

}  // namespace shoal::route
