// Computes the patch for `shoal doctor --diff`, without doing any I/O. The planner reviews copies of the configuration
// files, applies the suggested edits, and repeats until the review suggests no more. So a problem that one edit
// introduces is fixed in a later round, and patching the result again changes nothing. An edit that fails to fix its
// problem is undone, and that problem is left to the user.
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

/// A PatchTarget describes one HAProxy instance whose configuration is to be patched.
struct PatchTarget {
  std::vector<std::size_t> files;  // These are indexes into PatchInputs::files, in the order that HAProxy loads them.
  haproxy::ConfigEnvironment environment;
  std::string directory;   // This is HAProxy's working directory, or empty to use our own.
  std::size_t socket = 0;  // This is an index into the list in haproxy.socket.
  HoldScript hold_script;
  bool has_lua = true;
  bool is_hidden_from_sidecar = false;
  // This is true if the files belong to a user whom we trust. Only then may we check them with `haproxy -c`, because
  // that runs their Lua scripts as our user.
  bool is_trusted = true;
  // The sidecar beside HAProxy reports these backends, each with its number of tasks (application instances).
  std::vector<admin::BackendSetup> in_use;
  // In these backends, tasks are going to replace the static `server` lines. The names are sorted.
  std::vector<std::string> to_fill;
  // If the configuration has just one backend for tasks to join, this is its name. Otherwise it is empty.
  std::string only_backend;
};

struct PatchInputs {
  std::vector<PatchFile> files;
  std::vector<PatchTarget> targets;
  config::Loaded settings;
  // This is the index of shoal's settings file in `files`, or nullopt if that file cannot be patched.
  std::optional<std::size_t> settings_file;
  std::vector<std::string> variables;  // These environment variables override the settings file, as `flags` do.
  std::vector<config::Given> flags;
  std::string new_cookie_key = "SECRET";  // A backend that needs a `dynamic-cookie-key` gets this one.

  [[nodiscard]] config::Loaded load_settings() const;
  /// Returns the target's files as HAProxy would load them. In a template, each `# shoal: servers` marker is replaced
  /// by exactly one `server` line, so that line numbers do not change.
  [[nodiscard]] std::vector<haproxy::ConfigFile> files_of(const PatchTarget& target) const;
  [[nodiscard]] haproxy::Configuration configuration_of(const PatchTarget& target) const;
  [[nodiscard]] std::vector<haproxy::ConfigAdvice> review(const PatchTarget& target) const;
};

struct Patch {
  PatchInputs result;
  std::vector<haproxy::ConfigAdvice> fixed;
  // The user has to fix these problems by hand. Their line numbers refer to `result`.
  std::vector<haproxy::ConfigAdvice> left;
  std::vector<haproxy::ConfigAdvice> hints;  // These suggestions for the patched files are optional.
};

/// `hold_script` is the text of hold.lua, shoal's Lua script for HAProxy, in case the patch has to create that file.
[[nodiscard]] Result<Patch> plan_patch(const PatchInputs& inputs, std::string_view hold_script);

}  // namespace shoal::doctor
