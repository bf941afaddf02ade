#include "app/proxy/auth/password_server.h"

#include <utility>

#include "reactor/fs/directory.h"

namespace shoal::app {
namespace {

constexpr std::size_t kPasswordQuestionSizeMax = 4096;
constexpr int kPasswordBacklog = 4096;  // This is Linux's default for the longest queue.
constexpr Duration kOverloadReportedFor = 1min;

std::string_view word_for_haproxy(proxy::PasswordAnswer answer) {
  switch (answer) {
    case proxy::PasswordAnswer::kRight: return "right\n";
    case proxy::PasswordAnswer::kWrong: return "wrong\n";
    case proxy::PasswordAnswer::kAgain: return "again\n";
    case proxy::PasswordAnswer::kUnknown: return "\n";  // HAProxy then acts as if shoal were away.
    case proxy::PasswordAnswer::kBusy: break;
  }
  return "busy\n";
}

}  // namespace

PasswordServer::PasswordServer(reactor::Loop& loop, Log& log)
    : loop_(loop),
      log_(log),
      queue_([this](std::uint32_t index, const proxy::PasswordQuestion& question, proxy::PasswordAnswer answer) {
        on_answer(index, question, answer);
      }),
      listener_(loop, *this, kConnectionsMax),
      hashing_(loop, [this](const Result<void>& hashed) { on_hashed(hashed.ok()); }),
      timer_(loop, [this] { advance(); }) {}

void PasswordServer::listen(const std::string& socket) {
  if (listener_.is_open() && reactor::owner_of(socket)) return;
  const Result<void> listens = listener_.listen(socket, kPasswordBacklog, /*advises=*/false);
  listen_fault_ = listens.ok() ? "" : listens.error().message;
  if (!listens.ok()) log_.error("passwords cannot be checked outside HAProxy", {{"reason", listen_fault_}});
}

void PasswordServer::on_accepted(reactor::UnixConnection& connection) { arriving_[connection.index()].emplace(); }

void PasswordServer::on_bytes(reactor::UnixConnection& connection, Bytes bytes) {
  std::optional<std::string>& line = arriving_[connection.index()];
  if (!line) return;
  line->append(as_text(bytes).substr(0, kPasswordQuestionSizeMax - line->size()));
  const std::size_t end = line->find('\n');
  if (end == std::string::npos && line->size() < kPasswordQuestionSizeMax) return;
  std::optional<proxy::PasswordQuestion> question =
      end == std::string::npos ? std::nullopt : proxy::parse_password_question(line->substr(0, end));
  line.reset();
  if (!question) return connection.finish(std::string(word_for_haproxy(proxy::PasswordAnswer::kWrong)));
  connection.wait_until(kNever);  // The queue has the deadline.
  queue_.ask(loop_.now(), connection.index(), std::move(*question));
  advance();
}

void PasswordServer::on_hashed(bool has_result) {
  using Answer = proxy::PasswordAnswer;
  const Answer result = hashing_.take_output() == "right" ? Answer::kRight : Answer::kWrong;
  queue_.finish(loop_.now(), has_result ? result : Answer::kUnknown);
  advance();
}

void PasswordServer::advance() {
  if (const proxy::PasswordQuestion* const next = queue_.start_next(loop_.now())) {
    hashing_.start_with_output([next] { return std::string(proxy::is_right_password(*next) ? "right" : "wrong"); });
  }
  timer_.at(queue_.next_deadline());
}

void PasswordServer::on_answer(std::uint32_t index, const proxy::PasswordQuestion& question,
                               proxy::PasswordAnswer answer) {
  listener_.at(index).finish(std::string(word_for_haproxy(answer)));
  if (answer != proxy::PasswordAnswer::kBusy) return;
  overload_counts_until_ = loop_.now() + kOverloadReportedFor;
  const std::string client = question.client.empty() ? "an unknown address" : question.client;
  overload_ = {"proxy.auth",
               "passwords for " + question.list + " have arrived faster than they are checked, lately from " + client,
               "some of these logins have got 429 in the last minute",
               "if somebody is guessing, restrict the route with the option allow"};
  if (loop_.now() < next_warning_at_) return;
  next_warning_at_ = overload_counts_until_;
  log_.warn("passwords arrive faster than they are checked", {{"auth", question.list}, {"client", client}});
}

void PasswordServer::find_trouble(std::vector<admin::Finding>& out) const {
  if (overload_ && loop_.now() < overload_counts_until_) out.push_back(*overload_);
  if (listen_fault_.empty()) return;
  out.push_back({"proxy.auth", "passwords cannot be checked outside HAProxy: " + listen_fault_,
                 "new logins slow all routes down, or get 503 if their list is long",
                 "remove the cause, and send the proxy SIGHUP"});
}

void PasswordServer::close() {
  listener_.close();
  hashing_.cancel();
  timer_.stop();
}

}  // namespace shoal::app
