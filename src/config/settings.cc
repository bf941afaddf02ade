#include "config/settings.h"

#include <algorithm>

#include "config/limits.h"
#include "config/proxy.h"
#include "config/services.h"
#include "config/text.h"
#include "config/variables.h"

namespace shoal::config {
namespace {

constexpr std::string_view kAnyBackend = "NAME";

/// Returns the value for a message. Of a long list only the first entries are shown, with the number of the others.
std::string shown_value(const Setting& setting, const Words& words) {
  constexpr std::size_t kShownBytesMax = 200;
  constexpr std::size_t kBytesBetween = 4;  // The quotes, a comma and a space.
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < words.size(); ++count) {
    bytes += words[count].size() + kBytesBetween;
    if (count > 0 && bytes > kShownBytesMax) break;
  }
  if (count == words.size() || setting.secret) return abridged(toml_value(setting, words));
  std::string first = toml_value(setting, Words(words.begin(), words.begin() + static_cast<std::ptrdiff_t>(count)));
  const std::string_view end = setting.type == Type::kTags ? " }" : "]";
  first.resize(first.size() - end.size());
  return abridged(first) + ", and " + std::to_string(words.size() - count) + " more" + std::string(end);
}

}  // namespace

const Setting* find_setting(std::string_view key) {
  for (const Setting& setting : settings()) {
    if (setting.key == key) return &setting;
  }
  return nullptr;
}

const Setting& main_row(const Setting& setting) {
  return setting.same_as.empty() ? setting : *find_setting(setting.same_as);
}

bool is_of_one_backend(const Setting& setting) { return setting.scope == SettingScope::kBackend; }

std::string_view last_part(std::string_view key) { return key.substr(key.rfind('.') + 1); }

std::string key_of(const Setting& setting, std::string_view backend) {
  std::string key(setting.key);
  if (backend.empty() || !is_of_one_backend(setting)) return key;
  constexpr std::string_view kBare = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
  const bool bare = backend.find_first_not_of(kBare) == std::string_view::npos;
  return key.replace(key.find(kAnyBackend), kAnyBackend.size(), bare ? std::string(backend) : in_quotes(backend));
}

std::string flag_of(const Setting& setting) {
  if (setting.flag == "-" || setting.secret) return {};
  return setting.flag.empty() ? long_flag_of(setting.key) : std::string(setting.flag);
}

std::string variable_of(const Setting& setting) {
  const bool in_file_alone = is_of_one_backend(setting) || !setting.same_as.empty();
  return in_file_alone ? std::string() : variable_of_key(setting.key);
}

std::string short_variable_of(const Setting& setting) {
  std::string flag = flag_of(setting);
  if (flag.empty() || flag == long_flag_of(setting.key)) return std::string(setting.short_variable);
  std::replace(flag.begin(), flag.end(), '-', '_');
  return variable_of_key(std::string_view(flag).substr(2));
}

std::string long_flag_of(std::string_view key) {
  std::string out = "--" + std::string(key);
  for (char& c : out) {
    if (c == '.' || c == '_') c = '-';
  }
  return out;
}

std::string variable_of_key(std::string_view key) {
  std::string out = "SHOAL_" + std::string(key);
  for (char& c : out) {
    if (c == '.') c = '_';
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return out;
}

bool concerns_role(const Setting& setting, Role role) {
  switch (setting.concerns) {
    case Concerns::kBoth: return true;
    case Concerns::kSidecar: return role == Role::kSidecar || (role == Role::kProxy && !is_set_by_proxy(setting.key));
    case Concerns::kProxy: return role == Role::kProxy;
    case Concerns::kTask: return role == Role::kTask;
  }
  SHOAL_UNREACHABLE();
}

std::string_view to_text(Role role) {
  return role == Role::kSidecar ? "sidecar" : role == Role::kTask ? "task" : "proxy";
}

std::optional<Role> role_named(std::string_view word) {
  for (const Role role : {Role::kSidecar, Role::kTask, Role::kProxy}) {
    if (word == to_text(role)) return role;
  }
  return std::nullopt;
}

std::string_view nearest_key(std::string_view key) {
  // A right name in a wrong section is the likeliest slip: gossip.weight, drain_timeout at the top.
  for (const Setting& setting : settings()) {
    if (last_part(setting.key) == last_part(key) && !is_of_one_backend(setting)) {
      return setting.key;
    }
  }
  std::vector<std::string_view> keys;
  for (const Setting& setting : settings()) keys.push_back(setting.key);
  return nearest(key, keys);
}

std::string to_text(const Origin& origin) {
  switch (origin.kind) {
    case Origin::Kind::kDefault: return "default";
    case Origin::Kind::kFile: return origin.name + ":" + std::to_string(origin.line);
    case Origin::Kind::kEnvironment: return "env " + origin.name;
    case Origin::Kind::kFlag: return origin.name;
  }
  SHOAL_UNREACHABLE();
}

Problem problem_with(const Given& given, std::string_view what) {
  Problem out;
  out.place = to_text(given.origin);
  out.key = key_of(*given.setting, given.pool);
  out.text =
      out.place + ": " + abridged(out.key) + " = " + shown_value(*given.setting, given.words) + ": " + abridged(what);
  return out;
}

std::string toml_value(const Setting& setting, const Words& words) {
  if (setting.secret) return "(secret)";
  switch (setting.type) {
    case Type::kText:
    case Type::kChoice:
    case Type::kDuration: return in_quotes(words[0]);
    case Type::kInteger: {
      const bool number = !words[0].empty() && words[0].find_first_not_of("-0123456789") == std::string::npos;
      return number ? words[0] : in_quotes(words[0]);
    }
    case Type::kTags: {
      std::string out;
      for (const std::string& word : setting.holds_variables ? without_values(words) : words) {
        const std::size_t equals = word.find('=');
        out += out.empty() ? "{ " : ", ";
        if (equals == std::string::npos) {
          out += in_quotes(word);
        } else {
          out += in_quotes(word.substr(0, equals)) + " = " + in_quotes(word.substr(equals + 1));
        }
      }
      return out.empty() ? "{}" : out + " }";
    }
    case Type::kServices: {
      std::string out;
      for (const std::string& word : words) out += (out.empty() ? "[" : ", ") + service_in_toml(word);
      return out.empty() ? "[]" : out + "]";
    }
    case Type::kList:
    case Type::kCommand: {
      std::string out = "[";
      for (const std::string& word : words) out += (out.size() > 1 ? ", " : "") + in_quotes(word);
      return out + "]";
    }
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::config
