#include "app/proxy/certificates/certificate_scan.h"

#include <cerrno>

#include "base/hash.h"
#include "certificates/certificate_directory.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// A changed file is read once two consecutive scans find it the same. A much shorter interval would risk reading a
// half-written file, and a longer interval would delay new certificates.
constexpr Duration kScanInterval = 1s;
// The pause between scans grows with the number of files, so that scanning a large directory uses little CPU.
constexpr Duration kScanPausePerFile = 2ms;

void pack_texts(const Result<std::vector<std::string>>& texts, Packer& out) {
  out.put_value<std::size_t>(texts.ok() ? texts.value().size() : 0);
  if (!texts.ok()) return out.put(texts.error().message);
  for (const std::string& text : texts.value()) out.put(text);
}

Result<std::vector<std::string>> unpack_texts(Unpacker& in) {
  std::vector<std::string> texts(in.take_value<std::size_t>());
  if (texts.empty()) return Error{0, std::string(in.take())};
  for (std::string& text : texts) text = in.take();
  return texts;
}

std::uint64_t stamp_of(const CertificateFiles::Directory& directory) {
  Packer all;
  // The stamp also changes every hour, because the choice between intermediates depends on the time.
  all.put_value(reactor::wall_clock_ms() / to_ms(1h));
  for (const std::string& name : directory.names) {
    all.put(name);
    all.put_value(reactor::mark_of(directory.path + "/" + name));
  }
  return hash64(as_bytes(all.take()));
}

struct DirectoryContents {
  explicit DirectoryContents(const CertificateFiles::Directory& directory) {
    certificates::CertificateDirectory index(reactor::wall_clock_ms());
    for (const std::string& name : directory.names) {
      const Result<std::string> text =
          reactor::read_file(directory.path + "/" + name, certificates::Bundle::kFileSizeMax);
      if (text.ok() || text.error().code != EFBIG) index.add(name, text.ok() ? text.value() : "");
    }
    completions = index.complete(directory.key_files);
    has_damaged_file = index.has_damaged_file();
  }

  std::map<std::string, certificates::CertificateDirectory::Completion> completions;
  bool has_damaged_file = false;
};

}  // namespace

CertificateScan::CertificateScan(reactor::Loop& loop, Place place, MustRead must_read, std::function<void()> on_news)
    : loop_(loop),
      place_(std::move(place)),
      must_read_(std::move(must_read)),
      on_news_(std::move(on_news)),
      job_(loop, [this](const Result<void>& scanned) { on_scanned(scanned); }),
      timer_(loop, [this] { start(); }) {
  job_.set_path(place_.directory);
  timer_.at(loop.now());
}

void CertificateScan::hurry() {
  is_hurried_ = retries_ = true;
  if (!job_.is_running() && !has_news()) timer_.at(loop_.now());
}

void CertificateScan::stop() {
  timer_.stop();
  job_.cancel();
  output_.reset();
}

void CertificateScan::start() {
  job_.start_with_output([this] { return scan(is_hurried_, retries_); });
  is_hurried_ = retries_ = false;
}

std::string CertificateScan::scan(bool is_hurried, bool retries) const {
  CertificateFiles files;
  files.search(place_.directory, place_.skipped, place_.depth);
  Packer out;
  out.put_value(is_hurried);
  out.put_value(files.unreadable.size());
  for (const auto& [directory, why] : files.unreadable) {
    out.put(directory);
    out.put(why);
  }
  std::vector<std::uint64_t> stamps;
  out.put_value(files.found.size());
  for (const CertificateFiles::Directory& directory : files.found) {
    out.put(directory.path);
    out.put_value(stamps.emplace_back(stamp_of(directory)));
  }
  for (std::size_t i = 0; i < stamps.size(); ++i) {
    const auto before = stamps_.find(files.found[i].path);
    // A retry counts as a change, because chmod can make a chain file readable without changing its metadata.
    const bool is_changed = retries || before == stamps_.end() || before->second != stamps[i];
    scan_directory(files.found[i], is_changed, is_hurried, retries, out);
  }
  return out.take();
}

