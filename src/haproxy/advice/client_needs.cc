#include "haproxy/advice/client_needs.h"

#include <algorithm>
#include <cctype>
#include <map>

#include "haproxy/advice/server_counts.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

using Names = ClientNeeds::Names;

/// Returns the names in an expression that begin with one of `prefixes` and follow one of `separators`, other than
/// shoal's own. A space in `separators` stands for the start of the expression.
std::vector<std::string_view> names_in(std::string_view expression, std::initializer_list<std::string_view> prefixes,
                                       std::string_view separators) {
  std::vector<std::string_view> names;
  for (std::size_t at = 0, end = 0; at < expression.size(); at = end + 1) {
    end = std::min(expression.find_first_of("[](),", at), expression.size());
    const std::string_view name = expression.substr(at, end - at);
    const auto begins_name = [name](std::string_view prefix) {
      return name.starts_with(prefix) && !name.substr(prefix.size()).starts_with("shoal_");
    };
    const bool is_placed = separators.find(at == 0 ? ' ' : expression[at - 1]) != std::string_view::npos;
    if (is_placed && std::any_of(prefixes.begin(), prefixes.end(), begins_name)) names.push_back(name);
  }
  return names;
}

/// Returns the variables in the arguments of `var`, `set-var` and converters such as `concat`.
std::vector<std::string_view> variables_in(std::string_view word) {
  return names_in(word, {"txn.", "req.", "sess."}, "(,");
}

/// Returns true if `word` has a sample fetch or a variable whose value is lost when a request is handed over. A fetch
/// that is written in Lua may read anything. The new process sets the variables in `restored` again.
bool reads_old_process(std::string_view word, const Names& restored) {
  const std::vector<std::string_view> variables = variables_in(word);
  const auto is_lost = [&restored](std::string_view name) { return !restored.contains(name); };
  return std::any_of(variables.begin(), variables.end(), is_lost) ||
         !names_in(word,
                   {"ssl_fc", "ssl_c_", "ssl_f_", "fc_", "fe_", "so_", "sc0_", "sc1_", "sc2_", "sc_", "capture.",
                    "unique-id", "lua."},
                   " [")
              .empty();
}

/// Returns true if a log format has an alias for the client's TLS session, the frontend or the request's unique id.
bool has_alias_of_old_process(std::string_view format) {
  const auto has = [format](const char* alias) { return format.find(alias) != std::string_view::npos; };
  return has("%ssl") || has("%f") || has("%ID");
}

/// Returns true if one of the line's words, from the index `first` on, is lost in a hand-over or names one of `acls`.
bool rule_reads_old_process(const ConfigLine& line, std::size_t first, const Names& acls, const Names& restored) {
  for (std::size_t i = first; i < line.words.size(); ++i) {
    const std::string_view word = line.word(i);
    // The name of a table or of a server is no expression, but `use-server` can compute the name.
    const bool is_name = is_one_of(line.word(i - 1), "acl table use-server") && word.find('%') == word.npos;
    if (!is_name && (reads_old_process(word, restored) || acls.contains(word.substr(word.starts_with('!') ? 1 : 0))))
      return true;
  }
  return false;
}

/// Returns the variables that the new process computes again from a handed-over request. A `set-var` rule runs there if
/// it comes before the rule that skips the others. The patch puts that rule below the inherited rules.
Names restored_variables(const ConfigReview& review, const ConfigSection& section) {
  Names restored, acls;
  std::map<Stage, Names> above_skip;
  std::set<Stage> skipped;
  for (const ConfigLine* line : review.lines_of(section)) {
    if (line->word(0) == "acl" && rule_reads_old_process(*line, 1, acls, {})) acls.insert(line->word(1));
    const Stage stage = stage_of(*line);
    if ((stage != Stage::kContent && stage != Stage::kRequest) || skipped.contains(stage)) continue;
    const std::size_t action = stage == Stage::kContent ? 2 : 1;
    if (is_one_of(line->word(action), "allow accept") && line->mentions("txn.shoal_backend")) {
      skipped.insert(stage);
      restored.merge(above_skip[stage]);
    }
    if (!line->word(action).starts_with("set-var") || rule_reads_old_process(*line, action + 1, acls, restored))
      continue;
    for (const std::string_view name : variables_in(line->word(action)))
      (section.has(*line) ? above_skip[stage] : restored).insert(name);
  }
  return restored;
}

