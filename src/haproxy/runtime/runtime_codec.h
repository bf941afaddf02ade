// The words of HAProxy's runtime socket: commands out, answers in. No state, no time.
//
// Everything that reaches the socket is made here from checked parts, because the socket obeys at admin level: a space
// in a name would add a parameter, a newline or `;` a command. Names are whitelisted and never escaped, addresses are
// printed from parsed bytes, numbers from integers, options from ServerOptions. `encode` cannot be given anything else.
// Answers were captured from HAProxy 2.6.12; prompts.h tells them apart.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "haproxy/runtime/stat_counters.h"
#include "haproxy/server_options.h"

namespace shoal::haproxy {

/// A line near tune.bufsize (16384) wedges the socket of 2.6 and starts endless output on 3.4: stay far below.
inline constexpr std::size_t kLineBytesMax = 4096;
inline constexpr std::string_view kPromptLine = "prompt\n";
inline constexpr std::string_view kShowInfoLine = "show info\n";
inline constexpr std::string_view kShowLevelLine = "show cli level\n";
inline constexpr std::string_view kExperimentalLine = "experimental-mode on\n";
inline constexpr std::string_view kWorkerSessionLine = "@@1\n";  // On the master's socket, see Traits.

/// `show cli level`. Unknown on a version that does not know the question: then nothing follows from it.
enum class Level : std::uint8_t { kUnknown, kUser, kOperator, kAdmin };
[[nodiscard]] Level parse_level(std::string_view reply);

/// HAProxy's own alphabet for proxies and servers: A-Z a-z 0-9 _ . : -
[[nodiscard]] bool is_name(std::string_view text, std::size_t size_max);

/// A name that cannot be invalid: empty, or 1 to kMax characters of HAProxy's alphabet.
template <std::size_t kMax>
class CheckedName {
 public:
  CheckedName() = default;
  [[nodiscard]] static std::optional<CheckedName> parse(std::string_view text) {
    if (!is_name(text, kMax)) return std::nullopt;
    CheckedName out;
    out.text_.assign_cut(text);
    return out;
  }
  [[nodiscard]] std::string_view view() const { return text_.view(); }
  [[nodiscard]] bool empty() const { return text_.empty(); }
  friend bool operator==(const CheckedName& a, const CheckedName& b) { return a.text_ == b.text_; }
  friend bool operator==(const CheckedName& a, std::string_view b) { return a.text_ == b; }

