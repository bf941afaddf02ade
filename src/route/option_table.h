// Declares the options that a route can have. To add an option, add one row to the table in option_table.cc. Users can
// then give it in the settings task.route_option, task.service and proxy.routes, its value is sent to every proxy, and
// its rules appear in haproxy.cfg.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::route {

/// In files and on the wire, this option has an encoding of its own, such as the bare word "strip"
/// (see options.h). All other options are encoded as NAME=VALUE.
inline constexpr std::string_view kStripPrefix = "strip_prefix";
inline constexpr std::string_view kAddSlash = "add_slash";
inline constexpr std::string_view kAllow = "allow";
inline constexpr std::string_view kAuth = "auth";
inline constexpr std::string_view kCompress = "compress";
inline constexpr std::string_view kCors = "cors";
inline constexpr std::string_view kMaintenance = "maintenance";
inline constexpr std::string_view kMatch = "match";
inline constexpr std::string_view kMatchHeader = "match_header";
inline constexpr std::string_view kMaxBody = "max_body";
/// This pair holds the value of strip_prefix that one route has for itself. A proxy that ignored it would give the
/// worker wrong paths, so the name makes such a proxy refuse the task (see options.h).
inline constexpr std::string_view kOwnStrip = "require_strip";
inline constexpr std::string_view kPlainHttp = "plain_http";
inline constexpr std::string_view kRateLimit = "rate_limit";
inline constexpr std::string_view kRedirect = "redirect";
inline constexpr std::string_view kRedirectFrom = "redirect_from";
inline constexpr std::string_view kRedirectStatus = "redirect_status";
inline constexpr std::string_view kRedirectTo = "redirect_to";
inline constexpr std::string_view kRequestHeader = "request_header";
inline constexpr std::string_view kRespond = "respond";
inline constexpr std::string_view kResponseHeader = "response_header";
inline constexpr std::string_view kSticky = "sticky";
inline constexpr std::string_view kStripOnly = "strip_only";
inline constexpr std::string_view kTimeout = "timeout";

/// This value turns an option off. It is stored, because it can cancel a value that was given elsewhere.
inline constexpr std::string_view kOff = "off";

/// Holds the elements of an option's value. Most options have only one.
using Values = std::vector<std::string>;

struct OptionSpec {  // NOLINT(clang-analyzer-optin.performance.Padding): there are few rows, and they read best so.
  enum class Form : std::uint8_t {
    kOne,
    kBoolean,   // The TOML settings may give the value without quotes.
    kSet,       // The value is a comma-separated list, and the option may be repeated. The order does not matter.
    kSequence,  // Each repetition adds one element, which may contain commas. A later source adds to an earlier one.
  };
  /// These are the option's lines for the haproxy.cfg of `shoal proxy`. In them, @has stands for the condition that the
  /// request's route has the option, and @value for an expression that gives its value. Values come from the route map
  /// and are never written into haproxy.cfg, so they can change without a reload.
  struct Rules {
    std::string_view check{};   // These frontend rules may answer a request. They run in the order of the table.
    std::string_view change{};  // These frontend rules alter a request. They run after all checks, and only once.
    // These backend rules affect the connection to the worker. After a reload they may run in both HAProxy processes.
    std::string_view connection{};
    std::string_view backend{};  // These backend rules alter a request, and run only once.
  };

  std::string_view name;  // The name consists of lowercase letters, digits and underscores.
  /// Validates one element of the user's value, and returns an error message, or an empty string on success. Sets
  /// `value` to the element's normal form. Proxies validate `value` again, so the function must accept its own output.
  std::string (*parse)(std::string_view text, std::string& value) = nullptr;
  Form form = Form::kOne;
  /// If this is set, it combines the values of two tasks that disagree, and the result applies at once. Otherwise a
  /// route keeps its value for as long as any task declares it.
  Values (*stricter)(const Values& one, const Values& other) = nullptr;
  /// Returns the text that @value gives. By default, that is the percent-encoded elements, separated by commas.
  std::string (*for_haproxy)(const Values& values) = nullptr;
  Rules rules{};
  /// If true, the option keeps clients out. A route that has it is never served without it.
  bool protects = false;
  /// If true, every route of a backend has the option unless it says otherwise (service_options.h).
  bool is_of_service = false;
  /// If true, a task (an instance of the user's server) is rejected when other tasks of its backend serve the same
  /// route with a different value. Set this for options that change the requests that the servers receive.
  bool tasks_must_agree = false;
  bool is_internal = false;  // If true, shoal sets the option itself, and users cannot give it.
  bool takes_lines = false;  // If true, the user's text may have line ends and tabs, which `parse` must replace.

  [[nodiscard]] bool is_list() const { return form == Form::kSet || form == Form::kSequence; }
};

using OptionTable = std::span<const OptionSpec>;

[[nodiscard]] OptionTable option_table();
/// Returns null if there is no such option.
[[nodiscard]] const OptionSpec* find_option(std::string_view name);

}  // namespace shoal::route
