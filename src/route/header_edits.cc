#include "route/header_edits.h"

#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/base64.h"
#include "base/words.h"
#include "route/route.h"

namespace shoal::route {
namespace {

// This many bytes of headers always fit into the room that tune.maxrewrite reserves. routes.lua applies longer lists,
// and answers 431 if they do not fit.
constexpr std::size_t kEditBytesMax = 2048;

/// Appends the text behind its length, which is in the variable-length encoding of HAProxy's SPOE documentation.
void append_counted(std::string& out, std::string_view text) {
  std::size_t rest = text.size();
  if (rest >= 240) {
    out += static_cast<char>(rest | 240U);
    for (rest = (rest - 240) >> 4U; rest >= 128; rest = (rest - 128) >> 7U) out += static_cast<char>(rest | 128U);
  }
  out.append(1, static_cast<char>(rest)).append(text);
}

}  // namespace

std::string header_edits(const Values& changes, bool is_request) {
  std::set<std::string> removed;
  std::vector<std::pair<std::string, std::string_view>> added;
  for (std::string_view change : changes) {
    const bool adds = change.starts_with('+');
    change.remove_prefix(adds ? 1 : 0);
    const std::string name = lowered(take_until(change, ':'));
    // The script also removes the other spellings of such a name, and keeps the URL in step with the host.
    if (is_request && (name == "host" || name.find('_') != std::string::npos)) return {};
    if (!adds) {
      removed.insert(name);
      std::erase_if(added, [&name](const auto& header) { return header.first == name; });
    }
    if (!change.empty()) added.emplace_back(name, change);
  }
  std::string names;
  std::string headers;
  for (const std::string& name : removed) append_counted(names, name);
  for (const auto& [name, value] : added) {
    append_counted(headers, name);
    append_counted(headers, value);
  }
  // HAProxy expects an empty name at the end of both lists, and an empty value after it in the list of headers.
  names.append(1, '\0');
  headers.append(2, '\0');
  if (names.size() + headers.size() > kEditBytesMax) return {};
  return base64url_text(as_bytes(names)) + ":" + base64url_text(as_bytes(headers));
}

}  // namespace shoal::route
