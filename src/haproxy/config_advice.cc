#include "haproxy/config_advice.h"

#include <algorithm>
#include <array>
#include <optional>

#include "haproxy/retry_guard.h"

namespace shoal::haproxy {
namespace {

constexpr std::array<std::string_view, 5> kSections = {"global", "defaults", "frontend", "backend", "listen"};
// Sections that have nothing to say here; their lines belong to none of the above.
constexpr std::array<std::string_view, 14> kOtherSections = {
    "peers", "resolvers",   "userlist", "mailers",     "program", "cache",     "ring",
    "rule",  "http-errors", "fcgi-app", "log-forward", "traces",  "crt-store", "log-profile"};

struct Section {
  std::string_view kind;
  std::string name;
  std::size_t defaults = 0;        // Its place among all sections, plus 1; 0: there is none.
  std::vector<std::string> lines;  // Without comments, one space between the words.
};

/// A `#` begins a comment unless it is quoted or escaped.
std::string words_of(std::string_view line) {
  std::string out;
  char quote = '\0';
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (c == '\\' && quote != '\'' && i + 1 < line.size()) {
      out += line.substr(i++, 2);
      continue;
    }
    if (quote == '\0' && c == '#') break;
    if (quote != '\0' ? c == quote : c == '"' || c == '\'') quote = quote == '\0' ? c : '\0';
    const bool is_space = quote == '\0' && (c == ' ' || c == '\t' || c == '\r');
    if (!is_space) {
      out += c;
    } else if (!out.empty() && out.back() != ' ') {
      out += ' ';
    }
  }
  while (!out.empty() && out.back() == ' ') out.pop_back();
  return out;
}

bool begins(std::string_view line, std::string_view words) {
  return line.substr(0, words.size()) == words && (line.size() == words.size() || line[words.size()] == ' ');
}

template <std::size_t kSize>
bool contains(const std::array<std::string_view, kSize>& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

std::vector<Section> read(std::string_view text) {
  std::vector<Section> out;
  std::size_t defaults = 0;
  bool is_ours = false;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string line = words_of(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.front() == '.') continue;  // Of `.if` both branches count.
    const std::string_view first = std::string_view(line).substr(0, line.find(' '));
    if (contains(kSections, first)) {
      const std::string rest = first.size() == line.size() ? std::string() : line.substr(first.size() + 1);
      Section& section = out.emplace_back();
      section.kind = *std::find(kSections.begin(), kSections.end(), first);
      section.name = rest.substr(0, rest.find(' '));
      section.defaults = section.kind == "defaults" ? 0 : defaults;  // Those inherit by `from` alone.
      const std::size_t from = rest.find("from ");
      for (std::size_t i = 0; from != std::string::npos && i + 1 < out.size(); ++i) {
        if (out[i].kind == "defaults" && out[i].name == rest.substr(from + 5)) section.defaults = i + 1;
      }
      if (section.kind == "defaults") defaults = out.size();
      is_ours = true;
    } else if (contains(kOtherSections, first)) {
      is_ours = false;
    } else if (is_ours) {
      out.back().lines.push_back(line);
    }
  }
  return out;
}

class Config {
 public:
  explicit Config(std::string_view text) : sections_(read(text)) {}

