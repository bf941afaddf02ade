// Checks that session persistence by cookies, stick tables and hashing works with the servers that shoal manages.
#include "haproxy/advice/config_review.h"
#include "haproxy/advice/cookie_routes.h"
#include "haproxy/config/backend_settings.h"
#include "haproxy/faults.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kPassiveCookie = {
    Severity::kWarning, "`cookie` in the backend %0 leaves it to the workers to set the value",
    "they do not know the values of shoal's servers, so cookie persistence does not work",
    "write `cookie %1 insert indirect nocache dynamic` and a `dynamic-cookie-key`"};
constexpr AdviceText kCookieChanges = {
    Severity::kWarning, "in the backend %0 the written `cookie` values are not those of servers added at run time",
    "clients lose their server at the next reload"};
constexpr AdviceText kNoCookieValues = {Severity::kWarning,
                                        "the servers that shoal writes into the backend %0 have no `cookie` value",
                                        "cookie persistence does not work"};
constexpr AdviceText kSlotsLackCookies = {Severity::kWarning,
                                          "the slots of the backend %0 do not each have a `cookie` value of their own",
                                          "cookie persistence does not work"};
constexpr AdviceText kRoutesByCookie = {
    Severity::kError, "`%1` in %0 depends on the value of the `cookie` %2, which tasks in the backend %3 do not have",
    "a task's value is a hash of its address, so the requests of its clients can go to the wrong backend",
    "no patch is safe, so keep the `server` lines of %3 and start no tasks there until the rule reads another cookie, "
    "such as one from `http-after-response add-header Set-Cookie \"BACKEND=%[be_name]; Path=/\"`"};
constexpr const char* kValueIsInUse =
    "a rule depends on this cookie's value, so give each server a value of its own that the rule accepts";
constexpr AdviceText kSticksToOneStart = {
    Severity::kWarning, "a task of the backend %0 was restarted at its address, and `stick` leads to its old server",
    "its clients are rebalanced at each such restart",
    "use `cookie SRV insert indirect nocache dynamic`, `hash-type consistent` or slots"};
constexpr AdviceText kSticksToSlots = {
    Severity::kWarning, "the `stick-table` of the backend %0 shares the names of slots with its `peers`",
    "another HAProxy may have another task in that slot, so clients change their server"};
constexpr AdviceText kKeysMove = {Severity::kWarning,
                                  "the backend %0 has `hash-type consistent` without `hash-key`, on HAProxy %1",
                                  "keys move to other servers when a task restarts"};
constexpr const char* kReachesStoppingTask =
    "a task that stops keeps getting its clients' requests, and the last of them fail";
constexpr AdviceText kPersists = {Severity::kError, "the backend %0 has `option persist`", kReachesStoppingTask};
constexpr AdviceText kAlwaysPersists = {Severity::kError, "`force-persist` applies to all clients of the backend %0",
                                        kReachesStoppingTask};

/// Adds edits that make HAProxy derive each server's cookie value from its address.
void make_cookie_dynamic(Fix fix, const ConfigReview& review, const ReviewedBackend& backend,
                         const ConfigLine& cookie) {
  const ConfigSection& section = *backend.section;
  if (backend.in_file != nullptr && backend.in_file->words.has("cookie"))
    fix.replace(*backend.in_file->line, "cookie", 1, "");
  if (!is_one_of("dynamic", cookie.text(2))) {
    std::string copy;
    for (const std::string& word : cookie.words) copy.append(config_word(word)) += ' ';
    section.has(cookie) ? fix.append(cookie, "dynamic") : fix.write(section, copy + "dynamic");
  }
  if (review.config.find(section, "dynamic-cookie-key") != nullptr) return;
  fix.write(section, "dynamic-cookie-key " + review.sidecar.new_cookie_key)
      .note("give all HAProxies the same secret key, such as one from `shoal keygen`");
}

