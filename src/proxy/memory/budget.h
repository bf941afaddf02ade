// Derives the proxy's limits from its budget of memory, which covers the resident memory of all its processes. Where a
// cgroup counts the kernel's socket buffers against its limit, the budget also covers those beyond an allowance.
//
// A request costs between 7 kB (an idle websocket) and 300 kB (a download to a client that has stalled), and nobody can
// tell in advance which it will be. A fixed limit on requests would therefore be either unsafe or far too low. Instead,
// the sidecar measures the memory, and tells HAProxy how many more requests would fit if each cost the most:
//
//   below 75% of the budget   Each backend may add as many requests as fit up to that mark (admission.h).
//   from 75%, "short"         Each backend may have only a few more requests than it had before.
//   from 85%, "critical"      Old processes are ended (relief.h). If there are none, stalled transfers are ended.
//   from 92%, "spent"         New connections wait.
//   near 100%                 HAProxy gets no more buffers, so all requests wait. This needs no sidecar.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace shoal::proxy {

inline constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;
/// This is HAProxy's `fd-hard-limit`.
inline constexpr std::uint64_t kOpenFilesMax = 65536;

struct MemoryBudget {
  std::uint64_t bytes = 0;         // Zero means that the proxy has no budget.
  std::uint64_t buffer_bytes = 0;  // This is HAProxy's tune.bufsize.

  [[nodiscard]] std::uint64_t short_bytes() const { return critical_bytes() - bytes / 10; }
  /// In a small budget, the marks are lower than their percentages, so that a reload still fits.
  [[nodiscard]] std::uint64_t critical_bytes() const;
  [[nodiscard]] std::uint64_t spent_bytes() const { return (critical_bytes() + bytes) / 2; }
  /// Returns how much of the kernel's socket buffers counts as used. The others fit beside the default budget.
  [[nodiscard]] std::uint64_t counted_part_of(std::uint64_t sockets) const {
    return sockets - std::min(sockets, bytes / 6);
  }
  /// Returns what a stalled download over TLS costs.
  [[nodiscard]] std::uint64_t request_bytes() const;
  /// Returns how many requests a backend may add while the proxy uses `used_bytes`. The result is never zero.
  [[nodiscard]] std::uint64_t room(std::uint64_t used_bytes) const;
  /// Returns the room of a HAProxy process that has not yet heard from the sidecar.
  [[nodiscard]] std::uint64_t first_room() const;
  /// These return the value for tune.buffers.limit. An older HAProxy is smaller, so it can have more buffers. With
  /// fewer, it would run out of them before memory is critical, and nothing could be ended in time.
  [[nodiscard]] std::uint64_t buffers_max() const;
  [[nodiscard]] std::uint64_t buffers_max_before_version_3() const;
  /// Returns the number of streams per HTTP/2 connection for HAProxy 3.1 and newer, where a single upload may fill one
  /// buffer for each stream that its connection could have.
  [[nodiscard]] std::uint64_t h2_streams_max() const;
  /// Returns the value for tune.memory.hot-size, which is how much free memory each of HAProxy's threads keeps.
  [[nodiscard]] std::uint64_t cache_bytes(std::uint64_t threads) const;
  /// Returns how many clients each of the two tables of the option rate_limit may hold.
  [[nodiscard]] std::uint64_t rate_entries() const;
};

/// Some requests enter HAProxy a second time, through a socket in proxy.dir, and such a connection counts against
/// `maxconn` too. If clients could take all of `maxconn`, their requests would wait for each other for good.
struct ConnectionLimits {
  std::uint64_t clients = 0;  // This is the limit of the public frontend. Zero means that it has none of its own.
  std::uint64_t inner = 0;    // At least this many connections remain for the proxy itself.

  [[nodiscard]] static ConnectionLimits within(std::uint64_t maxconn);
  /// Returns the limits for the `maxconn` that HAProxy derives from its limit on open files.
  [[nodiscard]] static ConnectionLimits for_open_files(std::uint64_t open_files);
};

/// Returns the text of a file, or an empty string if it cannot be read.
using FileReader = std::function<std::string(const std::string& path)>;
/// Returns three quarters of the memory of the machine, or of the tightest cgroup around this process. The rest is for
/// the kernel's socket buffers and for other programs. Returns zero if neither size can be read.
[[nodiscard]] std::uint64_t default_budget_bytes(const FileReader& read);
/// Returns the size of the socket buffers of this process's cgroup, or nullopt if they count against no limit. Only
/// cgroup v2 counts them. Without a limit, the kernel keeps them below a tenth of the machine's memory.
[[nodiscard]] std::optional<std::uint64_t> limited_socket_bytes(const FileReader& read);

/// Returns a size as the setting proxy.memory_limit takes it, such as "512M".
[[nodiscard]] std::string mebibytes_text(std::uint64_t bytes);

}  // namespace shoal::proxy
