#include "etcd/grpc_connection.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/containers.h"
#include "etcd/grpc_status.h"
#include "etcd/spare_strings.h"

namespace shoal::etcd {
namespace {

// These are the HTTP/2 flow-control windows. With them, reading 11 MB took 51 ms and 32 window updates, compared with
// 61 ms and 682 updates for nghttp2's default of 64 KB.
constexpr std::int32_t kStreamWindow = 1 << 20;
constexpr std::int32_t kConnectionWindow = 2 << 20;
constexpr std::uint32_t kHeaderBytesMax = 16 * 1024;
// We stop taking output from nghttp2 once this many bytes are buffered.
constexpr std::size_t kOutputMost = std::size_t{64} * 1024;
constexpr std::size_t kPrefixSize = 5;

std::string_view text_of(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

nghttp2_nv header(std::string_view name, std::string_view value, std::uint8_t flags = NGHTTP2_NV_FLAG_NONE) {
  // The const_casts are safe because nghttp2 only copies the name and the value.
  return {reinterpret_cast<std::uint8_t*>(const_cast<char*>(name.data())),   // NOLINT
          reinterpret_cast<std::uint8_t*>(const_cast<char*>(value.data())),  // NOLINT
          name.size(), value.size(), flags};
}

}  // namespace

struct GrpcConnection::Impl {
  struct Stream {
    StreamId id = 0;
    bool streaming = false;
    bool half_closed = false;
    bool answered = false;

    std::string unsent;
    std::size_t taken = 0;  // nghttp2 has consumed this many bytes of `unsent`.

    int http_status = 0;
    FixedString<64> content_type;
    FixedString<8> grpc_status;
    FixedString<600> grpc_message;

    std::array<std::uint8_t, kPrefixSize> prefix{};
    std::size_t prefix_size = 0;
    std::size_t message_size = 0;  // This is valid once `prefix` is complete.
    std::string message;           // This accumulates a message that arrives in several pieces.

    [[nodiscard]] bool is_grpc() const {
      return http_status == 200 && content_type.view().substr(0, 16) == "application/grpc";
    }
  };

  Impl(Options options, Receiver& receiver);
  ~Impl() { nghttp2_session_del(session); }

  Stream* find(StreamId id) {
    const auto at = std::find_if(streams.begin(), streams.end(), [id](const Stream& s) { return s.id == id; });
    return at == streams.end() ? nullptr : &*at;
  }
  void forget(StreamId id) {
    if (Stream* const stream = find(id)) spare.give_back(std::move(stream->unsent));
    std::erase_if(streams, [id](const Stream& s) { return s.id == id; });
  }
  // This enum selects when end() sends RST_STREAM to the server: never, only if our side is still open, or always.
  enum class Reset : std::uint8_t { kNone, kIfOpen, kAlways };
  void end(StreamId id, const CallEnd& how, Reset reset, bool untouched = false);
  void fail(std::string_view why) {
    if (failure.empty()) failure = call_end(Code::kUnavailable, why).text.view();
  }

  void fill_output();
  void on_first_byte(std::uint8_t byte);
  void on_data(StreamId id, Bytes bytes);
  /// Validates the prefix of a new message. If the message is unacceptable, ends the stream and returns false.
  bool begin_message(Stream& stream);
  void deliver(Stream& stream, Bytes message);
  static void on_header(Stream& stream, std::string_view name, std::string_view value);
  void on_headers_end(Stream& stream);
  void on_stream_end(Stream& stream);
  void on_goaway(const nghttp2_goaway& frame);
  void on_frame(const nghttp2_frame& frame);
  void on_frame_sent(const nghttp2_frame& frame);
  ssize_t read_unsent(StreamId id, MutableBytes out, std::uint32_t& flags);

