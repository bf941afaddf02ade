// Applies the findings' edits to copies of the files, and reviews the result again until no finding has an edit. So a
// fix may rely on later ones, and a second patch is empty. An edit that does not cure its finding is taken back and
// left to a person. No I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "base/edited_text.h"
#include "base/result.h"
#include "config/load.h"
#include "doctor/hold_script.h"
#include "haproxy/advice/config_advice.h"

namespace shoal::doctor {

struct PatchFile {
  std::string path;
  EditedText text;
  bool is_new = false;
  bool is_template = false;
};

/// One HAProxy.
struct PatchTarget {
  std::vector<std::size_t> files;  // In the order in which it loads them.
  haproxy::ConfigEnvironment environment;
  std::string directory;   // Its working directory; empty: ours.
  std::size_t socket = 0;  // Which of haproxy.socket.
  HoldScript hold_script;
  bool has_lua = true;
  bool is_hidden_from_sidecar = false;
  bool is_trusted = true;                   // Its Lua may run as our user.
  std::vector<admin::BackendSetup> in_use;  // With the tasks that a running sidecar has.
  std::vector<std::string> to_fill;         // Backends whose `server` lines tasks are going to replace; sorted.
  std::string only_backend;                 // If there is no other that tasks could mean.
};

struct PatchInputs {
  std::vector<PatchFile> files;
  std::vector<PatchTarget> targets;
  config::Loaded settings;
  std::optional<std::size_t> settings_file;  // None if it cannot be patched.
  std::vector<std::string> variables;        // What overrides that file.
  std::vector<config::Given> flags;

  [[nodiscard]] config::Loaded load_settings() const;
  /// As HAProxy would load them. A template's marker becomes one written server, so that all lines keep their numbers.
  [[nodiscard]] std::vector<haproxy::ConfigFile> files_of(const PatchTarget& target) const;
  [[nodiscard]] haproxy::Configuration configuration_of(const PatchTarget& target) const;
  [[nodiscard]] std::vector<haproxy::ConfigAdvice> review(const PatchTarget& target) const;
};

struct Patch {
  PatchInputs result;
  std::vector<haproxy::ConfigAdvice> fixed;
  std::vector<haproxy::ConfigAdvice> left;   // A person has to fix these. Their line numbers refer to `result`.
  std::vector<haproxy::ConfigAdvice> hints;  // These suggestions for the patched files are optional.
};

/// `hold_script` is the text of hold.lua, for a patch that has to create that file.
[[nodiscard]] Result<Patch> plan_patch(const PatchInputs& inputs, std::string_view hold_script);

}  // namespace shoal::doctor
