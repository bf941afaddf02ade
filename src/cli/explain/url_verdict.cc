#include "cli/explain/url_verdict.h"

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

#include "base/words.h"
#include "cli/control_text.h"
#include "cli/show/route_protection.h"
#include "cli/show/routes_text.h"
#include "cli/tasks/task_choice.h"
#include "route/answers.h"
#include "route/protection.h"
#include "route/route.h"

namespace shoal::cli {
namespace {

constexpr std::string_view kAwaitWorker =
    "wait for it; if it stays so, read the task's log, or run `shoal doctor` on its host";

class UrlJudge {
 public:
  UrlJudge(const route::Url& url, const admin::RouteLookup& lookup, const std::vector<admin::Server>& servers,
           const std::vector<admin::Member>& members)
      : url_(url), lookup_(lookup), servers_(servers), members_(members) {}

  /// Checks the stages that a request passes through, in reverse order: from the backend to the client's connection.
  /// Each check may overwrite the result so far, so we end up with the first problem that a real request would hit.
  UrlVerdict judge() && {
    out_.route = lookup_.route;
    out_.nearest = lookup_.nearest;
    lookup_.route ? judge_backend(*lookup_.route) : judge_missing_route();
    if (lookup_.route) judge_options(*lookup_.route);
    for (const admin::RouteRow& row : lookup_.header_routes) out_.notes.push_back(header_route_note(row));
    add_claims();
    add_unannounced_tasks();
    if (lookup_.is_challenge) {
      conclude(UrlResult::kChallenge, 0, "the proxy answers this path itself, for ACME's challenges", "");
    }
    if (lookup_.is_routed_challenge) {
      out_.notes.emplace_back("if the token belongs to one of the proxy's own ACME orders, the proxy answers instead");
    }
    if (lookup_.is_proxy) {
      judge_connection();
    } else {
      out_.notes.emplace_back("this holds only if your haproxy.cfg uses haproxy.route_map as the manual shows");
    }
    if (lookup_.is_haproxy_gone) {
      out_.redirect.clear();
      conclude(UrlResult::kNotListening, 0, "nothing listens on HAProxy's socket, so HAProxy is probably not running",
               "run `shoal doctor` on its host");
    }
    if (lookup_.has_own_rules) {
      out_.notes.emplace_back("your own lines have rules for requests, which may change the answer");
    }
    if (out_.result == UrlResult::kRedirected) out_.location = location();
    return std::move(out_);
  }

 private:
  void conclude(UrlResult result, int status, std::string_view reason, std::string_view fix) {
    if (out_.status != 0 && status == 0) out_.notes.push_back("besides, " + out_.reason);
    out_.result = result;
    out_.status = status;
    out_.reason = reason;
    out_.fix = fix;
  }

  [[nodiscard]] bool names_backend(const admin::Member& member, std::string_view backend) const {
    for (std::string_view rest = tag_of(member, admin::kBackendsTag); !rest.empty();) {
      const std::string_view name = take_word(rest);
      if (name == admin::kDefaultBackend ? lookup_.default_backend == backend : name == backend) return true;
    }
    return false;
  }

  /// Adds a note if one of the backend's workers has failed. A task publishes the failure in a gossip tag, which
  /// remains visible after the task has exited.
  void note_failed_worker(std::string_view backend) {
    for (const admin::Member& member : members_) {
      const std::string_view failure = tag_of(member, admin::kFailureTag);
      if (failure.empty() || !names_backend(member, backend)) continue;
      return out_.notes.push_back("the last worker of the task " + member.name + " " +
                                  std::string(failure.substr(0, failure.rfind(" @"))) + "; read that task's log");
    }
  }

  /// Returns a task in `backend` whose worker is still starting, or null. An empty `backend` matches any backend.
  [[nodiscard]] const admin::Member* find_starting(std::string_view backend) const {
    for (const admin::Member& member : members_) {
      if (!is_living_task(member) || member.task_state() != admin::TaskState::kStarting) continue;
      if (backend.empty() || names_backend(member, backend)) return &member;
    }
    return nullptr;
  }

