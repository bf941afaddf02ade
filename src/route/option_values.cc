#include "route/option_values.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>

#include "base/ascii.h"
#include "base/duration.h"
#include "base/endpoint.h"
#include "base/utf8.h"
#include "base/words.h"
#include "route/percent.h"
#include "route/route.h"

namespace shoal::route {
namespace {

constexpr std::string_view kSizeUnits = "KMGT";  // Each unit is 1,024 times the one before.
constexpr std::size_t kHeaderNameSizeMax = 64;
constexpr std::size_t kAuthNameSizeMax = 32;
// HAProxy counts a timeout's milliseconds in 31 bits, which last for 24.8 days.
constexpr Duration kTimeoutMax = 24 * 24h;
constexpr std::uint32_t kRateMax = 1'000'000;

/// Returns 0 unless all of the text is a number.
std::uint32_t whole_number(std::string_view text) {
  std::uint32_t number = 0;
  return std::from_chars(text.data(), text.data() + text.size(), number).ptr == text.data() + text.size() ? number : 0;
}

bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

bool means_off(std::string_view text) { return is_among(lowered(text), {kOff, "false", "no", "none"}); }

std::string_view without_spaces(std::string_view text) { return trimmed(text, " "); }

struct Header {
  std::string_view name;
  std::string_view value;
};

std::string parse_header(std::string_view text, Header& out) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return "is not a header; write NAME: VALUE";
  out = {without_spaces(text.substr(0, colon)), without_spaces(text.substr(colon + 1))};
  return is_header_name(out.name) ? "" : "has no valid header name; use 1 to 64 of A-Z a-z 0-9 - _ .";
}

/// Returns true if a change of this header would corrupt the message, or mislead the proxy's own rules.
bool is_reserved_header(std::string_view name) {
  const std::string lower = lowered(name);
  return lower.starts_with("shoal-") || is_among(lower, {"connection", "content-length", "keep-alive", "te", "trailer",
                                                         "transfer-encoding", "upgrade", "proxy-connection"});
}

std::string range_text(const Cidr& range) {
  std::array<std::uint8_t, 16> bytes{};
  const Bytes raw = range.addr.raw();
  for (std::size_t bit = 0; bit < range.bits; ++bit) {
    bytes.at(bit / 8) |= static_cast<std::uint8_t>(raw[bit / 8] & (0x80U >> (bit % 8)));
  }
  const IpAddress first = IpAddress::from_raw(Bytes(bytes).first(raw.size())).value_or(range.addr);
  const std::string address(to_text(first).view());
  return range.bits == 8 * raw.size() ? address : address + "/" + std::to_string(range.bits);
}

}  // namespace

bool is_header_name(std::string_view text) {
  const auto is_allowed = [](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '_' || c == '.';
  };
  return !text.empty() && text.size() <= kHeaderNameSizeMax && std::all_of(text.begin(), text.end(), is_allowed);
}

std::string parse_boolean(std::string_view text, std::string& value) {
  const bool is_true = is_among(lowered(text), {"true", "yes", "on", "1"});
  if (!is_true && !means_off(text) && text != "0") return "is neither true nor false";
  value = is_true ? "true" : kOff;
  return {};
}

std::string parse_stripped_path(std::string_view text, std::string& value) {
  value = text;
  return text.starts_with('/') && text.ends_with('/') ? "" : "is not a path with a final slash";
}

std::string parse_match(std::string_view text, std::string& value) {
  value = lowered(text) == "prefix" ? std::string(kOff) : lowered(text);
  return is_among(value, {"exact", kOff}) ? "" : "is neither exact nor prefix";
}

std::string parse_header_condition(std::string_view text, std::string& value) {
  Header header;
  if (std::string wrong = parse_header(text, header); !wrong.empty()) return wrong;
  if (header.value.empty()) return "has no value to compare; write it as X-Canary: yes";
  value = lowered(header.name).append(":").append(header.value);
  return {};
}

