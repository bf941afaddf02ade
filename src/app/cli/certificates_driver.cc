#include "app/cli/certificates_driver.h"

#include <utility>

#include "cli/show/certificates_text.h"

namespace shoal::app {
namespace {

// An order by HTTP takes seconds, and one by DNS usually a minute or two. It may also have to wait for another order.
constexpr Pace kOrderPace{10min, 50ms, 1s};

cli::Outcome renew_certificate(const std::string& host, const admin::CertificateTable& before, Client& client) {
  const Result<std::string> begun = client.call(request::kCertificateRenewal, to_json(admin::CertificateRenewal{host}));
  if (!begun.ok()) return cli::failed(begun.error());
  const std::string continues = "the order is still running; `shoal certificates` will show its result";
  client.host.say_if_interrupted(continues);
  std::optional<cli::Outcome> outcome;
  const Result<bool> polled = client.poll(kOrderPace, [&]() -> Result<bool> {
    const auto now = client.ask<admin::CertificateTable>(request::kCertificates);
    if (!now.ok()) return now.error();
    outcome = cli::renewal_outcome(host, before, now.value(), client.format);
    return outcome.has_value();
  });
  if (!polled.ok())
    return cli::failed(polled.error().code, "the proxy has stopped answering: " + polled.error().message);
  return outcome.value_or(cli::failed(cli::kExitTemporary, continues));
}

}  // namespace

cli::Outcome run_certificates(const CertificatesOptions& command, Client& client) {
  if (auto failure = client.connect()) return *std::move(failure);
  const auto table = client.ask<admin::CertificateTable>(request::kCertificates);
  if (!table.ok()) return cli::failed(table.error());
  if (command.renews) return renew_certificate(command.host, table.value(), client);
  return cli::show_certificates(command.host, table.value(), client.format);
}

}  // namespace shoal::app
