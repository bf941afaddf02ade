#include "config/audience.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "config/proxy.h"

namespace shoal::config {
namespace {

enum class PhraseReader : std::uint8_t { kProxy, kKnowsProxy, kLacksFile };

struct Phrase {
  PhraseReader reader;
  std::string_view written;
  std::string_view adapted;
};

// We replace "sidecar" only as part of a phrase, because the bare word may be the name of a node.
constexpr std::array kPhrases = {
    Phrase{PhraseReader::kKnowsProxy, "this sidecar", "this proxy"},
    Phrase{PhraseReader::kKnowsProxy, "that sidecar", "that proxy"},
    Phrase{PhraseReader::kKnowsProxy, "the sidecar", "the proxy"},
    Phrase{PhraseReader::kKnowsProxy, "the sidecars", "the proxies"},
    Phrase{PhraseReader::kKnowsProxy, "a sidecar", "a proxy"},
    Phrase{PhraseReader::kKnowsProxy, "a proxy or sidecar", "a proxy"},
    Phrase{PhraseReader::kKnowsProxy, "no sidecar", "no proxy"},
    Phrase{PhraseReader::kKnowsProxy, "; sidecar", "; proxy"},
    Phrase{PhraseReader::kProxy, "in haproxy.cfg", "in proxy.lines"},
    Phrase{PhraseReader::kProxy, "to haproxy.cfg", "to proxy.lines"},
    Phrase{PhraseReader::kProxy, "from haproxy.cfg", "from proxy.lines"},
    Phrase{PhraseReader::kProxy, "haproxy.template", "the proxy's configuration"},
    Phrase{PhraseReader::kProxy, "haproxy.config_file", "HAProxy's configuration"},
    Phrase{PhraseReader::kLacksFile, "then send shoal SIGHUP", "then restart shoal"},
};

// These phrases identify advice that does not apply to `shoal proxy`, which configures and starts HAProxy itself.
constexpr std::array<std::string_view, 3> kSidecarChores = {"start HAProxy", "`stats socket`", "haproxy.cfg names"};
constexpr std::string_view kInsteadOfChores =
    "the proxy configures and restarts HAProxy itself; see its log for the cause";

// These are the only flags that we recognize in messages. Any other flag is left alone because it may belong to the
// worker, like gunicorn's --bind.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kFlagsInMessages = {{
    {"--local", "node.local"},
    {"--route", "task.route"},
    {"--backend", "task.backend"},
    {"--proxy-http", "proxy.http"},
    {"--proxy-https", "proxy.https"},
    {"--acme-accept-terms", "acme.accept_terms"},
}};

/// Returns the first word of `text`. A path or a HOST:PORT counts as one word, so that we never rewrite a part of it.
std::string_view leading_word(std::string_view text) {
  const auto is_inside = [](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || std::string_view("._-/:@=").find(c) != std::string_view::npos;
  };
  const std::string_view word(text.begin(), std::find_if_not(text.begin(), text.end(), is_inside));
  return word.substr(0, word.find_last_not_of(".:") + 1);
}

/// Returns the quoted string at the start of `text`, including the quotes, or "" if there is none.
std::string_view leading_quotation(std::string_view text) {
  if (!text.starts_with('"') && !text.starts_with('`')) return {};
  return text.substr(0, text.find(text[0], 1) + 1);
}

/// Consumes a TOML value from `rest`, and returns it as it would be typed in a shell. Returns nullopt unless the value
/// is a scalar or a list with one element.
std::optional<std::string_view> take_single_value(std::string_view& rest) {
  const bool is_list = rest.starts_with('[');
  rest.remove_prefix(is_list ? 1 : 0);
  std::string_view value = rest.starts_with('"') ? leading_quotation(rest) : leading_word(rest);
  rest.remove_prefix(value.size());
  if (value.empty() || (is_list && !rest.starts_with(']'))) return std::nullopt;
  rest.remove_prefix(is_list ? 1 : 0);
  const bool has_needless_quotes =
      value[0] == '"' && value.size() > 2 && leading_word(value.substr(1)).size() == value.size() - 2;
  return has_needless_quotes ? value.substr(1, value.size() - 2) : value;
}

