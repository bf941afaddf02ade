#include "app/proxy/certificates/certificate_store.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "app/haproxy/haproxy_program.h"
#include "app/proxy/certificates/acme/acme_dir.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/ascii.h"
#include "base/hash.h"
#include "base/utc.h"
#include "certificates/certificate_intake.h"
#include "reactor/fs/directory.h"
#include "reactor/system.h"
#include "route/route.h"

namespace shoal::app {
namespace {

// The list is checked this often for certificates that have expired or become valid. Their validity is given in whole
// seconds.
constexpr Duration kSettleInterval = 1s;
/// This bounds how long a hanging directory can delay the first list of certificates. With a much shorter limit, the
/// first list could lack the certificates of a directory that is merely slow.
constexpr Duration kFirstScanMost = 2s;
// HAProxy loads copies of the certificates. An unused copy is kept for at least this long, which exceeds the time that
// a starting HAProxy needs between reading the crt-list and opening the copy.
constexpr Duration kCopySweepInterval = 30s;
// Rejected files are retried periodically, because a fix such as chmod or freeing disk space does not change a file's
// size or modification time. The interval is long because each retry may run `haproxy -c`.
constexpr Duration kRefusedRetry = 30s;
constexpr std::size_t kHashDigits = 16;

std::string hash_text(std::string_view text) {
  return hex_text(hash64(as_bytes(text)) | std::uint64_t{1} << 63, kHashDigits);
}

/// Returns the copies that a starting HAProxy would open.
std::vector<std::string> listed_copies(const proxy::Files& files) {
  std::vector<std::string> copies = certificates_in(files.crt_list);
  if (std::string copy = saved_default_certificate(files); !copy.empty()) copies.push_back(std::move(copy));
  return copies;
}

}  // namespace

CertificateStore::CertificateStore(reactor::Loop& loop, const config::Config& config, Log* log,
                                   std::function<void()> on_settled)
    : loop_(loop),
      config_(config),
      log_(log),
      on_settled_(std::move(on_settled)),
      files_(config.proxy.dir),
      copying_(loop, [this](const Result<void>& copied) { on_copied(copied); }),
      check_(loop),
      timer_(loop, [this] { on_timer(); }) {
  copying_.set_path(files_.copies);
}

void CertificateStore::start(bool checks_copies) {
  const AcmeDir acme_dir(config_.acme);
  add_scan({config_.proxy.certificates, files_.copies, 2});
  if (!config_.acme.email.empty()) {
    add_scan({acme_dir.certificates, "", 0});
    acme_scan_ = scans_.back().get();
  }
  if (config_.proxy.ca == config::Ca::kLocal) add_scan({files_.local_certificates, "", 0});
  for (const std::string& copy : listed_copies(files_)) {
    if (!copy.starts_with(files_.copies + "/")) continue;
    const std::string id = copy.substr(files_.copies.size() + 1, kHashDigits);
    // A copy can have several lines, and the default certificate's list may name one that has been replaced.
    if (sources_.contains(id)) continue;
    Result<certificates::Bundle> bundle = read_bundle_from(copy, "");
    if (!bundle.ok()) continue;
    Source& source = sources_[id];
    source.copy = checks_copies ? "" : copy;
    // No scan would tell that the certificate is an ordered one if its original is gone.
    for (const std::string& name : bundle->certificate.names) {
      if (acme_scan_ == nullptr || hash_text(acme_dir.file_of(name, ".crt")) != id) continue;
      source.file = acme_dir.file_of(name, ".crt");
      source.found_by = acme_scan_;
    }
    if (checks_copies) {
      candidates_[copy] = {id, std::move(bundle.value())};
    } else {
      accepted_[copy] = std::move(bundle.value());
    }
  }
  first_list_at_ = loop_.now() + kFirstScanMost;
  check_candidates();
}

void CertificateStore::add_scan(CertificateScan::Place place) {
  scans_.push_back(std::make_unique<CertificateScan>(
      loop_, std::move(place),
      [this](const std::string& file, const auto& marks, bool retries) { return must_read(file, marks, retries); },
      [this] { take_scans(); }));
}

void CertificateStore::reread() {
  for (const auto& scan : scans_) scan->hurry();
}

void CertificateStore::close() {
  timer_.stop();
  check_.stop();
  for (const auto& scan : scans_) scan->stop();
}

void CertificateStore::on_timer() {
  if (loop_.now() >= retry_at_) {
    retry_at_ = kNever;
    for (const auto& scan : scans_) scan->retry();
  }
  take_scans();
}

bool CertificateStore::must_read(const std::string& file, const CertificateScan::Marks& marks, bool retries) const {
  const auto source = sources_.find(hash_text(file));
  return source == sources_.end() || source->second.read != marks || (retries && !source->second.fault.empty());
}

void CertificateStore::take_scans() {
  if (is_busy()) return;
  for (const auto& scan : scans_) {
    if (std::optional<CertificateScan::Outcome> outcome = scan->take()) take_scan(*scan, *outcome);
  }
  if (candidates_.empty()) return settle();
  copying_.start([this] {
    for (const auto& [copy, candidate] : candidates_) {
      if (Result<void> written = update_file(copy, candidate.bundle.pem, kPrivateFile); !written.ok()) return written;
    }
    return Result<void>();
  });
}

void CertificateStore::take_scan(const CertificateScan& scan, const CertificateScan::Outcome& outcome) {
  for (const auto& [directory, why] : scan.unreadable()) {
    if (log_ == nullptr || unreadable_.contains(directory)) continue;
    log_->warn("a directory of certificates cannot be read; those loaded from it stay", {{"reason", why}});
  }
  unreadable_.clear();
  for (const auto& one : scans_) unreadable_.insert(one->unreadable().begin(), one->unreadable().end());
  for (const auto& [file, marks] : scan.found()) {
    Source& source = sources_[hash_text(file)];
    source.file = file;
    source.found_by = &scan;
    source.is_missing = false;
  }
  for (const CertificateScan::Reading& reading : outcome.readings) {
    const std::string id = hash_text(reading.file);
    sources_[id].read = reading.marks;
    read_source(id, sources_[id], reading.texts);
  }
  drop_missing(scan, outcome.is_hurried);
}

/// Returns the needed hosts that no valid certificate with an original covers, and the wildcards that would cover them.
std::set<std::string> CertificateStore::names_without_original() const {
  std::set<std::string> covered;
  for (const auto& [id, source] : sources_) {
    const certificates::Bundle* const bundle = accepted(source);
    if (bundle == nullptr || source.found_by == nullptr || !source.found_by->found().contains(source.file)) continue;
    const certificates::Certificate& present = bundle->certificate;
    if (present.is_valid_at(reactor::wall_clock_ms())) covered.insert(present.names.begin(), present.names.end());
  }
  std::set<std::string> out;
  for (const std::string& host : needed_hosts_()) {
    const std::string wildcard = route::wildcard_of(host);
    if (!covered.contains(host) && !covered.contains(wildcard)) out.insert({host, wildcard});
  }
  return out;
}

void CertificateStore::drop_missing(const CertificateScan& scan, bool at_once) {
  std::optional<std::set<std::string>> lacking;
  const auto is_needed = [&](const std::string& name) {
    if (needed_hosts_ && !lacking) lacking = names_without_original();
    return !lacking || lacking->contains(name);
  };
  for (auto next = sources_.begin(); next != sources_.end();) {
    const auto entry = next++;
    Source& source = entry->second;
    const auto hides_it = [&source](const auto& one) {
      return source.file.empty() || source.file.starts_with(one.first);
    };
    // Keep a copy from an earlier run until every directory has been scanned, because its original could be in any of
    // them.
    if (source.found_by == nullptr ? !has_scanned() : source.found_by != &scan) continue;
    if (scan.found().contains(source.file) || std::any_of(unreadable_.begin(), unreadable_.end(), hides_it)) continue;
    // The order that replaces a lost certificate may fail for days.
    if (const certificates::Bundle* const kept = &scan == acme_scan_ ? accepted(source) : nullptr;
        kept != nullptr && std::any_of(kept->certificate.names.begin(), kept->certificate.names.end(), is_needed)) {
      source.fault.clear();
      source.read = {};
      continue;
    }
    // Wait for one more scan, because a file can be briefly missing while it is replaced.
    if (!std::exchange(source.is_missing, true) && !at_once) continue;
    has_changed_ = accepted_.erase(source.copy) > 0 || has_changed_;
    std::erase_if(candidates_, [&entry](const auto& candidate) { return candidate.second.source == entry->first; });
    sources_.erase(entry);
  }
}

bool CertificateStore::has_scanned() const {
  return std::all_of(scans_.begin(), scans_.end(), [](const auto& scan) { return scan->has_answered(); });
}

void CertificateStore::read_source(const std::string& id, Source& source,
                                   const Result<std::vector<std::string>>& texts) {
  Result<certificates::Bundle> bundle = texts.ok() ? certificates::read_bundle(texts.value()) : texts.error();
  if (!bundle.ok()) {
    const bool is_other_file = bundle.error().code == certificates::kNoServerCertificate && source.copy.empty();
    return refuse(source, is_other_file ? "" : bundle.error().message);
  }
  const std::string copy = files_.copies + "/" + id + "-" + hash_text(bundle->pem) + ".pem";
  if (copy == source.copy) return source.fault.clear();
  candidates_[copy] = {id, std::move(bundle.value())};
}

void CertificateStore::on_copied(const Result<void>& copied) {
  copied.ok() ? check_candidates() : give_up_round("cannot be copied: " + copied.error().message);
}

void CertificateStore::check_candidates() {
  if (candidates_.empty()) return settle();
  // Without `httpclient.ssl.verify none`, HAProxy spends most of the check loading the system's CAs, which delays
  // startup.
  std::string text = "global\n    httpclient.ssl.verify none\ndefaults\n    timeout client 1s\nfrontend check\n";
  for (const auto& [copy, candidate] : candidates_) text.append("    bind unix@check ssl crt ").append(copy) += '\n';
  check_file_ = {};
  start_config_check(check_, {.program = config_.haproxy.command.front(), .files = {check_file_.add("check", text)}},
                     [this](const reactor::ProcessResult& answer) { on_checked(answer); });
}

void CertificateStore::on_checked(const reactor::ProcessResult& answer) {
  if (!answer.succeeded()) {
    const std::string_view alerts =
        std::string_view(answer.output).substr(std::min(answer.output.find("[ALERT]"), answer.output.size()));
    const std::size_t refused = std::erase_if(candidates_, [&](const auto& candidate) {
      if (alerts.find(candidate.first) == std::string_view::npos) return false;
      refuse(sources_[candidate.second.source], certificates::certificate_refusal(alerts, candidate.first));
      return true;
    });
    if (refused > 0) return check_candidates();
    return give_up_round("cannot be checked: `haproxy -c` fails with status " + std::to_string(answer.status));
  }
  for (auto& [copy, candidate] : std::exchange(candidates_, {})) {
    Source& source = sources_[candidate.source];
    accepted_.erase(std::exchange(source.copy, copy));
    source.fault.clear();
    const certificates::Certificate& certificate = (accepted_[copy] = std::move(candidate.bundle)).certificate;
    has_changed_ = true;
    if (log_ == nullptr) continue;
    log_->info("certificate is accepted", {{"file", source.file},
                                           {"host", certificate.names.front()},
                                           {"expires", utc_text(certificate.not_after_ms / 1000, '-', 'T')}});
  }
  settle();
}

void CertificateStore::refuse(Source& source, const std::string& fault) {
  source.is_file_to_blame = true;
  if (!fault.empty()) retry_at_ = earlier(retry_at_, loop_.now() + kRefusedRetry);
  if (std::exchange(source.fault, fault) == fault || fault.empty() || log_ == nullptr) return;
  log_->error("a certificate is refused; nothing changes", {{"file", source.file}, {"reason", fault}});
}

void CertificateStore::give_up_round(const std::string& fault) {
  for (const auto& [copy, candidate] : std::exchange(candidates_, {})) {
    refuse(sources_[candidate.source], fault);
    sources_[candidate.source].is_file_to_blame = false;
  }
  settle();
}

void CertificateStore::settle() {
  const bool has_news = std::any_of(scans_.begin(), scans_.end(), [](const auto& scan) { return scan->has_news(); });
  timer_.at(loop_.now() + (has_news ? Duration{} : kSettleInterval));
  if (list_ == nullptr && !has_scanned() && loop_.now() < first_list_at_) return;
  if (loop_.now() >= sweep_at_) sweep_copies();
  const std::int64_t now_ms = reactor::wall_clock_ms();
  if (!std::exchange(has_changed_, false) && now_ms < list_->changes_at_ms()) return;
  list_ = std::make_shared<const certificates::CertificateList>(accepted_, now_ms, config_.proxy.default_certificate);
  on_settled_();
}

void CertificateStore::sweep_copies() {
  sweep_at_ = loop_.now() + kCopySweepInterval;
  const Result<std::vector<std::string>> names = reactor::regular_files_in(files_.copies, SIZE_MAX);
  const Result<std::string> listed = reactor::read_file(files_.crt_list, kStateFileSizeMax);
  if (!names.ok() || !listed.ok()) return;
  std::set<std::string> unused;
  for (const std::string& name : names.value()) unused.insert(files_.copies + "/" + name);
  for (const std::string& copy : certificates::CertificateList::files_in(listed.value())) unused.erase(copy);
  for (const auto& [copy, bundle] : accepted_) unused.erase(copy);
  unused.erase(saved_default_certificate(files_));
  std::set<std::string> old = std::exchange(unused_copies_, unused);
  std::erase_if(old, [&unused](const std::string& copy) { return !unused.contains(copy); });
  if (old.empty()) return;
  copying_.start([&old] {
    for (const std::string& copy : old) reactor::remove_file(copy);
    return Result<void>();
  });
}

const certificates::Bundle* CertificateStore::accepted(const Source& source) const {
  const auto found = accepted_.find(source.copy);
  return found == accepted_.end() ? nullptr : &found->second;
}

const certificates::Certificate* CertificateStore::served(const Source& source) const {
  const auto found = accepted_.find(source.copy);
  return found != accepted_.end() && list_ != nullptr && list_->has_file(source.copy) ? &found->second.certificate
                                                                                      : nullptr;
}

Result<certificates::Bundle> read_bundle_from(const std::string& file, const std::string& key_file) {
  const Result<std::vector<std::string>> texts = read_certificate_texts(file, key_file);
  return texts.ok() ? certificates::read_bundle(texts.value()) : texts.error();
}

Result<void> save_named_certificates(const proxy::Files& files, const certificates::CertificateList& list) {
  const Result<void> saved = update_file(files.crt_list, list.file_text(), kPublicFile);
  return saved.ok() ? update_file(files.https_map, route::map_lines(list.hosts()), kPublicFile) : saved;
}

Result<void> prepare_certificates_for_reload(const proxy::Files& files, const certificates::CertificateList& list) {
  Result<void> saved = reactor::make_directories(files.copies, kPrivateDirectory);
  for (const auto& [copy, pem] : list.contents()) {
    if (saved.ok()) saved = update_file(std::string(copy), pem, kPrivateFile);
  }
  if (!saved.ok() || list.default_file().empty()) return saved;
  return update_file(files.default_list, list.default_file_text(), kPublicFile);
}

Result<void> save_certificate_list(const proxy::Files& files, const certificates::CertificateList& list) {
  if (list.default_file().empty()) reactor::remove_file(files.default_list);
  const Result<void> saved = prepare_certificates_for_reload(files, list);
  return saved.ok() ? save_named_certificates(files, list) : saved;
}

}  // namespace shoal::app
