// Checks the settings that decide which of shoal's servers get requests: health checks, balancing, weights, and rules
// that refer to a server by name. It also checks "slots", the placeholder servers (usually from `server-template`) that
// shoal assigns to tasks when it does not use `add server`.
#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/config/backend_settings.h"
#include "haproxy/faults.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kCheckComesLate = {
    Severity::kWarning, "the backend %0 selects its servers by `%1`, but haproxy.verify only tests a connection",
    "the sidecar cannot read this file, so a worker that fails the check, such as a replica, can get requests"};
constexpr AdviceText kCheckForgotten = {
    Severity::kWarning, "the backend %0 selects its servers by `%1`, but each reload starts with all servers up",
    "a worker that fails the check, such as a replica, gets requests after each change of the servers",
    "set `haproxy.mode = \"runtime\"`, or use `load-server-state-from-file`"};
constexpr AdviceText kNewServersStartUp = {
    Severity::kWarning,
    "the backend %0 selects its servers by a check, but with this `haproxy.mode` a new server is UP at once",
    "a new worker that fails the check, such as a replica, gets requests until its first check"};
constexpr AdviceText kCheckWrittenLate = {
    Severity::kWarning, "the backend %0 selects its servers by `%1`, but the written file lags behind that check",
    "at a reload within seconds after a worker has failed the check, it gets requests for a few milliseconds",
    "use `load-server-state-from-file`, or do without haproxy.config_file"};
constexpr AdviceText kSlotsLoseAddress = {
    Severity::kError, "`load-server-state-from-file` enables the slots of the backend %0 at the template's address",
    "after a reload requests go to that address until shoal has corrected it"};
constexpr AdviceText kOnlyFirstSlot = {Severity::kWarning,
                                       "of the slots of the backend %0 only the first gets %1 from `server-template`",
                                       "the others connect to their workers, or check them, without it"};
constexpr AdviceText kStaysDown = {
    Severity::kWarning, "the backend %0 has `load-server-state-from-file`, and shoal's servers have no `check`",
    "a server that was written as `disabled` stays down after its return, so it gets no requests"};
constexpr AdviceText kSlotsRampAgain = {
    Severity::kWarning, "the slots of the backend %0 have `slowstart`",
    "after a reload they start slowly again (with a state file: those that have only just finished), and with "
    "`maxconn` requests wait or fail",
    "remove `slowstart`, or let shoal add servers in place of slots and write it into server_options"};
constexpr AdviceText kCheckNotRun = {Severity::kWarning, "the backend %0 has `%1`, but shoal's servers have no `check`",
                                     "a worker that would fail the check gets requests",
                                     "add `check` to %2 if the workers answer it"};
constexpr AdviceText kUnevenWeights = {Severity::kWarning,
                                       "in the backend %0 a task has `weight` %1 and a `server` line at most %2: %3 % "
                                       "of the requests go to %4 of %5 servers",
                                       "the tasks are overloaded while the other servers idle"};
constexpr AdviceText kWeightsIgnored = {Severity::kWarning,
                                        "the tasks of the backend %0 differ in `weight`, which `balance %1` ignores%2",
                                        "requests are not distributed by task.weight"};
constexpr AdviceText kSlotsKeepWeight = {
    Severity::kWarning, "the slots of the backend %0 keep their `weight` %1, but the written file gives tasks %2",
    "tasks that start after a reload do not get their share of the requests"};
constexpr AdviceText kWeightOfTemplate = {Severity::kWarning, "the template's marker in the backend %0 has a `weight`",
                                          "it replaces the weight that shoal writes, also the 0 of a drain"};
constexpr AdviceText kNamesServer = {Severity::kWarning, "`%1` names the server %2, which shoal %3",
                                     "the line stops working, or applies to another worker, when tasks come and go",
                                     "give those tasks a backend of their own, and use `use_backend` or `nbsrv`"};
constexpr AdviceText kNamesReplacedServer = {
    Severity::kWarning, "`%1` names the server %2, which shoal is to replace", kNamesServer.matters,
    "delete it together with that `server` line; to choose among tasks, give them several backends"};
