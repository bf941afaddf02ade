#include "route/path_guards.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/ascii.h"
#include "base/hash.h"
#include "base/words.h"
#include "route/percent.h"
#include "route/rows.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

// A path may be decoded once by a framework, again by its router, and again by careless code.
constexpr int kDecodingRounds = 3;

/// Drops what servers ignore in a segment: parameters after ";" (Java), and white space and final dots (Windows).
std::string_view essence_of_segment(std::string_view segment) {
  segment = segment.substr(0, segment.find(';'));
  const auto is_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
  while (!segment.empty() && is_blank(segment.front())) segment.remove_prefix(1);
  while (!segment.empty() && (is_blank(segment.back()) || segment.back() == '.')) segment.remove_suffix(1);
  return segment;
}

std::string canonical_key(std::string_view route) {
  return std::string(host_of(route)).append(canonical_path(path_of(route))).append(is_exact(route) ? "/?" : "/");
}

/// Returns true if even a path of small letters and single slashes may be another spelling of the route's path.
bool is_odd_route(std::string_view route) {
  return is_exact(route) || canonical_path(path_of(route)) != path_of(route);
}

}  // namespace

std::string canonical_path(std::string_view path) {
  std::string text(path);
  for (int round = 0; round < kDecodingRounds; ++round) text = leniently_decoded(text);
  text = lowered(text.substr(0, text.find_first_of(std::string_view("?#\0", 3))));
  std::string out;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view segment = essence_of_segment(take_word(rest, "/\\"));
    if (!segment.empty()) out.append("/").append(percent_encoded(segment));
  }
  return out;
}

std::string protection_id(const Options& options) {
  const bool is_limited = options.is_on(kRateLimit);
  if (!is_limited && !options.is_protected()) return {};
  const std::string text = options.protection().text() + (is_limited ? " " + options.value_of(kRateLimit) : "");
  return std::to_string(hash64(as_bytes(text)));
}

bool may_share_guards(const Routes& part, const Routes& rest) {
  const auto wildcards = rows_starting_with(rest, "*");
  const auto has_whole_host = [&part](const auto& row) { return part.contains(host_of(row.first)); };
  if (wildcards.first == wildcards.last || std::all_of(part.begin(), part.end(), has_whole_host)) return false;
  const auto is_guarded = [](const auto& row) { return !protection_id(row.second.options).empty(); };
  return std::any_of(part.begin(), part.end(), is_guarded) || std::any_of(wildcards.first, wildcards.last, is_guarded);
}

void PathGuards::Neighbourhood::add(const Neighbourhood& other) {
  if (other.protection.empty()) return;
  has_several_protections = has_several_protections || other.has_several_protections ||
                            (!protection.empty() && protection != other.protection);
  needs_every_path_checked = needs_every_path_checked || other.needs_every_path_checked;
  protection = other.protection;
}

PathGuards::PathGuards(const Routes& routes) : routes_(routes) {
  std::map<std::string_view, Neighbourhood> own;
  for (const auto& [route, target] : routes) {
    const std::string id = protection_id(target.options);
    own[host_of(route)].add({id, false, !id.empty() && is_odd_route(route)});
    if (!id.empty()) by_backend_[target.backend].add({id});
  }
  if (by_backend_.empty()) return;
  for (const auto& [host, unused] : own) {
    // A request for this host may also take the routes of a wildcard, unless a route of the host covers all paths.
    std::vector<std::string_view> competing;
    Neighbourhood all;
    for (const std::string& wider : hosts_covering(host)) {
      const auto found = own.find(wider);
      if (found == own.end()) continue;
      competing.push_back(found->first);
      all.add(found->second);
      if (routes.contains(wider)) break;
    }
    if (all.protection.empty()) continue;
    for (const std::string_view one : competing) by_host_[one].add(all);
  }
}

std::string PathGuards::check_of(std::string_view route, const Target& target) const {
  if (by_backend_.empty() || target.options.is_on(kRedirectTo)) return {};
  const std::string id = protection_id(target.options);
  const auto differs = [&id](const auto& all, std::string_view key) {
    const auto found = all.find(key);
    return found != all.end() && (found->second.has_several_protections || found->second.protection != id);
  };
  // Whatever the host, ".." can lead from this route's path to the protected paths of the same worker.
  const bool is_confined = !target.ceded.empty() || (!path_of(route).empty() && differs(by_backend_, target.backend));
  if (!is_confined && !differs(by_host_, host_of(route))) return {};
  const auto near = by_host_.find(host_of(route));
  const bool checks_all = (near != by_host_.end() && near->second.needs_every_path_checked) ||
                          std::any_of(target.ceded.begin(), target.ceded.end(), is_odd_route);
  return (checks_all ? "always:" : "odd:") + host_and_length_of(route) + id + (is_confined ? ":confined" : ":");
}

std::string PathGuards::host_and_length_of(std::string_view route) const {
  // The key of an exact route is one character longer. Its protection does not apply to a route that precedes it.
  const std::size_t length = canonical_key(route).size() + (precedes_exact_route(routes_, route) ? 1 : 0);
  return std::string(host_of(route)).append(":" + std::to_string(length) + ":");
}

void PathGuards::add_entries(MapEntries& out) const {
  for (const auto& [route, target] : routes_) {
    for (const std::string& place : target.ceded)
      out[":ceded:" + host_and_length_of(route) + canonical_key(place)] = "1";
    const std::string id = protection_id(target.options);
    if (id.empty()) continue;
    out[":protected:" + std::string(host_of(route)) + "/"] = "1";
    // The path of a route that requires a header is also served without that header, so other spellings gain nothing.
    if (without_headers(route) != route) continue;
    const std::string key = canonical_key(route);
    const std::string length = std::to_string(key.size()) + ":";
    const auto [entry, is_new] = out.emplace(":path:" + key, length + id);
    if (!is_new && entry->second != length + id) entry->second = length + "several";
  }
}

}  // namespace shoal::route
