// Audience rewrites a message to suit the way in which the user runs shoal. In the source, messages name each setting
// by its TOML key and assume that shoal runs as a sidecar beside the user's own HAProxy. For example, `set
// worker.restart = "always"` becomes:
//
//   set --restart always        for a user who passes flags
//   set SHOAL_RESTART=always    for a user who sets environment variables
//
// For a user of `shoal proxy`, which configures and runs HAProxy itself, "this sidecar" also becomes "this proxy", and
// references to haproxy.cfg are replaced.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/load.h"

namespace shoal::config {

/// Returns true if the task declares a route, in which case we assume that its user runs `shoal proxy`.
[[nodiscard]] bool has_routes(const Task& task);

class Audience {
 public:
  /// Text says whether a message states a fact (kStatement) or gives advice (kFix). adapt() rewords both kinds. For a
  /// user of `shoal proxy`, it also cuts advice off at the first step that the proxy does itself, such as starting
  /// HAProxy.
  enum class Text : std::uint8_t { kStatement, kFix };

  /// A default-constructed Audience leaves every text unchanged.
  Audience() = default;
  explicit Audience(const Loaded& loaded);

  /// Writes the adapted text into `memory` without allocating, and returns a view of it. Returns `text` itself if
  /// `memory` is too small. Names and commands in double quotes or backticks are left unchanged.
  [[nodiscard]] std::string_view adapt(std::string_view text, Text kind, std::span<char> memory) const;
  [[nodiscard]] std::string adapt(std::string_view text, Text kind = Text::kStatement) const;

 private:
  /// A Spelling is the flag, environment variable or TOML key by which this user knows a setting.
  struct Spelling {
    const Setting* setting;
    Origin::Kind kind;
    std::string name;
  };
  class Writer;

  [[nodiscard]] const Spelling* find(std::string_view word) const;
  // If `rest` begins with a known phrase or setting, these functions consume it and write its replacement to `out`.
  // Otherwise they return false.
  bool take_phrase(std::string_view& rest, Writer& out) const;
  bool take_setting(std::string_view& rest, Writer& out) const;

  std::vector<Spelling> spellings_;  // This covers only the settings that apply to this process's role.
  bool is_proxy_ = false;
  bool knows_proxy_ = false;  // This is true for a proxy, and for a task with a route.
  bool lacks_file_ = false;
};

}  // namespace shoal::config