/// Truncates the advice in `fix` at the first step that `shoal proxy` performs itself. Returns kInsteadOfChores if no
/// step remains.
std::string_view without_chores(std::string_view fix) {
  for (std::size_t at = 0, step = 0; at < fix.size();) {
    const std::string_view rest = fix.substr(at);
    const std::string_view word = leading_word(rest);
    if (rest.starts_with("; ") || rest.starts_with(", or ")) step = at;
    const auto begins_here = [rest](std::string_view chore) { return rest.starts_with(chore); };
    if (is_set_by_proxy(word) || std::any_of(kSidecarChores.begin(), kSidecarChores.end(), begins_here)) {
      return step == 0 ? kInsteadOfChores : fix.substr(0, step);
    }
    at += std::max<std::size_t>(word.size(), 1);
  }
  return fix;
}

/// Guesses whether the user prefers flags, environment variables or the settings file. We ignore the role and the
/// worker's command, which nearly everyone passes as arguments. We also ignore secrets in variables, because secrets
/// have no flags.
Origin::Kind usual_source(const Loaded& loaded) {
  const auto is_used = [&loaded](Origin::Kind kind) {
    return std::any_of(loaded.values.begin(), loaded.values.end(), [kind](const Given& given) {
      const bool had_choice = !flag_of(*given.setting).empty() && given.setting->type != Type::kCommand;
      return given.origin.kind == kind && (had_choice || kind == Origin::Kind::kFile);
    });
  };
  if (loaded.is_file_empty || is_used(Origin::Kind::kFile)) return Origin::Kind::kFile;
  const bool has_only_variables = is_used(Origin::Kind::kEnvironment) && !is_used(Origin::Kind::kFlag);
  return has_only_variables ? Origin::Kind::kEnvironment : Origin::Kind::kFlag;
}

}  // namespace

bool has_routes(const Task& task) {
  return std::any_of(task.services.begin(), task.services.end(),
                     [](const Service& one) { return !one.routes.empty(); });
}

class Audience::Writer {
 public:
  explicit Writer(std::span<char> memory) : memory_(memory) {}

  void put(std::string_view text) {
    if (size_ + text.size() <= memory_.size()) std::copy(text.begin(), text.end(), memory_.subspan(size_).begin());
    size_ += text.size();
  }
  [[nodiscard]] std::string_view text_or(std::string_view if_full) const {
    return size_ <= memory_.size() ? std::string_view(memory_.data(), size_) : if_full;
  }

 private:
  std::span<char> memory_;
  std::size_t size_ = 0;
};

Audience::Audience(const Loaded& loaded) : is_proxy_(loaded.config.proxy.is_on) {
  const std::optional<Role> role = loaded.config.role_as_written();
  if (!role) return;
  knows_proxy_ = is_proxy_ || (*role == Role::kTask && has_routes(loaded.config.task));
  const Origin::Kind usual = usual_source(loaded);
  lacks_file_ = usual != Origin::Kind::kFile;
  for (const Setting& setting : settings()) {
    if (setting.key == "role" || !concerns_role(setting, *role) || variable_of(setting).empty()) continue;
    // If the user has already set this setting, name the same flag, variable or key. For example, advice to edit the
    // file would have no effect while a flag overrides the file.
    const Given* given = loaded.is_given(setting.key) ? loaded.value_of(setting.key) : nullptr;
    if (given != nullptr && given->is_implied) given = nullptr;
    Origin::Kind kind = given != nullptr ? given->origin.kind : usual;
    std::string name(setting.key);
    if (given != nullptr && given->origin.name == kAfterDashes) {
      name = "the command after --";
    } else if (kind == Origin::Kind::kFlag && !flag_of(setting).empty()) {
      name = flag_of(setting);
    } else if (kind != Origin::Kind::kFile) {
      kind = Origin::Kind::kEnvironment;
      name = given != nullptr ? given->origin.name : short_variable_of(setting);
      if (name.empty()) name = variable_of(setting);
    }
    spellings_.push_back({&setting, kind, std::move(name)});
  }
}

