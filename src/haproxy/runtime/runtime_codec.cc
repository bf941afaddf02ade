#include "haproxy/runtime/runtime_codec.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/ascii.h"
#include "base/hash.h"
#include "base/words.h"
#include "haproxy/backup_name.h"
#include "haproxy/cookie_key.h"
#include "haproxy/runtime/failure_table.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr std::string_view kStateHead =
    "# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight ";
constexpr std::size_t kStateColumns = 19;      // Up to srv_port: all versions have these.
constexpr std::size_t kStateColumnsRead = 22;  // Up to srv_check_port.

/// Returns how many there are. Most have one character, for which a search costs several times as much as this loop.
std::size_t split_columns(std::string_view line, std::array<std::string_view, kStateColumnsRead>& column) {
  std::size_t count = 0;
  for (std::size_t begin = 0, end = 0; begin < line.size() && count < column.size(); begin = ++end) {
    while (end < line.size() && line.data()[end] != ' ') ++end;
    column[count++] = {line.data() + begin, end - begin};
  }
  return count;
}

void read_check_columns(const std::array<std::string_view, kStateColumnsRead>& column, ServerRow& row) {
  constexpr std::uint32_t kLayer4Ok = 6, kFirstOfLayer7 = 12;  // srv_check_status
  constexpr std::uint32_t kPassed = 3;                         // srv_check_result
  constexpr std::uint32_t kConfigured = 2, kEnabled = 4;       // srv_check_state
  const std::uint32_t status = number_or_zero(column[10]);
  const std::uint32_t state = number_or_zero(column[13]);
  const std::uint32_t port = number_or_zero(column[21]);
  row.has_check = (state & kConfigured) != 0;
  row.is_check_disabled = row.has_check && (state & kEnabled) == 0;
  row.has_passed_check = number_or_zero(column[11]) == kPassed;
  row.checks_elsewhere = port != 0 && port != row.address.port;
  if (status == kLayer4Ok) row.check_kind = CheckKind::kConnect;
  if (status >= kFirstOfLayer7) row.check_kind = CheckKind::kApplication;
  // Errors of real requests, a socket error, a timeout or error of layer 4; the failure of an external program.
  constexpr std::uint32_t kFirstResult = 4, kUnreachable = 1U << 4 | 1U << 5 | 1U << 7 | 1U << 8 | 1U << 18 | 1U << 19;
  if (status >= kFirstResult && status < 32)
    row.check_reach = (kUnreachable >> status & 1U) != 0 ? CheckReach::kUnreachable : CheckReach::kConnected;
  // By the status, since the result is cleared while a check runs: layers 4, 6 and 7, and an external program.
  constexpr std::uint32_t kOk = 1U << 6 | 1U << 9 | 1U << 15 | 1U << 16 | 1U << 20;
  row.has_failed_check = row.check_reach != CheckReach::kUnknown && (kOk >> status & 1U) == 0;
}

void put_server(ByteWriter& out, const Command& command) {
  if (command.backend.empty() || command.server.empty()) return out.fail();
  out.put(command.backend.view());
  out.put("/");
  out.put(command.server.view());
}

/// Without a port HAProxy connects to the port its client used, which is itself; 0.0.0.0 it takes for localhost.
bool is_place(const Endpoint& address) {
  return !address.addr.empty() && !address.addr.is_unspecified() && address.port != 0;
}

void put_options(ByteWriter& out, const Command& command) {
  const bool omits_words = command.omit_check || command.omit_slowstart;
  bool is_omitted_value = false;
  for (std::string_view rest = command.options->text(); !rest.empty();) {
    const std::string_view part = omits_words ? rest.substr(0, rest.find(' ')) : rest;
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    const bool is_slowstart = command.omit_slowstart && part == "slowstart";
    if (std::exchange(is_omitted_value, is_slowstart) || is_slowstart) continue;
    if (command.omit_check && part == "check") continue;  // `add server` does not take `no-check`.
    out.put(" ");
    out.put(part);
  }
}

