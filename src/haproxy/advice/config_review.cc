#include "haproxy/advice/config_review.h"

#include <algorithm>

#include "base/pattern.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

/// Returns the number of servers in a `server-template` range such as "5" or "3-7".
std::uint32_t template_size(std::string_view range) {
  const std::size_t dash = range.find('-');
  if (dash == std::string_view::npos) return leading_number(range);
  return leading_number(range.substr(dash + 1)) - leading_number(range) + 1;
}

std::string fill_in(std::string_view text, std::string_view name, std::initializer_list<std::string_view> arguments) {
  // Longer arguments are truncated. The limit leaves room for the longest list of server options (1,024 bytes).
  constexpr std::size_t kArgumentMax = 1100;
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto index = static_cast<std::size_t>(i + 1 < text.size() ? text[i + 1] - '0' : -1);
    if (text[i] != '%' || index > arguments.size()) {
      out += text[i];
      continue;
    }
    out += (index == 0 ? name : arguments.begin()[index - 1]).substr(0, kArgumentMax);
    ++i;
  }
  return out;
}

}  // namespace

std::string concat(std::initializer_list<std::string_view> parts) {
  std::string out;
  for (const std::string_view part : parts) out += part;
  return out;
}

std::string_view word_after(const ConfigLine& line, std::string_view keyword) {
  for (std::size_t i = line.words.size(); i-- > 0;) {
    if (line.words[i] == keyword) return line.word(i + 1);
  }
  return {};
}

void add_to_list(std::string& list, std::string_view item) { list.append(list.empty() ? "" : ", ").append(item); }

void add_keyword(std::string& list, std::string_view keyword) {
  add_to_list(list, "`");
  list.append(keyword).append("`");
}

std::string config_word(std::string_view text) {
  if (text.find_first_of(" \t\r\n#'\"\\$") == std::string_view::npos) return std::string(text);
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\' || c == '\n' || c == '\r') out += '\\';
    out += c == '\n' ? 'n' : c == '\r' ? 'r' : c;
  }
  return out + '"';
}

std::string_view socket_path(std::string_view address) {
  if (address.starts_with("unix@") || address.starts_with("uxst@")) return address.substr(5);
  return address.find('/') != std::string_view::npos && address.find('@') == std::string_view::npos ? address : "";
}

std::string socket_key(std::string_view address, std::string_view root) {
  for (const std::string_view family : {"unix@", "uxst@", "ipv4@", "ipv6@", "tcp@", "tcp4@", "tcp6@"}) {
    if (address.starts_with(family)) address.remove_prefix(family.size());
  }
  const std::size_t colon = address.rfind(':');
  if (!address.starts_with('/') && colon != std::string_view::npos) {
    const bool is_local = is_one_of(address.substr(0, colon), "* 0.0.0.0 127.0.0.1 localhost :: [::] ::1 [::1]");
    return std::string(address.substr(is_local ? colon : 0));
  }
  if (address.find('@') != std::string_view::npos) return std::string(address);
  std::string path(root);
  path.append(root.empty() ? "" : "/").append(address);
  path.erase(std::unique(path.begin(), path.end(), [](char a, char b) { return a == '/' && b == '/'; }), path.end());
  return path.starts_with("/var/run/") ? path.substr(4) : path;
}

