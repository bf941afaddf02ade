#include "route/answers.h"

#include <algorithm>
#include <charconv>
#include <cstddef>

#include "base/ascii.h"
#include "base/json.h"
#include "base/utf8.h"
#include "base/words.h"
#include "route/foreign_placeholders.h"
#include "route/percent.h"
#include "route/url.h"

namespace shoal::route {
namespace {

constexpr int kUsualRedirectStatus = 308;
constexpr int kNoContent = 204;
constexpr std::string_view kRestOfPath = "/*";
// The letter in kEscapeLetters stands for the character at the same place in kEscapedCharacters.
constexpr std::string_view kEscapeLetters = "nt\\";
constexpr std::string_view kEscapedCharacters = "\n\t\\";

bool is_listed(std::string_view word, std::string_view list) {
  while (!list.empty()) {
    if (take_word(list) == word) return true;
  }
  return false;
}

int status_number(std::string_view digits) {
  int status = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), status);
  return status;
}

std::string check_redirect_target(std::string_view target) {
  if (const std::string_view placeholder = foreign_placeholder_in(target); !placeholder.empty()) {
    return "has the placeholder " + std::string(placeholder) +
           ", but shoal has none; the host and the query are kept, and a final /* keeps the rest of the path";
  }
  const bool is_path = target.starts_with('/') && !target.starts_with("//");
  if (!is_path && !target.starts_with("http://") && !target.starts_with("https://")) {
    return "is neither a path nor a URL; write it as /new or https://example.com/new";
  }
  const bool keeps_path = target.ends_with(kRestOfPath) && target.find_first_of("?#") == std::string_view::npos;
  if (target.substr(0, target.size() - (keeps_path ? 1 : 0)).find('*') != std::string_view::npos) {
    return "has a * that is not its last segment; write /new/* without a query, or write the character as %2A";
  }
  Url url;
  return is_path ? "" : parse_url(target, url);
}

/// Sets `value` to the normal form, which names a status only if `text` does.
std::string read_redirect(std::string_view text, Answer& out, std::string& value) {
  std::string_view target = take_word(text);
  std::string_view status = take_word(text);
  if (!target.empty() && is_ascii_digit(target[0]) && !status.empty()) std::swap(target, status);
  if (!take_word(text).empty() || (!status.empty() && !is_ascii_digit(status[0]))) {
    return "has too many words; write it as /new or 301 /new, and a space as %20";
  }
  if (!status.empty() && !is_listed(status, kRedirectStatuses)) {
    return "has a status that is not one of " + std::string(kRedirectStatuses);
  }
  if (std::string wrong = check_redirect_target(target); !wrong.empty()) return wrong;
  // A browser takes a backslash for a slash, so it is encoded like the other characters that a URL cannot have.
  const std::string encoded = percent_encoded(target, "-._~:/?#[]@!$&'()*+,;=%");
  value = status.empty() ? encoded : std::string(status).append(" ").append(encoded);
  out.status = status.empty() ? kUsualRedirectStatus : status_number(status);
  out.keeps_path = encoded.ends_with(kRestOfPath);
  out.location =
      encoded.substr(0, std::max<std::size_t>(encoded.size() - (out.keeps_path ? kRestOfPath.size() : 0), 1));
  return {};
}

/// Removes and returns a content type with its parameters, if `text` begins with one.
std::string take_content_type(std::string_view& text) {
  std::string_view rest = text;
  std::string type(take_word(rest));
  const std::size_t slash = type.find('/');
  if (slash == std::string::npos || slash + 1 == type.size() ||
      !is_listed(lowered(type.substr(0, slash)), "application audio font image model text video")) {
    return {};
  }
  for (std::string_view more; type.ends_with(';') && !(more = take_word(rest)).empty();) type.append(" ").append(more);
  if (type.find('\\') != std::string::npos) return {};
  text = rest;
  return type;
}

bool looks_like_json(std::string_view body) {
  return body.starts_with('{') || body.starts_with("[{") || body.starts_with("[\"") || body == "[]";
}

bool is_json_type(std::string_view type) {
  const std::string name = lowered(type.substr(0, type.find(';')));
  return name == "application/json" || name.ends_with("+json");
}

std::string with_escapes_resolved(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool may_escape = text[i] == '\\' && i + 1 < text.size();
    const std::size_t letter = may_escape ? kEscapeLetters.find(text[i + 1]) : std::string_view::npos;
    out += letter == std::string_view::npos ? text[i] : kEscapedCharacters[letter];
    i += letter == std::string_view::npos ? 0 : 1;
  }
  return out;
}

std::string with_escapes(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const std::size_t at = kEscapedCharacters.find(c);
    out += at == std::string_view::npos ? std::string(1, c) : std::string{'\\', kEscapeLetters[at]};
  }
  return out;
}

