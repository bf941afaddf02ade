// What becomes of servers, pools and HAProxies, as lines of the log.
#pragma once

#include <string_view>

#include "base/log.h"
#include "sidecar/table/outbox.h"

namespace shoal::status {

inline constexpr std::string_view kOpenGossipPorts =
    "open the gossip ports, TCP and UDP, between all members in the firewall or security group";

/// `socket` and `version`: of the HAProxy that the event is about. Events that say nothing to people give no line.
void log_event(Log& log, const sidecar::Event& event, std::string_view socket, std::string_view version);

}  // namespace shoal::status