std::uint64_t milliseconds_of(std::string_view time) {
  const std::string_view unit = time.substr(std::min(time.find_first_not_of("0123456789"), time.size()));
  const std::uint64_t number = leading_number(time);
  if (unit == "us") return (number + 999) / 1000;
  return number * (unit == "d" ? 86'400'000 : unit == "h" ? 3'600'000 : unit == "m" ? 60'000 : unit == "s" ? 1000 : 1);
}

bool ServerLine::shares_load() const {
  return is_foreign() && weight > 0 && !words.has("backup") && !words.has("disabled");
}

bool ServerLine::is_static_backup() const {
  return is_foreign() && weight > 0 && words.has("backup") && !words.has("disabled");
}

bool ReviewedBackend::has_only_backups() const {
  std::uint64_t count = 0;
  bool has_check = false;
  for (const ServerLine& server : servers) {
    if (server.shares_load()) return false;
    if (!server.is_static_backup()) continue;
    count += server.count;
    has_check |= server.words.has("check");
  }
  return count > 1 || has_check;
}

void ConfigReview::read_backends() {
  for (const ConfigSection& section : config.sections()) {
    if (first_section_ == nullptr && section.kind != SectionKind::kOther) first_section_ = &section;
    if (section.kind == SectionKind::kGlobal) {
      for (const ConfigLine* line : config.find_all(section, "stats socket")) stats_sockets.push_back(line);
    }
    for (const ConfigLine& line : section.lines) calls_hold |= line.mentions("lua.shoal_hold");
    if (!section.is_backend()) continue;
    index_.emplace(section.name, backends.size());
    ReviewedBackend& backend = backends.emplace_back();
    backend.section = &section;
    backend.is_http = value(section, "mode") == "http";
    read_servers(backend);
  }
  for (const BackendUse& use : sidecar.backends) {
    const auto found = index_.find(use.name);
    if (found == index_.end()) continue;
    ReviewedBackend& backend = backends[found->second];
    backend.use = &use;
    backend.is_empty_at_start = !sidecar.writes_file;
    for (const ServerLine& server : backend.servers) {
      backend.is_empty_at_start &= use.replaces_servers || !server.shares_load();
      if (server.kind == ServerLine::Kind::kShoal) backend.in_file = &server;
    }
    const bool needs_slots = !has_dynamic_balance(*backend.section) || !traits_of(sidecar.version).dynamic_servers ||
                             config.find(*backend.section, "option external-check") != nullptr;
    backend.uses_slots =
        use.uses_slots || (needs_slots && use.may_use_slots && backend.in_file != nullptr && !sidecar.writes_file);
  }
}

void ConfigReview::read_servers(ReviewedBackend& backend) const {
  const std::vector<const ConfigLine*> lines = lines_of(*backend.section);
  std::map<std::string_view, const ConfigLine*> hand_overs;
  // A `use-server` rule with one of these conditions may be a hand-over, which forwards requests from an old HAProxy
  // process to the new process. The loop adds the names of ACLs that test these conditions.
  std::set<std::string_view> conditions = {"stopping", "var(txn.shoal_next)"};
  for (const ConfigLine* line : lines) {
    if (line->word(0) == "acl" && conditions.contains(line->word(2))) conditions.insert(line->word(1));
    if (line->word(0) != "use-server") continue;
    for (const std::string& word : line->words) {
      if (conditions.contains(word)) hand_overs.emplace(line->word(1), line);
    }
  }
  for (const ConfigLine* line : lines) {
    const std::span<const std::string> words = line->words;
    if (words[0] == "default-server") backend.default_server.append_defaults(words.subspan(1));
    const bool is_template = words[0] == "server-template";
    const std::size_t first_option = is_template ? 4 : 3;
    if ((!is_template && words[0] != "server") || words.size() < first_option) continue;
    ServerLine& server = backend.servers.emplace_back();
    server.line = line;
    server.kind = kind_of(words[1]);
    server.words = backend.default_server;
    server.words.append(words.subspan(first_option));
    if (is_template) server.count = template_size(words[2]);
    if (const ServerWord* const weight = server.words.find("weight")) server.weight = leading_number(weight->value);
    const auto rule = hand_overs.find(words[1]);
    // A hand-over server uses the PROXY protocol or is named "next". Any other server that such a rule selects is the
    // operator's own fallback for a stopping process.
    if (rule != hand_overs.end() && (line->mentions("send-proxy") || words[1] == "next")) {
      server.kind = ServerLine::Kind::kHandOver;
      server.chosen_by = rule->second;
    }
  }
}

ReviewedBackend* ConfigReview::backend(std::string_view name) {
  const auto found = index_.find(name);
  return found == index_.end() ? nullptr : &backends[found->second];
}

ServerLine::Kind ConfigReview::kind_of(std::string_view server_name) const {
  if (server_name.starts_with(sidecar.server_prefix)) return ServerLine::Kind::kShoal;
  for (const std::string& pattern : sidecar.adopt) {
    if (fits_pattern(pattern, server_name)) return ServerLine::Kind::kAdopted;
  }
  return ServerLine::Kind::kStatic;
}

std::string ConfigReview::value(const ConfigSection& section, std::string_view keyword) const {
  const ConfigLine* const line = config.find(section, keyword);
  return line == nullptr ? "" : line->text(1);
}

std::vector<const ConfigLine*> ConfigReview::lines_of(const ConfigSection& section) const {
  std::vector<const ConfigLine*> lines;
  if (section.defaults != ConfigSection::kNone) lines = lines_of(config.sections()[section.defaults]);
  for (const ConfigLine& line : section.lines) lines.push_back(&line);
  return lines;
}

bool ConfigReview::loads_state(const ConfigSection& section) const {
  return is_one_of(value(section, "load-server-state-from-file"), "global local");
}

bool ConfigReview::has_dynamic_balance(const ConfigSection& section) const {
  const std::string balance = value(section, "balance");
  const std::string algorithm = balance.substr(0, balance.find_first_of(" ("));
  return algorithm.empty() || algorithm[0] == '$' || is_one_of(algorithm, "roundrobin leastconn random first") ||
         (algorithm != "static-rr" && value(section, "hash-type").starts_with("consistent"));
}

bool ConfigReview::forwards_requests(const ReviewedBackend& backend) const {
  if (backend.use != nullptr || !backend.servers.empty()) return true;
  for (const char* keyword : {"stats", "redirect", "http-request return", "http-request deny", "http-request redirect",
                              "http-request use-service", "http-request tarpit", "http-request silent-drop",
                              "http-request reject", "tcp-request content reject", "stick-table", "monitor-uri"}) {
    const ConfigLine* const line = config.find(*backend.section, keyword);
    // A line inherited from `defaults` applies to all backends, so it does not reveal the purpose of this backend.
    if (line != nullptr && (backend.section->is_frontend() || backend.section->has(*line))) return false;
  }
  return true;
}

bool ConfigReview::routes_elsewhere(const ConfigSection& section) const {
  return section.is_frontend() &&
         (config.find(section, "use_backend") != nullptr || config.find(section, "default_backend") != nullptr);
}

std::string ConfigReview::socket_key_of(const ServerLine& server) const {
  return socket_key(server.address(), chroot_ == nullptr ? "" : chroot_->word(1));
}

std::set<const ConfigSection*> ConfigReview::frontends_of_tasks(bool only_http) const {
  std::set<const ConfigSection*> frontends;
  bool has_backend = false;
  for (const ReviewedBackend& backend : backends) {
    if (backend.use == nullptr || (only_http && !backend.is_http)) continue;
    has_backend = true;
    frontends.insert(backend.frontends.begin(), backend.frontends.end());
  }
  if (has_backend) frontends.insert(dynamic_frontends.begin(), dynamic_frontends.end());
  std::set<std::string> binds;
  for (const ConfigSection* frontend : frontends) {
    for (const ConfigLine* bind : config.find_all(*frontend, "bind")) binds.insert(socket_key(bind->word(1)));
  }
  const auto leads_there = [&](const ServerLine& one) {
    return one.is_foreign() && binds.contains(socket_key_of(one));
  };
  for (const ReviewedBackend& backend : backends) {
    if (std::any_of(backend.servers.begin(), backend.servers.end(), leads_there))
      frontends.insert(backend.frontends.begin(), backend.frontends.end());
  }
  return frontends;
}

const ConfigSection& ConfigReview::owner_of(const ConfigLine& line, const ConfigSection& section) const {
  return section.has(line) || section.defaults == ConfigSection::kNone
             ? section
             : owner_of(line, config.sections()[section.defaults]);
}

bool ConfigReview::is_at_least(Version version) const {
  return !(parse_version(sidecar.version).value_or(Version()) < version);
}

void ConfigReview::write_global(Fix& fix, std::string_view lines) const {
  const ConfigSection& first = first_section_ != nullptr ? *first_section_ : config.sections().front();
  if (first.kind == SectionKind::kGlobal) {
    fix.write(first, lines);
  } else {
    fix.add_section_above(first, "global\n" + std::string(lines));
  }
}

Fix ConfigReview::report(const AdviceText& text, const ConfigSection& section, const ConfigLine& line,
                         std::initializer_list<std::string_view> arguments) {
  bool is_certain = line.is_certain && section.header.is_certain;
  for (const ConfigSection* at = &section;; at = &config.sections()[at->defaults]) {
    is_certain &= at->is_certain;
    if (at->defaults == ConfigSection::kNone) break;
  }
  ConfigAdvice& advice = findings.emplace_back();
  advice.severity = is_certain ? text.severity : std::min(text.severity, Severity::kWarning);
  advice.location = config.location(line);
  if (section.is_backend()) advice.backend = section.name;
  advice.seen = fill_in(text.seen, section.name, arguments);
  advice.matters = text.matters;
  advice.can_crash_haproxy = text.can_crash_haproxy;
  Fix fix(advice, line, places_);
  if (text.choice != nullptr) fix.note(fill_in(text.choice, section.name, arguments));
  return fix;
}

void ConfigReview::hint(const AdviceText& text, const ConfigSection& section,
                        std::initializer_list<std::string_view> arguments) {
  if (!sidecar.wants_hints) return;
  report(text, section, section.header, arguments);
  findings.back().is_hint = true;
}

}  // namespace shoal::haproxy
