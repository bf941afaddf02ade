// Client is a TLS client that does no I/O. The caller passes in the bytes received from the server, sends the bytes
// that the client outputs, and exchanges plaintext through `read` and `write`. By default the client expects
// HTTP/2, so the handshake fails unless ALPN negotiates `h2`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace shoal::tls {

/// Returns false if the program was built without TLS, in which case Client::open always fails.
[[nodiscard]] bool is_built_in();
/// Describes this build's TLS support for users: the protocol versions, the library, and any missing features.
[[nodiscard]] std::string description();

/// Holds a file with certificates or a key, in PEM or DER format.
struct File {
  std::string name;     // Identifies the file in error messages, for example by its setting and path.
  std::string content;  // Holds the file's raw bytes, or is empty if there is no file.
};

struct Files {
  File ca;           // Holds the CAs that are trusted to sign the server's certificate.
  File certificate;  // Holds the optional client certificate, followed by any intermediate certificates.
  File key;          // Holds the private key of the client certificate.
};

/// Checks that a Client can use `files`. An error names the unusable file and explains how to fix it.
[[nodiscard]] Result<void> check(const Files& files, void (*fill_random)(MutableBytes));
/// Returns a warning for each unusable certificate in files that otherwise pass `check`. Each warning begins with the
/// file's name.
[[nodiscard]] std::vector<std::string> warnings(const Files& files, void (*fill_random)(MutableBytes));

class Client {
 public:
  /// Carries workarounds from a failed handshake to later connections to the same host. A workaround never lowers the
  /// TLS version or weakens verification.
  struct Memory {
    // If true, RSA-PSS is not offered, because the server would choose it in TLS 1.2, where Mbed TLS rejects it.
    bool avoids_pss = false;
  };

  struct Options {
    std::string host;               // The server's certificate must be valid for this host name or IP address.
    std::int64_t wall_seconds = 0;  // Certificates must be valid at this Unix time.
    // Must supply secure random bytes from the kernel, because keys are derived from them.
    void (*fill_random)(MutableBytes) = nullptr;
    Memory* memory = nullptr;  // If not null, the Memory must outlive the client.
    // If true, the client does not use ALPN, which makes a web server speak HTTP/1.1. Its messages then do not assume
    // that the server is etcd.
    bool speaks_http1 = false;
    // If true, the client accepts any certificate, needs no `Files`, and uses `host` only for SNI, if it is not empty.
    // This is only for health checks, which send nothing secret.
    bool trusts_anyone = false;
  };

  Client();
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Starts the handshake, after which `output` holds the first bytes to send. Returns the same errors as `check`.
  /// REQUIRES: this is called exactly once, before any other method.
  [[nodiscard]] Result<void> open(const Files& files, const Options& options);

  enum class State : std::uint8_t {
    kHandshake,
    kOpen,
    // The connection was closed or has failed (see `trouble`). The caller should still send any remaining `output`.
    kEnded,
  };
  [[nodiscard]] State state() const;
  /// Returns a message for users that explains why the connection failed, or an empty string after a clean close.
  [[nodiscard]] const std::string& trouble() const;

  /// Supplies bytes received from the server. They are not copied, and must stay valid until `read` returns an empty
  /// result. REQUIRES: `read` has consumed all bytes of the previous call.
  void on_bytes(Bytes bytes);
  /// Returns the next chunk of plaintext, which is valid until the next call of any method. An empty result means that
  /// more input is needed or that the connection has ended.
  [[nodiscard]] Bytes read();
  /// Encrypts at most one TLS record's worth of `plain`, and returns the number of bytes consumed. REQUIRES: the state
  /// is kOpen.
  [[nodiscard]] std::size_t write(Bytes plain);
  /// Closes the connection by adding a close_notify alert to `output`. Nothing may be written afterwards.
  void end();

  /// Returns the bytes to send to the server, which are valid until the next call of any method. The caller must send
  /// them before it calls `write` again.
  [[nodiscard]] Bytes output() const;
  /// Removes the first `size` bytes from `output`, after the caller has sent them.
  void sent(std::size_t size);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::tls