  static std::string starting_text(const admin::Member& task) {
    return "the task " + task.name + " is starting, and its worker is not ready yet";
  }

  void judge_backend(const admin::RouteRow& row) {
    std::size_t in_rotation = 0;
    for (const admin::Server& server : servers_) {
      if (server.pool != row.backend) continue;
      out_.servers.push_back(server);
      in_rotation += server.proxies_in_rotation > 0 ? 1 : 0;
    }
    if (row.state == admin::RouteState::kRemoving) out_.notes.emplace_back("the route is being removed");
    if (row.state == admin::RouteState::kAdding) {
      return conclude(UrlResult::kAdding, 0, "HAProxy does not have the route or its backend yet",
                      "try again in a moment; if it stays so, `shoal doctor` says why");
    }
    if (row.state == admin::RouteState::kHeld) {
      // kHeld means that an unready task is kept in rotation because no ready task is left. The sidecar cannot tell
      // whether that task is failing or stopping, so the message covers both cases.
      return conclude(UrlResult::kHeld, 0,
                      "no task is ready, so the request goes to one that haproxy.removal_floor keeps",
                      "start another task; the log of a held task says whether it is stopping, or why it fails");
    }
    if (in_rotation > 0 || (row.state == admin::RouteState::kActive && !lookup_.is_own_backend)) {
      return conclude(UrlResult::kServed, 0,
                      option(route::kAuth) ? "a worker gets the request if the authentication admits it"
                                           : "a worker gets the request, so a 404 or 503 comes from the application",
                      "");
    }
    if (lookup_.is_own_backend || lookup_.has_static_servers) {
      return conclude(UrlResult::kOwnLines, 0, "no task gets the request; your own lines for the backend decide", "");
    }
    judge_idle_backend(row);
  }

  /// Returns the value of an option that HAProxy applies to this request.
  [[nodiscard]] std::optional<std::string_view> option(std::string_view name) const {
    return lookup_.route && !lookup_.route->ignores_options ? lookup_.route->option(name) : std::nullopt;
  }

  [[nodiscard]] std::optional<route::Answer> answer() const {
    return route::answer_of(option(route::kRedirect).value_or(""), option(route::kRespond).value_or(""));
  }

  /// Is like conclude(), for an answer that keeps the request from reaching a fault that was found before.
  void intercept(UrlResult result, int status, std::string_view reason, std::string_view fix) {
    if (out_.status != 0) out_.notes.push_back("besides, " + out_.reason);
    conclude(result, status, reason, fix);
  }

  /// Goes through the options in the reverse order of their rules, which is that of route::option_table().
  void judge_options(const admin::RouteRow& row) {
    if (row.state == admin::RouteState::kAdding) return;
    if (const std::optional<route::Answer> own = answer()) {
      const bool redirects = !own->location.empty();
      out_.servers.clear();
      conclude(redirects ? UrlResult::kRedirected : UrlResult::kAnswered, own->status,
               redirects ? "the route has the option redirect" : "the route has the option respond", "");
    }
    if (row.fault)
      intercept(UrlResult::kClosed, 503, *row.fault, "do what the reason says; until then it stays closed");
    if (row.ignores_options && !row.fault) {
      out_.notes.emplace_back(
          "this HAProxy applies neither options nor a maintenance; that needs `shoal proxy` and Lua");
    }
    if (const auto names = option(route::kAuth); names && !row.fault) {
      out_.notes.push_back("a client must pass the authentication " + std::string(*names) +
                           ", or it gets 401 or the answer of the authentication server");
    }
    if (row.state == admin::RouteState::kMaintenance) {
      intercept(UrlResult::kMaintenance, 503,
                "an operator has put the route's backend into maintenance, with the message: " +
                    row.maintenance_message.value_or(""),
                "end that with `shoal ready --backend " + row.backend + "`");
    }
    if (option(route::kAddSlash) && url_.path == route::path_of(row.route) && !url_.path.ends_with('/')) {
      intercept(UrlResult::kRedirected, 308, "the route has the option add_slash", "");
    }
    if (const auto ranges = option(route::kAllow)) {
      out_.notes.push_back("a client whose address is not in " + std::string(*ranges) + " gets 403");
    }
    if (const auto host = option(route::kRedirectTo)) {
      int status = 308;
      const std::string_view written = option(route::kRedirectStatus).value_or("");
      std::from_chars(written.begin(), written.end(), status);
      out_.servers.clear();
      conclude(UrlResult::kRedirected, status, "a route of " + std::string(*host) + " has this host in redirect_from",
               "");
    }
    if (lookup_.is_path_ambiguous) {
      intercept(UrlResult::kAmbiguous, 400, "a worker might read this path as that of a route with another protection",
                "write the path as that route does, without dot segments, double slashes or needless escapes");
    }
  }