void put_tls(ByteWriter& out, const ServerOptions& options) {
  if (!options.has_room_for_tls()) return out.fail();
  out.put(options.tls_text());
}

void put_add(ByteWriter& out, const Command& command) {
  if (!is_place(command.address) || command.options == nullptr) return out.fail();
  out.put("add server ");
  put_server(out, command);
  out.put(" ");
  out.put(to_text(command.address).view());
  out.put(" weight 0");
  if (command.id != 0) {
    out.put(" id ");
    put_decimal(out, command.id);
  }
  // In front, so that the options override them. shoal's default options have them already.
  if (!command.default_options.empty() &&
      command.options->text().find(command.default_options) == std::string_view::npos) {
    out.put(" ");
    out.put(command.default_options);
  }
  put_options(out, command);
  if (command.speaks_tls) put_tls(out, *command.options);
  if (is_backup_name(command.server.view())) out.put(" backup");
  if (command.speaks_http2) out.put(" proto h2");
  if (command.init_down) out.put(" init-state down");
}

std::string_view word_of(AdminState state) {
  switch (state) {
    case AdminState::kReady: return "ready";
    case AdminState::kDrain: return "drain";
    case AdminState::kMaint: return "maint";
  }
  SHOAL_UNREACHABLE();
}

std::string_view word_of(Health health) {
  switch (health) {
    case Health::kDown: return "down";
    case Health::kUp: return "up";
    case Health::kStopping: return "stopping";
  }
  SHOAL_UNREACHABLE();
}

std::string_view word_of(TlsFiles files) {
  switch (files) {
    case TlsFiles::kCa: return "ca-file";
    case TlsFiles::kCrl: return "crl-file";
    case TlsFiles::kCertificate: return "cert";
  }
  SHOAL_UNREACHABLE();
}

std::string_view line_of(Assignment assignment) {
  switch (assignment) {
    case Assignment::kHold: return "set var proc.shoal_hold_until date(3000,ms)";
    case Assignment::kEndHold: return "set var proc.shoal_hold_until int(0)";
    case Assignment::kRestored: return "set var proc.shoal_hold_until int(-1)";
    case Assignment::kRenewLease: return "set var proc.shoal_serve_until date(2000,ms)";
    case Assignment::kLongLease: return "set var proc.shoal_serve_until date(3600000,ms)";
    case Assignment::kEndLease: return "set var proc.shoal_serve_until int(0)";
    case Assignment::kAwaitTask: return "set var proc.shoal_await_";
  }
  SHOAL_UNREACHABLE();
}

void put_assignment(ByteWriter& out, const Command& command) {
  out.put(line_of(command.assignment));
  if (command.assignment != Assignment::kAwaitTask) return;
  // A backend's name may have characters that a variable's may not, so it is written in hexadecimal.
  for (const std::uint8_t byte : as_bytes(command.backend.view())) {
    out.put(kHexDigits.substr(byte / 16U, 1));
    out.put(kHexDigits.substr(byte % 16U, 1));
  }
  out.put(" date(5000,ms)");
}

