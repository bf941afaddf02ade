#include "tls/credentials.h"

#include <mbedtls/base64.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "base/saved_text.h"
#include "tls/certificate.h"
#include "tls/der.h"
#include "tls/verdict.h"

namespace shoal::tls {
namespace {

bool has(std::string_view text, std::string_view words) { return text.find(words) != std::string_view::npos; }

Error about(const File& file, std::string_view what) { return {0, file.name + " " + std::string(what)}; }

/// Returns the file's content in the form that Mbed TLS expects: PEM gets a terminating NUL, and DER is unchanged.
std::string to_parse(const File& file) {
  // This copies only once, because a key must not stay behind in freed memory.
  return {file.content.c_str(), file.content.size() + (has(file.content, "-----BEGIN ") ? 1 : 0)};
}

const unsigned char* bytes_of(const std::string& text) { return reinterpret_cast<const unsigned char*>(text.data()); }

/// Returns an empty string if `text` is not valid Base64.
std::string from_base64(std::string_view text) {
  std::string der(text.size(), '\0');
  std::size_t size = 0;
  const int code = mbedtls_base64_decode(reinterpret_cast<unsigned char*>(der.data()), der.size(), &size,
                                         as_bytes(text).data(), text.size());
  der.resize(code == 0 ? size : 0);
  return der;
}

/// Parses the file's certificates one at a time. Mbed TLS's own PEM parser is not used, because it has no callback for
/// unknown extensions and does not report which certificates it skips.
Result<void> parse_certificates(const File& file, Origin origin, Certificates& out, std::vector<Skipped>& skipped) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----", kEnd = "-----END CERTIFICATE-----";
  const std::string text = to_parse(file);
  if (text.find_first_not_of(" \r\n\t") == std::string::npos) return about(file, "is empty");
  std::size_t count = 0;
  const auto add = [&](Bytes der) {
    const std::string why = add_certificate(out, der, origin);
    ++count;
    if (why.empty()) return;
    skipped.push_back({std::string(as_text(Outline(der).subject)),
                       about(file, "has a certificate (number " + std::to_string(count) + ") that " + why).message});
  };
  if (!has(text, kBegin) && !Outline(as_bytes(text)).key_oid.empty()) add(as_bytes(text));
  for (std::size_t at = text.find(kBegin); at != std::string::npos; at = text.find(kBegin, at)) {
    at += kBegin.size();
    const std::size_t end = std::min(text.find(kEnd, at), text.find(kBegin, at));
    add(as_bytes(from_base64(std::string_view(text).substr(at, end - at))));
    // The first certificate is the client's own, so give up if it is unusable.
    if (origin == Origin::kOwn && out.empty()) break;
  }
  if (!out.empty()) return {};
  if (!skipped.empty()) return Error{0, skipped.front().text};
  if (has(text, "BEGIN TRUSTED CERTIFICATE")) {
    return about(file, "has OpenSSL's own form of a certificate; convert it: openssl x509 -in FILE -out NEW-FILE");
  }
  if (has(text, "PRIVATE KEY")) return about(file, "holds a private key and no certificate; are two files mixed up?");
  return about(file, "holds no certificate; it must begin with -----BEGIN CERTIFICATE-----");
}

Result<void> parse_key(const File& file, FillRandom fill_random, PrivateKey& out) {
  std::string text = to_parse(file);
  if (text.find_first_not_of(" \r\n\t") == std::string::npos) return about(file, "is empty");
#if MBEDTLS_VERSION_MAJOR >= 3
  const int code =
      mbedtls_pk_parse_key(&out.get(), bytes_of(text), text.size(), nullptr, 0, random_for_library, &fill_random);
#else
  static_cast<void>(fill_random);
  const int code = mbedtls_pk_parse_key(&out.get(), bytes_of(text), text.size(), nullptr, 0);
#endif
  const bool is_locked = has(text, "BEGIN ENCRYPTED PRIVATE KEY") || has(text, "Proc-Type: 4,ENCRYPTED");
  const bool is_ssh = has(text, "BEGIN OPENSSH PRIVATE KEY");
  const bool is_key = has(text, "PRIVATE KEY-----");
  const bool is_certificate = has(text, "BEGIN CERTIFICATE");
  mbedtls_platform_zeroize(text.data(), text.size());
  if (code == 0) return {};
  if (is_locked) {
    return about(file, "has a passphrase, which shoal does not support; remove it: openssl pkey -in KEY -out NEW-KEY");
  }
  if (is_ssh) return about(file, "is an SSH key; use the certificate's private key");
  if (is_key) return about(file, "has a key that is cut off, or is not " + std::string(kUsableKeys));
  if (is_certificate) return about(file, "holds a certificate and no private key; are two files mixed up?");
  return about(file, "holds no private key; it must begin with -----BEGIN PRIVATE KEY-----, or its EC or RSA form");
}

bool is_pair(Certificates& own, PrivateKey& key, FillRandom fill_random) {
#if MBEDTLS_VERSION_MAJOR >= 3
  return mbedtls_pk_check_pair(&own.first().pk, &key.get(), random_for_library, &fill_random) == 0;
#else
  static_cast<void>(fill_random);
  return mbedtls_pk_check_pair(&own.first().pk, &key.get()) == 0;
#endif
}

/// Returns MBEDTLS_ECP_DP_NONE for an RSA key.
mbedtls_ecp_group_id curve_of(const mbedtls_pk_context& key) {
  return mbedtls_pk_get_type(&key) == MBEDTLS_PK_RSA ? MBEDTLS_ECP_DP_NONE
                                                     : mbedtls_pk_ec(key)->MBEDTLS_PRIVATE(grp).id;
}

/// Returns true for RSA, P-256, P-384 and P-521 keys. TLS 1.3 has no ECDSA signatures on other curves, and etcd does
/// not accept other curves in any TLS version.
bool can_sign_handshake(const mbedtls_pk_context& key) {
  const mbedtls_ecp_group_id curve = curve_of(key);
  return curve == MBEDTLS_ECP_DP_NONE || curve == MBEDTLS_ECP_DP_SECP256R1 || curve == MBEDTLS_ECP_DP_SECP384R1 ||
         curve == MBEDTLS_ECP_DP_SECP521R1;
}

/// Returns true if Mbed TLS would reject this key as too weak when it verifies a server's chain.
bool is_weak(const mbedtls_pk_context& key) {
  const mbedtls_x509_crt_profile& profile = mbedtls_x509_crt_profile_default;
  const mbedtls_ecp_group_id curve = curve_of(key);
  if (curve == MBEDTLS_ECP_DP_NONE) return mbedtls_pk_get_bitlen(&key) < profile.rsa_min_bitlen;
  return (profile.allowed_curves & MBEDTLS_X509_ID_FLAG(curve)) == 0;
}

}  // namespace

