// Keeps 54 kB of test certificates and private keys out of the statically linked program. Mbed TLS 2 has a self-test
// that refers to them in the same object file as its certificate parser. shoal never runs the self-test, so these empty
// definitions can satisfy the linker instead.
#include <cstddef>

extern "C" {
[[gnu::weak]] extern const char* const mbedtls_test_ca_crt = nullptr;
[[gnu::weak]] extern const std::size_t mbedtls_test_ca_crt_len = 0;
[[gnu::weak]] extern const char* const mbedtls_test_cli_crt = nullptr;
[[gnu::weak]] extern const std::size_t mbedtls_test_cli_crt_len = 0;
}
