#include "app/cli/certificates_driver.h"

#include <utility>

#include "cli/show/certificates_text.h"

namespace shoal::app {
namespace {

// An order by HTTP takes seconds, and one by DNS usually a minute or two. It may also have to wait for another order.
constexpr Pace kOrderPace{10min, 50ms, 1s};
// A proxy needs some seconds to load its certificates, and to reload a HAProxy that it has adopted.
constexpr Pace kCertificatesLoadPace{30s, 50ms, 500ms};

/// Asks for the renewal once the proxy has finished its start, and returns the certificates as they were before.
Result<admin::CertificateTable> begin_renewal(const std::string& host, Client& client) {
  Result<admin::CertificateTable> before = Error();
  const Result<bool> polled = client.poll(kCertificatesLoadPace, [&] {
    before = client.ask<admin::CertificateTable>(request::kCertificates);
    if (before.ok()) {
      const auto begun = client.call(request::kCertificateRenewal, to_json(admin::CertificateRenewal{host}));
      if (!begun.ok()) before = begun.error();
    }
    return before.ok() || before.error().kind != ErrorKind::kBusy;
  });
  if (!polled.ok()) return polled.error();
  return before;
}

cli::Outcome renew_certificate(const std::string& host, Client& client) {
  const Result<admin::CertificateTable> before = begin_renewal(host, client);
  if (!before.ok()) return cli::failed(before.error());
  const std::string continues = "the order is still running; `shoal certificates` will show its result";
  client.host.say_if_interrupted(continues);
  std::optional<cli::Outcome> outcome;
  const Result<bool> polled = client.poll(kOrderPace, [&]() -> Result<bool> {
    const auto now = client.ask<admin::CertificateTable>(request::kCertificates);
    if (!now.ok()) return now.error();
    outcome = cli::renewal_outcome(host, before.value(), now.value(), client.format);
    return outcome.has_value();
  });
  if (!polled.ok())
    return cli::failed(polled.error().code, "the proxy has stopped answering: " + polled.error().message);
  return outcome.value_or(cli::failed(cli::kExitTemporary, continues));
}

}  // namespace

cli::Outcome run_certificates(const CertificatesOptions& command, Client& client) {
  if (auto failure = client.connect()) return *std::move(failure);
  if (command.renews) return renew_certificate(command.host, client);
  const auto table = client.ask<admin::CertificateTable>(request::kCertificates);
  if (!table.ok()) return cli::failed(table.error());
  return cli::show_certificates(command.host, table.value(), client.format);
}

}  // namespace shoal::app
