// Options holds the options of a route, or of all routes of a service, as a string that is safe to store and to send:
//
//   strip 2.auth=staff allow=10.0.0.0/8,10.1.0.0/16 response_header=X-Team:web%20shop
//
// The word "strip" stands for the option strip_prefix. It has that meaning only as the first word. Every other
// option is a NAME=VALUE pair. Pairs are sorted by name, so that equal options give equal strings.
// A value is a comma-separated list of percent-encoded elements, so it contains no characters that are
// special to HAProxy. A name that begins with a number applies only to the service's route with that number.
//
// A pair whose name is not in option_table() is kept and forwarded to other proxies, because a newer release may
// understand it. Such a pair is never passed to HAProxy. If its name begins with "require_", it counts as a protection
// that this release cannot apply: the proxy refuses a task that has it, and a route that has it answers 503.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "route/option_table.h"

namespace shoal::route {

inline constexpr std::string_view kStripWord = "strip";
/// This pair takes the place of text that could not be read, because that text may have been a protection.
inline constexpr std::string_view kUnreadable = "require_repair";
/// This pair closes a route that only a revoked token has claimed. It is never stored or sent.
inline constexpr std::string_view kRevoked = "require_valid_token";

/// Returns the name of the pair that holds an option for the route with this number, or for all routes if that is 0.
[[nodiscard]] std::string stored_name(std::string_view option, std::size_t route_number);

class Options {
 public:
  /// Limits the total length of the pairs, so that a route's entry in the map fits into one command to HAProxy. The
  /// options of a task have the lower limit kAnnouncedSizeMax.
  static constexpr std::size_t kPairsSizeMax = 4096;

  Options() = default;
  /// Builds the options from what a `shoal task` process announces: the "strip" flag and the space-separated pairs.
  /// Pairs that are malformed or exceed kPairsSizeMax are replaced by kUnreadable. A repeated name adds elements.
  Options(bool has_strip_word, std::string_view words);
  /// Parses the result of text().
  [[nodiscard]] static Options from_text(std::string_view words);
  /// Is like the constructor, but each word is a NAME=VALUE as users write it, without percent-encoding.
  [[nodiscard]] static Options from_plain_words(bool has_strip_word, std::span<const std::string> words);

  /// Sets an option from the user's input, or adds to it if it is a list. With a `route_number` from 1, the value
  /// applies only to that route. Returns an empty string on success. On failure, returns an error message and changes
  /// nothing.
  [[nodiscard]] std::string set(const OptionSpec& option, std::string_view written, std::size_t route_number = 0);
  /// Replaces an option's value without validating it. An empty list removes the option.
  void put(std::string_view name, const Values& values);

  /// Returns the decoded elements, or none if the option is not set.
  [[nodiscard]] Values values_of(std::string_view name) const;
  /// Returns the decoded elements, separated by commas.
  [[nodiscard]] std::string value_of(std::string_view name) const;
  /// Returns true if the option is set, and not to kOff.
  [[nodiscard]] bool is_on(std::string_view name) const;
  /// Returns the pairs as users write them, such as "auth=staff". A header option gives one word for each header.
  [[nodiscard]] std::vector<std::string> plain_words() const;

  [[nodiscard]] bool strips_prefix() const;
  [[nodiscard]] std::string_view pairs() const;
  [[nodiscard]] const std::string& text() const { return text_; }

  /// Returns the options of the service's route with this number. Number 0 gives those that all routes have.
  [[nodiscard]] Options for_route(std::size_t route_number) const;
  /// Returns these options with the pairs of `stronger` applied on top. strips_prefix() stays as it is.
  [[nodiscard]] Options overridden_by(const Options& stronger) const;
  /// Applies the pairs of `other` that have a stricter value (OptionSpec::stricter), and its unknown protections.
  void tighten(const Options& other);
  /// Returns only the pairs that keep clients out, for any route.
  [[nodiscard]] Options protection() const;
  /// Returns only the pairs that belong to the service (OptionSpec::is_of_service), even if they are off.
  [[nodiscard]] Options of_service() const;
  [[nodiscard]] bool is_protected() const { return !pairs().empty() && !protection().pairs().empty(); }
  /// Returns true if one of the pairs is a protection that this release cannot apply.
  [[nodiscard]] bool has_unknown_protection() const;
  /// Returns a copy in which the options of `table` have their normal form. An invalid option is dropped, or becomes
  /// kUnreadable if it is a protection. `*wrong` then receives an error message, unless `wrong` is null.
  [[nodiscard]] Options checked(OptionTable table, std::string* wrong = nullptr) const;
  /// Returns a copy with this value of strips_prefix(). Unlike the constructor, it keeps pairs of any length.
  [[nodiscard]] Options with_stripping(bool strips) const;
  /// Returns a copy without the pairs whose value is kOff.
  [[nodiscard]] Options without_off() const;

  /// Returns an option that is marked `tasks_must_agree` and has a different value in `other`, or null.
  [[nodiscard]] const OptionSpec* conflict_with(const Options& other) const;
  /// Returns true if these options win the tie when two proxies have different options for a route. The order is total.
  /// Options with pairs rank above the same options without them.
  [[nodiscard]] bool outranks(const Options& other) const;

  friend bool operator==(const Options&, const Options&) = default;

 private:
  using Pairs = std::map<std::string, Values, std::less<>>;

  Options(bool has_strip_word, const Pairs& pairs);
  [[nodiscard]] Pairs decoded() const;
  [[nodiscard]] Options with_pairs(bool has_strip_word,
                                   bool (*is_kept)(std::string_view name, std::string_view value)) const;

  std::string text_;
};

}  // namespace shoal::route
