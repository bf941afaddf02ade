#include "pair.h"

#include <mbedtls/ssl.h>
#include <mbedtls/version.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <iterator>

#include "base/rng.h"
#include "support/source_path.h"
#include "tls/credentials.h"
#include "tls/library.h"

namespace shoal::tls {

std::string pem(const std::string& name) {
  std::ifstream in(source_path("test/unit/tls/pem/") + name, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

void fill_random(MutableBytes out) {
  static Rng rng(1);
  for (std::uint8_t& byte : out) byte = static_cast<std::uint8_t>(rng.next());
}

struct Server::Impl {
  FillRandom random = &fill_random;
  Credentials credentials;
  mbedtls_ssl_config config;
  mbedtls_ssl_context ssl;
  const char* protocols[2] = {};
  std::string in, out, heard, waiting;
  bool is_open = false;
  bool is_over = false;

  static int receive(void* self, unsigned char* to, std::size_t size) {
    std::string& in = static_cast<Impl*>(self)->in;
    if (in.empty()) return MBEDTLS_ERR_SSL_WANT_READ;
    size = std::min(size, in.size());
    std::memcpy(to, in.data(), size);
    in.erase(0, size);
    return static_cast<int>(size);
  }
  static int deliver(void* self, const unsigned char* bytes, std::size_t size) {
    static_cast<Impl*>(self)->out.append(reinterpret_cast<const char*>(bytes), size);
    return static_cast<int>(size);
  }
};

Server::Server(const ServerOptions& options) : impl_(std::make_unique<Impl>()) {
  Impl& my = *impl_;
  mbedtls_ssl_config_init(&my.config);
  mbedtls_ssl_init(&my.ssl);
  const Files with = files("ca.pem", options.certificate + ".pem", options.certificate + ".key");
  SHOAL_ASSERT(my.credentials.parse(with, &fill_random).ok());
#if MBEDTLS_VERSION_MAJOR >= 3
  SHOAL_ASSERT(psa_crypto_init() == PSA_SUCCESS);
#endif
  SHOAL_ASSERT(mbedtls_ssl_config_defaults(&my.config, MBEDTLS_SSL_IS_SERVER, MBEDTLS_SSL_TRANSPORT_STREAM,
                                           MBEDTLS_SSL_PRESET_DEFAULT) == 0);
  mbedtls_ssl_conf_rng(&my.config, random_for_library, &my.random);
  SHOAL_ASSERT(mbedtls_ssl_conf_own_cert(&my.config, &my.credentials.own.first(), &my.credentials.key.get()) == 0);
  mbedtls_ssl_conf_ca_chain(&my.config, &my.credentials.ca.first(), nullptr);
  mbedtls_ssl_conf_authmode(&my.config,
                            options.wants_certificate ? MBEDTLS_SSL_VERIFY_REQUIRED : MBEDTLS_SSL_VERIFY_NONE);
#if MBEDTLS_VERSION_MAJOR >= 3
  if (options.is_old) mbedtls_ssl_conf_max_tls_version(&my.config, MBEDTLS_SSL_VERSION_TLS1_2);
#endif
  my.protocols[0] = options.protocol;
  if (options.protocol != nullptr) SHOAL_ASSERT(mbedtls_ssl_conf_alpn_protocols(&my.config, my.protocols) == 0);
  SHOAL_ASSERT(mbedtls_ssl_setup(&my.ssl, &my.config) == 0);
  mbedtls_ssl_set_bio(&my.ssl, &my, &Impl::deliver, &Impl::receive, nullptr);
}

Server::~Server() {
  mbedtls_ssl_free(&impl_->ssl);
  mbedtls_ssl_config_free(&impl_->config);
}

std::string Server::exchange(const std::string& bytes) {
  Impl& my = *impl_;
  my.in += bytes;
  if (!my.is_open && !my.is_over) {
    const int code = mbedtls_ssl_handshake(&my.ssl);
    my.is_open = code == 0;
    my.is_over = code != 0 && code != MBEDTLS_ERR_SSL_WANT_READ;
  }
  if (my.is_open) {
    unsigned char plain[4096];
    for (int size = 0; (size = mbedtls_ssl_read(&my.ssl, plain, sizeof plain)) > 0;) {
      my.heard.append(reinterpret_cast<const char*>(plain), static_cast<std::size_t>(size));
    }
    while (!my.waiting.empty()) {
      const int size =
          mbedtls_ssl_write(&my.ssl, reinterpret_cast<const unsigned char*>(my.waiting.data()), my.waiting.size());
      SHOAL_ASSERT(size > 0);
      my.waiting.erase(0, static_cast<std::size_t>(size));
    }
  }
  return std::exchange(my.out, {});
}

const std::string& Server::heard() const { return impl_->heard; }
void Server::say(const std::string& text) { impl_->waiting += text; }
std::string Server::version() const { return mbedtls_ssl_get_version(&impl_->ssl); }
void Server::end() { SHOAL_ASSERT(mbedtls_ssl_close_notify(&impl_->ssl) == 0); }

std::string Server::client_name() const {
  const mbedtls_x509_crt* certificate = mbedtls_ssl_get_peer_cert(&impl_->ssl);
  char text[256] = {};
  if (certificate != nullptr) SHOAL_ASSERT(mbedtls_x509_dn_gets(text, sizeof text, &certificate->subject) > 0);
  return text;
}

Files files(const std::string& ca, const std::string& certificate, const std::string& key) {
  const auto file = [](const std::string& setting, const std::string& name) {
    return File{name.empty() ? setting : setting + " = " + name, name.empty() ? std::string() : pem(name)};
  };
  return {file("etcd.ca_file", ca), file("etcd.cert_file", certificate), file("etcd.key_file", key)};
}

Client::State Pair::connect(const Files& with, const std::string& host, std::int64_t wall_seconds) {
  const auto opened = client.open(with, {host, wall_seconds, &fill_random});
  SHOAL_ASSERT(opened.ok());
  run();
  return client.state();
}

void Pair::run() {
  for (;;) {
    const std::string up(as_text(client.output()));
    client.sent(up.size());
    const std::string down = server.exchange(up);
    if (up.empty() && down.empty()) return;
    for (std::size_t at = 0; at < down.size(); at += piece) {
      client.on_bytes(as_bytes(down).subspan(at, std::min(piece, down.size() - at)));
      for (Bytes plain = client.read(); !plain.empty(); plain = client.read()) heard += as_text(plain);
    }
  }
}

}  // namespace shoal::tls
