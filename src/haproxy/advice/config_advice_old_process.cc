// Checks what happens to requests that reach an old HAProxy process after a reload, when its server list may be stale.
// The fixes add the "hand-over": rules and a special `server` with which the old process forwards such requests to a
// frontend of the new process.
//
// The comments also mention the "hold", which is shoal's rule that makes requests wait until a backend has servers.
#include <algorithm>
#include <utility>

#include "haproxy/advice/client_needs.h"
#include "haproxy/advice/config_review.h"
#include "haproxy/advice/hand_over_socket.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kUsesStaleServers =
    "an idle keep-alive client stays with the old process after a reload, and its next request fails if the tasks were "
    "replaced";
constexpr const char* kFailsAtTwoReloads = "requests fail when one reload quickly follows another";
constexpr const char* kLacksHandOver =
    "the backend %0 has no hand-over, by which a replaced process passes requests on";
constexpr const char* kLacksHandOverServer =
    "the backend %0 has the rules of the hand-over, but no `use-server next` and `server next`";
constexpr const char* kHandsOverLate = "the backend %0 hands requests over only if the old process has no server";
constexpr const char* kIdleClientStrays =
    "after a reload an idle keep-alive client can reach another server than its own";
constexpr AdviceText kLosesCookie = {Severity::kWarning, "the backend %0 can hand a request over without its `cookie`",
                                     kIdleClientStrays};
constexpr AdviceText kLosesTable = {
    Severity::kWarning, "the backend %0 serves requests in a replaced process, which empties its `stick-table`",
    kIdleClientStrays};
constexpr AdviceText kFallsToStandIn = {
    Severity::kWarning, "the backend %0 hands nothing over while a `backup` server is up",
    "when one reload quickly follows another, connections that waited for shoal's servers go to the backup"};
constexpr AdviceText kExpiresCookie = {
    Severity::kWarning, "the `cookie` of the backend %0 has a date, which the hand-over cannot renew",
    "when one reload quickly follows another, clients lose the cookie and their server"};
constexpr AdviceText kRepeatsAddress = {
    Severity::kWarning, "`option forwardfor` of the backend %0 runs again for a request that is handed over",
    "workers get the client's address twice, which misleads those that count proxies"};
constexpr AdviceText kRulesRunTwice = {Severity::kWarning,
                                       "rules of the backend %0 run again for a request that is handed over",
                                       "it can be rewritten twice, or redirected because the next process sees no TLS"};
// In the next findings, %1 is ClientNeed::reason() and %2 is ClientNeed::remedy().
constexpr const char* kCannotHandOver = "the backend %0 can have no hand-over, because %1";
constexpr AdviceText kHandOverHasItsPrice = {Severity::kInfo, kCannotHandOver, kFailsAtTwoReloads,
                                             "the patch adds the hand-over if you %2"};
constexpr AdviceText kStrandsIdleClients = {Severity::kWarning, kCannotHandOver, kUsesStaleServers,
                                            "write `no option idle-close-on-response` into its frontends, or %2"};
constexpr const char* kHandsOverWithoutClient = "the backend %0 hands requests over, but %1";
constexpr const char* kHowToKeepClient =
    "%2; or remove the backend's hand-over, and write `no option idle-close-on-response` into its frontends";
constexpr AdviceText kHandOverMisleads = {
    Severity::kWarning, kHandsOverWithoutClient,
    "after a reload a request can be served without the client's TLS name, certificate or variables", kHowToKeepClient};
constexpr AdviceText kHandOverLosesAffinity = {Severity::kInfo, kHandsOverWithoutClient, kIdleClientStrays, "%2"};
constexpr AdviceText kHandOverHidesServer = {Severity::kInfo, kHandsOverWithoutClient,
                                             "after a reload a response can name the server `next`", "%2"};
constexpr std::string_view kFrontendHead =
    "# Receives the requests that a replaced HAProxy hands over. Never add a bind that clients can reach.\n"
    "frontend shoal-next";