  [[nodiscard]] const Section* pool(std::string_view name) const {
    for (const Section& section : sections_) {
      if ((section.kind == "backend" || section.kind == "listen") && section.name == name) return &section;
    }
    return nullptr;
  }
  [[nodiscard]] const std::vector<Section>& sections() const { return sections_; }
  [[nodiscard]] const Section* defaults_of(const Section& section) const {
    return section.defaults == 0 ? nullptr : &sections_[section.defaults - 1];
  }
  /// The last line that fits in the section, or else in the defaults that it inherits; null when there is none.
  template <typename F>
  [[nodiscard]] const std::string* last_line(const Section& section, F&& fits) const {
    for (const Section* at = &section; at != nullptr; at = defaults_of(*at)) {
      const auto found = std::find_if(at->lines.rbegin(), at->lines.rend(), fits);
      if (found != at->lines.rend()) return &*found;
    }
    return nullptr;
  }
  template <typename F>
  [[nodiscard]] bool says(const Section& section, F&& fits) const {
    return last_line(section, fits) != nullptr;
  }
  /// The arguments of a keyword that are in force; empty when it is not set.
  [[nodiscard]] std::string_view value(const Section& section, std::string_view keyword) const {
    const auto* found = last_line(section, [keyword](const std::string& text) { return begins(text, keyword); });
    return found == nullptr ? "" : std::string_view(*found).substr(std::min(keyword.size() + 1, found->size()));
  }
  /// In some section of these kinds.
  template <typename F>
  [[nodiscard]] bool any_says(std::initializer_list<std::string_view> kinds, F&& fits) const {
    return std::any_of(sections_.begin(), sections_.end(), [&](const Section& section) {
      return std::find(kinds.begin(), kinds.end(), section.kind) != kinds.end() && says(section, fits);
    });
  }

