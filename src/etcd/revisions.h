// Revisions records when a key was created and last modified, as etcd revision numbers. Unlike timestamps from
// different hosts, revisions put all writes in one order.
#pragma once

#include <cstdint>

namespace shoal::etcd {

/// A revision of 0 means that it is unknown.
struct Revisions {
  std::int64_t created = 0;
  std::int64_t modified = 0;
};

}  // namespace shoal::etcd
