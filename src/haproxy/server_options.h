// The operator's words behind `add server`. Which keywords and values make sense is settled where the operator is told
// (config/server_options.h); here is the last line of defence: nothing that separates, quotes or escapes on the runtime
// socket gets into a command, whoever made the text. The words are rewritten so that an added server behaves like a
// `server` line that has them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/containers.h"
#include "base/result.h"
#include "base/time.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

/// Returns shoal's default options without those that would change what the operator's words mean. For example,
/// `observe layer7` allows ten errors, but only five beside shoal's `error-limit 5`.
[[nodiscard]] ServerWords built_in_beside(ServerWords built_in, const ServerWords& operators);

/// Returns true if the words say whether or how HAProxy verifies a server's certificate.
[[nodiscard]] bool mentions_verification(const ServerWords& words);
/// Returns what a `server` line with these words lacks for a worker that speaks TLS, with a space before each word. A
/// worker's certificate rarely names its changing address, so it is verified only if the operator has asked for that.
[[nodiscard]] std::string missing_tls_words(const ServerWords& words);

class ServerOptions {
 public:
  ServerOptions() = default;  // No options, no check.
  /// Refuses any byte but letters, digits, spaces and `_.:-/@,=+()[]!*%`, more than 1,024 bytes, and more than 48
  /// words: 2.6 cuts a command after 64 words without saying so, and shoal adds up to 15 of its own. `are_built_in`:
  /// they are shoal's default, not the operator's choice.
  [[nodiscard]] static Result<ServerOptions> parse(std::string_view text, bool are_built_in = false);

  /// With those words of `default-server` that an added server can have, and that fit. They override built-in options
  /// and are overridden by the operator's.
  [[nodiscard]] ServerOptions inheriting(const ServerWords& default_server) const;

  /// For a `server` line in a file.
  [[nodiscard]] const std::string& line_text() const { return line_text_; }
  /// For `add server`. Single spaces between words, none at the ends.
  [[nodiscard]] std::string_view text() const { return text_.view(); }
  /// Returns what `add server` needs after text() for a worker that speaks TLS, with a space before each word.
  [[nodiscard]] std::string_view tls_text() const { return tls_text_.view(); }
  /// Returns false if tls_text() would make the command so long that HAProxy 2.6 drops its last words.
  [[nodiscard]] bool has_room_for_tls() const;
  /// One of the words is `check`: such a server needs `enable health`.
  [[nodiscard]] bool has_check() const { return has_check_; }
  /// HAProxy's check of such a server is made at least so often.
  [[nodiscard]] Duration check_interval() const { return std::max(inter_, downinter_); }
  /// How many connections HAProxy gives such a server at once, by `maxconn` and `minconn`; 0 = no limit.
  [[nodiscard]] std::uint32_t connections_max() const { return maxconn_ == 0 ? 0 : std::max(maxconn_, minconn_); }
  /// `minconn` makes that limit depend on the backend's load.
  [[nodiscard]] bool has_minconn() const { return minconn_ != 0; }
  [[nodiscard]] Duration slowstart() const { return slowstart_; }
  /// The check goes to a `port` or `addr` of its own.
  [[nodiscard]] bool checks_elsewhere() const { return checks_elsewhere_; }
  /// A `healthcheck` section says what the check does, not the backend.
  [[nodiscard]] bool names_check() const { return names_check_; }

 private:
  ServerOptions(const ServerWords& words, bool are_built_in);

  std::string line_text_;
  FixedString<1056> text_;  // With room for what is added to the longest options.
  FixedString<31> tls_text_{" ssl verify none"};
  bool are_built_in_ = false;
  bool has_check_ = false;
  Duration inter_ = 2s;  // HAProxy's default.
  Duration downinter_{};
  Duration slowstart_{};
  bool checks_elsewhere_ = false;
  bool names_check_ = false;
  std::uint32_t maxconn_ = 0;
  std::uint32_t minconn_ = 0;
};

}  // namespace shoal::haproxy
