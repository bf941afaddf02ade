#include "haproxy/runtime/stat_counters.h"

#include <algorithm>

#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

enum StatField : std::uint8_t {
  kPxname,
  kSvname,
  kQcur,
  kScur,
  kStot,  // The fields up to and including this one are required.
  kEcon,
  kEresp,
  kWretr,
  kWredis,
  kSid,
  kHrsp1xx,
  kHrsp2xx,
  kHrsp3xx,
  kHrsp4xx,
  kHrsp5xx,
  kRtime,
  kTtime,
  kHrspOther,
  kSrvAbrt,
  kCliAbrt,
  kLbtot,
  kBout,
  kAct,
  kStatFields
};
constexpr std::array<std::string_view, kStatFields> kStatNames = {
    "# pxname", "svname",     "qcur",     "scur",     "stot",     "econ",     "eresp",    "wretr",
    "wredis",   "sid",        "hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx", "rtime",
    "ttime",    "hrsp_other", "srv_abrt", "cli_abrt", "lbtot",    "bout",     "act"};

std::string_view take_stat_line(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  return line;
}

/// Removes and returns the first CSV cell. HAProxy quotes a cell that contains commas, such as a health check's
/// message. Most cells are so short that a plain loop is faster than find().
std::string_view take_cell(std::string_view& line) {
  std::size_t end = 0;
  for (bool is_quoted = false; end < line.size() && (is_quoted || line.data()[end] != ','); ++end) {
    if (line.data()[end] == '"') is_quoted = !is_quoted;
  }
  const std::string_view cell(line.data(), end);
  line.remove_prefix(std::min(line.size(), end + 1));
  return cell;
}

}  // namespace

CountReader::CountReader(std::string_view reply) : rest_(reply) {
  std::uint32_t found = 0;
  std::string_view head = take_stat_line(rest_);
  for (std::size_t column = 0; !head.empty() && column < field_of_column_.size(); ++column) {
    const auto field = std::find(kStatNames.begin(), kStatNames.end(), take_cell(head)) - kStatNames.begin();
    if (field == kStatFields) continue;
    field_of_column_[column] = static_cast<std::uint8_t>(field + 1);
    columns_ = column + 1;
    found |= 1U << field;
  }
  constexpr std::uint32_t kRequired = (2U << kStot) - 1;
  is_table_ = (found & kRequired) == kRequired;
}

bool CountReader::next(CountRow& row) {
  while (is_table_ && !rest_.empty()) {
    std::string_view line = take_stat_line(rest_);
    std::array<std::string_view, kStatFields + 1> cell;
    for (std::size_t column = 0; column < columns_; ++column) cell[field_of_column_[column]] = take_cell(line);
    std::array<std::uint64_t, kStatFields> value{};
    bool is_whole = true;
    for (std::size_t field = kQcur; field < kStatFields; ++field) {
      if (parse_number(cell[field + 1], value[field])) continue;
      value[field] = 0;
      is_whole = is_whole && field > kStot;
    }
    if (!is_whole) continue;
    row.backend = cell[kPxname + 1];
    row.server = cell[kSvname + 1];
    row.in_flight = value[kQcur] + value[kScur];
    row.queued = value[kQcur];
    row.totals = {.started = value[kStot],
                  .answered = value[kHrsp2xx] + value[kHrsp3xx],
                  .status_1xx = value[kHrsp1xx],
                  .status_3xx = value[kHrsp3xx],
                  .status_4xx = value[kHrsp4xx],
                  .status_5xx = value[kHrsp5xx] + value[kHrspOther],
                  .refused = value[kEcon],
                  .broken = value[kEresp],
                  .retries = value[kWretr],
                  .redispatches = value[kWredis],
                  .server_aborts = value[kSrvAbrt],
                  .client_aborts = value[kCliAbrt],
                  .balanced = value[cell[kLbtot + 1].empty() ? kStot : kLbtot],
                  .bytes_out = value[kBout]};
    row.id = static_cast<std::uint32_t>(value[kSid]);
    row.status_other = value[kHrspOther];
    row.active_servers = static_cast<std::uint32_t>(value[kAct]);
    row.is_http = !cell[kHrsp2xx + 1].empty();
    row.response_ms = static_cast<std::uint32_t>(value[row.is_http ? kRtime : kTtime]);
    return true;
  }
  return false;
}

}  // namespace shoal::haproxy
