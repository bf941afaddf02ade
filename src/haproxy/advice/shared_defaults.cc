#include "haproxy/advice/shared_defaults.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/words.h"
#include "haproxy/advice/config_review.h"
#include "haproxy/advice/shipped_rules.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

using EditKind = ConfigEdit::Kind;

/// Describes a line that `shoal doctor` added to a backend and that can move into a shared `defaults` section.
struct SharedLine {
  const AddedLine* row = nullptr;
  std::string text;
  const ConfigLine* source = nullptr;  // This is null if the line was not taken from a backend.

  [[nodiscard]] bool is_rule() const { return row->sharing >= AddedLine::Sharing::kRule; }
};
using SharedLines = std::vector<SharedLine>;

bool contains(const SharedLines& lines, std::string_view text) {
  return std::any_of(lines.begin(), lines.end(), [text](const SharedLine& line) { return line.text == text; });
}

/// Returns the line's entry in the table of added_lines.h, or null if the line cannot move into `defaults`.
const AddedLine* sharable_row(const ConfigLine& line) {
  const AddedLine* const row = find_added_line(line.text());
  const auto needs_no_quotes = [](const std::string& word) { return config_word(word) == word; };
  const bool can_share = row != nullptr && row->sharing != AddedLine::Sharing::kNever;
  if (can_share && row->beginning == line.text()) return row;  // The table has this line as it must be written.
  return can_share && std::all_of(line.words.begin(), line.words.end(), needs_no_quotes) ? row : nullptr;
}

/// Collects the added lines of one backend that can move into a shared `defaults` section.
class SharingBackend {
 public:
  SharingBackend(const Configuration& config, const ConfigSection& backend, const IsAdded& is_added)
      : section(&backend) {
    const ConfigLine* const mode = config.find(backend, "mode");
    is_http = mode != nullptr && mode->word(1) == "http";
    takes_rules_ = is_http && !backend.is_frontend();
    // Inherited rules run before the backend's own. So once a rule whose position matters has to stay in the backend,
    // all later rules of its stage (such as `http-request`) stay too. `closed` holds the stages where this has
    // happened.
    std::set<Stage> closed;
    for (const ConfigLine& line : backend.lines) {
      const Stage stage = stage_of(line);
      const AddedLine* const row = is_added(line) ? sharable_row(line) : nullptr;
      const bool is_rule = stage != Stage::kOption && stage != Stage::kServer;
      const bool is_blocked = row == nullptr || (is_rule && (!takes_rules_ || closed.contains(stage))) ||
                              (row->sharing == AddedLine::Sharing::kAllow && !takes_allow_);
      if (!is_blocked) {
        lines.push_back({row, line.text(), &line});
        continue;
      }
      const bool counts_servers = is_added(line) && line.mentions("set-var(txn.shoal_stopping");
      const bool has_any_place = line.word(1) == "disable-l7-retry" || line.word(2) == "Connection";
      if (!counts_servers && !has_any_place) closed.insert(stage);
      if (stage == Stage::kRequest && !counts_servers && !line.mentions("Shoal-Cookie") && runs_in_both_processes(line))
        takes_allow_ = false;
    }
  }

  /// Returns true if the backend would behave the same after inheriting these lines and dropping its own copies.
  [[nodiscard]] bool can_inherit(const SharedLines& shared) const {
    const auto is_lost = [&](const SharedLine& own) { return own.is_rule() && !contains(shared, own.text); };
    return std::none_of(lines.begin(), lines.end(), is_lost) &&
           std::all_of(shared.begin(), shared.end(), [this](const SharedLine& line) { return can_inherit(line); });
  }

  [[nodiscard]] bool can_inherit(const SharedLine& line) const {
    if (contains(lines, line.text)) return true;
    const auto overrides = [&line](const ConfigLine& own) {
      return own.starts_with(line.row->keyword) || own.text().starts_with(concat({"no ", line.row->keyword}));
    };
    const auto lacks_weight = [](const ConfigLine& own) {
      return is_one_of(own.word(0), "server server-template") && word_after(own, "weight").empty();
    };
    switch (line.row->sharing) {
      case AddedLine::Sharing::kOption: return std::any_of(section->lines.begin(), section->lines.end(), overrides);
      case AddedLine::Sharing::kWeight: return std::none_of(section->lines.begin(), section->lines.end(), lacks_weight);
      case AddedLine::Sharing::kHarmless: return takes_rules_;
      case AddedLine::Sharing::kAllow: return takes_rules_ && takes_allow_;
      case AddedLine::Sharing::kRule:
      case AddedLine::Sharing::kNever: break;
    }
    return false;
  }

