// What `shoal routes` tells. The names of the JSON are these fields' names, and stay.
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
  std::string source;  // tasks, settings
  OpenEnum<RouteState> state;
  std::uint32_t tasks = 0;                               // Of its backend.
  std::optional<std::int64_t> certificate_expires_ms{};  // Unix time.
};

/// GET /v1/routes
struct RouteList {
  std::vector<RouteRow> routes;
};

/// POST /v1/routes/remove
struct RouteRemoval {
  std::string route;
};

/// A running task wants this route for its backend, and has not got it.
struct RouteClaim {
  std::string route;
  std::string backend;
  std::string address;  // This identifies the task's row among the servers.
  std::string refusal;  // This is empty if the claim only waits, or if the task may not join its backend.
};

/// What one proxy knows about a host and path. POST /v1/routes/lookup answers with it, for `shoal explain URL`.
struct RouteLookup {
  std::optional<RouteRow> route{};
  std::vector<std::string> nearest{};  // If no route matches, these are the most similar ones.
  std::vector<RouteClaim> claims{};    // Each would take the request if it were granted.
  std::string default_backend{};
  bool is_haproxy_gone = false;
  bool is_outside_domains = false;  // proxy.domains keeps tasks from claiming the host.
  bool has_static_servers = false;  // The route's backend has enabled servers that are not shoal's.

  bool is_proxy = false;        // A plain sidecar does not know its frontends, and has none of what follows.
  bool is_own_backend = false;  // proxy.lines.sections defines the route's backend.
  bool has_own_rules = false;   // The user's lines have rules that may answer or divert the request.
  bool is_behind_balancer = false;
  bool is_challenge = false;    // The proxy answers this path itself, for ACME.
  std::uint16_t http_port = 0;  // A port is 0 if its protocol is off.
  std::uint16_t https_port = 0;
  bool has_certificate = false;
  std::string certificate_fault{};  // This says why clients cannot use HTTPS with the host. It is empty if they can.
  std::string certificate_fix{};
};

template <typename V>
void visit(V& v, RouteClaim& x) {
  v("route", x.route);
  v("backend", x.backend);
  v("address", x.address);
  v("refusal", x.refusal);
}

template <typename V>
void visit(V& v, RouteLookup& x) {
  v("route", x.route);
  v("nearest", x.nearest);
  v("claims", x.claims);
  v("default_backend", x.default_backend);
  v("is_haproxy_gone", x.is_haproxy_gone);
  v("is_outside_domains", x.is_outside_domains);
  v("has_static_servers", x.has_static_servers);
  v("is_proxy", x.is_proxy);
  v("is_own_backend", x.is_own_backend);
  v("has_own_rules", x.has_own_rules);
  v("is_behind_balancer", x.is_behind_balancer);
  v("is_challenge", x.is_challenge);
  v("http_port", x.http_port);
  v("https_port", x.https_port);
  v("has_certificate", x.has_certificate);
  v("certificate_fault", x.certificate_fault);
  v("certificate_fix", x.certificate_fix);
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
}

[[nodiscard]] std::string to_json(const RouteList& list);
/// False when the text is no such list; then `out` may hold anything.
[[nodiscard]] bool from_json(std::string_view text, RouteList& out);
[[nodiscard]] std::string to_json(const RouteLookup& lookup);
[[nodiscard]] bool from_json(std::string_view text, RouteLookup& out);
[[nodiscard]] std::string to_json(const RouteRemoval& request);
/// Gives what is wrong, or nothing.
[[nodiscard]] std::string read_request(std::string_view text, RouteRemoval& out);

}  // namespace shoal::admin
