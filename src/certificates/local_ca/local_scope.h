// LocalScope holds the names for which the local authority (proxy.ca) may issue certificates. They become the name
// constraints of its root, which limits the harm if the root's key is stolen. The protection has a gap in clients that
// fall back to a certificate's common name, such as curl: OpenSSL does not apply the constraints to a common name that
// is a wildcard or has no dot.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace shoal::certificates {

class LocalScope {
 public:
  /// `domains` is the setting proxy.domains. If it is empty, the scope is `localhost` and its subdomains.
  explicit LocalScope(const std::vector<std::string>& domains);

  /// `host` is a name, a wildcard or an IP address.
  [[nodiscard]] bool covers(std::string_view host) const;
  /// Returns the domains and addresses, sorted and without duplicates.
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  friend bool operator==(const LocalScope&, const LocalScope&) = default;

 private:
  std::vector<std::string> names_;
};

}  // namespace shoal::certificates
