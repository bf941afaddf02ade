// Servers that are not shoal's (another name prefix) and have the address of an announced task: what the Go prototype
// or an operator put into HAProxy. They get requests for that worker beside shoal's own server, and go on getting them
// when it has ended.
//
//   not named by haproxy.adopt          said once, and left alone
//   named, and shoal's serves there     out of rotation, drained, deleted, as one of shoal's own that is superfluous
//   named, and its task departs         likewise
//   named, and cannot be deleted        the configuration refers to it: kept in maintenance, said once
//
// After a reload of HAProxy a server of the configuration is back, and goes the same way again once shoal's serves.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "announce/messages.h"
#include "base/containers.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::sidecar {

/// Of a row of the server table.
enum class Foreign : std::uint8_t {
  kNo,
  kStands,  // Nothing replaces it yet: as it is.
  kGoes,    // Out, then deleted.
  kOut,     // HAProxy cannot delete it: kept in maintenance.
};

using NamePattern = FixedString<128>;  // `*` stands for any characters, none too.

/// One that shoal may not touch.
struct Stranger {
  std::uint8_t proxy = 0;
  bool seen = false;
  haproxy::BackendName pool;
  haproxy::ServerName server;
  announce::NodeName node;  // Whose address it has.
};

/// Those that HAProxy shows in rotation now. More than fit are not told of.
class Strangers {
 public:
  void begin_table(std::uint8_t proxy);
  /// True when it has just come, and is to be told.
  [[nodiscard]] bool see(std::uint8_t proxy, const haproxy::BackendName& pool, const haproxy::ServerName& server,
                         const announce::NodeName& node);
  void end_table(std::uint8_t proxy);
  [[nodiscard]] std::span<const Stranger> all() const { return all_.view(); }

 private:
  FixedVector<Stranger> all_{64};
};

}  // namespace shoal::sidecar
