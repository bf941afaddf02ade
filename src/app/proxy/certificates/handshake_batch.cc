#include "app/proxy/certificates/handshake_batch.h"

#include <optional>
#include <utility>

#include "app/common/system_roots.h"
#include "base/saved_text.h"
#include "certificates/handshake/handshake_book.h"
#include "config/private_ranges.h"
#include "proxy/proxy_config.h"
#include "reactor/fs/file.h"
#include "reactor/net/blocking_stream.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// A handshake on this machine takes milliseconds. The rest is for a machine that is overloaded.
constexpr Duration kOwnHandshakeTimeout = 3s;

class OwnHttpsLink final : public certificates::HandshakeLink {
 public:
  explicit OwnHttpsLink(const config::Proxy& settings) : settings_(settings), to_(settings.https.value_or(Endpoint())) {
    if (to_.addr.empty() || to_.addr.is_unspecified()) {
      to_.addr = IpAddress::parse(to_.addr.empty() || to_.addr.is_v4() ? "127.0.0.1" : "::1").value_or(to_.addr);
    }
  }

  bool connect() override {
    if (!stream_.connect(to_, kOwnHandshakeTimeout)) return false;
    const bool needs_header =
        settings_.expects_proxy_protocol && config::is_in(settings_.trusted, stream_.local_address());
    // "UNKNOWN" tells HAProxy to use the connection's own addresses.
    return !needs_header || stream_.send(as_bytes(std::string_view("PROXY UNKNOWN\r\n")));
  }
  void send(Bytes bytes) override { stream_.send(bytes); }
  std::size_t receive(MutableBytes to) override { return stream_.receive(to); }
  [[nodiscard]] bool has_timed_out() const override { return stream_.has_timed_out(); }
  [[nodiscard]] Duration age() const { return stream_.age(); }

 private:
  const config::Proxy& settings_;
  Endpoint to_;
  reactor::BlockingStream stream_;
};

}  // namespace

std::string add_roots_of(const std::string& path, std::string& roots) {
  if (path.empty()) return {};
  const Result<std::string> file = reactor::read_file(path, kPemFileBytesMax);
  if (!file.ok()) return file.error().message;
  const std::string certificates = certificates::certificates_in(file.value());
  roots += certificates;
  if (!certificates.empty()) return {};
  const Result<std::string_view> text = text_from_file(file.value());
  return path + " " + (text.ok() ? "holds no certificate" : text.error().message);
}

std::string HandshakeBatch::run(const config::Config& config,
                                const std::vector<certificates::HandshakeRequest>& requests) {
  certificates::HandshakeJudge::Options options;
  options.has_custom_lines = !config.proxy.lines.empty();
  options.fill_random = &reactor::fill_with_entropy;
  Packer out;
  out.put(add_roots_of(config.proxy.roots_file, options.roots));
  if (const std::optional<SystemRoots> system = read_system_roots()) {
    options.roots += certificates::certificates_in(system->pem);
  }
  add_roots_of(std::string(reactor::environment_variable("SSL_CERT_FILE").value_or("")), options.roots);
  // The remaining roots vouch for their own certificates, but do not tell us which other authorities clients trust.
  options.judges_trust = !options.roots.empty();
  add_roots_of(config.acme.ca_file, options.roots);
  if (config.proxy.ca == config::Ca::kLocal) {
    add_roots_of(proxy::Files(config.proxy.dir).local_ca + "/root.crt", options.roots);
  }
  OwnHttpsLink link(config.proxy);
  certificates::HandshakeJudge judge(std::move(options), link);
  for (const certificates::HandshakeRequest& request : requests) {
    judge.check(request, reactor::wall_clock_ms()).pack(out);
    if (link.age() >= certificates::HandshakeBook::kBatchLasts && !judge.has_met_outage()) break;
  }
  return out.take();
}

HandshakeBatch HandshakeBatch::unpack(std::string_view packed) {
  Unpacker in(packed);
  HandshakeBatch batch{std::string(in.take()), {}};
  while (!in.at_end()) batch.outcomes.push_back(certificates::HandshakeOutcome::unpack(in));
  return batch;
}

}  // namespace shoal::app
