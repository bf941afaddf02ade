// CertificatePublisher delivers the certificates that CertificateStore has chosen to HAProxy.
#pragma once

#include <functional>
#include <memory>

#include "app/proxy/certificates/certificate_store.h"
#include "app/proxy/haproxy/loader_driver.h"
#include "app/proxy/haproxy/publisher.h"

namespace shoal::app {

class CertificatePublisher {
 public:
  /// `on_published` is called whenever published() may have changed. All references must outlive this object.
  CertificatePublisher(reactor::Loop& loop, const config::Config& config, const sidecar::Core& core,
                       LoaderDriver& reloads, const CertificateStore& store, std::function<void()> on_published);

  /// Call this when the store's list has changed.
  void invalidate();
  /// Call this after each iteration of the event loop.
  void poll() { publisher_.poll(core_, !reloads_.is_loading()); }
  void close() { publisher_.close(); }

  /// Returns the certificates that HAProxy serves, or null if HAProxy has not confirmed any list yet.
  [[nodiscard]] const certificates::CertificateList* published() const;
  void add_blockers(admin::Blockers& out) const;

 private:
  class Snapshot;

  const sidecar::Core& core_;
  LoaderDriver& reloads_;
  const CertificateStore& store_;
  const proxy::Files files_;
  Publisher publisher_;
};

}  // namespace shoal::app
