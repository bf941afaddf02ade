// Checks the hand-overs in haproxy.cfg. In a hand-over, an old HAProxy process forwards requests to the new process
// after a reload. The backend has a special `server` for this, which connects to a frontend of the new process. That
// frontend must lead back to the same backend, either directly or by reading a header that the old process sets.
#include <algorithm>
#include <utility>

#include "haproxy/advice/client_needs.h"
#include "haproxy/advice/config_review.h"
#include "haproxy/advice/hand_over_socket.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr std::string_view kBackendHeader = "Shoal-Backend";
constexpr const char* kLostAtReloads = "requests fail when one reload quickly follows another";
constexpr const char* kMisroutedAtReloads = "when one reload quickly follows another, requests reach another service";

constexpr AdviceText kHandOverHasWeight = {Severity::kError, "`server %1` of the backend %0 has a `weight`",
                                           "ordinary requests loop through the hand-over"};
constexpr AdviceText kHandOverTakesId = {
    Severity::kWarning, "`server %1` of the backend %0 has no `id`, and its stick table outlasts reloads",
    "it gets the id of a `server` line that is deleted, and the requests of that server's clients then fail"};
constexpr AdviceText kNobodyListens = {
    Severity::kError, "`server %1` of the backend %0 leads to %2, which no `bind` has", kLostAtReloads};
constexpr AdviceText kOutsideChroot = {
    Severity::kError, "`server %1` of the backend %0 cannot reach %2 from within the `chroot`", kLostAtReloads};
constexpr AdviceText kNotPermitted = {Severity::kWarning,
                                      "`server %1` of the backend %0 may not connect to %2 as the `user` of `global`",
                                      kLostAtReloads};
constexpr AdviceText kSharedSocket = {
    Severity::kError, "`server %1` of the backend %0 leads to %2, which both %3 and %4 `bind`", kMisroutedAtReloads,
    "give each of the two a socket of its own, or remove them with the hand-over's lines: `shoal doctor --diff` writes "
    "it anew"};
constexpr AdviceText kLeadsElsewhere = {
    Severity::kError, "`server %1` of the backend %0 leads through %2 and the frontend %3 to the backend %4",
    kMisroutedAtReloads};
constexpr AdviceText kLeadsNowhere = {
    Severity::kError, "`server %1` of the backend %0 leads to the frontend %2, which does not route back",
    kLostAtReloads};
constexpr AdviceText kHeaderNotSet = {
    Severity::kError, "`server %1` of the backend %0 leads to the frontend %2 without setting Shoal-Backend",
    "when one reload quickly follows another, requests fail, or reach the backend that the client names"};
constexpr const char* kDisturbsRule = "the backend %0 has a hand-over, but %1";
constexpr AdviceText kChosenByClients = {
    Severity::kError, kDisturbsRule,
    "a client can send requests through the hand-over, past the rules of any backend or round in a loop"};
constexpr AdviceText kChosenInVain = {Severity::kWarning, kDisturbsRule, "a request that names that server gets 503",
                                      "%2"};
constexpr AdviceText kCountedAsWorker = {Severity::kError, kDisturbsRule,
                                         "the rule gets a wrong number, usually -1, for every request"};
constexpr AdviceText kLoopsInGrace = {Severity::kError, kDisturbsRule,
                                      "at a reload or a stop, requests loop through the hand-over and fail"};
constexpr AdviceText kOpenToClients = {
    Severity::kError, "the frontend %0 routes by the header Shoal-Backend and has the `bind` %1",
    "a client that connects there can choose any backend", "keep one `bind` there, on a UNIX socket or 127.0.0.1"};
constexpr AdviceText kFallsToDefault = {
    Severity::kError, "the frontend %0 has a `default_backend`, and no `force-be-switch`",
    "a request that is handed over for a disabled or unpublished backend reaches another service"};
constexpr AdviceText kHandOverMismatch = {
    Severity::kError, "`server %1` of the backend %0 has `%2`, which its frontend %3 cannot answer", kLostAtReloads};
constexpr const char* kGetsFromDefaults = "`server %1` of the backend %0 gets `%2` from `default-server`";
constexpr AdviceText kHandOverIsDown = {Severity::kError, kGetsFromDefaults,
                                        "it stays down, so no request is handed over"};
constexpr AdviceText kHandOverHasNoKey = {Severity::kError, kGetsFromDefaults,
                                          "HAProxy can crash at its start when it hashes the address of a UNIX socket"};
constexpr AdviceText kHandOverBySocks = {
    Severity::kError, kGetsFromDefaults,
    "requests that are handed over go to the SOCKS proxy, and not to the next process"};

struct Listener {
  const ConfigSection* frontend = nullptr;
  const ConfigLine* bind = nullptr;
  const ConfigSection* rival = nullptr;  // This is another frontend that binds the same socket, or null.
};