/// Returns true if `word` has a sample fetch or a log alias that describes the server or the connection to it.
bool reads_server(std::string_view word) {
  for (std::size_t at = word.find('%'); at != std::string_view::npos; at = word.find('%', at + 1)) {
    std::string_view alias = word.substr(at + 1);
    if (alias.starts_with('%')) ++at;
    if (alias.starts_with('{')) alias.remove_prefix(alias.find('}') + 1);
    std::size_t size = 0;
    while (size < alias.size() && std::isalnum(static_cast<unsigned char>(alias[size])) != 0) ++size;
    if (size > 0 && is_one_of(alias.substr(0, size), "s si sp bi bp")) return true;
  }
  return !names_in(word, {"srv_name", "srv_id", "bc_dst", "bc_src", "ssl_bc", "ssl_s_"}, " [").empty();
}

/// Returns the first response rule that reads the server, directly or through an ACL, or null.
const ConfigLine* find_naming_rule(const std::vector<const ConfigLine*>& lines) {
  Names acls;
  const auto reads = [&acls](std::string_view word) {
    return reads_server(word) || acls.contains(word.substr(word.starts_with('!') ? 1 : 0));
  };
  for (const ConfigLine* line : lines) {
    const bool is_acl = line->word(0) == "acl";
    if (line->words.size() < 3 || !(is_acl || is_one_of(line->word(0), "http-response http-after-response")) ||
        line->mentions("shoal_") || std::none_of(line->words.begin() + 2, line->words.end(), reads))
      continue;
    if (!is_acl) return line;
    acls.insert(line->word(1));
  }
  return nullptr;
}

/// Returns true if the rule computes a server's name that can come out as `name`.
bool may_compute(const ConfigLine& use_server, std::string_view name) {
  const std::string_view pattern = use_server.word(1);
  const std::size_t computed = pattern.find('%');
  return computed != std::string_view::npos && name.starts_with(pattern.substr(0, computed));
}

}  // namespace

std::string ClientNeed::reason() const {
  switch (cause) {
    case Cause::kComputedServer: return "a computed `use-server` can choose the hand-over's server";
    case Cause::kConnectionSlots: return "`connslots` also counts the hand-over's server";
    case Cause::kServerInResponse: return concat({"`", keyword, "` would see the hand-over's server as the worker"});
    case Cause::kGrace: return "`grace` in `global` makes a stopping process accept the requests that it hands over";
    case Cause::kConnection: break;
  }
  return concat({"`", keyword, "` needs the client's own connection"});
}

std::string ClientNeed::remedy() const {
  switch (cause) {
    case Cause::kComputedServer: return "begin the computed name with a constant, as in `use-server web-%[urlp(id)]`";
    case Cause::kConnectionSlots: return "use `be_conn_free` or `queue` in place of `connslots`";
    case Cause::kServerInResponse: return "let the worker name itself in its response";
    case Cause::kGrace: return "remove `grace`";
    case Cause::kConnection: break;
  }
  return concat({"let `", keyword, "` read only the request and its addresses",
                 kind == Kind::kCorrectness ? ", as `sni req.hdr(host),field(1,:)` does" : ""});
}

ClientNeeds::ClientNeeds(ConfigReview& review) : review_(review) {
  for (const ConfigSection& section : review.config.sections()) {
    if (!section.is_frontend() && !section.is_backend()) continue;
    const std::vector<const ConfigLine*> lines = review.lines_of(section);
    if (const ConfigLine* const rule = find_naming_rule(lines)) naming_rules_.emplace(&section, rule);
    // `connslots` adds up all servers that are not down. `nbsrv`, `be_conn_free` and `avg_queue` skip the hand-over's
    // server for its weight of 0. `be_conn`, `be_sess_rate` and `queue` count requests, each once per process.
    for (const ConfigLine* line : lines) {
      for (const ServerCount& count : counts_in(review, section, *line)) {
        if (count.fetch == "connslots") read_by_connslots_.insert(count.backend);
      }
    }
    if (!section.is_frontend()) continue;
    for (const ConfigLine* bind : review.config.find_all(section, "bind"))
      has_tls_clients_ |= std::find(bind->words.begin(), bind->words.end(), "ssl") != bind->words.end();
  }
}

ClientNeed ClientNeeds::of(const ReviewedBackend& backend) const {
  const Names restored = restored_variables(review_, *backend.section);
  ClientNeed need = against_server(backend);
  if (need.kind == ClientNeed::Kind::kNone) need = in_servers(backend, restored);
  if (need.kind == ClientNeed::Kind::kNone) need = in_rules(*backend.section, restored);
  return need.kind != ClientNeed::Kind::kNone ? need : in_responses(backend);
}

