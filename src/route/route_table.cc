#include "route/route_table.h"

#include <algorithm>
#include <charconv>
#include <tuple>

#include "base/words.h"
#include "route/percent.h"

namespace shoal::route {
namespace {

constexpr std::string_view kRemovedWord = "(removed)";
constexpr std::int64_t kTimeMax = std::int64_t{1} << 62;

bool take_time(std::string_view& text, std::int64_t& out) {
  const std::string_view word = take_word(text);
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), out);
  return error == std::errc() && end == word.data() + word.size() && out >= 0 && out < kTimeMax;
}

std::string sponsor_text(std::string_view separator, const Sponsor& sponsor) {
  if (sponsor.token == 0) return {};
  return std::string(separator).append(sponsor.is_unnamed ? "~" : "@").append(token_text(sponsor.token));
}

Sponsor parse_sponsor(std::string_view word) {
  const std::uint64_t token = word.starts_with('@') || word.starts_with('~') ? parse_token_text(word.substr(1)) : 0;
  return {token, token != 0 && word.starts_with('~')};
}

std::string former_text(const Origin& origin) {
  const Target& former = origin.former;
  if (former.backend.empty()) return {};
  return percent_encoded(former.backend) + "," + std::to_string(origin.former_since_ms) + "," +
         percent_encoded(former.options.text()) + sponsor_text(",", former.sponsor);
}

std::string origin_word(const Origin& origin) {
  std::string out;
  std::string former = former_text(origin);
  if (!origin.version.empty()) {
    out = " +" + percent_encoded(origin.version) + "," + std::to_string(origin.revision) + "," +
          std::exchange(former, "");
  }
  if (origin.trial == Trial::kNone) return out;
  return out.append(" ?").append(1, static_cast<char>(origin.trial)).append(former.empty() ? "" : ",").append(former);
}

/// Parses the result of former_text().
bool take_former(std::string_view text, Origin& out) {
  if (text.empty()) return true;
  const std::string backend = percent_decoded(take_until(text, ',')).value_or("");
  std::string_view since = take_until(text, ',');
  const std::optional<std::string> options = percent_decoded(take_until(text, ','));
  if (!is_backend_name(backend) || backend.starts_with(kReservedPrefix)) return false;
  if (!options || !take_time(since, out.former_since_ms)) return false;
  out.former = {backend, Options::from_text(*options), parse_sponsor(take_until(text, ','))};
  return true;
}

Origin parse_origin(std::string_view word) {
  Origin out{percent_decoded(take_until(word, ',')).value_or("")};
  std::string_view revision = take_until(word, ',');
  return !out.version.empty() && take_time(revision, out.revision) && take_former(word, out) ? out : Origin();
}

Origin with_trial(const Origin& origin, std::string_view word) {
  const std::string_view kind = take_until(word, ',');
  Origin out = origin;
  for (const Trial trial : {Trial::kFirstVersion, Trial::kAdded, Trial::kChanged}) {
    if (kind.size() == 1 && kind[0] == static_cast<char>(trial)) out.trial = trial;
  }
  const bool has_condition = out.is_of_reload() || !out.version.empty();
  return has_condition && take_former(word, out) ? out : origin;
}

/// Shortens the entry's origin until the entry fits into a Page.
void fit_origin(std::string_view route, Entry& entry) {
  const auto fits = [&] { return entry_line(route, entry).size() <= RouteTable::kLineMax; };
  if ((!entry.origin.exists() && entry.target.sponsor.token == 0) || fits()) return;
  // A route that is given back without its protection stays closed until a task of its backend declares the options.
  Options& options = entry.origin.former.options;
  const bool is_protected = options.is_protected();
  options = Options(options.strips_prefix(), "");
  if (is_protected) options.put(kUnreadable, {"true"});
  if (!fits()) entry.origin = {};
  // Only times that no clock has can make the line too long for its sponsor.
  if (!fits()) entry.target.sponsor = {};
}

}  // namespace

std::int64_t Entry::next_version() const { return std::min(version + 1, kTimeMax - 1); }

bool Entry::is_newer_than(const Entry& other) const {
  // If the versions are equal, the entry with the earlier since_ms wins, so since_ms is swapped between the tuples.
  const auto ours = std::tie(version, other.since_ms, target.backend);
  const auto theirs = std::tie(other.version, since_ms, other.target.backend);
  if (ours != theirs) return ours > theirs;
  if (target.options != other.target.options) return target.options.outranks(other.target.options);
  // A copy of an entry may lack its sponsor and origin.
  return std::pair(origin_word(origin), sponsor_text("", target.sponsor)) >
         std::pair(origin_word(other.origin), sponsor_text("", other.target.sponsor));
}

std::string maintenance_key(std::string_view backend) { return ":" + std::string(backend); }