 private:
  std::vector<Section> sections_;
};

auto line(std::string_view words) {
  return [words](const std::string& text) { return begins(text, words); };
}

void advise_on_process(const Config& config, std::vector<ConfigAdvice>& out) {
  const auto passes_sockets = [](const std::string& text) {
    return begins(text, "stats socket") && text.find("expose-fd listeners") != std::string::npos;
  };
  if (!config.any_says({"global"}, passes_sockets)) {
    out.push_back({Severity::kWarning, "", "", "no `stats socket` line has `expose-fd listeners`",
                   "a reload can reset connections that wait to be accepted", "write it behind `level admin`"});
  }
  if (!config.any_says({"global"}, line("hard-stop-after"))) {
    out.push_back({Severity::kWarning, "", "", "`global` has no `hard-stop-after`",
                   "after a reload an old process stays for as long as a client keeps its connection",
                   "write `hard-stop-after 60s` there, or as long as your longest request"});
  }
  const auto closes_idle = line("option idle-close-on-response");
  if (config.any_says({"frontend", "listen"}, line("mode http")) &&
      !config.any_says({"frontend", "listen"}, closes_idle)) {
    out.push_back({Severity::kWarning, "", "", "no frontend has `option idle-close-on-response`",
                   "a reload closes connections that clients keep under the request that is on its way",
                   "write it into `defaults`"});
  }
}

/// By the backend's own rules, or by those of every frontend that leads to it.
bool is_never_retried(const Config& config, const Section& backend, std::string_view method) {
  const auto guards = [&](const Section& section) {
    const Section* const defaults = config.defaults_of(section);
    std::vector<std::string> rules = defaults == nullptr ? std::vector<std::string>() : defaults->lines;
    rules.insert(rules.end(), section.lines.begin(), section.lines.end());
    return disables_retry(rules, method);
  };
  if (guards(backend)) return true;
  if (backend.kind == "listen") return false;
  const auto leads_here = [&](const std::string& text) {
    if (!begins(text, "use_backend") && !begins(text, "default_backend")) return false;
    return begins(text.substr(text.find(' ') + 1), backend.name) || text.find_first_of("%$") != std::string::npos;
  };
  bool has_frontend = false;
  for (const Section& section : config.sections()) {
    if ((section.kind != "frontend" && section.kind != "listen") || !config.says(section, leads_here)) continue;
    if (!guards(section)) return false;
    has_frontend = true;
  }
  return has_frontend;
}

/// It has servers, or waits for them: it is no statistics page and no fixed answer.
bool forwards_requests(const Config& config, const Section& section) {
  const auto has = [&](std::string_view words) { return config.says(section, line(words)); };
  if (has("server") || has("server-template")) return true;
  return !has("stats") && !has("redirect") && !has("http-request return") && !has("http-request deny") &&
         !has("http-request redirect") && !has("http-request use-service") && !has("stick-table");
}

void advise_on_retries(const Config& config, const Section& backend, std::vector<ConfigAdvice>& out) {
  if (config.value(backend, "mode") != "http" || config.value(backend, "retries") == "0") return;
  if (!repeats_sent_requests(config.value(backend, "retry-on"))) return;
  std::string methods;
  for (const char* method : {"POST", "PATCH", "LOCK", "unknown methods"}) {  // No rule can name the last.
    if (!is_never_retried(config, backend, method)) methods.append(methods.empty() ? "" : ", ").append(method);
  }
  if (methods.empty()) return;
  out.push_back({Severity::kWarning, "", "",
                 "the backend " + backend.name + " has an unguarded `retry-on`: it repeats " + methods,
                 "a request that is not idempotent can run several times when a server is slow or dies",
                 "write `" + std::string(kRetryGuard) + "` as the backend's first `http-request` rule"});
}

void advise_on_pool(const Config& config, const Section& pool, std::vector<ConfigAdvice>& out) {
  const std::string name = "the backend " + pool.name;
  const bool is_http = config.value(pool, "mode") == "http";
  if (!config.says(pool, line("option redispatch"))) {
    out.push_back({Severity::kWarning, "", "", name + " has no `option redispatch`",
                   "a request to a worker that has just died is tried there again and again, and can fail",
                   "write `option redispatch 1` into `defaults`"});
  }
  if (!config.says(pool, line("timeout connect"))) {
    out.push_back({Severity::kWarning, "", "", name + " has no `timeout connect`",
                   "an address that does not answer holds its requests for ever",
                   "write `timeout connect 1s` into `defaults`"});
  }
  if (config.says(pool, line("option httpchk"))) {
    out.push_back({Severity::kWarning, "", "", name + " has `option httpchk`",
                   "shoal's servers inherit it, and a busy worker that answers late is taken out with all the others",
                   "take it out, and set `worker.health` at the tasks"});
  }
  if (!is_http) return;
  if (!config.says(pool, line("retry-on"))) {
    out.push_back({Severity::kWarning, "", "", name + " has no `retry-on`",
                   "a request that a killed worker had begun fails",
                   "write `retry-on conn-failure empty-response response-timeout` into the backend, and with it `" +
                       std::string(kRetryGuard) + "`"});
  }
  const auto holds = [](const std::string& text) {
    return begins(text, "http-request lua.shoal_hold") ||
           (begins(text, "http-request pause") && text.find("nbsrv") != std::string::npos);
  };
  if (!config.says(pool, holds)) {
    out.push_back({Severity::kWarning, "", "", name + " has no hold",
                   "for some milliseconds after each start and reload HAProxy has no servers, and answers 503",
                   "take `hold.lua` and its line from packaging/haproxy.cfg (docs/haproxy.md, \"The hold\")"});
  }
}

}  // namespace

std::vector<ConfigAdvice> advise_on_config(std::string_view text, std::span<const std::string> pools) {
  const Config config(text);
  std::vector<ConfigAdvice> out;
  advise_on_process(config, out);
  for (const std::string& name : pools) {
    if (const Section* const pool = config.pool(name)) advise_on_pool(config, *pool, out);
  }
  // A `retry-on` in `defaults` also reaches the backends that have no task.
  for (const Section& section : config.sections()) {
    if (section.kind != "backend" && section.kind != "listen") continue;
    const bool has_tasks = std::find(pools.begin(), pools.end(), section.name) != pools.end();
    if (has_tasks || forwards_requests(config, section)) advise_on_retries(config, section, out);
  }
  return out;
}

std::vector<ConfigAdvice> advise_on_config(const Configuration& config, const SidecarUse& sidecar) {
  std::string text;
  for (const ConfigSection& section : config.sections()) {
    text += section.header.text() + "\n";
    for (const ConfigLine& one : section.lines) text += one.text() + "\n";
  }
  std::vector<std::string> names;
  for (const BackendUse& backend : sidecar.backends) names.push_back(backend.name);
  return advise_on_config(text, names);
}

}  // namespace shoal::haproxy
