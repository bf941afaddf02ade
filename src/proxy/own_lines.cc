#include "proxy/own_lines.h"

#include <algorithm>
#include <vector>

#include "base/hash.h"
#include "base/words.h"
#include "haproxy/config/config_check.h"
#include "haproxy/words.h"
#include "route/route.h"

namespace shoal::proxy {
namespace {

constexpr std::string_view kIsAllowed = "{ var(txn.shoal_is_allowed) -m found }";

/// Returns the words of a line as they are written, with their quotes and escapes, and without a comment.
std::vector<std::string_view> written_words(std::string_view line) {
  std::vector<std::string_view> words;
  for (line = trimmed(line); !line.empty() && line.front() != '#'; line = trimmed(line.substr(words.back().size()))) {
    std::size_t end = 0;
    for (char quote = 0; end < line.size(); ++end) {
      const char c = line[end];
      if (quote == 0 && (c == ' ' || c == '\t' || c == '#')) break;
      if (c == '\\' && quote != '\'') ++end;
      if (c == '"' || c == '\'') quote = quote == 0 ? c : quote == c ? '\0' : quote;
    }
    words.push_back(line.substr(0, end));
  }
  return words;
}

Backends own_backend_sections(const Lines& lines) {
  Backends out = own_sections(lines, "backend");
  out.merge(own_sections(lines, "listen"));
  return out;
}

/// Replaces each line of the backend, apart from the header of its section, with the result of `change`.
template <typename Change>
void change_lines_of(Lines& lines, std::string_view name, const Change& change) {
  const bool is_section = own_backend_sections(lines).contains(name);
  const auto place = lines.find(is_section ? "sections" : std::string(kOneBackend).append(name));
  if (place == lines.end()) return;
  std::string out;
  for (std::string_view rest = place->second, backend = is_section ? "" : name; !rest.empty();) {
    const std::string_view line = take_until(rest, '\n');
    const bool is_header = haproxy::follow_backends(line, backend);
    out.append(out.empty() ? "" : "\n").append(is_header || backend != name ? std::string(line) : change(line));
  }
  place->second = out;
}

/// Returns true if a line that precedes each backend's own lines may end a request's rules early.
bool may_skip_backend_rules(const Lines& lines) {
  const auto has_allow = [&lines](std::string_view place) {
    const auto found = lines.find(place);
    return found != lines.end() && found->second.find("allow") != std::string::npos;
  };
  return has_allow("defaults") || has_allow("backend");
}

/// Adds the backends that a line names in a switching rule, or as the argument of a sample such as nbsrv().
void add_named_backends(std::string_view line, Backends& out) {
  const std::vector<std::string_view> words = written_words(line);
  if (words.size() > 1 && haproxy::is_one_of(words[0], "use_backend default_backend")) {
    out.emplace(trimmed(words[1], "\"'"));
  }
  for (std::string_view rest : words) {
    while (!rest.empty()) {
      const std::string_view before = take_until(rest, '(');
      const std::string_view sample = before.substr(before.find_last_of("[,") + 1);
      if (haproxy::is_one_of(sample, "nbsrv be_conn be_conn_free be_sess_rate connslots queue avg_queue")) {
        out.emplace(take_until(rest, ')'));
      }
    }
  }
}

/// Returns an `http-request` rule that applies only to requests that no earlier rule has allowed.
std::string unless_allowed(const std::vector<std::string_view>& words) {
  std::string out;
  std::string_view keyword;
  int depth = 0;
  for (const std::string_view word : words) {
    out.append(out.empty() ? "" : " ").append(word);
    if (keyword.empty() && (word == "if" || word == "unless")) keyword = word;
    if (keyword.empty()) continue;
    depth += word == "{" || word == "!{" ? 1 : word == "}" ? -1 : 0;
    if (depth > 0) continue;
    if (word == "unless") out.append(" ").append(kIsAllowed).append(" ||");
    if (keyword == "if" && haproxy::is_one_of(word, "if or OR ||")) out.append(" !").append(kIsAllowed);
  }
  return keyword.empty() ? out.append(" unless ").append(kIsAllowed) : out;
}

}  // namespace

Backends backends_with_lines(const Lines& lines) {
  Backends out = own_backend_sections(lines);
  for (const auto& [place, text] : lines) {
    if (place.starts_with(kOneBackend) && !text.empty()) out.insert(place.substr(kOneBackend.size()));
  }
  return out;
}

Backends backends_with_servers(const Lines& lines) {
  Backends out;
  for (const auto& [place, text] : lines) {
    std::string_view backend = place.starts_with(kOneBackend) ? std::string_view(place).substr(kOneBackend.size()) : "";
    for (std::string_view rest = text; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      haproxy::follow_backends(line, backend);
      if (take_word(line) == "server" && route::is_backend_name(backend)) out.emplace(backend);
    }
  }
  return out;
}

std::string own_lines_of(const Lines& lines, std::string_view backend) {
  std::string out;
  Lines copy = lines;
  change_lines_of(copy, backend, [&out](std::string_view line) {
    out.append(line).append("\n");
    return std::string();
  });
  return out;
}

Backends backends_named_in(const Lines& lines) {
  Backends out;
  for (const auto& [place, text] : lines) {
    if (place.starts_with(kOneBackend)) out.insert(place.substr(kOneBackend.size()));
    for (std::string_view rest = text; !rest.empty();) add_named_backends(take_until(rest, '\n'), out);
  }
  for (const std::string& name : own_backend_sections(lines)) out.erase(name);
  std::erase_if(out, [](const std::string& name) {
    return !route::is_backend_name(name) || name.starts_with(route::kReservedPrefix);
  });
  return out;
}

bool close_backend(Lines& lines, std::string_view backend) {
  if (own_backend_sections(lines).contains(backend)) {
    // HAProxy answers 503 for a backend without servers. A `listen` section may inherit a `default_backend`.
    std::string closed(own_sections(lines, "listen").contains(backend) ? "tcp-request content reject " : "");
    closed += kClosedComment;
    change_lines_of(lines, backend, [&closed](std::string_view line) {
      std::string_view words = line;
      const std::string_view keyword = take_word(words);
      // Other sections may depend on these lines, and a conditional block may end in another section.
      const bool is_needed = keyword.starts_with('.') || haproxy::is_one_of(keyword, "mode stick-table bind");
      return is_needed ? std::string(line) : closed;
    });
    return true;
  }
  const auto own = lines.find(std::string(kOneBackend).append(backend));
  if (own == lines.end()) return false;
  own->second = std::string(kClosedComment) + "\n" +
                (may_skip_backend_rules(lines) ? "tcp-request content reject" : "http-request deny deny_status 503");
  return true;
}

void keep_addresses(Lines& lines, std::string_view backend, const ServerAddresses& addresses) {
  change_lines_of(lines, backend, [&](std::string_view line) {
    const std::vector<std::string_view> words = written_words(line);
    if (words.size() < 3 || !haproxy::is_one_of(words[0], "server server-template")) return std::string(line);
    const auto known = addresses.find(std::string(backend).append("/").append(words[1]));
    std::string out(words.front().data(), words.back().data() + words.back().size());
    return out.append(" init-addr libc,").append(known == addresses.end() ? "none" : known->second);
  });
}

std::string with_local_allow(std::string_view frontend) {
  std::string out;
  for (bool has_allow = false; !frontend.empty();) {
    const std::string_view line = take_until(frontend, '\n');
    std::vector<std::string_view> words = written_words(line);
    const bool is_rule = words.size() > 1 && words[0] == "http-request";
    const bool is_allow = is_rule && words[1] == "allow";
    if (is_allow) words[1] = "set-var(txn.shoal_is_allowed) bool(true)";
    has_allow = has_allow || is_allow;
    out.append(is_rule && has_allow ? unless_allowed(words) : line).append(frontend.empty() ? "" : "\n");
  }
  return out;
}

Lines with_lasting_tables(Lines lines) {
  for (auto& [place, text] : lines) {
    for (std::size_t at = 0; at < text.size(); at = std::min(text.find('\n', at), text.size()) + 1) {
      const std::vector<std::string_view> words =
          written_words(std::string_view(text).substr(at, text.find('\n', at) - at));
      if (words.empty() || words[0] != "stick-table" || std::count(words.begin(), words.end(), "peers") > 0) continue;
      text.insert(text.find(words[0], at) + words[0].size(), " peers " + std::string(kLocalPeers));
    }
  }
  return lines;
}

std::string lines_mark(const Lines& lines) { return std::to_string(hash64(as_bytes(to_json(lines)))); }

}  // namespace shoal::proxy
