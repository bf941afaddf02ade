#include "tls/words.h"

#include <cstdio>

#include "tls/certificate.h"
#include "tls/verdict.h"

namespace shoal::tls {
namespace {

constexpr int kCertificateRequired = 116;  // Mbed TLS 2.28 has no constant for this TLS 1.3 alert.
constexpr int kKeyUpdate = 24;             // Neither Mbed TLS 2.28 nor 3 supports this TLS 1.3 handshake message.

/// Returns true if the alert means that the server rejects or requires a client certificate. Different server versions
/// send different alerts for this.
bool is_about_our_certificate(const Failure& failure) {
  switch (failure.alert) {
    // This alert can also mean a cipher mismatch, but not after the server has sent its certificate, because the cipher
    // is agreed by then.
    case MBEDTLS_SSL_ALERT_MSG_HANDSHAKE_FAILURE: return failure.has_seen_certificate;
    case kCertificateRequired:
    case MBEDTLS_SSL_ALERT_MSG_NO_CERT:
    case MBEDTLS_SSL_ALERT_MSG_BAD_CERT:
    case MBEDTLS_SSL_ALERT_MSG_UNSUPPORTED_CERT:
    case MBEDTLS_SSL_ALERT_MSG_CERT_REVOKED:
    case MBEDTLS_SSL_ALERT_MSG_CERT_EXPIRED:
    case MBEDTLS_SSL_ALERT_MSG_CERT_UNKNOWN:
    case MBEDTLS_SSL_ALERT_MSG_UNKNOWN_CA:
    case MBEDTLS_SSL_ALERT_MSG_ACCESS_DENIED: return true;
    default: return false;
  }
}

std::string refused_certificate(const Files& names, Credentials& credentials, std::int64_t wall_seconds) {
  Certificates& own = credentials.own;
  if (own.empty()) {
    if (names.certificate.name.empty()) return "the server requires a client certificate";
    return "the server requires a client certificate: set " + names.certificate.name + " and " + names.key.name;
  }
  const std::string who = "the server refuses our client certificate, " + names.certificate.name;
  if (const std::string wrong = validity_error(own.first(), wall_seconds); !wrong.empty()) return who + ": it " + wrong;
  if (!credentials.skipped_own.empty()) return who + ": " + credentials.skipped_own.front().text;
  return who + ": check that it is signed by the server's client CA, and allows clientAuth";
}

std::string words_for_alert(const Failure& failure) {
  switch (failure.alert) {
    case MBEDTLS_SSL_ALERT_MSG_HANDSHAKE_FAILURE:
    case MBEDTLS_SSL_ALERT_MSG_INSUFFICIENT_SECURITY:
      return "the server's key is of a kind that Mbed TLS cannot use, such as Ed25519, or it has no cipher in common "
             "with us: its certificate has to be " +
             std::string(kUsableKeys) + ", and it has to allow ECDHE with AES-GCM or ChaCha20";
    case MBEDTLS_SSL_ALERT_MSG_PROTOCOL_VERSION:
#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
      return "the server has no TLS version in common with us: it has to allow 1.2 or 1.3";
#else
      return "the server has no TLS version in common with us: this shoal was built with Mbed "
             "TLS " MBEDTLS_VERSION_STRING
             ", which lacks TLS 1.3; take a release of shoal or build it with Mbed TLS 3.6, or let the server allow "
             "1.2";
#endif
    case MBEDTLS_SSL_ALERT_MSG_NO_APPLICATION_PROTOCOL:
      if (failure.speaks_http1) return "the server speaks TLS but no HTTP/1.1";
      return "the server speaks TLS but no HTTP/2: check that this is etcd's client port";
    case MBEDTLS_SSL_ALERT_MSG_UNRECOGNIZED_NAME: return "the server does not recognize the requested host name (SNI)";
    default: return "the server ended the connection with TLS alert " + std::to_string(failure.alert);
  }
}

std::size_t u24(ByteReader& in) {
  const std::size_t high = in.u8();
  return high << 16 | in.u16();
}

/// Describes the first certificate in the server's chain that Mbed TLS cannot parse, and the cause. Returns an empty
/// string if all certificates parse.
std::string unusable_in_chain(const Failure& failure) {
  ByteReader in(failure.message);
  if (failure.is_tls13) in.take(in.u8());  // Skip certificate_request_context.
  u24(in);                                 // Skip the length of the certificate list.
  for (int number = 1; in.left() > 0; ++number) {
    const Bytes der = in.take(u24(in));
    if (failure.is_tls13) in.take(in.u16());  // Skip this entry's extensions.
    Certificates scratch;
    const std::string why = add_certificate(scratch, der, Origin::kServer);
    if (why.empty()) continue;
    if (number == 1) return "the server's certificate " + why;
    return "certificate number " + std::to_string(number) + " of the server's chain " + why;
  }
  return {};
}

/// Explains a failure caused by the handshake message that Mbed TLS was reading. Returns an empty string if the failure
/// has another cause.
std::string words_for_message(const Failure& failure) {
  if (failure.message_size > MBEDTLS_SSL_IN_CONTENT_LEN) {
    return "the server's certificate chain, or the list of the CAs that it trusts for clients, has " +
           std::to_string(failure.message_size) +
           " bytes, and Mbed TLS takes 16 kB; make that file of the server shorter";
  }
  if (failure.message_type == kKeyUpdate) {
    return "the server changes the connection's keys (KeyUpdate), which Mbed TLS cannot do; a new connection is made";
  }
  return failure.message_type == MBEDTLS_SSL_HS_CERTIFICATE ? unusable_in_chain(failure) : std::string();
}

}  // namespace

bool may_be_about_pss([[maybe_unused]] const Failure& failure) {
#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
  return failure.code == MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER &&
         failure.message_type == MBEDTLS_SSL_HS_SERVER_KEY_EXCHANGE;
#else
  return false;
#endif
}

std::string words_for(const Failure& failure, const Files& names, Credentials& credentials, std::int64_t wall_seconds) {
  if (std::string words = words_for_message(failure); !words.empty()) return words;
  if (may_be_about_pss(failure)) {
    return "Mbed TLS refuses the server's kind of signature in TLS 1.2; the next connection does not offer RSA-PSS";
  }
  if (!failure.refusal.empty()) return failure.refusal;
  if ((failure.flags & (MBEDTLS_X509_BADCERT_KEY_USAGE | MBEDTLS_X509_BADCERT_EXT_KEY_USAGE)) != 0) {
    return "the server's certificate is not valid for servers: its extended key usage must include serverAuth, and its "
           "key usage digitalSignature";
  }
  if ((failure.flags & MBEDTLS_X509_BADCERT_BAD_KEY) != 0) return std::string("the server's certificate ") + kTooWeak;
  switch (failure.code) {
    case MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE:
      return is_about_our_certificate(failure) ? refused_certificate(names, credentials, wall_seconds)
                                               : words_for_alert(failure);
    case MBEDTLS_ERR_SSL_INVALID_RECORD:
      if (failure.speaks_http1) return "the server does not speak TLS";
      return "the server does not speak TLS; write http:// if that is intended";
#if MBEDTLS_VERSION_MAJOR >= 3
    case MBEDTLS_ERR_SSL_BAD_PROTOCOL_VERSION:
#else
    case MBEDTLS_ERR_SSL_BAD_HS_PROTOCOL_VERSION:
#endif
      return "the server speaks only a TLS older than 1.2: it has to allow 1.2";
    case MBEDTLS_ERR_SSL_INVALID_MAC: return "bad record MAC: the data was altered in transit, or the server is faulty";
    default: break;
  }
  char text[80];
  std::snprintf(text, sizeof text, "the TLS connection failed (error -0x%04x of mbedTLS)",
                static_cast<unsigned>(-failure.code));
  return text;
}

}  // namespace shoal::tls