  Options options;
  Receiver& receiver;
  nghttp2_session* session = nullptr;
  std::vector<Stream> streams;
  SpareStrings spare;
  std::vector<End> ends;
  std::string output;
  std::size_t output_taken = 0;
  std::string failure;
  std::string goaway_reason;   // This is the reason for the GOAWAY that the server sent.
  std::string protocol_error;  // This is the protocol error for which we sent GOAWAY.
  bool heard = false;
  bool up = false;
  bool too_many_pings = false;
  bool reading = false;  // This is true inside nghttp2's send and receive functions, which are not reentrant.
};

GrpcConnection::Impl::Impl(Options given, Receiver& who) : options(std::move(given)), receiver(who) {
  streams.reserve(options.streams_max);
  ends.reserve(SpareStrings::kKeptMax);
  output.reserve(SpareStrings::kKeptMax * SpareStrings::kCapacity);
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* option = nullptr;
  SHOAL_ASSERT(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0);
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                    const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* self) {
        Stream* stream = static_cast<Impl*>(self)->find(frame->hd.stream_id);
        if (stream != nullptr) on_header(*stream, text_of(name, name_size), text_of(value, value_size));
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks,
                                                       [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
                                                         static_cast<Impl*>(self)->on_frame(*frame);
                                                         return 0;
                                                       });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks,
      [](nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* data, std::size_t size, void* self) {
        static_cast<Impl*>(self)->on_data(id, {data, size});
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks,
                                                       [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
                                                         static_cast<Impl*>(self)->on_frame_sent(*frame);
                                                         return 0;
                                                       });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t error_code, void* self) {
        auto* const impl = static_cast<Impl*>(self);
        if (impl->find(id) != nullptr) {
          impl->end(id, reset_end(error_code), Reset::kNone, error_code == NGHTTP2_REFUSED_STREAM);
        }
        return 0;
      });
  // nghttp2 retains closed streams only for stream priorities, which we do not use.
  nghttp2_option_set_no_closed_streams(option, 1);
  SHOAL_ASSERT(nghttp2_session_client_new2(&session, callbacks, this, option) == 0);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);

  const std::array<nghttp2_settings_entry, 3> settings = {{{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                                           {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindow},
                                                           {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kHeaderBytesMax}}};
  SHOAL_ASSERT(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size()) == 0);
  SHOAL_ASSERT(nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kConnectionWindow) == 0);
}

void GrpcConnection::Impl::end(StreamId id, const CallEnd& how, Reset reset, bool untouched) {
  forget(id);
  ends.push_back({.stream = id, .end = how, .untouched = untouched});
  // A server may finish a call while our side of the stream is still open. Unless we reset the stream, it would stay
  // open for the life of the connection.
  const bool open = reset == Reset::kAlways || nghttp2_session_get_stream_local_close(session, id) == 0;
  if (reset != Reset::kNone && open) nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
}

void GrpcConnection::Impl::fill_output() {
  if (reading) return;
  output.erase(0, std::exchange(output_taken, 0));
  reading = true;
  while (output.size() < kOutputMost) {
    const std::uint8_t* data = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session, &data);
    if (size < 0) fail(nghttp2_strerror(static_cast<int>(size)));
    if (size <= 0) break;
    output.append(text_of(data, static_cast<std::size_t>(size)));
  }
  reading = false;
  if (nghttp2_session_want_read(session) == 0 && nghttp2_session_want_write(session) == 0) {
    fail(!protocol_error.empty()  ? protocol_error
         : !goaway_reason.empty() ? goaway_reason
                                  : "the HTTP/2 session ended");
  }
}

// Detects a server that does not speak HTTP/2. An HTTP/2 server begins with a short SETTINGS frame, so its first byte,
// the high byte of the frame's length, is always 0.
void GrpcConnection::Impl::on_first_byte(std::uint8_t byte) {
  constexpr std::uint8_t kTlsAlert = 0x15, kTlsHandshake = 0x16;
  if (byte == 0) return;
  if (byte == kTlsAlert || byte == kTlsHandshake) return fail("it speaks TLS; write https://");
  if (byte == 'H') {
    return fail("it speaks HTTP/1, not gRPC: check the port, and whether it requires https://");
  }
  fail("it does not speak HTTP/2: check that this is etcd's client port");
}

