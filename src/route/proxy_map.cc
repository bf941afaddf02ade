#include "route/proxy_map.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/endpoint.h"
#include "base/hash.h"
#include "base/words.h"
#include "route/answers.h"
#include "route/header_edits.h"
#include "route/inheritance.h"
#include "route/path_guards.h"
#include "route/percent.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

constexpr std::size_t kBitsPerDigit = 4;
constexpr const char* kPlainKey = ":plain/";

std::string key_in_map(std::string_view route) {
  return std::string(host_of(route)).append(path_of(route)).append(is_exact(route) ? "/?" : "/");
}

/// Returns the prefixes of hex digits that the range's addresses begin with. If the range ends within a digit, each
/// possible value of that digit gives one prefix.
std::vector<std::string> hex_prefixes(const Cidr& range) {
  const Bytes raw = range.addr.raw();
  const auto digit_at = [raw](std::size_t i) -> std::size_t { return i % 2 == 0 ? raw[i / 2] / 16 : raw[i / 2] % 16; };
  std::string whole;
  while (whole.size() < range.bits / kBitsPerDigit) whole += kCapitalHexDigits[digit_at(whole.size())];
  if (range.bits % kBitsPerDigit == 0) return {whole};
  const std::size_t choices = std::size_t{1} << (kBitsPerDigit - range.bits % kBitsPerDigit);
  const std::size_t first = digit_at(whole.size()) / choices * choices;
  std::vector<std::string> out;
  out.reserve(choices);
  for (std::size_t digit = first; digit < first + choices; ++digit) out.push_back(whole + kCapitalHexDigits[digit]);
  return out;
}

/// Returns the fields that the rules of proxy/answer_rules.cc read.
std::string answer_fields(std::string_view route, const Answer& answer, const Options& options) {
  std::string out;
  const auto add = [&out](std::string_view name, std::string_view text) {
    // A route's stored options leave the same marks unencoded, so their limit of length also bounds this value.
    if (!text.empty()) out.append(name).append("=").append(percent_encoded(text, "-._~:/=*'+")).append("&");
  };
  add("status", std::to_string(answer.status));
  add("location", answer.location);
  if (answer.keeps_path) add("below", std::string(path_of(route)) + "|");
  if (!answer.location.empty() && answer.keeps_query()) add("query", "1");
  for (const auto& [name, value] : headers_of_answer(answer, options)) {
    if (is_answer_header(name)) add("h-" + name, value);
  }
  if (answer.line_ends() > 0) add("lines", std::to_string(answer.line_ends() + 1));
  add("body", answer.body);
  return out;
}

class ProxyMap {
 public:
  explicit ProxyMap(const Routes& routes) : routes_(routes), path_guards_(routes) {}

  MapEntries build() && {
    add_guards();
    add_auth_names();
    path_guards_.add_entries(out_);
    std::map<std::string, std::vector<const Routes::value_type*>> by_key;
    bool has_deep_wildcard = false;
    for (const Routes::value_type& row : routes_) {
      by_key[key_in_map(row.first)].push_back(&row);
      has_deep_wildcard = has_deep_wildcard || row.first.starts_with("**");
    }
    // Only routes.lua can match a wildcard for several labels. Such a route ranks above the routes for any host, so
    // every request that gets as far as those is passed to the script.
    if (has_deep_wildcard) by_key.try_emplace(key_in_map(kAnyHost));
    for (auto& [key, rows] : by_key) {
      rows = in_order_of_trial(routes_, std::move(rows));
      const bool is_plain = rows.size() == 1 && without_headers(rows[0]->first) == rows[0]->first;
      const bool needs_script = !is_plain || (has_deep_wildcard && key.starts_with("*/"));
      out_[key] = needs_script ? choice_between(key, rows) : value_of(rows[0]->first, rows[0]->second);
    }
    return std::move(out_);
  }

 private:
  /// A request can wait for a server for some seconds after its route has been checked. If the first protected task of
  /// its backend arrives meanwhile, the request must not reach that task. The guard lets the backend notice this.
  void add_guards() {
    std::map<std::string_view, std::uint64_t> hashes;
    for (const auto& [route, target] : routes_) {
      const std::string id = protection_id(target.options.protection());
      if (id.empty()) continue;
      std::uint64_t& hash = hashes[target.backend];
      const std::string protected_route = std::string(route).append(" ").append(id);
      hash = hash64(as_bytes(protected_route), hash);
    }
    for (const auto& [backend, hash] : hashes) out_[guard_key(backend)] = std::to_string(hash);
  }

  static std::string guard_key(std::string_view backend) { return std::string(backend).append(kGuardKeySuffix); }

  /// A worker trusts the headers of its authentication server on all of its routes, also where nobody asks that server.
  /// A canary runs the same application as the backend whose route it narrows.
  void add_auth_names() {
    std::set<std::pair<std::string_view, std::string_view>> canaries;
    for (const auto& [route, target] : routes_) {
      for (std::string& name : target.options.values_of(kAuth)) auth_names_[target.backend].insert(std::move(name));
      if (const auto* const wider = narrowed_route(routes_, route)) {
        canaries.emplace(target.backend, wider->second.backend);
      }
    }
    const auto own = auth_names_;
    for (const auto& [canary, backend] : canaries) {
      const auto names = own.find(backend);
      if (names != own.end()) auth_names_[canary].insert(names->second.begin(), names->second.end());
    }
    for (const auto& [backend, names] : auth_names_) {
      for (const std::string& name : names) out_[std::string(backend).append(":auth/").append(name).append("/")] = "1";
    }
  }

