// Messages are written once: they name a setting by its key, and speak to the operator of a sidecar. An Audience adapts
// them to the role, and to the way in which shoal was started. `set worker.restart = "always"` becomes:
//
//   set --restart always        for somebody who gave flags
//   set SHOAL_RESTART=always    for somebody who set variables
//
// The user of `shoal proxy` also reads "this proxy" for "this sidecar", and is not sent to haproxy.cfg.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/load.h"

namespace shoal::config {

/// The user of a task with routes is taken to run `shoal proxy`.
[[nodiscard]] bool has_routes(const Task& task);

class Audience {
 public:
  /// A fix loses the steps that its reader cannot take. A statement is only reworded.
  enum class Text : std::uint8_t { kStatement, kFix };

  /// This audience gets every text as it is written.
  Audience() = default;
  explicit Audience(const Loaded& loaded);

  /// Writes the adapted text into `memory`, and returns it. Returns `text` itself if there is too little memory. What
  /// stands in double quotes or backticks is a name or a command, and stays as it is. This allocates nothing.
  [[nodiscard]] std::string_view adapt(std::string_view text, Text kind, std::span<char> memory) const;
  [[nodiscard]] std::string adapt(std::string_view text, Text kind = Text::kStatement) const;

 private:
  /// A Spelling says how this audience writes one setting.
  struct Spelling {
    const Setting* setting;
    Origin::Kind kind;
    std::string name;
  };
  class Writer;

  [[nodiscard]] const Spelling* find(std::string_view word) const;
  // Each of these adapts what `rest` begins with and removes it from `rest`, or returns false.
  bool take_phrase(std::string_view& rest, Writer& out) const;
  bool take_setting(std::string_view& rest, Writer& out) const;

  std::vector<Spelling> spellings_;  // Only the settings of the role have one.
  bool is_proxy_ = false;
  bool knows_proxy_ = false;  // This is true for a proxy, and for a task with a route.
  bool lacks_file_ = false;
};

}  // namespace shoal::config