void GrpcConnection::Impl::on_data(StreamId id, Bytes bytes) {
  for (;;) {
    // Look the stream up in every iteration, because the receiver of the previous message may have cancelled it.
    Stream* const stream = find(id);
    if (stream == nullptr) return;
    if (stream->prefix_size < kPrefixSize) {
      if (bytes.empty()) return;
      stream->prefix[stream->prefix_size++] = bytes.front();
      bytes = bytes.subspan(1);
      if (stream->prefix_size < kPrefixSize) continue;
      if (!begin_message(*stream)) return;
    }
    const std::size_t missing = stream->message_size - stream->message.size();
    const Bytes piece = bytes.first(std::min(missing, bytes.size()));
    bytes = bytes.subspan(piece.size());
    if (stream->message.empty() && piece.size() == missing) {
      deliver(*stream, piece);  // The message arrived in one piece, so we need not copy it.
      continue;
    }
    if (stream->message.empty()) stream->message.reserve(stream->message_size);
    stream->message.append(as_text(piece));
    if (piece.size() < missing) return;
    // Move the message out of the stream, because the receiver may cancel the stream while it still reads the message.
    const std::string whole = std::exchange(stream->message, {});
    deliver(*stream, as_bytes(whole));
  }
}

bool GrpcConnection::Impl::begin_message(Stream& stream) {
  ByteReader prefix(stream.prefix);
  const bool compressed = prefix.u8() != 0;
  stream.message_size = prefix.u32();
  std::size_t half_read = 0;
  for (const Stream& other : streams) half_read += other.message.empty() ? 0 : other.message_size;
  if (compressed) {
    end(stream.id, call_end(Code::kInternal, "unexpected compressed response"), Reset::kAlways);
  } else if (!stream.streaming && stream.answered) {
    end(stream.id, call_end(Code::kInternal, "a second response to one request"), Reset::kAlways);
  } else if (stream.message_size > options.message_bytes_max - half_read) {
    const std::string text = "a response of " + std::to_string(stream.message_size) + " bytes exceeds the limit";
    end(stream.id, call_end(Code::kResourceExhausted, text), Reset::kAlways);
  } else {
    return true;
  }
  return false;
}

void GrpcConnection::Impl::deliver(Stream& stream, Bytes message) {
  stream.prefix_size = 0;
  stream.message_size = 0;
  stream.answered = true;
  receiver.on_message(stream.id, message);
}

void GrpcConnection::Impl::on_header(Stream& stream, std::string_view name, std::string_view value) {
  if (name == ":status") {
    stream.http_status = 0;
    for (const char c : value.substr(0, 3)) stream.http_status = stream.http_status * 10 + (c - '0');
  } else if (name == "content-type") {
    stream.content_type.assign_cut(value);
  } else if (name == "grpc-status") {
    stream.grpc_status.assign_cut(value);
  } else if (name == "grpc-message") {
    stream.grpc_message.assign_cut(value);
  }
}

void GrpcConnection::Impl::on_headers_end(Stream& stream) {
  const bool interim = stream.http_status >= 100 && stream.http_status < 200;
  if (!interim && !stream.is_grpc()) {
    // The body is probably an HTML error page, which we do not need.
    end(stream.id, http_end(stream.http_status, stream.content_type), Reset::kAlways);
  }
}

void GrpcConnection::Impl::on_stream_end(Stream& stream) {
  CallEnd how;
  if (!stream.grpc_status.empty()) {
    how = grpc_end(stream.grpc_status, stream.grpc_message);
  } else if (!stream.is_grpc()) {
    how = http_end(stream.http_status, stream.content_type);
  } else {
    how = call_end(Code::kUnknown, stream.streaming
                                       ? "the stream ended without a status; a proxy may be closing idle streams"
                                       : "the response ended without a status");
  }
  if (how.code == Code::kOk && stream.prefix_size > 0) {
    how = call_end(Code::kInternal, "truncated response");
  } else if (how.code == Code::kOk && !stream.streaming && !stream.answered) {
    how = call_end(Code::kInternal, "empty response");
  }
  end(stream.id, how, Reset::kIfOpen);
}