// This frontend gets one `bind` line per TCP backend, named after the backend.
constexpr std::string_view kTcpFrontend =
    "# Receives the connections that a replaced HAProxy hands over. Each bind has the name of its backend.\n"
    "frontend shoal-next-tcp\n"
    "timeout client 24d\n"
    "tcp-request content set-var(txn.shoal_backend) so_name\n"
    "use_backend %[var(txn.shoal_backend)]\n";
constexpr std::string_view kReadsBackend =
    "http-request set-var(txn.shoal_backend) req.hdr(Shoal-Backend)\n"
    "http-request del-header Shoal-Backend\n";
constexpr std::string_view kRestoresCookies =
    "http-request set-header Cookie %[req.fhdr(Shoal-Cookie)] if { req.fhdr(Shoal-Cookie) -m found }\n"
    "http-request del-header Shoal-Cookie\n";

/// Returns the server options that cancel what the hand-over server would inherit from `default-server`.
std::string undo_defaults(const ServerWords& defaults) {
  std::string out = " no-check no-ssl";
  for (const char* keyword : {"agent-check", "backup", "check-ssl", "send-proxy", "tfo"}) {
    if (defaults.has(keyword)) out.append(" no-").append(keyword);
  }
  if (defaults.has("disabled")) out += " enabled";
  if (defaults.has("minconn")) out += " minconn 1000";
  if (const ServerWord* const proto = defaults.find("proto"); proto != nullptr && proto->value != "h2")
    out += " proto h1";
  return out;
}

/// Returns true if a hand-over needs no copy of the cookie. HAProxy leaves an inserted cookie in the request unless it
/// is `indirect`, and with the `ignore-persist` rule the old process leaves the response alone too.
bool hands_cookie_over(const ConfigReview& review, const ConfigSection& section, const ConfigLine& cookie) {
  if (!is_one_of("insert", cookie.text(2)) || is_one_of("indirect", cookie.text(2))) return false;
  const std::string alternative = concat({" || ", kIsStale});
  const auto rules = review.config.find_all(section, "ignore-persist if");
  return std::any_of(rules.begin(), rules.end(),
                     [&alternative](const ConfigLine* rule) { return rule->text(2).ends_with(alternative); });
}

/// Returns the places where a request can leave the `http-request` rules without an up-to-date copy of its cookies in
/// the header Shoal-Cookie. Each element is an `allow` rule, or null for the end of the rules.
std::vector<const ConfigLine*> exits_without_cookies(const ConfigReview& review, const ConfigSection& section) {
  std::vector<const ConfigLine*> exits;
  const ConfigLine* const cookie = review.config.find(section, "cookie");
  if (cookie == nullptr || hands_cookie_over(review, section, *cookie)) return exits;
  bool is_copied = false;
  for (const ConfigLine* line : review.lines_of(section)) {
    if (stage_of(*line) != Stage::kRequest) continue;
    if (is_one_of(line->word(2), "Shoal-Cookie Cookie cookie"))
      is_copied = line->starts_with("http-request set-header Shoal-Cookie");
    if (line->word(1) == "allow" && !runs_in_both_processes(*line) && !std::exchange(is_copied, true))
      exits.push_back(line);
  }
  if (!is_copied) exits.push_back(nullptr);
  return exits;
}

/// HandOverNeeds collects the settings from the whole file that the hand-over must take into account.
struct HandOverNeeds {
  void add(const ConfigLine& line) {
    const std::string_view first = line.word(1);
    if (line.word(0) == "bind")
      has_ipv6_clients |= std::count(first.begin(), first.end(), ':') > 1 || first.find("6@") != std::string_view::npos;
    if (line.starts_with("http-request set-timeout") && is_one_of(line.word(2), "server tunnel"))
      timeouts.insert(line.word(2));
    if (line.word(0) != "option") return;
    if (first == "forwardfor") {
      has_forwardfor = true;
      trusts_ipv6_proxy |= line.mentions(":");
    }
    if (first == "originalto") has_originalto = true;
    if (is_one_of(first, "accept-invalid-http-request accept-unsafe-violations-in-http-request"))
      options.insert(line.text());
  }

