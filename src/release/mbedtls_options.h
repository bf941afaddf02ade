// Removes features from Mbed TLS's default configuration in release builds (via MBEDTLS_USER_CONFIG_FILE). shoal never
// uses this code, but the linker cannot discard it. No security check is disabled here.
#pragma once

#undef MBEDTLS_DEBUG_C
#undef MBEDTLS_SELF_TEST
#undef MBEDTLS_SSL_PROTO_DTLS
#undef MBEDTLS_PSA_CRYPTO_STORAGE_C  // This feature stores keys as files in the working directory.
#undef MBEDTLS_PSA_ITS_FILE_C

// None of the cipher suites that src/tls offers uses these algorithms.
#undef MBEDTLS_ARIA_C
#undef MBEDTLS_CAMELLIA_C
#undef MBEDTLS_CCM_C
#undef MBEDTLS_DES_C
#undef MBEDTLS_ECJPAKE_C
#undef MBEDTLS_NIST_KW_C
#undef MBEDTLS_RIPEMD160_C