void put_command(ByteWriter& out, const Command& command) {
  switch (command.kind) {
    case CommandKind::kShowInfo: return out.put("show info");
    case CommandKind::kShowBackend: return out.put("show backend");
    case CommandKind::kShowSessions: return out.put("show sess");
    case CommandKind::kShowServersState:
      out.put("show servers state");
      if (!command.backend.empty()) {
        out.put(" ");
        out.put(command.backend.view());
      }
      return;
    case CommandKind::kShowStat:
      if (command.backend.empty() || command.id == 0) return out.fail();
      out.put("show stat ");
      if (command.backend_id == 0) out.put(command.backend.view());
      if (command.backend_id != 0) put_decimal(out, command.backend_id);
      out.put(" 4 ");
      return put_decimal(out, command.id);
    case CommandKind::kShowQueues:
    case CommandKind::kShowCounts:
      if (command.backend_id == 0) return out.fail();
      out.put("show stat ");
      put_decimal(out, command.backend_id);
      return out.put(command.kind == CommandKind::kShowQueues ? " 6 -1" : " 4 -1");
    case CommandKind::kGetHold: return out.put("get var proc.shoal_hold_until");
    case CommandKind::kUnlockVariables: return out.put("experimental-mode on");
    case CommandKind::kSetVariable: return put_assignment(out, command);
    case CommandKind::kWaitForThreads: return out.put("show fd 0");
    case CommandKind::kShowFailures: out.put("show table "); return out.put(kFailureTable);
    case CommandKind::kShowBackendTraffic:
      if (command.id != 0) {
        out.put("show stat -1 6 ");
        return put_decimal(out, command.id);
      }
      [[fallthrough]];
    case CommandKind::kShowBackendCounts:
    case CommandKind::kShowPools: return out.put("show stat -1 2 -1");
    case CommandKind::kShowTlsFiles: out.put("show ssl "); return out.put(word_of(command.files));
    case CommandKind::kAddServer: return put_add(out, command);
    case CommandKind::kEnableHealth: out.put("enable health "); return put_server(out, command);
    case CommandKind::kDisableHealth: out.put("disable health "); return put_server(out, command);
    case CommandKind::kEnableServer: out.put("enable server "); return put_server(out, command);
    case CommandKind::kEnableCookies:
      if (command.backend.empty()) return out.fail();
      out.put("enable dynamic-cookie backend ");
      return out.put(command.backend.view());
    case CommandKind::kSetCookieKey:
      if (command.backend.empty()) return out.fail();
      out.put("set dynamic-cookie-key backend ");
      out.put(command.backend.view());
      out.put(" ");
      return out.put(cookie_key(command.backend.view(), command.cookie_secret).view());
    case CommandKind::kSetState:
      out.put("set server ");
      put_server(out, command);
      out.put(" state ");
      return out.put(word_of(command.state));
    case CommandKind::kSetWeight:
      if (command.weight > 256) return out.fail();
      out.put("set server ");
      put_server(out, command);
      out.put(" weight ");
      return put_decimal(out, command.weight);
    case CommandKind::kSetMaxconn:
      out.put("set maxconn server ");
      put_server(out, command);
      out.put(" ");
      return put_decimal(out, command.maxconn);
    case CommandKind::kSetHealth:
      out.put("set server ");
      put_server(out, command);
      out.put(" health ");
      return out.put(word_of(command.health));
    case CommandKind::kSetAddress:
      if (!is_place(command.address)) return out.fail();
      out.put("set server ");
      put_server(out, command);
      out.put(" addr ");
      out.put(to_text(command.address.addr).view());
      out.put(" port ");
      return put_decimal(out, command.address.port);
    case CommandKind::kShutdownSessions: out.put("shutdown sessions server "); return put_server(out, command);
    case CommandKind::kDelServer: out.put("del server "); return put_server(out, command);
  }
  SHOAL_UNREACHABLE();
}

std::string_view take_line(std::string_view& rest) { return take_until(rest, '\n'); }

std::string_view without_line_feeds(std::string_view text) {
  while (!text.empty() && text.back() == '\n') text.remove_suffix(1);
  return text;
}

bool has_line(std::string_view text, std::string_view wanted) {
  while (!text.empty()) {
    if (take_line(text) == wanted) return true;
  }
  return false;
}