bool is_maintenance_key(std::string_view key) { return key.starts_with(':') && is_backend_name(key.substr(1)); }

bool is_table_key(std::string_view key) { return is_maintenance_key(key) || is_route(key); }

std::string to_text(const Entry& entry) {
  std::string out(entry.is_removed() ? kRemovedWord : entry.target.backend);
  out.append(" ").append(std::to_string(entry.since_ms)).append(" ").append(std::to_string(entry.version));
  if (const std::string& options = entry.target.options.text(); !options.empty()) out.append(" ").append(options);
  return out.append(sponsor_text(" ", entry.target.sponsor)).append(origin_word(entry.origin));
}

std::optional<Entry> parse_entry(std::string_view text) {
  Entry entry;
  const std::string_view backend = take_word(text);
  if (!take_time(text, entry.since_ms) || !take_time(text, entry.version)) return std::nullopt;
  if (backend == kRemovedWord) return entry;
  if (!is_backend_name(backend) || backend.starts_with(kReservedPrefix)) return std::nullopt;
  const bool strips_prefix = Options::from_text(text).strips_prefix();
  std::string pairs;
  Sponsor sponsor;
  for (std::string_view word; !(word = take_word(text)).empty();) {
    if (word.find('=') != std::string_view::npos) {
      pairs.append(word).append(" ");
    } else if (word.starts_with('+')) {
      entry.origin = parse_origin(word.substr(1));
    } else if (word.starts_with('?')) {
      entry.origin = with_trial(entry.origin, word.substr(1));
    } else if (sponsor.token == 0) {
      sponsor = parse_sponsor(word);
    }
  }
  entry.target = {std::string(backend), Options(strips_prefix, pairs), sponsor};
  return entry;
}

std::string entry_line(std::string_view route, const Entry& entry) {
  return std::string(route).append(" ").append(to_text(entry)).append("\n");
}

std::optional<std::pair<std::string, Entry>> parse_entry_line(std::string_view line) {
  const std::string_view route = take_word(line);
  const std::optional<Entry> entry = parse_entry(line);
  if (!entry || !is_table_key(route)) return std::nullopt;
  return std::pair(std::string(route), *entry);
}

bool RouteTable::put(std::string_view route, const Entry& entry) {
  const auto known = rows_.find(route);
  const bool was_live = known != rows_.end() && !known->second.entry.is_removed();
  if (!entry.is_removed()) {
    // A longer entry would not fit into a message to another proxy, and would stop the copying of the whole table.
    if (route.size() + entry.target.options.pairs().size() > kAnnouncedSizeMax) return false;
    if (!was_live && live() >= kLiveMax) return false;
    if (!is_owner(entry.target.backend) && owners() >= kOwnersMax) return false;
  } else if (known == rows_.end() && removed_.size() >= kRemovedMax &&
             std::pair(entry.version, std::string(route)) < *removed_.begin()) {
    return false;
  }
  // Copy the arguments first, because they may point into the row that is erased below.
  Rows::value_type row(route, Row{entry, ++changes_});
  fit_origin(route, row.second.entry);
  if (known != rows_.end()) erase(known);
  if (row.second.entry.origin.exists()) conditional_[row.second.entry.target.backend].insert(row.first);
  const Rows::value_type& added = *rows_.insert(std::move(row)).first;
  by_change_.emplace(changes_, &added);
  if (added.second.entry.is_removed()) {
    removed_.emplace(added.second.entry.version, added.first);
  } else {
    owned_[added.second.entry.target.backend].insert(added.first);
  }
  if (removed_.size() > kRemovedMax) erase(rows_.find(removed_.begin()->second));
  return true;
}

void RouteTable::erase(Rows::iterator row) {
  const Entry& entry = row->second.entry;
  if (entry.is_removed()) removed_.erase({entry.version, row->first});
  for (RoutesByBackend* const index : {&owned_, &conditional_}) {
    const auto routes = index->find(entry.target.backend);
    if (routes != index->end() && routes->second.erase(row->first) > 0 && routes->second.empty()) index->erase(routes);
  }
  by_change_.erase(row->second.change);
  rows_.erase(row);
}

const Names& routes_of(const RoutesByBackend& all, std::string_view backend) {
  static const Names none;
  const auto routes = all.find(backend);
  return routes == all.end() ? none : routes->second;
}

const Entry* RouteTable::find(std::string_view route) const {
  const auto found = rows_.find(route);
  return found == rows_.end() ? nullptr : &found->second.entry;
}

const RouteTable::Rows::value_type* RouteTable::next_after(std::uint64_t change) const {
  const auto next = by_change_.upper_bound(change);
  return next == by_change_.end() ? nullptr : next->second;
}

}  // namespace shoal::route
