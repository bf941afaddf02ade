#include "app/proxy/certificates/acme/challenge_server.h"

#include "base/packed.h"
#include "certificates/acme/challenge_request.h"
#include "proxy/proxy_config.h"
#include "reactor/fs/file.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::app {
namespace {

constexpr std::size_t kRequestLineMax = 512;
constexpr std::size_t kAnswerSizeMax = 1024;
/// Once a read has taken this long, the directory is assumed to hang, and new requests get a 503 instead of waiting. A
/// much shorter limit would fail ACME challenges on a network file system that is merely slow.
constexpr Duration kReadingMost = 3s;
// HAProxy opens a connection for each challenge at once, and the kernel's queue keeps them in order. If the queue were
// short, a burst of other requests could crowd out the authority's. This is Linux's default for the longest queue.
constexpr int kChallengeBacklog = 4096;

}  // namespace

ChallengeServer::ChallengeServer(reactor::Loop& loop, const std::string& webroot)
    : directory_(webroot + std::string(proxy::kChallengePath)),
      listener_(loop, *this),
      reading_(loop, [this](const Result<void>& /*read*/) { on_files_read(); }) {
  reading_.set_path(webroot);
}

Result<void> ChallengeServer::listen(const std::string& socket) { return listener_.listen(socket, kChallengeBacklog); }

void ChallengeServer::on_accepted(reactor::UnixConnection& connection) {
  requests_[connection.index()] = {Request::Stage::kArriving, {}};
}

void ChallengeServer::on_gone(reactor::UnixConnection& connection) {
  requests_[connection.index()].stage = Request::Stage::kOver;
}

void ChallengeServer::on_timeout(reactor::UnixConnection& connection) {
  if (requests_[connection.index()].stage == Request::Stage::kArriving) return;
  answer(connection.index(), reactor::stall_error(directory_));
}

void ChallengeServer::on_bytes(reactor::UnixConnection& connection, Bytes bytes) {
  Request& request = requests_[connection.index()];
  if (request.stage != Request::Stage::kArriving) return;
  request.line += as_text(bytes).substr(0, kRequestLineMax - request.line.size());
  if (request.line.find('\n') == std::string::npos && request.line.size() < kRequestLineMax) return;
  if (certificates::challenge_token_in(request.line).empty()) return answer(connection.index(), Error{});
  if (!reactor::may_stall(directory_)) {
    return answer(connection.index(), reactor::read_file(file_for(request), kAnswerSizeMax));
  }
  if (reading_.is_running() && reading_.age() > kReadingMost) {
    return answer(connection.index(), reactor::stall_error(directory_));
  }
  request.stage = Request::Stage::kWaiting;
  if (!reading_.is_running()) read_files();
}

std::string ChallengeServer::file_for(const Request& request) const {
  return directory_ + std::string(certificates::challenge_token_in(request.line));
}

void ChallengeServer::read_files() {
  bool is_needed = false;
  for (Request& request : requests_) {
    if (request.stage != Request::Stage::kWaiting) continue;
    request.stage = Request::Stage::kReading;
    is_needed = true;
  }
  if (!is_needed) return;
  reading_.start_with_output([this] {
    Packer files;
    for (const Request& request : requests_) {
      const Result<std::string> file =
          request.stage == Request::Stage::kReading ? reactor::read_file(file_for(request), kAnswerSizeMax) : Error{};
      files.put_value(file.ok());
      files.put(file.ok() ? file.value() : "");
    }
    return files.take();
  });
}

void ChallengeServer::on_files_read() {
  const std::string output = reading_.take_output();
  Unpacker files(output);
  for (std::uint32_t i = 0; i < requests_.size(); ++i) {
    const bool is_found = files.take_value<bool>();
    const std::string text(files.take());
    if (requests_[i].stage == Request::Stage::kReading) answer(i, is_found ? Result<std::string>(text) : Error{});
  }
  read_files();
}

void ChallengeServer::answer(std::uint32_t index, const Result<std::string>& file) {
  requests_[index].stage = Request::Stage::kOver;
  if (!listener_.at(index).is_open()) return;
  const std::string body = file.ok() ? file.value() : "";
  std::string status = file.ok() ? "200 OK" : "404 Not Found";
  if (!file.ok() && file.error().code == reactor::kStalled) status = "503 Service Unavailable";
  listener_.at(index).finish("HTTP/1.1 " + status +
                             "\r\nContent-Type: text/plain\r\nConnection: close\r\nContent-Length: " +
                             std::to_string(body.size()) + "\r\n\r\n" + body);
}

}  // namespace shoal::app
