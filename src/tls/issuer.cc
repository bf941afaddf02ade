#include "tls/issuer.h"

#include <mbedtls/ecp.h>
#include <mbedtls/md.h>

#include <array>

#include "base/ascii.h"
#include "base/base64.h"
#include "tls/library.h"
#include "tls/profile.h"
#include "tls/x509_fields.h"

namespace shoal::tls {
namespace {

constexpr std::string_view kCertificateBegin = "-----BEGIN CERTIFICATE-----\n";
constexpr std::string_view kCertificateEnd = "-----END CERTIFICATE-----\n";
constexpr std::size_t kP256KeyTextMax = 512;

Error issuing_error(int code) {
  return {0, "Mbed TLS cannot make a key or a signature: error " + std::to_string(code)};
}

std::array<std::uint8_t, 32> sha256_of(std::string_view text) {
  std::array<std::uint8_t, 32> hash{};
  const int code =
      mbedtls_md(mbedtls_md_info_from_type(MBEDTLS_MD_SHA256), as_bytes(text).data(), text.size(), hash.data());
  SHOAL_ASSERT(code == 0);
  return hash;
}

/// Returns the encoded SubjectPublicKeyInfo, or an empty string for a key that is much larger than a P-256 key.
std::string public_key_of(mbedtls_pk_context& key) {
  std::array<std::uint8_t, kP256KeyTextMax> buffer{};
  const int size = mbedtls_pk_write_pubkey_der(&key, buffer.data(), buffer.size());
  return std::string(as_text(Bytes(buffer).last(size < 0 ? 0 : static_cast<std::size_t>(size))));
}

std::string key_id_of(std::string_view public_key) {
  constexpr std::size_t kUsualSize = 20;
  const auto hash = sha256_of(public_key);
  return std::string(as_text(Bytes(hash).first(kUsualSize)));
}

std::string certificate_pem(std::string_view der) {
  constexpr std::size_t kBytesPerLine = 48;
  std::string pem(kCertificateBegin);
  for (std::size_t at = 0; at < der.size(); at += kBytesPerLine) {
    pem.append(base64_text(as_bytes(der.substr(at, kBytesPerLine)))) += '\n';
  }
  return pem.append(kCertificateEnd);
}

}  // namespace

struct Issuer::Impl {
  FillRandom fill_random = nullptr;
  std::optional<PrivateKey> key;
  std::string public_key;

  Result<std::string> generate(PrivateKey& out) {
    std::array<char, kP256KeyTextMax> pem{};
    int code = mbedtls_pk_setup(&out.get(), mbedtls_pk_info_from_type(MBEDTLS_PK_ECKEY));
    if (code == 0) {
      code = mbedtls_ecp_gen_key(MBEDTLS_ECP_DP_SECP256R1, mbedtls_pk_ec(out.get()), random_for_library, &fill_random);
    }
    if (code == 0)
      code = mbedtls_pk_write_key_pem(&out.get(), reinterpret_cast<unsigned char*>(pem.data()), pem.size());
    if (code != 0) return issuing_error(code);
    return std::string(pem.data());
  }

  /// Returns false if `pem` has no private key, or one that does not match the public key that is stored with it.
  bool parse(std::string_view pem, PrivateKey& out) {
    const std::string text = std::string(pem) + '\0';
    mbedtls_pk_context* const pk = &out.get();
#if MBEDTLS_VERSION_MAJOR >= 3
    return mbedtls_pk_parse_key(pk, as_bytes(text).data(), text.size(), nullptr, 0, random_for_library, &fill_random) ==
               0 &&
           mbedtls_pk_check_pair(pk, pk, random_for_library, &fill_random) == 0;
#else
    return mbedtls_pk_parse_key(pk, as_bytes(text).data(), text.size(), nullptr, 0) == 0 &&
           mbedtls_pk_check_pair(pk, pk) == 0;
#endif
  }

  [[nodiscard]] std::string name() const {
    constexpr std::size_t kNamedBytes = 6;
    std::string out = "shoal local authority ";
    for (const char byte : key_id_of(public_key).substr(0, kNamedBytes)) {
      out += hex_text(static_cast<std::uint8_t>(byte), 2);
    }
    return out;
  }

  /// A certificate is a root if it certifies the authority's own key.
  [[nodiscard]] std::string to_sign(const std::string& subject_key, const Terms& terms, Bytes serial) const {
    return part_to_sign({subject_key == public_key, terms, std::string(as_text(serial)), subject_key,
                         key_id_of(subject_key), name(), key_id_of(public_key)});
  }

