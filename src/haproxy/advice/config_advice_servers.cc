// Findings about the ways in which shoal's servers differ from the `server` lines of the same backend.
#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/config/backend_settings.h"
#include "haproxy/faults.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kWriteOptions =
    "write `server_options = \"%2\"` under [haproxy.backend.%0], or set `haproxy.inherit_default_server = true`";
constexpr const char* kLacksDefaults = "shoal's servers in the backend %0 do not get %1 from `default-server`%3";
constexpr const char* kConnectsOtherwise = "workers that rely on these options fail every request or check";
constexpr const char* kBehavesOtherwise = "`default-server` does not apply to servers that are added at run time";
constexpr const char* kUseSlots =
    "write `server-template %2 1-50 127.0.0.1:1 disabled` into the backend and set `haproxy.method = \"slots\"`, or "
    "move these options to the `server` lines";
constexpr const char* kCannotHave = "shoal's servers in the backend %0 cannot have %1 of `default-server`%3";

constexpr AdviceText kLacksWords = {Severity::kWarning, kLacksDefaults, kBehavesOtherwise, kWriteOptions};
constexpr AdviceText kLacksVitalWords = {Severity::kError, kLacksDefaults, kConnectsOtherwise, kWriteOptions};
constexpr AdviceText kFileOnlyWords = {Severity::kWarning, kCannotHave, kBehavesOtherwise, kUseSlots};
constexpr AdviceText kVitalFileOnlyWords = {Severity::kError, kCannotHave, kConnectsOtherwise, kUseSlots};
constexpr AdviceText kUnlikeStaticServers = {
    Severity::kWarning, "every `server` line of the backend %0 has %1, and shoal's servers do not", kConnectsOtherwise,
    "write `server_options = \"%2\"` under [haproxy.backend.%0]"};
constexpr AdviceText kOptionTooNew = {Severity::kError,
                                      "the server options of the backend %0 have `%1`, which HAProxy %2 does not know",
                                      "HAProxy refuses every task", "remove it from server_options, or update HAProxy"};
constexpr AdviceText kCheckComesLate = {
    Severity::kWarning, "the backend %0 selects its servers by `%1`, but haproxy.verify only tests a connection",
    "whenever the sidecar cannot read this file, a worker that fails the check, such as a replica, can get requests",
    "set `haproxy.verify = \"check\"`"};
constexpr AdviceText kCheckForgotten = {
    Severity::kWarning, "the backend %0 selects its servers by `%1`, but each reload starts with all servers up",
    "a worker that fails the check, such as a replica, gets requests after each change of the servers",
    "set `haproxy.mode = \"runtime\"` and `haproxy.verify = \"check\"`, or use `load-server-state-from-file`"};
constexpr AdviceText kNewServersStartUp = {
    Severity::kWarning,
    "the backend %0 selects its servers by a check, but with this `haproxy.mode` a new server is UP at once",
    "a new worker that fails the check, such as a replica, gets requests until its first check",
    "set `haproxy.mode = \"runtime\"`; or, from HAProxy 3.1, write `init-state down` after the template's marker"};
constexpr AdviceText kCheckWrittenLate = {
    Severity::kWarning, "the backend %0 selects its servers by `%1`, but the written file lags behind that check",
    "at a reload within seconds after a worker has failed the check, it gets requests for a few milliseconds",
    "use `load-server-state-from-file`, or do without haproxy.config_file; and set `haproxy.verify = \"check\"`"};
constexpr AdviceText kSlotsLoseAddress = {
    Severity::kError, "`load-server-state-from-file` enables the slots of the backend %0 at the template's address",
    "after a reload requests go to that address until shoal has corrected it",
    "write `%1 slot.invalid:1 init-addr last,127.0.0.1` in place of `%1 %2`"};
constexpr AdviceText kOnlyFirstSlot = {
    Severity::kWarning, "of the slots of the backend %0 only the first gets %1 from `server-template`",
    "the others connect to their workers, or check them, without it",
    "write the slots as `server` lines: `server %2NUMBER`, each with the template's address and options"};
constexpr AdviceText kStaysDown = {
    Severity::kWarning, "the backend %0 has `load-server-state-from-file`, and shoal's servers have no `check`",
    "a server that was written as `disabled` stays down after its return, so it gets no requests",
    "add `check` to server_options, or write `load-server-state-from-file none` into the backend"};
