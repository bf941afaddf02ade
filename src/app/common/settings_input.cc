#include "app/common/settings_input.h"

#include <utility>

#include "app/common/host_settings.h"
#include "config/limits.h"
#include "reactor/fs/input_file.h"

namespace shoal::app {
namespace {

constexpr const char* kPassedSettingsMark = "--settings-passed";
constexpr const char* kEmptySettingsMark = "--settings-empty";
constexpr int kPassedSettingsFd = 3;

config::Loaded refused_input(const std::string& path, const char* why) {
  config::Loaded out;
  out.errors.push_back({path, {}, path + ": " + why});
  return out;
}

}  // namespace

void SettingsInput::take_over(std::vector<std::string>& arguments) {
  const std::string mark = arguments.empty() ? "" : arguments[0];
  if (mark == kPassedSettingsMark) from_parent_.reset(kPassedSettingsFd);
  had_settings_ = mark != kPassedSettingsMark && mark != kEmptySettingsMark;
  if (!had_settings_) arguments.erase(arguments.begin());
}

Result<reactor::OwnedFd> SettingsInput::hand_over(std::vector<std::string>& arguments) const {
  if (needs_copy_) {
    arguments.insert(arguments.begin(), kPassedSettingsMark);
    return reactor::make_memory_file(copy_);
  }
  if (!is_first_ && !had_settings_) arguments.insert(arguments.begin(), kEmptySettingsMark);
  return reactor::OwnedFd();
}

Result<std::string> SettingsInput::read(const std::string& path) {
  const Duration wait = std::exchange(is_first_, false) ? config::kPipeWaitMax : Duration{};
  if (from_parent_.open()) {
    is_stream_ = true;
    return reactor::read_memory_file(std::exchange(from_parent_, {}));
  }
  if (path == "/dev/null") return std::string();  // Users pass /dev/null to mean "no settings file".
  auto input = reactor::read_input(path, config::kFileBytesMax, wait);
  if (!input.ok()) return input.error();
  is_stream_ = input.value().is_stream;
  // A sidecar that we spawn needs a copy of the text if the path is a pipe or something like /dev/fd/5, because the
  // sidecar inherits only descriptors 0 to 2.
  needs_copy_ = is_stream_ || reactor::descriptor_named(path).value_or(0) > 2;
  if (needs_copy_) copy_ = input.value().bytes;
  return std::move(input.value().bytes);
}

config::Loaded SettingsInput::load(config::Sources sources) {
  const std::string& path = sources.file_name;
  if (path.empty()) return load_for_host(sources);
  if (is_stream_) {
    config::Loaded refused =
        refused_input(path,
                      "is a pipe or a descriptor and cannot be read again; restart shoal to change its settings, or "
                      "name a regular file after -c");
    refused.is_file_spent = true;
    return refused;
  }
  if (auto text = read(path); text.ok()) {
    sources.file_text = std::move(text.value());
  } else {
    sources.file_error = text.error().message;
  }
  config::Loaded loaded = load_for_host(sources);
  if (loaded.is_file_empty && had_settings_) {
    return refused_input(path,
                         "is empty or has no setting, and may be half written; to return to the defaults, leave one "
                         "setting in it, such as role");
  }
  if (loaded.is_file_empty && is_stream_) {
    loaded.warnings.push_back(
        {path, {}, path + ": the pipe closed without any setting; check the command that writes it"});
    loaded.config.warnings.push_back(loaded.warnings.back().text);
  }
  if (loaded.errors.empty()) had_settings_ = !loaded.is_file_empty;
  return loaded;
}

}  // namespace shoal::app
