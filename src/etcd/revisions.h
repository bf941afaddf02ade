// When a key was written, in the store's own order. Unlike clocks, that is the same for all keys.
#pragma once

#include <cstdint>

namespace shoal::etcd {

/// 0: not known.
struct Revisions {
  std::int64_t created = 0;
  std::int64_t modified = 0;
};

}  // namespace shoal::etcd