Outcome judge_refusal(std::string_view text) {
  if (has_line(text, "No such server.")) return Outcome::kNoSuchServer;
  if (has_line(text, "No such backend.")) return Outcome::kNoSuchBackend;
  if (has_line(text, "Permission denied")) return Outcome::kPermissionDenied;
  if (has_line(text, "Already exists a server with the same name in backend.")) return Outcome::kAlreadyThere;
  if (text.find("uses mode log") != std::string_view::npos) return Outcome::kRefused;  // 3.4; no algorithm cures that.
  if (text.find("Backend must use a dynamic load balancing") != std::string_view::npos ||
      text.find("Backend does not support dynamic servers") != std::string_view::npos) {
    return Outcome::kStaticBalance;
  }
  if (text.find("custom id ") != std::string_view::npos && text.find(" already used at ") != std::string_view::npos) {
    return Outcome::kIdTaken;
  }
  if (text.find("Server still has connections attached to it") != std::string_view::npos) return Outcome::kStillUsed;
  if (text.find("Only servers in maintenance mode can be deleted") != std::string_view::npos) {
    return Outcome::kNotInMaintenance;
  }
  if (text.find("only accepts weights '0%' and '100%'") != std::string_view::npos) return Outcome::kFixedWeights;
  if (text.find("Health check was not configured on this server") != std::string_view::npos) return Outcome::kNoCheck;
  return Outcome::kRefused;
}

/// "IP changed from 'A' to 'B', port changed from ...", "no need to change the addr, ..."; 3.x names only what changed,
/// or says "nothing changed".
bool is_address_taken(std::string_view text) {
  if (text.substr(0, 7) == "Invalid") return false;
  return text.find(" changed from '") != std::string_view::npos || text.substr(0, 17) == "no need to change" ||
         text.substr(0, 15) == "nothing changed";
}

/// Where these columns stand in the head of `show stat`: their set differs between versions. False when one is missing.
template <std::size_t kSize>
bool find_columns(std::string_view head, const std::array<std::string_view, kSize>& names,
                  std::array<std::size_t, kSize>& place) {
  place.fill(std::string_view::npos);
  for (std::size_t i = 0; !head.empty(); ++i) {
    const std::string_view word = take_until(head, ',');
    for (std::size_t k = 0; k < kSize; ++k) {
      if (word == names[k]) place[k] = i;
    }
  }
  return std::find(place.begin(), place.end(), std::string_view::npos) == place.end();
}

template <std::size_t kSize>
std::array<std::string_view, kSize> take_columns(std::string_view line, const std::array<std::size_t, kSize>& place) {
  std::array<std::string_view, kSize> value;
  for (std::size_t i = 0; !line.empty(); ++i) {
    const std::string_view word = take_until(line, ',');
    for (std::size_t k = 0; k < kSize; ++k) {
      if (i == place[k]) value[k] = word;
    }
  }
  return value;
}

/// The first row behind the head that is the server's; the first two places are the pool's and the server's name.
template <std::size_t kSize>
std::optional<std::array<std::string_view, kSize>> find_row(std::string_view rows,
                                                            const std::array<std::size_t, kSize>& place,
                                                            std::string_view backend, std::string_view server) {
  while (!rows.empty()) {
    const auto value = take_columns(take_line(rows), place);
    if (value[0] == backend && value[1] == server) return value;
  }
  return std::nullopt;
}

/// The same by the columns' names. Nothing also when one of them is missing.
template <std::size_t kSize>
std::optional<std::array<std::string_view, kSize>> find_row(std::string_view reply,
                                                            const std::array<std::string_view, kSize>& names,
                                                            std::string_view backend, std::string_view server) {
  std::array<std::size_t, kSize> place{};
  if (!find_columns(take_line(reply), names, place)) return std::nullopt;
  return find_row(reply, place, backend, server);
}

}  // namespace

Level parse_level(std::string_view reply) {
  const std::string_view text = without_line_feeds(reply);
  if (text == "user") return Level::kUser;
  if (text == "operator") return Level::kOperator;
  return text == "admin" ? Level::kAdmin : Level::kUnknown;
}

bool is_name(std::string_view text, std::size_t size_max) {
  if (text.empty() || text.size() > size_max) return false;
  return std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '.' ||
           c == ':' || c == '-';
  });
}

void put_decimal(ByteWriter& out, std::uint64_t value) {
  char digits[20];
  const auto [end, error] = std::to_chars(digits, digits + sizeof digits, value);
  SHOAL_ASSERT(error == std::errc{});
  out.put(std::string_view(digits, static_cast<std::size_t>(end - digits)));
}