  /// Returns the option with which the receiving frontend keeps a backend's `option forwardfor` from adding an IPv4
  /// address again. For an IPv6 client, which includes every client of a `v4v6` bind, the option would itself add a
  /// header in backends that want none. It therefore names a header that requests have already. A backend's own option
  /// overrides that name.
  [[nodiscard]] std::string_view forwardfor() const {
    return has_ipv6_clients ? "option forwardfor except 0.0.0.0/0 header Host if-none"
                            : "option forwardfor except 0.0.0.0/0 if-none";
  }
  /// `option originalto` has no `if-none`, so the receiving frontend can use it only if all clients have IPv4.
  [[nodiscard]] bool exempts_originalto() const { return has_originalto && !has_ipv6_clients; }

  std::set<std::string> options;        // The frontend that receives handed-over requests needs these `option` lines.
  std::set<std::string_view> timeouts;  // These are the timeouts that `set-timeout` rules change.
  bool has_forwardfor = false;
  bool has_originalto = false;
  bool has_ipv6_clients = false;
  bool trusts_ipv6_proxy = false;
};

class OldProcessReview {
 public:
  explicit OldProcessReview(ConfigReview& review) : review_(review), client_needs_(review) {
    for (const ConfigSection& section : review.config.sections()) {
      const bool is_proxy = section.kind != SectionKind::kGlobal && section.kind != SectionKind::kOther;
      if (first_proxy_ == nullptr && is_proxy) first_proxy_ = &section;
      for (const ConfigLine& line : section.lines) needs_.add(line);
      if (!section.is_frontend()) continue;
      if (review.config.find(section, "http-request set-var(txn.shoal_backend)") != nullptr &&
          review.config.find(section, "bind") != nullptr)
        shared_ = &section;
      if (section.lines.empty() || !routes_by_bind_name(review.config, section)) continue;
      shared_by_tcp_ = &section;
      for (const ConfigLine* bind : review.config.find_all(section, "bind"))
        tcp_binds_[word_after(*bind, "name")] = bind;
    }
  }

  void check(const ReviewedBackend& backend) {
    const ConfigSection& section = *backend.section;
    const bool has_idle_clients = backend.is_http && backend.has_idle_clients;
    if (!review_.gets_requests(backend) || !(has_idle_clients || backend.is_empty_at_start)) return;
    const auto server = std::find_if(backend.servers.begin(), backend.servers.end(),
                                     [](const ServerLine& one) { return one.kind == ServerLine::Kind::kHandOver; });
    const ConfigLine* const decision = review_.config.find(section, "http-request set-var(txn.shoal_next)");
    const auto report = [&](const char* seen, const ConfigLine& line) {
      return review_.report({Severity::kWarning, seen, has_idle_clients ? kUsesStaleServers : kFailsAtTwoReloads},
                            section, line);
    };
    const ClientNeed need = client_needs_.of(backend);
    if (need.kind == ClientNeed::Kind::kCorrectness)
      return report_client_need(backend, server == backend.servers.end() ? nullptr : &*server, need);
    if (server == backend.servers.end()) {
      Fix fix = report(decision == nullptr ? kLacksHandOver : kLacksHandOverServer, section.header);
      return write_hand_over(fix, backend, decision);
    }
    const ConfigLine& rule = decision != nullptr ? *decision : *server->chosen_by;
    if (decision != nullptr && backend.is_empty_at_start) check_dated_cookie(section);
    if (!backend.is_http) check_stand_ins(backend, rule);
    if (!has_idle_clients) return;
    if (need.kind == ClientNeed::Kind::kAffinity) {
      review_.hint(need.cause == ClientNeed::Cause::kConnection ? kHandOverLosesAffinity : kHandOverHidesServer,
                   section, {need.reason(), need.remedy()});
    }
    if (!rule.mentions("be_conn_free") || rule.mentions("||")) return check_existing(backend, rule);
    Fix fix = report(kHandsOverLate, rule);
    // A hand-over without txn.shoal_next runs the backend's rules in both processes. Remove it, so that the next pass
    // over the file finds the hand-over missing and writes a whole one.
    if (decision == nullptr) return remove_hand_over(fix, *server);
    fix.append(rule, concat({"|| ", kIsStale.substr(0, kIsStale.find(" ||"))}));
    if (backend.hand_over_frontend == shared_) write_http_rules(fix, backend);
    write_steering_variable(review_, fix);
  }

