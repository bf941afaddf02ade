// Finds the bundle of certificate authorities that this system trusts.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace shoal::app {

inline constexpr std::size_t kPemFileBytesMax = std::size_t{4} << 20;  // A system CA bundle is about 220 KB.
/// Debian, Alpine, Arch and distroless images keep the bundle here.
inline constexpr const char* kUsualSystemRoots = "/etc/ssl/certs/ca-certificates.crt";

struct SystemRoots {
  std::string path;
  std::string pem;
};

/// Returns nullopt if the system has no bundle.
[[nodiscard]] std::optional<SystemRoots> read_system_roots();

}  // namespace shoal::app
