// Works out which frontends route to each backend. It reports a backend with tasks that nothing routes to, and a static
// server that a task cannot replace because the server's port depends on the port that the client connected to.
#include "haproxy/advice/config_review.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kNotRouted = {
    Severity::kWarning, "the backend %0 has tasks, but no `use_backend` or `default_backend` leads to it",
    "its tasks get no requests", "write `use_backend %0 if CONDITION` or `default_backend %0` into a frontend"};

constexpr AdviceText kFollowsClientsPort = {
    Severity::kWarning,
    "`server %1` of the backend %0 takes its port from the client's connection, and several ports lead there",
    "a task in its place gets the connections for all of them on one port",
    "give each port a backend of its own, or keep the line"};

/// Returns the port of `address`, or an empty string if it has none.
std::string_view port_in(std::string_view address) {
  const std::size_t colon = address.rfind(':');
  return colon == std::string_view::npos || address.ends_with(']') ? "" : address.substr(colon + 1);
}

/// Maps each frontend to its port, or to "-" if it listens on several ports.
using FrontendPorts = std::map<const ConfigSection*, std::string>;

void add_port(std::string& only, std::string_view port) {
  if (!port.empty()) only = (only.empty() || only == port) && port.find('-') == std::string_view::npos ? port : "-";
}

void review_ports(ConfigReview& review, const ReviewedBackend& backend, FrontendPorts& ports) {
  std::string only;
  for (const ConfigSection* frontend : backend.frontends) add_port(only, ports[frontend]);
  if (only != "-") return;
  for (const ServerLine& server : backend.servers) {
    const std::string_view address = server.address();
    const std::string_view port = port_in(address);
    // Skip SRV names (which begin with "_") and variables, because they can supply a port that the line does not show.
    if (!server.shares_load() || address.starts_with('_') ||
        socket_key(address).find_first_of("/@$") != std::string::npos)
      continue;
    if (!port.empty() && port[0] != '+' && port[0] != '-') continue;
    review.report(kFollowsClientsPort, *backend.section, *server.line, {server.line->word(1)});
    return;
  }
}

/// Returns true if the frontend has a `bind` for clients. `hand_over_binds` do not count, because they only receive the
/// requests that an old HAProxy process forwards after a reload.
bool serves_clients(const ConfigReview& review, const ConfigSection& frontend) {
  const auto binds = review.config.find_all(frontend, "bind");
  for (const ConfigLine* bind : binds) {
    if (!review.hand_over_binds.contains(bind)) return true;
  }
  // A `frontend` that seems to have no `bind` may have it in a conditional block.
  return binds.empty() && frontend.kind == SectionKind::kFrontend;
}

/// Returns true if the line lets HAProxy use a backend without a visible routing rule, as Lua scripts and SPOE can.
bool may_use_any_backend(const ConfigLine& line) {
  if (line.word(0).starts_with("lua-load")) return !line.word(1).ends_with("hold.lua");
  return line.starts_with("filter spoe") || line.mentions("backend@");
}

/// Records the frontend in each backend that it routes to. If a backend's name is computed, the constant text before
/// its first `%` or `$` is added to `prefixes`.
void add_routes(ConfigReview& review, const ConfigSection& frontend, std::set<std::string_view>& prefixes) {
  std::vector<const ConfigLine*> routes = review.config.find_all(frontend, "use_backend");
  const ConfigLine* const fallback = review.config.find(frontend, "default_backend");
  if (fallback != nullptr) routes.push_back(fallback);
  const auto add = [&](std::string_view name) {
    if (ReviewedBackend* const backend = review.backend(name)) backend->frontends.push_back(&frontend);
  };
  if (frontend.is_backend()) add(frontend.name);
  bool is_dynamic = false;
  for (const ConfigLine* route : routes) {
    const std::string_view name = route->word(1);
    const std::size_t computed = name.find_first_of("%$");
    if (computed == std::string_view::npos) {
      add(name);
    } else {
      prefixes.insert(name.substr(0, computed));
      is_dynamic = true;
    }
  }
  if (is_dynamic) review.dynamic_frontends.push_back(&frontend);
}

}  // namespace

void review_routing(ConfigReview& review) {
  std::set<std::string_view> prefixes;
  FrontendPorts ports;
  if (!review.config.unresolved().empty()) prefixes.insert("");
  for (const ConfigSection& section : review.config.sections()) {
    for (const ConfigLine& line : section.lines) {
      if (may_use_any_backend(line)) prefixes.insert("");
    }
    if (section.is_frontend() && serves_clients(review, section) &&
        review.config.find(section, "disabled") == nullptr) {
      add_routes(review, section, prefixes);
      for (const ConfigLine* bind : review.config.find_all(section, "bind")) {
        for (const std::string& address : split_list(bind->word(1), ',')) add_port(ports[&section], port_in(address));
      }
    }
  }
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use != nullptr && backend.use->replaces_servers) review_ports(review, backend, ports);
    if (backend.use == nullptr || backend.use->tasks == 0 || !backend.frontends.empty()) continue;
    const std::string_view name = backend.section->name;
    bool may_be_computed = false;
    for (std::size_t size = 0; size <= name.size(); ++size) may_be_computed |= prefixes.contains(name.substr(0, size));
    if (!may_be_computed) review.report(kNotRouted, *backend.section, backend.section->header);
  }
}

}  // namespace shoal::haproxy
