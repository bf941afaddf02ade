// One HTTP/2 connection with gRPC's calls on it, over nghttp2's memory calls. Sans I/O and without time: it neither
// waits nor gives up; whoever has it does.
//
//   to the server    HEADERS, then DATA: messages, each behind one byte (compressed?) and four of length
//   back             HEADERS, DATA, HEADERS with `grpc-status`; or all of it in one HEADERS, where there is no answer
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
  using StreamId = std::int32_t;  // 0 = none.

  class Receiver {
   public:
    /// `message` is borrowed until the call returns. Commands of the connection may be given inside.
    virtual void on_message(StreamId stream, Bytes message) = 0;

   protected:
    ~Receiver() = default;
  };
  struct Options {
    std::string authority;              // "HOST:PORT".
    bool tls = false;                   // For `:scheme`.
    std::size_t message_bytes_max = 0;  // Of all that are half read, together.
    std::size_t streams_max = 0;
  };
  GrpcConnection(Options options, Receiver& receiver);
  ~GrpcConnection();

  // Input and output

  void on_bytes(Bytes bytes);
  /// Bytes for the peer, valid until the next call of anything here. Empty inside `on_message`.
  [[nodiscard]] Bytes output();
  void sent(std::size_t size);

  // Commands

  struct Request {
    std::string_view path;  // "/etcdserverpb.KV/Range".
    std::string_view token;
    bool streaming = false;     // Stays open for many answers. Needs the member to have a leader.
    Duration timeout{};         // Told to the server; zero: none.
    std::string_view messages;  // Of `append_message`.
  };
  /// REQUIRES: fewer than `streams_max` are open. 0: this connection takes no more.
  [[nodiscard]] StreamId start(const Request& request);
  /// Tells the server that no request follows on a stream. One that has ended is fine.
  void half_close(StreamId stream);
  /// Nothing follows for this stream.
  void cancel(StreamId stream);
  void ping();
  static void append_message(std::string& messages, Bytes message);

  // Questions

  struct End {
    StreamId stream = 0;
    CallEnd end;
    bool untouched = false;  // The server says that it has not looked at it.
  };
  /// The next stream that has ended; false: none. Each once.
  [[nodiscard]] bool take_end(End& end);
  [[nodiscard]] bool has_ends() const;
  /// The peer's SETTINGS have come: it speaks HTTP/2, and it speaks to us.
  [[nodiscard]] bool is_up() const;
  /// Why it said GOAWAY: it takes no new calls, and finishes some of those that are open. Empty: it did not.
  [[nodiscard]] std::string_view farewell() const;
  /// It is leaving because we ask too often whether it is there.
  [[nodiscard]] bool had_too_many_pings() const;
  /// Why this connection is of no use any more, for people; empty while it is.
  [[nodiscard]] std::string_view failure() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::etcd