  [[nodiscard]] std::string location() const {
    route::Url target = url_;
    target.scheme = uses_https() ? "https" : "http";
    if (!out_.redirect.empty()) static_cast<void>(route::parse_url(out_.redirect, target));
    if (const auto host = option(route::kRedirectTo)) {
      target.host = *host;
    } else if (const std::optional<route::Answer> own = answer()) {
      target.path = own->location_for(lookup_.route->route, url_.path, url_.query);
      if (!target.path.starts_with('/')) return target.path;
      target.query.clear();
    } else {
      target.path += '/';
    }
    return target.text();
  }

  void judge_idle_backend(const admin::RouteRow& row) {
    std::size_t tasks = 0;
    std::size_t by_hand = 0;
    for (const admin::Server& server : out_.servers) {
      if (server.state == admin::ServerState::kGone || (server.node.empty() && server.key.empty())) continue;
      ++tasks;
      by_hand += server.by_hand ? 1 : 0;
    }
    note_failed_worker(row.backend);
    if (const admin::Member* const starting = find_starting(row.backend)) {
      conclude(UrlResult::kStarting, 503, starting_text(*starting), kAwaitWorker);
    } else if (tasks == 0 && row.tasks == 0) {
      conclude(UrlResult::kEmpty, 503, "the route's backend has no task; its tasks have ended, or none has been ready",
               "start a task for the backend " + row.backend + ", or remove the route " +
                   (row.source == "settings" ? "from proxy.routes" : "with `shoal routes --remove`"));
    } else if (tasks > 0 && by_hand == tasks) {
      conclude(UrlResult::kUnavailable, 503, "all tasks of the route's backend are drained or in maintenance",
               "put one back into rotation as its reason says, usually with `shoal ready NAME`");
    } else {
      conclude(UrlResult::kUnavailable, 503, "no task of the route's backend is in rotation",
               "mend what the tasks' reasons name, or start another task; `shoal explain NAME` has a task's history");
    }
  }

  void judge_missing_route() {
    std::string host;
    std::string fix = "start a task with --route " + url_.host;
    if (lookup_.is_outside_domains) fix = "add the host's domain to proxy.domains, and " + fix;
    if (!route::parse_host(url_.host, host).empty()) fix = "start a task with --route '*', which gets all other hosts";
    if (lookup_.nearest.empty()) return conclude(UrlResult::kNoRoute, 404, "the proxy has no route at all", fix);
    const std::string_view nearest = route::host_of(lookup_.nearest.front());
    const std::vector<std::string> hosts = route::hosts_covering(url_.host);
    const bool has_host = nearest != route::kAnyHost && std::find(hosts.begin(), hosts.end(), nearest) != hosts.end();
    if (!has_host && nearest.starts_with("*.")) {
      out_.notes.emplace_back("a wildcard stands for exactly one label, unless you write it as **");
    }
    if (!lookup_.header_routes.empty()) {
      return conclude(UrlResult::kNoRoute, 404, "the routes for this URL are only for requests with certain headers",
                      "send those headers, or " + fix);
    }
    if (has_host && route::is_exact(lookup_.nearest.front())) {
      out_.notes.emplace_back("an exact route matches only its own path, in which a final slash counts");
    }
    if (has_host && route::has_parameter(lookup_.nearest.front())) {
      out_.notes.emplace_back("a route has no parameters, so a segment that begins with a colon matches only itself");
    }
    conclude(UrlResult::kNoRoute, 404,
             has_host ? "the host has routes only for other paths; a path matches in whole segments, and case counts"
                      : "no route has this host",
             "correct the URL, or " + fix);
  }

