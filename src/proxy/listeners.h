// Finds the TCP addresses on which a configuration makes HAProxy listen. `haproxy -c` does not try to bind them.
#pragma once

#include <string>
#include <vector>

#include "base/endpoint.h"
#include "haproxy/config/config_reader.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

struct Listener {
  Endpoint address;  // The IP address is 0.0.0.0 or :: for all interfaces.
  bool is_v6_only = false;
  std::string section;        // This is the section's first line, such as "frontend metrics".
  bool is_generated = false;  // This is true for proxy.http and proxy.https, and false for the user's lines.
  bool has_tls = false;
};

/// Returns the listeners in the order of their lines. It leaves out those whose conflicts only HAProxy can judge, such
/// as a host name, a range of ports, or an address that is tied to an interface.
[[nodiscard]] std::vector<Listener> listeners_of(const haproxy::Configuration& config);
/// Returns true if the kernel lets only one of the two listen.
[[nodiscard]] bool exclude_each_other(const Listener& one, const Listener& other);
/// Returns true if a line may make HAProxy connect to this port, at whatever address. Variables must be resolved.
[[nodiscard]] bool may_connect_to(const haproxy::Configuration& config, std::uint16_t port);
/// Makes the listener bind a private Unix socket in `directory` instead of its address, so that HAProxy can start with
/// all its lines although that address is not available. Returns false if `lines` do not spell the address out.
[[nodiscard]] bool park_listener(Lines& lines, const Listener& listener, const std::string& directory);

}  // namespace shoal::proxy