constexpr AdviceText kSlotsRampAgain = {
    Severity::kWarning, "the slots of the backend %0 have `slowstart`",
    "after a reload they start slowly again (with a state file: those that have only just finished), and with "
    "`maxconn` requests wait or fail",
    "remove `slowstart`, or let shoal add servers in place of slots and write it into server_options"};
constexpr AdviceText kStaticServerRebinds = {
    Severity::kWarning, "the backend %0 has persistence by `%1`, and the static `server` %2 beside shoal's",
    "right after a reload only that server exists, so clients move to it",
    "run that server as a task too, or set haproxy.template and haproxy.config_file"};
constexpr AdviceText kKeysMove = {
    Severity::kWarning, "the backend %0 has `hash-type consistent` without `hash-key`, on HAProxy %1",
    "keys move to other servers when a task restarts", "add `hash-key addr-port` to server_options"};
constexpr AdviceText kCheckNotRun = {Severity::kWarning, "the backend %0 has `%1`, but shoal's servers have no `check`",
                                     "a worker that would fail the check gets requests",
                                     "add `check` to %2, and set `haproxy.verify = \"check\"`"};
constexpr AdviceText kExternalCheck = {
    Severity::kError, "the backend %0 has `option external-check`, which a server added at run time cannot run",
    "HAProxy crashes when it checks such a server; a sidecar that can read this file uses slots or refuses the tasks",
    "write `server-template %1 1-50 127.0.0.1:1 disabled check` into the backend and set `haproxy.method = \"slots\"`"};
constexpr AdviceText kUnevenWeights = {Severity::kWarning,
                                       "in the backend %0 a task has `weight` %1 and a `server` line at most %2: %3 % "
                                       "of the requests go to %4 of %5 servers",
                                       "the tasks are overloaded while the other servers idle",
                                       "add `weight %1` to those lines, or set `task.weight = %2`"};
constexpr AdviceText kWeightsIgnored = {
    Severity::kWarning, "the tasks of the backend %0 differ in `weight`, which `balance %1` ignores%2",
    "requests are not distributed by task.weight",
    "write `balance roundrobin` or, with a hash, `hash-type consistent`; or give all tasks the same task.weight"};
constexpr AdviceText kPassiveCookie = {
    Severity::kWarning, "`cookie` in the backend %0 leaves it to the workers to set the value",
    "they do not know the values of shoal's servers, so cookie persistence does not work",
    "write `cookie %1 insert indirect nocache dynamic` and a `dynamic-cookie-key`"};
constexpr AdviceText kCookieChanges = {
    Severity::kWarning, "in the backend %0 the written `cookie` values are not those of servers added at run time",
    "clients lose their server at the next reload",
    "remove `cookie` after the template's marker, and write `dynamic` on the `cookie` line and a `dynamic-cookie-key`"};
constexpr AdviceText kNoCookieValues = {
    Severity::kWarning, "the servers that shoal writes into the backend %0 have no `cookie` value",
    "cookie persistence does not work", "write `dynamic` on the `cookie` line and a `dynamic-cookie-key`"};
constexpr AdviceText kSlotsLackCookies = {
    Severity::kWarning, "the slots of the backend %0 do not each have a `cookie` value of their own",
    "cookie persistence does not work",
    "write `dynamic` on the `cookie` line and a `dynamic-cookie-key`, and no `cookie` on the `server-template` line"};
constexpr AdviceText kSticksToOneStart = {
    Severity::kWarning, "a task of the backend %0 was restarted at its address, and `stick` leads to its old server",
    "its clients are rebalanced at each such restart",
    "use `cookie SRV insert indirect nocache dynamic`, `hash-type consistent` or slots"};
constexpr AdviceText kSticksToSlots = {
    Severity::kWarning, "the `stick-table` of the backend %0 shares the names of slots with its `peers`",
    "another HAProxy may have another task in that slot, so clients change their server",
    "add `srvkey addr` to that line"};
constexpr AdviceText kNamesServer = {Severity::kWarning, "`%1` names the server %2, which shoal %3",
                                     "the line stops working, or applies to another worker, when tasks come and go",
                                     "give those tasks a backend of their own, and use `use_backend` or `nbsrv`"};
constexpr AdviceText kComputesServerName = {Severity::kWarning,
                                            "`use-server` in the backend %0 computes a server's name",
                                            "shoal's servers get a new name at each start of their task",
                                            "give those tasks a backend of their own, and use `use_backend`"};

// Without these a worker does not understand the connection, or is not reached.
constexpr std::string_view kProtocolKeywords =
    "ssl proto send-proxy send-proxy-v2 send-proxy-v2-ssl send-proxy-v2-ssl-cn";
