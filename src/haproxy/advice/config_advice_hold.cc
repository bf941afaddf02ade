// Checks that haproxy.cfg copes with the moment after a start or reload, when the sidecar has not yet restored all
// servers. The remedy is a "hold", a rule (normally a call to shoal's hold.lua) that makes requests wait for a
// backend's servers. Rules that count servers, for example with `nbsrv`, must run after a hold.
#include <algorithm>
#include <utility>

#include "haproxy/advice/config_review.h"
#include "haproxy/advice/server_counts.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/config/config_words.h"
#include "haproxy/faults.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kEmptyAfterReload =
    "for a few milliseconds after each start and reload HAProxy has no servers there, and requests fail";
constexpr const char* kClientsStray = "right after a reload a client can reach another server than its own";
constexpr const char* kHeldWithoutSidecar =
    "while no sidecar runs, requests to every backend with a hold then wait in the first 5 s after a reload";
constexpr AdviceText kNoHold = {
    Severity::kError, "the backend %0 has no hold, the rule that makes requests wait for a server", kEmptyAfterReload};
constexpr AdviceText kNoHoldUntilWritten = {
    Severity::kWarning, kNoHold.seen,
    "requests fail when HAProxy starts from a file that has no servers yet, until shoal has added them"};
constexpr AdviceText kHoldEndsEarly = {
    Severity::kWarning, "the backend %0 has persistence by `%1`, and its hold ends at the first restored server",
    kClientsStray};
constexpr AdviceText kOldHoldScript = {Severity::kWarning, "%1 is from an earlier release",
                                       "requests can hang, reach the wrong server, or take all connections"};
constexpr AdviceText kNoInspectDelay = {
    Severity::kError, "the hold in %0 cannot wait without `tcp-request inspect-delay`", kEmptyAfterReload};
constexpr AdviceText kBackupAnswers = {
    Severity::kError, "the backend %0 has the `backup` server %1",
    "it gets all requests after each start and reload, until shoal has added its servers again"};
constexpr AdviceText kBackupIsReplaced = {Severity::kWarning, "the `server` %1 of the backend %0 is a `backup`",
                                          "a task in its place would get its share of all requests",
                                          "set `task.backup = true` for that task, or keep the line"};
constexpr AdviceText kStaticServerRebinds = {
    Severity::kWarning, "the backend %0 has persistence by `%2`, and the static `server` %1 beside shoal's",
    "right after a reload only that server exists, so clients move to it"};
constexpr AdviceText kCountsTooEarly = {
    Severity::kError, "`%1` in %0 depends on `%2` of the backend %3, and no hold comes before it",
    "after each start and reload the backend looks empty until shoal has added its servers again"};
constexpr AdviceText kCountsNoneAtStop = {Severity::kWarning,
                                          "`%1` in %0 depends on `nbsrv`, which is 0 in a stopping HAProxy %2",
                                          "after a reload the backend looks empty to the clients of the old process"};
constexpr AdviceText kCountsUnrestored = {
    Severity::kWarning, "`%1` in %0 depends on `nbsrv` also in a process that was replaced before it had servers",
    "when one reload quickly follows another, the backend looks empty to the requests that waited"};

/// Hold locates the first rule in a section that waits for a given backend.
struct Hold {
  std::pair<Stage, std::size_t> position;
  const ConfigLine* line = nullptr;
};
using Holds = std::map<std::string_view, Hold>;

void find_idle_clients(ConfigReview& review) {
  std::set<const ConfigSection*> keepers;
  for (const ConfigSection& section : review.config.sections()) {
    if (section.is_frontend() && review.config.find(section, "option idle-close-on-response") != nullptr)
      keepers.insert(&section);
  }
  const auto any_keeps = [&](const std::vector<const ConfigSection*>& frontends) {
    return std::any_of(frontends.begin(), frontends.end(), [&](const auto* one) { return keepers.contains(one); });
  };
  const bool all_have = any_keeps(review.dynamic_frontends);
  for (ReviewedBackend& backend : review.backends) backend.has_idle_clients = all_have || any_keeps(backend.frontends);
}

/// Returns true if idle keep-alive clients can still send requests to this section in an old process after a reload.
/// That happens if their frontend has `option idle-close-on-response`.
bool gets_idle_clients(ConfigReview& review, const ConfigSection& section) {
  if (section.is_frontend() && review.config.find(section, "option idle-close-on-response") != nullptr) return true;
  return section.is_backend() && review.backend(section.name)->has_idle_clients;
}

