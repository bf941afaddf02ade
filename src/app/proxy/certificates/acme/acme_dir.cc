#include "app/proxy/certificates/acme/acme_dir.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "app/proxy/haproxy/proxy_files.h"
#include "certificates/acme/lego.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

// A new certificate's files are written in this order, so that a reader who sees the new NAME.crt finds the others too.
constexpr std::array<std::string_view, 4> kLegoExtensions = {".issuer.crt", ".json", ".key", ".crt"};

/// Returns an empty string if the file is missing, or is no file that lego could have written.
Result<std::string> read_lego_file(const std::string& path) {
  Result<std::string> text = reactor::read_file(path, certificates::Bundle::kFileSizeMax);
  const bool is_absent = !text.ok() && (text.error().code == ENOENT || text.error().code == EFBIG);
  return is_absent ? Result<std::string>("") : text;
}

Result<certificates::Certificate> read_lego_certificate(const std::string& stem, std::string_view name) {
  const Result<std::string> chain = read_lego_file(stem + ".crt");
  const Result<std::string> key = read_lego_file(stem + ".key");
  if (!chain.ok() || !key.ok()) {
    // A file that this user may not read, for example after root has run lego here, can still be replaced.
    const Error& error = chain.ok() ? key.error() : chain.error();
    return Error{error.code == EACCES || error.code == EISDIR ? EINVAL : error.code, error.message};
  }
  if (!reactor::owner_of(stem + ".crt")) return Error{ENOENT, stem + ".crt does not exist"};
  Result<certificates::Bundle> bundle = certificates::read_bundle({chain.value(), key.value()});
  if (!bundle.ok()) return Error{EINVAL, stem + ".crt " + bundle.error().message};
  const std::vector<std::string>& names = bundle->certificate.names;
  if (std::find(names.begin(), names.end(), name) == names.end()) return Error{EINVAL, stem + ".crt has another name"};
  return std::move(bundle->certificate);
}

/// Deletes the files in `directory`, and down to `depth` levels below it.
// NOLINTNEXTLINE(misc-no-recursion): `depth` bounds the recursion.
void remove_files_in(const std::string& directory, int depth) {
  constexpr std::size_t kAcmeEntriesMax = 1000;
  // A link could lead out of the workspace.
  if (reactor::real_path(directory) != directory) return;
  const std::string base = directory + "/";
  if (const auto files = reactor::regular_files_in(directory, kAcmeEntriesMax); files.ok()) {
    for (const std::string& name : files.value()) reactor::remove_file(base + name);
  }
  if (const auto inner = reactor::directories_in(directory, kAcmeEntriesMax); inner.ok() && depth > 0) {
    for (const std::string& name : inner.value()) remove_files_in(base + name, depth - 1);
  }
}

}  // namespace

AcmeDir::AcmeDir(const config::Acme& settings)
    : certificates(settings.dir + "/certificates"),
      webroot(settings.dir + "/challenges"),
      workspace(settings.dir + "/.lego"),
      book_file(settings.dir + "/orders.json"),
      lock_file(settings.dir + "/lock"),
      failure_log(settings.dir + "/last-failure.log"),
      settings_(settings) {}

Result<void> AcmeDir::make_directories() const {
  const Result<void> made = reactor::make_directories(certificates, kPrivateDirectory);
  return made.ok() ? reactor::make_directories(webroot, kPrivateDirectory) : made;
}

std::string AcmeDir::file_of(std::string_view name, std::string_view extension) const {
  return certificates + "/" + certificates::lego_file_stem(name).append(extension);
}

std::string AcmeDir::name_of(std::string_view file) const {
  constexpr std::string_view kExtension = ".crt";
  if (!file.starts_with(certificates + "/") || !file.ends_with(kExtension) || file.ends_with(".issuer.crt")) return {};
  file.remove_prefix(certificates.size() + 1);
  file.remove_suffix(kExtension.size());
  return file.starts_with("_.") ? "*" + std::string(file.substr(1)) : std::string(file);
}

Result<certificates::Certificate> AcmeDir::read_certificate(std::string_view name) const {
  return read_lego_certificate(file_of(name, ""), name);
}

std::string AcmeDir::url_of(std::string_view name) const {
  const Result<std::string> json = read_lego_file(file_of(name, ".json"));
  return json.ok() ? certificates::certificate_url_in(json.value()) : "";
}

Result<void> AcmeDir::remove_certificate(std::string_view name) const {
  std::for_each(kLegoExtensions.rbegin(), kLegoExtensions.rend(),
                [&](std::string_view extension) { reactor::remove_file(file_of(name, extension)); });
  const std::string file = file_of(name, ".crt");
  return reactor::owner_of(file) ? Error{0, file + " cannot be deleted"} : Result<void>();
}

/// lego 4 keeps the key in the subdirectory keys/, and lego 5 beside account.json. If the two places differ, the right
/// key is that of the version which has written account.json. The key is empty if there is no account.
Result<AcmeDir::Account> AcmeDir::read_account(const std::string& root) const {
  const std::string directory = root + "/" + certificates::lego_account_dir(settings_);
  const std::array files = {read_lego_file(directory + "/account.json"),
                            read_lego_file(directory + "/keys/" + settings_.email + ".key"),
                            read_lego_file(directory + "/" + settings_.email + ".key")};
  for (const Result<std::string>& file : files) {
    if (!file.ok()) return file.error();
  }
  const auto is_key = [](const std::string& text) { return text.find("-----END ") != std::string::npos; };
  const certificates::AccountFormat format = certificates::account_format_of(files[0].value());
  const std::string& first = files[format == certificates::AccountFormat::kVersion5 ? 2 : 1].value();
  const std::string& second = files[format == certificates::AccountFormat::kVersion5 ? 1 : 2].value();
  const bool fits_key = format != certificates::AccountFormat::kUnregistered && is_key(first);
  return Account{fits_key ? files[0].value() : certificates::account_to_look_up(settings_), is_key(first)    ? first
                                                                                            : is_key(second) ? second
                                                                                                             : ""};
}