constexpr std::string_view kOtherVitalKeywords = "sni crt verify ca-file proxy-v2-options namespace socks4";
// Without these a check that speaks a protocol fails, and takes every server out.
constexpr std::string_view kVitalCheckKeywords = "port addr check-ssl check-send-proxy";
constexpr std::string_view kTlsKeywords =
    "verify verifyhost ca-file crl-file crt sni alpn npn ciphers ciphersuites ssl-min-ver ssl-max-ver";
constexpr std::string_view kTimeKeywords = "inter fastinter downinter slowstart pool-purge-delay";

void add_keyword(std::string& list, std::string_view keyword) {
  add_to_list(list, "`");
  list.append(keyword).append("`");
}

/// One spelling for equal values.
std::string plain_value(const ServerWord& word) {
  if (!is_one_of(word.keyword, kTimeKeywords)) return word.value;
  const std::string_view unit =
      std::string_view(word.value).substr(std::min(word.value.find_first_not_of("0123456789"), word.value.size()));
  const std::uint64_t milliseconds = unit == "m" ? 60'000 : unit == "s" ? 1000 : unit.empty() || unit == "ms" ? 1 : 0;
  return milliseconds == 0 ? word.value : std::to_string(milliseconds * leading_number(word.value));
}

/// Whether a server without this word of `default-server` behaves like one with it.
bool makes_no_difference(const ServerWord& word, const ServerWords& defaults, const ServerWords& own) {
  constexpr std::string_view kBuiltIn =
      "inter=2000 rise=2 fall=3 maxconn=0 minconn=0 maxqueue=0 slowstart=0 pool-purge-delay=5000 enabled= no-backup= "
      "no-send-proxy= no-send-proxy-v2= no-tfo= tls-tickets=";
  const auto either_has = [&](std::string_view keyword) { return defaults.has(keyword) || own.has(keyword); };
  if (word.use() == ServerKeyword::Use::kNotNeeded || word.keyword == "weight") return true;
  if (is_one_of(word.keyword + '=' + plain_value(word), kBuiltIn)) return true;
  if (is_one_of(word.keyword, kTlsKeywords)) return !either_has("ssl") && !either_has("check-ssl");
  return is_one_of(word.keyword, "inter fastinter downinter rise fall") && !either_has("check");
}

void review_default_server(ConfigReview& review, const ReviewedBackend& backend, const ServerWords& own) {
  const ConfigSection& section = *backend.section;
  ServerWords advised = own;
  std::string lacking, file_only;
  const bool runs_application_check = own.has("check") && find_application_check(review.config, section) != nullptr;
  bool lacks_vital = false, is_vital_file_only = false;
  for (const ServerWord& word : backend.default_server.all()) {
    const ServerWord* const other = own.find_setting(word.keyword);
    if (other == nullptr && makes_no_difference(word, backend.default_server, own)) continue;
    // The operator's options override `default-server`, as the words of a `server` line do.
    if (other != nullptr && !backend.use->options_are_built_in) continue;
    if (other != nullptr && other->keyword == word.keyword && plain_value(*other) == plain_value(word)) continue;
    const bool is_vital = other == nullptr &&
                          (is_one_of(word.keyword, kProtocolKeywords) || is_one_of(word.keyword, kOtherVitalKeywords) ||
                           (runs_application_check && is_one_of(word.keyword, kVitalCheckKeywords)));
    if (word.use() == ServerKeyword::Use::kFileOnly || word.use() == ServerKeyword::Use::kReserved) {
      add_keyword(file_only, word.keyword);
      is_vital_file_only |= is_vital;
    } else {
      add_keyword(lacking, word.keyword);
      lacks_vital |= is_vital;
      advised.set(word);
    }
  }
  const ConfigLine* const line = review.config.find(section, "default-server");
  const std::string_view until = review.sidecar.writes_file ? " until a reload reads them from the written file" : "";
  if (!lacking.empty()) {
    review.report(lacks_vital ? kLacksVitalWords : kLacksWords, section, *line, {lacking, advised.text(), until});
  }
  if (!file_only.empty()) {
    review.report(is_vital_file_only ? kVitalFileOnlyWords : kFileOnlyWords, section, *line,
                  {file_only, review.sidecar.server_prefix, until});
  }
}