Result<void> Credentials::parse(const Files& files, FillRandom fill_random) {
  for (const File* file : {&files.ca, &files.certificate, &files.key}) {
    if (const auto text = text_from_file(file->content); !text.ok()) return about(*file, text.error().message);
  }
  if (auto parsed = parse_certificates(files.ca, Origin::kTrusted, ca, skipped_ca); !parsed.ok()) return parsed;
  if (files.certificate.content.empty() && files.key.content.empty()) return {};
  if (auto parsed = parse_certificates(files.certificate, Origin::kOwn, own, skipped_own); !parsed.ok()) return parsed;
  if (!can_sign_handshake(own.first().pk)) {
    return about(files.certificate,
                 "has a key on a curve that etcd cannot use; have it issued with " + std::string(kUsableKeys));
  }
  if (auto parsed = parse_key(files.key, fill_random, key); !parsed.ok()) return parsed;
  if (is_pair(own, key, fill_random)) return {};
  return about(files.key, "is not the key of the first certificate in " + files.certificate.name +
                              "; put the client certificate first, then its CA");
}

std::vector<std::string> Credentials::warnings(const Files& files) {
  std::vector<std::string> out;
  for (const auto* list : {&skipped_ca, &skipped_own}) {
    for (const Skipped& one : *list) out.push_back(one.text + "; the file is used without it");
  }
  for (const mbedtls_x509_crt* at = &ca.first(); at != nullptr && at->version != 0; at = at->next) {
    if (is_weak(at->pk)) out.push_back(files.ca.name + " has a CA, " + name_of(at->subject) + ", that " + kTooWeak);
  }
  return out;
}

}  // namespace shoal::tls
