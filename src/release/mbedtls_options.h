// What the release leaves out of Mbed TLS's default configuration (MBEDTLS_USER_CONFIG_FILE): code that the linker
// cannot drop although no connection of shoal can reach it. No check is turned off here.
#pragma once

#undef MBEDTLS_DEBUG_C
#undef MBEDTLS_SELF_TEST
#undef MBEDTLS_SSL_PROTO_DTLS
#undef MBEDTLS_PSA_CRYPTO_STORAGE_C  // Keys in files of the working directory.
#undef MBEDTLS_PSA_ITS_FILE_C

// In no cipher suite that src/tls offers.
#undef MBEDTLS_ARIA_C
#undef MBEDTLS_CAMELLIA_C
#undef MBEDTLS_CCM_C
#undef MBEDTLS_DES_C
#undef MBEDTLS_ECJPAKE_C
#undef MBEDTLS_NIST_KW_C
#undef MBEDTLS_RIPEMD160_C