/// How the `server` lines beside shoal's connect, where they all agree.
void review_static_protocol(ConfigReview& review, const ReviewedBackend& backend, const ServerWords& own) {
  std::vector<const ServerLine*> others;
  for (const ServerLine& server : backend.servers) {
    if (server.shares_load()) others.push_back(&server);
  }
  if (others.empty()) return;
  ServerWords advised = own;
  std::string lacking;
  for (const ServerWord& word : others.front()->words.all()) {
    if (own.find_setting(word.keyword) != nullptr || backend.default_server.has(word.keyword)) continue;
    const bool is_protocol = is_one_of(word.keyword, kProtocolKeywords);
    if (!is_protocol && !is_one_of(word.keyword, kTlsKeywords)) continue;
    const auto has_it = [&](const ServerLine* server) { return server->words.has(word.keyword); };
    if (!std::all_of(others.begin(), others.end(), has_it)) continue;
    advised.set(word);
    if (is_protocol) add_keyword(lacking, word.keyword);
  }
  if (lacking.empty()) return;
  AdviceText text = kUnlikeStaticServers;
  if (backend.use->uses_slots) text.fix = "add %1 to the `server-template` line";
  review.report(text, *backend.section, *others.front()->line, {lacking, advised.text()});
}

void review_option_versions(ConfigReview& review, const ReviewedBackend& backend, const ServerWords& own) {
  const std::optional<Version> version = parse_version(review.sidecar.version);
  if (!version || review.sidecar.version.find("-dev") != std::string::npos) return;
  for (const ServerWord& word : own.all()) {
    const std::optional<ServerKeyword> keyword = find_server_keyword(word.keyword);
    if (!keyword || keyword->use == ServerKeyword::Use::kNotNeeded || !(*version < keyword->since)) continue;
    review.report(kOptionTooNew, *backend.section, backend.section->header, {word.keyword, review.sidecar.version});
  }
}

bool loads_state(const ConfigReview& review, const ConfigSection& section) {
  return is_one_of(review.value(section, "load-server-state-from-file"), "global local");
}

void review_slots(ConfigReview& review, const ConfigSection& section, const ServerLine& slots) {
  const ServerWord* const slowstart = slots.words.find("slowstart");
  if (slowstart != nullptr && leading_number(slowstart->value) > 0) {
    review.report(kSlotsRampAgain, section, *slots.line);
  }
  std::string not_copied;
  for (const ServerWord& word : slots.words.all()) {
    if (!word.is_copied() && slots.count > 1) add_keyword(not_copied, word.keyword);
  }
  if (!not_copied.empty()) {
    review.report(kOnlyFirstSlot, section, *slots.line, {not_copied, review.sidecar.server_prefix});
  }
  if (!loads_state(review, section)) return;
  // HAProxy restores the address only of a server that has a host name.
  const std::size_t at = slots.line->word(0) == "server" ? 2 : 3;
  const std::string_view address = slots.line->word(at);
  if (address.substr(address.find('@') + 1).find_first_not_of("0123456789.:[]") != std::string_view::npos) return;
  review.report(kSlotsLoseAddress, section, *slots.line, {slots.line->word(at - 1), address});
}

/// Of servers that come and go by reloads, with a state file.
void review_restored_checks(ConfigReview& review, const ConfigSection& section, const ServerWords& own) {
  if (!own.has("check")) {
    return review.report(kStaysDown, section, *review.config.find(section, "load-server-state-from-file"));
  }
  const ConfigLine* const check = find_application_check(review.config, section);
  const ServerWord* const first_state = own.find("init-state");
  if ((check == nullptr && !own.has("port")) || (first_state != nullptr && first_state->value.ends_with("down")))
    return;
  review.report(kNewServersStartUp, section, check != nullptr ? *check : section.header);
}

/// `own`: the words of shoal's servers. `is_added`: at run time.
void review_checks(ConfigReview& review, const ReviewedBackend& backend, const ServerWords& own, bool is_added) {
  const ConfigSection& section = *backend.section;
  const ConfigLine* const check = find_application_check(review.config, section);
  const bool forgets_results = review.sidecar.writes_file && !loads_state(review, section);
  const AdviceText& forgotten = review.sidecar.reloads_for_changes ? kCheckForgotten : kCheckWrittenLate;
  if (review.sidecar.reloads_for_changes && loads_state(review, section)) review_restored_checks(review, section, own);
  if (check == nullptr) {
    if (forgets_results && own.has("check") && own.has("port")) {
      review.report(forgotten, section, section.header, {"port"});
    }
    return;
  }
  const std::string keyword = "option " + check->words[1];
  if (is_added && check->word(1) == "external-check") {
    AdviceText text = kExternalCheck;
    if (!own.has("check")) text = {Severity::kWarning, text.seen, kCheckNotRun.matters, text.fix};
    review.report(text, section, *check, {review.sidecar.server_prefix});
  } else if (!own.has("check")) {
    review.report(kCheckNotRun, section, *check, {keyword, backend.use->uses_slots ? "the slots" : "server_options"});
  } else if (forgets_results) {
    review.report(forgotten, section, *check, {keyword});
  } else if (!review.sidecar.check_first && !review.sidecar.reloads_for_changes) {
    review.report(kCheckComesLate, section, *check, {keyword});
  }
}

