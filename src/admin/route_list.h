// Defines the API messages about routes, which `shoal routes` and `shoal explain` use. The field names are also the
// JSON keys, which must not change.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/states.h"

namespace shoal::admin {

struct RouteRow {
  std::string route;
  std::string backend;
  bool strip_prefix = false;
  std::string source;  // This is "tasks" or "settings", depending on where the route was declared.
  OpenEnum<RouteState> state;
  std::uint32_t tasks = 0;                               // This counts the tasks in the route's backend.
  std::optional<std::int64_t> certificate_expires_ms{};  // This is a Unix time.
  // If clients cannot use HTTPS for the route's host, these give the state as in `shoal certificates`, and the reason.
  std::optional<std::string> certificate_state{};
  std::optional<std::string> certificate_fault{};
  std::vector<std::string> options{};  // Each option has the form NAME=VALUE. A name may occur several times.
  bool ignores_options = false;        // True if this HAProxy cannot apply `options`.
  std::optional<std::string> maintenance_message{};  // This is set while the backend is in maintenance.
  // If the options make HAProxy answer all requests with 503, this gives the reason and the fix.
  std::optional<std::string> fault{};

  /// Returns the option's first value, or nullopt if the route lacks the option.
  [[nodiscard]] std::optional<std::string_view> option(std::string_view name) const;
  /// Replaces the values of the option request_header, because such a header often carries a secret to the workers.
  /// On a protected route, it also replaces the body of `respond` and the query of `redirect`.
  void hide_secrets();
};

/// RouteList is the response to GET /v1/routes.
struct RouteList {
  std::vector<RouteRow> routes;
};

/// RouteRemoval is the request body of POST /v1/routes/remove.
struct RouteRemoval {
  std::string route;
};

/// A RouteClaim is a route that a running `shoal task` process has requested for its backend, but has not been granted.
struct RouteClaim {
  std::string route;
  std::string backend;
  std::string address;  // The address identifies the task in the list of servers.
  // `refusal` explains why the route was denied. It is empty if the claim is still pending, or if the task is not
  // allowed to join its backend at all.
  std::string refusal;
  std::optional<bool> is_deferred{};  // This is set if the task gets the route only when its version gets a share.
};

/// RouteLookup describes how one proxy would handle a request for a given host and path. It is the response to POST
/// /v1/routes/lookup, which `shoal explain URL` sends.
struct RouteLookup {
  std::optional<RouteRow> route{};
  std::vector<std::string> nearest{};  // If no route matches, this lists the most similar routes.
  std::vector<RouteClaim> claims{};    // These routes would match the request if they were granted.
  // These routes would take the request instead of `route`, if it had the headers that their names give.
  std::vector<RouteRow> header_routes{};
  bool is_path_ambiguous = false;  // True if the path gets 400, because it may be another spelling of a protected one.
  std::string default_backend{};
  bool is_haproxy_gone = false;
  // True if the setting proxy.domains forbids tasks to request routes for the requested host.
  bool is_outside_domains = false;
  bool has_static_servers = false;  // True if the route's backend has enabled servers that shoal does not manage.

  // `is_proxy` is true if the response comes from `shoal proxy`, which writes HAProxy's configuration itself. The
  // remaining fields are set only in that case, because an ordinary sidecar does not know HAProxy's frontends.
  bool is_proxy = false;
  bool is_own_backend = false;  // True if the user defined the route's backend in the setting proxy.lines.sections.
  bool has_own_rules = false;   // True if the user added HAProxy rules that may respond to the request or divert it.
  bool is_behind_balancer = false;
  bool is_challenge = false;  // True if the path is an ACME challenge, and the proxy serves all of those itself.
  // True if the path is an ACME challenge, which follows the route unless it belongs to an order of the proxy.
  bool is_routed_challenge = false;
  std::uint16_t http_port = 0;  // A port is 0 if its protocol is off.
  std::uint16_t https_port = 0;
  bool has_certificate = false;
  bool is_ordered = false;  // True if the proxy orders the host's certificate, and so redirects it even without one.
  std::string certificate_fault{};  // This explains why HTTPS fails for the host. It is empty if HTTPS works.
  std::string certificate_fix{};
  std::string certificate_distrust{};  // This explains why HTTPS works only for clients that trust a further root.
};

template <typename V>
void visit(V& v, RouteClaim& x) {
  v("route", x.route);
  v("backend", x.backend);
  v("address", x.address);
  v("refusal", x.refusal);
  v("is_deferred", x.is_deferred);
}

template <typename V>
void visit(V& v, RouteLookup& x) {
  v("route", x.route);
  v("nearest", x.nearest);
  v("claims", x.claims);
  v("header_routes", x.header_routes);
  v("is_path_ambiguous", x.is_path_ambiguous);
  v("default_backend", x.default_backend);
  v("is_haproxy_gone", x.is_haproxy_gone);
  v("is_outside_domains", x.is_outside_domains);
  v("has_static_servers", x.has_static_servers);
  v("is_proxy", x.is_proxy);
  v("is_own_backend", x.is_own_backend);
  v("has_own_rules", x.has_own_rules);
  v("is_behind_balancer", x.is_behind_balancer);
  v("is_challenge", x.is_challenge);
  v("is_routed_challenge", x.is_routed_challenge);
  v("http_port", x.http_port);
  v("https_port", x.https_port);
  v("has_certificate", x.has_certificate);
  v("is_ordered", x.is_ordered);
  v("certificate_fault", x.certificate_fault);
  v("certificate_fix", x.certificate_fix);
  v("certificate_distrust", x.certificate_distrust);
}

template <typename V>
void visit(V& v, RouteRow& x) {
  v("route", x.route);
  v("backend", x.backend);
  v("strip_prefix", x.strip_prefix);
  v("source", x.source);
  v("state", x.state);
  v("tasks", x.tasks);
  v("certificate_expires_ms", x.certificate_expires_ms);
  v("certificate_state", x.certificate_state);
  v("certificate_fault", x.certificate_fault);
  v("options", x.options);
  v("ignores_options", x.ignores_options);
  v("maintenance_message", x.maintenance_message);
  v("fault", x.fault);
}

[[nodiscard]] std::string to_json(const RouteList& list);
/// Returns false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, RouteList& out);
[[nodiscard]] std::string to_json(const RouteLookup& lookup);
[[nodiscard]] bool from_json(std::string_view text, RouteLookup& out);
[[nodiscard]] std::string to_json(const RouteRemoval& request);
/// Returns an error message, or an empty string if the request is valid.
[[nodiscard]] std::string read_request(std::string_view text, RouteRemoval& out);

}  // namespace shoal::admin
