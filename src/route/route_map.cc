#include "route/route_map.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <tuple>
#include <utility>

#include "base/saved_text.h"
#include "base/words.h"
#include "route/percent.h"
#include "route/rows.h"

namespace shoal::route {
namespace {

constexpr std::string_view kHeader = "# shoal routes ";
constexpr std::string_view kFormat = "1";
constexpr std::string_view kProtectedFormat = "1-protected";
constexpr std::string_view kAdvice = "# shoal writes this file; see `shoal routes`.\n";
// The footer is optional, so a missing one means a loss only in a file with this line.
constexpr std::string_view kFooterPromise = "# The last line marks the end of the file.\n";
constexpr std::string_view kFooter = "# end of shoal routes ";
constexpr std::string_view kEntryMark = "#@ ";
constexpr std::string_view kDemandMark = "#! ";
constexpr std::ptrdiff_t kUnusedRangesMax = 1000;

/// Ranks a key. If several keys match a request, HAProxy uses the key with the highest rank. The auxiliary keys of
/// proxy_map.h rank above all others, because a route needs them from its first request to its last.
std::tuple<bool, bool, bool, bool, std::size_t, std::size_t> precedence_of(std::string_view key) {
  const bool is_deep = key.starts_with("**");
  return {key.find(':') < key.find('/'), !key.starts_with('*'),
          !key.starts_with("*/"),        !is_deep,
          is_deep ? key.find('/') : 0,   key.size()};
}

std::string map_command(std::string_view verb, std::string_view file, std::string_view key, std::string_view value) {
  std::string out = std::string(verb).append(" map ").append(file).append(" ");
  // A key that an operator added by hand may contain characters that need escaping.
  for (const char c : key) out.append(c == ';' || c == '\\' ? "\\" : "").append(1, c);
  return value.empty() ? out : out.append(" ").append(value);
}

std::string map_preamble(std::string_view format) {
  return std::string(kHeader).append(format).append("\n").append(kAdvice).append(kFooterPromise);
}

/// Formats a demand as one line. A comma ends the routes, so that an empty list still takes up one field.
std::string demand_line(const Demands::Saved& demand) {
  std::string out = demand.backend + " " + percent_encoded(demand.declaration.routes, "-._~/*") + ",";
  if (!demand.version.empty() || demand.token != 0) {
    out += percent_encoded(demand.version, "-._~=") + "," + std::to_string(demand.since) + ",";
    out.append(1, static_cast<char>(demand.scope)).append(",");
  }
  if (demand.token != 0) out += token_text(demand.token) + ",";
  return out + " " + demand.declaration.options.text() + "\n";
}

std::optional<Demands::Saved> parse_demand_line(std::string_view line) {
  const std::string_view backend = take_word(line);
  std::string_view encoded = take_word(line);
  const std::optional<std::string> routes =
      encoded.ends_with(',') ? percent_decoded(take_until(encoded, ',')) : std::nullopt;
  if (!is_backend_name(backend) || !routes) return std::nullopt;
  Demands::Saved out{std::string(backend), Declaration{*routes, Options::from_text(line)}};
  out.version = percent_decoded(take_until(encoded, ',')).value_or("");
  const std::string_view since = take_until(encoded, ',');
  std::from_chars(since.data(), since.data() + since.size(), out.since);
  for (const Demands::Scope scope : {Demands::Scope::kKept, Demands::Scope::kStandIn}) {
    if (!out.version.empty() && encoded.starts_with(static_cast<char>(scope))) out.scope = scope;
  }
  take_until(encoded, ',');
  out.token = parse_token_text(take_until(encoded, ','));
  return out;
}

/// Records that lines are lost after the entries read so far, and drops the entries that could match the requests of a
/// lost route. The file is sorted, so a lost route can only begin with a route that the last entry begins with too.
void note_gap(MapFile& file) {
  const std::string last = file.entries.empty() ? "" : file.entries.back().first;
  file.damaged_lines +=
      1 + std::erase_if(file.entries, [&last](const auto& row) { return last.starts_with(row.first); });
}

}  // namespace

std::string destination_of(std::string_view route, const Target& target) {
  std::string_view path = target.options.strips_prefix() ? path_of(route) : "";
  if (const std::string only = target.options.value_of(kStripOnly); !only.empty() && path.starts_with(only)) {
    path = path.substr(0, only.size());
  }
  return target.backend + std::string(path.substr(0, path.find_last_not_of('/') + 1));
}

MapEntries map_entries(const Routes& routes) {
  MapEntries out;
  for (const auto& [route, target] : routes) {
    if (needs_proxy(route) || target.options.is_on(kRedirectTo)) continue;
    out.emplace(route + "/",
                target.options.is_protected() ? std::string(kClosedBackend) : destination_of(route, target));
  }
  return out;
}

std::string map_lines(const MapEntries& entries) {
  std::string out;
  for (const auto& [key, value] : entries) out.append(key).append(" ").append(value).append("\n");
  return out;
}

std::string map_file_text(const MapEntries& entries, const RouteTable& table, const Demands& demands) {
  std::string body = map_lines(entries);
  bool has_protection = false;
  for (const Demands::Saved& demand : demands.saved()) {
    body.append(kDemandMark).append(demand_line(demand));
    has_protection = has_protection || demand.declaration.is_protected();
  }
  for (const auto& [route, row] : table.rows()) {
    body.append(kEntryMark).append(entry_line(route, row.entry));
    has_protection = has_protection || row.entry.target.options.is_protected();
  }
  const std::string_view format = has_protection ? kProtectedFormat : kFormat;
  return map_preamble(format).append(body).append(kFooter).append(format).append("\n");
}

Result<MapFile> parse_map_file(std::string_view bytes) {
  const Result<std::string_view> saved = text_from_file(bytes);
  if (!saved.ok()) return saved.error();
  const std::string_view text = saved.value();
  const bool has_zeros = text.find('\0') != std::string::npos;
  const bool is_preamble = map_preamble(kFormat).starts_with(text) || map_preamble(kProtectedFormat).starts_with(text);
  const bool is_cut_preamble = is_preamble && !text.empty() && !text.ends_with(kAdvice);
  const bool expects_footer = has_zeros || is_cut_preamble || text.find(kFooterPromise) != std::string::npos;
  const bool is_cut = expects_footer && text.find(std::string(kFooter).append(kFormat)) == std::string::npos;
  MapFile out;
  bool is_ours = false;
  bool is_header_lost = false;
  bool has_foreign_entries = false;
  for (std::string_view rest = text; !rest.empty();) {
    const bool is_cut_line = is_cut && rest.find('\n') == std::string_view::npos;
    const std::string_view whole = take_until(rest, '\n');
    std::string_view line = whole.substr(0, whole.find('\0'));
    const bool is_whole = line.size() == whole.size() && !is_cut_line;
    line.remove_prefix(std::min(line.find_first_not_of(kWhiteSpace), line.size()));
    if (line.starts_with(kHeader) || line.starts_with(kFooter)) {
      line.remove_prefix(line.starts_with(kHeader) ? kHeader.size() : kFooter.size());
      const std::string_view format = take_word(line);
      const bool is_known =
          is_whole ? format == kFormat || format == kProtectedFormat : kProtectedFormat.starts_with(format);
      if (!is_known) {
        return Error{0, "is in a later shoal's format; update shoal, or move it away"};
      }
      is_ours = true;
    } else if (line.starts_with(kEntryMark) && is_whole) {
      auto entry = parse_entry_line(line.substr(kEntryMark.size()));
      is_ours = is_ours || (is_header_lost && entry);
      if (entry) out.entries.push_back(std::move(*entry));
      out.damaged_lines += entry ? 0 : 1;
    } else if (line.starts_with(kDemandMark) && is_whole) {
      if (auto demand = parse_demand_line(line.substr(kDemandMark.size()))) out.demands.push_back(std::move(*demand));
    } else if (!line.empty() && !line.starts_with('#') && !is_ours) {
      has_foreign_entries = true;
      if (!is_header_lost) break;
    }
    if (is_whole || is_cut_line) continue;
    is_header_lost = is_header_lost || !is_ours;
    note_gap(out);
  }
  if (has_foreign_entries && !is_ours) {
    return is_header_lost
               ? Error{kUnknownAuthor, "is damaged, and may have entries that shoal did not write; empty the file"}
               : Error{0, "has entries that shoal did not write; move them to proxy.routes, and empty the file"};
  }
  if (is_cut) note_gap(out);
  // A wildcard can match the requests of a lost route wherever that stood in the file.
  if (is_cut || has_zeros) {
    out.damaged_lines += std::erase_if(out.entries, [](const auto& row) { return row.first.starts_with('*'); });
  }
  return out;
}

Result<std::vector<std::string>> map_commands(std::string_view file, std::string_view listed,
                                              const MapEntries& wanted) {
  std::map<std::string_view, std::string_view> present;
  while (!listed.empty()) {
    const std::string_view whole = take_until(listed, '\n');
    std::string_view line = whole;
    const std::string_view address = take_word(line);
    if (address.empty()) continue;
    if (!address.starts_with("0x"))
      return Error{0, "HAProxy does not use " + std::string(file) + ": " + std::string(whole)};
    const std::string_view key = take_word(line);
    present.emplace_hint(present.end(), key, take_word(line));  // HAProxy lists the sorted file in its order.
  }
  std::vector<const MapEntries::value_type*> puts;
  std::vector<const MapEntries::value_type*> guards;
  for (const auto* entry : rows_not_in(wanted, present))
    (entry->first.ends_with(kGuardKeySuffix) ? guards : puts).push_back(entry);
  std::vector<std::string_view> deletions;
  for (const auto* entry : rows_not_in(present, wanted)) {
    if (!wanted.contains(std::string(entry->first))) deletions.push_back(entry->first);
  }
  // A request on another thread may have read its route just before the change, and would get 403 without the ranges of
  // that route's `allow`. No other request reads them, so they stay until a reload, or until there are too many.
  const auto is_range = [](std::string_view key) { return key.starts_with(kAllowKeyPrefix); };
  if (std::count_if(deletions.begin(), deletions.end(), is_range) <= kUnusedRangesMax)
    std::erase_if(deletions, is_range);
  // Add the most specific routes first and delete them last. Otherwise a broader route would briefly get their
  // requests.
  std::stable_sort(puts.begin(), puts.end(),
                   [](const auto* a, const auto* b) { return precedence_of(a->first) > precedence_of(b->first); });
  std::stable_sort(deletions.begin(), deletions.end(),
                   [](auto a, auto b) { return precedence_of(a) < precedence_of(b); });
  std::vector<std::string> out;
  const auto put = [&](const MapEntries::value_type* entry) {
    out.push_back(map_command(present.contains(entry->first) ? "set" : "add", file, entry->first, entry->second));
  };
  std::for_each(puts.begin(), puts.end(), put);
  for (const std::string_view key : deletions) out.push_back(map_command("del", file, key, {}));
  // A request that an old route has checked must not note the new hash.
  std::for_each(guards.begin(), guards.end(), put);
  return out;
}

}  // namespace shoal::route