 private:
  /// Reports a backend that would serve a handed-over request wrongly. The patch gives it no hand-over, because a 503
  /// in a rare race is better than a response from the wrong site. `hand_over` is null unless it has one already.
  void report_client_need(const ReviewedBackend& backend, const ServerLine* hand_over, const ClientNeed& need) {
    const ConfigSection& section = *backend.section;
    if (hand_over != nullptr) {
      // review_hand_over() has reported the other causes.
      if (need.cause == ClientNeed::Cause::kConnection)
        review_.report(kHandOverMisleads, section, *hand_over->line, {need.reason(), need.remedy()});
    } else if (backend.is_http && backend.has_idle_clients) {
      review_.report(kStrandsIdleClients, section, section.header, {need.reason(), need.remedy()});
    } else {
      review_.hint(kHandOverHasItsPrice, section, {need.reason(), need.remedy()});
    }
  }

  /// Returns the condition on which the old process hands an HTTP request over. If the request would lose its server
  /// that way, the old process keeps it for as long as it has a server. Idle clients rule that out, because they can
  /// outlast all of those servers.
  [[nodiscard]] std::string_view condition_for(const ReviewedBackend& backend) const {
    const ConfigLine* const decision = review_.config.find(*backend.section, "http-request set-var(txn.shoal_next)");
    const bool keeps_requests = decision == nullptr && !backend.has_idle_clients &&
                                client_needs_.of(backend).kind == ClientNeed::Kind::kAffinity;
    return keeps_requests ? kIsStranded : kIsStale;
  }

  [[nodiscard]] bool passes_cookies() const {
    return shared_ == nullptr || review_.config.find(*shared_, "http-request del-header Shoal-Cookie") != nullptr;
  }

  /// Checks that an existing hand-over still suits the backend, since the operator may have added lines after it was
  /// written.
  void check_existing(const ReviewedBackend& backend, const ConfigLine& decision) {
    const ConfigSection& section = *backend.section;
    if (shared_ == nullptr || backend.hand_over_frontend != shared_) return;
    check_stick_table(section, decision);
    const auto exits = exits_without_cookies(review_, section);
    if (!exits.empty() && !passes_cookies()) {
      review_.report(kOutdatedRules, section, decision);
    } else if (!exits.empty()) {
      Fix fix = review_.report(kLosesCookie, section, exits.front() != nullptr ? *exits.front() : section.header);
      copy_cookies(fix, backend);
    }
    Fix once = review_.report(kRulesRunTwice, section, section.header);
    skip_http_rules(once, section);
    if (!review_.findings.back().has_edits()) review_.findings.pop_back();
    const ConfigLine* const adds = review_.config.find(section, "option forwardfor");
    const ConfigLine* const own = review_.config.find(*shared_, "option forwardfor");
    if (adds == nullptr || adds->mentions("if-none") || (own != nullptr && shared_->has(*own))) return;
    review_.report(kRepeatsAddress, section, *adds).write(*shared_, needs_.forwardfor());
  }