/// SectionHolds finds the holds in one section, and checks the section's rules that count servers.
class SectionHolds {
 public:
  SectionHolds(ConfigReview& review, const ConfigSection& section)
      : review_(review),
        section_(section),
        lines_(review.lines_of(section)),
        is_http_(review.value(section, "mode") == "http"),
        has_delay_(review.config.find(section, "tcp-request inspect-delay") != nullptr),
        keeps_idle_clients_(is_http_ && gets_idle_clients(review, section)) {}

  /// Reports problems and returns the section's holds. `first_empty` is any backend that has no servers when HAProxy
  /// starts, or null.
  Holds check(const ReviewedBackend* first_empty) {
    find_holds();
    for (const CountingRule& rule : counting_rules(review_, section_, lines_)) {
      // If the rule computes the backend's name at run time, a hold on any backend will do, because the sidecar ends
      // holds only after it has restored all backends.
      const ReviewedBackend* const backend = rule.count.backend != nullptr ? rule.count.backend : first_empty;
      const bool is_empty_at_start = backend != nullptr && backend->is_empty_at_start;
      if (is_empty_at_start) check_at_start(rule, backend->section->name);
      if (rule.count.fetch == "nbsrv") check_at_stop(rule, is_empty_at_start);
    }
    return std::move(holds_);
  }

 private:
  /// Returns the backend that the rule waits for, or an empty string if the rule is not a hold.
  std::string_view held_backend(const ConfigLine& line, std::size_t action) {
    if (line.word(action) == "lua.shoal_hold") return section_.name;
    if (line.word(action) == "lua.shoal_hold_at_start") return line.word(action + 1);
    if (line.word(action) != "pause") return {};
    for (const std::string_view word : line.words) {
      const auto acl = counting_acls_.find(word.substr(word.starts_with('!') ? 1 : 0));
      if (acl != counting_acls_.end()) return acl->second;
    }
    return counted_in(line);
  }

  /// Returns the first shoal-managed backend whose servers the line counts, or an empty string.
  std::string_view counted_in(const ConfigLine& line) {
    const std::vector<ServerCount> counts = counts_in(review_, section_, line);
    const auto has_tasks = [](const ServerCount& one) { return one.backend != nullptr && one.backend->use != nullptr; };
    const auto found = std::find_if(counts.begin(), counts.end(), has_tasks);
    return found == counts.end() ? std::string_view() : found->backend->section->name;
  }

  static bool may_bypass_hold(const ConfigLine& allow) {
    const bool spares_held_requests = allow.word(2) == "if" && allow.text().ends_with(kNeedsNoHold) &&
                                      !allow.mentions("||") && word_after(allow, "or").empty();
    return !spares_held_requests && !allow.mentions("txn.shoal_backend");
  }

  void find_holds() {
    std::set<Stage> ended;  // In these stages, an earlier `allow` or `accept` lets some requests bypass any later hold.
    for (std::size_t i = 0; i < lines_.size(); ++i) {
      const ConfigLine& line = *lines_[i];
      const Stage stage = stage_of(line);
      if (line.word(0) == "acl" && !counted_in(line).empty()) counting_acls_.emplace(line.word(1), counted_in(line));
      if (ended.contains(stage) || (stage != Stage::kContent && (stage != Stage::kRequest || !is_http_))) continue;
      const std::size_t action = stage == Stage::kContent ? 2 : 1;
      if (is_one_of(line.word(action), "allow accept") && may_bypass_hold(line)) ended.insert(stage);
      const std::string_view backend = held_backend(line, action);
      if (backend.empty()) continue;
      if (stage == Stage::kContent && !std::exchange(has_delay_, true)) {
        review_.report(kNoInspectDelay, section_, line).write(section_, "tcp-request inspect-delay 6s");
      }
      add_hold(backend, {{stage, i + 1}, &line}, line.mentions("url_end"));
    }
  }

  void add_hold(std::string_view backend, const Hold& hold, bool is_for_monitor) {
    for (Holds* const holds : {&monitor_holds_, is_for_monitor ? &monitor_holds_ : &holds_}) {
      Hold& first = holds->emplace(backend, hold).first->second;
      if (hold.position < first.position) first = hold;
    }
  }

  /// Returns the hold for the backend whose servers the rule counts, or null. If the backend's name is computed at run
  /// time, any hold matches.
  [[nodiscard]] const Hold* hold_for(const CountingRule& rule) const {
    const Holds& holds = stage_of(*lines_[rule.index]) == Stage::kMonitor ? monitor_holds_ : holds_;
    const auto found = rule.count.backend == nullptr ? holds.begin() : holds.find(rule.count.backend->section->name);
    return found == holds.end() ? nullptr : &found->second;
  }

