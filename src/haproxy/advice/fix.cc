#include "haproxy/advice/fix.h"

#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

// Insertions at the same position are sorted by rank. A new section gets the highest rank, so that it follows any lines
// that are appended to the previous section.
constexpr int kSectionRank = 100;
// A longer description of a fix would fill the screen, so the user sees kFixIsLong instead.
constexpr std::size_t kFixBytesMax = 750;
constexpr std::string_view kFixIsLong = "it takes several lines, which `shoal doctor --diff` prints as a patch";

bool is_rule(Stage stage) { return stage != Stage::kOption && stage != Stage::kServer; }

int rank_of(Stage stage, bool is_last) { return 2 * static_cast<int>(stage) + (is_last ? 1 : 0); }

Stage stage_of_text(std::string_view lines) { return stage_of({split_list(lines.substr(0, lines.find('\n')), ' ')}); }

ConfigEdit insertion(ConfigEdit::Kind kind, const ConfigSection& section, const ConfigLine& line) {
  ConfigEdit edit{kind, line.file, line.number, {}};
  edit.header = section.header.number;
  edit.first_line = section.lines.empty() ? 0 : section.lines.front().number;
  return edit;
}

ConfigEdit find_place(const ConfigSection& section, Stage stage, bool is_last) {
  const auto above = [&](const ConfigLine& line) { return insertion(ConfigEdit::Kind::kInsertAbove, section, line); };
  const auto below = [&](const ConfigLine& line) { return insertion(ConfigEdit::Kind::kInsertBelow, section, line); };
  const ConfigLine& end = section.lines.empty() ? section.header : section.lines.back();
  // A new server goes last, so that the existing servers keep their ids and every `default-server` line applies to it.
  if (stage == Stage::kServer) return below(end);
  // HAProxy allows request rules and response rules to be mixed, so the order matters only within each group.
  const auto is_for_responses = [](Stage one) { return one >= Stage::kResponse; };
  const ConfigLine* first_later = nullptr;
  const ConfigLine* last_equal = nullptr;
  const ConfigLine* server = nullptr;  // This will point to the first server line after the last rule.
  for (const ConfigLine& line : section.lines) {
    const Stage own = stage_of(line);
    if (own == Stage::kOption) continue;
    if (stage == Stage::kOption) return above(line);
    if (own == Stage::kServer) {
      if (server == nullptr) server = &line;
      continue;
    }
    server = nullptr;
    if (own == stage) last_equal = &line;
    if (first_later == nullptr && own >= stage && is_for_responses(own) == is_for_responses(stage)) first_later = &line;
  }
  if (is_last && last_equal != nullptr) return below(*last_equal);
  if (first_later != nullptr) return above(*first_later);
  return server != nullptr ? above(*server) : below(end);
}

std::string section_name(const ConfigSection& section) {
  return "`" + section.header.words[0] + (section.name.empty() ? "" : " ") + section.name + "`";
}

}  // namespace

Stage stage_of(const ConfigLine& line) {
  const std::string_view keyword = line.word(0);
  if (keyword == "tcp-request") {
    if (line.word(1) == "inspect-delay") return Stage::kOption;
    return line.word(1) == "content" ? Stage::kContent : Stage::kConnection;
  }
  if (line.starts_with("monitor fail")) return Stage::kMonitor;
  if (keyword == "http-request") return Stage::kRequest;
  if (keyword == "redirect") return Stage::kRedirect;
  if (keyword == "use_backend") return Stage::kUseBackend;
  if (keyword == "use-server") return Stage::kUseServer;
  if (keyword == "http-response") return Stage::kResponse;
  if (keyword == "http-after-response") return Stage::kAfterResponse;
  return is_one_of(keyword, "server server-template default-server default_backend") ? Stage::kServer : Stage::kOption;
}

const ConfigEdit& LinePlaces::find(const ConfigSection& section, Stage stage, bool is_last) {
  const int rank = rank_of(stage, is_last);
  const auto [entry, is_new] = places_.try_emplace({&section, rank});
  if (is_new) entry->second = find_place(section, stage, is_last);
  entry->second.rank = rank;
  return entry->second;
}

bool LinePlaces::is_first_of_its_stage(const ConfigSection& section, const ConfigLine& line) {
  const Stage stage = stage_of(line);
  const ConfigLine*& first = firsts_[{&section, stage}];
  for (auto other = section.lines.begin(); first == nullptr && other != section.lines.end(); ++other) {
    if (stage_of(*other) == stage) first = &*other;
  }
  return first == &line;
}

Fix& Fix::describe(std::string_view verb, std::string_view code, const std::string& where) {
  std::string& fix = advice_.fix;
  if (fix.size() + code.size() > kFixBytesMax) fix = kFixIsLong;
  if (fix == kFixIsLong) return *this;
  const bool extends_last_clause = verb == "write" && !fix.empty() && where == last_where_;
  if (extends_last_clause) fix.resize(fix.size() - where.size());
  if (!extends_last_clause) fix.append(fix.empty() ? "" : "; ").append(verb);
  const char* separator = extends_last_clause ? " and `" : " `";
  for (const std::string& line : split_list(code, '\n')) {
    if (line[0] != '#') fix.append(std::exchange(separator, ", `")).append(line) += '`';
  }
  fix += where;
  last_where_ = where;
  return *this;
}

