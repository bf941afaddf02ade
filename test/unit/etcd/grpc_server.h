// GrpcServer is an in-memory gRPC server for one connection, built on nghttp2. The test writes every response. On its
// own, the server sends only the frames that HTTP/2 requires, such as acknowledgements.
#pragma once

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"

namespace shoal::etcd {

class GrpcServer {
 public:
  using StreamId = std::int32_t;
  using Headers = std::vector<std::pair<std::string, std::string>>;
  struct Call {
    StreamId id = 0;
    std::map<std::string, std::string> headers;
    std::vector<std::string> messages;  // Holds the complete messages received from the client.
    bool half_closed = false;
    bool reset = false;

    std::string unread{};  // Buffers a message that has only partly arrived.
    std::string unsent{};
    Headers trailers{};
    bool ending = false;
  };

  GrpcServer() {
    nghttp2_session_callbacks* callbacks = nullptr;
    SHOAL_ASSERT(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(
        callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                      const std::uint8_t* value, std::size_t value_size, std::uint8_t flags, void* self) {
          auto& server = *static_cast<GrpcServer*>(self);
          const std::string key(reinterpret_cast<const char*>(name), name_size);
          server.call(frame->hd.stream_id).headers[key] = std::string(reinterpret_cast<const char*>(value), value_size);
          if ((flags & NGHTTP2_NV_FLAG_NO_INDEX) != 0) server.never_indexed.push_back(key);
          return 0;
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        callbacks,
        [](nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* data, std::size_t size, void* self) {
          static_cast<GrpcServer*>(self)->on_data(id, {reinterpret_cast<const char*>(data), size});
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          auto& server = *static_cast<GrpcServer*>(self);
          if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) ++server.pings;
          if ((frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
              (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
            server.call(frame->hd.stream_id).half_closed = true;
          }
          if (frame->hd.type == NGHTTP2_RST_STREAM) server.call(frame->hd.stream_id).reset = true;
          return 0;
        });
    SHOAL_ASSERT(nghttp2_session_server_new(&session_, callbacks, this) == 0);
    nghttp2_session_callbacks_del(callbacks);
    SHOAL_ASSERT(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0) == 0);
  }
  ~GrpcServer() { nghttp2_session_del(session_); }
  GrpcServer(const GrpcServer&) = delete;
  GrpcServer& operator=(const GrpcServer&) = delete;

  void on_bytes(Bytes bytes) {
    SHOAL_ASSERT(nghttp2_session_mem_recv(session_, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
  }
  /// Removes and returns all bytes that are ready to be sent to the client.
  std::string output() {
    std::string out;
    const std::uint8_t* data = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &data)) > 0;) {
      out.append(reinterpret_cast<const char*>(data), static_cast<std::size_t>(size));
    }
    return out;
  }

  /// Holds the calls in order of arrival. The server does not remove finished calls.
  std::vector<Call> calls;
  std::vector<std::string> never_indexed;  // Lists the request headers that had HPACK's "never indexed" flag.
  int pings = 0;

  Call& call(StreamId id) {
    for (Call& call : calls) {
      if (call.id == id) return call;
    }
    calls.push_back({.id = id});
    return calls.back();
  }
  /// Returns the most recent call of `method`, such as "Range" or "Watch". There must be such a call.
  Call& last(std::string_view method) {
    for (std::size_t i = calls.size(); i > 0; --i) {
      if (calls[i - 1].headers[":path"].ends_with("/" + std::string(method))) return calls[i - 1];
    }
    SHOAL_UNREACHABLE();
  }

  static std::string framed(std::string_view message, std::uint8_t compressed = 0) {
    const auto size = static_cast<std::uint32_t>(message.size());
    std::string out = {static_cast<char>(compressed), static_cast<char>(size >> 24), static_cast<char>(size >> 16),
                       static_cast<char>(size >> 8), static_cast<char>(size)};
    return out.append(message);
  }