void review_weights(ConfigReview& review, const ReviewedBackend& backend) {
  constexpr std::uint32_t kDefaultTaskWeight = 100;
  const ConfigSection& section = *backend.section;
  const BackendUse& use = *backend.use;
  const ConfigLine* const balance = review.config.find(section, "balance");
  const std::string_view algorithm = balance == nullptr ? "roundrobin" : balance->word(1);
  const bool is_dynamic = is_one_of(algorithm.substr(0, algorithm.find('(')), "roundrobin leastconn random first") ||
                          (algorithm != "static-rr" && review.value(section, "hash-type").starts_with("consistent"));
  if (algorithm == "first" || (!is_dynamic && !review.sidecar.reloads_for_changes)) {
    if (use.weight_min == use.weight_max || use.weight_min == 0) return;
    return review.report(kWeightsIgnored, section, *balance, {algorithm, use.uses_slots ? " with slots" : ""});
  }
  const std::uint64_t tasks = std::max<std::uint32_t>(use.tasks, 1);  // Or the first one that will come.
  const std::uint32_t task_weight = use.tasks == 0 ? kDefaultTaskWeight : use.weight_max;
  const ServerLine* heaviest = nullptr;
  std::uint64_t count = 0, weight_sum = 0, adopted = 0;
  for (const ServerLine& server : backend.servers) {
    if (!server.shares_load() || (server.kind == ServerLine::Kind::kAdopted && ++adopted <= use.tasks)) continue;
    if (heaviest == nullptr || server.weight > heaviest->weight) heaviest = &server;
    count += server.count;
    weight_sum += std::uint64_t{server.count} * server.weight;
  }
  // A weight that somebody has chosen is taken as meant, unless it is on another scale.
  if (heaviest == nullptr || task_weight / (task_weight == kDefaultTaskWeight ? 3 : 10) < heaviest->weight) return;
  const std::uint64_t task_sum = tasks * (use.tasks == 0 ? task_weight : (use.weight_min + use.weight_max) / 2);
  review.report(
      kUnevenWeights, section, *heaviest->line,
      {std::to_string(task_weight), std::to_string(heaviest->weight),
       std::to_string(100 * task_sum / (task_sum + weight_sum)), std::to_string(tasks), std::to_string(tasks + count)});
}

/// `in_file`: a slot or a written server, or null.
void review_persistence(ConfigReview& review, const ReviewedBackend& backend, const ServerLine* in_file) {
  const ConfigSection& section = *backend.section;
  const ConfigLine* const cookie = review.config.find(section, "cookie");
  const bool has_cookie = cookie != nullptr && backend.is_http;
  if (has_cookie) {
    const std::string modes = cookie->text(2);
    const bool has_value = in_file != nullptr && in_file->words.has("cookie");
    const bool is_dynamic = has_dynamic_cookie(review.config, section);
    if (review.sidecar.reloads_for_changes) {
      if (in_file != nullptr && !has_value && !is_dynamic) review.report(kNoCookieValues, section, *cookie);
    } else if (!is_one_of("insert", modes) && !is_one_of("prefix", modes) && !is_one_of("rewrite", modes)) {
      review.report(kPassiveCookie, section, *cookie, {cookie->word(1)});
    } else if (backend.use->uses_slots) {
      // Slots may also be `server` lines with a value each.
      const bool has_own_values = has_value ? in_file->count == 1 : is_dynamic;
      if (in_file != nullptr && !has_own_values) review.report(kSlotsLackCookies, section, *cookie);
    } else if (has_value) {
      review.report(kCookieChanges, section, *in_file->line);
    } else if (review.sidecar.writes_file && !is_dynamic) {
      review.report(kNoCookieValues, section, *cookie);
    }
  }
  const bool has_stick_rule = review.config.find(section, "stick") != nullptr;
  if (has_stick_rule && backend.use->has_restarted_task) {
    review.report(kSticksToOneStart, section, *review.config.find(section, "stick"));
  }
  const ConfigLine* const table = review.config.find(section, "stick-table");
  if (backend.use->uses_slots && table != nullptr && has_stick_rule && !word_after(*table, "peers").empty() &&
      word_after(*table, "srvkey") != "addr") {
    review.report(kSticksToSlots, section, *table);
  }
  if (review.sidecar.writes_file || (backend.use->uses_slots && loads_state(review, section))) return;
  // Without `peers` a reload empties the table anyway.
  if (!has_cookie && (!has_stick_rule || (table != nullptr && word_after(*table, "peers").empty()))) return;
  for (const ServerLine& server : backend.servers) {
    if (server.kind != ServerLine::Kind::kStatic || !server.shares_load()) continue;
    return review.report(kStaticServerRebinds, section, *server.line,
                         {has_cookie ? "cookie" : "stick", server.line->word(1)});
  }
}