 private:
  FixedString<kMax> text_;
};

using BackendName = CheckedName<64>;
using ServerName = CheckedName<128>;

enum class CommandKind : std::uint8_t {
  kShowInfo,
  kShowBackend,       // The names of all pools.
  kShowServersState,  // `backend`, or every pool when it is empty.
  kShowStat,          // The counters of the server with `id` in `backend`.
  // `show fd 0`, which waits until each of HAProxy's threads has ended what it was doing. A thread that gives a request
  // to a server counts it there only once it has connected (all versions): before `show stat` is believed to say that
  // a server in maintenance has no request left, this has to come.
  kWaitForThreads,
  kShowCounts,          // The counters of all servers of the pool with `backend_id`.
  kShowBackendCounts,   // The counters of the backends themselves.
  kShowBackendTraffic,  // The same for another reader. With `id`, also those of each backend's server with that id.
  kShowFailures,        // See failure_table.h.
  kShowPools,           // `show stat` of the pools themselves: what the configuration says of each.
  kShowTlsFiles,        // The files of one kind that HAProxy has loaded.
  // With weight 0: rotation begins with the weight, which is set last. Before 3.2 leastconn takes a request that comes
  // by its cookie to such a server as a reason to list it, lists it again when it gets its weight, and HAProxy hangs or
  // crashes; not with one that has had a weight before.
  kAddServer,
  kEnableHealth,
  kDisableHealth,
  kEnableServer,
  kEnableCookies,  // Of `backend`: its servers without a cookie get the one of `cookie ... dynamic`, if it has that.
  kSetCookieKey,   // Of `backend`, for `cookie` without `dynamic`: kEnableCookies then gives its servers one too.
  kSetState,
  kSetWeight,
  kSetMaxconn,  // To what it has: HAProxy then gives the server of the pool's queue what it can take.
  kSetHealth,   // Until its check says otherwise. For a server without a check that is for ever.
  kSetAddress,  // Of a slot: a server that HAProxy had from its start.
  kDelServer,
  kShowSessions,      // See session_list.h.
  kShutdownSessions,  // See retries_after_shutdown.
  kShowQueues,        // The counters of the backend with `backend_id`, and of its servers.
  kGetHold,           // Done if the configuration sets proc.shoal_hold_until.
  kUnlockVariables,   // Once on a connection, before the next.
  kSetVariable,       // A stopping process takes it too.
};

/// Of a variable that packaging/haproxy.cfg reads.
enum class Assignment : std::uint8_t { kHold, kEndHold, kRestored, kRenewLease, kLongLease, kEndLease, kAwaitTask };

enum class AdminState : std::uint8_t { kReady, kDrain, kMaint };
enum class Health : std::uint8_t { kDown, kUp, kStopping };

/// HAProxy opens none of them after its start: a server added at run time can name only what it has loaded.
enum class TlsFiles : std::uint8_t { kCa, kCrl, kCertificate };

/// One line to HAProxy. Only the fields that its kind names are read.
struct Command {
  CommandKind kind = CommandKind::kShowInfo;
  AdminState state = AdminState::kReady;  // kSetState
  Health health = Health::kDown;          // kSetHealth
  TlsFiles files = TlsFiles::kCa;         // kShowTlsFiles
  Assignment assignment{};                // kSetVariable; kAwaitTask also reads `backend`.
  std::uint16_t weight = 0;               // kSetWeight, 0-256
  std::uint32_t maxconn = 0;              // kSetMaxconn
  std::uint32_t id = 0;                   // kAddServer (0 = HAProxy's choice), kShowStat
  bool speaks_http2 = false;              // kAddServer: `proto h2`.
  bool speaks_tls = false;                // kAddServer: ServerOptions::tls_text().
  bool init_down = false;                 // kAddServer: `init-state down`, from HAProxy 3.1 on.
  bool omit_check = false;                // kAddServer: the options without their word `check`.
  bool omit_slowstart = false;            // kAddServer: the options without `slowstart` and its time.
  std::uint32_t tag = 0;                  // The caller's own mark, given back with the answer.
  BackendName backend;
  std::uint32_t backend_id = 0;  // kShowStat, in the place of `backend`, which a frontend may be called as well: then
                                 // that one is meant. 0 = not known.
  ServerName server;
  Endpoint address;                        // kAddServer, kSetAddress; REQUIRES: an address and a port.
  const ServerOptions* options = nullptr;  // kAddServer; borrowed until the answer has come.
  std::string_view default_options;        // kAddServer: a literal of at most 4 words, which `options` override.
  std::string_view cookie_secret;          // kSetCookieKey; borrowed until the answer has come.
};

void put_decimal(ByteWriter& out, std::uint64_t value);
/// Writes the command and its newline. False when a part is missing or it does not fit: then nothing has been written.
[[nodiscard]] bool encode(const Command& command, ByteWriter& out);
/// The same for the master's socket, where `worker` ("@1 ") leads to a worker; empty on a worker's own socket.
[[nodiscard]] bool encode_for(std::string_view worker, const Command& command, ByteWriter& out);

/// What an answer to a changing command means. Texts that are in no list are refusals: nothing is taken for success.
enum class Outcome : std::uint8_t {
  kDone,
  kAlreadyThere,  // add: the name is taken.
  kNoSuchServer,  // For a delete this is success.
  kNoSuchBackend,
  kStaticBalance,     // add: the pool's algorithm takes no dynamic servers.
  kIdTaken,           // add: another server of the pool has this id.
  kStillUsed,         // del: connections attached, idle ones included.
  kNotInMaintenance,  // del
  kNoCheck,           // enable health: the server has no check.
  kFixedWeights,      // weight: the pool's algorithm takes 0 and the configured weight only.
  kPermissionDenied,  // The socket's level is below admin.
  kNoSlot,            // Never an answer: the sidecar's own, when no slot is free.
  kLeftOut,           // Likewise: HAProxy has died of this pool's servers.
  kWouldCrash,        // Likewise: HAProxy would die of this server.
  kRefused,           // Anything else; the text says what.
};

[[nodiscard]] std::string_view to_text(Outcome outcome);
/// `reply` without the prompt. Tables (show ...) are kDone unless they are an error text.
[[nodiscard]] Outcome judge(CommandKind kind, std::string_view reply);

/// `show info`, as far as it is used. Nothing unless Pid, Start_time_sec and Version are all there.
struct Info {
  std::uint64_t pid = 0;
  std::uint64_t start_time_sec = 0;
  std::uint32_t uptime_sec = 0;
  bool stopping = false;
  std::optional<std::uint64_t> connections;  // Of clients; those to runtime sockets do not count.
  std::uint32_t connection_rate = 0;         // Of clients, in the last second.
  std::uint32_t streams = 0;                 // CumReq: requests, TCP connections, and those to runtime sockets.
  FixedString<63> version;
  std::uint64_t maxconn = 0;
  std::uint64_t dropped_logs = 0;  // This process has dropped so many lines of its log.
};
[[nodiscard]] std::optional<Info> parse_info(std::string_view reply);
[[nodiscard]] inline bool is_same_process(const Info& a, const Info& b) {
  return a.pid == b.pid && a.start_time_sec == b.start_time_sec;
}

/// What the status of a server's last health check says of that check.
enum class CheckKind : std::uint8_t {
  kUnknown,
  kConnect,      // It has passed, and has only connected.
  kApplication,  // It speaks the application's protocol, or runs a program.
};

/// Whether a server's last health check got a connection, whatever was said on it.
enum class CheckReach : std::uint8_t { kUnknown, kConnected, kUnreachable };

/// A server's row of `show servers state`; views into the reply.
struct ServerRow {
  std::string_view backend;
  std::string_view server;
  std::uint32_t id = 0;
  Endpoint address;           // No address when HAProxy shows "-".
  std::uint8_t op_state = 0;  // 0 stopped, 1 starting, 2 running, 3 stopping.
  std::uint32_t admin = 0;    // A mask; 0 = nobody holds it back.
  std::uint32_t weight = 0;   // The present one (srv_uweight).
  std::uint32_t configured_weight = 0;
  std::uint32_t unchanged_sec = 0;  // Since its state last changed.
  bool has_check = false;           // It was added with `check`.
  bool is_check_disabled = false;   // It has one, which was never enabled or has been disabled.
  bool has_passed_check = false;    // The last one.
  bool has_failed_check = false;    // The last one that has ended.
  bool checks_elsewhere = false;    // At another port than the server's.
  bool uses_tls = false;            // It has the option `ssl`.
  CheckKind check_kind = CheckKind::kUnknown;
  CheckReach check_reach = CheckReach::kUnknown;
};

/// `disabled` in the configuration: the bit stays when the server has been enabled, and says nothing any more then.
inline constexpr std::uint32_t kAdminConfigured = 0x04;
inline constexpr std::uint32_t kAdminForcedMaint = 0x01;
inline constexpr std::uint32_t kAdminMaintBits = kAdminForcedMaint | 0x02 | 0x04 | 0x20 | 0x40;
inline constexpr std::uint32_t kAdminDrainBits = 0x08 | 0x10;

/// Reads the rows one by one. A row that does not parse is skipped and counted. A table without its head is no table.
class ServerStateReader {
 public:
  explicit ServerStateReader(std::string_view reply);
  [[nodiscard]] bool is_table() const { return is_table_; }
  [[nodiscard]] bool next(ServerRow& row);
  [[nodiscard]] std::uint32_t malformed() const { return malformed_; }

