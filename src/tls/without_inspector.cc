// Replaces inspector.cc and signature.cc when shoal is built without a TLS library. The names and dates in a chain are
// then still checked.
#include "tls/inspector.h"
#include "tls/signature.h"

namespace shoal::tls {

Inspection inspect(const std::string&, const InspectedStream&, void (*)(MutableBytes)) { return {}; }
bool can_inspect(Bytes) { return false; }
Signature check_signature(const X509Fields&, const X509Fields&) { return Signature::kUnsupported; }

}  // namespace shoal::tls