  const ConfigSection* section;
  bool is_http = false;
  SharedLines lines;

 private:
  bool takes_rules_ = false;
  // After a reload, the old HAProxy process applies the backend's rules to a request and may then forward it to the new
  // process. There, an `allow` rule keeps the rules from running again. This flag is false if the backend cannot
  // inherit that `allow`, because it has a rule that must run in both processes.
  bool takes_allow_ = true;
};

/// Describes a shared `defaults` section and the backends that will inherit from it.
struct SharedSection {
  std::string name;  // A new section has an empty name until write_new() assigns one.
  bool is_http = false;
  SharedLines lines;
  std::vector<const SharingBackend*> members;

  [[nodiscard]] bool has_rules() const {
    return std::any_of(lines.begin(), lines.end(), [](const SharedLine& line) { return line.is_rule(); });
  }
};

/// Returns a new shared section with the backend's lines. If those lines forward requests to the new HAProxy process
/// after a reload, the section also gets the `allow` rules that keep other rules from running twice. It gets them even
/// for stages in which this backend has no rules, because the user may add such rules later.
SharedSection section_for(const SharingBackend& backend) {
  SharedSection shared{{}, backend.is_http, backend.lines, {}};
  const auto hands_over = [](const SharedLine& line) {
    return line.text.starts_with("http-request set-header Shoal-");
  };
  if (std::any_of(backend.lines.begin(), backend.lines.end(), hands_over)) {
    for (const char* stage : {"http-request", "http-response", "http-after-response"}) {
      const std::string text = concat({stage, " allow if ", kCameFromOld});
      const SharedLine line{find_added_line(text), text};
      if (!contains(shared.lines, text) && backend.can_inherit(line)) shared.lines.push_back(line);
    }
  }
  std::stable_sort(shared.lines.begin(), shared.lines.end(),
                   [](const SharedLine& a, const SharedLine& b) { return a.row < b.row; });
  return shared;
}

/// Returns true if a `defaults` section begins inside an `.if` block. A `from` that we add could then refer to a wrong
/// or missing section when the condition changes.
bool has_conditional_defaults(std::span<const ConfigFile> files) {
  for (const ConfigFile& file : files) {
    int depth = 0;
    for (std::string_view rest = file.text; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      const std::string_view word = take_word(line, " \t\r#");
      if (word == "defaults" && depth > 0) return true;
      depth += static_cast<int>(word == ".if") - static_cast<int>(word == ".endif");
    }
  }
  return false;
}

class DefaultsWriter {
 public:
  DefaultsWriter(const Configuration& config, std::span<const ConfigFile> files) : config_(config), files_(files) {
    for (const ConfigSection& section : config.sections()) names_.insert(section.name);
  }

  /// Returns the `defaults` section that `section` inherits from, or null. Empty, unnamed `defaults` sections are
  /// skipped.
  [[nodiscard]] const ConfigSection* parent_of(const ConfigSection& section) const {
    if (section.defaults == ConfigSection::kNone) return nullptr;
    const ConfigSection& parent = config_.sections()[section.defaults];
    return parent.name.empty() && parent.lines.empty() ? parent_of(parent) : &parent;
  }

  [[nodiscard]] bool can_be_parent(const ConfigSection& defaults) const {
    const auto is_rule = [](const ConfigLine& line) {
      return is_one_of(line.word(0),
                       "tcp-request tcp-response http-request http-response http-after-response acl "
                       "quic-initial");
    };
    const auto is_namesake = [&](const ConfigSection& other) {
      return other.kind == SectionKind::kDefaults && &other != &defaults && other.name == defaults.name;
    };
    const std::vector<ConfigSection>& all = config_.sections();
    const bool has_plain_name = config_word(defaults.name) == defaults.name;
    return has_plain_name && std::none_of(defaults.lines.begin(), defaults.lines.end(), is_rule) &&
           (defaults.name.empty() || names_.count(defaults.name) == 1 ||
            std::none_of(all.begin(), all.end(), is_namesake));
  }

