// Replaces issuer.cc when shoal is built without a TLS library. No key can be made or loaded then.
#include "tls/issuer.h"

namespace shoal::tls {
namespace {

Error cannot_issue() { return {0, "cannot be used, because this shoal was built without TLS"}; }

}  // namespace

struct Issuer::Impl {};

Issuer::Issuer(void (*)(MutableBytes)) {}
Issuer::~Issuer() = default;
Result<std::string> Issuer::make_key() { return cannot_issue(); }
Result<void> Issuer::use_key(std::string_view) { return cannot_issue(); }
std::string Issuer::name() const { return {}; }
Result<std::string> Issuer::issue_root(const Terms&) { return cannot_issue(); }
Result<std::string> Issuer::issue_leaf(const Terms&) { return cannot_issue(); }
std::optional<Terms> Issuer::read_root(std::string_view) { return std::nullopt; }
std::optional<Terms> Issuer::read_leaf(std::string_view) { return std::nullopt; }

}  // namespace shoal::tls
