#include "app/haproxy/haproxy_look.h"

#include <cerrno>
#include <utility>

#include "haproxy/runtime/reply_texts.h"

namespace shoal::app {
namespace {

constexpr std::size_t kTextMost = 8192;  // The whole answer has 1 to 2 kB.

// The master passes a command that begins with @1 on to its current worker.
HaproxyRequest::Options show_info(bool is_master) {
  return {.line = is_master ? "@1 show info\n" : "show info\n",
          .timeout = HaproxyLook::kTimeout,
          .reply_bytes_max = kTextMost,
          .reserves_buffer = true,
          .is_complete = [](std::string_view text) { return haproxy::pid_in_info(text) > 0; }};
}

}  // namespace

HaproxyLook::HaproxyLook(reactor::Loop& loop, const config::RuntimeSocket& socket, Told told)
    : told_(std::move(told)),
      request_(loop, socket, show_info(socket.is_master), [this](HaproxyRequest::Reply& reply) { on_reply(reply); }) {}

void HaproxyLook::start() {
  failure_.clear();
  request_.start();
}

HaproxyLook::Answer HaproxyLook::not_connected(const Error& why) {
  if (why.code == ENOENT || why.code == ECONNREFUSED || why.code == ENOTDIR) return Answer::kNobody;
  if (why.code == EAGAIN || why.code == ECONNRESET) return Answer::kSilent;  // A full queue; an abrupt listener.
  failure_ = why.message;
  return Answer::kUnreachable;
}

void HaproxyLook::on_reply(const HaproxyRequest::Reply& reply) {
  if (reply.connect_error) return told_(not_connected(*reply.connect_error), 0);
  const pid_t pid = haproxy::pid_in_info(reply.text);
  told_(pid > 0 ? Answer::kHaproxy : Answer::kSilent, pid);
}

}  // namespace shoal::app