  /// Records the section if an earlier `shoal doctor` patch created it, so that more backends can inherit from it.
  void add_if_shared(const ConfigSection& section) {
    if (section.kind != SectionKind::kDefaults || !section.name.starts_with("shoal-")) return;
    const ConfigLine* const mode = config_.find(section, "mode");
    SharedSection shared{section.name, mode != nullptr && mode->word(1) == "http", {}, {}};
    for (const ConfigLine& line : section.lines) {
      if (line.word(0) == "mode") continue;
      const AddedLine* const row = sharable_row(line);
      if (row == nullptr) return;
      shared.lines.push_back({row, line.text()});
    }
    existing_[parent_of(section)].emplace_back(&section, std::move(shared));
  }

  /// Moves the backends' added lines into shared sections. `backends` must be in file order and all inherit from
  /// `parent`, which may be null.
  void share(const ConfigSection* parent, const std::vector<SharingBackend>& backends) {
    std::vector<SharedSection> sections = group(parent, backends);
    // A new section is not worthwhile if it has no rules and only one backend would use it.
    std::erase_if(sections, [](const SharedSection& one) {
      return one.name.empty() && !one.has_rules() && one.members.size() < 2;
    });
    const auto is_new = [](const SharedSection& one) { return one.name.empty(); };
    if (std::any_of(sections.begin(), sections.end(), is_new)) write_new(parent, *backends.front().section, sections);
    for (const SharedSection& shared : sections) {
      for (const SharingBackend* member : shared.members) join(*member, shared);
    }
  }

  std::vector<ConfigEdit> edits;

 private:
  [[nodiscard]] std::vector<SharedSection> group(const ConfigSection* parent,
                                                 const std::vector<SharingBackend>& backends) {
    // This bounds the number of shared sections that each backend is compared with. Once the limit is reached, a
    // backend that fits no existing section keeps its own lines.
    constexpr std::size_t kSectionsMax = 16;
    std::vector<SharedSection> sections;
    for (const auto& [section, shared] : existing_[parent]) {
      if (section < backends.front().section) sections.push_back(shared);
    }
    // Start with the backends that have the most lines, so that the remaining backends can reuse their sections.
    std::vector<const SharingBackend*> ordered;
    ordered.reserve(backends.size());
    for (const SharingBackend& backend : backends) ordered.push_back(&backend);
    std::stable_sort(ordered.begin(), ordered.end(),
                     [](const auto* a, const auto* b) { return a->lines.size() > b->lines.size(); });
    for (const SharingBackend* backend : ordered) {
      const auto fits = [backend](const SharedSection& one) {
        return one.is_http == backend->is_http && backend->can_inherit(one.lines);
      };
      const auto found = std::find_if(sections.begin(), sections.end(), fits);
      if (found != sections.end()) {
        found->members.push_back(backend);
      } else if (sections.size() < kSectionsMax) {
        sections.emplace_back(section_for(*backend)).members.push_back(backend);
      }
    }
    return sections;
  }