void GrpcConnection::Impl::on_goaway(const nghttp2_goaway& frame) {
  const std::string_view text = text_of(frame.opaque_data, frame.opaque_data_len);
  too_many_pings = frame.error_code == NGHTTP2_ENHANCE_YOUR_CALM && text == "too_many_pings";
  goaway_reason = "it is going away";
  if (frame.error_code != NGHTTP2_NO_ERROR) {
    goaway_reason = std::string("it closed the connection: ") + nghttp2_http2_strerror(frame.error_code);
  }
  if (!text.empty()) goaway_reason += " (" + std::string(text.substr(0, 100)) + ")";
}

void GrpcConnection::Impl::on_frame(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_SETTINGS && (frame.hd.flags & NGHTTP2_FLAG_ACK) == 0) up = true;
  if (frame.hd.type == NGHTTP2_GOAWAY) on_goaway(frame.goaway);
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA) return;
  Stream* const stream = find(frame.hd.stream_id);
  if (stream == nullptr) return;
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    on_stream_end(*stream);
  } else if (frame.hd.type == NGHTTP2_HEADERS) {
    on_headers_end(*stream);
  }
}

void GrpcConnection::Impl::on_frame_sent(const nghttp2_frame& frame) {
  // nghttp2 sends GOAWAY by itself when the server violates the protocol. We record the reason for our error message.
  if (frame.hd.type != NGHTTP2_GOAWAY || frame.goaway.error_code == NGHTTP2_NO_ERROR) return;
  protocol_error = std::string("HTTP/2 protocol error: ") + nghttp2_http2_strerror(frame.goaway.error_code);
  if (frame.goaway.opaque_data_len > 0) {
    protocol_error += " (" + std::string(text_of(frame.goaway.opaque_data, frame.goaway.opaque_data_len)) + ")";
  }
}

ssize_t GrpcConnection::Impl::read_unsent(StreamId id, MutableBytes out, std::uint32_t& flags) {
  Stream* const stream = find(id);
  // If the call has already ended, this error code makes nghttp2 reset the stream.
  if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const std::size_t size = std::min(out.size(), stream->unsent.size() - stream->taken);
  std::copy_n(stream->unsent.begin() + static_cast<std::ptrdiff_t>(stream->taken), size, out.begin());
  stream->taken += size;
  if (stream->taken == stream->unsent.size()) {
    stream->unsent.clear();
    stream->taken = 0;
    if (stream->half_closed) flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!stream->half_closed && size == 0) return NGHTTP2_ERR_DEFERRED;  // half_close() resumes the stream.
  }
  return static_cast<ssize_t>(size);
}

GrpcConnection::GrpcConnection(Options options, Receiver& receiver)
    : impl_(std::make_unique<Impl>(std::move(options), receiver)) {}
GrpcConnection::~GrpcConnection() = default;

void GrpcConnection::on_bytes(Bytes bytes) {
  if (bytes.empty() || !impl_->failure.empty()) return;
  if (!std::exchange(impl_->heard, true)) impl_->on_first_byte(bytes.front());
  if (!impl_->failure.empty()) return;
  impl_->reading = true;
  const ssize_t size = nghttp2_session_mem_recv(impl_->session, bytes.data(), bytes.size());
  impl_->reading = false;
  if (size < 0) impl_->fail(std::string("HTTP/2: ") + nghttp2_strerror(static_cast<int>(size)));
  impl_->fill_output();
}