struct FrontendRoutes {
  bool reads_header = false;
  bool reads_bind_name = false;
  bool is_computed = false;
  bool expects_proxy = false;  // True if the frontend accepts the PROXY protocol through an `expect-proxy` rule.
  std::set<std::string_view> backends;
};

/// Returns true if the `bind` is on a UNIX socket or a loopback address.
bool is_private(const ConfigLine& bind) {
  const std::string_view address = bind.word(1);
  const auto has = [&](std::string_view text) { return address.find(text) != std::string_view::npos; };
  return !has(":") || has("127.") || has("::1:") || has("[::1]") || has("localhost");
}

class HandOverReview {
 public:
  explicit HandOverReview(ConfigReview& review)
      : review_(review),
        client_needs_(review),
        unix_bind_(review.config.find_global("unix-bind")),
        chroot_(review.config.chroot()),
        user_(review.config.find_global("user")) {
    if (user_ == nullptr) user_ = review.config.find_global("uid");
    for (const ConfigSection& section : review.config.sections()) {
      if (!section.is_frontend() || review.config.find(section, "disabled") != nullptr) continue;
      for (const ConfigLine* bind : review.config.find_all(section, "bind")) add_listeners(section, *bind);
    }
  }

  void check(ReviewedBackend& backend, const ServerLine& server) {
    const ConfigSection& section = *backend.section;
    const std::string_view name = server.line->word(1);
    const std::string_view address = server.line->word(2);
    const std::string key = socket_key(address, chroot_ == nullptr ? "" : chroot_->word(1));
    is_certain_ = true;
    check_rules(backend, server);
    if (server.weight > 0) report(kHandOverHasWeight, backend, server, {name}).append(*server.line, "weight 0");
    if (!server.words.has("id") && sticks_across_reloads(review_.config, section))
      report(kHandOverTakesId, backend, server, {name}).append(*server.line, kHandOverId);
    check_inherited(backend, server);
    check_socks(backend, server);
    auto found = listeners_.find(key);
    const bool is_reachable = found != listeners_.end();
    if (!is_reachable) found = listeners_.find(socket_key(address));
    if (found == listeners_.end()) {
      const bool is_local = key.starts_with('/') || key.starts_with(':') || key.starts_with("abns");
      if (is_local && review_.config.unresolved().empty())
        remove_hand_over(report(kNobodyListens, backend, server, {name, address}), server);
      return;
    }
    const Listener& listener = found->second;
    const ConfigSection& frontend = *listener.frontend;
    backend.hand_over_frontend = &frontend;
    if (is_private(*listener.bind)) review_.hand_over_binds.insert(listener.bind);
    is_certain_ = frontend.is_certain && listener.bind->is_certain;
    if (!is_reachable) {
      is_certain_ &= chroot_->is_certain;
      const HandOverSocket socket(review_, frontend.name);
      Fix fix = report(kOutsideChroot, backend, server, {name, address});
      fix.replace_word(*listener.bind, 1, socket.bind).replace_word(*server.line, 2, socket.server);
      if (!socket.note.empty()) fix.note(socket.note);
    } else if (key.starts_with('/') && !user_may_connect(*listener.bind)) {
      report(kNotPermitted, backend, server, {name, address})
          .append(*listener.bind, concat({user_->word(0), " ", config_word(user_->word(1))}))
          .note("restart HAProxy: a reload keeps the socket as it is");
    }
    if (listener.rival != nullptr) {
      is_certain_ &= listener.rival->is_certain;
      report(kSharedSocket, backend, server, {name, address, frontend.name, listener.rival->name});
      return;
    }
    const FrontendRoutes& routes = routes_of(frontend, *listener.bind);
    check_protocol(backend, server, listener, routes);
    if (routes.reads_header) {
      if (!sets_header(backend, *server.chosen_by))
        remove_hand_over(report(kHeaderNotSet, backend, server, {name, frontend.name}), server);
    } else if (routes.reads_bind_name) {
      const std::string_view named = word_after(*listener.bind, "name");
      if (named != section.name)
        remove_hand_over(report(kLeadsElsewhere, backend, server, {name, address, frontend.name, named}), server);
    } else if (routes.backends.empty() && !routes.is_computed) {
      remove_hand_over(report(kLeadsNowhere, backend, server, {name, frontend.name}), server);
    } else if (!routes.is_computed && !routes.backends.contains(section.name)) {
      remove_hand_over(
          report(kLeadsElsewhere, backend, server, {name, address, frontend.name, *routes.backends.begin()}), server);
    }
  }

