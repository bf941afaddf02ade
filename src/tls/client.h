// A TLS client without a socket: what came from the peer goes in, what it is to get comes out, the plain text of both
// is read and written here. It speaks to HTTP/2 servers alone: ALPN's `h2` is asked for, and has to be agreed on.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace shoal::tls {

/// False: the program was built without TLS, and no Client can be opened.
[[nodiscard]] bool is_built_in();
/// The versions of TLS that this build speaks, its library, and what it lacks.
[[nodiscard]] std::string description();

/// Certificates or a key, as PEM or DER.
struct File {
  std::string name;     // How people are told of it, such as the setting and the path.
  std::string content;  // As it was read; empty where there is none.
};

struct Files {
  File ca;           // Who may have signed the server's certificate.
  File certificate;  // What the server is shown: the client's own, then those between it and the root. May be none.
  File key;          // The private key of the first of them.
};

/// Whether a client can use them. The error names the file that it cannot use, and the fix.
[[nodiscard]] Result<void> check(const Files& files, void (*fill_random)(MutableBytes));
/// Certificates in files that pass `check` which cannot be used; each text begins with the file's name.
[[nodiscard]] std::vector<std::string> warnings(const Files& files, void (*fill_random)(MutableBytes));

class Client {
 public:
  /// What a failed handshake tells the next connections to the same host. It never lowers the version or a check.
  struct Memory {
    bool avoids_pss = false;  // The server has TLS 1.2 alone, and would sign with RSA-PSS if that were offered.
  };

  struct Options {
    std::string host;               // The name or the literal address that the server's certificate has to have.
    std::int64_t wall_seconds = 0;  // Since 1970: certificates have a first and a last day.
    void (*fill_random)(MutableBytes) = nullptr;  // From the kernel; keys are made of it.
    Memory* memory = nullptr;                     // May be null. Outlives the client.
  };

  Client();
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Begins; `output` has the first bytes after it. Errors are those of `check`. REQUIRES: called once, before all
  /// else.
  [[nodiscard]] Result<void> open(const Files& files, const Options& options);

  enum class State : std::uint8_t {
    kHandshake,
    kOpen,
    kEnded,  // By the peer, or by what `trouble` says. What is left in `output` should still be sent.
  };
  [[nodiscard]] State state() const;
  /// In words that say what to look at; empty where the peer ended it in good order.
  [[nodiscard]] const std::string& trouble() const;

  /// What came from the peer; borrowed until `read` has given its last. REQUIRES: `read` has given its last before.
  void on_bytes(Bytes bytes);
  /// The next plain text, valid until the next call of anything here. Empty: the peer has to send more, or it has
  /// ended.
  [[nodiscard]] Bytes read();
  /// Takes some of it, one record at most. REQUIRES: open.
  [[nodiscard]] std::size_t write(Bytes plain);
  /// Says farewell: `output` has it. Nothing may be written afterwards.
  void end();

  /// For the peer, valid until the next call of anything here. The owner sends it before it writes more.
  [[nodiscard]] Bytes output() const;
  /// So many of them, from the front, were taken.
  void sent(std::size_t size);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::tls
