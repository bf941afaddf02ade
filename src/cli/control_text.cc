#include "cli/control_text.h"

#include <algorithm>
#include <cstdio>

namespace shoal::cli {
namespace {

constexpr char kEscape = '\x1b';

/// How many characters, for columns. Wide ones count as one, and what makes a colour as none.
std::size_t width_of(std::string_view text) {
  std::size_t width = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == kEscape) {
      i = std::min(text.find('m', i), text.size());
    } else {
      width += (static_cast<unsigned char>(text[i]) & 0xc0) != 0x80 ? 1 : 0;
    }
  }
  return width;
}

Tone tone_of_status(admin::MemberState status) {
  if (status == admin::MemberState::kAlive) return Tone::kGood;
  return status == admin::MemberState::kFailed ? Tone::kBad : Tone::kQuiet;
}

std::string number_or_dash(const std::optional<std::uint64_t>& number) {
  return number ? std::to_string(*number) : "-";
}

std::string of_all(std::uint32_t count, std::uint32_t all) { return std::to_string(count) + "/" + std::to_string(all); }

std::string address_of(const admin::Member& member) {
  const bool v6 = member.addr.find(':') != std::string::npos;
  return (v6 ? "[" + plain_text(member.addr) + "]" : plain_text(member.addr)) + ":" + std::to_string(member.port);
}

std::string tags_text(const admin::TagPairs& tags) {
  std::string out;
  for (const auto& [name, value] : tags) out += (out.empty() ? "" : ",") + plain_text(name) + "=" + plain_text(value);
  return out;
}

std::string round_trip_of(const admin::Member& member) {
  if (!member.rtt_us) return "-";
  char text[32];
  std::snprintf(text, sizeof text, "%.1fms", static_cast<double>(*member.rtt_us) / 1000);
  return text;
}

}  // namespace

Tone tone_of_state(admin::ServerState state) {
  if (state == admin::ServerState::kServing) return Tone::kGood;
  if (state == admin::ServerState::kStandby) return Tone::kQuiet;
  return state == admin::ServerState::kRefused ? Tone::kBad : Tone::kWarn;
}

std::string toned(std::string text, Tone tone, bool has_colours) {
  if (!has_colours) return text;
  const char* code = "";
  switch (tone) {
    case Tone::kGood: code = "32"; break;
    case Tone::kWarn: code = "33"; break;
    case Tone::kBad: code = "31"; break;
    case Tone::kQuiet: code = "2"; break;
  }
  return kEscape + ("[" + std::string(code) + "m") + text + kEscape + "[0m";
}

std::string columns(const std::vector<std::vector<std::string>>& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], width_of(row[i]));
  }
  std::string out;
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
      line += row[i];
      if (i + 1 < row.size()) line.append(widths[i] - width_of(row[i]) + 2, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

std::string_view tag_of(const admin::Member& member, std::string_view name) {
  for (const auto& [key, value] : member.tags) {
    if (key == name) return value;
  }
  return {};
}

std::string members_text(const std::vector<admin::Member>& members, bool has_colours) {
  std::vector<std::vector<std::string>> rows = {{"NAME", "ADDRESS", "STATUS", "RTT", "TAGS"}};
  for (const admin::Member& member : members) {
    rows.push_back({plain_text(member.name), address_of(member),
                    toned(plain_text(member.status.text()), tone_of_status(member.status.value()), has_colours),
                    round_trip_of(member), tags_text(member.tags)});
  }
  return columns(rows);
}

TrafficText traffic_text(const std::optional<admin::Traffic>& traffic) {
  TrafficText out;
  if (!traffic) return out;
  const auto tenths = [](std::uint64_t dividend, std::uint64_t divisor) {
    const std::uint64_t value = (dividend * 10 + divisor / 2) / std::max<std::uint64_t>(divisor, 1);
    if (dividend == 0 || value >= 1000) return std::to_string((value + 5) / 10);
    return value == 0 ? "<0.1" : std::to_string(value / 10) + "." + std::to_string(value % 10);
  };
  out.rate = tenths(std::uint64_t{traffic->requests} * 1000, traffic->window_ms);
  if (traffic->requests == 0) return out;
  out.errors = tenths(std::uint64_t{traffic->errors} * 100, traffic->requests) + "%";
  out.retries = tenths(std::uint64_t{traffic->retries} * 100, traffic->requests) + "%";
  if (traffic->response_ms) out.response = std::to_string(*traffic->response_ms) + "ms";
  return out;
}

std::string servers_text(const std::vector<admin::Server>& servers, bool has_colours) {
  std::vector<std::vector<std::string>> rows = {{"TASK", "BACKEND", "ADDRESS", "WEIGHT", "STATE", "NOW", "REQUESTS",
                                                 "REQ/S", "ERRORS", "RETRIES", "TIME", "WHY"}};
  const auto is_tagged = [](const admin::Server& server) { return server.tags && !server.tags->empty(); };
  const bool has_tags = std::any_of(servers.begin(), servers.end(), is_tagged);
  if (has_tags) rows[0].insert(rows[0].end() - 1, "TAGS");
  for (const admin::Server& server : servers) {
    const std::string& name = !server.node.empty() ? server.node : !server.key.empty() ? server.key : server.server;
    std::string state = plain_text(server.state.text());
    const bool is_part = server.proxies_in_rotation > 0 && server.proxies_in_rotation < server.proxies;
    if (is_part) state += " " + of_all(server.proxies_in_rotation, server.proxies);
    const TrafficText traffic = traffic_text(server.traffic);
    rows.push_back({plain_text(name), server.pool.empty() ? "(default)" : plain_text(server.pool),
                    plain_text(server.address), std::to_string(server.weight),
                    toned(state, tone_of_state(server.state.value()), has_colours), number_or_dash(server.requests_now),
                    number_or_dash(server.requests), traffic.rate, traffic.errors, traffic.retries, traffic.response,
                    plain_text(server.reason)});
    if (has_tags) rows.back().insert(rows.back().end() - 1, is_tagged(server) ? tags_text(*server.tags) : "-");
  }
  return columns(rows);
}

std::string keys_text(const admin::KeysAnswer& answer, bool list) {
  if (!list) {
    const std::size_t good = answer.answered - std::min<std::size_t>(answer.errors.size(), answer.answered);
    return "done by " + std::to_string(good) + " of " + std::to_string(answer.nodes) + " members\n";
  }
  std::vector<std::vector<std::string>> rows = {{"KEY", "NODES", "PRIMARY"}};
  for (const admin::KeyUse& use : answer.keys) {
    rows.push_back({plain_text(use.key), of_all(use.nodes, answer.nodes), of_all(use.primary_nodes, answer.nodes)});
  }
  return columns(rows);
}

}  // namespace shoal::cli
