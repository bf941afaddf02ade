#include "app/gossip/ledger_file.h"

#include <cerrno>
#include <utility>

#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr mode_t kLedgerMode = 0600;
constexpr Duration kLedgerRetryAfter = 10s;
constexpr const char* kDamagedSuffix = ".damaged";

}  // namespace

LedgerFile::LedgerFile(reactor::Loop& loop, Log& log, trust::Ledger& ledger, std::string path)
    : loop_(loop),
      log_(log),
      ledger_(ledger),
      path_(std::move(path)),
      pause_(loop, [this] { follow(); }),
      job_(loop, [this](const Result<void>& written) { on_written(written); }) {
  job_.set_path(path_);
}

Result<void> LedgerFile::load() {
  const Result<std::string> bytes = reactor::read_file(path_, trust::Ledger::kFileBytesMax);
  if (!bytes.ok()) {
    if (bytes.error().code == ENOENT || bytes.error().code == ENOTDIR) return {};
    return Error{bytes.error().code, "trust.dir: the revoked tokens cannot be read: " + bytes.error().message};
  }
  const Result<std::size_t> damaged = ledger_.load(bytes.value(), reactor::wall_clock_ms() / 1000);
  if (!damaged.ok()) return Error{0, "trust.dir: " + path_ + " " + damaged.error().message};
  if (damaged.value() == 0) return {};
  log_.error("the file of tokens is damaged, so a revoked token may work again",
             {{"file", path_}, {"lines", damaged.value()}, {"copy", path_ + kDamagedSuffix}});
  static_cast<void>(reactor::replace_file(path_ + kDamagedSuffix, bytes.value(), kLedgerMode));
  return {};
}

void LedgerFile::follow() {
  if (is_saved() || job_.is_running() || pause_.deadline() != kNever) return;
  writing_changes_ = ledger_.file_changes();
  job_.start([this] { return reactor::replace_file(path_, ledger_.file_text(), kLedgerMode); });
}

void LedgerFile::on_written(const Result<void>& written) {
  if (written.ok()) {
    saved_changes_ = writing_changes_;
    error_.clear();
    return follow();
  }
  pause_.at(loop_.now() + kLedgerRetryAfter);
  if (std::exchange(error_, written.error().message) == written.error().message) return;
  log_.warn("the tokens cannot be saved, so a restart may forget revocations", {{"reason", error_}});
}

void LedgerFile::close() {
  // The first job may be writing an older state. When it ends, on_written() starts the second.
  pause_.stop();
  follow();
  for (int jobs = 0; jobs < 2 && job_.is_running(); ++jobs) job_.finish();
}

void LedgerFile::add_findings(std::vector<admin::Finding>& out) const {
  if (!error_.empty()) {
    out.push_back({"trust.dir", "the tokens cannot be saved: " + error_,
                   "revocations are lost if all proxies restart at once",
                   "name a directory that shoal may write, or list the revoked tokens in trust.revoked"});
  }
  if (!reactor::owner_of(path_ + kDamagedSuffix)) return;
  out.push_back({path_, "the file was damaged at a start of the proxy", "a revoked token may work again",
                 "check `shoal token list`, revoke such tokens again, and remove " + path_ + kDamagedSuffix});
}

}  // namespace shoal::app