const Audience::Spelling* Audience::find(std::string_view word) const {
  for (const auto& [flag, key] : kFlagsInMessages) {
    if (word == flag) word = key;
  }
  if (word.find('.') == std::string_view::npos) return nullptr;
  for (const Spelling& spelling : spellings_) {
    if (spelling.setting->key == word) return &spelling;
  }
  return nullptr;
}

bool Audience::take_phrase(std::string_view& rest, Writer& out) const {
  for (const Phrase& phrase : kPhrases) {
    const bool applies = phrase.reader == PhraseReader::kProxy        ? is_proxy_
                         : phrase.reader == PhraseReader::kKnowsProxy ? knows_proxy_
                                                                      : lacks_file_;
    if (!applies || !rest.starts_with(phrase.written)) continue;
    if (!leading_word(rest.substr(phrase.written.size())).empty()) continue;
    out.put(phrase.adapted);
    rest.remove_prefix(phrase.written.size());
    return true;
  }
  return false;
}

bool Audience::take_setting(std::string_view& rest, Writer& out) const {
  constexpr std::string_view kEquals = " = ";
  const std::string_view word = leading_word(rest);
  const Spelling* const spelling = find(word);
  if (spelling == nullptr) return false;
  std::string_view after = rest.substr(word.size());
  const bool is_switch = spelling->setting->unit == kFalseOrTrue;
  std::optional<std::string_view> value;
  if (after.starts_with(kEquals)) {
    after.remove_prefix(kEquals.size());
    value = take_single_value(after);
    if (!value || spelling->kind == Origin::Kind::kFile || spelling->setting->type == Type::kCommand) return false;
  } else if (is_switch && word.starts_with("--")) {
    value = "true";
  } else if (word.starts_with("--") && after.size() > 1 && after[0] == ' ' &&
             leading_word(after.substr(1)) == after.substr(1)) {
    // The flag's value ends the message, as in "join it with --backend web".
    value = std::exchange(after, {}).substr(1);
  }
  out.put(spelling->name);
  const bool is_flag = spelling->kind == Origin::Kind::kFlag;
  if (value && !(is_flag && is_switch && *value == "true")) {
    out.put(is_flag ? " " : spelling->kind == Origin::Kind::kFile ? kEquals : "=");
    const std::string_view quote = spelling->kind == Origin::Kind::kFile && !is_switch ? "\"" : "";
    for (const std::string_view piece : {quote, *value, quote}) out.put(piece);
  }
  // In a text like "--local (node.local = true)", drop the part in parentheses. After rewriting, it would only repeat
  // the part before it.
  if (after.starts_with(" (") && find(leading_word(after.substr(2))) == spelling)
    after.remove_prefix(after.find(')') + 1);
  rest = after;
  return true;
}

std::string_view Audience::adapt(std::string_view text, Text kind, std::span<char> memory) const {
  Writer out(memory);
  std::string_view rest = kind == Text::kFix && is_proxy_ ? without_chores(text) : text;
  while (!rest.empty()) {
    if (take_phrase(rest, out) || take_setting(rest, out)) continue;
    const std::size_t kept = std::max({leading_quotation(rest).size(), leading_word(rest).size(), std::size_t{1}});
    out.put(rest.substr(0, kept));
    rest.remove_prefix(kept);
  }
  return out.text_or(text);
}

std::string Audience::adapt(std::string_view text, Text kind) const {
  std::string memory(3 * text.size() + kInsteadOfChores.size(), '\0');
  return std::string(adapt(text, kind, memory));
}

}  // namespace shoal::config
