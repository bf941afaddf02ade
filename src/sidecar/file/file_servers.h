// The servers of HAProxy's configuration file, read off the decisions (target.h): a HAProxy that starts from it is to
// serve as the present ones do. Pure. A line has the server's state as far as a line can:
//
//   `shoal drain`, standby                                   weight 0
//   `shoal maint`, ejected, standby that moves clients       weight 0 disabled
//   maintenance by hand                                      its weight, disabled
//   drain by hand                                            weight 0            } only where the runtime socket puts
//   down by its check                                        weight 0 disabled   } the real state back
//
// Where HAProxies differ, the one that gives the server most counts.
#pragma once

#include <string_view>
#include <vector>

#include "haproxy/config/config_template.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

/// `present`: the servers that the file has now.
[[nodiscard]] std::vector<haproxy::FileServer> file_servers(Instant now, const Core& core,
                                                            const std::vector<haproxy::FileServer>& present);

/// Every HAProxy whose table has been read has just these servers of shoal's.
[[nodiscard]] bool are_loaded(const Core& core, const std::vector<haproxy::FileServer>& servers);

/// Returns true if every such HAProxy has the weights of the backend's lines, and has closed the standby servers whose
/// clients are to move.
[[nodiscard]] bool are_shares_loaded(const Core& core, const std::vector<haproxy::FileServer>& servers,
                                     std::string_view backend);

}  // namespace shoal::sidecar
