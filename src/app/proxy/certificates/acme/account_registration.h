// AccountRegistration registers an ACME account with an external account binding, on the event loop. It supplies the
// DNS, TCP and TLS for certificates::AccountExchange, which explains why shoal does not leave this to lego.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "reactor/loop.h"

namespace shoal::app {

class AccountRegistration {
 public:
  /// This is the Error::code if the authority has refused the account, and the message is then the type and detail of
  /// its problem document. The code is 0 if the authority could not be reached or understood.
  static constexpr int kRefused = -1;
  static constexpr Duration kTimeLimit = 60s;

  struct Request {
    std::string server;  // This is the URL of the authority's directory.
    std::string email;
    std::string key_id;
    std::string hmac_base64url;
    std::string roots_pem;                       // Holds the CAs that verify the server.
    std::string roots_name = "the list of CAs";  // Identifies those CAs in error messages.
  };
  /// Receives the new account's key as an "EC PRIVATE KEY". It may call start() and stop().
  using Done = std::function<void(const Result<std::string>& account_key_pem)>;

  explicit AccountRegistration(reactor::Loop& loop);
  ~AccountRegistration();

  /// Registers an account, which agrees to the authority's terms. `done` is called once within kTimeLimit, and never
  /// from within start(). A registration that is still running is stopped first.
  void start(Request request, Done done);
  /// Abandons the registration, if one is running. Its `done` is not called.
  void stop();

 private:
  class Attempt;
  void report();

  reactor::Loop& loop_;
  Done done_;
  reactor::Timer report_timer_;  // Fires at the time limit, or as soon as the attempt has ended.
  std::unique_ptr<Attempt> attempt_;
};

}  // namespace shoal::app
