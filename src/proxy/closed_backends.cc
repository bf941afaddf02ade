#include "proxy/closed_backends.h"

#include "base/hash.h"
#include "base/words.h"
#include "haproxy/config/config_check.h"
#include "haproxy/words.h"

namespace shoal::proxy {
namespace {

constexpr std::string_view kClosedSuffix = "_closed";

/// Returns `sections` with the backend's servers and rules removed. HAProxy answers 503 for a backend without servers.
std::string with_emptied_backend(std::string_view sections, std::string_view name) {
  std::string out;
  for (std::string_view backend; !sections.empty();) {
    const std::string_view line = take_until(sections, '\n');
    const bool is_header = haproxy::follow_backends(line, backend);
    std::string_view words = line;
    const std::string_view keyword = take_word(words);
    // Other sections may depend on these lines, and a conditional block may end in another section.
    const bool is_needed = keyword.starts_with('.') || haproxy::is_one_of(keyword, "mode stick-table");
    if (is_header || backend != name || is_needed) out.append(out.empty() ? "" : "\n").append(line);
    if (is_header && backend == name) out.append("\n    ").append(kClosedComment);
  }
  return out;
}

/// Returns true if a line that precedes each backend's own lines may end a request's rules early.
bool may_skip_backend_rules(const Lines& lines) {
  const auto has_allow = [&lines](std::string_view place) {
    const auto found = lines.find(place);
    return found != lines.end() && found->second.find("allow") != std::string::npos;
  };
  return has_allow("defaults") || has_allow("backend");
}

}  // namespace

bool close_backend(Lines& lines, std::string_view backend) {
  if (own_sections(lines, "backend").contains(backend)) {
    lines["sections"] = with_emptied_backend(lines["sections"], backend);
    return true;
  }
  const auto own = lines.find(std::string(kOneBackend).append(backend));
  if (own == lines.end()) return false;
  own->second = std::string(kClosedComment) + "\n" +
                (may_skip_backend_rules(lines) ? "tcp-request content reject" : "http-request deny deny_status 503");
  return true;
}

std::string lines_mark(const Lines& lines) {
  const std::string text = to_json(lines);
  const bool is_closed = text.find(kClosedComment) != std::string::npos;
  return std::to_string(hash64(as_bytes(text))).append(is_closed ? kClosedSuffix : "");
}

std::string lines_mark_line(const Lines& lines) {
  return "set-var " + std::string(kLinesVariable) + " str(" + lines_mark(lines) + ")";
}

bool marks_closed_backend(std::string_view mark) { return mark.ends_with(kClosedSuffix); }

}  // namespace shoal::proxy
