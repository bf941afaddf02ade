#include "haproxy/advice/client_needs.h"

#include <algorithm>
#include <map>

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

}  // namespace

ClientNeeds::ClientNeeds(const ConfigReview& review) : review_(review) {
  for (const ConfigSection& section : review.config.sections()) {
    if (!section.is_frontend()) continue;
    for (const ConfigLine* bind : review.config.find_all(section, "bind"))
      has_tls_clients_ |= std::find(bind->words.begin(), bind->words.end(), "ssl") != bind->words.end();
  }
}

ClientNeed ClientNeeds::of(const ReviewedBackend& backend) const {
  const Names restored = restored_variables(review_, *backend.section);
  ClientNeed need = in_servers(backend, restored);
  return need.kind != ClientNeed::Kind::kNone ? need : in_rules(*backend.section, restored);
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
