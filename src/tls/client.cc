#include "tls/client.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/endpoint.h"
#include "tls/credentials.h"
#include "tls/library.h"
#include "tls/verdict.h"
#include "tls/words.h"

namespace shoal::tls {
namespace {

// TLS limits the plaintext of one record to this size.
constexpr std::size_t kRecordBytes = std::size_t{16} * 1024;

const char* protocols[] = {"h2", nullptr};

// HTTP/2 allows only cipher suites with ephemeral key exchange and authenticated encryption (AEAD).
constexpr int kCiphers[] = {
#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
    MBEDTLS_TLS1_3_AES_128_GCM_SHA256,
    MBEDTLS_TLS1_3_AES_256_GCM_SHA384,
    MBEDTLS_TLS1_3_CHACHA20_POLY1305_SHA256,
#endif
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
    MBEDTLS_TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
    MBEDTLS_TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
    MBEDTLS_TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
    MBEDTLS_TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    0};

#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
// TLS 1.3 requires RSA-PSS, so the client must offer it. But if a server chooses it in TLS 1.2, Mbed TLS 3.6.6 rejects
// the signature. Listing RSA-PSS last keeps etcd from choosing it. If a server ignores the order and the handshake
// fails, the next connection omits RSA-PSS (see Client::Memory).
constexpr std::uint16_t kSignatures[] = {
    MBEDTLS_TLS1_3_SIG_ECDSA_SECP256R1_SHA256, MBEDTLS_TLS1_3_SIG_ECDSA_SECP384R1_SHA384,
    MBEDTLS_TLS1_3_SIG_ECDSA_SECP521R1_SHA512, MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA256,
    MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA384,       MBEDTLS_TLS1_3_SIG_RSA_PKCS1_SHA512,
    MBEDTLS_TLS1_3_SIG_RSA_PSS_RSAE_SHA256,    MBEDTLS_TLS1_3_SIG_RSA_PSS_RSAE_SHA384,
    MBEDTLS_TLS1_3_SIG_RSA_PSS_RSAE_SHA512,    MBEDTLS_TLS1_3_SIG_NONE};
constexpr std::uint16_t kSignaturesWithoutPss[] = {kSignatures[0],         kSignatures[1], kSignatures[2],
                                                   kSignatures[3],         kSignatures[4], kSignatures[5],
                                                   MBEDTLS_TLS1_3_SIG_NONE};
#endif

}  // namespace

struct Client::Impl {
  Impl() {
    mbedtls_ssl_config_init(&config);
    mbedtls_ssl_init(&ssl);
  }
  ~Impl() {
    mbedtls_ssl_free(&ssl);
    mbedtls_ssl_config_free(&config);
  }

  static int receive(void* self, unsigned char* to, std::size_t size) {
    Bytes& in = static_cast<Impl*>(self)->in;
    if (in.empty()) return MBEDTLS_ERR_SSL_WANT_READ;
    size = std::min(size, in.size());
    std::memcpy(to, in.data(), size);
    in = in.subspan(size);
    return static_cast<int>(size);
  }
  // The output buffer needs no size limit, because a handshake is short and the caller sends all output before it
  // writes more.
  static int deliver(void* self, const unsigned char* bytes, std::size_t size) {
    static_cast<Impl*>(self)->out.append(reinterpret_cast<const char*>(bytes), size);
    return static_cast<int>(size);
  }

  [[nodiscard]] int set_up();
  void shake_hands();
  void fail(int code);
  void finish(std::string why) {
    state = State::kEnded;
    trouble = std::move(why);
    in = {};
  }

