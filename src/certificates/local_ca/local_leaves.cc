#include "certificates/local_ca/local_leaves.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/check.h"
#include "base/endpoint.h"
#include "base/hash.h"

namespace shoal::certificates {
namespace {

// With plain ".pem", the leaf of a host named "a.test-key" would pass for the key of "a.test".
constexpr std::string_view kLeafSuffix = ".leaf.pem";
// A file name has at most 255 bytes, which must also hold a hash, the suffix, and the suffix of a temporary file.
constexpr std::size_t kLeafStemSizeMax = 200;

}  // namespace

std::string LocalLeaves::file_of(std::string_view host) {
  // No host begins with "_" or contains "+", so these names cannot collide.
  std::string stem(IpAddress::parse(host) ? "_addresses" : host.substr(0, kLeafStemSizeMax));
  if (stem.starts_with('*')) stem[0] = '_';
  if (host.size() > kLeafStemSizeMax) stem.append("+").append(std::to_string(hash64(as_bytes(host))));
  return stem.append(kLeafSuffix);
}

bool LocalLeaves::is_leaf_file(std::string_view file) { return file.ends_with(kLeafSuffix); }

void LocalLeaves::set_hosts(const std::set<std::string>& hosts, const LocalScope& scope) {
  scope_ = scope;
  for (auto& [file, entry] : entries_) entry.hosts.clear();
  for (const std::string& host : hosts) {
    if (scope.covers(host)) entries_[file_of(host)].hosts.push_back(host);
  }
  for (auto& [file, entry] : entries_) entry.is_forced = entry.is_forced && !entry.hosts.empty();
  std::erase_if(entries_, [](const auto& one) { return one.second.hosts.empty() && !one.second.exists; });
  end_quiet();
}

void LocalLeaves::renew(std::string_view host) {
  const auto found = entries_.find(file_of(host));
  if (found == entries_.end() || found->second.hosts.empty()) return;
  found->second.is_forced = true;
  end_quiet();
}

bool LocalLeaves::is_renewing(std::string_view host) const {
  const auto found = entries_.find(file_of(host));
  return found != entries_.end() && found->second.is_forced;
}

void LocalLeaves::give_up_renewals() {
  for (auto& [file, entry] : entries_) entry.is_forced = false;
}

void LocalLeaves::on_changed(const std::string& file) {
  Entry& entry = entries_[file];
  entry.exists = true;
  entry.known.reset();
  end_quiet();
}

void LocalLeaves::on_new_key() {
  for (auto& [file, entry] : entries_) entry.known.reset();
  end_quiet();
}

void LocalLeaves::on_settled(const std::string& file, std::optional<Certificate> leaf, bool is_new) {
  Entry& entry = entries_[file];
  entry.exists = leaf.has_value();
  entry.known = std::move(leaf);
  entry.is_forced = entry.is_forced && !is_new;
  entry.has_failed = false;
  if (entry.hosts.empty() && !entry.exists) entries_.erase(file);
  end_quiet();
}

void LocalLeaves::on_failed(const std::string& file) {
  const auto found = entries_.find(file);
  if (found == entries_.end()) return;
  found->second.known.reset();
  found->second.is_forced = false;
  found->second.has_failed = true;
  end_quiet();
}

bool LocalLeaves::has_failed(std::string_view host) const {
  const auto found = entries_.find(file_of(host));
  return found != entries_.end() && found->second.has_failed;
}

bool LocalLeaves::has_failures() const {
  return std::any_of(entries_.begin(), entries_.end(), [](const auto& one) { return one.second.has_failed; });
}

std::vector<std::string> LocalLeaves::files_to_examine(std::int64_t now_ms, std::size_t count_max) {
  if (quiet_from_ms_ <= now_ms && now_ms < quiet_until_ms_) return {};
  // A host without any leaf comes first, so that a new route does not wait while thousands of files are examined after
  // a start. A file that has failed comes last, so that it cannot keep the others from being tried.
  enum Urgency : std::uint8_t { kAwaited, kRouted, kUnrouted, kFailed, kUrgencies };
  std::array<std::vector<std::string>, kUrgencies> ranked;
  quiet_from_ms_ = std::numeric_limits<std::int64_t>::min();
  quiet_until_ms_ = std::numeric_limits<std::int64_t>::max();
  for (const auto& [file, entry] : entries_) {
    if (entry.known && step_of(entry, entry.known, now_ms) == Step::kKeep) {
      quiet_from_ms_ = std::max(quiet_from_ms_, entry.known->not_before_ms);
      quiet_until_ms_ = std::min(quiet_until_ms_, entry.known->renew_at_ms());
      continue;
    }
    Urgency urgency = entry.hosts.empty() ? kUnrouted : entry.exists ? kRouted : kAwaited;
    if (entry.has_failed) urgency = kFailed;
    if (entry.is_forced) urgency = kAwaited;
    if (ranked[urgency].size() < count_max) ranked[urgency].push_back(file);
  }
  std::vector<std::string> files;
  for (const auto& some : ranked) files.insert(files.end(), some.begin(), some.end());
  if (!files.empty()) end_quiet();
  files.resize(std::min(files.size(), count_max));
  return files;
}

LocalLeaves::Step LocalLeaves::step_for(const std::string& file, const std::optional<Certificate>& found,
                                        std::int64_t now_ms) const {
  const auto entry = entries_.find(file);
  return entry == entries_.end() ? step_of({}, found, now_ms) : step_of(entry->second, found, now_ms);
}

LocalLeaves::Step LocalLeaves::step_of(const Entry& entry, const std::optional<Certificate>& found,
                                       std::int64_t now_ms) const {
  // A leaf whose route is gone stays until it is due, because the route often returns, for example after a restart.
  const bool is_good =
      found && !entry.is_forced && found->not_before_ms <= now_ms && now_ms < found->renew_at_ms() &&
      std::includes(found->names.begin(), found->names.end(), entry.hosts.begin(), entry.hosts.end()) &&
      std::all_of(found->names.begin(), found->names.end(), [this](const auto& name) { return scope_.covers(name); });
  return is_good ? Step::kKeep : entry.hosts.empty() ? Step::kDelete : Step::kIssue;
}

const std::vector<std::string>& LocalLeaves::hosts_of(const std::string& file) const {
  const auto found = entries_.find(file);
  SHOAL_ASSERT(found != entries_.end());
  return found->second.hosts;
}

}  // namespace shoal::certificates