constexpr AdviceText kComputesServerName = {Severity::kWarning,
                                            "`use-server` in the backend %0 computes a server's name",
                                            "shoal's servers get a new name at each start of their task",
                                            "give those tasks a backend of their own, and use `use_backend`"};
constexpr AdviceText kSendsNameAsHost = {Severity::kWarning,
                                         "`http-send-name-header` in the backend %0 sends a server's name as its Host",
                                         "shoal's servers have generated names, so a worker may choose the wrong site",
                                         "write `http-request set-header Host NAME` in its place"};
constexpr AdviceText kCheckIsNew = {
    Severity::kWarning, "the backend %0 has `%1`, which its `server` lines do not run and shoal's servers would",
    "workers that do not answer it get no requests", "see that they answer it, or remove that option from the backend"};
constexpr AdviceText kStaticBalance = {Severity::kError,
                                       "the backend %0 has `balance %1`, with which HAProxy cannot add servers",
                                       "its tasks are refused"};
constexpr AdviceText kFaultyBalance = {Severity::kError,
                                       "the backend %0 has `balance %1`, which is faulty in HAProxy %2",
                                       "HAProxy itself can crash or hang"};
constexpr AdviceText kServersHaveWeights = {
    Severity::kWarning, "the `server` lines of the backend %0 differ in `weight`",
    "tasks all have the same, unless they set one", "give the tasks these weights by task.weight"};

/// Expands a `server-template` line into one `server` line per slot.
std::string slots_as_servers(const ServerLine& slots) {
  constexpr std::uint32_t kSlotsMax = 4096;
  const ConfigLine& line = *slots.line;
  const std::uint32_t first = line.word(2).find('-') == std::string_view::npos ? 1 : leading_number(line.word(2));
  std::string rest, out;
  for (std::size_t i = 3; i < line.words.size(); ++i) rest.append(" ").append(config_word(line.word(i)));
  for (std::uint32_t i = 0; i < std::min(slots.count, kSlotsMax); ++i) {
    out.append("server ").append(line.word(1)).append(std::to_string(first + i)).append(rest) += '\n';
  }
  return out;
}

void review_slots(ConfigReview& review, const ReviewedBackend& backend) {
  const ConfigSection& section = *backend.section;
  const ServerLine& slots = *backend.in_file;
  const ServerWord* const slowstart = slots.words.find("slowstart");
  if (slowstart != nullptr && leading_number(slowstart->value) > 0) {
    review.report(kSlotsRampAgain, section, *slots.line);
  }
  std::string not_copied;
  for (const ServerWord& word : slots.words.all()) {
    if (!word.is_copied() && slots.count > 1) add_keyword(not_copied, word.keyword);
  }
  if (!not_copied.empty()) {
    review.report(kOnlyFirstSlot, section, *slots.line, {not_copied})
        .write_above(section, *slots.line, slots_as_servers(slots))
        .remove(*slots.line);
    return;
  }
  // HAProxy restores an address from its state file only if the server is declared with a host name.
  const auto loses_address = [](const ServerLine& slot) {
    const std::string_view address = slot.address().substr(slot.address().find('@') + 1);
    return slot.kind == ServerLine::Kind::kShoal &&
           address.find_first_not_of("0123456789.:[]") == std::string_view::npos;
  };
  if (!review.loads_state(section) || !loses_address(slots)) return;
  Fix fix = review.report(kSlotsLoseAddress, section, *slots.line);
  for (const ServerLine& slot : backend.servers) {
    if (!loses_address(slot)) continue;
    if (!word_after(*slot.line, "init-addr").empty()) fix.replace(*slot.line, "init-addr", 1, "");
    fix.replace(*slot.line, slot.address(), 0, "slot.invalid:1 init-addr last,127.0.0.1");
  }
}

