// A client of an etcd cluster: one connection at a time, made anew for ever, with gRPC's calls on it.
//
//   wait -> connect -> (TLS) -> HTTP/2 up -> Authenticate, where there is a user -> calls -> lost -> next endpoint
//
// A call whose token is refused waits for a new one and is sent again; its handler does not notice. A rejected
// password leaves the connection open, since watches, and on older servers keep-alives, go on without a token.
//
// Sans I/O. Whoever drives it does what `next_step` says after each input, sends what `output` holds, and calls
// `on_deadline` when `next_deadline` has come. Handlers of calls are called inside the inputs.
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

/// What people may replace while the program runs. Asked at each login, and when etcd denies something.
class Credentials {
 public:
  /// Leaves `password` as it is where there is none to read.
  virtual void read_password(std::string& password) = 0;
  /// True once for each change of the client's certificate: only a new connection can show it.
  [[nodiscard]] virtual bool has_new_certificate() = 0;

 protected:
  ~Credentials() = default;
};

class Client final : public Calls {
 public:
  struct Options {
    std::vector<std::string> endpoints;  // "HOST:PORT" of each, for `:authority`. At least one.
    std::vector<bool> tls;               // Of each endpoint: the driver speaks TLS with it. Empty: with none.
    std::string user;                    // Empty: no Authenticate.
    std::string password;
    Credentials* credentials = nullptr;  // Outlives the client. None: they never change.
    Duration connect_deadline = 2s;      // Until the peer's SETTINGS.
    Duration call_deadline = 3s;         // Of a call with one answer, its wait for a connection included.
    Duration backoff_first = 250ms;
    Duration backoff_most = 3s;
    Duration steady_after = 10s;   // A connection that lived so long ends the back-off.
    Duration ping_interval = 10s;  // etcd refuses those that come within 5 s.
    Duration ping_deadline = 5s;
    std::size_t message_bytes_max = 64u << 20;
    std::size_t calls_max = 16;
  };
  Client(Options options, Rng rng, Instant now);
  ~Client();

  /// What the driver has to do now; ask again until kNone.
  enum class Step : std::uint8_t {
    kNone,
    kConnect,  // To `endpoint()`. What comes of it is told by on_connected or on_closed.
    kClose,    // The connection, or the attempt; no on_closed follows.
  };
  [[nodiscard]] Step next_step(Instant now);
  /// The index of the endpoint that is connected to, or was last.
  [[nodiscard]] std::size_t endpoint() const;

  /// The transport is there, TLS included.
  void on_connected(Instant now);
  void on_bytes(Instant now, Bytes bytes);
  /// The connection ended, or could not be made; `why` for people.
  void on_closed(Instant now, std::string_view why);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  /// Bytes for the peer, valid until the next call of anything here. Empty: none.
  [[nodiscard]] Bytes output();
  /// So many of them, from the front, were taken.
  void sent(std::size_t size);

  // Calls
  [[nodiscard]] CallId start(Instant now, Method method, Bytes request, CallHandler& handler) override;
  void cancel(CallId call) override;
  void leave_endpoint(Instant now, std::string_view why) override;

  /// No callback follows for any call, not even from the input that is at work.
  void cancel_all();

  /// A member of the cluster answers us; after one that was cut off from the others, or slow: has answered a call.
  /// False while it rejects the password.
  [[nodiscard]] bool is_up() const;
  /// Why it is not up, with the endpoint, or what is wrong with the user, in words that say what to look at. Empty
  /// while it is up, and before the first attempt has ended.
  [[nodiscard]] std::string_view trouble() const;
  /// etcd rejects the password that Credentials gives now, and still takes the one from before.
  [[nodiscard]] bool uses_old_password() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
