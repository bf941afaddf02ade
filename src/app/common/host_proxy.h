// A HostProxy is root's record of a packaged proxy that requires tokens, and that only this machine can join, or could
// join when its units got their first tokens. With it, root makes tokens for the machine's tasks whether or not the
// proxy is running. app/unit_steps writes the record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "config/config.h"
#include "trust/token.h"
#include "trust/unit_grants.h"

namespace shoal::app {

// Root's steps pass their results to a unit's process in these variables.
inline constexpr const char* kHeldTokenVariable = "SHOAL_UNIT_TOKEN";
inline constexpr const char* kNextTokenVariable = "SHOAL_UNIT_NEXT_TOKEN";
/// A proxy that has yet to make its secret takes this one, because units may already have tokens from it.
inline constexpr const char* kFirstSecretVariable = "SHOAL_UNIT_FIRST_SECRET";
/// This has one of the three values below. Only the first changes the default of trust.require_token.
inline constexpr const char* kProtectionVariable = "SHOAL_UNIT_PROTECTION";
inline constexpr std::string_view kProtectionOn = "on";
inline constexpr std::string_view kProtectionOff = "off";
inline constexpr std::string_view kProtectionPostponed = "postponed";
/// An upgrade from 1.0.0 creates this file, because the tasks that are running then have no tokens.
inline constexpr const char* kPostponementFile = "/run/shoal-tokens-postponed";
/// This file exists if the packaged sidecar has last started without requiring tokens.
inline constexpr const char* kTrustingSidecarFile = "/var/lib/shoal-units/sidecar-without-tokens";

struct HostProxy {
  trust::RootSecrets secrets;  // This is empty if the machine's tasks get no tokens for the port.
  trust::Way way;
  std::string default_backend;
  std::string ledger_file;
  std::string control_socket;
};

/// Returns the path of the EnvironmentFile that root's steps write for a unit, whose name ends in ".service".
[[nodiscard]] std::string variables_path_of(std::string_view unit);
[[nodiscard]] std::string record_path_of(std::uint16_t gossip_port);
[[nodiscard]] std::string record_text(const HostProxy& proxy);
/// Returns the proxy to which this gossip port belongs. It fails with ENOENT if no packaged unit has had the port.
[[nodiscard]] Result<HostProxy> host_proxy_at(std::uint16_t gossip_port);

[[nodiscard]] bool is_packaged_proxy_running();
/// Returns true if shoal-proxy.service is running or enabled. Otherwise root's shell is likely to have its own proxy.
[[nodiscard]] bool is_packaged_proxy_in_use();

/// Returns true if these are the settings of a proxy that takes its tasks only from this machine.
[[nodiscard]] bool serves_only_this_machine(const config::Config& config);
/// Returns the gossip port on loopback at which a task or a command looks for its proxy, or 0 if it looks elsewhere.
[[nodiscard]] std::uint16_t local_proxy_port(const config::Config& config);
[[nodiscard]] trust::Needs needs_of(const config::Task& task, const HostProxy& proxy);
/// Returns the token of a task that root runs outside a unit. It allows all that this process has asked for so far.
[[nodiscard]] Result<std::string> token_of_roots_task(const config::Task& task, const HostProxy& proxy);

}  // namespace shoal::app