 private:
  std::string_view rest_;
  bool is_table_ = false;
  std::uint32_t malformed_ = 0;
};

/// The names of `show backend`, one by one.
class BackendReader {
 public:
  explicit BackendReader(std::string_view reply);
  [[nodiscard]] bool is_table() const { return is_table_; }
  [[nodiscard]] bool next(std::string_view& name);

 private:
  std::string_view rest_;
  bool is_table_ = false;
};

/// A pool's own row of `show stat`; views into the reply. One that is `disabled` in the configuration has none.
struct PoolRow {
  std::string_view name;
  std::string_view algorithm;  // As `balance` has it, without `hash-type`; "none" where nothing is balanced.
  std::string_view cookie;     // Of persistence; empty without.
  std::uint32_t id = 0;        // HAProxy's number of it; 0 = not told.
  bool is_published = true;    // Since 3.4 frontends can be told to pass it over.
};

/// The pools of `show stat -1 2 -1`, one by one.
class PoolReader {
 public:
  explicit PoolReader(std::string_view reply);
  [[nodiscard]] bool is_table() const { return is_table_; }
  [[nodiscard]] bool next(PoolRow& row);

 private:
  std::string_view rest_;
  std::array<std::size_t, 6> place_{};  // Of the columns.
  bool is_table_ = false;
};

/// `show ssl ca-file` and its like: whether the file is among those that HAProxy has loaded. Nothing when the reply is
/// no such list.
[[nodiscard]] std::optional<bool> has_tls_file(std::string_view reply, std::string_view path);

/// How HAProxy's last check of a server ended, in its words; views into the reply, empty where nothing is said.
struct CheckResult {
  std::string_view what;  // "Layer7 wrong status"
  std::string_view code;  // "404"
};
[[nodiscard]] CheckResult parse_check(std::string_view show_stat, std::string_view backend, std::string_view server);

/// The cookie's value that stands for the server; empty: HAProxy keeps no client to it. Nothing when no row is for it.
[[nodiscard]] std::optional<std::string_view> parse_cookie(std::string_view show_stat, std::string_view backend,
                                                           std::string_view server);

/// A server's own row of `show stat`, as the whole table would have it; `has_check` is not told. Nothing when the row
/// leaves open what the table would say: of a server that is down it hides whether somebody drains it.
struct OneServer {
  bool is_there = false;
  ServerRow row;
};
[[nodiscard]] std::optional<OneServer> parse_server(std::string_view show_stat, std::string_view backend,
                                                    std::string_view server);

/// What hangs on a server. Requests in flight are queued + sessions.
struct Counters {
  std::uint64_t queued = 0;    // qcur
  std::uint64_t sessions = 0;  // scur
  std::uint64_t used = 0;      // used_conn_cur
  std::uint64_t idle = 0;      // idle_conn_cur
};
/// From `show stat`; columns are found by their names, since their set differs between versions. Nothing when no row is
/// for `server` (ids are reused: the name decides) or a column is missing.
[[nodiscard]] std::optional<Counters> parse_counters(std::string_view reply, std::string_view backend,
                                                     std::string_view server);

/// By its row of `show stat`, failed checks have taken the server down at some time.
[[nodiscard]] bool was_down_by_check(std::string_view reply, std::string_view backend, std::string_view server);

}  // namespace shoal::haproxy