  Options options;
  Files names;  // Only the file names are kept, for error messages.
  Credentials credentials;
  std::unique_ptr<ChainVerifier> verifier;
  mbedtls_ssl_config config;
  mbedtls_ssl_context ssl;
  State state = State::kHandshake;
  std::string trouble;
  Bytes in;
  std::string out;
  std::size_t out_begin = 0;
  std::array<std::uint8_t, kRecordBytes> plain;
};

int Client::Impl::set_up() {
#if MBEDTLS_VERSION_MAJOR >= 3
  // TLS 1.3 needs the global state of Mbed TLS's PSA crypto API.
  if (psa_crypto_init() != PSA_SUCCESS) return MBEDTLS_ERR_SSL_INTERNAL_ERROR;
#endif
  if (const int code = mbedtls_ssl_config_defaults(&config, MBEDTLS_SSL_IS_CLIENT, MBEDTLS_SSL_TRANSPORT_STREAM,
                                                   MBEDTLS_SSL_PRESET_DEFAULT);
      code != 0) {
    return code;
  }
  mbedtls_ssl_conf_rng(&config, random_for_library, &options.fill_random);
#if MBEDTLS_VERSION_MAJOR >= 3
  mbedtls_ssl_conf_min_tls_version(&config, MBEDTLS_SSL_VERSION_TLS1_2);
#else
  mbedtls_ssl_conf_min_version(&config, MBEDTLS_SSL_MAJOR_VERSION_3, MBEDTLS_SSL_MINOR_VERSION_3);
#endif
  if (!options.trusts_anyone) mbedtls_ssl_conf_ciphersuites(&config, kCiphers);
#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
  const bool avoids_pss = options.memory != nullptr && options.memory->avoids_pss;
  mbedtls_ssl_conf_sig_algs(&config, avoids_pss ? kSignaturesWithoutPss : kSignatures);
#endif
  mbedtls_ssl_conf_authmode(&config, options.trusts_anyone ? MBEDTLS_SSL_VERIFY_NONE : MBEDTLS_SSL_VERIFY_REQUIRED);
  mbedtls_ssl_conf_ca_chain(&config, &credentials.ca.first(), nullptr);
  mbedtls_ssl_conf_verify(&config, &ChainVerifier::on_certificate, verifier.get());
  if (!options.speaks_http1) {
    if (const int code = mbedtls_ssl_conf_alpn_protocols(&config, protocols); code != 0) return code;
  }
  if (!credentials.own.empty()) {
    const int code = mbedtls_ssl_conf_own_cert(&config, &credentials.own.first(), &credentials.key.get());
    if (code != 0) return code;
  }
  if (const int code = mbedtls_ssl_setup(&ssl, &config); code != 0) return code;
  // An IP address is not sent as SNI. ChainVerifier, instead of Mbed TLS, matches the address against the certificate.
  const char* name = (options.trusts_anyone && options.host.empty()) || IpAddress::parse(options.host)
                         ? nullptr
                         : options.host.c_str();
  if (const int code = mbedtls_ssl_set_hostname(&ssl, name); code != 0) return code;
  mbedtls_ssl_set_bio(&ssl, this, &deliver, &receive, nullptr);
  return 0;
}

void Client::Impl::shake_hands() {
  const int code = mbedtls_ssl_handshake(&ssl);
  if (code == MBEDTLS_ERR_SSL_WANT_READ || code == MBEDTLS_ERR_SSL_WANT_WRITE) return;
  if (code != 0) return fail(code);
  if (!options.speaks_http1 && mbedtls_ssl_get_alpn_protocol(&ssl) == nullptr) {
    return finish("the server speaks TLS but no HTTP/2: check that this is etcd's client port");
  }
  state = State::kOpen;
  // Free the CAs after the handshake, because a system's CA bundle would make up most of the connection's memory.
  credentials.ca.clear();
}

void Client::Impl::fail(int code) {
  Failure failure;
  failure.code = code;
  failure.speaks_http1 = options.speaks_http1;
  if (code == MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE) failure.alert = ssl.MBEDTLS_PRIVATE(in_msg)[1];
  if (state == State::kHandshake) {
    failure.flags = mbedtls_ssl_get_verify_result(&ssl);
    if (failure.flags == 0xffffffff) failure.flags = 0;  // 0xffffffff means that verification has not run.
    failure.refusal = verifier->text();
  }
  failure.has_seen_certificate = verifier->has_judged();
  failure.is_tls13 = std::strcmp(mbedtls_ssl_get_version(&ssl), "TLSv1.3") == 0;
  // Mbed TLS has no API that returns the handshake message on which it failed, so read the message from its private
  // input buffer.
  if (ssl.MBEDTLS_PRIVATE(in_msgtype) == MBEDTLS_SSL_MSG_HANDSHAKE) {
    failure.message_size = ssl.MBEDTLS_PRIVATE(in_hslen);
    ByteReader message(
        {ssl.MBEDTLS_PRIVATE(in_msg), std::min({failure.message_size, ssl.MBEDTLS_PRIVATE(in_msglen), kRecordBytes})});
    failure.message_type = static_cast<int>(message.u32() >> 24);
    failure.message = message.rest();
  }
  if (options.memory != nullptr && state == State::kHandshake) options.memory->avoids_pss = may_be_about_pss(failure);
  finish(words_for(failure, names, credentials, options.wall_seconds));
}

bool is_built_in() { return true; }

std::string description() {
  char version[16];  // Report the version of the loaded library, which may be newer than the headers.
  mbedtls_version_get_string(version);
#if defined(MBEDTLS_SSL_PROTO_TLS1_3)
  return std::string("1.2 and 1.3, by Mbed TLS ") + version;
#else
  return std::string("1.2, by Mbed TLS ") + version + "; TLS 1.3 needs a build with Mbed TLS 3.6";
#endif
}

std::vector<std::string> warnings(const Files& files, FillRandom fill_random) {
  Credentials credentials;
  return credentials.parse(files, fill_random).ok() ? credentials.warnings(files) : std::vector<std::string>();
}

Result<void> check(const Files& files, FillRandom fill_random) { return Credentials().parse(files, fill_random); }

Client::Client() : impl_(std::make_unique<Impl>()) {}
Client::~Client() = default;

Result<void> Client::open(const Files& files, const Options& options) {
  Impl& my = *impl_;
  my.options = options;
  my.names = {{files.ca.name, {}}, {files.certificate.name, {}}, {files.key.name, {}}};
  if (!options.trusts_anyone) {
    if (auto parsed = my.credentials.parse(files, options.fill_random); !parsed.ok()) return parsed;
  }
  my.verifier =
      std::make_unique<ChainVerifier>(options.host, files.ca.name, my.credentials.skipped_ca, options.wall_seconds);
  if (const int code = my.set_up(); code != 0) {
    return Error{0, words_for({.code = code}, my.names, my.credentials, options.wall_seconds)};
  }
  my.shake_hands();
  return {};
}

Client::State Client::state() const { return impl_->state; }
const std::string& Client::trouble() const { return impl_->trouble; }

void Client::on_bytes(Bytes bytes) {
  SHOAL_ASSERT(impl_->in.empty());
  if (impl_->state != State::kEnded) impl_->in = bytes;
}

Bytes Client::read() {
  Impl& my = *impl_;
  if (my.state == State::kHandshake) my.shake_hands();
  while (my.state == State::kOpen) {
    const int code = mbedtls_ssl_read(&my.ssl, my.plain.data(), my.plain.size());
    if (code > 0) return Bytes(my.plain).first(static_cast<std::size_t>(code));
    // When Mbed TLS 3.6.0 encounters a session ticket, it returns WANT_READ even if input remains.
    if (code == MBEDTLS_ERR_SSL_WANT_READ && !my.in.empty()) continue;
    if (code == MBEDTLS_ERR_SSL_WANT_READ || code == MBEDTLS_ERR_SSL_WANT_WRITE) return {};
#if defined(MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET)
    if (code == MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET) continue;
#endif
    if (code == 0 || code == MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY) {
      my.finish({});
    } else {
      my.fail(code);
    }
  }
  return {};
}

std::size_t Client::write(Bytes plain) {
  Impl& my = *impl_;
  SHOAL_ASSERT(my.state == State::kOpen);
  if (plain.empty()) return 0;
  const int code = mbedtls_ssl_write(&my.ssl, plain.data(), std::min(plain.size(), kRecordBytes));
  if (code > 0) return static_cast<std::size_t>(code);
  my.fail(code);
  return 0;
}

void Client::end() {
  Impl& my = *impl_;
  if (my.state == State::kOpen) static_cast<void>(mbedtls_ssl_close_notify(&my.ssl));
  my.finish({});
}

Bytes Client::output() const { return as_bytes(impl_->out).subspan(impl_->out_begin); }

void Client::sent(std::size_t size) {
  Impl& my = *impl_;
  my.out_begin += size;
  SHOAL_ASSERT(my.out_begin <= my.out.size());
  if (my.out_begin < my.out.size()) return;
  my.out.clear();
  my.out_begin = 0;
}

}  // namespace shoal::tls
