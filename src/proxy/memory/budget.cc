#include "proxy/memory/budget.h"

#include <algorithm>

#include "base/words.h"
#include "config/config.h"
#include "haproxy/words.h"

namespace shoal::proxy {
namespace {

// At rest, shoal's two processes and the two of HAProxy 3.4 have about this much resident memory.
constexpr std::uint64_t kRestingBytes = 96 * kMebibyte;
constexpr std::uint64_t kRestingBytesBeforeVersion3 = 64 * kMebibyte;
// A reload runs `haproxy -c` and starts a new process, each of which has up to half of this.
constexpr std::uint64_t kReloadBytes = 72 * kMebibyte;
// A stalled download was measured at four buffers, and a TLS connection at up to 30 kB.
constexpr std::uint64_t kBuffersPerRequest = 4;
constexpr std::uint64_t kConnectionBytes = 32 * std::uint64_t{1024};
// One upload may take this part of the budget, unless that would leave its connection too few streams for a web page.
constexpr std::uint64_t kUploadsPerBudget = 120;
constexpr std::uint64_t kH2StreamsMin = 32;
constexpr std::uint64_t kH2StreamsMax = 250;
// HAProxy's own size for a thread's cache holds only six buffers. The others go back to the kernel, and cost page
// faults when they are needed again. All caches together may take this part of the budget.
constexpr std::uint64_t kCachesPerBudget = 32;
constexpr std::uint64_t kCacheBytesMin = kMebibyte / 2;
constexpr std::uint64_t kCacheBytesMax = 8 * kMebibyte;
// An entry of a table for rate_limit was measured at 248 bytes. A full table may take this part of the budget.
constexpr std::uint64_t kRateEntryBytes = 256;
constexpr std::uint64_t kRateTablesPerBudget = 64;
constexpr std::uint64_t kRateEntriesMax = 100'000;
// HAProxy sets aside about 40 open files for itself, and one for the health check of each server that it starts with.
constexpr std::uint64_t kOtherOpenFiles = 128;
constexpr std::uint64_t kInnerConnectionsMax = 2000;
constexpr std::uint64_t kUnlimited = UINT64_MAX;

/// Returns the number that follows `key`, or kUnlimited if there is none. A cgroup without a limit has the word "max".
std::uint64_t limit_after(std::string_view key, std::string_view text) {
  const std::size_t at = text.find(key);
  if (at == std::string_view::npos) return kUnlimited;
  text.remove_prefix(at + key.size());
  std::uint64_t number = 0;
  return haproxy::parse_number(take_word(text), number) ? number : kUnlimited;
}

/// Returns the lowest limit of the cgroup and its ancestors. In a container, the path may be that on the host, so that
/// only the root of the hierarchy exists.
std::uint64_t cgroup_limit(const FileReader& read, std::string_view path, bool is_version_2) {
  std::uint64_t lowest = kUnlimited;
  for (;; path = path.substr(0, path.rfind('/'))) {
    const std::string directory = std::string(is_version_2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory").append(path);
    if (is_version_2) {
      lowest = std::min({lowest, limit_after("", read(directory + "/memory.max")),
                         limit_after("", read(directory + "/memory.high"))});
    } else {
      lowest = std::min(lowest, limit_after("hierarchical_memory_limit", read(directory + "/memory.stat")));
    }
    if (!path.starts_with('/')) return lowest;
  }
}

/// Leaves a tenth for the connections that own the buffers.
std::uint64_t buffers_in(std::uint64_t bytes, std::uint64_t buffer_bytes) { return bytes / 10 * 9 / buffer_bytes; }

}  // namespace

std::uint64_t MemoryBudget::critical_bytes() const { return std::min(bytes / 100 * 85, bytes - kReloadBytes); }

std::uint64_t MemoryBudget::request_bytes() const { return kBuffersPerRequest * buffer_bytes + kConnectionBytes; }

std::uint64_t MemoryBudget::room(std::uint64_t used_bytes) const {
  // A backend that has made memory short can take only half of the way to the critical mark. The rest is for others.
  const std::uint64_t reserve = (critical_bytes() - short_bytes()) / 2;
  return (short_bytes() - std::min(used_bytes, short_bytes()) + reserve) / request_bytes() + 1;
}

std::uint64_t MemoryBudget::first_room() const { return room(kRestingBytes / 2); }

std::uint64_t MemoryBudget::buffers_max() const { return buffers_in(bytes - kRestingBytes, buffer_bytes); }

std::uint64_t MemoryBudget::buffers_max_before_version_3() const {
  return buffers_in(bytes - kRestingBytesBeforeVersion3, buffer_bytes);
}

std::uint64_t MemoryBudget::h2_streams_max() const {
  return std::clamp(bytes / kUploadsPerBudget / buffer_bytes, kH2StreamsMin, kH2StreamsMax);
}

std::uint64_t MemoryBudget::cache_bytes(std::uint64_t threads) const {
  if (bytes == 0) return kCacheBytesMax;
  return std::clamp(bytes / kCachesPerBudget / std::max<std::uint64_t>(threads, 1), kCacheBytesMin, kCacheBytesMax);
}

std::uint64_t MemoryBudget::rate_entries() const {
  return bytes == 0 ? kRateEntriesMax : std::min(bytes / kRateTablesPerBudget / kRateEntryBytes, kRateEntriesMax);
}

ConnectionLimits ConnectionLimits::within(std::uint64_t maxconn) {
  const std::uint64_t inner = std::min(maxconn / 8, kInnerConnectionsMax);
  return inner == 0 ? ConnectionLimits() : ConnectionLimits{maxconn - inner, inner};
}

ConnectionLimits ConnectionLimits::for_open_files(std::uint64_t open_files) {
  // HAProxy reckons with two open files for each client: its connection, and one to a server.
  return within((std::clamp(open_files, kOtherOpenFiles, kOpenFilesMax) - kOtherOpenFiles) / 2);
}

std::uint64_t default_budget_bytes(const FileReader& read) {
  std::uint64_t lowest = limit_after("MemTotal:", read("/proc/meminfo"));
  if (lowest != kUnlimited) lowest *= 1024;
  const std::string cgroups = read("/proc/self/cgroup");
  for (std::string_view rest = cgroups; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');  // The line is ID:CONTROLLERS:PATH.
    take_until(line, ':');
    const std::string_view controllers = take_until(line, ':');
    if (controllers.empty() || controllers == "memory") {
      lowest = std::min(lowest, cgroup_limit(read, line, controllers.empty()));
    }
  }
  if (lowest == kUnlimited) return 0;
  return std::max(lowest / 4 * 3 / kMebibyte * kMebibyte, config::kMemoryLimitMin);
}

std::optional<std::uint64_t> limited_socket_bytes(const FileReader& read) {
  const std::string cgroups = "\n" + read("/proc/self/cgroup");
  constexpr std::string_view kVersion2 = "\n0::";
  const std::size_t at = cgroups.find(kVersion2);
  if (at == std::string::npos) return std::nullopt;
  std::string_view rest = std::string_view(cgroups).substr(at + kVersion2.size());
  std::string_view path = take_until(rest, '\n');
  if (cgroup_limit(read, path, true) == kUnlimited) return std::nullopt;
  // A cgroup has no statistics unless its parent has enabled the memory controller for it.
  for (;; path = path.substr(0, path.rfind('/'))) {
    const std::uint64_t bytes =
        limit_after("\nsock ", read(std::string("/sys/fs/cgroup").append(path) + "/memory.stat"));
    if (bytes != kUnlimited || !path.starts_with('/')) return bytes == kUnlimited ? 0 : bytes;
  }
}

std::string mebibytes_text(std::uint64_t bytes) { return std::to_string(bytes / kMebibyte) + "M"; }

}  // namespace shoal::proxy
