#include "app/proxy/certificates/certificate_files.h"

#include <utility>

#include "certificates/certificate_intake.h"
#include "reactor/fs/directory.h"

namespace shoal::app {
namespace {

constexpr std::size_t kEntriesMax = 5 * CertificateFiles::kCertificatesMax;

}  // namespace

void CertificateFiles::search(const std::string& directory, const std::string& skipped, int depth) {
  if (directory == skipped) return;
  const Result<std::vector<std::string>> files = reactor::regular_files_in(directory, kEntriesMax);
  if (!files.ok()) {
    unreadable[directory] = files.error().message;
    return;
  }
  const std::string base = directory + "/";
  Directory here{directory, {files.value().begin(), files.value().end()}, {}};
  std::erase_if(here.names, [](const std::string& name) { return name.starts_with('.'); });
  for (const auto& [name, key] : certificates::pair_with_keys(here.names)) {
    if (certificates == kCertificatesMax) {
      unreadable[directory] = "has more than " + std::to_string(kCertificatesMax) + " certificates in all";
      break;
    }
    certificates += name.ends_with(".issuer.crt") ? 0 : 1;  // lego stores one of these beside each certificate.
    here.key_files[name] = key;
  }
  if (!here.key_files.empty()) found.push_back(std::move(here));
  if (depth == 0 || unreadable.contains(directory)) return;
  const Result<std::vector<std::string>> inner = reactor::directories_in(directory, kEntriesMax);
  for (const std::string& name : inner.ok() ? inner.value() : std::vector<std::string>()) {
    if (certificates::may_hold_certificates(name)) search(base + name, skipped, depth - 1);
  }
}

}  // namespace shoal::app
