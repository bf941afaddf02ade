// Puts the state and the events of a Loader into words.
#pragma once

#include <string>
#include <vector>

#include "admin/blockers.h"
#include "base/log.h"
#include "proxy/loader/loader.h"

namespace shoal::proxy {

/// Logs the faults of `choice` that `before` did not have.
void log_choice(Log& log, const LinesChoice& before, const LinesChoice& choice);
/// REQUIRES: `event` concerns a reload.
void log_reload(Log& log, const Loader::Event& event, const Files& files);
void add_loader_blockers(const Loader& loader, const Files& files, admin::Blockers& out);
/// Returns a sentence for each reason why HAProxy does not have what the settings say.
[[nodiscard]] std::vector<std::string> loader_faults(const Loader& loader, const Files& files);

}  // namespace shoal::proxy
