// Fuzzes the parsers of these files of the proxy: certificates with their private keys, orders.json (the state of ACME
// orders) and lines.json (custom lines for haproxy.cfg). The input is tried both as PEM and as a DER certificate, and
// also as the output of lego, as an authority's directory and as HAProxy's question about a password.
#include <algorithm>
#include <string>
#include <vector>

#include "base/base64.h"
#include "base/check.h"
#include "base/safe_text.h"
#include "certificates/acme/account_exchange.h"
#include "certificates/acme/lego.h"
#include "certificates/acme/lego_output.h"
#include "certificates/acme/order_planner.h"
#include "certificates/acme/wildcard_advice.h"
#include "certificates/certificate_directory.h"
#include "certificates/certificate_list.h"
#include "input.h"
#include "proxy/password_check.h"
#include "proxy/proxy_config.h"
#include "target.h"

namespace {

using namespace shoal;

std::string block(const std::string& label, Bytes der) {
  std::vector<std::uint8_t> base64(base64_size(der.size()));
  ByteWriter writer(base64);
  base64_encode(writer, der);
  return "-----BEGIN " + label + "-----\n" + std::string(as_text(base64)) + "\n-----END " + label + "-----\n";
}

void check_bundle(const std::vector<std::string>& files) {
  const Result<certificates::Bundle> read = certificates::read_bundle(files);
  if (!read.ok()) return;
  const certificates::Bundle& bundle = read.value();
  // The PEM text is sent to HAProxy as the payload of a command, and an empty line would end that payload.
  SHOAL_ASSERT(bundle.pem.find("\n\n") == std::string::npos);
  const certificates::Bundle again = certificates::read_bundle({bundle.pem}).value();
  SHOAL_ASSERT(again.pem == bundle.pem && again.certificate == bundle.certificate);
  const certificates::CertificateList list({{"/copy", bundle}}, bundle.certificate.renew_at_ms());
  const std::string line = list.file_text();
  SHOAL_ASSERT(line.find_first_of("\n\r;[]!#\\") == line.size() - 1);
  for (const std::string& name : bundle.certificate.names) SHOAL_ASSERT(list.find(name) != nullptr);
}

void check_directory(const std::string& text) {
  certificates::CertificateDirectory directory(0);
  directory.add("a.crt", text);
  directory.add("b.crt", block("CERTIFICATE", as_bytes(text)));
  directory.add("c.key", block("PRIVATE KEY", as_bytes(text)));
  for (const auto& [name, completion] : directory.complete({{"a.crt", ""}, {"b.crt", ""}})) {
    if (!completion.pem.empty()) check_bundle({text, completion.pem});
  }
}

/// Gives the input to the registration of an account, as the authority's directory.
void check_registration(const std::string& text) {
  static_cast<void>(certificates::parse_https_url(text));
  certificates::AccountExchange exchange;
  const auto fill = [](MutableBytes out) { std::fill(out.begin(), out.end(), 7); };
  if (!text.starts_with('{') || !exchange.open({"https://ca.test/dir", "a@b.test", "kid", "a2V5", fill}).ok()) return;
  admin::HttpResponse response;
  response.status = 200;
  response.body = text;
  if (!exchange.on_response(response).ok()) return;
  // A URL from the directory must not add a line to the next request.
  const std::string& request = exchange.request().text;
  SHOAL_ASSERT(request.find(" HTTP/1.1\r\n") + 9 == request.find_first_of("\r\n"));
}

void check_orders(const std::string& text) {
  constexpr std::int64_t kNowMs = 1'800'000'000'000;
  certificates::OrderBook book = certificates::OrderBook::from_json(text);
  SHOAL_ASSERT(certificates::OrderBook::from_json(book.to_json()) == book);
  const certificates::OrderOutcome outcome = certificates::read_lego_output(text, certificates::LegoEnd::kFailure);
  SHOAL_ASSERT(outcome.has_failed() && plain_text(outcome.failure.text) == outcome.failure.text);
  static_cast<void>(certificates::is_waiting_out_rate_limit(text));
  static_cast<void>(certificates::account_format_of(text));
  const config::Config config;
  certificates::OrderPlanner planner(config, kNowMs, false);
  const certificates::Holdings holdings{.wanted = {"a.example.com"}, .stored = {}, .damaged = {}, .supplied = {}};
  Rng rng(1);
  planner.prepare(kNowMs, book);
  const certificates::OrderStep step = planner.next_step(kNowMs, holdings, book);
  planner.on_begin(kNowMs, step, book, rng);
  planner.on_end(kNowMs, step, outcome, nullptr, book, rng);
  SHOAL_ASSERT(planner.next_step(kNowMs, holdings, certificates::OrderBook::from_json(book.to_json())).at_ms > kNowMs);
  static_cast<void>(certificates::crowded_domains(kNowMs, book, {}));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = fuzz::copy_of({data, size});
  check_bundle({text});
  check_bundle({block("CERTIFICATE", {data, size}), block("PRIVATE KEY", as_bytes("key"))});
  check_directory(text);
  check_registration(text);
  check_orders(text);
  if (const auto question = proxy::parse_password_question(text)) {
    SHOAL_ASSERT(question->hash.starts_with('$') && question->client.find(' ') == std::string::npos);
  }
  if (const std::optional<proxy::Lines> lines = proxy::lines_from_json(text)) {
    SHOAL_ASSERT(proxy::lines_from_json(proxy::to_json(*lines)).has_value());
    SHOAL_ASSERT(!proxy::config_template({proxy::Files("/state")}, *lines, {"web"}).empty());
  }
  return 0;
}
