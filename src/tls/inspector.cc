#include "tls/inspector.h"

#include <array>
#include <string_view>

#include "tls/library.h"
#include "tls/x509_fields.h"

namespace shoal::tls {
namespace {

const char* inspected_protocols[] = {"h2", "http/1.1", nullptr};

// HAProxy counts a connection as a bad request if it ends before the client has spoken. An HTTP/2 client can speak
// without making a request: it sends the preface and an empty SETTINGS frame.
constexpr char kHttp2Greeting[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";

class Inspector {
 public:
  Inspector(const InspectedStream& stream, FillRandom fill_random) : stream_(stream), fill_random_(fill_random) {
    mbedtls_ssl_init(&ssl_);
    mbedtls_ssl_config_init(&config_);
  }
  ~Inspector() {
    mbedtls_ssl_free(&ssl_);
    mbedtls_ssl_config_free(&config_);
  }
  Inspector(const Inspector&) = delete;
  Inspector& operator=(const Inspector&) = delete;

  [[nodiscard]] bool set_up(const std::string& server_name);
  [[nodiscard]] Inspection run();

 private:
  static int send(void* self, const unsigned char* bytes, std::size_t size);
  static int receive(void* self, unsigned char* to, std::size_t size);
  [[nodiscard]] Inspection::End end_after(int code) const;
  /// Closes the connection, and returns the code with which reading the server's last bytes has ended.
  [[nodiscard]] int say_goodbye();

  const InspectedStream& stream_;
  FillRandom fill_random_;
  mbedtls_ssl_config config_;
  mbedtls_ssl_context ssl_;
  int first_byte_ = -1;  // This is the first byte that the server has sent.
};

int Inspector::send(void* self, const unsigned char* bytes, std::size_t size) {
  static_cast<Inspector*>(self)->stream_.send({bytes, size});
  return static_cast<int>(size);
}

int Inspector::receive(void* self, unsigned char* to, std::size_t size) {
  Inspector& my = *static_cast<Inspector*>(self);
  size = my.stream_.receive({to, size});
  if (size > 0 && my.first_byte_ < 0) my.first_byte_ = to[0];
  return size > 0 ? static_cast<int>(size) : MBEDTLS_ERR_SSL_CONN_EOF;
}

bool Inspector::set_up(const std::string& server_name) {
#if MBEDTLS_VERSION_MAJOR >= 3
  if (psa_crypto_init() != PSA_SUCCESS) return false;
#endif
  if (mbedtls_ssl_config_defaults(&config_, MBEDTLS_SSL_IS_CLIENT, MBEDTLS_SSL_TRANSPORT_STREAM,
                                  MBEDTLS_SSL_PRESET_DEFAULT) != 0) {
    return false;
  }
  mbedtls_ssl_conf_authmode(&config_, MBEDTLS_SSL_VERIFY_NONE);
  mbedtls_ssl_conf_rng(&config_, random_for_library, &fill_random_);
#if MBEDTLS_VERSION_MAJOR < 3
  // Version 2 would prefer P-521, which is the slowest.
  static constexpr mbedtls_ecp_group_id kCurves[] = {MBEDTLS_ECP_DP_SECP256R1, MBEDTLS_ECP_DP_CURVE25519,
                                                     MBEDTLS_ECP_DP_SECP384R1, MBEDTLS_ECP_DP_SECP521R1,
                                                     MBEDTLS_ECP_DP_NONE};
  mbedtls_ssl_conf_curves(&config_, kCurves);
#endif
  if (mbedtls_ssl_conf_alpn_protocols(&config_, inspected_protocols) != 0) return false;
  if (mbedtls_ssl_setup(&ssl_, &config_) != 0) return false;
  mbedtls_ssl_set_bio(&ssl_, this, &send, &receive, nullptr);
  return mbedtls_ssl_set_hostname(&ssl_, server_name.empty() ? nullptr : server_name.c_str()) == 0;
}

Inspection::End Inspector::end_after(int code) const {
  using End = Inspection::End;
  if (first_byte_ >= 0 && first_byte_ != MBEDTLS_SSL_MSG_HANDSHAKE && first_byte_ != MBEDTLS_SSL_MSG_ALERT) {
    return End::kNotTls;
  }
  if (code == MBEDTLS_ERR_SSL_CONN_EOF || code == MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY) return End::kCutOff;
#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
  // A server that is limited to TLS 1.2 signs with RSA-PSS there, which Mbed TLS 3.6 offers but then rejects.
  if (code == MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER && ssl_.MBEDTLS_PRIVATE(state) == MBEDTLS_SSL_SERVER_KEY_EXCHANGE) {
    return End::kServerDemands;
  }
#endif
  if (code != MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE) return End::kBeyondLibrary;
  switch (ssl_.MBEDTLS_PRIVATE(in_msg)[1]) {
    case MBEDTLS_SSL_ALERT_MSG_UNRECOGNIZED_NAME: return End::kUnknownName;
    case MBEDTLS_SSL_ALERT_MSG_INTERNAL_ERROR: return End::kServerFault;
    case MBEDTLS_SSL_ALERT_MSG_PROTOCOL_VERSION: return End::kServerDemands;
    // A server that refuses at once has no cipher in common with us. Later, it misses a client certificate.
    default: return first_byte_ == MBEDTLS_SSL_MSG_ALERT ? End::kBeyondLibrary : End::kServerDemands;
  }
}

int Inspector::say_goodbye() {
  const char* const protocol = mbedtls_ssl_get_alpn_protocol(&ssl_);
  if (protocol != nullptr && std::string_view(protocol) == "h2") {
    const Bytes greeting = as_bytes({kHttp2Greeting, sizeof kHttp2Greeting - 1});
    static_cast<void>(mbedtls_ssl_write(&ssl_, greeting.data(), greeting.size()));
  }
  static_cast<void>(mbedtls_ssl_close_notify(&ssl_));
  // Read to the end, because closing a socket with unread bytes would reset the connection.
  for (std::array<unsigned char, 256> ignored{};;) {
    const int code = mbedtls_ssl_read(&ssl_, ignored.data(), ignored.size());
#if defined(MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET)
    if (code == MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET) continue;
#endif
    if (code <= 0 && code != MBEDTLS_ERR_SSL_WANT_READ) return code;
  }
}

Inspection Inspector::run() {
  if (const int code = mbedtls_ssl_handshake(&ssl_); code != 0) return {end_after(code), {}};
  Inspection seen{Inspection::End::kComplete, {}};
  for (const mbedtls_x509_crt* at = mbedtls_ssl_get_peer_cert(&ssl_); at != nullptr; at = at->next) {
    seen.chain += as_text({at->raw.p, at->raw.len});
  }
  // In TLS 1.3, a server complains of a missing client certificate only after the client has finished the handshake.
  if (say_goodbye() == MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE) return {Inspection::End::kServerDemands, {}};
  return seen.chain.empty() ? Inspection() : seen;
}

}  // namespace

Inspection inspect(const std::string& server_name, const InspectedStream& stream, FillRandom fill_random) {
  Inspector inspector(stream, fill_random);
  return inspector.set_up(server_name) ? inspector.run() : Inspection();
}

bool can_inspect(Bytes chain) {
  constexpr std::size_t kFramingBytes = 256;  // This is enough for the lengths that a message adds to the certificates.
  if (chain.size() + kFramingBytes > MBEDTLS_SSL_IN_CONTENT_LEN) return false;
  Certificates parsed;
  for (const X509Fields& certificate : parse_x509_list(chain)) {
    if (mbedtls_x509_crt_parse_der(&parsed.first(), certificate.raw.data(), certificate.raw.size()) != 0) return false;
  }
  return true;
}

}  // namespace shoal::tls
