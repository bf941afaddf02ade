// Provides stubs that replace client.cc and account_key.cc when shoal is built without a TLS library.
#include "base/check.h"
#include "tls/account_key.h"
#include "tls/client.h"

namespace shoal::tls {
namespace {

Error no_tls() { return {0, "this shoal was built without TLS"}; }

}  // namespace

struct Client::Impl {
  std::string trouble;  // The string stays empty, because open() returns the error.
};

bool is_built_in() { return false; }
std::string description() { return "none; built with -Dtls=disabled"; }
std::vector<std::string> warnings(const Files&, void (*)(MutableBytes)) { return {}; }
Result<void> check(const Files&, void (*)(MutableBytes)) { return no_tls(); }

Result<AccountKey> make_account_key(void (*)(MutableBytes)) { return no_tls(); }
Result<std::string> sign_es256(const AccountKey&, std::string_view, void (*)(MutableBytes)) { return no_tls(); }
Result<std::string> sign_hs256(Bytes, std::string_view) { return no_tls(); }

Client::Client() : impl_(std::make_unique<Impl>()) {}
Client::~Client() = default;
Result<void> Client::open(const Files&, const Options&) { return no_tls(); }
Client::State Client::state() const { return State::kEnded; }
const std::string& Client::trouble() const { return impl_->trouble; }
void Client::on_bytes(Bytes) { SHOAL_ASSERT(false); }
Bytes Client::read() { return {}; }
std::size_t Client::write(Bytes) { return 0; }
void Client::end() {}
Bytes Client::output() const { return {}; }
void Client::sent(std::size_t) {}

}  // namespace shoal::tls
