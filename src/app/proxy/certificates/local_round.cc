#include "app/proxy/certificates/local_round.h"

#include <cerrno>
#include <set>

#include "app/proxy/haproxy/proxy_files.h"
#include "base/hash.h"
#include "base/packed.h"
#include "reactor/fs/directory.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// A root that is constrained to 1,000 long domains, the most that proxy.domains allows, has about 350 kB.
constexpr std::size_t kLocalFileSizeMax = std::size_t{1} << 20;

std::uint64_t hash_of_root(const std::string& key, const std::string& certificate,
                           const certificates::LocalScope& scope) {
  Packer all;
  all.put(key);
  all.put(certificate);
  for (const std::string& name : scope.names()) all.put(name);
  return hash64(as_bytes(all.take()));
}

std::optional<std::string> content_if_read(const Result<std::string>& read) {
  return read.ok() ? std::optional(read.value()) : std::nullopt;
}

/// Repairs the root if necessary. Afterwards `signer` is open, unless the round has nothing to sign.
Result<void> settle_root(const LocalRound& round, certificates::LocalSigner& signer, LocalRound::Report& report) {
  const std::string key_file = round.files.local_ca + "/root.key";
  const Result<std::string> read_key = reactor::read_file(key_file, kLocalFileSizeMax);
  // A key that cannot be read may well be intact, and replacing it would break every client that trusts the root.
  if (!read_key.ok() && read_key.error().code != ENOENT) return read_key.error();
  const std::optional<std::string> key = content_if_read(read_key);
  const std::optional<std::string> certificate =
      content_if_read(reactor::read_file(local_root_file(round.files), kLocalFileSizeMax));
  report.root = round.root;
  if (round.batch.empty() && key && certificate && round.root.hash == hash_of_root(*key, *certificate, round.scope) &&
      round.root.not_before_ms <= round.now_ms && round.now_ms < round.root.renew_at_ms) {
    return {};
  }
  const Result<certificates::LocalRoot> opened = signer.open(key_file, key, certificate, round.scope, round.now_ms);
  if (!opened.ok()) return opened.error();
  const certificates::LocalRoot& root = opened.value();
  Result<void> saved;
  // Keep a damaged key, since a person may be able to repair it.
  if (key && *key != root.key) saved = reactor::replace_file(key_file + ".damaged", *key, kPrivateFile);
  if (saved.ok() && key != root.key) saved = reactor::replace_file(key_file, root.key, kPrivateFile);
  if (saved.ok()) saved = update_file(local_root_file(round.files), root.certificate, kPublicFile);
  report.root = {hash_of_root(root.key, root.certificate, round.scope), root.not_before_ms, root.renew_at_ms};
  report.change = root.change;
  report.root_name = root.name;
  return saved;
}

Result<void> settle_leaf(const LocalRound& round, certificates::LocalSigner& signer, LocalRound::FileNews& news) {
  const std::string path = round.files.local_certificates + "/" + news.file;
  // The mark is taken first, so that the next listing notices a change that happens while the file is read.
  news.mark = reactor::mark_of(path);
  news.leaf = signer.inspect(content_if_read(reactor::read_file(path, kLocalFileSizeMax)).value_or(""));
  const certificates::LocalLeaves::Step step = round.leaves.step_for(news.file, news.leaf, round.now_ms);
  if (step == certificates::LocalLeaves::Step::kKeep) return {};
  news.leaf.reset();
  if (step == certificates::LocalLeaves::Step::kDelete) {
    news.event = LocalRound::Event::kDeleted;
    reactor::remove_file(path);
    return reactor::owner_of(path) ? Error{0, "cannot delete " + path} : Result<void>();
  }
  const Result<certificates::LocalLeaf> issued = signer.issue(round.leaves.hosts_of(news.file), round.now_ms);
  if (!issued.ok()) return issued.error();
  if (Result<void> saved = reactor::replace_file(path, issued.value().pem, kPrivateFile); !saved.ok()) return saved;
  news.event = LocalRound::Event::kIssued;
  news.mark = reactor::mark_of(path);
  news.leaf = issued.value().certificate;
  return {};
}

