// Client makes gRPC calls to an etcd cluster. It keeps one connection at a time, and reconnects indefinitely:
//
//   back off -> connect -> (TLS) -> HTTP/2 handshake -> (Authenticate) -> calls -> connection lost -> next endpoint
//
// If etcd rejects a call's auth token, the client logs in again and resends the call without involving its handler. A
// rejected password leaves the connection open, because running watches continue without a token, and so do lease
// keep-alives on older servers.
//
// Client does no I/O. Its owner reports events through the on_ functions. After each event, the owner does what
// next_step() returns and sends the bytes in output(). The owner also calls on_deadline() at next_deadline(). The
// handlers of calls run inside the on_ functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/containers.h"
#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

/// Credentials gives access to the password and certificate, which may be rotated while shoal runs. The client consults
/// it at each login, and when etcd denies a call.
class Credentials {
 public:
  /// Leaves `password` unchanged if no password can be read.
  virtual void read_password(std::string& password) = 0;
  /// Returns true once after each change of the client certificate. The client must reconnect to present the new
  /// certificate.
  [[nodiscard]] virtual bool has_new_certificate() = 0;

 protected:
  ~Credentials() = default;
};

class Client final : public Calls {
 public:
  struct Options {
    // Each endpoint is "HOST:PORT", as sent in `:authority`. There must be at least one.
    std::vector<std::string> endpoints;
    std::vector<bool> tls;  // This says for each endpoint whether it uses TLS. If it is empty, no endpoint does.
    std::string user;       // If this is empty, the client does not log in.
    std::string password;
    // This must outlive the client. It may be null if the credentials never change.
    Credentials* credentials = nullptr;
    // This timeout covers TCP, TLS and the wait for the server's HTTP/2 SETTINGS frame. A longer timeout would delay
    // the switch from an unreachable server to the next endpoint.
    Duration connect_deadline = 2s;
    // This timeout applies to every call but a watch, and includes the wait for a connection. It is well below the 7 s
    // for which a server without quorum blocks a call.
    Duration call_deadline = 3s;
    // The delay before a reconnect is random, up to a limit that starts at `backoff_first` and doubles until it reaches
    // `backoff_most`. The low cap lets the client reconnect within about 3 s after the cluster recovers.
    Duration backoff_first = 250ms;
    Duration backoff_most = 3s;
    // The reconnect delay is reset only after a connection has lasted this long. If merely connecting reset it, we
    // would keep reconnecting rapidly to a server that drops each connection at once.
    Duration steady_after = 10s;
    // An idle watch is as silent as a frozen server. So we send a ping after `ping_interval` of silence, and disconnect
    // if there is no reply within `ping_deadline`. etcd disconnects a client whose pings are less than 5 s apart.
    Duration ping_interval = 10s;
    Duration ping_deadline = 5s;
    // This bounds the memory for responses, with ample room: reading the keys of 20,000 servers returned 796 KB.
    std::size_t message_bytes_max = 64u << 20;
    std::size_t calls_max = 16;
  };
  Client(Options options, Rng rng, Instant now);
  ~Client();

  /// A Step is an action that the owner must perform. Call next_step() until it returns kNone.
  enum class Step : std::uint8_t {
    kNone,
    kConnect,  // Connect to endpoint(), and report the result with on_connected() or on_closed().
    kClose,    // Close the connection or abort the attempt to connect. Do not call on_closed().
  };
  [[nodiscard]] Step next_step(Instant now);
  /// Returns the index of the current or most recent endpoint.
  [[nodiscard]] std::size_t endpoint() const;

  /// Reports that the connection is established, including any TLS handshake.
  void on_connected(Instant now);
  void on_bytes(Instant now, Bytes bytes);
  /// Reports that the connection closed or could not be established. `why` is used in error messages.
  void on_closed(Instant now, std::string_view why);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Returns the bytes to send, if any. They are valid until the next call of any method.
  [[nodiscard]] Bytes output();
  /// Reports that the first `size` bytes of output() have been sent.
  void sent(std::size_t size);

  [[nodiscard]] CallId start(Instant now, Method method, Bytes request, CallHandler& handler) override;
  void cancel(CallId call) override;
  void leave_endpoint(Instant now, std::string_view why) override;

  /// Cancels all calls. No further callback runs, even if this is called from within a handler.
  void cancel_all();

  /// Returns true if the client is connected to a working etcd server that has not rejected the password. If the
  /// previous server was slow or had no quorum, the new server counts as working only after it has responded to a call.
  [[nodiscard]] bool is_up() const;
  /// Returns a message for the operator that names the endpoint and explains why is_up() is false. The message is empty
  /// while the client is up, and until the first attempt to connect has finished.
  [[nodiscard]] std::string_view trouble() const;
  /// Returns true if etcd rejects the current password from Credentials, but still accepts the previous password.
  [[nodiscard]] bool uses_old_password() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
