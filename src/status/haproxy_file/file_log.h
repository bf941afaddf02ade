// Logs events and warnings about the configuration file that a sidecar writes for the HAProxy beside it.
#pragma once

#include <cstddef>

#include "base/log.h"
#include "config/config.h"
#include "haproxy/config/config_reader.h"
#include "sidecar/file/config_sync.h"

namespace shoal::status {

/// `server_count` is the number of servers in the file.
void log_file_event(Log& log, const config::Config& config, const sidecar::ConfigSync::Event& event,
                    std::size_t server_count);

/// Logs a warning for each missing directive without which a HAProxy reload may lose requests or leave old processes
/// running.
void warn_of_lossy_reloads(Log& log, const haproxy::Configuration& config, bool has_reload_command);

}  // namespace shoal::status
