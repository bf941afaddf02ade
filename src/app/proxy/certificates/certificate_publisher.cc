#include "app/proxy/certificates/certificate_publisher.h"

#include <utility>

namespace shoal::app {

class CertificatePublisher::Snapshot final : public Publication {
 public:
  Snapshot(const proxy::Files& files, std::shared_ptr<const certificates::CertificateList> certificates)
      : list(std::move(certificates)), files_(files) {}

  [[nodiscard]] Result<void> save() const override { return save_named_certificates(files_, *list); }
  [[nodiscard]] std::vector<std::string> queries() const override {
    return {"show ssl cert", "show ssl crt-list -n " + files_.crt_list, "show map " + files_.https_map,
            "show ssl crt-list -n " + files_.default_list};
  }
  [[nodiscard]] Result<std::vector<std::string>> commands(std::span<const std::string> replies) const override {
    Result<std::vector<std::string>> out = list->commands(files_.crt_list, replies[0], replies[1]);
    // A host is redirected to HTTPS only while it has a certificate, so the redirects change first.
    auto redirects = route::map_commands(files_.https_map, replies[2], list->hosts_in(replies[1], replies[3]));
    // Ignore errors about the map of HTTP-to-HTTPS redirects, because HAProxy has that map only if proxy.http is set.
    if (redirects.ok() && !redirects->empty()) {
      if (out.ok()) redirects->insert(redirects->end(), out->begin(), out->end());
      return redirects;
    }
    if (out.ok() && out->empty() && !list->has_default_as(replies[3])) {
      return Error{0, "HAProxy has not loaded the change of the default certificate"};
    }
    return out;
  }

  const std::shared_ptr<const certificates::CertificateList> list;

 private:
  const proxy::Files& files_;
};

CertificatePublisher::CertificatePublisher(reactor::Loop& loop, const config::Config& config, const sidecar::Core& core,
                                           LoaderDriver& reloads, const CertificateStore& store,
                                           std::function<void()> on_published)
    : core_(core),
      reloads_(reloads),
      store_(store),
      files_(config.proxy.dir),
      publisher_(loop, config.haproxy, files_.crt_list,
                 {[this] { return std::make_shared<const Snapshot>(files_, store_.list()); }, std::move(on_published),
                  [this] {
                    if (!reloads_.is_loading()) reloads_.request_reload();
                  },
                  [this] { return reloads_.expects_reload(); }}) {
  reloads_.on_lost_files([this] {
    if (store_.list() != nullptr) publisher_.invalidate();
  });
}

void CertificatePublisher::invalidate() {
  reloads_.set_certificates(store_.list());
  publisher_.invalidate();
}

const certificates::CertificateList* CertificatePublisher::published() const {
  const auto* const snapshot = static_cast<const Snapshot*>(publisher_.published());
  return snapshot == nullptr ? nullptr : snapshot->list.get();
}

void CertificatePublisher::add_blockers(admin::Blockers& out) const {
  publisher_.add_blocker(out, "certificates are neither added nor renewed");
}

}  // namespace shoal::app
