// Findings about the moment after a start or reload in which HAProxy has none of shoal's servers.
#include <utility>

#include "haproxy/advice/config_review.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kEmptyAfterReload =
    "for a few milliseconds after each start and reload HAProxy has no servers there, and requests fail";
constexpr const char* kNotWrittenYet =
    "requests fail when HAProxy starts from a file that has no servers yet, until shoal has added them";
constexpr AdviceText kNoHold = {
    Severity::kError, "the backend %0 has no hold, the rule that makes requests wait for a server", kEmptyAfterReload,
    "write `lua-load /usr/share/shoal/hold.lua` into `global`, and into the backend `%1 "
    "lua.shoal_hold if { nbsrv le 1 } "
    "{ be_conn_free eq 0 } !{ stopping } { be_conn lt 1000 }`"};
constexpr AdviceText kNoInspectDelay = {Severity::kError,
                                        "the hold in %0 cannot wait without `tcp-request inspect-delay`",
                                        kEmptyAfterReload, "write `tcp-request inspect-delay 6s` above it"};
constexpr AdviceText kBackupAnswers = {
    Severity::kError, "the backend %0 has the `backup` server %1",
    "it gets all requests after each start and reload, until shoal has added its servers again",
    "move it into a backend `sorry`, and write into the frontend `%2 lua.shoal_hold_at_start %0 if { nbsrv(%0) lt 1 } "
    "!{ stopping }` and `use_backend sorry if { nbsrv(%0) lt 1 } !{ stopping }`"};
constexpr AdviceText kCountsTooEarly = {
    Severity::kError, "`%1` in %0 depends on `%2` of the backend %3, and no hold comes before it",
    "after each start and reload the backend looks empty until shoal has added its servers again",
    "write `%4 lua.shoal_hold_at_start %3 if { nbsrv(%3) lt 1 } !{ stopping }` as the first rule there"};

constexpr const char* kHttpRule = "http-request";
constexpr const char* kTcpRule = "tcp-request content";
constexpr const char* kTcpRuleWithDelay = "tcp-request inspect-delay 6s` and `tcp-request content";

/// A sample fetch that counts the servers of a backend, or their free connections.
struct ServerCount {
  std::string_view fetch;
  std::string_view backend;
};

/// The first of the line's counts that is about a backend that starts empty; no fetch if there is none.
ServerCount find_server_count(ConfigReview& review, const ConfigSection& section, const ConfigLine& line) {
  for (const std::string_view word : line.words) {
    const std::size_t open = word.find('(');
    ServerCount count{word.substr(0, open), section.name};
    if (!is_one_of(count.fetch, "nbsrv connslots be_conn_free")) continue;
    if (open != std::string_view::npos) count.backend = word.substr(open + 1, word.find(')') - open - 1);
    const ReviewedBackend* const backend = review.backend(count.backend);
    if (backend != nullptr && backend->is_empty_at_start) return count;
  }
  return {};
}

/// The backend that the rule waits for; empty if it is no hold.
std::string_view held_backend(ConfigReview& review, const ConfigSection& section, const ConfigLine& line) {
  const std::size_t action = line.starts_with(kTcpRule) ? 2 : 1;
  if (action == 1 && line.word(0) != kHttpRule) return {};
  if (line.word(action) == "lua.shoal_hold") return section.name;
  if (line.word(action) == "lua.shoal_hold_at_start") return line.word(action + 1);
  return line.word(action) == "pause" ? find_server_count(review, section, line).backend : std::string_view();
}

/// When HAProxy evaluates a rule that decides where a request goes or whether it is answered; 0 for other lines.
int stage_of(const ConfigLine& line) {
  constexpr std::string_view kFinalActions = "deny reject return redirect tarpit silent-drop use-service";
  if (line.starts_with(kTcpRule)) return is_one_of(line.word(2), kFinalActions) ? 1 : 0;
  if (line.starts_with("monitor fail")) return 2;
  if (line.word(0) == kHttpRule) return is_one_of(line.word(1), kFinalActions) ? 3 : 0;
  return is_one_of(line.word(0), "redirect use_backend use-server") ? 4 : 0;
}

/// For each backend that a section's rules wait for, the first such rule: its stage and line.
using Holds = std::map<std::string_view, std::pair<int, std::size_t>>;