  /// Advises handing over all requests of a backend with a stick table. The old process empties its table once the new
  /// process has copied it, and so forgets each client's server. The advice is skipped in two cases:
  ///   - A `cookie` keeps clients on their servers anyway.
  ///   - The backend lacks retries or redispatch. A process that is shutting down for good also tries to hand over,
  ///     and needs both to fall back to its own servers when no new process accepts the connection.
  void check_stick_table(const ConfigSection& section, const ConfigLine& decision) {
    const Configuration& config = review_.config;
    if (!sticks_across_reloads(config, section) || config.find(section, "cookie") != nullptr ||
        !decision.mentions("shoal_serve_until") || decision.text().ends_with("|| { stopping }") ||
        is_one_of(review_.value(section, "retries"), "0 1") || config.find(section, "option redispatch 1") == nullptr)
      return;
    Fix fix = review_.report(kLosesTable, section, *config.find(section, "stick"));
    if (section.has(decision)) {
      fix.append(decision, "|| { stopping }");
      return;
    }
    std::string rules = "http-request set-var(txn.shoal_next) be_name if { stopping }";
    for (const char* action : {"set-header Shoal-Backend %[be_name]", "del-header Shoal-Cookie", "disable-l7-retry"})
      rules += concat({"\nhttp-request ", action, " if ", kGoesToNext});
    fix.write(section, rules);
  }

  /// Reports a TCP backend that would use a static `backup` server instead of handing over, if the process is replaced
  /// before shoal has restored its servers. HTTP backends need no such check, because an old process hands their
  /// requests over unless the sidecar has recently confirmed that its server list is current.
  void check_stand_ins(const ReviewedBackend& backend, const ConfigLine& rule) {
    const auto stands_in = [](const ServerLine& one) { return one.is_foreign() && one.words.has("backup"); };
    if (!starts_held(review_) || !rule.mentions("be_conn_free") || rule.mentions("shoal_hold_until") ||
        std::none_of(backend.servers.begin(), backend.servers.end(), stands_in))
      return;
    review_.report(kFallsToStandIn, *backend.section, rule).append(rule, concat({"|| { stopping } ", kIsFilling}));
  }

  /// Keeps the hand-over from deleting a persistence cookie that has `maxidle` or `maxlife`. HAProxy refreshes such a
  /// cookie in its responses, but deletes it if the server has no cookie value, as is true of the hand-over server.
  ///
  /// Our `ignore-persist` rule normally prevents this in an old process. However, HAProxy evaluates that rule before
  /// the hold, so it misses a request that was already waiting when the reload came. The fix rewrites the Set-Cookie
  /// header that would delete the cookie, so that it names a dummy cookie instead.
  void check_dated_cookie(const ConfigSection& section) {
    const ConfigLine* const cookie = review_.config.find(section, "cookie");
    if (cookie == nullptr || (word_after(*cookie, "maxidle").empty() && word_after(*cookie, "maxlife").empty())) return;
    for (const ConfigLine* rule : review_.config.find_all(section, "http-after-response replace-header Set-Cookie")) {
      if (rule->mentions("txn.shoal_next")) return;
    }
    review_.report(kExpiresCookie, section, *cookie)
        .write(section,
               concat({"http-after-response replace-header Set-Cookie ",
                       config_word(concat({"^", cookie->word(1), "=;"})), " shoal=;Max-Age=0 if ", kGoesToNext}));
  }

  /// Adds rules that copy the Cookie header to Shoal-Cookie, because the old process strips the persistence cookie
  /// before it forwards a request. The copy can double the size of the headers, so the limit of 7,000 bytes keeps them
  /// within HAProxy's default buffer of 16 kB.
  void copy_cookies(Fix& fix, const ReviewedBackend& backend) const {
    const ConfigSection& section = *backend.section;
    const std::string copy = concat({"http-request set-header Shoal-Cookie %[req.fhdr(Cookie)] if ", kGoesToNext,
                                     " { req.fhdr_cnt(Cookie) eq 1 } { req.hdrs,length lt 7000 }"});
    const std::vector<const ConfigLine*> exits = exits_without_cookies(review_, section);
    for (const ConfigLine* line : exits)
      line == nullptr ? fix.write_last(section, copy) : fix.write_above(review_.owner_of(*line, section), *line, copy);
    const std::string ignore = concat({"ignore-persist if ", condition_for(backend)});
    if (!exits.empty() && review_.config.find(section, ignore) == nullptr) fix.write(section, ignore);
  }