  /// Names the new sections and inserts them below `parent`, or above the first backend if `parent` is null.
  void write_new(const ConfigSection* parent, const ConfigSection& first, std::vector<SharedSection>& sections) {
    ConfigEdit place = parent == nullptr ? above(first) : below(*parent);
    // The new sections copy the indentation of the adjacent section's first line.
    const ConfigSection& neighbour = parent == nullptr ? first : *parent;
    if (!neighbour.lines.empty()) place.first_line = neighbour.lines.front().number;
    const std::string from = parent == nullptr ? "" : " from " + name_of(*parent);
    const ConfigLine* const mode = parent == nullptr ? nullptr : config_.find(*parent, "mode");
    for (SharedSection& shared : sections) {
      if (!shared.name.empty()) continue;
      shared.name = new_name(shared.has_rules() ? "shoal-http" : shared.is_http ? "shoal-listen" : "shoal-tcp");
      place.text =
          concat({"# The backends that shoal fills inherit these lines, so that no request fails while their\n"
                  "# servers come and go. shoal's manual explains them in haproxy.md.\ndefaults ",
                  shared.name, from});
      if (shared.is_http && (mode == nullptr || mode->word(1) != "http")) place.text += "\nmode http";
      for (const SharedLine& line : shared.lines) {
        if (!line.row->comment.empty()) place.text.append("\n# ").append(line.row->comment);
        place.text.append("\n").append(line.text);
      }
      edits.push_back(place);
    }
    place.text = "# The sections below that have no `from` keep the defaults that they had.\ndefaults" + from;
    edits.push_back(place);
  }

  void join(const SharingBackend& backend, const SharedSection& shared) {
    const ConfigLine& header = backend.section->header;
    if (header.word(2) == "from") {
      edits.push_back({EditKind::kReplaceWord, header.file, header.number, shared.name, {}, 3});
    } else {
      edits.push_back({EditKind::kAppend, header.file, header.number, "from " + shared.name});
    }
    for (const SharedLine& line : backend.lines) {
      if (contains(shared.lines, line.text))
        edits.push_back({EditKind::kRemove, line.source->file, line.source->number, {}});
    }
  }

  static ConfigEdit above(const ConfigSection& section) {
    return {EditKind::kAddSection, section.header.file, section.header.number, {}};
  }

  [[nodiscard]] ConfigEdit below(const ConfigSection& section) const {
    const std::uint32_t file = section.header.file;
    const ConfigSection* const next = &section + 1;
    if (&section != &config_.sections().back() && next->header.file == file) return above(*next);
    const auto lines = static_cast<std::uint32_t>(EditedText(files_[file].text).lines());
    return {EditKind::kAddSection, file, lines + 1, {}};
  }

  /// Returns the section's name. An unnamed section is given a name first, so that `from` can refer to it.
  std::string name_of(const ConfigSection& defaults) {
    if (!defaults.name.empty()) return defaults.name;
    std::string name = new_name("base");
    edits.push_back({EditKind::kReplaceWord, defaults.header.file, defaults.header.number, "defaults " + name});
    return name;
  }

  std::string new_name(const std::string& wanted) {
    std::string name = wanted;
    for (std::size_t& number = last_numbers_[wanted]; names_.contains(name);)
      name = wanted + "-" + std::to_string(++number + 1);
    names_.insert(name);
    return name;
  }

  const Configuration& config_;
  std::span<const ConfigFile> files_;
  std::multiset<std::string> names_;
  std::map<std::string, std::size_t> last_numbers_;
  /// Maps a `defaults` section to the shared sections that earlier patches derived from it.
  std::map<const ConfigSection*, std::vector<std::pair<const ConfigSection*, SharedSection>>> existing_;
};

}  // namespace

std::vector<ConfigEdit> move_into_defaults(const Configuration& config, std::span<const ConfigFile> files,
                                           const IsAdded& is_added) {
  if (has_conditional_defaults(files)) return {};
  DefaultsWriter writer(config, files);
  std::map<const ConfigSection*, std::vector<SharingBackend>> by_parent;
  for (const ConfigSection& section : config.sections()) {
    writer.add_if_shared(section);
    // Skip headers whose `from` we cannot safely set: the obsolete `listen NAME ADDRESS`, and headers that already
    // inherit from an unknown section.
    const bool has_plain_header = section.header.words.size() == 2 ||
                                  (section.header.word(2) == "from" && section.defaults != ConfigSection::kNone);
    if (!section.is_backend() || !has_plain_header) continue;
    SharingBackend backend(config, section, is_added);
    if (!backend.lines.empty()) by_parent[writer.parent_of(section)].push_back(std::move(backend));
  }
  for (const auto& [parent, backends] : by_parent) {
    if (parent == nullptr || writer.can_be_parent(*parent)) writer.share(parent, backends);
  }
  return std::move(writer.edits);
}

}  // namespace shoal::haproxy