bool encode(const Command& command, ByteWriter& out) {
  std::uint8_t memory[kLineBytesMax];
  ByteWriter line{MutableBytes(memory)};
  put_command(line, command);
  line.put("\n");
  if (!line.ok() || line.size() > out.left()) return false;
  out.put(line.written());
  return true;
}

bool encode_for(std::string_view worker, const Command& command, ByteWriter& out) {
  // The master keeps the mode itself, and answers with a bare prompt. A question to the worker gives that an end.
  const bool is_masters = !worker.empty() && command.kind == CommandKind::kUnlockVariables;
  if (is_masters) out.put(kExperimentalLine);
  out.put(worker);
  if (is_masters) out.put(kShowLevelLine);
  return (is_masters || encode(command, out)) && out.ok();
}

std::string_view to_text(Outcome outcome) {
  switch (outcome) {
    case Outcome::kDone: return "done";
    case Outcome::kAlreadyThere: return "already_there";
    case Outcome::kNoSuchServer: return "no_such_server";
    case Outcome::kNoSuchBackend: return "no_such_backend";
    case Outcome::kStaticBalance: return "static_balance";
    case Outcome::kIdTaken: return "id_taken";
    case Outcome::kStillUsed: return "still_used";
    case Outcome::kNotInMaintenance: return "not_in_maintenance";
    case Outcome::kNoCheck: return "no_check";
    case Outcome::kFixedWeights: return "fixed_weights";
    case Outcome::kPermissionDenied: return "permission_denied";
    case Outcome::kNoSlot: return "no_slot";
    case Outcome::kLeftOut: return "left_out";
    case Outcome::kWouldCrash: return "would_crash";
    case Outcome::kRefused: return "refused";
  }
  SHOAL_UNREACHABLE();
}

Outcome judge(CommandKind kind, std::string_view reply) {
  const std::string_view text = without_line_feeds(reply);
  switch (kind) {
    case CommandKind::kShowInfo: return parse_info(reply) ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kGetHold: return text.find("type=sint") != text.npos ? Outcome::kDone : Outcome::kRefused;
    case CommandKind::kShowSessions:
    case CommandKind::kShowFailures:
    case CommandKind::kUnlockVariables: return Outcome::kDone;
    case CommandKind::kSetVariable: return text.empty() ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kShowQueues: return CountReader(reply).is_table() ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kShowBackend: return BackendReader(reply).is_table() ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kShowServersState:
      if (ServerStateReader(reply).is_table()) return Outcome::kDone;
      return text == "Can't find backend." ? Outcome::kNoSuchBackend : judge_refusal(text);
    case CommandKind::kShowStat:
      if (text.substr(0, 9) == "# pxname,") return Outcome::kDone;
      return text == "No such proxy." ? Outcome::kNoSuchBackend : judge_refusal(text);
    // What it says of the descriptor does not matter: nothing, if it is not open.
    case CommandKind::kWaitForThreads:
      return has_line(text, "Permission denied") ? Outcome::kPermissionDenied : Outcome::kDone;
    case CommandKind::kShowBackendCounts:
    case CommandKind::kShowBackendTraffic:
    case CommandKind::kShowCounts: return CountReader(reply).is_table() ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kShowPools: return PoolReader(reply).is_table() ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kShowTlsFiles: return has_tls_file(reply, "") ? Outcome::kDone : judge_refusal(text);
    // Warning lines may come before the success ("Ignoring cookie as HTTP mode is disabled.").
    case CommandKind::kAddServer:
      return has_line(text, "New server registered.") ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kDelServer: return has_line(text, "Server deleted.") ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kSetAddress: return is_address_taken(text) ? Outcome::kDone : judge_refusal(text);
    case CommandKind::kEnableHealth:
    case CommandKind::kDisableHealth:
    case CommandKind::kEnableServer:
    case CommandKind::kEnableCookies:
    case CommandKind::kSetCookieKey:
    case CommandKind::kSetState:
    case CommandKind::kSetHealth:
    case CommandKind::kSetMaxconn:
    case CommandKind::kShutdownSessions:
    case CommandKind::kSetWeight: return text.empty() ? Outcome::kDone : judge_refusal(text);
  }
  SHOAL_UNREACHABLE();
}

