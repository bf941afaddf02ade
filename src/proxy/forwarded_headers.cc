#include "proxy/forwarded_headers.h"

#include <string>
#include <string_view>

namespace shoal::proxy {

void ForwardedHeaders::write_session_rules(ConfigLines& out) const {
  if (has_fixed_source_) out.line({"tcp-request session set-var(sess.shoal_ip) src,concat()"});
  out.lines({"tcp-request session set-var(sess.shoal_proto) ssl_fc,iif(https,http)",
             "tcp-request session set-var(sess.shoal_port) ssl_fc,iif(443,80)"});
}

void ForwardedHeaders::write_request_rules(ConfigLines& out) const {
  out.line({"# With underscores too: CGI and its heirs cannot tell them from dashes."});
  // One search in all names is cheaper than one in each.
  out.line({"http-request del-header '^(x[-_]forwarded[-_]|x[-_]real[-_]ip$|forwarded$)' -m reg if ",
            has_trusted_ ? "!shoal_trusted " : "", "{ req.hdr_names -i -m reg forwarded|x[-_]real }"});
  // This helper adds a header unless a trusted peer has supplied it. The `del-header` rule above has already removed
  // the values that untrusted peers sent.
  const auto add = [&](std::string_view name, std::string_view value, const std::string& condition = {}) {
    const std::string all = condition + (has_trusted_ ? " !{ req.fhdr(" + std::string(name) + ") -m found }" : "");
    out.line({"http-request add-header ", name, " ", value, all.empty() ? "" : " if", all});
  };
  const std::string_view source = has_fixed_source_ ? "%[var(sess.shoal_ip)]" : "%[src]";
  if (has_trusted_) {
    add("X-Real-IP", "%[req.hdr_ip(X-Forwarded-For,-1)]", " { req.hdr_ip(X-Forwarded-For,-1) -m found }");
    out.line({R"(http-request replace-header X-Forwarded-For (.*) '\1, )", source, "'"});
  }
  add("X-Real-IP", source);
  add("X-Forwarded-For", source);
  add("X-Forwarded-Proto", "%[var(sess.shoal_proto)]");
  add("X-Forwarded-Host", "%[var(txn.shoal_authority)]");
  out.line({"# The port that the client has named, which differs from the listener's behind a port mapping."});
  const std::string names_port = " { var(txn.shoal_authority) -m sub : } { var(txn.shoal_authority) -m reg :[0-9]+$ }";
  constexpr std::string_view kNamedPort = "%[var(txn.shoal_authority),field(-1,:)]";
  if (has_trusted_) {
    add("X-Forwarded-Port", kNamedPort, names_port);
    add("X-Forwarded-Port", "443", " { req.hdr(X-Forwarded-Proto) -i https }");
  }
  add("X-Forwarded-Port", "%[var(sess.shoal_port)]");
  if (!has_trusted_) out.line({"http-request set-header X-Forwarded-Port ", kNamedPort, " if", names_port});
  out.line({"http-request add-header X-Request-ID %[uuid] unless { req.fhdr(X-Request-ID) -m found }"});
}

}  // namespace shoal::proxy