  static std::string_view rule_name(const ConfigLine& line) {
    return stage_of(line) == Stage::kMonitor ? "monitor fail" : line.word(0);
  }

  void check_at_start(const CountingRule& rule, std::string_view backend) {
    const ConfigLine& line = *lines_[rule.index];
    const Stage stage = stage_of(line);
    const Hold* const hold = hold_for(rule);
    if (hold != nullptr && hold->position <= std::pair(stage, rule.index)) return;
    Fix fix = review_.report(
        kCountsTooEarly, section_, line,
        {rule_name(line), rule.count.fetch, rule.count.backend != nullptr ? backend : "that it computes"});
    if (stage == Stage::kConnection) {
      fix.note("make it a `tcp-request content` rule: nothing can wait before that");
      return;
    }
    const Stage hold_stage = is_http_ && stage >= Stage::kRequest ? Stage::kRequest : Stage::kContent;
    // `monitor fail` runs before all `http-request` rules, so its hold must be a `tcp-request` rule. On a busy HAProxy
    // 2.6 such a hold can last for the whole `inspect-delay`, so we restrict it to requests for `monitor-uri`.
    const std::string url = stage == Stage::kMonitor ? review_.value(section_, "monitor-uri") : "";
    write_hold(review_, fix, review_.owner_of(line, section_), {hold_stage, backend, has_delay_, url});
    if (!url.empty() && !review_.is_at_least({2, 8}))
      fix.note("right after a start or reload this HAProxy can keep a request for `monitor-uri` waiting for 6 s");
    add_hold(backend, {{hold_stage, 0}, nullptr}, !url.empty());
  }

  /// Returns true if the file already has a hold for the rule. A hold that a fix has only proposed does not count.
  [[nodiscard]] bool is_held(const CountingRule& rule) const {
    const Hold* const hold = hold_for(rule);
    return hold != nullptr && hold->line != nullptr;
  }

  /// Adds a rule that runs after the hold but before `line`. `action` must begin with a space.
  void write_after_hold(Fix& fix, const ConfigLine& line, const std::string& action) const {
    const Stage stage = is_http_ && stage_of(line) >= Stage::kRequest ? Stage::kRequest : Stage::kContent;
    const std::string rule = (stage == Stage::kRequest ? "http-request" : "tcp-request content") + action;
    const ConfigSection& owner = review_.owner_of(line, section_);
    stage == stage_of(line) ? fix.write_above(owner, line, rule) : fix.write_last(owner, rule);
  }

  void check_at_stop(const CountingRule& rule, bool may_be_unrestored) {
    const ConfigLine& line = *lines_[rule.index];
    const ServerCount& count = rule.count;
    const bool is_faulty = counts_no_servers_while_stopping(review_.sidecar.version);
    const bool is_blind = is_faulty && keeps_idle_clients_;
    const bool waits = may_be_unrestored && is_held(rule) && review_.config.find_global(kSteeringLine) != nullptr;
    if (stage_of(line) == Stage::kConnection || !(is_blind || waits)) return;
    if (line.mentions("stopping") || count.line->mentions("stopping")) return;
    // The fix adds a variable to the result of `nbsrv`. The variable is normally 0. In a stopping process whose count
    // is wrong it is 1000, so that the rule sees plenty of servers.
    const std::string backend = count.backend == nullptr ? "" : count.backend->section->name;
    std::string variable = backend.empty() ? "txn.shoal_stopping" : "txn.shoal_stopping_";
    for (const char c : backend) variable += is_in_variable_name(c) ? c : '.';
    Fix fix = review_.report(is_blind ? kCountsNoneAtStop : kCountsUnrestored, section_, line,
                             {rule_name(line), review_.sidecar.version});
    const ConfigSection& owner = review_.owner_of(line, section_);
    const std::string raise = concat({" set-var(", variable, ") int(1000) if { stopping }"});
    fix.write(owner, concat({"tcp-request content set-var(", variable, ") int(0)"}));
    // Some releases report `nbsrv` as 0 in every stopping process. Raise the count there, unless `be_conn_free` shows
    // that the backend is really empty. That test needs a literal backend name, so it is omitted for a computed name.
    if (is_faulty)
      write_after_hold(fix, line, backend.empty() ? raise : concat({raise, " !{ be_conn_free(", backend, ") eq 0 }"}));
    // Raise the count if the process was replaced before the sidecar restored its servers. The rule recognizes such a
    // process by two missing signs. After restoring the servers, the sidecar sets proc.shoal_hold_until to -1. It skips
    // that in the first HAProxy process, which has no earlier servers to restore, but does set proc.shoal_serve_until.
    if (may_be_unrestored && !(is_faulty && backend.empty())) {
      // Only a connection's first request can have waited for the servers, so the rule also tests `http_first_req`.
      const bool reads_request = is_http_ && stage_of(line) >= Stage::kRequest;
      write_after_hold(
          fix, line,
          concat({raise, " { var(proc.shoal_hold_until) -m int ge 0 }", " !{ var(proc.shoal_serve_until) -m found }",
                  reads_request ? " { http_first_req }" : ""}));
    }
    const std::string corrected = concat({count.text, ",add(", variable, ")"});
    const std::vector<std::string>& words = count.line->words;
    const bool is_bare = count.text == count.fetch && std::find(words.begin(), words.end(), count.text) != words.end();
    is_bare ? fix.replace(*count.line, count.text, 0, corrected) : fix.replace_text(*count.line, count.text, corrected);
    fix.note(is_faulty && backend.empty()
                 ? "in a stopping process every backend then counts as having servers"
                 : "the `add(...)` in your condition adds 0, except in a replaced process that has a wrong count");
  }

