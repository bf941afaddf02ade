// The one table of settings. The file loader, the environment, the flags, --help, `config reference`, `config print`
// and the manual's page of settings are all made from it; a setting that is not in it does not exist, and every one
// in it has an effect in this program. To add one: a row in settings_table.cc, a field in config.h, and a run of
// packaging/help/generate.
//
// Whatever the source, a value is first a list of words (a single value is one word). From the file an array gives its
// elements, from the environment a comma-separated list does, and a flag may be repeated. `apply` turns the words into
// the typed field, so a value is judged by the same code wherever it came from.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"

namespace shoal::config {

using Words = std::vector<std::string>;

enum class Type : std::uint8_t {
  kText,      // One word.
  kChoice,    // One word out of `unit`, which lists them: "lan|wan|local".
  kDuration,  // "500ms", "30s", "1m30s"; limits in nanoseconds.
  kInteger,   // A whole number within the limits.
  kList,      // Any number of words.
  kTags,      // Words "name=value"; in the file a table.
  kCommand,   // An argv; in the environment a JSON array.
  kServices,  // Words as services.h has them; in the file a table each.
};

/// The choices of a setting that is true or false; in the file without quotation marks, or with them.
inline constexpr std::string_view kFalseOrTrue = "false|true";

enum class Concerns : std::uint8_t { kBoth, kSidecar, kTask, kProxy };  // A proxy has most of a sidecar's.

/// A setting's scope says what one value of it applies to.
enum class SettingScope : std::uint8_t {
  kProcess,
  kService,  // The value describes a task's only service. With task.service, each service has a key of that name.
  kBackend,  // The value stands in a [haproxy.backend.NAME] table.
};

/// A Destination says where a setting's value is stored.
struct Destination {
  Config& config;
  std::string_view backend{};  // This is the NAME in the key of a backend's setting.
};

struct Setting {
  std::string_view key;     // "gossip.join". A part written NAME stands for any backend of HAProxy's.
  std::string_view flag{};  // "--join"; empty: made from the key; "-": none.
  std::string_view short_variable{};  // A setting without a flag may have a short variable all the same.
  Type type = Type::kText;
  Concerns concerns = Concerns::kBoth;
  SettingScope scope = SettingScope::kProcess;
  bool secret = false;           // Never a flag, never printed.
  bool holds_variables = false;  // With kTags: the values are taken exactly as written, and never printed.
  std::string_view unit{};       // What to write, for people: "HOST[:PORT]".
  std::string_view fallback{};   // The default, written as in the environment; empty: none.
  std::string_view otherwise{};  // What holds while it is not set and there is no fallback.
  std::string_view example{};    // A valid value in TOML, for messages and the example file.
  std::string_view help{};       // One line.
  std::int64_t least = 0;        // For kDuration and kInteger, both ends included.
  std::int64_t most = 0;         // For kList: how many at the most, 0 = any number.
  /// Puts the words into the Config. Gives what is wrong, in words for the operator; empty when all is well. After a
  /// failure the field may hold anything.
  std::string (*apply)(const Setting& setting, const Words& words, const Destination& to) = nullptr;
  /// Copies the value into the running program's Config on SIGHUP. A setting without this function needs a restart.
  void (*reload)(const Config& from, Config& to) = nullptr;
  /// The key of the setting that this row is another name of, in the file alone; empty: a setting of its own.
  std::string_view same_as = {};
};

/// In the order of the reference: one section after the other.
[[nodiscard]] std::span<const Setting> settings();
/// By its exact key; null when there is none. The row of a pattern key is found under its pattern.
[[nodiscard]] const Setting* find_setting(std::string_view key);
/// The row that this one is another name of; the row itself where it is none.
[[nodiscard]] const Setting& main_row(const Setting& setting);
/// Whether its key has a NAME in it.
[[nodiscard]] bool is_of_one_backend(const Setting& setting);
/// Returns the key without its section: "join" for "gossip.join".
[[nodiscard]] std::string_view last_part(std::string_view key);
/// The key as it stands in a file, with the backend's name in the place of NAME.
[[nodiscard]] std::string key_of(const Setting& setting, std::string_view backend);

/// "--join"; empty when the setting has no flag.
[[nodiscard]] std::string flag_of(const Setting& setting);
/// "SHOAL_GOSSIP_JOIN"; empty when the setting can only stand in the file.
[[nodiscard]] std::string variable_of(const Setting& setting);
/// Returns the variable that is named after the short flag: SHOAL_JOIN for --join. It is empty without such a flag.
[[nodiscard]] std::string short_variable_of(const Setting& setting);
/// "--gossip-join", also for a setting that has a shorter flag.
[[nodiscard]] std::string long_flag_of(std::string_view key);
[[nodiscard]] std::string variable_of_key(std::string_view key);

[[nodiscard]] bool concerns_role(const Setting& setting, Role role);
[[nodiscard]] std::string_view to_text(Role role);
[[nodiscard]] std::optional<Role> role_named(std::string_view word);

/// The known key nearest to a mistyped one; empty when none is near.
[[nodiscard]] std::string_view nearest_key(std::string_view key);

/// The origin's name of a command that stands at the end of the command line.
inline constexpr const char* kAfterDashes = "after --";

/// Where a value came from.
struct Origin {
  enum class Kind : std::uint8_t { kDefault, kFile, kEnvironment, kFlag };
  Kind kind = Kind::kDefault;
  std::string name;  // File, variable or flag.
  int line = 0;      // kFile only.
};
/// "default", "shoal.toml:12", "env SHOAL_GOSSIP_JOIN", "--join".
[[nodiscard]] std::string to_text(const Origin& origin);

/// One value from one source, not yet judged.
struct Given {
  const Setting* setting = nullptr;
  std::string pool;  // The backend, where the setting is of one.
  Words words;
  Origin origin;
  bool is_implied = false;  // True if a token stands for this value. `origin` is then the token's.
};

/// Something wrong with the settings, or only odd. `text` names the place, the setting, the value and the fix.
struct Problem {
  std::string place;  // As to_text(Origin); may be empty.
  std::string key;    // May be empty.
  std::string text;   // The whole message.
};

/// "PLACE: KEY = VALUE: WHAT", the value of a secret left out.
[[nodiscard]] Problem problem_with(const Given& given, std::string_view what);

/// The words as a TOML value: `"lan"`, `100`, `["a", "b"]`, `{ zone = "a" }`; "(secret)" for a secret.
[[nodiscard]] std::string toml_value(const Setting& setting, const Words& words);

}  // namespace shoal::config
