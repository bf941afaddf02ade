// Describes the keywords of a `server` line in HAProxy 2.6 to 3.4, and how later keywords on a line override earlier
// keywords.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/versions.h"

namespace shoal::haproxy {

struct ServerKeyword {
  /// Says whether the keyword can be used on a server that shoal adds with `add server`.
  enum class Use : std::uint8_t {
    kAccepted,
    // `add server` rejects the keyword, but omitting it normally changes nothing. Examples are `no-ssl` and
    // `resolvers`.
    kNotNeeded,
    kFileOnly,  // `add server` rejects the keyword, so it works only in haproxy.cfg.
    kReserved,  // The keyword would interfere with how shoal manages its servers.
  };
  Use use = Use::kAccepted;
  bool has_value = false;
  Version since;  // This is the first HAProxy version with the keyword, or 0.0 if 2.6 already has it.
};

/// Returns nullopt if `word` is not a server keyword in any supported HAProxy version.
[[nodiscard]] std::optional<ServerKeyword> find_server_keyword(std::string_view word);
[[nodiscard]] std::vector<std::string_view> server_keyword_names();

/// ServerWord is a keyword with its value. The value of `source` includes its `usesrc` and `interface` arguments.
struct ServerWord {
  std::string keyword;
  std::string value;

  [[nodiscard]] std::string text() const { return value.empty() ? keyword : keyword + ' ' + value; }
  /// Returns kAccepted for an unknown keyword, which leaves its validation to HAProxy.
  [[nodiscard]] ServerKeyword::Use use() const { return find_server_keyword(keyword).value_or(ServerKeyword{}).use; }
  /// Returns false for the few options that HAProxy fails to copy, both from `default-server` to servers and from
  /// `server-template` to the template's second and later servers.
  [[nodiscard]] bool is_copied() const;
  friend bool operator==(const ServerWord&, const ServerWord&) = default;
};

/// ServerWords holds the effective options of a `server` line. A repeated or negated keyword replaces the earlier
/// occurrence.
class ServerWords {
 public:
  ServerWords() = default;
  /// Parses space-separated keywords and values.
  explicit ServerWords(std::string_view text);

  /// Adds options as if they came later on the same `server` line.
  void append(std::span<const std::string> words);
  void append(const ServerWords& later);
  /// Adds the arguments of a `default-server` line, and drops the options that servers do not inherit.
  void append_defaults(std::span<const std::string> words);
  void set(ServerWord word);
  void remove(std::string_view keyword);

  [[nodiscard]] const std::vector<ServerWord>& all() const { return words_; }
  /// Returns the option with exactly this keyword, or null.
  [[nodiscard]] const ServerWord* find(std::string_view keyword) const;
  /// Returns the option with this keyword or its opposite (such as `ssl` and `no-ssl`), or null.
  [[nodiscard]] const ServerWord* find_setting(std::string_view keyword) const;
  [[nodiscard]] bool has(std::string_view keyword) const { return find(keyword) != nullptr; }
  [[nodiscard]] std::string text() const;

 private:
  std::vector<ServerWord> words_;
};

}  // namespace shoal::haproxy
