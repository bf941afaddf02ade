// Adapts what this process says to its role, and to the way in which it was started. See config/audience.h.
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

/// Until this is called, the functions below leave all texts as they are.
void set_audience(const config::Loaded& loaded);

[[nodiscard]] std::string adapted(std::string_view statement);
[[nodiscard]] admin::Health adapted(admin::Health health);
void adapt(admin::Finding& finding);
void adapt(admin::Status& status);
/// This is a Log::Editor for the fields `reason`, `fix` and `hint`.
[[nodiscard]] std::string_view adapt_log_field(std::string_view key, std::string_view text, std::span<char> memory);

}  // namespace shoal::app