  void write_hand_over(Fix& fix, const ReviewedBackend& backend, const ConfigLine* decision) {
    const ConfigSection& section = *backend.section;
    if (review_.routes_elsewhere(section)) {
      fix.note(
          "split this `listen` into a `frontend` and a `backend`; `shoal doctor --diff` then writes the hand-over");
      return;
    }
    const bool is_taken = std::any_of(backend.servers.begin(), backend.servers.end(),
                                      [](const ServerLine& one) { return one.line->word(1) == "next"; });
    const std::string_view name =
        is_taken || review_.kind_of("next") == ServerLine::Kind::kShoal ? "hand-over" : "next";
    HandOverSocket socket(review_, backend.is_http ? "" : section.name);
    const ConfigLine* const bind = existing_bind(backend);
    if (bind != nullptr) socket.server = address_of(*bind);
    if (backend.is_http && decision == nullptr) {
      write_request_rule(fix, section,
                         concat({"http-request set-var(txn.shoal_next) be_name if ", condition_for(backend)}));
      write_request_rule(fix, section, concat({"http-request set-header Shoal-Backend %[be_name] if ", kGoesToNext}));
      write_request_rule(fix, section, std::string(kBackendHeaderGuard));
    }
    backend.is_http ? write_http_rules(fix, backend) : skip_content_rules(fix, section);
    fix.write(section, concat({"use-server ", name, " if ", backend.is_http ? kGoesToNext : kIsStranded}));
    fix.write(section,
              concat({"server ", name, " ", socket.server, " ", kHandOverId,
                      " send-proxy-v2 weight 0 non-stick maxconn 1000", undo_defaults(backend.default_server)}));
    if (backend.is_http) write_steering_variable(review_, fix);
    if (bind != nullptr) return;
    // The hand-over must survive an update of HAProxy, so every version gets these lines.
    if (!review_.config.names_chroot() && !socket.bind.starts_with("abns@")) review_.write_global(fix, kNoChrootLines);
    const std::string bind_line = concat({"bind ", socket.bind, socket.rights, " accept-proxy"});
    if (backend.is_http) {
      fix.add_section_above(*first_proxy_, http_frontend(bind_line));
    } else if (shared_by_tcp_ == nullptr) {
      fix.add_section_above(*first_proxy_, concat({kTcpFrontend, bind_line, " name ", section.name}));
    } else {
      fix.write_above(*shared_by_tcp_, shared_by_tcp_->lines.back(), concat({bind_line, " name ", section.name}));
    }
    if (!socket.note.empty()) fix.note(socket.note);
  }

  /// Returns the `bind` that can receive the backend's hand-over, or null if the file has none yet.
  [[nodiscard]] const ConfigLine* existing_bind(const ReviewedBackend& backend) const {
    if (backend.is_http) return shared_ == nullptr ? nullptr : review_.config.find(*shared_, "bind");
    const auto found = tcp_binds_.find(backend.section->name);
    return found == tcp_binds_.end() ? nullptr : found->second;
  }

  /// Returns the address of the bind's socket as seen from inside the chroot.
  [[nodiscard]] std::string address_of(const ConfigLine& bind) const {
    const std::string_view address = bind.word(1);
    const ConfigLine* const chroot = review_.config.chroot();
    const std::string root = chroot == nullptr ? "" : socket_key(concat({chroot->word(1), "/"}));
    const std::string key = socket_key(address);
    return config_word(root.size() > 1 && key.starts_with(root) ? "unix@" + key.substr(root.size() - 1) : address);
  }

  /// Returns the text of the frontend that receives handed-over HTTP requests. It goes above all `defaults` sections,
  /// so that it inherits nothing. Its timeout is practically infinite, because the old process enforces the client
  /// timeouts.
  [[nodiscard]] std::string http_frontend(std::string_view bind_line) const {
    std::string options;
    for (const std::string_view option : needs_.options) options.append(option) += '\n';
    if (needs_.has_forwardfor) options.append(needs_.forwardfor()) += '\n';
    if (needs_.exempts_originalto()) options += "option originalto except 0.0.0.0/0\n";
    return concat({kFrontendHead, "\n", bind_line, "\ntimeout client 24d\nmode http\noption idle-close-on-response\n",
                   options, kReadsBackend, kRestoresCookies, "use_backend %[var(txn.shoal_backend)]"});
  }