std::string parse_header_change(std::string_view text, std::string& value) {
  const bool adds = text.starts_with('+');
  Header header;
  if (std::string wrong = parse_header(text.substr(adds ? 1 : 0), header); !wrong.empty()) return wrong;
  if (is_reserved_header(header.name)) return "changes " + std::string(header.name) + ", which only HAProxy may set";
  if (adds && header.value.empty()) return "adds an empty header; to remove the header, leave out the +";
  if (lowered(header.name) == "host" &&
      (adds || header.value.empty() || header.value.find_first_of(" /@") != std::string_view::npos)) {
    return "leaves the request without a valid host; write it as Host: app.internal";
  }
  value = std::string(adds ? "+" : "").append(header.name).append(":").append(header.value);
  return {};
}

std::string parse_redirect_host(std::string_view text, std::string& value) {
  std::string route;
  if (std::string wrong = parse_route(text, route); !wrong.empty()) return wrong;
  if (route == kAnyHost) return "names no host; write it as www.example.com";
  if (route != host_of(route)) return "has a path; write the host alone, because a redirect keeps the path";
  value = route;
  return {};
}

std::string parse_redirect_status(std::string_view text, std::string& value) {
  value = text;
  return is_among(text, {"301", "302", "303", "307", "308"}) ? "" : "is not one of 301, 302, 303, 307, 308";
}

std::string parse_range(std::string_view text, std::string& value) {
  // Only the exact word turns a protection off. "none" or "no" might be meant to admit nobody.
  if (is_among(text, {kOff, kNobody})) {
    value = text;
    return {};
  }
  const std::optional<Cidr> range = Cidr::parse(text);
  if (!range) return "is not an address range; write it as 10.0.0.0/8 or fd00::/8";
  value = range_text(*range);
  return {};
}

std::string parse_message(std::string_view text, std::string& value) {
  value = text;
  return is_utf8(text) ? "" : "is not UTF-8";
}

std::optional<std::uint64_t> bytes_of(std::string_view text) {
  constexpr std::uint64_t kBytesMax = std::uint64_t{1} << 50;
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  const std::string unit = lowered(without_spaces(text.substr(static_cast<std::size_t>(end - text.data()))));
  std::size_t shift = 0;
  if (!is_among(unit, {"", "b"})) {
    const std::size_t index = lowered(kSizeUnits).find(unit[0]);
    if (index == std::string::npos || !is_among(unit.substr(1), {"", "b", "i", "ib"})) return std::nullopt;
    shift = 10 * (index + 1);
  }
  return number <= kBytesMax >> shift ? std::optional(number << shift) : std::nullopt;
}

std::string parse_size(std::string_view text, std::string& value) {
  std::optional<std::uint64_t> number = means_off(text) ? 0 : bytes_of(text);
  if (!number) return "is not a size; write a whole number, as in 500K, 10M or 2G";
  // As in nginx and Traefik, 0 means that there is no limit.
  if (*number == 0) {
    value = kOff;
    return {};
  }
  std::size_t units = 0;
  for (; units < kSizeUnits.size() && *number % 1024 == 0; ++units) *number /= 1024;
  value = std::to_string(*number).append(units == 0 ? "" : kSizeUnits.substr(units - 1, 1));
  return {};
}

std::string parse_auth_name(std::string_view text, std::string& value) {
  value = text;
  if (text != kOff && (means_off(text) || lowered(text) == "true")) {
    return "is not a name from the proxy's setting proxy.auth; write such a name, or auth=off for no authentication";
  }
  const auto is_allowed = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '_'; };
  if (!text.empty() && text.size() <= kAuthNameSizeMax && std::all_of(text.begin(), text.end(), is_allowed)) return {};
  return "is not a name from the proxy's setting proxy.auth; a name has 1 to 32 of A-Z a-z 0-9 - _";
}

std::string parse_timeout(std::string_view text, std::string& value) {
  const std::optional<Duration> timeout = duration_from_text(text);
  if (text != kOff && (!timeout || *timeout <= Duration{} || *timeout > kTimeoutMax)) {
    return "is not a time from 1ms to 24d; write it as 30s or 5m";
  }
  value = timeout ? duration_text(*timeout) : std::string(kOff);
  return {};
}