  /// Starts a response with custom headers. If a test does not call this, respond() sends the standard gRPC headers.
  void begin(Call& call, const Headers& headers) {
    nghttp2_data_provider provider{};
    provider.source.fd = call.id;
    provider.read_callback = [](nghttp2_session* session, std::int32_t id, std::uint8_t* out, std::size_t room,
                                std::uint32_t* flags, nghttp2_data_source*, void* self) -> ssize_t {
      Call& of = static_cast<GrpcServer*>(self)->call(id);
      const std::size_t size = std::min(room, of.unsent.size());
      std::copy_n(of.unsent.begin(), size, out);
      of.unsent.erase(0, size);
      if (!of.unsent.empty()) return static_cast<ssize_t>(size);
      if (!of.ending) return size == 0 ? static_cast<ssize_t>(NGHTTP2_ERR_DEFERRED) : static_cast<ssize_t>(size);
      *flags |= NGHTTP2_DATA_FLAG_EOF;
      if (of.trailers.empty()) return static_cast<ssize_t>(size);
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const std::vector<nghttp2_nv> trailers = values(of.trailers);
      nghttp2_submit_trailer(session, id, trailers.data(), trailers.size());
      return static_cast<ssize_t>(size);
    };
    const std::vector<nghttp2_nv> all = values(headers);
    SHOAL_ASSERT(nghttp2_submit_response(session_, call.id, all.data(), all.size(), &provider) == 0);
    begun_.push_back(call.id);
  }
  /// Appends `bytes` to the response body without gRPC's message framing.
  void respond_raw(Call& call, std::string_view bytes) {
    if (std::find(begun_.begin(), begun_.end(), call.id) == begun_.end()) begin(call, grpc_headers);
    call.unsent.append(bytes);
    nghttp2_session_resume_data(session_, call.id);
  }
  void respond(Call& call, std::string_view message) { respond_raw(call, framed(message)); }
  /// Ends the response. If `trailers` is empty, the stream ends after the body, without a gRPC status.
  void end(Call& call, Headers trailers = {{"grpc-status", "0"}, {"grpc-message", ""}}) {
    call.trailers = std::move(trailers);
    call.ending = true;
    respond_raw(call, "");
  }
  void answer(Call& call, std::string_view message) {
    respond(call, message);
    end(call);
  }
  /// Sends a complete response that consists of a single HEADERS frame.
  void end_at_once(Call& call, const Headers& headers) {
    const std::vector<nghttp2_nv> all = values(headers);
    SHOAL_ASSERT(nghttp2_submit_response(session_, call.id, all.data(), all.size(), nullptr) == 0);
  }
  void refuse(Call& call, std::string_view status, std::string_view message) {
    end_at_once(call, {{":status", "200"},
                       {"content-type", "application/grpc"},
                       {"grpc-status", std::string(status)},
                       {"grpc-message", std::string(message)}});
  }
  void reset(const Call& call, std::uint32_t error_code) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.id, error_code);
  }
  void go_away(StreamId last, std::uint32_t error_code, std::string_view text) {
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, last, error_code,
                          reinterpret_cast<const std::uint8_t*>(text.data()), text.size());
  }

  static inline const Headers grpc_headers = {{":status", "200"}, {"content-type", "application/grpc"}};

 private:
  static std::vector<nghttp2_nv> values(const Headers& headers) {
    std::vector<nghttp2_nv> out;
    for (const auto& [name, value] : headers) {
      out.push_back({reinterpret_cast<std::uint8_t*>(const_cast<char*>(name.data())),
                     reinterpret_cast<std::uint8_t*>(const_cast<char*>(value.data())), name.size(), value.size(),
                     NGHTTP2_NV_FLAG_NONE});
    }
    return out;
  }

  void on_data(StreamId id, std::string_view bytes) {
    Call& of = call(id);
    of.unread.append(bytes);
    while (of.unread.size() >= 5) {
      const std::size_t size = ByteReader(as_bytes(of.unread).subspan(1)).u32();
      if (of.unread.size() < 5 + size) return;
      of.messages.push_back(of.unread.substr(5, size));
      of.unread.erase(0, 5 + size);
    }
  }

  nghttp2_session* session_ = nullptr;
  std::vector<StreamId> begun_;
};

}  // namespace shoal::etcd
