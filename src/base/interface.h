// Describes one address of one of this host's network interfaces.
#pragma once

#include <string>

#include "base/endpoint.h"

namespace shoal {

struct Interface {
  std::string name;
  IpAddress addr;
  bool up = false;
  bool loopback = false;
};

}  // namespace shoal
