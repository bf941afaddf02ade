#include "app/proxy/certificate_scan.h"

#include "app/proxy/certificate_files.h"
#include "base/packed.h"
#include "proxy/certificate.h"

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
  for (const auto& [file, key_file] : files.found) {
    const Marks marks{reactor::mark_of(file), reactor::mark_of(key_file)};
    const auto before = found_.find(file);
    const bool is_steady = is_hurried || (before != found_.end() && before->second == marks);
    const bool is_read = is_steady && must_read_(file, marks, retries);
    out.put(file);
    out.put_value(marks);
    out.put_value(is_read);
    if (is_read) pack_texts(read_certificate_texts(file, key_file), out);
  }
  return out.take();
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
    Result<std::string> text = reactor::read_file(path, proxy::Bundle::kFileSizeMax);
    if (!text.ok()) return Error{0, text.error().message};
    texts.push_back(std::move(text.value()));
  }
  return texts;
}

}  // namespace shoal::app
