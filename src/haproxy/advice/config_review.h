// ConfigReview holds the state that the haproxy.cfg checks in config_advice_*.cc share: the backends, their `server`
// lines, and the findings so far. The comments use three terms:
//   - A "slot" is a placeholder server, usually from `server-template`, that shoal assigns to a task.
//   - The "hold" is a rule that makes requests wait until a backend has servers.
//   - In a "hand-over", an old HAProxy process forwards requests to the new process after a reload.
#pragma once

#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/advice/config_advice.h"
#include "haproxy/advice/fix.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

/// AdviceText holds the text of a finding. In `seen` and `choice`, %0 stands for the section's name and %1 to %9 for
/// the arguments of `report`.
struct AdviceText {
  Severity severity;
  const char* seen;
  const char* matters;
  // Tells the operator what to do if the fix needs a human decision. It is null if the fix consists of automatic edits.
  const char* choice = nullptr;
  // True if the problem can trigger a crash bug in some HAProxy releases. `shoal doctor` adds a finding about the bug
  // if the release in use has it (Traits::fault).
  bool can_crash_haproxy = false;
};

/// This finding is about rules that only releases before 1.0.0 have shipped. No patch repairs them.
inline constexpr AdviceText kOutdatedRules = {
    Severity::kWarning, "the backend %0 has shoal's rules in the form of a release before 1.0.0",
    "requests can hang or reach the wrong server, and a client may get past your own rules",
    "apply `shoal doctor --diff` of shoal 1.0.0, or copy the rules from the shipped haproxy.cfg"};

/// ServerLine describes a `server` or `server-template` line.
struct ServerLine {
  enum class Kind : std::uint8_t {
    kStatic,
    kAdopted,   // The server matches haproxy.adopt, so shoal takes it over once a task has its address.
    kShoal,     // The server is a slot, or shoal wrote its line.
    kHandOver,  // The server connects to the new HAProxy process for the hand-over.
  };
  const ConfigLine* line = nullptr;
  Kind kind = Kind::kStatic;
  std::uint32_t count = 1;  // This is the number of servers that the line declares.
  std::uint32_t weight = 1;
  ServerWords words;                      // The options include those inherited from `default-server`.
  const ConfigLine* chosen_by = nullptr;  // For kHandOver, this is the `use-server` line that selects the server.

  [[nodiscard]] std::string_view address() const { return line->word(line->word(0) == "server" ? 2 : 3); }
  [[nodiscard]] bool is_foreign() const { return kind == Kind::kStatic || kind == Kind::kAdopted; }
  /// Returns true for a static or adopted server that takes part in normal load balancing.
  [[nodiscard]] bool shares_load() const;
  /// Returns true for a static or adopted server that is a usable `backup`.
  [[nodiscard]] bool is_static_backup() const;
};

/// ReviewedBackend describes a `backend` or `listen` section.
struct ReviewedBackend {
  const ConfigSection* section = nullptr;
  const BackendUse* use = nullptr;  // This is null if shoal does not manage the backend.
  std::vector<ServerLine> servers;
  ServerWords default_server;
  bool is_http = false;
  bool uses_slots = false;
  const ServerLine* in_file = nullptr;  // Points to the last line of Kind::kShoal, or is null if there is none.
  // True if a new HAProxy process has no active server in this backend until shoal adds servers.
  bool is_empty_at_start = false;
  // True if a frontend that routes here keeps idle client connections open in the old process after a reload.
  bool has_idle_clients = false;
  // Lists the frontends that route to this backend by name. A `listen` section with a `bind` lists itself too.
  std::vector<const ConfigSection*> frontends;
  const ConfigSection* hand_over_frontend = nullptr;

  /// Returns true if all static servers in use are `backup` servers. A single backup without a health check gives
  /// false, because it is probably an error page and not a worker.
  [[nodiscard]] bool has_only_backups() const;
};

class ConfigReview {
 public:
  ConfigReview(const Configuration& configuration, const SidecarUse& use) : config(configuration), sidecar(use) {}

