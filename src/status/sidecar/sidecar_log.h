// Writes log lines for a sidecar's events about servers, backends and HAProxies.
#pragma once

#include <string_view>

#include "base/log.h"
#include "sidecar/table/outbox.h"

namespace shoal::status {

inline constexpr std::string_view kOpenGossipPorts =
    "open the gossip ports, TCP and UDP, between all members in the firewall or security group";

/// Logs `event`, unless it is only of internal interest or is logged elsewhere. `socket` and `version` describe the
/// HAProxy that the event is about.
void log_event(Log& log, const sidecar::Event& event, std::string_view socket, std::string_view version);

}  // namespace shoal::status
