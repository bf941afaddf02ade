// Shortens the patch that `shoal doctor` prints. Lines that the patch would add to each backend (left) are moved into a
// named `defaults` section that the backends share (right):
//
//   defaults                      defaults base
//       mode http                     mode http
//                                 defaults shoal-http from base
//                                     option redispatch 1
//                                     http-request lua.shoal_hold ...
//                                 defaults from base
//   backend web                   backend web from shoal-http
//       option redispatch 1           server a 10.0.0.1:80
//       http-request lua.shoal_hold ...
//       server a 10.0.0.1:80
//
// The move does not change how any section behaves. HAProxy does not let `listen` or `defaults` sections inherit rules
// such as `http-request`. Rules are therefore never moved out of a `listen` section, and nothing is moved out of a
// backend whose existing `defaults` section contains rules.
#pragma once

#include <span>
#include <vector>

#include "haproxy/advice/added_lines.h"
#include "haproxy/config/config_edit.h"
#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

/// `config` must be the result of parsing `files`. REQUIRES: HAProxy is 2.6 or newer.
[[nodiscard]] std::vector<ConfigEdit> move_into_defaults(const Configuration& config, std::span<const ConfigFile> files,
                                                         const IsAdded& is_added);

}  // namespace shoal::haproxy