Result<void> list_leaves(const LocalRound& round, LocalRound::Report& report) {
  const std::string& directory = round.files.local_certificates;
  report.directory = reactor::mark_of(directory);
  if (report.directory == round.listed_directory) return {};
  const Result<std::vector<std::string>> listed = reactor::regular_files_in(directory, SIZE_MAX);
  if (!listed.ok()) return listed.error();
  const std::set<std::string> present(listed.value().begin(), listed.value().end());
  const std::string base = directory + "/";
  for (const std::string& file : present) {
    if (!certificates::LocalLeaves::is_leaf_file(file)) continue;
    const reactor::FileMark mark = reactor::mark_of(base + file);
    const auto before = round.marks.find(file);
    if (before != round.marks.end() && before->second == mark) continue;
    report.news.push_back({file, LocalRound::Event::kChanged, mark, {}, {}});
  }
  for (const auto& [file, mark] : round.marks) {
    if (!present.contains(file)) report.news.push_back({file, LocalRound::Event::kMissing, {}, {}, {}});
  }
  return {};
}

}  // namespace

Result<LocalRound::Report> LocalRound::run() const {
  Report report;
  certificates::LocalSigner signer(&reactor::fill_with_entropy);
  Result<void> done = certificates::check_local_signing();
  if (done.ok()) done = make_local_directories(files);
  if (done.ok() && may_list) done = list_leaves(*this, report);
  if (done.ok()) done = settle_root(*this, signer, report);
  if (!done.ok()) return done.error();
  for (const std::string& file : batch) {
    FileNews& news = report.news.emplace_back();
    news.file = file;
    if (const Result<void> settled = settle_leaf(*this, signer, news); !settled.ok()) {
      news.event = Event::kFailed;
      news.fault = settled.error().message;
    }
  }
  return report;
}

std::string LocalRound::Report::pack() const {
  Packer out;
  out.put_value(root);
  out.put_value(change);
  out.put(root_name);
  out.put_value(directory);
  for (const FileNews& one : news) {
    out.put(one.file);
    out.put_value(one.event);
    out.put_value(one.mark);
    out.put(one.fault);
    out.put_value<std::size_t>(one.leaf ? one.leaf->names.size() : 0);
    if (!one.leaf) continue;
    for (const std::string& name : one.leaf->names) out.put(name);
    out.put_value(one.leaf->not_before_ms);
    out.put_value(one.leaf->not_after_ms);
  }
  return out.take();
}

LocalRound::Report LocalRound::Report::unpack(std::string_view bytes) {
  Unpacker in(bytes);
  Report report;
  report.root = in.take_value<RootState>();
  report.change = in.take_value<certificates::RootChange>();
  report.root_name = in.take();
  report.directory = in.take_value<reactor::FileMark>();
  while (!in.at_end()) {
    FileNews& one = report.news.emplace_back();
    one.file = in.take();
    one.event = in.take_value<Event>();
    one.mark = in.take_value<reactor::FileMark>();
    one.fault = in.take();
    const auto count = in.take_value<std::size_t>();
    if (count == 0) continue;
    certificates::Certificate& leaf = one.leaf.emplace();
    while (leaf.names.size() < count) leaf.names.emplace_back(in.take());
    leaf.not_before_ms = in.take_value<std::int64_t>();
    leaf.not_after_ms = in.take_value<std::int64_t>();
  }
  return report;
}

std::string local_root_file(const proxy::Files& files) { return files.local_ca + "/root.crt"; }

Result<void> make_local_directories(const proxy::Files& files) {
  constexpr mode_t kPublicDirectory = 0755;
  const Result<void> made = reactor::make_directory(files.local_ca, kPublicDirectory);
  return made.ok() ? reactor::make_directory(files.local_certificates, kPrivateDirectory) : made;
}

}  // namespace shoal::app