 private:
  /// Reports the operator's rules that treat the hand-over's server as a worker, and the global `grace`.
  void check_rules(const ReviewedBackend& backend, const ServerLine& server) {
    const ClientNeed need = client_needs_.against_server(backend);
    if (need.kind == ClientNeed::Kind::kNone) return;
    const bool is_chosen = need.cause == ClientNeed::Cause::kComputedServer;
    if (is_chosen && drops_clients_header(backend)) {
      report(kChosenInVain, backend, server, {need.reason(), need.remedy()});
      return;
    }
    const AdviceText& other = need.cause == ClientNeed::Cause::kGrace ? kLoopsInGrace : kCountedAsWorker;
    Fix fix = report(is_chosen ? kChosenByClients : other, backend, server, {need.reason()});
    fix.remove(*server.line).remove(*server.chosen_by);
    // Without the hand-over, the old process must follow the clients' cookies itself.
    for (const ConfigLine* rule : review_.config.find_all(*backend.section, "ignore-persist if")) {
      if (rule->text(2) == kIsStale || rule->text(2) == kIsStranded) fix.remove(*rule);
    }
    fix.note("to keep the hand-over instead, " + need.remedy());
  }

  /// Returns true if no request can leave the backend's rules with a Shoal-Backend header from its client.
  [[nodiscard]] bool drops_clients_header(const ReviewedBackend& backend) const {
    for (const ConfigLine* line : review_.lines_of(*backend.section)) {
      if (line->text() == kBackendHeaderGuard) return backend.is_http;
      if (line->starts_with("http-request allow") && line->text(3) != kCameFromOld) break;
    }
    return false;
  }

  void check_inherited(const ReviewedBackend& backend, const ServerLine& server) {
    const auto undo = [&](const AdviceText& text, std::string_view keyword, std::string_view value, const char* words) {
      const ServerWord* const word = server.words.find(keyword);
      if (word != nullptr && word->value.find(value) != std::string::npos && backend.default_server.has(keyword))
        report(text, backend, server, {server.line->word(1), keyword}).append(*server.line, words);
    };
    undo(kHandOverIsDown, "disabled", "", "enabled");
    undo(kHandOverIsDown, "init-state", "down", "init-state up");
    undo(kHandOverHasNoKey, "hash-key", "addr", "hash-key id");
  }

  /// Reports a hand-over server that inherits `socks4`. No keyword turns `socks4` off again, so the fix moves it from
  /// `default-server` to the other `server` lines. The check is skipped if shoal's servers have no line in the file to
  /// which the option could move.
  void check_socks(const ReviewedBackend& backend, const ServerLine& server) {
    const auto inherits = [](const ServerLine& one) {
      return one.words.has("socks4") && word_after(*one.line, "socks4").empty();
    };
    if (!inherits(server) || backend.in_file == nullptr || std::exchange(has_moved_socks_, true)) return;
    Fix fix = report(kHandOverBySocks, backend, server, {server.line->word(1), "socks4"});
    for (const ConfigSection& section : review_.config.sections()) {
      for (const ConfigLine& line : section.lines) {
        if (line.word(0) == "default-server" && !word_after(line, "socks4").empty()) fix.replace(line, "socks4", 1, "");
      }
    }
    for (const ReviewedBackend& other : review_.backends) {
      for (const ServerLine& heir : other.servers) {
        if (heir.kind != ServerLine::Kind::kHandOver && inherits(heir))
          fix.append(*heir.line, "socks4 " + config_word(heir.words.find("socks4")->value));
      }
    }
  }

  void add_listeners(const ConfigSection& frontend, const ConfigLine& bind) {
    const std::string_view prefix = unix_bind_ == nullptr ? "" : word_after(*unix_bind_, "prefix");
    for (std::string_view rest = bind.word(1); !rest.empty();) {
      const std::string_view address = rest.substr(0, rest.find(','));
      rest.remove_prefix(std::min(rest.size(), address.size() + 1));
      Listener& listener = listeners_.emplace(socket_key(address, prefix), Listener{&frontend, &bind}).first->second;
      if (listener.frontend != &frontend) listener.rival = &frontend;
    }
  }

  /// Returns true if HAProxy's configured user may connect to the UNIX socket. HAProxy creates the socket as root,
  /// before it drops privileges.
  [[nodiscard]] bool user_may_connect(const ConfigLine& bind) const {
    if (user_ == nullptr || is_one_of(user_->word(1), "root 0")) return true;
    const auto option = [&](std::string_view keyword) {
      const std::string_view own = word_after(bind, keyword);
      return own.empty() && unix_bind_ != nullptr ? word_after(*unix_bind_, keyword) : own;
    };
    if (!option("user").empty() || !option("uid").empty()) return true;
    // The octal mode is parsed as a decimal number, so `% 10` extracts one permission digit.
    const std::uint32_t mode = leading_number(option("mode"));
    const bool has_group = !option("group").empty() || !option("gid").empty();
    return (mode % 10 & 2) != 0 || (has_group && (mode / 10 % 10 & 2) != 0);
  }