std::string read_response(std::string_view written, Answer& out, std::string& value) {
  if (!is_utf8(written)) return "is not UTF-8";
  std::string without_returns(written);
  std::erase(without_returns, '\r');
  std::string_view text = without_returns;
  const std::string_view status = take_word(text);
  if (is_listed(status, kRedirectStatuses)) return "has the status of a redirect; use the option redirect";
  if (status.empty() || !is_ascii_digit(status[0]))
    return "does not begin with a status; write it as 200 text/plain ok";
  if (!is_listed(status, kResponseStatuses)) return "has a status that is not one of " + std::string(kResponseStatuses);
  const std::string type = take_content_type(text);
  const std::string body(trimmed(text));
  out.status = status_number(status);
  if (out.status == kNoContent && !body.empty()) return "has a body, which the status 204 forbids; write 200";
  out.type = !type.empty() || body.empty() ? type
             : looks_like_json(body)       ? "application/json"
                                           : "text/plain; charset=utf-8";
  // JSON has escapes of its own, and a space serves it as well as a line end.
  const bool is_json = is_json_type(out.type);
  out.body = is_json ? body : with_escapes_resolved(body);
  if (is_json) {
    if (JsonReader json(body); !body.empty() && !(json.skip() && json.at_end())) {
      return "has a body that is not valid JSON; check that its quotes have arrived, or write text/plain before it";
    }
    std::replace_if(
        out.body.begin(), out.body.end(), [](char c) { return c == '\n' || c == '\t'; }, ' ');
  }
  if (out.line_ends() > kLineEndsMax) {
    return "has more than " + std::to_string(kLineEndsMax) +
           " line ends; join some lines, or let a worker serve the text";
  }
  value = status;
  if (!type.empty()) value.append(" ").append(type);
  if (!body.empty()) value.append(" ").append(is_json ? out.body : with_escapes(out.body));
  return {};
}

}  // namespace

std::size_t Answer::line_ends() const { return static_cast<std::size_t>(std::count(body.begin(), body.end(), '\n')); }

std::string Answer::location_for(std::string_view route, std::string_view path, std::string_view query) const {
  std::string out = location;
  if (keeps_path) out += path.substr(std::min(path_of(route).size(), path.size()));
  // A browser would take //example.com for another host.
  if (out.starts_with('/')) out.replace(0, out.find_first_not_of("/\\"), "/");
  return out.append(keeps_query() ? query : "");
}

std::string parse_redirect(std::string_view text, std::string& value) {
  Answer unused;
  return read_redirect(text, unused, value);
}

std::string parse_response(std::string_view text, std::string& value) {
  Answer unused;
  return read_response(text, unused, value);
}

bool has_answer(const Options& options) { return options.is_on(kRedirect) || options.is_on(kRespond); }

std::optional<Answer> answer_of(std::string_view redirect, std::string_view respond) {
  std::string unused;
  if (Answer out; !respond.empty() && read_response(respond, out, unused).empty()) return out;
  if (Answer out; !redirect.empty() && read_redirect(redirect, out, unused).empty()) return out;
  return std::nullopt;
}

std::optional<Answer> answer_of(const Options& options) {
  return answer_of(options.value_of(kRedirect), options.value_of(kRespond));
}

std::map<std::string, std::string> headers_of_answer(const Answer& answer, const Options& options) {
  std::map<std::string, std::string> out = {{"content-type", answer.type}};
  for (const std::string& change : options.values_of(kResponseHeader)) {
    const bool adds = change.starts_with('+');
    std::string_view value = std::string_view(change).substr(adds ? 1 : 0);
    std::string& known = out[lowered(take_until(value, ':'))];
    if (!adds) known.clear();
    known.append(known.empty() ? "" : ", ").append(value);
  }
  std::erase_if(out, [](const auto& header) { return header.second.empty(); });
  return out;
}

bool is_answer_header(std::string_view name) { return is_listed(name, kAnswerHeaders); }

Options without_worker_options(const Options& options) {
  Options out = options.with_stripping(false);
  for (const std::string_view name : {kAddSlash, kCompress, kMaxBody, kRequestHeader, kSticky, kStripOnly, kTimeout}) {
    out.put(name, {});
  }
  return out;
}

void spare_challenges(Routes& routes) {
  Routes added;
  for (const auto& [route, target] : routes) {
    if (!route.ends_with(kWellKnownPath) || path_of(route) != kWellKnownPath || !has_answer(target.options)) continue;
    for (const std::string& wider : routes_matching(route + "/")) {
      const auto found = routes.find(wider);
      if (found == routes.end() || wider == route || is_exact(wider)) continue;
      const Options& options = found->second.options;
      if (!has_answer(options) && !options.strips_prefix()) added.emplace(route + "/acme-challenge", found->second);
      break;
    }
  }
  routes.merge(added);
}

}  // namespace shoal::route
