// AcmeDir reads and writes the files in acme.dir, which has the layout that lego uses:
//
//   accounts/SERVER/EMAIL/     the account and its key
//   certificates/NAME.crt      with NAME.key, NAME.issuer.crt and NAME.json
//   challenges/                the answers to HTTP challenges
//   orders.json, lock          shoal's own files
//
// lego itself never works on these files. It runs in the workspace .lego/, on copies of the account and of one
// certificate, and only good results are copied back. A run that fails or is killed therefore leaves nothing behind
// that could make the next one fail.
//
// All methods block, so they belong in a background job. Those that write require the lock.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "certificates/certificate.h"
#include "config/config.h"

namespace shoal::app {

class AcmeDir {
 public:
  /// `settings` must outlive this object.
  explicit AcmeDir(const config::Acme& settings);

  [[nodiscard]] Result<void> make_directories() const;
  /// Returns the path of the name's file with this extension, such as ".crt".
  [[nodiscard]] std::string file_of(std::string_view name, std::string_view extension) const;
  /// Returns the name whose certificate belongs in `file`, or an empty string if that is no such file.
  [[nodiscard]] std::string name_of(std::string_view file) const;
  /// Fails with ENOENT if the name has no certificate file, and with EINVAL if its files are damaged.
  [[nodiscard]] Result<certificates::Certificate> read_certificate(std::string_view name) const;
  /// Returns the URL from which lego has fetched the name's certificate, or an empty string.
  [[nodiscard]] std::string url_of(std::string_view name) const;
  [[nodiscard]] Result<void> remove_certificate(std::string_view name) const;

  /// Empties the workspace. Then copies the account into it if `with_account`, and the certificate of `name` unless
  /// that is empty. Returns true if the workspace has an account.
  [[nodiscard]] Result<bool> fill_workspace(bool with_account, std::string_view name) const;
  /// Stores the key of a newly registered account.
  [[nodiscard]] Result<void> keep_account_key(std::string_view key) const;
  /// Copies the workspace's account back if lego has registered it.
  [[nodiscard]] Result<void> keep_account() const;
  /// Copies the workspace's certificate back, and returns it. Fails with ENOENT if lego has written no new one.
  [[nodiscard]] Result<certificates::Certificate> keep_certificate(std::string_view name) const;
  void empty_workspace() const;

  const std::string certificates;
  const std::string webroot;
  const std::string workspace;
  const std::string book_file;
  const std::string lock_file;
  const std::string failure_log;  // This file holds lego's output from the last order that failed.

 private:
  struct Account {
    std::string json;
    std::string key;
  };

  [[nodiscard]] Result<void> check_room_for_certificate() const;
  [[nodiscard]] Result<Account> read_account(const std::string& root) const;
  [[nodiscard]] Result<void> write_account(const std::string& root, const Account& account) const;
  [[nodiscard]] Result<void> store_account(const Account& account) const;

  const config::Acme& settings_;
};

}  // namespace shoal::app
