#include "haproxy/config/config_template.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <unordered_map>
#include <utility>

#include "base/ascii.h"
#include "base/saved_text.h"

#include "base/words.h"
#include "haproxy/backup_name.h"
#include "haproxy/config/section_keywords.h"
#include "haproxy/server_id.h"
#include "haproxy/server_options.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kHowTo = "write `# shoal: servers` in a line of its own inside a `backend` section";

/// Removes the first word from `text` and returns it unquoted. HAProxy allows quotes in any word, even a section name.
std::string take_word(std::string_view& text) {
  text = trimmed(text);
  std::string word;
  char quote = 0;
  std::size_t at = 0;
  for (; at < text.size(); ++at) {
    const char c = text[at];
    if (quote == 0 && (c == ' ' || c == '\t' || c == '#')) break;
    if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else {
      word += c;
    }
  }
  text.remove_prefix(at);
  return word;
}

/// If the line is the marker `# shoal: servers`, returns the text that follows the marker. Case and spacing are
/// ignored.
std::optional<std::string_view> marker_words(std::string_view line) {
  line = trimmed(line);
  const auto take = [&line](std::string_view expected) {
    line = trimmed(line);
    if (line.size() < expected.size()) return false;
    for (std::size_t i = 0; i < expected.size(); ++i) {
      const char c = ascii_lower(line[i]);
      if (c != expected[i]) return false;
    }
    line.remove_prefix(expected.size());
    return true;
  };
  if (!take("#")) return std::nullopt;
  while (take("#")) continue;
  if (!take("shoal") || !take(":") || !take("server")) return std::nullopt;
  if (!line.empty() && (line[0] == 's' || line[0] == 'S')) line.remove_prefix(1);
  if (!line.empty() && kWhiteSpace.find(line[0]) == std::string_view::npos) return std::nullopt;
  return trimmed(line);
}

template <typename T>
bool read_number(const std::string& text, T& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc{} && end == text.data() + text.size();
}

// The line of a server that is protected or speaks TLS ends with these comments, in this order.
constexpr std::string_view kProtectedNote = " # protected";
constexpr std::string_view kTlsNote = " # https";

/// Parses a line in the format that render() writes: `server NAME ADDRESS id N weight N [disabled] [proto h2] ...`.
/// If the line ends with one of the comments above, `weight` comes before `id`.
std::optional<FileServer> read_server(std::string_view line, const BackendName& pool, std::string_view prefix) {
  if (take_word(line) != "server") return std::nullopt;
  const auto name = ServerName::parse(take_word(line));
  const auto address = Endpoint::parse(take_word(line));
  std::uint32_t id = 0;
  FileServer out;
  if (!name || !address || name->view().substr(0, prefix.size()) != prefix) return std::nullopt;
  const auto take_note = [&line](std::string_view note) {
    line = trimmed(line);
    if (!line.ends_with(note)) return false;
    line.remove_suffix(note.size());
    return true;
  };
  const auto take_number = [&line](std::string_view keyword, auto& number) {
    return take_word(line) == keyword && read_number(take_word(line), number);
  };
  out.speaks_tls = take_note(kTlsNote);
  out.is_protected = take_note(kProtectedNote);
  const bool has_numbers = out.speaks_tls || out.is_protected
                               ? take_number("weight", out.weight) && take_number("id", id)
                               : take_number("id", id) && take_number("weight", out.weight);
  if (!has_numbers) return std::nullopt;
  std::string word = take_word(line);
  out.is_disabled = word == "disabled";
  if (out.is_disabled) word = take_word(line);
  out.speaks_http2 = word == "proto" && take_word(line) == "h2";
  out.pool = pool;
  out.name = *name;
  out.address = *address;
  return out;
}

std::string replaced(std::string text, std::string_view placeholder, std::string_view value) {
  for (std::size_t at = text.find(placeholder); at != std::string::npos;
       at = text.find(placeholder, at + value.size())) {
    text.replace(at, placeholder.size(), value);
  }
  return text;
}

/// Follows the `default-server` lines of a file, to tell whether a server inherits how to verify certificates.
class InheritedVerification {
 public:
  /// `rest` is what follows the section's keyword: [NAME] [from DEFAULTS].
  void begin_section(std::string_view keyword, std::string_view rest) {
    if (in_defaults_) of_defaults_[defaults_] = of_last_defaults_ = is_set_;
    in_defaults_ = keyword == "defaults";
    is_set_ = !in_defaults_ && of_last_defaults_;
    defaults_ = take_word(rest);
    if (defaults_ == "from" || take_word(rest) == "from") is_set_ = of_defaults_[take_word(rest)];
  }
  void on_default_server(std::string_view rest) {
    ServerWords words;
    for (std::string word = take_word(rest); !word.empty() && word[0] != '#'; word = take_word(rest)) {
      words.set({word, {}});
    }
    is_set_ = is_set_ || mentions_verification(words);
  }
  [[nodiscard]] bool is_set() const { return is_set_; }