ClientNeed ClientNeeds::against_server(const ReviewedBackend& backend) const {
  // HAProxy treats `grace 0` as no grace. A time that we cannot resolve may be any.
  if (const ConfigLine* const grace = review_.config.find_global("grace");
      grace != nullptr && (!grace->is_certain || milliseconds_of(grace->word(1)) > 0))
    return {ClientNeed::Kind::kCorrectness, "grace", ClientNeed::Cause::kGrace};
  std::vector<std::string_view> names;
  for (const ServerLine& server : backend.servers) {
    if (server.kind == ServerLine::Kind::kHandOver) names.push_back(server.line->word(1));
  }
  if (names.empty()) names = {"next", "hand-over"};  // The patch would choose one of these names.
  for (const ConfigLine* rule : review_.config.find_all(*backend.section, "use-server")) {
    if (std::any_of(names.begin(), names.end(), [rule](std::string_view name) { return may_compute(*rule, name); }))
      return {ClientNeed::Kind::kCorrectness, "use-server", ClientNeed::Cause::kComputedServer};
  }
  if (!read_by_connslots_.contains(&backend)) return {};
  return {ClientNeed::Kind::kCorrectness, "connslots", ClientNeed::Cause::kConnectionSlots};
}

/// Response rules run in the old process, where the server of a handed-over request is the hand-over's.
ClientNeed ClientNeeds::in_responses(const ReviewedBackend& backend) const {
  if (!backend.is_http || naming_rules_.empty()) return {};
  std::vector<const ConfigSection*> sections = {backend.section};
  sections.insert(sections.end(), backend.frontends.begin(), backend.frontends.end());
  sections.insert(sections.end(), review_.dynamic_frontends.begin(), review_.dynamic_frontends.end());
  for (const ConfigSection* section : sections) {
    if (const auto found = naming_rules_.find(section); found != naming_rules_.end())
      return {ClientNeed::Kind::kAffinity, std::string(found->second->word(0)), ClientNeed::Cause::kServerInResponse};
  }
  return {};
}

ClientNeed ClientNeeds::in_servers(const ReviewedBackend& backend, const Names& restored) const {
  const ServerWords of_tasks(backend.use->server_options);
  std::vector<const ServerWords*> all = {&of_tasks, &backend.default_server};
  for (const ServerLine& server : backend.servers) {
    if (server.kind != ServerLine::Kind::kHandOver) all.push_back(&server.words);
  }
  for (const ServerWords* options : all) {
    for (const ServerWord& option : options->all()) {
      if (needs_client(option, restored)) return {ClientNeed::Kind::kCorrectness, option.keyword};
    }
  }
  return {};
}

bool ClientNeeds::needs_client(const ServerWord& option, const Names& restored) const {
  if (is_one_of(option.keyword, "sni pool-conn-name")) return reads_old_process(option.value, restored);
  if (option.keyword.starts_with("set-proxy-v2-tlv-fmt"))
    return reads_old_process(option.value, restored) || has_alias_of_old_process(option.value);
  if (option.keyword != "proxy-v2-options") return has_tls_clients_ && option.keyword.starts_with("send-proxy-v2-ssl");
  const std::vector<std::string> fields = split_list(option.value, ',');
  return std::any_of(fields.begin(), fields.end(), [this](const std::string& field) {
    return field == "unique-id" || (has_tls_clients_ && field != "crc32c");
  });
}

/// Returns true if the line makes HAProxy tell the server whether the client uses TLS.
bool ClientNeeds::describes_tls(const ConfigLine& line) const {
  const bool sends_scheme = line.starts_with("option forwarded") &&
                            (line.words.size() == 2 || std::count(line.words.begin(), line.words.end(), "proto") > 0);
  return has_tls_clients_ && (sends_scheme || line.word(0) == "use-fcgi-app");
}

ClientNeed ClientNeeds::in_rules(const ConfigSection& section, const Names& restored) const {
  // The new process skips the operator's other rules, which have run in the old process.
  constexpr std::string_view kForAffinity = "balance stick force-persist ignore-persist";
  constexpr std::string_view kForCorrectness = "use-server tcp-response";
  const ConfigLine* const balance = review_.config.find(section, "balance");
  const ConfigLine* const forwarded = review_.config.find(section, "option forwarded");
  Names acls;
  ClientNeed need;
  for (const ConfigLine* line : review_.lines_of(section)) {
    const std::string keyword(line->word(0));
    const bool is_forwarded = line->starts_with("option forwarded");
    if ((keyword == "balance" && line != balance) || (is_forwarded && line != forwarded)) continue;
    const auto reads = [&] { return rule_reads_old_process(*line, 1, acls, restored); };
    if (describes_tls(*line) || ((is_forwarded || is_one_of(keyword, kForCorrectness)) && reads()))
      return {ClientNeed::Kind::kCorrectness, is_forwarded ? "option forwarded" : keyword};
    if (keyword == "acl" && reads()) acls.insert(line->word(1));
    if (is_one_of(keyword, kForAffinity) && reads()) need = {ClientNeed::Kind::kAffinity, keyword};
  }
  return need;
}

}  // namespace shoal::haproxy