Result<void> AcmeDir::write_account(const std::string& root, const Account& account) const {
  const std::string directory = root + "/" + certificates::lego_account_dir(settings_);
  Result<void> done = reactor::make_directories(directory + "/keys", kPrivateDirectory);
  for (const char* place : {"/keys/", "/"}) {
    if (done.ok()) done = update_file(directory + place + settings_.email + ".key", account.key, kPrivateFile);
  }
  return done.ok() ? update_file(directory + "/account.json", account.json, kPrivateFile) : done;
}

Result<void> AcmeDir::store_account(const Account& account) const {
  // An account cannot be recovered without its key, so the key that is replaced is kept.
  const Result<Account> former = read_account(settings_.dir);
  if (former.ok() && !former.value().key.empty() && former.value().key != account.key) {
    const std::string path = settings_.dir + "/" + certificates::lego_account_dir(settings_) + "/former.key";
    if (Result<void> kept = update_file(path, former.value().key, kPrivateFile); !kept.ok()) return kept;
  }
  return write_account(settings_.dir, account);
}

/// A certificate that is issued but cannot be stored would use up the authority's limits for nothing.
Result<void> AcmeDir::check_room_for_certificate() const {
  constexpr std::size_t kRoomBytes = std::size_t{64} << 10;  // This holds the workspace's files and their copies.
  const std::string probe = certificates + "/.probe";
  Result<void> written = reactor::replace_file(probe, std::string(kRoomBytes, '\n'), kPrivateFile);
  reactor::remove_file(probe);
  return written;
}

Result<bool> AcmeDir::fill_workspace(bool with_account, std::string_view name) const {
  // A proxy that was killed during its first order has left the account here, and a binding may work only once.
  if (const Result<Account> stored = read_account(settings_.dir); stored.ok() && stored.value().key.empty()) {
    static_cast<void>(keep_account());
  }
  empty_workspace();
  const Result<Account> account = with_account ? read_account(settings_.dir) : Account{};
  if (!account.ok()) return account.error();
  const bool has_account = !account.value().key.empty();
  Result<void> done = reactor::make_directories(workspace + "/certificates", kPrivateDirectory);
  if (done.ok()) done = check_room_for_certificate();
  if (done.ok() && has_account) done = write_account(workspace, account.value());
  if (done.ok() && !has_account && !name.empty()) {
    const std::string directory = workspace + "/" + certificates::lego_account_dir(settings_);
    done = reactor::make_directories(directory, kPrivateDirectory);
    if (done.ok()) done = update_file(directory + "/account.json", certificates::kStandInAccount, kPrivateFile);
  }
  if (done.ok() && !name.empty()) {
    const std::string stem = workspace + "/certificates/" + certificates::lego_file_stem(name);
    const Result<std::string> chain = read_lego_file(file_of(name, ".crt"));
    const Result<std::string> json =
        url_of(name).empty() ? certificates::certificate_json_for(name) : read_lego_file(file_of(name, ".json"));
    if (!chain.ok() || !json.ok()) return chain.ok() ? json.error() : chain.error();
    done = update_file(stem + ".crt", chain.value(), kPrivateFile);
    if (done.ok()) done = update_file(stem + ".json", json.value(), kPrivateFile);
  }
  return done.ok() ? Result<bool>(has_account) : done.error();
}

Result<void> AcmeDir::keep_account_key(std::string_view key) const {
  return store_account({certificates::account_to_look_up(settings_), std::string(key)});
}

Result<void> AcmeDir::keep_account() const {
  const Result<Account> account = read_account(workspace);
  if (!account.ok()) return account.error();
  const bool is_registered =
      certificates::account_format_of(account.value().json) != certificates::AccountFormat::kUnregistered;
  return is_registered ? store_account(account.value()) : Result<void>();
}

Result<certificates::Certificate> AcmeDir::keep_certificate(std::string_view name) const {
  const std::string stem = workspace + "/certificates/" + certificates::lego_file_stem(name);
  // fill_workspace() copies no key, so a key means that lego has written a new certificate.
  if (!reactor::owner_of(stem + ".key")) return Error{ENOENT, "lego has written no certificate"};
  Result<certificates::Certificate> certificate = read_lego_certificate(stem, name);
  if (!certificate.ok()) return certificate;
  if (const Result<void> made = make_directories(); !made.ok()) return made.error();
  for (const std::string_view extension : kLegoExtensions) {
    const Result<std::string> text = read_lego_file(stem + std::string(extension));
    if (!text.ok()) return text.error();
    if (text.value().empty()) {
      reactor::remove_file(file_of(name, extension));
    } else if (const Result<void> done = update_file(file_of(name, extension), text.value(), kPrivateFile);
               !done.ok()) {
      return done.error();
    }
  }
  return certificate;
}

void AcmeDir::empty_workspace() const {
  constexpr int kDepthOfAccountKey = 4;
  remove_files_in(reactor::real_path(settings_.dir) + workspace.substr(settings_.dir.size()), kDepthOfAccountKey);
}

}  // namespace shoal::app