void review_cookie(ConfigReview& review, const ReviewedBackend& backend, const ConfigLine& cookie,
                   const CookieRoutes& routes) {
  const ConfigSection& section = *backend.section;
  const ServerLine* const in_file = backend.in_file;
  const std::string modes = cookie.text(2);
  const bool has_value = in_file != nullptr && in_file->words.has("cookie");
  const bool is_dynamic = has_dynamic_cookie(review.config, section);
  const auto report = [&](const AdviceText& text, const ConfigLine& line) {
    Fix fix = review.report(text, section, line);
    if (has_value && routes.reads(cookie.word(1))) {
      fix.note(kValueIsInUse);
    } else {
      make_cookie_dynamic(fix, review, backend, cookie);
    }
  };
  if (review.sidecar.reloads_for_changes) {
    if (in_file != nullptr && !has_value && !is_dynamic) report(kNoCookieValues, cookie);
  } else if (!is_one_of("insert", modes) && !is_one_of("prefix", modes) && !is_one_of("rewrite", modes)) {
    review.report(kPassiveCookie, section, cookie, {cookie.word(1)});
  } else if (backend.uses_slots) {
    // Slots (placeholder servers that shoal assigns to tasks) can have distinct cookie values if each has its own
    // `server` line. A `server-template` gives all of them the same value.
    const bool has_own_values = has_value ? in_file->count == 1 : is_dynamic;
    if (in_file != nullptr && !has_own_values) report(kSlotsLackCookies, cookie);
  } else if (has_value) {
    report(kCookieChanges, *in_file->line);
  } else if (review.sidecar.writes_file && !is_dynamic) {
    report(kNoCookieValues, cookie);
  }
}

/// Reports `option persist` and an unconditional `force-persist`. Both keep sending a client to its server even when
/// that server is in maintenance.
void review_forced_persistence(ConfigReview& review, const ConfigSection& section) {
  if (const ConfigLine* const persist = review.config.find(section, "option persist")) {
    review.report(kPersists, section, *persist).write_instead(section, persist, "no option persist");
  }
  for (const ConfigLine* rule : review.config.find_all(section, "force-persist")) {
    const std::string condition = rule->text(1);
    if (condition != "if TRUE" && condition != "if { always_true }" && condition != "unless FALSE") continue;
    review.report(kAlwaysPersists, section, *rule).remove(*rule);
  }
}

void review_bound_clients(ConfigReview& review, const ReviewedBackend& backend, const CookieRoutes& routes) {
  const ConfigSection& section = *backend.section;
  const ConfigLine* const cookie = backend.is_http ? review.config.find(section, "cookie") : nullptr;
  const ConfigLine* const stick = review.config.find(section, "stick");
  const ConfigLine* const table = review.config.find(section, "stick-table");
  const bool has_peers = table != nullptr && !word_after(*table, "peers").empty();
  if (cookie != nullptr) review_cookie(review, backend, *cookie, routes);
  if (cookie != nullptr || stick != nullptr || review.config.find(section, "persist") != nullptr)
    review_forced_persistence(review, section);
  if (stick != nullptr && backend.use->has_restarted_task) review.report(kSticksToOneStart, section, *stick);
  if (backend.uses_slots && stick != nullptr && has_peers && word_after(*table, "srvkey") != "addr") {
    review.report(kSticksToSlots, section, *table).append(*table, "srvkey addr");
  }
}

/// Recommends `hash-key addr-port` for the HAProxy releases that need it. This applies only if the sidecar writes its
/// servers into haproxy.cfg, because otherwise the sidecar adds the option automatically.
void review_hash_keys(ConfigReview& review, const ReviewedBackend& backend) {
  const SidecarUse& sidecar = review.sidecar;
  const ConfigSection& section = *backend.section;
  if (!sidecar.writes_file || sidecar.reloads_for_changes || backend.uses_slots || !hashes_ids_twice(sidecar.version))
    return;
  const ConfigLine* const hash = review.config.find(section, "hash-type consistent");
  ServerWords own(backend.use->server_options);
  if (hash == nullptr || own.has("hash-key")) return;
  own.set({"hash-key", "addr-port"});
  review.report(kKeysMove, section, *hash, {sidecar.version}).set(section.name, "server_options", own.text());
}

}  // namespace

void review_persistence(ConfigReview& review) {
  const CookieRoutes routes(review);
  for (const CookieRoute& route : routes.broken()) {
    AdviceText text = kRoutesByCookie;
    if (!route.is_certain) text.severity = Severity::kWarning;
    review.report(text, *route.section, *route.line, {route.line->word(0), route.cookie, route.backend->section->name});
  }
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use == nullptr) continue;
    review_bound_clients(review, backend, routes);
    review_hash_keys(review, backend);
  }
}

}  // namespace shoal::haproxy
