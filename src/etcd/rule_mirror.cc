#include "etcd/rule_mirror.h"

#include <algorithm>
#include <utility>

#include "etcd/messages.h"

namespace shoal::etcd {
namespace {

// A command's own write, or another sidecar's, usually comes first.
constexpr Duration kWriteBackAfter = 100ms;
constexpr Duration kWriteBackSpread = 400ms;

Watcher::Options rule_watcher_options(const ShareKeys& keys) {
  Watcher::Options options;
  options.prefix = keys.watched();
  options.keys_max = 4 * share::RuleBook::kCapacity;
  options.denied_pause = RuleMirror::kDeniedPause;
  return options;
}

}  // namespace

RuleMirror::RuleMirror(const ShareKeys& keys, Calls& calls, const share::RuleBook& book, Handlers handlers, Rng rng,
                       Instant now)
    : keys_(keys),
      calls_(calls),
      book_(book),
      handlers_(std::move(handlers)),
      rng_(rng.fork()),
      watcher_(rule_watcher_options(keys), calls, rng.fork(), now) {
  watcher_.start(now);
}

void RuleMirror::set_relays(bool relays) {
  if (std::exchange(relays_, relays) != relays) has_news_ = true;
}

void RuleMirror::update(Instant now, std::uint64_t unix_ms) {
  for (Watcher::Change change; watcher_.take_change(change);) {
    const std::string key = keys_.watched().append(change.key);
    if (const std::string rules = keys_.rule(); key.starts_with(rules)) {
      on_rule(std::string_view(key).substr(rules.size()), change, unix_ms);
      has_news_ = true;
    } else if (const std::string requests = keys_.request(); key.starts_with(requests)) {
      if (!change.removed && change.lease != 0) handlers_.on_request(key.substr(requests.size()), change.lease);
    }
  }
  if (std::exchange(digest_, book_.digest()) != digest_) has_news_ = true;
  if (call_ != 0 || !watcher_.is_current() || !std::exchange(has_news_, false) || digest_ == 0) return;
  write_at_ = earlier(write_at_, std::max(denied_until_, now + kWriteBackAfter + rng_.below(kWriteBackSpread)));
}

std::int64_t RuleMirror::revision_of(std::string_view backend, std::uint64_t version) const {
  const auto is_it = [&](const Entry& entry) { return entry.backend == backend && entry.stored.version == version; };
  if (std::none_of(entries_.begin(), entries_.end(), is_it)) return 0;
  return watcher_.revisions_of(keys_.rule(backend).substr(keys_.watched().size())).modified;
}

RuleMirror::Entry* RuleMirror::find(std::string_view backend) {
  for (Entry& entry : entries_) {
    if (entry.backend == backend) return &entry;
  }
  return nullptr;
}

void RuleMirror::on_rule(std::string_view backend, const Watcher::Change& change, std::uint64_t unix_ms) {
  const Entry* const before = find(backend);
  const bool had_rule = before != nullptr && !before->stored.text.empty();
  // Deleted keys that could not be written again stay here, so the book bounds them.
  std::erase_if(entries_, [&](const Entry& each) {
    return each.backend == backend || (!each.value && book_.find(each.backend) == nullptr);
  });
  if (change.removed && (change.is_missing || !had_rule)) return;
  Entry& entry = entries_.emplace_back();
  entry.backend = backend;
  entry.is_too_long = change.too_long;
  if (!change.removed) entry.value = change.value;
  const std::string wrong =
      change.too_long ? "the rule is too long" : read_rule_value(backend, change.value, entry.stored);
  if (!wrong.empty()) {
    entry.stored = {};
    return handlers_.on_bad_value(keys_.rule(backend), change.value, wrong);
  }
  if (!is_hand_written(entry.stored, book_)) return handlers_.merge(entry.stored);
  entry.hand_written = as_next_version(entry.stored, book_);
  handlers_.merge(entry.hand_written);
  // The time counts only once etcd has confirmed that the value is still there: this sidecar may lag behind.
  entry.hand_written.version = std::max(entry.hand_written.version, unix_ms);
}

void RuleMirror::on_deadline(Instant now) {
  watcher_.on_deadline(now);
  if (now >= write_at_) write_next(now);
}

void RuleMirror::write_next(Instant now) {
  write_at_ = kNever;
  if (!relays_ || !watcher_.is_current()) {
    has_news_ = relays_;
    return end_pass(kNever);
  }
  for (const share::VersionedRule& known : book_.all()) {
    if (known.backend.view() <= last_written_) continue;
    const Entry* const entry = find(known.backend);
    const share::VersionedRule& rule =
        entry != nullptr && entry->hand_written.is_newer_than(known) ? entry->hand_written : known;
    if (entry == nullptr ? rule.text.empty() : entry->is_too_long || !rule.is_newer_than(entry->stored)) continue;
    last_written_ = rule.backend.view();
    const std::string key = keys_.rule(rule.backend);
    const std::string value = rule_value(rule);
    SwapRequest request{.key = key, .expected = {}, .value = value};
    if (entry != nullptr && entry->value) request.expected = *entry->value;
    call_ = calls_.start(now, Method::kTxn, as_bytes(encode(request)), *this);
    if (call_ != 0) return;
    break;
  }
  if (last_written_.empty()) return retry_.reset();
  end_pass(now + kWriteBackAfter + retry_.next(rng_));
}

void RuleMirror::end_pass(Instant next_at) {
  last_written_.clear();
  write_at_ = next_at;
}

void RuleMirror::on_end(Instant now, CallId /*call*/, const CallEnd& end) {
  call_ = 0;
  if (end.code == Code::kOk) return write_next(now);
  if (end.code == Code::kPermissionDenied) denied_until_ = now + rng_.jittered(kDeniedPause);
  end_pass(std::max(denied_until_, now + kWriteBackAfter + retry_.next(rng_)));
}

}  // namespace shoal::etcd
