// Includes and wraps Mbed TLS. Both release series that Linux distributions ship, 2.28 and 3, are supported.
#pragma once

#include <mbedtls/pk.h>
#include <mbedtls/platform_util.h>
#include <mbedtls/ssl.h>
#include <mbedtls/version.h>
#include <mbedtls/x509_crt.h>
#if MBEDTLS_VERSION_MAJOR >= 3
#include <psa/crypto.h>
#endif

#include "base/bytes.h"

#if MBEDTLS_VERSION_MAJOR < 3
#define MBEDTLS_PRIVATE(member) member
#endif

namespace shoal::tls {

using FillRandom = void (*)(MutableBytes);

/// Adapts a FillRandom to Mbed TLS's random number callback. `context` must point to the FillRandom.
inline int random_for_library(void* context, unsigned char* out, std::size_t size) {
  (*static_cast<FillRandom*>(context))({out, size});
  return 0;
}

/// Owns a linked list of Mbed TLS certificates. The head node is embedded in this object, and its `version` is 0 while
/// the list is empty.
class Certificates {
 public:
  Certificates() { mbedtls_x509_crt_init(&first_); }
  ~Certificates() { mbedtls_x509_crt_free(&first_); }
  Certificates(const Certificates&) = delete;
  Certificates& operator=(const Certificates&) = delete;
  void clear() {
    mbedtls_x509_crt_free(&first_);
    mbedtls_x509_crt_init(&first_);
  }
  [[nodiscard]] bool empty() const { return first_.version == 0; }
  [[nodiscard]] mbedtls_x509_crt& first() { return first_; }

 private:
  mbedtls_x509_crt first_;
};

class PrivateKey {
 public:
  PrivateKey() { mbedtls_pk_init(&key_); }
  ~PrivateKey() { mbedtls_pk_free(&key_); }
  PrivateKey(const PrivateKey&) = delete;
  PrivateKey& operator=(const PrivateKey&) = delete;
  [[nodiscard]] mbedtls_pk_context& get() { return key_; }

 private:
  mbedtls_pk_context key_;
};

}  // namespace shoal::tls