/// `reference`: SERVER or BACKEND/SERVER.
void review_reference(ConfigReview& review, const ConfigSection& section, const ConfigLine& line,
                      std::string_view keyword, std::string_view reference) {
  const std::size_t slash = reference.find('/');
  const ReviewedBackend* const backend =
      review.backend(slash == std::string_view::npos ? std::string_view(section.name) : reference.substr(0, slash));
  if (reference.empty() || backend == nullptr || backend->use == nullptr) return;
  const ServerLine::Kind kind = review.kind_of(reference.substr(slash + 1));
  if (kind == ServerLine::Kind::kStatic || reference.find('%') != std::string_view::npos) return;
  review.report(kNamesServer, section, line,
                {keyword, reference, kind == ServerLine::Kind::kAdopted ? "takes over (haproxy.adopt)" : "manages"});
}

void review_references(ConfigReview& review, const ConfigSection& section, const ConfigLine& line) {
  if (line.word(0) == "use-server" && line.word(1) != "next") {
    review_reference(review, section, line, "use-server", line.word(1));
  } else if (is_one_of(line.word(0), "server server-template default-server")) {
    review_reference(review, section, line, "track", word_after(line, "track"));
  }
  for (const std::string_view word : line.words) {
    const std::size_t fetch = word.find("srv_");
    const std::size_t open = word.find('(', fetch);
    if (open == std::string_view::npos || (fetch > 0 && word[fetch - 1] != '[')) continue;
    review_reference(review, section, line, word.substr(fetch, open - fetch),
                     word.substr(open + 1, word.find(')', open) - open - 1));
  }
}

void review_backend_servers(ConfigReview& review, const ReviewedBackend& backend) {
  const ServerLine* in_file = nullptr;
  bool has_static = false;
  for (const ServerLine& server : backend.servers) {
    if (server.kind == ServerLine::Kind::kShoal) in_file = &server;
    has_static |= server.kind == ServerLine::Kind::kStatic;
  }
  if (!backend.use->uses_slots && !review.sidecar.reloads_for_changes) {
    const ServerWords own(backend.use->server_options);
    review_option_versions(review, backend, own);
    review_default_server(review, backend, own);
    review_static_protocol(review, backend, own);
    review_checks(review, backend, own, true);
    // Without a written file the sidecar adds it.
    const ConfigLine* const hash = review.config.find(*backend.section, "hash-type consistent");
    if (hash != nullptr && review.sidecar.writes_file && !own.has("hash-key") &&
        hashes_ids_twice(review.sidecar.version)) {
      review.report(kKeysMove, *backend.section, *hash, {review.sidecar.version});
    }
  } else if (in_file != nullptr) {
    if (backend.use->uses_slots) review_slots(review, *backend.section, *in_file);
    review_static_protocol(review, backend, in_file->words);
    review_checks(review, backend, in_file->words, false);
  }
  review_weights(review, backend);
  review_persistence(review, backend, in_file);
  for (const ConfigLine* rule : review.config.find_all(*backend.section, "use-server")) {
    if (has_static || rule->word(1).find('%') == std::string_view::npos) continue;
    review.report(kComputesServerName, *backend.section, *rule);
  }
}

}  // namespace

void review_servers(ConfigReview& review) {
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use != nullptr) review_backend_servers(review, backend);
  }
  for (const ConfigSection& section : review.config.sections()) {
    if (!section.is_frontend() && !section.is_backend()) continue;
    for (const ConfigLine& line : section.lines) review_references(review, section, line);
  }
}

}  // namespace shoal::haproxy