/// Reviews the health checks of a backend that loads a state file, when shoal changes servers by rewriting haproxy.cfg
/// and reloading.
void review_restored_checks(ConfigReview& review, const ConfigSection& section, const ServerLine& written) {
  const ServerWords& own = written.words;
  if (!own.has("check")) {
    const ConfigLine* const state = review.config.find(section, "load-server-state-from-file");
    review.report(kStaysDown, section, *state).write_instead(section, state, "load-server-state-from-file none");
    return;
  }
  const ConfigLine* const check = find_application_check(review.config, section, own);
  const ServerWord* const first_state = own.find("init-state");
  if ((check == nullptr && !own.has("port")) || (first_state != nullptr && first_state->value.ends_with("down")))
    return;
  Fix fix = review.report(kNewServersStartUp, section, check != nullptr ? *check : section.header);
  if (review.is_at_least({3, 1})) {
    fix.append(*written.line, "init-state down");
  } else {
    fix.note(
        "set `haproxy.mode = \"runtime\"`; or, from HAProxy 3.1, write `init-state down` after the template's marker");
  }
}

void review_checks(ConfigReview& review, const ReviewedBackend& backend) {
  const ConfigSection& section = *backend.section;
  const SidecarUse& sidecar = review.sidecar;
  const bool is_added = !backend.uses_slots && !sidecar.reloads_for_changes;
  if (!is_added && backend.in_file == nullptr) return;
  const ServerWords own = is_added ? ServerWords(backend.use->server_options) : backend.in_file->words;
  const ConfigLine* const check = find_application_check(review.config, section, own);
  const bool forgets_results = sidecar.writes_file && !review.loads_state(section);
  const AdviceText& forgotten = sidecar.reloads_for_changes ? kCheckForgotten : kCheckWrittenLate;
  if (!is_added && sidecar.reloads_for_changes && !forgets_results)
    review_restored_checks(review, section, *backend.in_file);
  if (check == nullptr) {
    if (forgets_results && own.has("check") && own.has("port")) {
      review.report(forgotten, section, section.header, {"port"});
    }
    return;
  }
  const std::string keyword = concat({check->word(0), " ", check->word(1)});
  // An external check needs slots, which review_options reports.
  if (is_added && check->word(1) == "external-check") return;
  const auto is_unchecked = [](const ServerLine& server) { return server.shares_load() && !server.words.has("check"); };
  if (!own.has("check")) {
    // `track` or `no-check` shows that the check was left out on purpose.
    if (!own.has("track") && !own.has("no-check"))
      review.report(kCheckNotRun, section, *check, {keyword, backend.uses_slots ? "the slots" : "server_options"});
  } else if (backend.use->replaces_servers &&
             std::any_of(backend.servers.begin(), backend.servers.end(), is_unchecked)) {
    review.report(kCheckIsNew, section, *check, {keyword});
  } else if (forgets_results) {
    review.report(forgotten, section, *check, {keyword});
  } else if (!sidecar.reads_config && !sidecar.check_first && !sidecar.reloads_for_changes) {
    review.report(kCheckComesLate, section, *check, {keyword}).set("", "verify", "check");
  }
}

void make_balance_dynamic(Fix fix, const ConfigReview& review, const ConfigSection& section,
                          const ConfigLine& balance) {
  if (is_one_of(balance.word(1), "static-rr sticky")) {
    fix.write_instead(section, &balance, balance.word(1) == "sticky" ? "balance first" : "balance roundrobin");
    return;
  }
  const ConfigLine* const hash = review.config.find(section, "hash-type");
  fix.write_instead(section, hash,
                    "hash-type consistent" + (hash == nullptr || hash->words.size() < 3 ? "" : " " + hash->text(2)));
  fix.note("most keys move to another server once; afterwards only those of a server that comes or goes");
}

constexpr std::uint32_t kDefaultTaskWeight = 100;

/// Returns the highest weight among the tasks, or the default weight if there are no tasks yet.
std::uint32_t weight_of_tasks(const BackendUse& use) { return use.tasks == 0 ? kDefaultTaskWeight : use.weight_max; }

void set_weight(Fix& fix, const ServerLine& server, std::uint64_t weight) {
  const std::string words = "weight " + std::to_string(weight);
  word_after(*server.line, "weight").empty() ? fix.append(*server.line, words)
                                             : fix.replace(*server.line, "weight", 1, words);
}

