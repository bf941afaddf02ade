#include "app/etcd/etcd_files.h"

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

#include "app/common/system_roots.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/saved_text.h"
#include "base/utc.h"
#include "base/utf8.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/system.h"
#include "tls/x509_fields.h"

namespace shoal::app {
namespace {

constexpr std::size_t kPasswordFileBytesMax = 4096;

Error about(const std::string& setting, int code, std::string_view what) {
  return {code, setting + " " + std::string(what)};
}

std::string name_of(std::string_view setting, const std::string& path) { return std::string(setting) + " = " + path; }

Result<std::string> read(const std::string& name, const std::string& path, std::size_t size_max_bytes) {
  auto bytes = reactor::read_file(path, size_max_bytes);
  if (bytes.ok()) return bytes;
  const int code = bytes.error().code;
  switch (code) {
    case ENOENT:
      return about(name, code, "does not exist; check the path, and that the file is mounted in this container");
    case EACCES:
      return about(name, code,
                   "is not readable by this user; change its owner, or under systemd pass it with LoadCredential=");
    case EFBIG: return about(name, code, "is far too large; check that this is the right file");
    default: return about(name, code, "cannot be used: " + bytes.error().message);
  }
}

Result<tls::File> read_pem(std::string_view setting, const std::string& path) {
  tls::File file{path.empty() ? std::string(setting) : name_of(setting, path), {}};
  if (path.empty()) return file;
  auto content = read(file.name, path, kPemFileBytesMax);
  if (!content.ok()) return content.error();
  if (content.value().empty()) return about(file.name, 0, "is empty");
  file.content = std::move(content.value());
  return file;
}

Result<tls::File> read_system_list() {
  if (std::optional<SystemRoots> roots = read_system_roots()) {
    return tls::File{"the system's CA bundle, " + roots->path + "; name the cluster's own CA in etcd.ca_file",
                     std::move(roots->pem)};
  }
  return Error{ENOENT, "etcd.ca_file is not set, and this system has no CA bundle (such as " +
                           std::string(kUsualSystemRoots) + "); set it to the CA that signed etcd's certificate"};
}

}  // namespace

Result<std::string> read_etcd_password(const config::Etcd& etcd) {
  if (etcd.password_file.empty()) return std::string();
  const std::string name = name_of("etcd.password_file", etcd.password_file);
  const auto bytes = read(name, etcd.password_file, kPasswordFileBytesMax);
  if (!bytes.ok()) return bytes.error();
  const Result<std::string_view> saved = text_from_file(bytes.value());
  if (!saved.ok()) return about(name, 0, saved.error().message);
  std::string text(saved.value());
  if (!is_utf8(text) || text.find('\0') != std::string::npos) return about(name, 0, "is not UTF-8; save it as UTF-8");
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.pop_back();
  if (text.empty()) return about(name, 0, "is empty; write the password of etcd.user into it");
  if (text.find('\n') != std::string::npos) {
    return about(name, 0, "has several lines; it must contain only the password");
  }
  return text;
}

Result<tls::File> read_etcd_authorities(const config::Etcd& etcd) {
  return etcd.ca_file.empty() ? read_system_list() : read_pem("etcd.ca_file", etcd.ca_file);
}

Result<tls::Files> read_etcd_certificates(const config::Etcd& etcd) {
  tls::Files files;
  auto ca = read_etcd_authorities(etcd);
  if (!ca.ok()) return ca.error();
  auto certificate = read_pem("etcd.cert_file", etcd.cert_file);
  if (!certificate.ok()) return certificate.error();
  auto key = read_pem("etcd.key_file", etcd.key_file);
  if (!key.ok()) return key.error();
  files.ca = std::move(ca.value());
  files.certificate = std::move(certificate.value());
  files.key = std::move(key.value());
  return files;
}

Result<void> check_etcd_files(const config::Etcd& etcd) {
  if (const auto password = read_etcd_password(etcd); !password.ok()) return password.error();
  if (std::none_of(etcd.endpoints.begin(), etcd.endpoints.end(), [](const auto& e) { return e.tls; })) return {};
  if (!tls::is_built_in()) {
    return Error{0,
                 "etcd.endpoints uses https://, but this shoal was built without TLS; use a build with -Dtls=enabled, "
                 "or let etcd serve http://"};
  }
  const auto files = read_etcd_certificates(etcd);
  return files.ok() ? tls::check(files.value(), &reactor::fill_with_entropy) : Result<void>(files.error());
}

void find_etcd_certificate_expiry(const config::Etcd& etcd, std::vector<admin::Finding>& out) {
  constexpr std::int64_t kNoticeMaxMs = std::int64_t{7} * 86'400'000;
  const auto file = read_pem("etcd.cert_file", etcd.cert_file);
  if (!file.ok()) return;
  const std::string der = tls::der_list_from_pem(file.value().content);
  const std::vector<tls::X509Fields> chain = tls::parse_x509_list(as_bytes(der));
  if (chain.empty()) return;
  const tls::X509Fields& own = chain.front();
  const std::int64_t left_ms = own.not_after_ms - reactor::wall_clock_ms();
  // A short-lived certificate is reported only in the last tenth of its life, when its routine renewal is overdue.
  if (left_ms > std::min(kNoticeMaxMs, (own.not_after_ms - own.not_before_ms) / 10)) return;
  const std::string date(utc_text(own.not_after_ms / 1000, '-', ' ').view());
  out.push_back({file.value().name,
                 (left_ms > 0 ? "the certificate expires on " : "the certificate expired on ") + date + " UTC",
                 "etcd refuses new connections with an expired certificate", "renew the file; no restart is needed",
                 left_ms > 0 ? admin::kWarning : admin::kError});
}

void EtcdCredentials::read_password(std::string& password) {
  if (auto text = read_etcd_password(etcd_); text.ok()) password = std::move(text.value());
}

bool EtcdCredentials::has_new_certificate() {
  const reactor::StallCheck stalls;
  const std::uint64_t hash = hash_certificate();
  return !stalls.has_met_one() && std::exchange(certificate_, hash) != hash;
}

/// Hashes both the certificate and its key, because the two files are replaced one after the other. If only the
/// certificate were hashed, we could reconnect while the key is still the old one, and then miss the new key.
std::uint64_t EtcdCredentials::hash_certificate() const {
  std::uint64_t hash = 0;
  if (etcd_.cert_file.empty()) return hash;
  for (const std::string* path : {&etcd_.cert_file, &etcd_.key_file}) {
    const auto content = reactor::read_file(*path, kPemFileBytesMax);
    if (content.ok()) hash = hash64(as_bytes(content.value()), hash);
  }
  return hash;
}

}  // namespace shoal::app