  Result<std::string> certify(const std::string& subject_key, const Terms& terms) {
    std::array<std::uint8_t, 16> serial{};
    fill_random(serial);
    serial[0] = (serial[0] & 0x3f) | 0x40;  // The number must be positive, and DER forbids a leading zero.
    const std::string signed_part = to_sign(subject_key, terms, serial);
    const auto hash = sha256_of(signed_part);
    std::array<std::uint8_t, MBEDTLS_PK_SIGNATURE_MAX_SIZE> signature{};
    std::size_t size = 0;
    const int code = mbedtls_pk_sign(&key->get(), MBEDTLS_MD_SHA256, hash.data(), hash.size(), signature.data(),
#if MBEDTLS_VERSION_MAJOR >= 3
                                     signature.size(),
#endif
                                     &size, random_for_library, &fill_random);
    if (code != 0) return issuing_error(code);
    return certificate_pem(with_signature(signed_part, as_text(Bytes(signature).first(size))));
  }

  /// Reverses certify(). The certificate is encoded again from what it says, so that any other difference shows.
  std::optional<Terms> recognize(const std::string& subject_key, std::string_view pem) {
    const std::string der = der_list_from_pem(pem);
    const std::vector<X509Fields> parsed = parse_x509_list(as_bytes(der));
    if (parsed.empty()) return std::nullopt;
    Terms terms{names_in(as_bytes(der), subject_key == public_key), parsed[0].not_before_ms, parsed[0].not_after_ms};
    const std::string signed_part = to_sign(subject_key, terms, serial_in(as_bytes(der)));
    const Bytes signature = parsed[0].signature;
    if (terms.names.empty() || certificate_pem(with_signature(signed_part, as_text(signature))) != pem)
      return std::nullopt;
    const auto hash = sha256_of(signed_part);
    const int code =
        mbedtls_pk_verify(&key->get(), MBEDTLS_MD_SHA256, hash.data(), hash.size(), signature.data(), signature.size());
    return code == 0 ? std::optional(std::move(terms)) : std::nullopt;
  }
};

Issuer::Issuer(FillRandom fill_random) : impl_(std::make_unique<Impl>()) { impl_->fill_random = fill_random; }

Issuer::~Issuer() = default;

Result<std::string> Issuer::make_key() {
  Result<std::string> pem = impl_->generate(impl_->key.emplace());
  if (pem.ok()) impl_->public_key = public_key_of(impl_->key->get());
  return pem;
}

Result<void> Issuer::use_key(std::string_view pem) {
  if (pem.find("ENCRYPTED") != std::string_view::npos) return Error{0, "has a passphrase"};
  if (!impl_->parse(pem, impl_->key.emplace())) return Error{kDamagedKey, "is damaged"};
  mbedtls_pk_context& key = impl_->key->get();
  if (mbedtls_pk_get_type(&key) != MBEDTLS_PK_ECKEY ||
      mbedtls_pk_ec(key)->MBEDTLS_PRIVATE(grp).id != MBEDTLS_ECP_DP_SECP256R1) {
    return Error{0, "is not an ECDSA key on the curve P-256"};
  }
  impl_->public_key = public_key_of(key);
  return {};
}

std::string Issuer::name() const { return impl_->name(); }

Result<std::string> Issuer::issue_root(const Terms& terms) { return impl_->certify(impl_->public_key, terms); }

Result<std::string> Issuer::issue_leaf(const Terms& terms) {
  PrivateKey key;
  Result<std::string> key_pem = impl_->generate(key);
  if (!key_pem.ok()) return key_pem;
  Result<std::string> certificate = impl_->certify(public_key_of(key.get()), terms);
  if (!certificate.ok()) return certificate;
  return key_pem.value() + certificate.value();
}

std::optional<Terms> Issuer::read_root(std::string_view pem) { return impl_->recognize(impl_->public_key, pem); }

std::optional<Terms> Issuer::read_leaf(std::string_view pem) {
  const std::size_t split = pem.find(kCertificateBegin);
  PrivateKey key;
  if (split == std::string_view::npos || !impl_->parse(pem.substr(0, split), key)) return std::nullopt;
  const std::string subject_key = public_key_of(key.get());
  return subject_key == impl_->public_key ? std::nullopt : impl_->recognize(subject_key, pem.substr(split));
}

}  // namespace shoal::tls
