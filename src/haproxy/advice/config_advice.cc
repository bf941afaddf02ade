#include "haproxy/advice/config_advice.h"

#include <algorithm>

#include "haproxy/advice/config_review.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr AdviceText kTooManyDefaults = {Severity::kInfo, "too many sections inherit too many lines from `defaults`",
                                         "the configuration was not checked", "shorten the `defaults` sections"};

/// Returns true if checking the file would be too expensive. Each section is read together with its `defaults`, so a
/// crafted file could make the work quadratic.
bool inherits_too_much(const Configuration& config) {
  constexpr std::size_t kInheritedWordsMax = 20'000'000;
  std::vector<std::size_t> words;
  std::size_t inherited = 0;
  for (const ConfigSection& section : config.sections()) {
    std::size_t count = section.defaults == ConfigSection::kNone ? 0 : words[section.defaults];
    inherited += count;
    for (const ConfigLine& line : section.lines) count += line.words.size();
    words.push_back(count);
  }
  return inherited > kInheritedWordsMax;
}

/// Returns true for a static server that a task could replace. That excludes UNIX sockets, frontends of this HAProxy,
/// and wildcard addresses, which forward to the connection's original destination.
bool leads_to_a_worker(const ServerLine& server, const std::set<std::string>& binds) {
  const std::string_view address = server.address();
  const std::string key = socket_key(address);
  return server.is_foreign() && !is_one_of(address, "0.0.0.0 0.0.0.0:0 * *:0") &&
         key.find_first_of("/@") == std::string::npos && !binds.contains(key);
}

/// Returns true if the rule unconditionally answers or rejects requests, so that none reaches a server.
bool ends_all_requests(const ConfigLine& line) {
  if (!word_after(line, "if").empty() || !word_after(line, "unless").empty()) return false;
  const Stage stage = stage_of(line);
  return stage == Stage::kRedirect || ((stage == Stage::kRequest || stage == Stage::kContent) &&
                                       is_one_of(line.word(stage == Stage::kRequest ? 1 : 2),
                                                 "return deny redirect use-service tarpit silent-drop reject"));
}

/// Returns true if the line makes sense only when requests are forwarded to a server.
bool prepares_for_a_server(const ConfigLine& line) {
  return line.starts_with("option forwardfor") || line.starts_with("timeout tunnel") ||
         is_one_of(line.word(0), "http-reuse retry-on") ||
         (line.word(0) == "http-request" &&
          is_one_of(line.word(1), "set-header add-header del-header set-path replace-path set-uri replace-uri"));
}

/// Returns true if the line configures how to choose, check or wait for servers.
bool is_about_servers(const ConfigLine& line) {
  const bool is_own_hold = line.mentions("lua.shoal_hold") && !line.mentions("lua.shoal_hold_at_start");
  return is_one_of(line.word(0), "balance default-server cookie http-check tcp-check stick") ||
         line.starts_with("option httpchk") || is_own_hold;
}

bool answers_all_requests(const ConfigSection& section) {
  for (const ConfigLine& line : section.lines) {
    if (line.starts_with("http-request allow") || line.starts_with("tcp-request content accept")) return false;
    if (ends_all_requests(line)) return true;
  }
  return false;
}

/// BackendReferences records which backends the configuration routes to, and which it uses for their stick tables.
class BackendReferences {
 public:
  explicit BackendReferences(const Configuration& config) {
    for (const ConfigSection& section : config.sections()) {
      if (section.is_frontend()) routes_.insert(section.name);
      for (const ConfigLine& line : section.lines) {
        if (is_one_of(line.word(0), "use_backend default_backend")) routes_.insert(line.word(1));
        // Ignore shoal's own `use_backend` rule. It handles only requests that an old HAProxy process forwards after a
        // reload, and the old process has already chosen their backend.
        if (line.word(0) == "use_backend" && !line.mentions("txn.shoal_backend"))
          computes_names_ |= line.word(1).find_first_of("%$") != std::string_view::npos;
        if (const std::string_view table = word_after(line, "table"); table != section.name) tables_.insert(table);
      }
    }
  }

