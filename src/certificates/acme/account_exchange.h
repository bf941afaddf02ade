// AccountExchange registers an ACME account with an external account binding (RFC 8555 section 7.3.4). It writes the
// requests and reads the responses, and does no I/O.
//
// lego 4.9 takes the binding's HMAC key only as a flag, which other users can see in `ps`. shoal therefore registers
// the account itself, and lego then finds the account by its key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/http_client.h"
#include "base/result.h"
#include "tls/account_key.h"

namespace shoal::certificates {

struct HttpsUrl {
  std::string authority;  // Holds the host and the optional port as the URL spells them, for the Host header.
  std::string host;       // An IPv6 address has no brackets here.
  std::uint16_t port = 443;
  std::string target;  // Holds the path and the query.
};
/// Returns nullopt unless `url` has the form https://HOST[:PORT][/PATH] and consists of visible ASCII characters.
[[nodiscard]] std::optional<HttpsUrl> parse_https_url(std::string_view url);

class AccountExchange {
 public:
  /// This is the Error::code if the authority has refused the account. All other errors have the code 0.
  static constexpr int kRefused = -1;
  /// The exchange fails after this many redirects of the directory, or this many rejected nonces.
  static constexpr int kRepeatsMax = 8;

  struct Options {
    std::string server;  // This is the URL of the authority's directory.
    std::string email;
    std::string key_id;
    std::string hmac_base64url;
    void (*fill_random)(MutableBytes) = nullptr;  // Must supply secure random bytes, because the key is made of them.
  };

  struct Request {
    HttpsUrl url;
    std::string text;  // Holds the whole HTTP/1.1 request, which asks the server to close the connection afterwards.
    bool is_head = false;
  };

  /// Makes a new key for the account, and prepares the first request.
  [[nodiscard]] Result<void> open(Options options);
  /// Returns the request to send next. REQUIRES: no call has failed, and the account is not registered yet.
  [[nodiscard]] const Request& request() const { return request_; }
  /// Takes the response to request(). An error ends the exchange.
  [[nodiscard]] Result<void> on_response(const admin::HttpResponse& response);

  [[nodiscard]] bool is_registered() const { return step_ == Step::kRegistered; }
  [[nodiscard]] const std::string& key_pem() const { return key_.pem; }

 private:
  enum class Step : std::uint8_t { kDirectory, kNonce, kAccount, kRegistered };

  [[nodiscard]] Result<void> ask(Step step, const std::string& url, const std::string& body = {});
  [[nodiscard]] Result<void> ask_for_account(std::string_view nonce);
  [[nodiscard]] Result<void> on_directory(const admin::HttpResponse& response);
  [[nodiscard]] Result<void> on_account(const admin::HttpResponse& response);
  [[nodiscard]] Error unexpected(const admin::HttpResponse& response, std::string_view wanted) const;

  Options options_;
  std::vector<std::uint8_t> hmac_;
  tls::AccountKey key_;
  Step step_ = Step::kDirectory;
  Request request_;
  std::string new_nonce_url_;
  std::string new_account_url_;
  int redirects_ = 0;
  int rejected_nonces_ = 0;
};

}  // namespace shoal::certificates
