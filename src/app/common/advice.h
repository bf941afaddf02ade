// Rewords this process's messages to match its role (task, sidecar or proxy) and how it was configured. For example, a
// message names a setting by its flag if the user passes flags. See config/audience.h.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace shoal::config {
struct Loaded;
}  // namespace shoal::config

namespace shoal::admin {
struct Finding;
struct Health;
struct Status;
}  // namespace shoal::admin

namespace shoal::app {

/// Chooses the wording from the settings. Before this call, the functions below leave all text unchanged.
void set_audience(const config::Loaded& loaded);

[[nodiscard]] std::string adapted(std::string_view statement);
[[nodiscard]] admin::Health adapted(admin::Health health);
void adapt(admin::Finding& finding);
void adapt(admin::Status& status);
/// Rewords the log fields `reason`, `fix` and `hint`. The signature matches the callback type Log::Editor.
[[nodiscard]] std::string_view adapt_log_field(std::string_view key, std::string_view text, std::span<char> memory);

}  // namespace shoal::app
