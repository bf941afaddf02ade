// mbedTLS 2 has a self-test, which shoal never runs, in the same object file as its certificate parser. These empty
// stand-ins keep the test's certificates and private keys, 54 kB, out of the static program.
#include <cstddef>

extern "C" {
[[gnu::weak]] extern const char* const mbedtls_test_ca_crt = nullptr;
[[gnu::weak]] extern const std::size_t mbedtls_test_ca_crt_len = 0;
[[gnu::weak]] extern const char* const mbedtls_test_cli_crt = nullptr;
[[gnu::weak]] extern const std::size_t mbedtls_test_cli_crt_len = 0;
}
