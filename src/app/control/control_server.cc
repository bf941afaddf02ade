#include "app/control/control_server.h"

#include "admin/http_request.h"
#include "app/control/control_socket.h"
#include "app/control/http_server.h"
#include "reactor/fs/file.h"
#include "reactor/net/unix_listener.h"

namespace shoal::app {

struct ControlServer::Impl final : reactor::UnixListenerHandler, admin::ApiResponder {
  /// What a connection of the listener is at.
  struct Slot {
    admin::HttpRequestParser parser;
    std::uint64_t ref = 0;  // Of the request that the handler has; 0 = none.
  };

  Impl(reactor::Loop& l, Log& lg, admin::ApiDispatcher& a)
      : loop(l), log(lg), api(a), listener(l, *this), slots(reactor::UnixListener::kConnectionsMax) {
    for (std::uint32_t i = 0; i < reactor::UnixListener::kConnectionsMax; ++i) slots.emplace_back();
  }

  void on_accepted(reactor::UnixConnection& connection) override {
    Slot& slot = slots[connection.index()];
    slot.parser.reset();
    slot.ref = 0;
  }

  void on_bytes(reactor::UnixConnection& connection, Bytes bytes) override {
    Slot& slot = slots[connection.index()];
    if (slot.ref != 0) return;  // One request a connection: what follows is nobody's.
    switch (slot.parser.on_bytes(bytes)) {
      case admin::HttpRequestParser::State::kReading: return;
      case admin::HttpRequestParser::State::kFailed:
        return connection.finish(admin::http_response(slot.parser.error()));
      case admin::HttpRequestParser::State::kComplete: return dispatch(connection, slot);
    }
  }

  void on_gone(reactor::UnixConnection& connection) override { slots[connection.index()].ref = 0; }

  void on_timeout(reactor::UnixConnection& connection) override {
    Slot& slot = slots[connection.index()];
    if (slot.ref == 0) return;  // Never said what it wants: closed without a word.
    slot.ref = 0;
    connection.finish(admin::http_response({504, "timed out; the cluster may be busy, try again", {}}));
  }

  void dispatch(reactor::UnixConnection& connection, Slot& slot) {
    slot.ref = ++last_ref;
    connection.wait_until(loop.now() + kAnswerMost);
    api.dispatch(slot.parser.endpoint(), {slot.parser.body(), slot.parser.from()}, admin::ApiReply(*this, slot.ref));
  }

  void respond(std::uint64_t ref, int status, std::string_view body, admin::Content content) override {
    for (std::uint32_t i = 0; i < reactor::UnixListener::kConnectionsMax; ++i) {
      if (slots[i].ref != ref) continue;
      slots[i].ref = 0;
      listener.at(i).finish(admin::http_response(status, body, {}, content));
      return;
    }
    if (http != nullptr) http->respond(ref, admin::http_response(status, body, {}, content));
  }

  /// Tries the places in their order; the last one's error.
  Result<void> listen(const std::vector<std::string>& places) {
    Error error;
    for (const std::string& place : places) {
      if (Result<void> done = listener.listen(place); !done.ok()) {
        error = done.error();
        continue;
      }
      log.info("control socket listens", {{"socket", place}});
      return {};
    }
    return error;
  }

  reactor::Loop& loop;
  Log& log;
  admin::ApiDispatcher& api;
  reactor::UnixListener listener;
  FixedVector<Slot> slots;
  std::unique_ptr<HttpServer> http;  // None unless http.bind is set.
  std::uint64_t last_ref = 0;
};

ControlServer::ControlServer(reactor::Loop& loop, Log& log, admin::ApiDispatcher& api)
    : impl_(std::make_unique<Impl>(loop, log, api)) {}

ControlServer::~ControlServer() = default;

Result<void> ControlServer::open(const config::Control& control, std::string_view role, std::uint16_t gossip_port) {
  switch (control.kind) {
    case config::Control::Kind::kOff: return {};
    case config::Control::Kind::kSocket: return impl_->listen({control.socket});
    case config::Control::Kind::kAuto: break;
  }
  // Where the directory cannot be made the socket cannot either, and the abstract name takes its place.
  (void)reactor::make_directory(std::string(kControlDirectory), 0755);
  const Result<void> listens = impl_->listen(default_control_sockets(role, gossip_port));
  if (!listens.ok()) {
    impl_->log.warn("no control socket; shoal members and the like cannot reach this process",
                    {{"error", listens.error().message}});
  }
  return {};
}

Result<void> ControlServer::open_http(const Endpoint& where) {
  Impl& impl = *impl_;
  impl.http = std::make_unique<HttpServer>(
      impl.loop, impl.log,
      [&impl](const admin::ApiEndpoint& endpoint, std::uint64_t from, std::uint64_t ref) {
        impl.api.dispatch(endpoint, {.from = from, .is_public = true}, admin::ApiReply(impl, ref));
      },
      [&impl] { return ++impl.last_ref; });
  return impl.http->listen(where);
}

void ControlServer::close() {
  if (impl_->http != nullptr) impl_->http->close();
  for (auto& slot : impl_->slots) slot.ref = 0;
  impl_->listener.close();
}

const std::string& ControlServer::socket() const { return impl_->listener.name(); }

}  // namespace shoal::app
