#include "tls/account_key.h"

#include <mbedtls/ecdsa.h>
#include <mbedtls/md.h>

#include <array>

#include "tls/library.h"

namespace shoal::tls {
namespace {

constexpr std::size_t kP256Bytes = 32;  // This is the size of a coordinate, of r, of s, and of a SHA-256 hash.

const mbedtls_md_info_t* account_hash() { return mbedtls_md_info_from_type(MBEDTLS_MD_SHA256); }

Error account_key_error() { return {0, "Mbed TLS cannot make or use the key of the account"}; }

bool append_p256_number(std::string& out, const mbedtls_mpi& number) {
  std::array<std::uint8_t, kP256Bytes> bytes{};
  const int code = mbedtls_mpi_write_binary(&number, bytes.data(), bytes.size());
  out += as_text(bytes);
  return code == 0;
}

}  // namespace

Result<AccountKey> make_account_key(FillRandom fill_random) {
  PrivateKey key;
  if (mbedtls_pk_setup(&key.get(), mbedtls_pk_info_from_type(MBEDTLS_PK_ECKEY)) != 0) return account_key_error();
  mbedtls_ecp_keypair* const pair = mbedtls_pk_ec(key.get());
  const mbedtls_ecp_point& point = pair->MBEDTLS_PRIVATE(Q);
  std::array<unsigned char, 512> pem{};
  AccountKey out;
  if (mbedtls_ecp_gen_key(MBEDTLS_ECP_DP_SECP256R1, pair, random_for_library, &fill_random) != 0 ||
      mbedtls_pk_write_key_pem(&key.get(), pem.data(), pem.size()) != 0 ||
      !append_p256_number(out.x, point.MBEDTLS_PRIVATE(X)) || !append_p256_number(out.y, point.MBEDTLS_PRIVATE(Y))) {
    return account_key_error();
  }
  out.pem = reinterpret_cast<const char*>(pem.data());
  mbedtls_platform_zeroize(pem.data(), pem.size());
  return out;
}

Result<std::string> sign_es256(const AccountKey& key, std::string_view text, FillRandom fill_random) {
  PrivateKey parsed;
  const auto* const pem = reinterpret_cast<const unsigned char*>(key.pem.c_str());
#if MBEDTLS_VERSION_MAJOR >= 3
  const int code =
      mbedtls_pk_parse_key(&parsed.get(), pem, key.pem.size() + 1, nullptr, 0, random_for_library, &fill_random);
#else
  const int code = mbedtls_pk_parse_key(&parsed.get(), pem, key.pem.size() + 1, nullptr, 0);
#endif
  mbedtls_ecp_keypair* const pair = code == 0 ? mbedtls_pk_ec(parsed.get()) : nullptr;
  std::array<std::uint8_t, kP256Bytes> hash{};
  if (pair == nullptr || mbedtls_md(account_hash(), as_bytes(text).data(), text.size(), hash.data()) != 0) {
    return account_key_error();
  }
  mbedtls_mpi r, s;
  mbedtls_mpi_init(&r);
  mbedtls_mpi_init(&s);
  std::string signature;
  const bool is_signed = mbedtls_ecdsa_sign(&pair->MBEDTLS_PRIVATE(grp), &r, &s, &pair->MBEDTLS_PRIVATE(d), hash.data(),
                                            hash.size(), random_for_library, &fill_random) == 0 &&
                         append_p256_number(signature, r) && append_p256_number(signature, s);
  mbedtls_mpi_free(&r);
  mbedtls_mpi_free(&s);
  if (!is_signed) return account_key_error();
  return signature;
}

Result<std::string> sign_hs256(Bytes key, std::string_view text) {
  std::array<std::uint8_t, kP256Bytes> mac{};
  if (mbedtls_md_hmac(account_hash(), key.data(), key.size(), as_bytes(text).data(), text.size(), mac.data()) != 0) {
    return account_key_error();
  }
  return std::string(as_text(mac));
}

}  // namespace shoal::tls
