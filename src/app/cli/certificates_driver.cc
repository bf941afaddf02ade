#include "app/cli/certificates_driver.h"

#include <utility>

#include "admin/api_error.h"
#include "app/cli/control_exchange.h"
#include "base/backoff.h"
#include "base/safe_text.h"
#include "cli/show/certificates_text.h"

namespace shoal::app {
namespace {

constexpr Duration kCertificatesWait = 10s;  // The proxy repeats its handshakes before it answers.
// An order by HTTP takes seconds, and one by DNS usually a minute or two. It may also have to wait for another order.
constexpr Duration kRenewalWait = 10min;

/// Returns the body of a 200 response. On failure, Error::code is the command's exit code.
Result<std::string> ask_about_certificates(const std::string& socket, admin::ApiPath path, std::string_view body) {
  Result<cli::ControlReply> reply = ask_control(socket, path, body, 0, kCertificatesWait);
  if (!reply.ok()) return Error{exit_code_without_reply(reply.error()), reply.error().message};
  if (reply->status == 200) return std::move(reply->body);
  if (reply->status == 404) return Error{cli::kExitFailed, "the running shoal is too old for this command; restart it"};
  return Error{
      cli::kExitFailed,
      plain_text(
          std::optional(admin::error_from_json(reply->status, reply->body).message).value_or(cli::kNoShoalAnswers))};
}

Result<admin::CertificateTable> list_certificates(const std::string& socket) {
  const Result<std::string> body = ask_about_certificates(socket, "/v1/certificates", {});
  if (!body.ok()) return body.error();
  admin::CertificateTable table;
  if (!admin::from_json(body.value(), table)) return Error{cli::kExitFailed, cli::kNoShoalAnswers};
  return table;
}

cli::Outcome renew_certificate(const std::string& host, cli::Format format, const std::string& socket) {
  const Result<admin::CertificateTable> before = list_certificates(socket);
  if (!before.ok()) return cli::failed(before.error().code, before.error().message);
  const Result<std::string> begun =
      ask_about_certificates(socket, "/v1/certificates/renew", to_json(admin::CertificateRenewal{host}));
  if (!begun.ok()) return cli::failed(begun.error().code, begun.error().message);
  const Instant deadline = time_now() + kRenewalWait;
  for (DoublingWait pause(50ms, 1s); time_now() < deadline; pause_command(pause.take())) {
    const Result<admin::CertificateTable> now = list_certificates(socket);
    if (!now.ok()) return cli::failed(now.error().code, "the proxy has stopped answering: " + now.error().message);
    if (auto outcome = cli::renewal_outcome(host, before.value(), now.value(), format)) return *std::move(outcome);
  }
  return cli::failed(cli::kExitTemporary, "the order is still running; `shoal certificates` will show its result");
}

}  // namespace

cli::Outcome run_certificates(const CertificatesOptions& command, cli::Format format, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  if (command.renews) return renew_certificate(command.host, format, choice.socket);
  const Result<admin::CertificateTable> table = list_certificates(choice.socket);
  if (!table.ok()) return cli::failed(table.error().code, table.error().message);
  return cli::show_certificates(command.host, table.value(), format);
}

}  // namespace shoal::app