  /// Inserts `rule` below the hold and above the operator's rules.
  static void write_request_rule(Fix& fix, const ConfigSection& section, const std::string& rule) {
    const ConfigLine* const first = first_own_rule(section, Stage::kRequest);
    first == nullptr ? fix.write_last(section, rule) : fix.write_above(section, *first, rule);
  }

  static const ConfigLine* first_own_rule(const ConfigSection& section, Stage stage) {
    for (const ConfigLine& line : section.lines) {
      if (stage_of(line) == stage && !runs_in_both_processes(line)) return &line;
    }
    return nullptr;
  }

  void skip_content_rules(Fix& fix, const ConfigSection& section) const {
    skip_inherited_rules(fix, section, Stage::kContent);
    const ConfigLine* const first = first_own_rule(section, Stage::kContent);
    if (first != nullptr) fix.write_above(section, *first, concat({"tcp-request content accept if ", kCameFromOld}));
  }

  /// Makes the new process skip the rules inherited from `defaults` for a handed-over request, by adding a condition to
  /// each rule. A single `allow` in `defaults` would also skip the backend's hold, which runs after the inherited
  /// rules.
  ///
  /// Does nothing if `defaults` already has an `allow` for handed-over requests, as in shoal's example haproxy.cfg.
  /// That file puts the hold above the `allow`, along with any other rule that should run in both processes.
  void skip_inherited_rules(Fix& fix, const ConfigSection& section, Stage stage) const {
    std::vector<const ConfigLine*> rules;
    for (const ConfigLine* line : review_.lines_of(section)) {
      if (section.has(*line) || stage_of(*line) != stage) continue;
      const std::string_view action = line->word(stage == Stage::kContent ? 2 : 1);
      const bool ends_rules = is_one_of(action, "allow accept");
      if (ends_rules && line->mentions("txn.shoal_backend")) return;
      const bool is_for_connection = action.starts_with("set-var") || action == "set-timeout";
      if (!ends_rules && !is_for_connection && !runs_in_both_processes(*line)) rules.push_back(line);
    }
    for (const ConfigLine* rule : rules) skip_by_condition(fix, *rule);
  }

  static void skip_by_condition(Fix& fix, const ConfigLine& line) {
    if (line.mentions("txn.shoal_backend")) return;
    if (word_after(line, "if").empty()) {
      fix.append(line, concat({word_after(line, "unless").empty() ? "unless " : "|| ", kCameFromOld}));
      return;
    }
    for (const std::string_view word : {"||", "or", "OR"}) {
      if (!word_after(line, word).empty())
        fix.replace_text(line, concat({" ", word, " "}), concat({" !", kCameFromOld, " ", word, " "}));
    }
    fix.append(line, concat({"!", kCameFromOld}));
  }

  /// Keeps the backend's options from adding their headers twice. The new process deletes the header that the old one
  /// has added, and then adds it again. A rule cannot delete one of several headers of a name, so the receiving
  /// frontend exempts IPv4 clients from the option where it can. Its `except` accepts only one network.
  void drop_added_headers(Fix& fix, const ConfigSection& section) const {
    constexpr std::string_view kIsIpv6 = " { src -m sub : }";
    const auto drop = [&](const ConfigLine& option, std::string_view usual, std::string_view condition) {
      const std::string_view header = word_after(option, "header").empty() ? usual : word_after(option, "header");
      write_missing(fix, section, concat({"http-request del-header ", header}),
                    concat({kCameFromOld, condition, " { req.fhdr_cnt(", header, ") eq 1 }"}));
    };
    const ConfigLine* option = review_.config.find(section, "option forwardfor");
    if (option != nullptr && !option->mentions("if-none") && needs_.has_ipv6_clients && !needs_.trusts_ipv6_proxy)
      drop(*option, "X-Forwarded-For", kIsIpv6);
    option = review_.config.find(section, "option forwarded");
    // This option appends to a header that the client has sent, so the rule must count values instead of lines.
    if (option != nullptr) drop(*option, "Forwarded", " { req.hdr_cnt(Forwarded) eq 1 }");
    option = review_.config.find(section, "option originalto");
    const bool is_exempt = shared_ == nullptr
                               ? needs_.exempts_originalto()
                               : review_.config.find(*shared_, "option originalto except 0.0.0.0/0") != nullptr;
    if (option == nullptr || (is_exempt && !needs_.has_ipv6_clients)) return;
    const std::string_view network = word_after(*option, "except");
    drop(*option, "X-Original-To",
         concat({is_exempt ? kIsIpv6 : "", network.empty() ? "" : concat({" !{ dst ", network, " }"})}));
  }

