#include "config/auth.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "base/saved_text.h"
#include "base/words.h"
#include "config/proxy.h"
#include "config/text.h"
#include "config/values.h"
#include "route/option_values.h"
#include "route/url.h"

namespace shoal::config {
namespace {

constexpr std::size_t kAuthSchemesMax = 64;
constexpr std::string_view kHowToHash = "make the hash with `htpasswd -B` or `openssl passwd -5`";
constexpr std::string_view kBackendScheme = "backend://";

std::int64_t leading_number(std::string_view text, std::int64_t otherwise) {
  std::from_chars(text.data(), text.data() + text.size(), otherwise);
  return otherwise;
}

/// Parses NAME:HASH. `names` holds the names in `out`.
std::string read_user(std::string_view text, std::set<std::string>& names, std::vector<AuthUser>& out) {
  if (text.find(':') == std::string_view::npos) return "has an entry that is not NAME:HASH; " + std::string(kHowToHash);
  const std::string name(take_until(text, ':'));
  const std::string hash(take_until(text, ':'));  // An htpasswd file may have a comment after a second colon.
  if (name.empty() || !is_plain_text(name, "._-@+")) {
    return "has a user whose name has other characters than A-Z a-z 0-9 . _ - @ +";
  }
  const std::int64_t cost = hashing_microseconds(hash);
  if (cost == 0 || !is_plain_text(hash, "$./=")) {
    return "has a password of " + name + " that is not hashed with bcrypt or SHA-crypt; " + std::string(kHowToHash);
  }
  if (cost > kHashingMicrosecondsMax) {
    return "has a hash of " + name +
           " that takes too long to check; use a bcrypt cost of at most 10, as `htpasswd -B` does";
  }
  if (out.size() == kAuthUsersMax) return "has more than " + std::to_string(kAuthUsersMax) + " users";
  // HAProxy warns of a name that is listed twice. As in Apache, the first password counts.
  if (names.insert(name).second) out.push_back({name, hash});
  return {};
}

std::string read_basic(std::string_view words, AuthScheme& out) {
  words = trimmed(words);
  if (words.empty()) return "has no users; write basic FILE, or basic NAME:HASH";
  if (words.find(':') == std::string_view::npos) {
    out.users_file = words;
    return check_file_path(words);
  }
  std::set<std::string> names;
  for (std::string_view word; !(word = take_word(words, " \t\r\n,")).empty();) {
    if (std::string wrong = read_user(word, names, out.users); !wrong.empty()) return wrong;
  }
  return {};
}

std::string read_auth_url(std::string_view text, AuthServer& out) {
  if (text.starts_with(kBackendScheme)) {
    text.remove_prefix(kBackendScheme.size());
    out.backend = text.substr(0, text.find('/'));
    out.target = text.size() > out.backend.size() ? text.substr(out.backend.size()) : "/";
    if (route::is_backend_name(out.backend) && !out.backend.starts_with(route::kReservedPrefix)) return {};
    return "has no valid backend in its URL; write backend://NAME/PATH";
  }
  route::Url url;
  if (const std::string wrong = route::parse_url(text, url); !wrong.empty()) return "has a URL that " + wrong;
  if (url.scheme.empty() || url.host.find('*') != std::string::npos) {
    return "has no URL; write forward http://127.0.0.1:4180/oauth2/auth";
  }
  out.uses_tls = url.scheme == "https";
  out.host = url.host;
  out.port = url.port != 0 ? url.port : out.uses_tls ? 443 : 80;
  out.target = url.path + url.query;
  return {};
}

std::string read_forward(std::string_view words, AuthServer& out) {
  if (std::string wrong = read_auth_url(take_word(words), out); !wrong.empty()) return wrong;
  for (std::string_view word; !(word = take_word(words)).empty();) {
    const std::string_view key = take_until(word, '=');
    if (key == "headers") {
      for (std::string_view name; !(name = take_word(word, ",")).empty();) {
        std::string change;
        const bool can_set =
            route::is_header_name(name) && route::parse_header_change(std::string(name) + ":", change).empty();
        if (!can_set) return "has " + in_quotes(name) + " in headers, which is no header that it can set";
        out.headers.emplace_back(name);
      }
    } else if (key == "sign_in") {
      out.sign_in = word;
      if (!word.starts_with('/') && !word.starts_with("http")) return "has a sign_in that is neither a path nor a URL";
    } else if (key == "ca_file") {
      out.ca_file = word;
      if (std::string wrong = check_map_path(word); !wrong.empty()) return "has a ca_file that " + wrong;
    } else {
      return "has the unknown word " + in_quotes(key) +
             "; the URL may be followed by headers=A,B, sign_in=URL and ca_file=FILE";
    }
  }
  return {};
}

std::string read_scheme(std::string_view text, AuthScheme& out) {
  const std::string kind = lowered(take_word(text));
  if (kind == "basic") return read_basic(text, out);
  if (kind != "forward") return "begins with neither basic nor forward; write basic FILE, or forward URL";
  return has_control_bytes(trimmed(text)) ? "has a control character" : read_forward(text, out.server.emplace());
}

}  // namespace

std::int64_t hashing_microseconds(std::string_view hash) {
  // On one core of a 2023 server, a round of bcrypt took about 70 us, and a round of SHA-crypt about 0.6 us.
  constexpr std::size_t kBcryptSize = 60;
  constexpr std::size_t kShortestShaSize = 47;
  constexpr std::int64_t kDefaultShaRounds = 5000;
  if (hash.size() == kBcryptSize &&
      (hash.starts_with("$2a$") || hash.starts_with("$2b$") || hash.starts_with("$2y$"))) {
    return std::int64_t{70} << std::clamp<std::int64_t>(leading_number(hash.substr(4), 31), 4, 31);
  }
  if (hash.size() < kShortestShaSize || (!hash.starts_with("$5$") && !hash.starts_with("$6$"))) return 0;
  constexpr std::string_view kRounds = "rounds=";
  hash.remove_prefix(3);
  const std::int64_t rounds =
      hash.starts_with(kRounds) ? leading_number(hash.substr(kRounds.size()), INT32_MAX) : kDefaultShaRounds;
  return std::clamp<std::int64_t>(rounds, 1000, INT32_MAX) * 6 / 10;
}

std::string read_htpasswd(std::string_view text, std::vector<AuthUser>& out) {
  const Result<std::string_view> saved = text_from_file(text);
  if (!saved.ok()) return saved.error().message;
  std::size_t number = 0;
  std::string first_fault;
  std::size_t faults = 0;
  std::set<std::string> names;
  for (const std::string_view line : split(saved.value(), '\n')) {
    ++number;
    if (trimmed(line).empty() || trimmed(line).starts_with('#')) continue;
    const std::string wrong = read_user(trimmed(line), names, out);
    if (wrong.empty() || faults++ > 0) continue;
    const std::string pasted = pasted_character_in(line);
    first_fault = "line " + std::to_string(number) + " " + (pasted.empty() ? wrong : "has " + pasted);
  }
  return faults > 1 ? first_fault + " (" + std::to_string(faults) + " lines are wrong in all)" : first_fault;
}

std::string set_auth(const Setting& /*setting*/, const Words& words, const Destination& to) {
  if (words.size() > kAuthSchemesMax) return "has more than " + std::to_string(kAuthSchemesMax) + " names";
  to.config.proxy.auth.clear();
  for (std::string_view word : words) {
    const std::string_view written_name = take_until(word, '=');
    std::string name;
    if (!route::parse_auth_name(written_name, name).empty() || name == route::kOff) {
      return in_quotes(written_name) + " cannot be a name; use 1 to 32 of A-Z a-z 0-9 - _, but not off";
    }
    const std::string wrong = read_scheme(unquoted(word), to.config.proxy.auth[name]);
    if (!wrong.empty()) return name.append(" ").append(wrong);
  }
  return {};
}

}  // namespace shoal::config
