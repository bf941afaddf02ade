#include "haproxy/advice/cookie_routes.h"

#include <algorithm>

#include "base/ascii.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

/// A Fetch is the start of an expression. In `req.cook_beg(SRV),lower`, these are "cook", "beg", "SRV" and true.
struct Fetch {
  explicit Fetch(std::string_view expression) {
    const std::size_t open = expression.find('(');
    const std::size_t close = expression.find(')', open);
    if (close == std::string_view::npos) return;
    name = expression.substr(0, open);
    if (name.starts_with("req.")) name.remove_prefix(4);
    if (const std::size_t bar = name.find('_'); bar != std::string_view::npos) {
      method = name.substr(bar + 1);
      name = name.substr(0, bar);
    }
    argument = expression.substr(open + 1, expression.find_first_of(",)", open) - open - 1);
    has_converters = expression.substr(close + 1).starts_with(',');
  }

  std::string_view name;
  std::string_view method = "str";
  std::string_view argument;
  bool has_converters = false;
};

/// Returns true if an ACL's pattern is meant for a server's cookie value. With `cookie NAME prefix`, clients send that
/// value, a `~` and the application's own value.
bool is_meant_for(std::string_view method, std::string_view pattern, std::string_view value) {
  const std::size_t end = pattern.find_first_of("~;");
  const std::string wanted = lowered(pattern.substr(0, end));
  const std::string text = lowered(value);
  if (method == "beg" && end == std::string_view::npos) return text.starts_with(wanted);
  if (method == "end") return text.ends_with(wanted);
  return method == "sub" ? text.find(wanted) != std::string::npos : text == wanted;
}

}  // namespace

CookieRoutes::CookieRoutes(const ConfigReview& review) {
  for (const ReviewedBackend& backend : review.backends) add_backend(review.config, backend);
  if (cookies_.empty()) return;
  for (const ConfigSection& section : review.config.sections()) {
    for (const ConfigLine& line : section.lines) add_rule(section, line);
  }
}

void CookieRoutes::add_backend(const Configuration& config, const ReviewedBackend& backend) {
  // Each pattern is compared with each value, so this limit keeps the work linear in the size of the file.
  constexpr std::size_t kValuesMax = 1000;
  const ConfigLine* const line = backend.is_http ? config.find(*backend.section, "cookie") : nullptr;
  if (line == nullptr) return;
  Cookie& cookie = cookies_[line->word(1)];
  const bool has_hashes =
      backend.use != nullptr && (backend.in_file == nullptr || !backend.in_file->words.has("cookie"));
  if (has_hashes && cookie.first_with_hashes == nullptr) cookie.first_with_hashes = &backend;
  for (const ServerLine& server : backend.servers) {
    const ServerWord* const value = server.words.find("cookie");
    if (value != nullptr && cookie.values.size() < kValuesMax)
      cookie.values.push_back({value->value, has_hashes && server.shares_load() ? &backend : nullptr});
  }
}

void CookieRoutes::add_rule(const ConfigSection& section, const ConfigLine& line) {
  const std::size_t known = broken_.size();
  for (std::size_t i = 1; i < line.words.size() && broken_.size() == known; ++i) {
    const std::string_view before = line.word(i - 1);
    const std::string_view word = line.word(i);
    if (before.starts_with("set-var(")) {
      if (const std::string_view cookie = cookie_read_by(word); !cookie.empty())
        variables_[Fetch(before).argument] = cookie;
    } else if (before == "{" || before == "!{" || (i == 2 && line.word(0) == "acl")) {
      for (const Comparison& comparison : comparisons_at(line, i)) add_comparison(section, line, comparison);
    } else if (const std::size_t open = word.find("%["); i == 1 && before == "use_backend" && open != word.npos) {
      const std::string_view cookie = cookie_read_by(word.substr(open + 2));
      if (!cookie.empty()) add_comparison(section, line, {cookie, {}, {}});
    }
  }
}

/// Returns the name of the persistence cookie whose value the expression yields, or an empty string.
std::string_view CookieRoutes::cookie_read_by(std::string_view expression) const {
  const Fetch fetch(expression);
  if (const auto found = variables_.find(fetch.argument); fetch.name == "var" && found != variables_.end())
    return found->second;
  return is_one_of(fetch.name, "cook cookie") && cookies_.contains(fetch.argument) ? fetch.argument : "";
}

/// Returns what the ACL whose expression is the word at `index` does with persistence cookies.
std::vector<CookieRoutes::Comparison> CookieRoutes::comparisons_at(const ConfigLine& line, std::size_t index) const {
  const Fetch fetch(line.word(index));
  Comparison whole{cookie_read_by(line.word(index)), fetch.method, {}};
  const bool reads_header = is_one_of(fetch.name, "hdr fhdr") && lowered(fetch.argument) == "cookie";
  if (whole.cookie.empty() && !reads_header) return {};
  bool has_pattern_file = false;
  for (std::size_t i = index + 1; i < line.words.size() && line.word(i) != "}"; ++i) {
    const std::string_view word = line.word(i);
    if (word == "-m") whole.method = line.word(i + 1);
    has_pattern_file |= word == "-f";
    if (is_one_of(word, "-m -f -u")) ++i;
    if (!word.starts_with('-')) whole.patterns.push_back(word);
  }
  // These methods ask only whether the client has the cookie. After a converter such as `map`, they ask about its
  // value.
  if (is_one_of(whole.method, "found cnt len") && !fetch.has_converters) return {};
  if (!reads_header) {
    if (has_pattern_file || fetch.has_converters) whole.patterns.clear();
    return {whole};
  }
  // A pattern for the whole header, such as `SRV=blue`, has the cookie's name and the start of a value.
  std::vector<Comparison> parts;
  for (const std::string_view pattern : whole.patterns) {
    const std::size_t equals = pattern.find('=');
    if (equals == std::string_view::npos || equals + 1 == pattern.size()) continue;
    const std::string_view name = pattern.substr(0, equals);
    const auto found = cookies_.find(name.substr(name.find_last_of(" ;^*?)") + 1));
    if (found != cookies_.end()) parts.push_back({found->first, "beg", {pattern.substr(equals + 1)}});
  }
  return parts;
}

void CookieRoutes::add_comparison(const ConfigSection& section, const ConfigLine& line, const Comparison& comparison) {
  read_.insert(comparison.cookie);
  if (!broken_.empty() && broken_.back().line == &line) return;
  const Cookie& cookie = cookies_.find(comparison.cookie)->second;
  const ReviewedBackend* backend = nullptr;
  // A rule is sound only if each of its patterns names a server that keeps its value. A pattern that names no server
  // was probably written for a `server` line that the operator has already deleted.
  bool is_explained = !comparison.patterns.empty();
  for (const std::string_view pattern : comparison.patterns) {
    bool names_server = false;
    for (const Value& value : cookie.values) {
      if (!is_meant_for(comparison.method, pattern, value.text)) continue;
      names_server = true;
      if (backend == nullptr) backend = value.lacked_by;
    }
    is_explained &= names_server;
  }
  const bool is_certain = backend != nullptr;
  if (!is_certain && !is_explained) backend = cookie.first_with_hashes;
  if (backend != nullptr) broken_.push_back({&section, &line, comparison.cookie, backend, is_certain});
}

}  // namespace shoal::haproxy