  /// Reports a task that wants a route for this URL but has not been granted it. If no other route matches, `reason`
  /// becomes the explanation of the 404. Otherwise it is added as a note.
  void add_claim(UrlResult result, std::string reason, std::string_view fix) {
    if (out_.result != UrlResult::kNoRoute) return out_.notes.push_back(std::move(reason));
    out_.nearest.clear();
    conclude(result, 404, reason, fix);
  }

  void add_claims() {
    const TaskTable tasks(servers_);
    for (const admin::RouteClaim& claim : lookup_.claims) {
      std::string text = "the task at " + claim.address;
      std::string why = claim.refusal;
      bool is_refused = !why.empty();
      for (const admin::Server& server : servers_) {
        if (server.pool != claim.backend || server.address != claim.address) continue;
        text = "the task " + tasks.task_of(server);
        if (why.empty()) why = server.reason;
        is_refused = is_refused || server.state == admin::ServerState::kRefused;
      }
      if (claim.is_deferred && !is_refused) {
        add_claim(UrlResult::kStarting, text + " is on standby, and gets the route " + claim.route + " with a share",
                  "let its deployment finish, or give its version a share with `shoal share " + claim.backend + "`");
        continue;
      }
      text.append(is_refused ? " is refused: " : " waits for the route " + claim.route + ": ").append(why);
      add_claim(is_refused ? UrlResult::kRefused : UrlResult::kStarting, std::move(text),
                is_refused ? "do what the refusal says; the proxy then grants the route by itself" : kAwaitWorker);
    }
  }

  /// Reports starting tasks that will probably serve this URL. Until a task is ready, it publishes only its backends
  /// and not its routes. We can still guess the routes, because by default a backend is named after its route.
  void add_unannounced_tasks() {
    for (const std::string& better : route::routes_matching(url_.host + url_.path)) {
      if (lookup_.route && lookup_.route->route == better) return;
      const std::string backend = better == route::kAnyHost ? lookup_.default_backend : route::backend_name_of(better);
      if (backend.empty()) continue;
      note_failed_worker(backend);
      const admin::Member* const task = find_starting(backend);
      if (task == nullptr) continue;
      return add_claim(UrlResult::kStarting, starting_text(*task) + "; only then can it claim the route " + better,
                       kAwaitWorker);
    }
    if (const admin::Member* const task = find_starting({}); task != nullptr && out_.result == UrlResult::kNoRoute) {
      out_.notes.push_back(starting_text(*task) + "; its routes are not known until then");
    }
  }

  /// Returns true if the request would use HTTPS. A URL without a scheme normally means HTTP, as it does in curl. We
  /// assume HTTPS if such a URL has an HTTPS port, or if the proxy does not serve HTTP.
  [[nodiscard]] bool uses_https() const {
    if (!url_.scheme.empty()) return url_.scheme == "https";
    if (url_.port != 0 && url_.port == lookup_.http_port) return false;
    return lookup_.http_port == 0 || url_.port == 443 || (url_.port != 0 && url_.port == lookup_.https_port);
  }