  ConfigReview& review_;
  const ConfigSection& section_;
  const std::vector<const ConfigLine*> lines_;
  const bool is_http_;
  bool has_delay_;
  const bool keeps_idle_clients_;
  Holds holds_;
  Holds monitor_holds_;  // Contains everything in `holds_`, plus the holds that apply only to `monitor-uri`.
  // Maps the name of each ACL that counts servers to the backend that it counts.
  std::map<std::string_view, std::string_view> counting_acls_;
};

/// Returns the keyword that keeps each client on the same server across reloads, or an empty string if there is none.
std::string_view persistence_of(const ConfigReview& review, const ReviewedBackend& backend) {
  const ConfigSection& section = *backend.section;
  if (review.sidecar.writes_file || (backend.uses_slots && review.loads_state(section))) return {};
  if (backend.is_http && review.config.find(section, "cookie") != nullptr) return "cookie";
  if (sticks_across_reloads(review.config, section)) return "stick";
  const std::string balance = review.value(section, "balance");
  for (const char* hash : {"source", "uri", "url_param", "hdr", "rdp-cookie", "hash"}) {
    if (balance.starts_with(hash)) return "balance";
  }
  return {};
}

/// Returns a static server that would wrongly get requests until shoal's servers are restored, or null. It is either a
/// backup, or an active server in a backend with session persistence.
const ServerLine* find_stand_in(const ConfigReview& review, const ReviewedBackend& backend) {
  const bool has_bound_clients = !backend.is_empty_at_start && !persistence_of(review, backend).empty();
  for (const ServerLine& server : backend.servers) {
    if (backend.is_empty_at_start && server.is_static_backup()) return &server;
    if (has_bound_clients && server.kind == ServerLine::Kind::kStatic && server.shares_load()) return &server;
  }
  return nullptr;
}

/// Returns the backend's own hold, or else the holds of all frontends that route to it. The result is empty if a
/// request can reach the backend without passing a hold.
std::vector<Hold> holds_for(const ConfigReview& review, const ReviewedBackend& backend, const std::vector<Holds>& all) {
  std::vector<Hold> out;
  const auto add = [&](const ConfigSection* section) {
    const Holds& holds = all[section - review.config.sections().data()];
    const auto found = holds.find(backend.section->name);
    if (found != holds.end()) out.push_back(found->second);
    return found != holds.end();
  };
  // A request bypasses the frontends' holds if an old process forwards it after a reload (the hand-over), or if
  // `use_backend` computes the backend's name.
  const bool has_other_ways = backend.hand_over_frontend != nullptr || !review.dynamic_frontends.empty();
  const bool is_held =
      add(backend.section) || (!has_other_ways && std::all_of(backend.frontends.begin(), backend.frontends.end(), add));
  return is_held ? out : std::vector<Hold>();
}