  /// Returns true if a rule uses the backend's stick table but nothing routes to the backend.
  [[nodiscard]] bool only_lends_table(std::string_view name) const {
    return tables_.contains(name) && !routes_.contains(name);
  }
  /// Returns true if nothing can route to the backend, for example because it exists only for its health checks.
  /// Returns false if the file has no routes at all, since they may be in another file.
  [[nodiscard]] bool gets_no_requests(std::string_view name) const {
    return !computes_names_ && !routes_.empty() && !routes_.contains(name);
  }

 private:
  std::set<std::string_view> routes_;
  std::set<std::string_view> tables_;
  bool computes_names_ = false;
};

/// Returns true if the section only serves statistics or another built-in service. `balance` is ignored, because such
/// sections often have a `balance` line with no effect.
bool is_statistics_page(const ConfigSection& section) {
  bool has_page = false;
  bool expects_servers = false;
  for (const ConfigLine& line : section.lines) {
    if (line.text() == "stats uri /") return true;
    has_page |= line.word(0) == "stats" || line.starts_with("http-request use-service");
    expects_servers |= prepares_for_a_server(line) || (is_about_servers(line) && line.word(0) != "balance");
  }
  return has_page && !expects_servers;
}

CandidateBackend candidate_of(const ReviewedBackend& backend, const std::set<std::string>& binds) {
  CandidateBackend out{backend.section->name};
  bool has_others = backend.has_only_backups();
  for (const ServerLine& server : backend.servers) {
    out.has_servers |= leads_to_a_worker(server, binds);
    out.is_prepared |= !server.is_foreign();
    has_others |= server.shares_load();
  }
  for (const ConfigLine& line : backend.section->lines) out.is_prepared |= is_about_servers(line);
  out.is_prepared &= !has_others;
  return out;
}

}  // namespace

std::vector<CandidateBackend> candidate_backends(const Configuration& config, const SidecarUse& sidecar) {
  if (inherits_too_much(config)) return {};
  ConfigReview review(config, sidecar);
  review.read_backends();
  std::set<std::string> binds;
  for (const ConfigSection& section : config.sections()) {
    for (const ConfigLine* bind : config.find_all(section, "bind")) binds.insert(socket_key(bind->word(1)));
  }
  const BackendReferences references(config);
  std::vector<CandidateBackend> out;
  for (const ReviewedBackend& backend : review.backends) {
    const ConfigSection& section = *backend.section;
    if (config.find(section, "disabled") != nullptr || is_one_of(review.value(section, "mode"), "log spop")) continue;
    const bool needs_none =
        answers_all_requests(section) || is_statistics_page(section) || references.only_lends_table(section.name);
    if (backend.servers.empty() && needs_none) continue;
    CandidateBackend candidate = candidate_of(backend, binds);
    candidate.gets_requests =
        !references.gets_no_requests(section.name) && config.find(section, "option spop-check") == nullptr;
    const ConfigLine* const page = config.find(section, "errorfile 503");
    const bool may_answer_itself = !review.forwards_requests(backend) || (page != nullptr && section.has(*page));
    const bool waits =
        backend.servers.empty() && !review.routes_elsewhere(section) &&
        (!may_answer_itself || std::any_of(section.lines.begin(), section.lines.end(), prepares_for_a_server));
    if (waits || candidate.has_servers || candidate.is_prepared) out.push_back(std::move(candidate));
  }
  return out;
}

std::vector<ConfigAdvice> advise_on_config(const Configuration& config, const SidecarUse& sidecar) {
  if (config.sections().empty()) return {};
  ConfigReview review(config, sidecar);
  if (inherits_too_much(config)) {
    review.report(kTooManyDefaults, config.sections().front(), config.sections().front().header);
    return std::move(review.findings);
  }
  review.read_backends();
  review_options(review);
  review_servers(review);
  review_persistence(review);
  review_hand_over(review);
  review_routing(review);
  review_process(review);
  review_idle_clients(review);
  review_connection_limits(review);
  review_guards(review);
  review_retries(review);
  review_hold(review);
  review_requests(review);
  review_old_process(review);
  return std::move(review.findings);
}

}  // namespace shoal::haproxy
