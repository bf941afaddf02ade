// The options of one route, as a text that is safe to store and to send:
//
//   strip header=X-Team:%20web timeout=5000
//
// The word "strip" comes first, because released proxies look for it there and ignore the words behind it. Every other
// option is a pair NAME=VALUE. The pairs are sorted by name and their values are percent-encoded, so equal options have
// equal texts, and no character means anything in HAProxy's files or commands.
//
// A pair whose name is not in the table is passed on, since a later release may know it. HAProxy never gets it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "route/option_table.h"

namespace shoal::route {

inline constexpr std::string_view kStripWord = "strip";

class Options {
 public:
  /// With pairs of this total size, the longest entry of the route table still fits into one page for a peer.
  static constexpr std::size_t kPairsSizeMax = 224;

  Options() = default;
  /// Takes the two parts in which a task sends its options. It leaves out a word that is no pair, that repeats a name,
  /// or that does not fit.
  Options(bool has_strip_word, std::string_view words);
  /// Reads what `text` has returned, with the same tolerance.
  [[nodiscard]] static Options from_text(std::string_view words);

  /// Sets an option to what a user has written. Returns what is wrong, or nothing; a failure changes nothing.
  [[nodiscard]] std::string set(const OptionSpec& option, std::string_view written);
  /// Returns the decoded value, which is empty if the option is not set.
  [[nodiscard]] std::string value_of(std::string_view name) const;

  [[nodiscard]] bool strips_prefix() const;
  [[nodiscard]] std::string_view pairs() const;
  [[nodiscard]] const std::string& text() const { return text_; }

  /// Returns the options of this table that have valid values. If `wrong` is given, it learns of an invalid one.
  [[nodiscard]] Options checked(OptionTable table, std::string* wrong = nullptr) const;
  /// Returns an option on which a backend's tasks must agree and in which the two differ, or null.
  [[nodiscard]] const OptionSpec* conflict_with(const Options& other) const;
  /// Orders all options, in such a way that options outrank what a released proxy keeps of them.
  [[nodiscard]] bool outranks(const Options& other) const;

  friend bool operator==(const Options&, const Options&) = default;

 private:
  void assign(bool has_strip_word, std::string_view sorted_pairs);
  /// An empty value removes the pair. Returns false if there is no room.
  bool put_pair(std::string_view name, std::string_view value);

  std::string text_;
};

}  // namespace shoal::route
