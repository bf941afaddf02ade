#include "admin/certificates.h"

#include <array>

#include "admin/json_fields.h"

namespace shoal::admin {

template <typename V>
void visit(V& v, CertificateRow& x) {
  v("host", x.host);
  v("state", x.state);
  v("name", x.name);
  v("source", x.source);
  v("file", x.file);
  v("issuer", x.issuer);
  v("revision", x.revision);
  v("is_default", x.is_default);
  v("expires_ms", x.expires_ms);
  v("renews_ms", x.renews_ms);
  v("fault", x.fault);
  v("fix", x.fix);
  v("order_error", x.order_error);
  v("order_cause", x.order_cause);
  v("is_renewing", x.is_renewing);
}

template <typename V>
void visit(V& v, CertificateRenewal& x) {
  v("host", x.host);
}

std::span<const std::string_view> words_of(CertificateState /*selector*/) {
  static constexpr auto kWords =
      std::to_array<std::string_view>({"valid", "untrusted", "refused", "missing", "unchecked", "unused"});
  static_assert(kWords.size() == static_cast<std::size_t>(CertificateState::kUnknown));
  return kWords;
}

std::string to_json(const CertificateTable& table) { return rows_json("certificates", table.certificates); }

bool from_json(std::string_view text, CertificateTable& out) {
  return read_rows_json(text, "certificates", out.certificates);
}

std::string to_json(const CertificateRenewal& request) { return object_json(request); }

std::string read_request(std::string_view text, CertificateRenewal& out) {
  return read_object_json(text, out) && !out.host.empty() ? "" : R"(the request is not {"host": "HOST"})";
}

}  // namespace shoal::admin
