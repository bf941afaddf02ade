#include "tls/certificate.h"

#include <mbedtls/oid.h>

#include "tls/der.h"
#include "tls/name_constraints.h"

namespace shoal::tls {
namespace {

struct Extensions {
  Origin origin;
  std::string refused;  // If an extension was rejected, this message gives the cause and the fix.
};

int on_unknown_extension(void* context, const mbedtls_x509_crt*, const mbedtls_x509_buf* oid, int is_critical,
                         const unsigned char* begin, const unsigned char* end) {
  Extensions& my = *static_cast<Extensions*>(context);
  if (is_critical == 0 || my.origin == Origin::kOwn) return 0;
  if (as_text({oid->p, oid->len}) != kNameConstraintsOid) {
    char number[64] = {};
    static_cast<void>(mbedtls_oid_get_numeric_string(number, sizeof number - 1, oid));
    my.refused = "has the critical extension " + std::string(number) +
                 ", which shoal cannot check; have it issued without that, or with it not critical";
  } else if (NameConstraints({begin, end}, true).judge(kDirectoryName, {}) != NameConstraints::Answer::kAllowed) {
    my.refused =
        "has critical name constraints that shoal cannot check; have it issued with constraints on DNS names and IP "
        "addresses only";
  } else if (my.origin == Origin::kServer) {
    my.refused =
        "has critical name constraints, which shoal can check only in its own CA file; put that certificate there, and "
        "take it out of the server's certificate file";
  }
  return my.refused.empty() ? 0 : MBEDTLS_ERR_X509_INVALID_EXTENSIONS;
}

const char* edwards_name(Bytes oid) {
  if (as_text(oid) == "\x2b\x65\x70") return "Ed25519";
  return as_text(oid) == "\x2b\x65\x71" ? "Ed448" : nullptr;
}

/// Describes the unsupported key or signature algorithm that caused the parse error `code`. Returns an empty string if
/// the error has another cause.
std::string unusable_algorithm(const Outline& outline, int code) {
  constexpr int kModuleMask = 0x7000, kX509 = 0x2000, kHighLevelMask = 0x7f80;  // See mbedtls/error.h.
  if (const char* name = edwards_name(outline.key_oid)) return std::string("has an ") + name + " key";
  if (const char* name = edwards_name(outline.signature_oid)) return std::string("is signed with an ") + name + " key";
  if (as_text(outline.key_oid) == MBEDTLS_OID_RSASSA_PSS) return "has an RSA-PSS key";
  if (-(-code & kHighLevelMask) == MBEDTLS_ERR_X509_UNKNOWN_SIG_ALG)
    return "is signed with an unknown algorithm or hash";
  return (-code & kModuleMask) > kX509 ? "has a key of an unknown kind or curve" : "";
}

}  // namespace

std::string add_certificate(Certificates& list, Bytes der, Origin origin) {
  constexpr const char* kMalformed = "is cut off or malformed; see what `openssl x509 -text` says about it";
  if (der.empty()) return kMalformed;
  Extensions extensions{origin, {}};
  const int code = mbedtls_x509_crt_parse_der_with_ext_cb(&list.first(), der.data(), der.size(), 1,
                                                          &on_unknown_extension, &extensions);
  if (code == 0) return {};
  if (!extensions.refused.empty()) return extensions.refused;
  const std::string cause = unusable_algorithm(Outline(der), code);
  if (cause.empty()) return kMalformed;
  return cause + ", which Mbed TLS cannot use; have it and its CA issued with " + std::string(kUsableKeys);
}

}  // namespace shoal::tls