void complete_hold(const ConfigReview& review, Fix& fix, const ReviewedBackend& backend,
                   const std::vector<Hold>& holds) {
  const ConfigSection& section = *backend.section;
  if (holds.empty()) {
    HoldRule rule{backend.is_http ? Stage::kRequest : Stage::kContent};
    rule.has_inspect_delay = review.config.find(section, "tcp-request inspect-delay") != nullptr;
    // A `listen` section also handles requests for its stats page or for other backends. They must not wait whenever
    // this backend is empty, so the hold applies only at startup.
    const ConfigLine* const page = backend.is_http ? review.config.find(section, "stats uri") : nullptr;
    if (section.is_frontend() && (review.routes_elsewhere(section) || page != nullptr)) {
      rule.at_start_for = section.name;
    } else if (page != nullptr) {
      rule.stats_uri = page->word(2);
    }
    return write_hold(review, fix, section, rule);
  }
  for (const Hold& hold : holds) {
    if (hold.line == nullptr || hold.line->mentions("shoal_hold_until") || word_after(*hold.line, "if").empty())
      continue;
    fix.append(*hold.line, hold.line->mentions("at_start") ? concat({"|| ", kIsFilling})
                                                           : concat({"|| ", kIsFilling, " ", kHasRoom}));
  }
  write_steering_variable(review, fix);
}

void review_backend_hold(ConfigReview& review, const ReviewedBackend& backend, const std::vector<Hold>& holds) {
  const ConfigSection& section = *backend.section;
  const std::string_view persistence = persistence_of(review, backend);
  const auto ends_early = [&](const Hold& hold) {
    return hold.line != nullptr &&
           (review.config.find_global(kSteeringLine) == nullptr ||
            (!hold.line->mentions("shoal_hold_until") && !word_after(*hold.line, "if").empty()));
  };
  const bool is_complete = !holds.empty() && std::none_of(holds.begin(), holds.end(), ends_early);
  if (const ServerLine* const stand_in = find_stand_in(review, backend)) {
    const std::string_view name = stand_in->line->word(1);
    // Do not warn if the operator has already removed the active servers and kept this backup. It is probably an error
    // page, which no task will replace.
    const bool has_active = std::any_of(backend.servers.begin(), backend.servers.end(),
                                        [](const ServerLine& one) { return one.shares_load(); });
    if (backend.use->replaces_servers && (has_active || backend.has_only_backups()))
      review.report(kBackupIsReplaced, section, *stand_in->line, {name});
    if (is_complete && starts_held(review)) return;
    Fix fix = review.report(backend.is_empty_at_start ? kBackupAnswers : kStaticServerRebinds, section, *stand_in->line,
                            {name, persistence});
    complete_hold(review, fix, backend, holds);
    if (review.findings.back().has_edits()) fix.note(kHeldWithoutSidecar);
    return;
  }
  if (!review.gets_requests(backend) || !(backend.is_empty_at_start || review.sidecar.writes_file)) return;
  if (!holds.empty() && (is_complete || persistence.empty() || hold_script_line(review.config) == nullptr)) return;
  const AdviceText& text = !holds.empty() ? kHoldEndsEarly : backend.is_empty_at_start ? kNoHold : kNoHoldUntilWritten;
  Fix fix = review.report(text, section, section.header, {persistence});
  complete_hold(review, fix, backend, holds);
}

void review_hold_script(ConfigReview& review) {
  const ConfigLine* const script = hold_script_line(review.config);
  if (script == nullptr || !review.sidecar.is_hold_script_outdated) return;
  Fix fix = review.report(kOldHoldScript, *review.config.globals().front(), *script, {script->word(1)});
  if (script->word(1) == review.sidecar.hold_script) {
    fix.note("replace it with this release's hold.lua");
    return;
  }
  fix.replace_word(*script, 1, config_word(review.sidecar.hold_script));
  if (!review.sidecar.has_hold_script) fix.create_hold_script(review.sidecar.hold_script);
}

}  // namespace

bool sticks_across_reloads(const Configuration& config, const ConfigSection& section) {
  const ConfigLine* const table = config.find(section, "stick-table");
  return config.find(section, "stick") != nullptr && (table == nullptr || !word_after(*table, "peers").empty());
}

void review_hold(ConfigReview& review) {
  review_hold_script(review);
  find_idle_clients(review);
  const ReviewedBackend* first_empty = nullptr;
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use == nullptr) continue;
    if (first_empty == nullptr && backend.is_empty_at_start) first_empty = &backend;
    review.must_start_held |= find_stand_in(review, backend) != nullptr;
  }
  std::vector<Holds> holds;
  for (const ConfigSection& section : review.config.sections()) {
    holds.push_back(section.is_frontend() || section.is_backend() ? SectionHolds(review, section).check(first_empty)
                                                                  : Holds());
  }
  if (review.sidecar.reloads_for_changes) return;
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use != nullptr) review_backend_hold(review, backend, holds_for(review, backend, holds));
  }
}

}  // namespace shoal::haproxy