Holds find_holds(ConfigReview& review, const ConfigSection& section, const std::vector<const ConfigLine*>& lines) {
  Holds holds;
  const bool is_http = review.value(section, "mode") == "http";
  bool lacks_delay = review.config.find(section, "tcp-request inspect-delay") == nullptr;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const std::string_view backend = held_backend(review, section, *lines[i]);
    const bool is_tcp_rule = lines[i]->starts_with(kTcpRule);
    if (backend.empty() || (!is_tcp_rule && !is_http)) continue;
    if (is_tcp_rule && std::exchange(lacks_delay, false)) review.report(kNoInspectDelay, section, *lines[i]);
    const std::pair<int, std::size_t> position{is_tcp_rule ? 1 : 3, i};
    auto& first = holds.emplace(backend, position).first->second;
    first = std::min(first, position);
  }
  return holds;
}

void review_server_counts(ConfigReview& review, const ConfigSection& section,
                          const std::vector<const ConfigLine*>& lines, const Holds& holds) {
  const bool is_http = review.value(section, "mode") == "http";
  std::map<std::string_view, ServerCount> acls;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const ConfigLine& line = *lines[i];
    const int stage = stage_of(line);
    if (stage == 0 && line.word(0) != "acl") continue;
    ServerCount count = find_server_count(review, section, line);
    if (stage == 0) {
      if (!count.fetch.empty()) acls[line.word(1)] = count;
      continue;
    }
    if (line.word(0) == "use-server" && line.mentions("stopping")) continue;  // The hand-over.
    bool is_condition = false;
    for (const std::string_view word : line.words) {
      const auto acl = acls.find(word.substr(word.starts_with('!') ? 1 : 0));
      if (is_condition && acl != acls.end()) count = acl->second;
      is_condition |= word == "if" || word == "unless";
    }
    const auto hold = holds.find(count.backend);
    if (count.fetch.empty() || (hold != holds.end() && hold->second < std::pair(stage, i))) continue;
    review.report(kCountsTooEarly, section, line,
                  {stage == 2 ? "monitor fail" : line.word(0), count.fetch, count.backend,
                   is_http && stage > 2 ? kHttpRule : kTcpRuleWithDelay});
  }
}

void review_empty_backend(ConfigReview& review, const ReviewedBackend& backend, const std::vector<Holds>& holds) {
  const ConfigSection& section = *backend.section;
  const auto holds_in = [&](const ConfigSection* at) {
    return holds[at - review.config.sections().data()].contains(section.name);
  };
  bool is_held_by_frontends = !backend.frontends.empty();
  for (const ConfigSection* frontend : backend.frontends) is_held_by_frontends &= holds_in(frontend);
  const std::string_view rule = backend.is_http ? kHttpRule : kTcpRuleWithDelay;
  for (const ServerLine& server : backend.servers) {
    if (!backend.is_empty_at_start || !server.is_foreign() || !server.words.has("backup") ||
        server.words.has("disabled"))
      continue;
    if (server.weight > 0) return review.report(kBackupAnswers, section, *server.line, {server.line->word(1), rule});
  }
  // Rules do not run for the connections of SPOE, Lua or the log.
  const bool gets_requests = backend.is_http || !backend.frontends.empty() || !review.dynamic_frontends.empty();
  if (!gets_requests || holds_in(&section) || is_held_by_frontends) return;
  const AdviceText until_written = {Severity::kWarning, kNoHold.seen, kNotWrittenYet, kNoHold.fix};
  review.report(backend.is_empty_at_start ? kNoHold : until_written, section, section.header, {rule});
}

}  // namespace

void review_hold(ConfigReview& review) {
  std::vector<Holds> holds;
  for (const ConfigSection& section : review.config.sections()) {
    Holds& own = holds.emplace_back();
    if (!section.is_frontend() && !section.is_backend()) continue;
    const std::vector<const ConfigLine*> lines = review.lines_of(section);
    own = find_holds(review, section, lines);
    review_server_counts(review, section, lines, own);
  }
  for (const ReviewedBackend& backend : review.backends) {
    const bool is_written_late =
        backend.use != nullptr && review.sidecar.writes_file && !review.sidecar.reloads_for_changes;
    if (backend.is_empty_at_start || is_written_late) review_empty_backend(review, backend, holds);
  }
}

}  // namespace shoal::haproxy