std::optional<Info> parse_info(std::string_view reply) {
  using namespace std::string_view_literals;
  Info info;
  bool has_pid = false;
  bool has_start = false;
  bool has_version = false;
  while (!reply.empty()) {
    const std::string_view line = take_line(reply);
    const std::size_t colon = line.find(": ");
    if (colon == std::string_view::npos) continue;
    const std::string_view key = line.substr(0, colon);
    const std::string_view value = line.substr(colon + 2);
    if (key == "Pid"sv) {
      has_pid = parse_number(value, info.pid);
    } else if (key == "Start_time_sec"sv) {
      has_start = parse_number(value, info.start_time_sec);
    } else if (key == "Version"sv) {
      info.version.assign_cut(value);
      has_version = true;
    } else if (key == "CurrConns"sv) {
      std::uint64_t connections = 0;
      if (parse_number(value, connections)) info.connections = connections;
    } else if (key == "Maxconn"sv) {
      info.maxconn = number_or_zero(value);
    } else if (key == "ConnRate"sv) {
      info.connection_rate = number_or_zero(value);
    } else if (key == "Uptime_sec"sv) {
      info.uptime_sec = number_or_zero(value);
    } else if (key == "CumReq"sv) {
      info.streams = number_or_zero(value);
    } else if (key == "DroppedLogs"sv) {
      info.dropped_logs = number_or_zero(value);
    } else if (key == "Stopping"sv) {
      info.stopping = value != "0";
    }
  }
  if (!has_pid || !has_start || !has_version) return std::nullopt;
  return info;
}

ServerStateReader::ServerStateReader(std::string_view reply) : rest_(reply) {
  if (take_line(rest_) != "1") return;  // The table's version; another one would have other columns.
  const std::string_view head = take_line(rest_);
  is_table_ = head.substr(0, kStateHead.size()) == kStateHead;
}

bool ServerStateReader::next(ServerRow& row) {
  while (is_table_ && !rest_.empty()) {
    const std::string_view line = take_line(rest_);
    if (line.empty() || line.front() == '#') continue;
    std::array<std::string_view, kStateColumnsRead> column;
    const std::size_t columns = split_columns(line, column);
    row = ServerRow{};
    row.backend = column[1];
    row.server = column[3];
    bool ok = columns >= kStateColumns && parse_number(column[2], row.id) && parse_number(column[5], row.op_state) &&
              parse_number(column[6], row.admin) && parse_number(column[7], row.weight) &&
              parse_number(column[8], row.configured_weight) && parse_number(column[18], row.address.port);
    row.unchanged_sec = number_or_zero(column[9]);
    row.uses_tls = column[20] == "1";
    read_check_columns(column, row);
    if (ok && column[4] != "-") {
      const auto addr = IpAddress::parse(column[4]);
      if (addr) row.address.addr = *addr;  // A UNIX path or the like stays "no address".
    }
    if (ok) return true;
    ++malformed_;
  }
  return false;
}

BackendReader::BackendReader(std::string_view reply) : rest_(reply) { is_table_ = take_line(rest_) == "# name"; }

bool BackendReader::next(std::string_view& name) {
  while (is_table_ && !rest_.empty()) {
    name = take_line(rest_);
    if (!name.empty()) return true;
  }
  return false;
}

PoolReader::PoolReader(std::string_view reply) : rest_(reply) {
  find_columns<6>(take_line(rest_), {"# pxname", "svname", "algo", "cookie", "iid", "status"}, place_);
  is_table_ = std::count(place_.begin(), place_.end() - 1, std::string_view::npos) == 0;  // It can do without the last.
}

