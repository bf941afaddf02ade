// Checks whether HAProxy could bind the ports of a configuration. A reload must not find that out by trying: HAProxy
// then suspects its old process of holding the port, and makes that process refuse all clients for over two seconds.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "config/load.h"
#include "proxy/listeners.h"
#include "proxy/loader/lines_choice.h"

namespace shoal::app {

/// Each message names the first address that cannot be bound. It is empty if there is none, or if that is unknown.
struct PortFaults {
  std::string of_proxy{};                     // This concerns proxy.http and proxy.https.
  std::string of_lines{};                     // This may also be the result of check_chroot().
  std::optional<proxy::Listener> listener{};  // This is the one that `of_lines` names, unless the lines bind it twice.
};

/// Returns a message if the directory of a `chroot` line is missing. HAProxy 2.6 notices that only after its old
/// process has stopped listening, and then exits with all its processes.
[[nodiscard]] std::string check_chroot(const config::Config& config, const proxy::Lines& lines);
/// `master` is the master process of the proxy's running HAProxy, which hands its ports to its successor, or else 0.
[[nodiscard]] PortFaults check_ports(const config::Config& config, const proxy::Lines& lines, pid_t master);
/// Returns the flag and the address, such as "--proxy-http 8080", of a listener that the last proxy in proxy.dir had,
/// and that would move because its setting is not given. Returns an empty string if there is none.
[[nodiscard]] std::string forgotten_listener(const config::Loaded& loaded);
/// Judges the ports of the lines as check_ports() does. An address is not offered for parking (proxy::park_listener())
/// if a line or a setting could send requests to its port, because they would reach the program that has the port.
[[nodiscard]] proxy::Verdict judge_ports(const config::Config& config, const proxy::Inputs& inputs,
                                         const proxy::Lines& lines, pid_t master);

}  // namespace shoal::app