/// Returns the backend's `server-template` if shoal also writes its servers into haproxy.cfg, and null otherwise. In
/// that setup a new task uses a slot only until the next reload, when its own `server` line takes over. All slots may
/// thus be free, so `uses_slots` alone does not show whether the backend relies on them.
const ServerLine* slots_beside_written_servers(const ConfigReview& review, const ReviewedBackend& backend) {
  if (!review.sidecar.writes_file || !backend.use->may_use_slots) return nullptr;
  for (const ServerLine& server : backend.servers) {
    if (server.kind == ServerLine::Kind::kShoal && server.line->word(0) == "server-template") return &server;
  }
  return nullptr;
}

/// Checks the `balance` algorithm. Returns false if the algorithm ignores the tasks' weights.
bool review_balance(ConfigReview& review, const ReviewedBackend& backend) {
  const ConfigSection& section = *backend.section;
  const SidecarUse& sidecar = review.sidecar;
  const ConfigLine* const balance = review.config.find(section, "balance");
  if (balance == nullptr) return true;
  const std::string_view algorithm = balance->word(1);
  const bool weights_differ = backend.use->weight_min != backend.use->weight_max && backend.use->weight_min > 0;
  if (algorithm == "first") {
    if (weights_differ)
      review.report(kWeightsIgnored, section, *balance, {algorithm, ""})
          .note("write `balance roundrobin`, or give all tasks the same task.weight");
    return false;
  }
  if (sidecar.reloads_for_changes) return true;
  // Skip this check in a running sidecar (where `socket` is empty), which reports the bug separately.
  if (!sidecar.socket.empty() && !fault_of_balance(sidecar.version, algorithm).empty()) {
    review.report(kFaultyBalance, section, *balance, {algorithm, sidecar.version})
        .write_instead(section, balance, "balance roundrobin")
        .note("or update HAProxy");
  }
  if (review.has_dynamic_balance(section)) return true;
  const ServerLine* const slots = slots_beside_written_servers(review, backend);
  const bool has_slots = backend.uses_slots || slots != nullptr;
  const std::uint32_t weight = weight_of_tasks(*backend.use);
  if (!has_slots || weights_differ) {
    const AdviceText& text = has_slots ? kWeightsIgnored : kStaticBalance;
    make_balance_dynamic(review.report(text, section, *balance, {algorithm, " with slots"}), review, section, *balance);
  } else if (slots != nullptr && weight > 0 && slots->weight != weight) {
    Fix fix =
        review.report(kSlotsKeepWeight, section, *slots->line, {std::to_string(slots->weight), std::to_string(weight)});
    set_weight(fix, *slots, weight);
  }
  return false;
}

/// Multiplies the static servers' weights by `factor`, so that they are comparable to the tasks' weights.
void scale_weights(Fix& fix, const ReviewedBackend& backend, std::uint32_t factor) {
  const auto needs_own_line = [](const ServerLine& one) {
    return one.kind == ServerLine::Kind::kShoal || (one.is_foreign() && one.words.has("weight"));
  };
  const auto first = std::find_if(backend.servers.begin(), backend.servers.end(),
                                  [](const ServerLine& one) { return one.is_foreign(); });
  if (std::none_of(backend.servers.begin(), backend.servers.end(), needs_own_line)) {
    fix.write_above(*backend.section, *first->line, "default-server weight " + std::to_string(std::min(factor, 256U)));
    return;
  }
  for (const ServerLine& server : backend.servers) {
    if (server.shares_load())
      set_weight(fix, server, std::min<std::uint64_t>(std::uint64_t{server.weight} * factor, 256));
  }
}

/// Returns true if the operator's template for haproxy.cfg overrides the tasks' weights. shoal appends the options
/// after the marker `# shoal: servers` to each `server` line that it generates, so a `weight` there appears second and
/// wins. This matters only if shoal applies changes by reloading, because otherwise it corrects the weights at run
/// time.
bool has_weight_of_template(const ConfigReview& review, const ReviewedBackend& backend) {
  if (!review.sidecar.reloads_for_changes || backend.in_file == nullptr) return false;
  const std::vector<std::string>& words = backend.in_file->line->words;
  return std::count(words.begin(), words.end(), "weight") > 1;
}