std::string parse_rate(std::string_view text, std::string& value) {
  const std::uint32_t count = whole_number(take_until(text, '/'));
  if (count == 0 || count > kRateMax || !is_among(text, {"s", "m"})) {
    return "is not a rate; write 1 to 1000000 requests for each second or minute, as in 10/s or 5/m";
  }
  value = std::to_string(count).append("/").append(text);
  return {};
}

std::string parse_origin(std::string_view text, std::string& value) {
  value = lowered(text);
  if (value == "*") return {};
  if (value.find('*') != std::string::npos) return "has a wildcard; list each origin, or write * alone for all";
  if (value.ends_with('/')) value.pop_back();
  const auto consists_of = [](std::string_view part, std::string_view marks) {
    return !part.empty() && std::all_of(part.begin(), part.end(), [marks](char c) {
      return is_ascii_letter(c) || is_ascii_digit(c) || marks.find(c) != std::string_view::npos;
    });
  };
  std::string_view rest = value;
  const std::string_view scheme = take_until(rest, ':');
  const bool has_slashes = rest.starts_with("//");
  rest.remove_prefix(has_slashes ? 2 : 0);
  const bool has_port = !rest.ends_with(']') && rest.find(':') != std::string_view::npos;
  const std::string_view host = has_port ? rest.substr(0, rest.rfind(':')) : rest;
  const std::uint32_t port = has_port ? whole_number(rest.substr(host.size() + 1)) : 0;
  const bool is_ipv6 =
      host.starts_with('[') && host.ends_with(']') && consists_of(host.substr(1, host.size() - 2), ":");
  if (!consists_of(scheme, "+-.") || !has_slashes || !(is_ipv6 || consists_of(host, "-._")) ||
      (has_port && (port == 0 || port > UINT16_MAX))) {
    return "is not an origin; write a scheme and a host without a path, as in https://app.example.com or "
           "http://localhost:3000";
  }
  const bool is_implied = !has_port || (scheme == "http" && port == 80) || (scheme == "https" && port == 443);
  value = std::string(scheme).append("://").append(host).append(is_implied ? "" : ":" + std::to_string(port));
  return {};
}

Values all_of_both(const Values& one, const Values& other) {
  std::set<std::string> all(one.begin(), one.end());
  all.insert(other.begin(), other.end());
  return {all.begin(), all.end()};
}

Values common_ranges(const Values& one, const Values& other) {
  if (one == other) return one;
  // Two ranges are either disjoint, or one contains the other.
  std::set<std::string> common;
  for (const std::string& left : one) {
    for (const std::string& right : other) {
      const std::optional<Cidr> a = Cidr::parse(left);
      const std::optional<Cidr> b = Cidr::parse(right);
      if (a && b && (a->contains(b->addr) || b->contains(a->addr))) common.insert(a->bits > b->bits ? left : right);
    }
  }
  return common.empty() ? Values{std::string(kNobody)} : Values(common.begin(), common.end());
}

Values smaller_size(const Values& one, const Values& other) {
  return bytes_of(one.front()) <= bytes_of(other.front()) ? one : other;
}

std::string message_as_html(const Values& values) {
  std::string html;
  for (const char c : values.front()) {
    const bool is_markup = std::string_view("&<>\"'").find(c) != std::string_view::npos;
    html += is_markup ? "&#" + std::to_string(static_cast<int>(c)) + ";" : std::string(1, c);
  }
  return percent_encoded(html);
}

std::string size_in_bytes(const Values& values) { return std::to_string(bytes_of(values.front()).value_or(0)); }

std::string names_between_colons(const Values& values) {
  std::string out = ":";
  for (const std::string& name : values) out.append(name).append(":");
  return out;
}

std::string timeout_in_milliseconds(const Values& values) {
  return std::to_string(to_ms(duration_from_text(values.front()).value_or(Duration{})));
}

}  // namespace shoal::route