 private:
  std::unordered_map<std::string, bool> of_defaults_;
  std::string defaults_;  // This is the present section's name.
  bool in_defaults_ = false;
  bool of_last_defaults_ = false;
  bool is_set_ = false;
};

Error fault(std::size_t line, const std::string& what) {
  return Error{0, "line " + std::to_string(line) + ": " + what};
}

}  // namespace

bool begins_section(std::string_view word) {
  return std::find(kSectionKeywords.begin(), kSectionKeywords.end(), word) != kSectionKeywords.end();
}

Result<ConfigTemplate> ConfigTemplate::parse(std::string_view bytes, std::string_view server_prefix) {
  const Result<std::string_view> saved = text_from_file(bytes);
  if (!saved.ok()) return saved.error();
  ConfigTemplate out;
  out.text_ = saved.value();
  std::string& text = out.text_;
  if (text.find('\0') != std::string::npos) return Error{0, "has a NUL in it and is not text"};
  // HAProxy considers a file truncated if it lacks the final newline.
  if (!text.empty() && text.back() != '\n') text += '\n';
  std::string section;
  std::string name;
  bool is_below_marker = false;
  std::vector<std::size_t> marker_lines;
  std::size_t near_miss = 0;
  InheritedVerification verification;
  for (std::size_t begin = 0, number = 1; begin < text.size(); ++number) {
    const std::size_t end = text.find('\n', begin) + 1;
    const std::string_view line = std::string_view(text).substr(begin, end - begin);
    begin = end;
    if (is_below_marker) {
      Marker& marker = out.markers_.back();
      if (auto server = read_server(line, marker.pool, server_prefix)) {
        out.found_.push_back(*server);
        marker.resume = end;
        continue;
      }
      is_below_marker = false;
    }
    const auto words = marker_words(line);
    if (!words) {
      std::string_view rest = line;
      const std::string first = take_word(rest);
      if (begins_section(first)) {
        section = first;
        verification.begin_section(section, rest);
        name = take_word(rest);
      } else if (first == "default-server") {
        verification.on_default_server(rest);
      } else if (first == "server-template") {
        if (take_word(rest) == server_prefix) out.pools_with_slots_.push_back(name);
      } else if (trimmed(line).substr(0, 1) == "#" && line.find("shoal:") != std::string_view::npos) {
        near_miss = number;
      }
      continue;
    }
    if (section != "backend" && section != "listen") {
      const std::string where = section.empty() ? "before any section" : "in a `" + section + "` section";
      return fault(number, "the marker is " + where + ", where servers are not allowed; " + kHowTo);
    }
    const auto pool = BackendName::parse(name);
    if (!pool) {
      return fault(number, "the marker is in a section called `" + name +
                               "`; a backend name must be 1 to 64 of A-Z a-z 0-9 _ . : -");
    }
    for (std::size_t i = 0; i < out.markers_.size(); ++i) {
      if (!(out.markers_[i].pool == *pool)) continue;
      return fault(number, "the backend `" + name + "` has a marker in line " + std::to_string(marker_lines[i]) +
                               " already; remove one of them");
    }
    Marker& marker = out.markers_.emplace_back();
    marker.pool = *pool;
    marker.end = marker.resume = end;
    marker.indent = line.substr(0, line.find_first_not_of(" \t"));
    marker.words = *words;
    marker.inherits_verification = verification.is_set();
    marker.line_end = line.size() > 1 && line[line.size() - 2] == '\r' ? "\r\n" : "\n";
    marker_lines.push_back(number);
    is_below_marker = true;
  }
  if (!out.markers_.empty()) return out;
  if (near_miss > 0) return fault(near_miss, std::string("this is not the marker for servers; ") + kHowTo);
  return Error{0, std::string("has no marker that says where the servers belong; ") + kHowTo};
}

bool ConfigTemplate::has_pool(std::string_view pool) const {
  return std::any_of(markers_.begin(), markers_.end(), [pool](const Marker& m) { return m.pool == pool; });
}

bool ConfigTemplate::has_slots(std::string_view pool) const {
  return std::find(pools_with_slots_.begin(), pools_with_slots_.end(), pool) != pools_with_slots_.end();
}

