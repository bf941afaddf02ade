// GrpcConnection runs gRPC calls over one HTTP/2 connection, using nghttp2. It does no I/O and has no timers, so its
// owner must move the bytes and enforce timeouts.
//
// A request consists of a HEADERS frame and DATA frames. Each message in the data is prefixed with a one-byte
// compression flag and a four-byte length. A response consists of HEADERS, DATA, and trailing HEADERS with
// `grpc-status`. A response without a message may be a single HEADERS frame.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"
#include "etcd/calls.h"

namespace shoal::etcd {

class GrpcConnection {
 public:
  using StreamId = std::int32_t;  // The value 0 means "no stream".

  class Receiver {
   public:
    /// `message` is valid only until this function returns. The receiver may call start(), half_close(), cancel() and
    /// ping() from here.
    virtual void on_message(StreamId stream, Bytes message) = 0;

   protected:
    ~Receiver() = default;
  };
  struct Options {
    std::string authority;              // This has the form "HOST:PORT".
    bool tls = false;                   // This only selects the value of `:scheme`.
    std::size_t message_bytes_max = 0;  // This limits the total size of all partly received messages.
    std::size_t streams_max = 0;
  };
  GrpcConnection(Options options, Receiver& receiver);
  ~GrpcConnection();

  void on_bytes(Bytes bytes);
  /// Returns the bytes to send, which are valid until the next call of any method. The result is empty when this is
  /// called from within on_message().
  [[nodiscard]] Bytes output();
  void sent(std::size_t size);

  struct Request {
    std::string_view path;  // An example is "/etcdserverpb.KV/Range".
    std::string_view token;
    // If this is true, the call stays open for many responses, and we ask etcd to fail it if the server has no leader.
    bool streaming = false;
    Duration timeout{};         // This is sent as `grpc-timeout`, unless it is zero.
    std::string_view messages;  // Build this with append_message().
  };
  /// Starts a call. Returns 0 if the connection accepts no more calls.
  /// REQUIRES: fewer than `streams_max` streams are open.
  [[nodiscard]] StreamId start(const Request& request);
  /// Tells the server that we will send no more messages on the stream. Does nothing if the stream has ended.
  void half_close(StreamId stream);
  /// Cancels the stream. No further message or End is reported for it.
  void cancel(StreamId stream);
  void ping();
  static void append_message(std::string& messages, Bytes message);

  struct End {
    StreamId stream = 0;
    CallEnd end;
    bool untouched = false;  // This is true if the server refused the stream without processing the request.
  };
  /// Pops the next finished stream into `end`. Returns false if there is none.
  [[nodiscard]] bool take_end(End& end);
  [[nodiscard]] bool has_ends() const;
  /// Returns true once the server's HTTP/2 SETTINGS frame has arrived.
  [[nodiscard]] bool is_up() const;
  /// Returns the reason for the server's GOAWAY, or "" if it has sent none. After GOAWAY, the server accepts no new
  /// calls but may finish open calls.
  [[nodiscard]] std::string_view goaway_reason() const;
  /// Returns true if the server sent GOAWAY because we pinged too often.
  [[nodiscard]] bool had_too_many_pings() const;
  /// Returns an error message if the connection has failed, and "" while it is usable.
  [[nodiscard]] std::string_view failure() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
