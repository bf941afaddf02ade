// LocalAuthority is the certificate authority of `shoal proxy --proxy-ca local`. It keeps a root certificate and a
// certificate for each routed host in proxy.dir, where CertificateStore finds them. All file access and all signing
// happen in a background job.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "reactor/loop.h"

namespace shoal::app {

class LocalAuthority {
 public:
  /// Fails if the settings ask for the local authority, but this build cannot provide it.
  [[nodiscard]] static Result<void> check(const config::Config& config);
  /// Creates the authority's directories if the settings ask for it. Call this before CertificateStore first scans
  /// them.
  [[nodiscard]] static Result<void> make_directories(const config::Config& config);

  /// `hosts` returns the routed hosts (names, wildcards and IPv4 addresses), including those that the authority may not
  /// cover. `on_issued` is called after certificate files have changed. Neither is called from within a method of this
  /// class. All references must outlive this object.
  LocalAuthority(reactor::Loop& loop, const config::Config& config, Log& log,
                 std::function<std::set<std::string>()> hosts, std::function<void()> on_issued);
  ~LocalAuthority();

  /// Call this when the hosts or proxy.domains may have changed, and on SIGHUP.
  void wake();
  /// Returns true if the authority may issue a certificate for `host`.
  [[nodiscard]] bool covers(std::string_view host) const;
  /// Issues a new certificate for `host` now, even if its present one is not due for renewal.
  void renew(const std::string& host);
  /// Returns true from renew() until the new certificate has been written, or the attempt has failed.
  [[nodiscard]] bool is_renewing(std::string_view host) const;
  /// Returns true if fault() concerns this host, and not just the certificates of others.
  [[nodiscard]] bool fails_for(std::string_view host) const;
  /// Returns why no certificate can be issued, or an empty string.
  [[nodiscard]] const std::string& fault() const;
  /// Returns true if the authority has replaced its key since the last call of forget_new_key().
  [[nodiscard]] bool has_new_key() const;
  void forget_new_key();
  void close();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace shoal::app
