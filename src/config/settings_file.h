// SettingsFile holds the settings of a running shoal, and reloads them from the file on SIGHUP.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "config/load.h"

namespace shoal::config {

/// Returns the keys, separated by commas.
[[nodiscard]] std::string joined_keys(const std::vector<std::string>& keys);

// A reload that fails for these reasons says so in the same words for every role.
[[nodiscard]] std::string restart_refusal(const std::vector<std::string>& keys);
[[nodiscard]] std::string restart_fix(std::string_view role);

class SettingsFile {
 public:
  using Variables = std::vector<std::string>;
  /// Rereads the flags and the file, and takes these variables for the environment.
  using LoadWith = std::function<Loaded(std::span<const std::string> variables)>;

  /// `load` rereads the flags, the environment and the file. Pass null if there is no file, since only a file can
  /// change.
  /// REQUIRES: `first` has no errors.
  SettingsFile(Loaded first, std::function<Loaded()> load) : in_force_(std::move(first)), load_(std::move(load)) {}

  /// The returned reference stays valid, but reread() may change the values behind it.
  [[nodiscard]] const Config& config() const { return in_force_.config; }
  [[nodiscard]] bool has_file() const { return load_ != nullptr; }

  /// Reloads the file and logs the outcome. Returns true if a changed value has taken effect, in which case the caller
  /// must rebuild whatever it derived from the settings. An invalid file changes nothing.
  [[nodiscard]] bool reread(Log& log);
  /// Returns why the last reread() could not use the file, or an empty string.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
  /// Returns Changes::for_restart of the last reread() that could use the file.
  [[nodiscard]] const std::vector<std::string>& for_restart() const { return for_restart_; }

  // A task's reload may bring new variables, and looks at the result before it applies anything.
  void use_variables(Variables first, LoadWith load);
  [[nodiscard]] const Loaded& in_force() const { return in_force_; }
  /// Changes nothing. REQUIRES: use_variables() has been called.
  [[nodiscard]] Loaded load_with(const Variables& variables) const;
  /// Does what reread() does after it has loaded `anew`.
  [[nodiscard]] bool take(const Loaded& anew, Log& log);
  /// Puts the earlier routes and worker settings in force again, and returns the keys that this has changed.
  std::vector<std::string> put_back(const Loaded& earlier);

 private:
  Loaded in_force_;
  std::function<Loaded()> load_;
  LoadWith load_with_;
  std::string refusal_;
  std::vector<std::string> for_restart_;
};

}  // namespace shoal::config
