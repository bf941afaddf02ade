#include "tls/signature.h"

#include <mbedtls/md.h>
#include <mbedtls/oid.h>
#include <mbedtls/rsa.h>

#include <array>

#include "tls/library.h"

namespace shoal::tls {
namespace {

mbedtls_asn1_buf library_oid(Bytes oid) {
  return {MBEDTLS_ASN1_OID, oid.size(), const_cast<unsigned char*>(oid.data())};
}

}  // namespace

Signature check_signature(const X509Fields& certificate, const X509Fields& issuer) {
  ByteReader algorithm(certificate.signature_algorithm);
  const mbedtls_asn1_buf oid = library_oid(next_element(algorithm).content);
  mbedtls_md_type_t hash_type = MBEDTLS_MD_NONE;
  mbedtls_pk_type_t key_type = MBEDTLS_PK_NONE;
  if (mbedtls_oid_get_sig_alg(&oid, &hash_type, &key_type) != 0) return Signature::kUnsupported;
  const bool is_pss = key_type == MBEDTLS_PK_RSASSA_PSS;
  if (is_pss) {
    // The first parameter names the hash. Authorities use the same hash for the mask.
    const mbedtls_asn1_buf hash_oid = library_oid(inside(inside(inside(next_element(algorithm).content))));
    if (mbedtls_oid_get_md_alg(&hash_oid, &hash_type) != 0) return Signature::kUnsupported;
  }
  const mbedtls_pk_rsassa_pss_options pss = {hash_type, MBEDTLS_RSA_SALT_LEN_ANY};
  const mbedtls_md_info_t* const hash_info = mbedtls_md_info_from_type(hash_type);
  std::array<unsigned char, MBEDTLS_MD_MAX_SIZE> hash{};
  PrivateKey key;  // The same context holds a public key.
  if (mbedtls_md(hash_info, certificate.signed_part.data(), certificate.signed_part.size(), hash.data()) != 0 ||
      mbedtls_pk_parse_public_key(&key.get(), issuer.public_key.data(), issuer.public_key.size()) != 0) {
    return Signature::kUnsupported;
  }
  const int code =
      mbedtls_pk_verify_ext(key_type, is_pss ? &pss : nullptr, &key.get(), hash_type, hash.data(),
                            mbedtls_md_get_size(hash_info), certificate.signature.data(), certificate.signature.size());
  return code == 0 ? Signature::kValid : Signature::kInvalid;
}

}  // namespace shoal::tls