  std::string choice_between(const std::string& key, const RouteRefs& rows) {
    // HAProxy refuses a command that exceeds its buffer, and with it all later changes of the map. Users may lower the
    // buffer to 16 kB. kHeaderRoutesMax does not bound this value, because merged tables and proxy.routes add routes.
    constexpr std::size_t kValueSizeMax = 14'000;
    // If the value is too long, the unnamed variants are closed, the youngest first.
    std::set<std::int64_t, std::greater<>> limits = {INT64_MAX};
    for (const Routes::value_type* row : rows) limits.insert(std::max<std::int64_t>(row->second.unnamed_since_ms, 1));
    for (const std::int64_t closed_from_ms : limits) {
      std::string out = "&?" + std::to_string(key.size());
      for (const Routes::value_type* row : rows) {
        std::string headers;
        for (const std::string& header : headers_of(row->first)) {
          headers.append(headers.empty() ? "" : ",").append(percent_encoded(header, "-._~:"));
        }
        out.append("|").append(headers.empty() ? "-" : headers).append("|");
        const bool is_closed = row->second.unnamed_since_ms >= closed_from_ms;
        out += is_closed ? std::string(kClosedBackend) : value_of(row->first, row->second);
      }
      if (out.size() <= kValueSizeMax) return out;
    }
    return std::string(kClosedBackend);
  }

  /// Adds the entries for a list of address ranges, and returns the list's id.
  std::string add_ranges(std::string_view backend, const Options& options) {
    const std::string ranges = options.value_of(kAllow);
    std::string id = std::string(backend).append("/").append(std::to_string(hash64(as_bytes(ranges))));
    for (const std::string& text : options.values_of(kAllow)) {
      const std::optional<Cidr> range = Cidr::parse(text);
      if (!range) continue;
      const std::string start =
          std::string(kAllowKeyPrefix) + id + "/" + std::to_string(2 * range->addr.raw().size()) + "/";
      for (const std::string& prefix : hex_prefixes(*range)) out_[start + prefix] = "1";
    }
    return id;
  }

  /// Returns the text that the option's rules get as @value, or an empty string if the rules need not run.
  std::string option_text(const OptionSpec& option, std::string_view route, const Target& target) {
    const Values values = target.options.values_of(option.name);
    if (values.empty() || option.name == kStripPrefix || option.name == kStripOnly) return {};
    if (option.name == kAllow) return add_ranges(target.backend, target.options);
    if (option.name == kAddSlash) return is_exact(route) ? "" : percent_encoded(path_of(route));
    if (option.name == kRateLimit) {
      return values.front() + "/" + std::to_string(hash64(as_bytes(values.front()), hash64(as_bytes(target.backend))));
    }
    if (option.name == kPlainHttp) out_[kPlainKey] = "1";
    if (option.for_haproxy != nullptr) return option.for_haproxy(values);
    std::string out;
    for (const std::string& value : values) out.append(out.empty() ? "" : ",").append(percent_encoded(value, "-._~:/"));
    if (option.name == kRequestHeader || option.name == kResponseHeader) {
      std::string edits = header_edits(values, option.name == kRequestHeader);
      if (!edits.empty()) out_[":" + std::string(option.name) + ":" + out + "&"] = std::move(edits);
    }
    return out;
  }

  std::string value_of(std::string_view route, const Target& target) {
    if (target.options.has_unknown_protection()) return std::string(kClosedBackend);
    std::string options;
    const auto add = [&options](std::string_view name, std::string_view text) {
      if (!text.empty()) options.append(name).append("=").append(text).append("&");
    };
    const std::optional<Answer> answer = answer_of(target.options);
    if (!target.options.pairs().empty()) {
      for (const OptionSpec& option : option_table()) {
        const bool is_in_answer = option.name == kRedirect || option.name == kRespond || option.name == kResponseHeader;
        if (!answer || !is_in_answer) add(option.name, option_text(option, route, target));
      }
    }
    if (answer) options += answer_fields(route, *answer, target.options);
    add("path_check", path_guards_.check_of(route, target));
    const auto names = auth_names_.find(target.backend);
    if (names != auth_names_.end() && names->second.size() > target.options.values_of(kAuth).size())
      add("other_auth", "1");
    if (out_.contains(guard_key(target.backend))) add("guarded", "1");
    const std::string destination = answer ? std::string(kAnswerBackend) : destination_of(route, target);
    return options.empty() ? destination : "&" + destination + "&" + options;
  }

  const Routes& routes_;
  const PathGuards path_guards_;
  // Maps each backend to the values of the option auth on its routes.
  std::map<std::string_view, std::set<std::string>> auth_names_;
  MapEntries out_;
};

}  // namespace

MapEntries proxy_map_entries(const Routes& routes) { return ProxyMap(routes).build(); }

// Only the keys for changes of headers end with an ampersand.
bool is_shared_key(std::string_view key) { return key == kPlainKey || key.ends_with('&'); }

}  // namespace shoal::route