  void write_missing(Fix& fix, const ConfigSection& section, std::string_view action,
                     std::string_view condition) const {
    const std::string rule = concat({action, " if ", condition});
    if (review_.config.find(section, rule) != nullptr) return;
    action.starts_with("http-request") ? write_request_rule(fix, section, rule)
                                       : static_cast<void>(fix.write(section, rule));
  }

  /// Makes the new process skip the operator's rules for a handed-over request. They have already run in the old
  /// process, which has the client's connection.
  void skip_http_rules(Fix& fix, const ConfigSection& section) const {
    for (const auto& [stage, action] : {std::pair(Stage::kRequest, "http-request allow"),
                                        {Stage::kResponse, "http-response allow"},
                                        {Stage::kAfterResponse, "http-after-response allow"}}) {
      skip_inherited_rules(fix, section, stage);
      if (first_own_rule(section, stage) != nullptr) write_missing(fix, section, action, kCameFromOld);
    }
    // `allow` does not skip `redirect` lines, so they need their own condition. Otherwise a redirect to HTTPS with `if
    // !{ ssl_fc }` would wrongly match in the new process, because the hand-over does not use TLS.
    for (const ConfigLine* redirect : review_.config.find_all(section, "redirect")) {
      if (!word_after(*redirect, "if").empty() || !word_after(*redirect, "unless").empty())
        skip_by_condition(fix, *redirect);
    }
  }

  void write_http_rules(Fix& fix, const ReviewedBackend& backend) const {
    const ConfigSection& section = *backend.section;
    if (passes_cookies()) write_missing(fix, section, "http-request del-header Shoal-Cookie", kGoesToNext);
    write_missing(fix, section, "http-request disable-l7-retry", kGoesToNext);
    // The old process enforces timeouts from `set-timeout` rules, so the new process must not time out earlier.
    for (const std::string_view timeout : needs_.timeouts)
      write_missing(fix, section, concat({"http-request set-timeout ", timeout, " 24d"}), kCameFromOld);
    drop_added_headers(fix, section);
    skip_http_rules(fix, section);
    skip_content_rules(fix, section);
    if (passes_cookies()) copy_cookies(fix, backend);
  }

  ConfigReview& review_;
  const ClientNeeds client_needs_;
  HandOverNeeds needs_;
  // This is the first `defaults`, `frontend`, `backend` or `listen` section.
  const ConfigSection* first_proxy_ = nullptr;
  const ConfigSection* shared_ = nullptr;         // This frontend receives the hand-over of all HTTP backends.
  const ConfigSection* shared_by_tcp_ = nullptr;  // This frontend receives the hand-over of all TCP backends.
  // Maps each backend to its `bind` line in `shared_by_tcp_`.
  std::map<std::string_view, const ConfigLine*> tcp_binds_;
};

}  // namespace

void review_old_process(ConfigReview& review) {
  // The hand-over's socket goes in the directory of the runtime socket. If there is no runtime socket, another finding
  // must add it first.
  if (review.lacks_admin_socket) return;
  OldProcessReview old_process(review);
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use != nullptr) old_process.check(backend);
  }
}

}  // namespace shoal::haproxy