  void read_backends();
  /// Returns null if no backend has that name.
  [[nodiscard]] ReviewedBackend* backend(std::string_view name);
  [[nodiscard]] ServerLine::Kind kind_of(std::string_view server_name) const;
  /// Returns the arguments of the `keyword` line that applies to the section, or an empty string if there is none.
  [[nodiscard]] std::string value(const ConfigSection& section, std::string_view keyword) const;
  /// Returns the lines of the section's `defaults`, followed by its own lines.
  [[nodiscard]] std::vector<const ConfigLine*> lines_of(const ConfigSection& section) const;
  [[nodiscard]] bool loads_state(const ConfigSection& section) const;
  /// Returns true if the section's `balance` algorithm lets HAProxy add servers and change weights at run time.
  [[nodiscard]] bool has_dynamic_balance(const ConfigSection& section) const;
  /// Returns false if the backend has no servers or tasks, and seems to exist only for statistics, fixed responses or a
  /// stick table.
  [[nodiscard]] bool forwards_requests(const ReviewedBackend& backend) const;
  /// Returns false for a TCP backend that no frontend routes to. Only SPOE, Lua or logging can use such a backend, and
  /// their connections do not run its rules.
  [[nodiscard]] bool gets_requests(const ReviewedBackend& backend) const {
    return backend.is_http || !backend.frontends.empty() || !dynamic_frontends.empty();
  }
  /// Returns true if the section (usually a `listen`) routes to other backends with `use_backend` or `default_backend`.
  [[nodiscard]] bool routes_elsewhere(const ConfigSection& section) const;
  /// Returns the frontends whose clients can reach a backend with tasks, directly or through another frontend of this
  /// HAProxy.
  [[nodiscard]] std::set<const ConfigSection*> frontends_of_tasks(bool only_http) const;
  /// Returns the `socket_key` of a server's address, with a UNIX socket path resolved inside HAProxy's chroot.
  [[nodiscard]] std::string socket_key_of(const ServerLine& server) const;
  /// Returns the section that contains `line`, which is `section` itself or a `defaults` section that it inherits from.
  [[nodiscard]] const ConfigSection& owner_of(const ConfigLine& line, const ConfigSection& section) const;
  /// Returns false if HAProxy's version is unknown.
  [[nodiscard]] bool is_at_least(Version version) const;
  /// Adds `lines` to the `global` section at the top of the file. If the file does not start with `global`, a new
  /// section is created there.
  void write_global(Fix& fix, std::string_view lines) const;
  /// Adds a finding, and returns a Fix to which the caller adds edits. An error is downgraded to a warning if we are
  /// not certain that we parsed the section or its `defaults` as HAProxy would.
  Fix report(const AdviceText& text, const ConfigSection& section, const ConfigLine& line,
             std::initializer_list<std::string_view> arguments = {});
  /// Adds a finding that does not affect the exit code of `shoal doctor`. Does nothing unless `sidecar.wants_hints` is
  /// set.
  void hint(const AdviceText& text, const ConfigSection& section, std::initializer_list<std::string_view> arguments);

  const Configuration& config;
  const SidecarUse& sidecar;
  std::vector<ReviewedBackend> backends;
  std::set<const ConfigLine*> hand_over_binds;
  // These frontends compute the backend's name at run time, so they may route to any backend.
  std::vector<const ConfigSection*> dynamic_frontends;
  std::vector<const ConfigLine*> stats_sockets;
  bool calls_hold = false;  // True if any rule calls the Lua hold, lua.shoal_hold or lua.shoal_hold_at_start.
  bool lacks_admin_socket = false;
  // True if requests must be held from the moment HAProxy starts, because a static server would otherwise get them
  // before shoal's servers are restored.
  bool must_start_held = false;
  /// This is the lowest `maxconn` that held requests could exhaust, or 0 if there is none.
  std::uint32_t low_maxconn = 0;
  std::vector<ConfigAdvice> findings;

 private:
  void read_servers(ReviewedBackend& backend) const;

  std::map<std::string_view, std::size_t> index_;
  const ConfigLine* chroot_ = config.chroot();
  // This is the first `global`, `defaults`, `frontend`, `backend` or `listen` section.
  const ConfigSection* first_section_ = nullptr;
  LinePlaces places_;
};

[[nodiscard]] std::string concat(std::initializer_list<std::string_view> parts);
/// Returns the word after the last occurrence of `keyword` in the line, or an empty string.
[[nodiscard]] std::string_view word_after(const ConfigLine& line, std::string_view keyword);
/// Appends `item` to a comma-separated list such as "a, b".
void add_to_list(std::string& list, std::string_view item);
/// Appends `keyword`, in backticks, to a comma-separated list.
void add_keyword(std::string& list, std::string_view keyword);
/// Quotes `text`, if necessary, so that it forms a single word in haproxy.cfg. `$` is not escaped, so HAProxy still
/// expands variables.
[[nodiscard]] std::string config_word(std::string_view text);
/// Returns the path in a UNIX socket address, or an empty string for any other kind of address.
[[nodiscard]] std::string_view socket_path(std::string_view address);
/// Normalizes a socket address for comparison. The result is a path (prefixed with `root`), `abns@NAME`, or HOST:PORT.
/// HOST is empty for loopback and wildcard addresses.
[[nodiscard]] std::string socket_key(std::string_view address, std::string_view root = {});
/// Parses a HAProxy time such as "5s". A number without a unit is in milliseconds.
[[nodiscard]] std::uint64_t milliseconds_of(std::string_view time);
/// Returns true if the section has `stick` rules whose table may survive a reload. A `stick-table` without `peers` does
/// not survive.
[[nodiscard]] bool sticks_across_reloads(const Configuration& config, const ConfigSection& section);

// Each function review_SUBJECT is defined in config_advice_SUBJECT.cc.
void review_options(ConfigReview& review);
void review_servers(ConfigReview& review);
void review_persistence(ConfigReview& review);
void review_hand_over(ConfigReview& review);
// This must run after review_hand_over, so that it can ignore the hand-over's frontends.
void review_routing(ConfigReview& review);
// All the remaining functions must run after review_routing.
void review_process(ConfigReview& review);
void review_idle_clients(ConfigReview& review);
void review_connection_limits(ConfigReview& review);
void review_guards(ConfigReview& review);
void review_retries(ConfigReview& review);
// This must run after review_connection_limits, which sets `low_maxconn`. The hold rules that we write for a HAProxy
// without Lua depend on that value.
void review_hold(ConfigReview& review);
// This must run after review_hold, whose fixes may already load the script hold.lua.
void review_requests(ConfigReview& review);
// This must run after review_hold and review_retries, whose rules must come first in the file.
void review_old_process(ConfigReview& review);

}  // namespace shoal::haproxy
