#include "haproxy/server_options.h"

#include <utility>
#include <vector>

#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr std::size_t kWordsMax = 48;
constexpr std::size_t kBytesMax = 1024;

bool is_harmless(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("_.:-/@,=+()[]!*%").find(c) != std::string_view::npos;
}

/// HAProxy's times: milliseconds without a unit.
Duration time_of(std::string_view word) {
  const std::size_t digits = std::min(word.find_first_not_of("0123456789"), word.size());
  const auto value = static_cast<std::int64_t>(leading_number(word));
  const std::string_view unit = word.substr(digits);
  if (unit == "us") return std::chrono::microseconds(value);
  if (unit == "s") return std::chrono::seconds(value);
  if (unit == "m") return std::chrono::minutes(value);
  if (unit == "h") return std::chrono::hours(value);
  if (unit == "d") return std::chrono::hours(24 * value);
  return std::chrono::milliseconds(value);
}

/// Empty if the text may go onto the socket.
std::string_view objection_to(std::string_view text) {
  std::size_t words = 0;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == ' ') continue;
    if (!is_harmless(text[i])) return "server options have a character that is not allowed on HAProxy's socket";
    const bool begins_word = i == 0 || text[i - 1] == ' ';
    bytes += begins_word && words > 0 ? 2 : 1;
    words += begins_word ? 1 : 0;
  }
  return words > kWordsMax || bytes > kBytesMax ? "server options are longer than 1024 bytes or 48 words" : "";
}

bool checks_own_port(const ServerWords& words) {
  return words.has("check") && !words.has("port") && !words.has("addr");
}

/// The check of a `server` line connects as its requests do, unless it has a port or address of its own. That of an
/// added server has to be told to.
void make_check_connect_like_requests(ServerWords& words) {
  if (!checks_own_port(words)) return;
  if (words.has("ssl") && words.find_setting("check-ssl") == nullptr) words.set({"check-ssl", {}});
  const auto sends_proxy = [](const ServerWord& word) { return word.keyword.starts_with("send-proxy"); };
  if (std::any_of(words.all().begin(), words.all().end(), sends_proxy)) words.set({"check-send-proxy", {}});
}

bool can_be_inherited(const ServerWord& word) {
  const auto keyword = find_server_keyword(word.keyword);
  if (!keyword || keyword->use == ServerKeyword::Use::kFileOnly || keyword->use == ServerKeyword::Use::kReserved) {
    return false;
  }
  // A quoted value with a space in it would be read as further keywords.
  return keyword->has_value != word.value.empty() && ServerWords(word.text()).all() == std::vector{word};
}

}  // namespace

ServerWords built_in_beside(ServerWords built_in, const ServerWords& operators) {
  const auto yield = [&](std::string_view keyword) {
    if (!operators.has(keyword)) built_in.remove(keyword);
  };
  if (operators.has("observe")) {
    yield("error-limit");
    yield("on-error");
  }
  // Together, `inter` and `fall` say for how long a check may fail. `fastinter` would shorten that time.
  if (operators.has("inter") || operators.has("fall")) yield("fastinter");
  return built_in;
}

bool mentions_verification(const ServerWords& words) {
  return words.has("verify") || words.has("ca-file") || words.has("verifyhost");
}

std::string missing_tls_words(const ServerWords& words) {
  return std::string(words.has("ssl") ? "" : " ssl") + (mentions_verification(words) ? "" : " verify none");
}

bool ServerOptions::has_room_for_tls() const {
  // The usual limit leaves room for `proto h2`, which a server with TLS does not get.
  const auto spaces = [](std::string_view text) { return std::count(text.begin(), text.end(), ' '); };
  return static_cast<std::size_t>(1 + spaces(text()) + spaces(tls_text())) <= kWordsMax + 2;
}

ServerOptions::ServerOptions(const ServerWords& words, bool are_built_in)
    : line_text_(words.text()), are_built_in_(are_built_in), has_check_(words.has("check")) {
  ServerWords added = words;
  make_check_connect_like_requests(added);
  const bool lacks_check_ssl = checks_own_port(added) && added.find_setting("check-ssl") == nullptr;
  SHOAL_ASSERT(tls_text_.assign(missing_tls_words(added) + (lacks_check_ssl ? " check-ssl" : "")));
  for (const ServerWord& word : added.all()) {
    if (word.use() == ServerKeyword::Use::kNotNeeded) continue;
    SHOAL_ASSERT((text_.empty() || text_.append(" ")) && text_.append(word.text()));
    if (word.keyword == "inter") inter_ = time_of(word.value);
    if (word.keyword == "downinter") downinter_ = time_of(word.value);
    if (word.keyword == "maxconn") maxconn_ = number_or_zero(word.value);
    if (word.keyword == "minconn") minconn_ = number_or_zero(word.value);
    if (word.keyword == "slowstart") slowstart_ = time_of(word.value);
    if (word.keyword == "port" || word.keyword == "addr") checks_elsewhere_ = true;
    if (word.keyword == "healthcheck") names_check_ = true;
  }
}

Result<ServerOptions> ServerOptions::parse(std::string_view text, bool are_built_in) {
  if (const std::string_view objection = objection_to(text); !objection.empty()) {
    return Error{0, std::string(objection)};
  }
  return ServerOptions(ServerWords(text), are_built_in);
}

ServerOptions ServerOptions::inheriting(const ServerWords& default_server) const {
  const ServerWords own(line_text_);
  ServerWords inherited;
  ServerWords result = own;
  for (const ServerWord& word : default_server.all()) {
    if (!can_be_inherited(word)) continue;
    ServerWords more = inherited;
    more.set(word);
    ServerWords merged = are_built_in_ ? built_in_beside(own, more) : more;
    merged.append(are_built_in_ ? more : own);
    if (!objection_to(merged.text()).empty()) continue;
    inherited = std::move(more);
    result = std::move(merged);
  }
  return {result, are_built_in_};
}

}  // namespace shoal::haproxy