  void judge_connection() {
    const bool is_https = uses_https();
    const std::string protocol = is_https ? "HTTPS" : "HTTP";
    const int served = is_https ? lookup_.https_port : lookup_.http_port;
    if (served == 0 && lookup_.is_behind_balancer) {
      return out_.notes.push_back("the proxy does not serve " + protocol + ", so your load balancer has to");
    }
    if (served == 0) {
      return conclude(UrlResult::kNotListening, 0, "the proxy does not serve " + protocol,
                      is_https ? "use http://, or turn HTTPS on with acme.email, proxy.ca or proxy.certificates"
                               : "use https://, or give proxy.http a port");
    }
    const int port = url_.port != 0 ? url_.port : is_https ? 443 : 80;
    const std::string elsewhere =
        "the proxy serves " + protocol + " on port " + std::to_string(served) + ", not on " + std::to_string(port);
    if (port != served && port == (is_https ? lookup_.http_port : lookup_.https_port)) {
      return conclude(UrlResult::kNotListening, 0, elsewhere, "change the URL's scheme or its port");
    }
    if (port != served && (url_.port != 0 || !url_.scheme.empty())) {
      out_.notes.push_back(elsewhere + "; the request reaches it only if something forwards that port");
    }
    if (!is_https) {
      if (!lookup_.has_certificate && !lookup_.is_ordered) return;
      if (lookup_.is_challenge || lookup_.is_routed_challenge || option(route::kPlainHttp)) return;
      route::Url target = url_;
      target.scheme = "https";
      // The proxy puts its HTTPS port into the redirect only if that port is not 443 and the request's Host header has
      // a port. A client that connects to port 80 sends no port in that header. Port 0 here means a URL without a port.
      target.port = port == 80 || lookup_.https_port == 443 ? std::uint16_t{0} : lookup_.https_port;
      out_.redirect = target.text();
    }
    if (!lookup_.certificate_distrust.empty()) {
      out_.notes.push_back("most clients refuse the host's certificate, because " + lookup_.certificate_distrust +
                           "; `shoal certificates` says what to do");
    }
    if (lookup_.certificate_fault.empty()) return;
    conclude(UrlResult::kNoCertificate, 0, lookup_.certificate_fault, lookup_.certificate_fix);
  }

  const route::Url& url_;
  const admin::RouteLookup& lookup_;
  const std::vector<admin::Server>& servers_;
  const std::vector<admin::Member>& members_;
  UrlVerdict out_{url_.text()};
};

}  // namespace

std::string_view to_text(UrlResult result) {
  static constexpr std::string_view kWords[] = {
      "served",    "own_lines", "challenge",   "redirected",     "answered",     "held",
      "adding",    "starting",  "maintenance", "unavailable",    "empty",        "closed",
      "ambiguous", "refused",   "no_route",    "no_certificate", "not_listening"};
  static_assert(std::size(kWords) == static_cast<std::size_t>(UrlResult::kNotListening) + 1);
  return kWords[static_cast<std::size_t>(result)];
}

UrlVerdict judge_url(const route::Url& url, const admin::RouteLookup& lookup, const std::vector<admin::Server>& servers,
                     const std::vector<admin::Member>& members) {
  return UrlJudge(url, lookup, servers, members).judge();
}

const UrlVerdict& worst_of(const std::vector<UrlVerdict>& verdicts) {
  const auto badness = [&verdicts](const UrlVerdict& one) {
    const route::Options own = one.route ? protection_of(*one.route) : route::Options();
    const auto is_stricter = [&own](const UrlVerdict& other) {
      return other.route && route::is_looser(own, protection_of(*other.route));
    };
    const bool is_open = one.result <= UrlResult::kHeld && std::any_of(verdicts.begin(), verdicts.end(), is_stricter);
    return std::tuple(is_open, is_open && !own.is_protected(), one.result);
  };
  return *std::max_element(verdicts.begin(), verdicts.end(),
                           [&](const UrlVerdict& a, const UrlVerdict& b) { return badness(a) < badness(b); });
}

}  // namespace shoal::cli
