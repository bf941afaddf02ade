#include "app/common/system_roots.h"

#include <utility>

#include "reactor/fs/file.h"

namespace shoal::app {

std::optional<SystemRoots> read_system_roots() {
  // The second path is that of Fedora and Red Hat, and the third that of SUSE. The rest are fallbacks.
  for (const char* path : {kUsualSystemRoots, "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
                           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    Result<std::string> pem = reactor::read_file(path, kPemFileBytesMax);
    if (pem.ok() && !pem->empty()) return SystemRoots{path, std::move(pem.value())};
  }
  return std::nullopt;
}

}  // namespace shoal::app