Bytes GrpcConnection::output() {
  if (impl_->reading) return {};
  impl_->fill_output();
  return as_bytes(std::string_view(impl_->output).substr(impl_->output_taken));
}

void GrpcConnection::sent(std::size_t size) {
  impl_->output_taken += size;
  SHOAL_ASSERT(impl_->output_taken <= impl_->output.size());
}

GrpcConnection::StreamId GrpcConnection::start(const Request& request) {
  SHOAL_ASSERT(impl_->streams.size() < impl_->options.streams_max);
  if (!impl_->goaway_reason.empty() || !impl_->failure.empty()) return 0;
  const std::string timeout = std::to_string(std::clamp<std::int64_t>(to_ms(request.timeout), 1, 99'999'999)) + "m";
  InlineVector<nghttp2_nv, 10> headers;
  for (const nghttp2_nv& always :
       {header(":method", "POST"), header(":scheme", impl_->options.tls ? "https" : "http"),
        header(":path", request.path), header(":authority", impl_->options.authority), header("te", "trailers"),
        header("content-type", "application/grpc"), header("user-agent", "shoal")}) {
    headers.push_back(always);
  }
  if (request.timeout > Duration{}) headers.push_back(header("grpc-timeout", timeout));
  // Without this header, an etcd server that has lost its leader keeps the stream open and silent indefinitely.
  if (request.streaming) headers.push_back(header("hasleader", "true"));
  if (!request.token.empty()) headers.push_back(header("token", request.token, NGHTTP2_NV_FLAG_NO_INDEX));

  nghttp2_data_provider provider{};
  provider.read_callback = [](nghttp2_session*, std::int32_t id, std::uint8_t* out, std::size_t size,
                              std::uint32_t* flags, nghttp2_data_source*, void* self) {
    return static_cast<Impl*>(self)->read_unsent(id, {out, size}, *flags);
  };
  const StreamId id =
      nghttp2_submit_request(impl_->session, nullptr, headers.begin(), headers.size(), &provider, nullptr);
  if (id <= 0) return 0;
  Impl::Stream& stream = impl_->streams.emplace_back();
  stream.id = id;
  stream.streaming = request.streaming;
  stream.half_closed = !request.streaming;
  stream.unsent = impl_->spare.take(request.messages);
  return id;
}

void GrpcConnection::half_close(StreamId id) {
  Impl::Stream* const stream = impl_->find(id);
  if (stream == nullptr) return;
  stream->half_closed = true;
  nghttp2_session_resume_data(impl_->session, id);  // This fails harmlessly if the stream was not deferred.
}

void GrpcConnection::cancel(StreamId id) {
  if (impl_->find(id) == nullptr) {
    std::erase_if(impl_->ends, [id](const End& end) { return end.stream == id; });
    return;
  }
  impl_->forget(id);
  nghttp2_submit_rst_stream(impl_->session, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
}

void GrpcConnection::ping() { nghttp2_submit_ping(impl_->session, NGHTTP2_FLAG_NONE, nullptr); }

void GrpcConnection::append_message(std::string& messages, Bytes message) {
  std::array<std::uint8_t, kPrefixSize> prefix{};
  ByteWriter writer(prefix);
  writer.u8(0);  // The message is not compressed.
  writer.u32(static_cast<std::uint32_t>(message.size()));
  messages.append(as_text(prefix)).append(as_text(message));
}

bool GrpcConnection::take_end(End& end) {
  if (impl_->ends.empty()) return false;
  end = impl_->ends.front();
  impl_->ends.erase(impl_->ends.begin());
  return true;
}
bool GrpcConnection::has_ends() const { return !impl_->ends.empty(); }
bool GrpcConnection::is_up() const { return impl_->up; }
std::string_view GrpcConnection::goaway_reason() const { return impl_->goaway_reason; }
bool GrpcConnection::had_too_many_pings() const { return impl_->too_many_pings; }
std::string_view GrpcConnection::failure() const { return impl_->failure; }

}  // namespace shoal::etcd