void review_weights(ConfigReview& review, const ReviewedBackend& backend) {
  const ConfigSection& section = *backend.section;
  const BackendUse& use = *backend.use;
  if (has_weight_of_template(review, backend)) {
    review.report(kWeightOfTemplate, section, *backend.in_file->line).replace(*backend.in_file->line, "weight", 1, "");
  }
  const std::uint64_t tasks = std::max<std::uint32_t>(use.tasks, 1);
  const std::uint32_t task_weight = weight_of_tasks(use);
  const ServerLine* heaviest = nullptr;
  std::uint64_t count = 0, weight_sum = 0, adopted = 0;
  for (const ServerLine& server : backend.servers) {
    if (!server.shares_load() || (server.kind == ServerLine::Kind::kAdopted && ++adopted <= use.tasks)) continue;
    if (heaviest == nullptr || server.weight > heaviest->weight) heaviest = &server;
    count += server.count;
    weight_sum += std::uint64_t{server.count} * server.weight;
  }
  if (use.replaces_servers && heaviest != nullptr && weight_sum != count * heaviest->weight)
    review.report(kServersHaveWeights, section, *heaviest->line);
  // Warn if the tasks' weight is at least 3 times the highest static weight, as it is with the defaults (100 and 1). If
  // the operator chose the tasks' weight, a difference is probably intended, so warn only from a factor of 10.
  if (heaviest == nullptr || task_weight / (task_weight == kDefaultTaskWeight ? 3 : 10) < heaviest->weight) return;
  const std::uint64_t task_sum = tasks * (use.tasks == 0 ? task_weight : (use.weight_min + use.weight_max) / 2);
  Fix fix = review.report(
      kUnevenWeights, section, *heaviest->line,
      {std::to_string(task_weight), std::to_string(heaviest->weight),
       std::to_string(100 * task_sum / (task_sum + weight_sum)), std::to_string(tasks), std::to_string(tasks + count)});
  scale_weights(fix, backend, task_weight / heaviest->weight);
  if (review.config.find(section, "hash-type consistent") != nullptr) {
    fix.note("the new weights move the hash's keys once; to avoid that, keep yours and set `task.weight = " +
             std::to_string(heaviest->weight) + "`");
  }
}

/// Reports a line that names a server which shoal manages or will replace. `reference` is SERVER or BACKEND/SERVER.
void review_reference(ConfigReview& review, const ConfigSection& section, const ConfigLine& line,
                      std::string_view keyword, std::string_view reference) {
  const std::size_t slash = reference.find('/');
  const ReviewedBackend* const backend =
      review.backend(slash == std::string_view::npos ? std::string_view(section.name) : reference.substr(0, slash));
  if (reference.empty() || backend == nullptr || backend->use == nullptr) return;
  const ServerLine::Kind kind = review.kind_of(reference.substr(slash + 1));
  const bool is_replaced = backend->use->replaces_servers;
  if ((kind == ServerLine::Kind::kStatic && !is_replaced) || reference.find('%') != std::string_view::npos) return;
  review.report(kind == ServerLine::Kind::kStatic ? kNamesReplacedServer : kNamesServer, section, line,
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
  if (backend.uses_slots && backend.in_file != nullptr) review_slots(review, backend);
  review_checks(review, backend);
  if (review_balance(review, backend)) review_weights(review, backend);
  bool has_static = false;
  for (const ServerLine& server : backend.servers)
    has_static |= server.kind == ServerLine::Kind::kStatic && !backend.use->replaces_servers;
  for (const ConfigLine* rule : review.config.find_all(*backend.section, "use-server")) {
    if (has_static || rule->word(1).find('%') == std::string_view::npos) continue;
    review.report(kComputesServerName, *backend.section, *rule);
  }
  const ConfigLine* const sends = review.config.find(*backend.section, "http-send-name-header");
  if (sends != nullptr && is_one_of(sends->word(1), "Host host HOST"))
    review.report(kSendsNameAsHost, *backend.section, *sends);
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
