// RouteRules writes the parts of the proxy's haproxy.cfg that implement route options. The rules are the same for all
// routes. They read the options from the route's value in the map (route/proxy_map.h), which the variable
// txn.shoal_options holds. If HAProxy lacks Lua, only strip_prefix is implemented.
//
// The checks run in the frontend, so that they also protect the backends that users define themselves.
#pragma once

#include <string>
#include <string_view>

#include "proxy/config_lines.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

/// This condition holds in a HAProxy process that a reload has replaced. Its map is no longer updated.
inline constexpr std::string_view kIsReplaced = "{ stopping } { var(proc.shoal_replaced) -m found }";
inline constexpr std::string_view kIsGrpc = "{ req.hdr(content-type) -m beg application/grpc }";
/// HAProxy closes the idle connections of all servers in one periodic job. A server with the default delay of 5 s would
/// postpone that job, and a worker could then close a connection just as a POST is sent on it.
inline constexpr std::string_view kQuickPurge = "pool-purge-delay 100ms";
/// This expression gives the options that a backend needs. It leaves out the headers, which may be long.
inline constexpr std::string_view kShortOptions = "var(txn.shoal_options),regsub(&re[a-z]+_header=[^&]*,,g)";
/// This action counts a request that fails before it reaches its route's backend (haproxy/runtime/failure_table.h).
inline constexpr std::string_view kCountFailure =
    "http-request track-sc2 var(txn.shoal_route),field(1,/) table shoal_closed";
inline constexpr std::string_view kAccessLogLines =
    "log stdout format raw daemon info\noption httplog\noption dontlognull\ncapture request header Host len 255";

/// Returns the condition that the request's route has the option.
[[nodiscard]] std::string has_option(std::string_view name);
/// Returns the expression for the option's value in the request's route.
[[nodiscard]] std::string option_value(std::string_view name);
/// Returns the embedded script proxy/routes.lua.
[[nodiscard]] std::string_view routes_script_text();

inline constexpr std::string_view kSmallRetryCopies =
    "# Without this option, HAProxy copies a whole buffer for each request that it may repeat.\n"
    ".if version_atleast(3.4)\n"
    "option use-small-buffers l7-retries\n"
    ".endif";

class RouteRules {
 public:
  /// Says which of HAProxy's settings the user's lines leave as they are.
  struct Untouched {
    // kCountFailure needs the last of HAProxy's three stick counters.
    bool stick_counters = true;
    // With shoal's tune.bufsize and tune.maxrewrite, the headers that a route adds always fit into the buffer.
    bool buffers = true;
    // routes.lua can reuse its sockets only if each thread has its own copy of the script.
    bool script_per_thread = true;
    // The option rate_limit needs a stick counter, such as "sc0". This is empty if the user's lines have all of them.
    std::string_view rate_counter{};
  };
  /// `options` and `out` must outlive this object.
  RouteRules(const ConfigOptions& options, ConfigLines& out, Untouched untouched)
      : options_(options),
        out_(out),
        count_failure_(untouched.stick_counters ? kCountFailure : ""),
        has_own_reserve_(untouched.buffers),
        has_script_per_thread_(untouched.script_per_thread),
        rate_counter_(untouched.rate_counter) {}

  /// Writes the rules that follow a frontend's lookup of the route. `may_divert` is true if the frontend has the user's
  /// own `use_backend` lines.
  void write_request_rules(bool may_divert);
  void write_response_rules();
  /// Writes the rules that give responses the headers of the option cors. They must follow all of the user's lines.
  void write_cors_headers();
  /// Writes the `use_backend` line for routes that only redirect.
  void write_switches();
  /// Writes the backend rules that must precede the hand-over to the next HAProxy process.
  void write_connection_rules();
  void write_backend_rules();
  void write_cookie(std::string_view backend, bool has_own_key);
  /// Writes the rule that counts a failure for the route's backend, for a request that is in another backend.
  void write_failure_count(std::string_view unless);
  void write_sections(const MemoryBudget& budget, bool has_local_peers);

 private:
  /// Writes the lines of an option's row, with @has and @value filled in.
  void write_rules_of(std::string_view option, std::string_view rules);
  [[nodiscard]] std::string guard_lookup() const;
  void write_check(const route::OptionSpec& option);
  void write_header_edits();
  void write_edit_actions(std::string_view stage, std::string_view option);
  void write_passing_on();
  void write_path_check();
  void write_address_digits();
  void write_rate_check();
  void write_redirect_backend();

  const ConfigOptions& options_;
  ConfigLines& out_;
  const std::string_view count_failure_;
  const bool has_own_reserve_;
  const bool has_script_per_thread_;
  const std::string_view rate_counter_;
};

}  // namespace shoal::proxy
