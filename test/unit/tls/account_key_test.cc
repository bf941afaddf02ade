#include "tls/account_key.h"

#include <doctest/doctest.h>
#include <mbedtls/ecdsa.h>
#include <mbedtls/md.h>

#include <array>

#include "base/base64.h"
#include "pair.h"

namespace shoal::tls::account_key_test {
namespace {

/// Verifies the signature as an authority does, which knows only the two coordinates.
bool verifies(const AccountKey& key, std::string_view text, const std::string& signature) {
  std::array<std::uint8_t, 32> hash{};
  mbedtls_md(mbedtls_md_info_from_type(MBEDTLS_MD_SHA256), as_bytes(text).data(), text.size(), hash.data());
  const std::string encoded_point = "\x04" + key.x + key.y;
  mbedtls_ecp_group group;
  mbedtls_ecp_point point;
  mbedtls_mpi r, s;
  mbedtls_ecp_group_init(&group);
  mbedtls_ecp_point_init(&point);
  mbedtls_mpi_init(&r);
  mbedtls_mpi_init(&s);
  const bool is_valid =
      signature.size() == 64 && mbedtls_ecp_group_load(&group, MBEDTLS_ECP_DP_SECP256R1) == 0 &&
      mbedtls_ecp_point_read_binary(&group, &point, as_bytes(encoded_point).data(), encoded_point.size()) == 0 &&
      mbedtls_mpi_read_binary(&r, as_bytes(signature).data(), 32) == 0 &&
      mbedtls_mpi_read_binary(&s, as_bytes(signature).data() + 32, 32) == 0 &&
      mbedtls_ecdsa_verify(&group, hash.data(), hash.size(), &point, &r, &s) == 0;
  mbedtls_mpi_free(&r);
  mbedtls_mpi_free(&s);
  mbedtls_ecp_point_free(&point);
  mbedtls_ecp_group_free(&group);
  return is_valid;
}

}  // namespace

TEST_CASE("the public half of an account's key verifies its signature") {
  const AccountKey key = make_account_key(&fill_random).value();
  CHECK(key.pem.starts_with("-----BEGIN EC PRIVATE KEY-----\n"));
  const std::string signature = sign_es256(key, "header.payload", &fill_random).value();
  CHECK(verifies(key, "header.payload", signature));
  CHECK_FALSE(verifies(key, "header.other", signature));
  CHECK_FALSE(verifies(make_account_key(&fill_random).value(), "header.payload", signature));
  CHECK_FALSE(sign_es256({}, "header.payload", &fill_random).ok());
}

TEST_CASE("HS256 gives the result of test case 2 in RFC 4231") {
  const std::string mac = sign_hs256(as_bytes("Jefe"), "what do ya want for nothing?").value();
  CHECK(base64url_text(as_bytes(mac)) == "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM");
}

}  // namespace shoal::tls::account_key_test