bool PoolReader::next(PoolRow& row) {
  while (is_table_ && !rest_.empty()) {
    const auto value = take_columns(take_line(rest_), place_);
    if (value[1] != "BACKEND") continue;
    row = PoolRow{value[0], value[2], value[3], 0, value[5].find("(UNPUB)") == std::string_view::npos};
    if (!parse_number(value[4], row.id)) row.id = 0;
    return true;
  }
  return false;
}

std::optional<bool> has_tls_file(std::string_view reply, std::string_view path) {
  if (reply.find_first_not_of('\n') == std::string_view::npos) return false;  // An empty list has no heading.
  if (reply.starts_with("# transaction\n")) reply.remove_prefix(std::min(reply.find("# filename"), reply.size()));
  if (take_line(reply) != "# filename") return std::nullopt;
  while (!reply.empty()) {  // "/etc/ssl/ca.pem - 1 certificate(s)", and with a `*` in front while it is being changed.
    std::string_view line = take_line(reply);
    if (!line.empty() && line.front() == '*') line.remove_prefix(1);
    if (line.substr(0, line.find(" - ")) == path) return true;
  }
  return false;
}

CheckResult parse_check(std::string_view reply, std::string_view backend, std::string_view server) {
  const auto value = find_row<4>(reply, {"# pxname", "svname", "check_desc", "check_code"}, backend, server);
  if (!value) return {};
  std::string_view what = (*value)[2];  // In quotes where it needs them.
  if (what.size() > 1 && what.front() == '"') what = what.substr(1, what.size() - 2);
  return {what, (*value)[3]};
}

std::optional<std::string_view> parse_cookie(std::string_view reply, std::string_view backend,
                                             std::string_view server) {
  const auto value = find_row<3>(reply, {"# pxname", "svname", "cookie"}, backend, server);
  if (!value) return std::nullopt;
  return (*value)[2];
}

std::optional<OneServer> parse_server(std::string_view reply, std::string_view backend, std::string_view server) {
  const std::array<std::string_view, 6> columns{"# pxname", "svname", "status", "uweight", "sid", "addr"};
  std::array<std::size_t, 6> place{};
  if (!find_columns(take_line(reply), columns, place)) return std::nullopt;
  OneServer out;
  const auto value = find_row(reply, place, backend, server);
  if (!value) return out;
  out.is_there = true;
  const std::string_view status = (*value)[2];
  const bool is_in_maintenance = status.substr(0, 5) == "MAINT";
  const bool is_up = status == "no check" || status.substr(0, 2) == "UP";
  const auto address = Endpoint::parse((*value)[5]);
  const bool is_read = parse_number((*value)[3], out.row.weight) && parse_number((*value)[4], out.row.id);
  if (!is_read || !address || !(is_in_maintenance || is_up)) return std::nullopt;
  out.row.address = *address;
  out.row.admin = is_in_maintenance ? 1 : 0;
  out.row.op_state = is_up ? 2 : 0;
  return out;
}

std::optional<Counters> parse_counters(std::string_view reply, std::string_view backend, std::string_view server) {
  const auto value =
      find_row<6>(reply, {"# pxname", "svname", "qcur", "scur", "used_conn_cur", "idle_conn_cur"}, backend, server);
  Counters out;
  const bool ok = value && parse_number((*value)[2], out.queued) && parse_number((*value)[3], out.sessions) &&
                  parse_number((*value)[4], out.used) && parse_number((*value)[5], out.idle);
  if (!ok) return std::nullopt;
  return out;
}

bool was_down_by_check(std::string_view reply, std::string_view backend, std::string_view server) {
  // Maintenance counts as `chkdown` too.
  const auto value = find_row<4>(reply, {"# pxname", "svname", "chkfail", "chkdown"}, backend, server);
  return value && number_or_zero((*value)[2]) > 0 && number_or_zero((*value)[3]) > 0;
}

}  // namespace shoal::haproxy