std::string Fix::name_of(const ConfigLine& line) const {
  if (&line == &cause_) return "this line";
  const bool has_name = is_one_of(line.word(0), "server server-template bind acl use_backend use-server");
  return "`" + line.words[0] + (has_name ? " " + std::string(line.word(1)) : "") + "`";
}

Fix& Fix::insert(ConfigEdit place, const ConfigSection& section, std::string_view lines, std::string_view where) {
  place.text = lines;
  advice_.edits.push_back(std::move(place));
  return describe("write", lines, std::string(where) + section_name(section));
}

Fix& Fix::write(const ConfigSection& section, std::string_view lines) {
  const Stage stage = stage_of_text(lines);
  return insert(places_.find(section, stage, false), section, lines,
                is_rule(stage) ? " before other such rules in " : " into ");
}

Fix& Fix::write_last(const ConfigSection& section, std::string_view lines) {
  return insert(places_.find(section, stage_of_text(lines), true), section, lines, " after other such rules in ");
}

Fix& Fix::write_above(const ConfigSection& section, const ConfigLine& line, std::string_view lines) {
  const Stage stage = stage_of(line);
  // The user may have put the first rule of a stage too low, such as `http-request` below `redirect`. HAProxy would
  // warn about every rule that we add next to it, so insert ours where the stage should begin.
  ConfigEdit place = is_rule(stage) && places_.is_first_of_its_stage(section, line)
                         ? places_.find(section, stage, false)
                         : insertion(ConfigEdit::Kind::kInsertAbove, section, line);
  place.rank = rank_of(stage, true);
  return insert(std::move(place), section, lines, " above your `" + line.words[0] + "` in ");
}

Fix& Fix::write_instead(const ConfigSection& section, const ConfigLine* line, std::string_view text) {
  if (line == nullptr || !section.has(*line)) return write(section, text);
  advice_.edits.push_back({ConfigEdit::Kind::kRewrite, line->file, line->number, std::string(text)});
  return describe("write", text, " in place of " + name_of(*line));
}

Fix& Fix::add_section_above(const ConfigSection& section, std::string_view lines) {
  ConfigEdit place{ConfigEdit::Kind::kAddSection, section.header.file, section.header.number, {}};
  place.rank = kSectionRank;
  return insert(std::move(place), section, lines, " above ");
}

Fix& Fix::append(const ConfigLine& line, std::string_view words) {
  advice_.edits.push_back({ConfigEdit::Kind::kAppend, line.file, line.number, std::string(words)});
  return describe("add", words, " to " + name_of(line));
}

Fix& Fix::replace(const ConfigLine& line, std::string_view word, std::uint32_t values, std::string_view words) {
  advice_.edits.push_back(
      {ConfigEdit::Kind::kReplace, line.file, line.number, std::string(words), std::string(word), values});
  if (words.empty()) return describe("remove", word, " from " + name_of(line));
  const std::string old = std::string(word) + (values > 0 ? " ..." : "");
  return describe("write", words, " in place of `" + old + "` in " + name_of(line));
}

Fix& Fix::replace_word(const ConfigLine& line, std::uint32_t index, std::string_view words) {
  replace(line, line.word(index), 0, words);
  advice_.edits.back().kind = ConfigEdit::Kind::kReplaceWord;
  advice_.edits.back().values = index;
  return *this;
}

Fix& Fix::replace_text(const ConfigLine& line, std::string_view old, std::string_view text) {
  replace(line, old, 0, text);
  advice_.edits.back().kind = ConfigEdit::Kind::kReplaceText;
  return *this;
}

Fix& Fix::remove(const ConfigLine& line) {
  advice_.edits.push_back({ConfigEdit::Kind::kRewrite, line.file, line.number, {}});
  return describe("remove ", "", name_of(line));
}

Fix& Fix::set(std::string_view backend, std::string_view key, std::string_view value) {
  advice_.settings.push_back({std::string(backend), std::string(key), std::string(value)});
  const std::string entry = std::string(key).append(" = \"").append(value).append("\"");
  if (backend.empty()) return describe("set", "haproxy." + entry, "");
  return describe("write", entry, " under [haproxy.backend." + toml_key(backend) + "]");
}

Fix& Fix::create_hold_script(std::string_view path) {
  advice_.creates_hold_script = true;
  return describe("let", "shoal doctor --diff", " create " + std::string(path));
}

Fix& Fix::note(std::string_view text) {
  advice_.note = text;
  advice_.fix.append(advice_.fix.empty() ? "" : "; ").append(text);
  return *this;
}

}  // namespace shoal::haproxy