std::string ConfigTemplate::server_line(const FileServer& server, std::uint32_t id, std::string_view options,
                                        const Marker& marker) {
  std::string line = marker.indent + "server ";
  line.append(server.name.view()).append(" ").append(to_text(server.address).view());
  const std::string id_words = " id " + std::to_string(id), weight_words = " weight " + std::to_string(server.weight);
  // The weight comes first if the server has a protection or TLS, so that a reader which knows neither skips the line.
  line += server.speaks_tls || server.is_protected ? weight_words + id_words : id_words + weight_words;
  if (server.is_disabled) line += " disabled";
  if (server.speaks_http2) line += " proto h2";
  if (!options.empty()) line.append(" ").append(options);
  const std::string own = replaced(replaced(marker.words, "{name}", server.name.view()), "{id}", std::to_string(id));
  if (server.speaks_tls) {
    ServerWords words(std::string(options) + ' ' + own);
    if (marker.inherits_verification) words.set({"verify", {}});
    line += missing_tls_words(words);
  }
  if (is_backup_name(server.name.view())) line += " backup";
  if (!own.empty()) line.append(" ").append(own);
  if (server.is_protected) line += kProtectedNote;
  if (server.speaks_tls) line += kTlsNote;
  return line + marker.line_end;
}

RenderedConfig ConfigTemplate::render(std::vector<FileServer> servers, const OptionsOf& options) const {
  std::sort(servers.begin(), servers.end(), [](const FileServer& a, const FileServer& b) {
    return std::pair(a.pool.view(), order_of_server(a.name.view())) <
           std::pair(b.pool.view(), order_of_server(b.name.view()));
  });
  RenderedConfig out;
  std::uint32_t line = 1;
  const auto copy = [&](std::size_t from, std::size_t to) {
    out.text.append(text_, from, to - from);
    const auto count = std::count(text_.begin() + static_cast<std::ptrdiff_t>(from),
                                  text_.begin() + static_cast<std::ptrdiff_t>(to), '\n');
    for (std::ptrdiff_t i = 0; i < count; ++i) out.lines.push_back(line++);
  };
  std::size_t from = 0;
  for (const Marker& marker : markers_) {
    copy(from, marker.end);
    from = marker.resume;
    const std::string_view words = options(marker.pool.view());
    std::unordered_map<std::uint32_t, Endpoint> ids;
    const auto first =
        std::find_if(servers.begin(), servers.end(), [&marker](const FileServer& s) { return s.pool == marker.pool; });
    for (auto server = first; server != servers.end() && server->pool == marker.pool; ++server) {
      if (server != first && server->name == std::prev(server)->name) continue;
      // Find an unused id, because HAProxy rejects a file in which two servers of a backend have the same id.
      ServerId free_id(server->address);
      while (!ids.emplace(free_id.value(), server->address).second) {
        free_id.on_taken(same_place(ids[free_id.value()], server->address));
      }
      out.text += server_line(*server, free_id.value(), words, marker);
      out.lines.push_back(line - 1);
    }
    line += static_cast<std::uint32_t>(std::count(text_.begin() + static_cast<std::ptrdiff_t>(marker.end),
                                                  text_.begin() + static_cast<std::ptrdiff_t>(marker.resume), '\n'));
  }
  copy(from, text_.size());
  return out;
}

std::string summarize_alerts(std::string_view said, std::string_view checked, std::string_view template_path,
                             const RenderedConfig& rendered, std::size_t size_max) {
  std::string out;
  while (!said.empty() && out.size() < size_max) {
    const std::size_t end = std::min(said.find('\n'), said.size());
    std::string_view line = trimmed(said.substr(0, end));
    said.remove_prefix(std::min(end + 1, said.size()));
    // An alert looks like "[ALERT] (4711) : config : parsing [FILE:12] : ...".
    if (line.substr(0, 7) != "[ALERT]") continue;
    if (const std::size_t colon = line.find(" : "); colon != std::string_view::npos) line.remove_prefix(colon + 3);
    if (line.substr(0, 9) == "config : ") line.remove_prefix(9);
    const bool is_summary = line.substr(0, 8) == "Error(s)" || line.substr(0, 12) == "Fatal errors";
    if (is_summary && !out.empty()) continue;
    if (!out.empty()) out += "; ";
    for (std::size_t at = line.find(checked); at != std::string_view::npos; at = line.find(checked)) {
      (out += line.substr(0, at)) += template_path;
      line.remove_prefix(at + checked.size());
      std::size_t number = 0;
      if (line.substr(0, 1) != ":") continue;
      const auto [rest, error] = std::from_chars(line.data() + 1, line.data() + line.size(), number);
      if (error != std::errc{} || number == 0 || number > rendered.lines.size()) continue;
      out += ':' + std::to_string(rendered.lines[number - 1]);
      line.remove_prefix(static_cast<std::size_t>(rest - line.data()));
    }
    out += line;
  }
  for (char& c : out) c = c >= ' ' && c <= '~' ? c : '?';
  if (out.size() > size_max) out.resize(size_max);
  return out;
}

}  // namespace shoal::haproxy
