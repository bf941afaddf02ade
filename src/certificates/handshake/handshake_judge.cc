#include "certificates/handshake/handshake_judge.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "certificates/handshake/chain_verdict.h"
#include "tls/inspector.h"

namespace shoal::certificates {
namespace {

using Obstacle = HandshakeOutcome::Obstacle;

constexpr const char* kSeeHaproxyLog = "look for the cause in HAProxy's lines of the proxy's log";
// A client that connects to an address sends no name, so it always gets the default certificate.
constexpr const char* kMakeItTheDefault = "set proxy.default_certificate to this address";

HandshakeOutcome failed_handshake(const char* fault, const char* fix = kSeeHaproxyLog) {
  return {.verdict = {HandshakeVerdict::Kind::kRefused, fault, fix, {}, 0}, .may_be_transient = true};
}

}  // namespace

struct HandshakeJudge::Impl {
  Impl(Options given, HandshakeLink& to)
      : options(std::move(given)), link(to), auditor(std::exchange(options.roots, {})) {}

  HandshakeOutcome shake_hands(const std::string& host, const std::string& expected, std::int64_t now_ms);
  HandshakeOutcome judge(const std::string& host, const std::string& chain, std::int64_t now_ms);

  Options options;
  HandshakeLink& link;
  tls::ChainAuditor auditor;
  // These two hold what one host has shown about the port, so that the rest of the batch need not find it out again.
  std::optional<HandshakeOutcome> outage;
  bool is_port_obstructed = false;
};

HandshakeOutcome HandshakeJudge::Impl::judge(const std::string& host, const std::string& chain, std::int64_t now_ms) {
  const std::vector<tls::X509Fields> certificates = tls::parse_x509_list(as_bytes(chain));
  if (certificates.empty()) {
    return {{HandshakeVerdict::Kind::kUnknown, "shoal cannot read the certificate", "check the host with curl", {}, 0}};
  }
  const tls::ChainAudit audit = auditor.audit(certificates, host, now_ms);
  return {.verdict = chain_verdict(audit, certificates.front(), options.judges_trust),
          .changes_at_ms = audit.changes_at_ms};
}

HandshakeOutcome HandshakeJudge::Impl::shake_hands(const std::string& host, const std::string& expected,
                                                   std::int64_t now_ms) {
  using End = tls::Inspection::End;
  const bool is_address = IpAddress::parse(host).has_value();
  const tls::InspectedStream stream{[this](Bytes bytes) { link.send(bytes); },
                                    [this](MutableBytes to) { return link.receive(to); }};
  const tls::Inspection seen = tls::inspect(is_address ? std::string() : host, stream, options.fill_random);
  switch (seen.end) {
    case End::kComplete: {
      HandshakeOutcome outcome = judge(host, seen.chain, now_ms);
      // HAProxy may be about to replace these certificates. It may also hold another one for a second type of key.
      outcome.may_be_transient = outcome.verdict.kind != HandshakeVerdict::Kind::kAccepted &&
                                 !same_bytes(tls::inside(as_bytes(seen.chain)), tls::inside(as_bytes(expected)));
      if (outcome.may_be_transient && is_address) outcome.verdict.fix = kMakeItTheDefault;
      return outcome;
    }
    case End::kCutOff:
      if (link.has_timed_out()) return outage.emplace(failed_handshake("the proxy does not answer the TLS handshake"));
      if (options.has_custom_lines) break;
      [[fallthrough]];
    case End::kServerFault: return failed_handshake("the proxy breaks off the TLS handshake");
    case End::kNotTls:
      return failed_handshake("the HTTPS port does not speak TLS", "check that only the proxy listens on proxy.https");
    case End::kUnknownName:
      return is_address ? failed_handshake("the proxy has no certificate for clients that connect to an address",
                                           kMakeItTheDefault)
                        : failed_handshake("HAProxy has not loaded a certificate for this host");
    case End::kServerDemands:
    case End::kBeyondLibrary: break;
  }
  is_port_obstructed = seen.end != End::kBeyondLibrary;
  HandshakeOutcome outcome = judge(host, expected, now_ms);
  outcome.obstacle = is_port_obstructed ? Obstacle::kAllHosts : Obstacle::kThisHost;
  return outcome;
}

HandshakeJudge::HandshakeJudge(Options options, HandshakeLink& link)
    : impl_(std::make_unique<Impl>(std::move(options), link)) {}
HandshakeJudge::~HandshakeJudge() = default;

HandshakeOutcome HandshakeJudge::check(const HandshakeRequest& request, std::int64_t now_ms) {
  Impl& my = *impl_;
  if (!my.outage && !my.link.connect()) my.outage = failed_handshake("the HTTPS port accepts no connections");
  if (my.outage) return *my.outage;
  const std::string host = request.host.starts_with('*') ? "shoal-check" + request.host.substr(1) : request.host;
  if (request.skips_handshake || my.is_port_obstructed || !tls::can_inspect(as_bytes(request.chain))) {
    return my.judge(host, request.chain, now_ms);
  }
  return my.shake_hands(host, request.chain, now_ms);
}

bool HandshakeJudge::has_met_outage() const { return impl_->outage.has_value(); }

void HandshakeOutcome::pack(Packer& out) const {
  for (const std::string* const text : {&verdict.fault, &verdict.fix, &verdict.issuer}) out.put(*text);
  out.put_value(verdict.kind);
  out.put_value(verdict.leaf_not_after_ms);
  out.put_value(obstacle);
  out.put_value(may_be_transient);
  out.put_value(changes_at_ms);
}

HandshakeOutcome HandshakeOutcome::unpack(Unpacker& in) {
  HandshakeOutcome out;
  for (std::string* const text : {&out.verdict.fault, &out.verdict.fix, &out.verdict.issuer}) *text = in.take();
  out.verdict.kind = in.take_value<HandshakeVerdict::Kind>();
  out.verdict.leaf_not_after_ms = in.take_value<std::int64_t>();
  out.obstacle = in.take_value<Obstacle>();
  out.may_be_transient = in.take_value<bool>();
  out.changes_at_ms = in.take_value<std::int64_t>();
  return out;
}

std::string certificates_in(std::string_view file) {
  const std::string from_pem = tls::der_list_from_pem(file);
  std::string list;
  for (const tls::X509Fields& one : tls::parse_x509_list(as_bytes(from_pem.empty() ? file : from_pem))) {
    list += as_text(one.raw);
  }
  return list;
}

}  // namespace shoal::certificates