void CertificateScan::scan_directory(const CertificateFiles::Directory& directory, bool is_changed, bool is_hurried,
                                     bool retries, Packer& out) const {
  std::optional<DirectoryContents> contents;
  for (const auto& [name, key_name] : directory.key_files) {
    const std::string file = directory.path + "/" + name;
    const std::string key_file = key_name.empty() ? key_name : directory.path + "/" + key_name;
    const auto before = found_.find(file);
    const bool is_known = before != found_.end();
    if (!is_known && !is_changed) continue;  // The last scan found that it is only a part of another file.
    Marks marks{reactor::mark_of(file), reactor::mark_of(key_file), is_known ? before->second.completion : 0};
    const bool is_settled = is_known && before->second == marks && !must_read_(file, marks, retries);
    const certificates::CertificateDirectory::Completion* completion = nullptr;
    if (is_changed || !is_settled) {
      if (!contents) contents.emplace(directory);
      completion = &contents->completions[name];
      if (completion->is_part) continue;
      // A certificate that is in use keeps its chain while the chain's file may be the damaged one.
      const bool keeps_chain = is_settled && completion->pem.empty() && contents->has_damaged_file;
      if (!keeps_chain) marks.completion = completion->pem.empty() ? 0 : hash64(as_bytes(completion->pem));
    }
    const bool is_steady = is_hurried || (is_known && before->second == marks);
    const bool is_read = completion != nullptr && is_steady && must_read_(file, marks, retries);
    out.put(file);
    out.put_value(marks);
    out.put_value(is_read);
    if (!is_read) continue;
    Result<std::vector<std::string>> texts = read_certificate_texts(file, key_file);
    // An authority's key is often locked with a passphrase, or is unreadable for other users.
    if (completion->is_of_authority && !(texts.ok() && certificates::read_blocks(texts->back()).ok())) {
      texts = read_certificate_texts(file, "");
    }
    if (texts.ok() && !completion->pem.empty()) texts->push_back(completion->pem);
    pack_texts(texts, out);
  }
}

void CertificateScan::on_scanned(const Result<void>& scanned) {
  // A scan fails only if its background process was killed.
  if (!scanned.ok()) return timer_.at(loop_.now() + kScanInterval);
  output_ = job_.take_output();
  on_news_();
}

std::optional<CertificateScan::Outcome> CertificateScan::take() {
  if (!output_) return std::nullopt;
  Unpacker in(*output_);
  Outcome outcome{.readings = {}, .is_hurried = in.take_value<bool>()};
  unreadable_.clear();
  for (auto count = in.take_value<std::size_t>(); count > 0; --count) {
    const std::string directory(in.take());
    unreadable_[directory] = in.take();
  }
  stamps_.clear();
  for (auto count = in.take_value<std::size_t>(); count > 0; --count) {
    const std::string directory(in.take());
    stamps_[directory] = in.take_value<std::uint64_t>();
  }
  found_.clear();
  while (!in.at_end()) {
    const std::string file(in.take());
    const Marks marks = found_[file] = in.take_value<Marks>();
    if (in.take_value<bool>()) outcome.readings.push_back({file, marks, unpack_texts(in)});
  }
  output_.reset();
  has_answered_ = true;
  const Duration pause = kScanInterval + kScanPausePerFile * static_cast<std::int64_t>(found_.size());
  timer_.at(loop_.now() + (is_hurried_ ? Duration{} : pause));
  return outcome;
}

Result<std::vector<std::string>> read_certificate_texts(const std::string& file, const std::string& key_file) {
  std::vector<std::string> texts;
  for (const std::string& path : {file, key_file}) {
    if (path.empty()) continue;
    Result<std::string> text = reactor::read_file(path, certificates::Bundle::kFileSizeMax);
    if (!text.ok()) return Error{0, text.error().message};
    texts.push_back(std::move(text.value()));
  }
  return texts;
}

}  // namespace shoal::app