  const FrontendRoutes& routes_of(const ConfigSection& frontend, const ConfigLine& hand_over_bind) {
    const auto [entry, is_new] = routes_.try_emplace(&frontend);
    FrontendRoutes& routes = entry->second;
    if (!is_new) return routes;
    routes.reads_bind_name = routes_by_bind_name(review_.config, frontend);
    bool is_decided = false;
    for (const ConfigLine* line : review_.lines_of(frontend)) {
      routes.reads_header |= line->mentions("hdr(Shoal-Backend");
      routes.expects_proxy |= line->mentions("expect-proxy");
      if (line->word(0) != "use_backend" || is_decided) continue;
      routes.is_computed |= line->word(1).find_first_of("%$") != std::string_view::npos;
      routes.backends.insert(line->word(1));
      is_decided = line->words.size() == 2;
    }
    const ConfigLine* const fallback = review_.config.find(frontend, "default_backend");
    if (!is_decided && fallback != nullptr) routes.backends.insert(fallback->word(1));
    if (!is_decided && fallback == nullptr && frontend.is_backend()) routes.backends.insert(frontend.name);
    if (routes.reads_header && fallback != nullptr && review_.is_at_least({3, 4}) &&
        review_.config.find(frontend, "force-be-switch") == nullptr) {
      review_.report(kFallsToDefault, frontend, frontend.header).write(frontend, "force-be-switch if TRUE");
    }
    for (const ConfigLine* bind : review_.config.find_all(frontend, "bind")) {
      if (!routes.reads_header || (bind == &hand_over_bind && is_private(*bind))) continue;
      review_.report(kOpenToClients, frontend, *bind, {bind->word(1)});
    }
    return routes;
  }

  /// Returns true if the backend sets the header Shoal-Backend on every request that it hands over, so that a client
  /// cannot supply its own value. An unconditional `set-header` rule ensures that. We trust a conditional rule only if
  /// `use-server` tests txn.shoal_next, because in the lines that shoal writes, both rules depend on that variable.
  [[nodiscard]] bool sets_header(const ReviewedBackend& backend, const ConfigLine& use_server) const {
    for (const ConfigLine* line : review_.config.find_all(*backend.section, "http-request set-header")) {
      if (line->word(2) != kBackendHeader) continue;
      return backend.is_http && (line->words.size() == 4 || use_server.mentions("shoal_next"));
    }
    return false;
  }

  /// Reports options of the hand-over server that the receiving frontend cannot handle. They are usually inherited from
  /// `default-server`.
  void check_protocol(const ReviewedBackend& backend, const ServerLine& server, const Listener& listener,
                      const FrontendRoutes& routes) {
    const auto mismatch = [&](std::string_view has) {
      return report(kHandOverMismatch, backend, server, {server.line->word(1), has, listener.frontend->name});
    };
    const std::vector<std::string>& bind = listener.bind->words;
    if (server.words.has("ssl") && std::find(bind.begin(), bind.end(), "ssl") == bind.end())
      mismatch("ssl").append(*server.line, "no-ssl");
    if (server.words.has("check") && routes.reads_header &&
        review_.config.find(*backend.section, "option httpchk") != nullptr) {
      mismatch("check").append(*server.line, "no-check");
    }
    if (server.line->mentions("send-proxy") && !listener.bind->mentions("accept-proxy") && !routes.expects_proxy) {
      mismatch("send-proxy-v2").append(*listener.bind, "accept-proxy");
    }
  }

  Fix report(AdviceText text, const ReviewedBackend& backend, const ServerLine& server,
             std::initializer_list<std::string_view> arguments) {
    if (!is_certain_) text.severity = Severity::kWarning;
    return review_.report(text, *backend.section, *server.line, arguments);
  }

  ConfigReview& review_;
  const ClientNeeds client_needs_;
  const ConfigLine* unix_bind_;
  const ConfigLine* chroot_;
  const ConfigLine* user_;
  std::map<std::string, Listener> listeners_;
  std::map<const ConfigSection*, FrontendRoutes> routes_;
  bool has_moved_socks_ = false;
  // False if we are unsure how the receiving frontend is configured. Errors are then downgraded to warnings.
  bool is_certain_ = true;
};

}  // namespace

void review_hand_over(ConfigReview& review) {
  HandOverReview hand_over(review);
  for (ReviewedBackend& backend : review.backends) {
    for (const ServerLine& server : backend.servers) {
      if (server.kind == ServerLine::Kind::kHandOver) hand_over.check(backend, server);
    }
  }
}

}  // namespace shoal::haproxy
