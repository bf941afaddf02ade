#include "etcd/rule_mirror.h"

#include <algorithm>
#include <utility>

#include "etcd/messages.h"

namespace shoal::etcd {
namespace {

// We wait for 100 to 500 ms before writing a traffic-splitting rule to etcd. The command that set the rule, or another
// sidecar, usually writes it in that time. Without the random delay, all sidecars would write at once.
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
    } else if (const std::string memories = keys_.memory(); key.starts_with(memories)) {
      on_memory(std::string_view(key).substr(memories.size()), change);
      has_news_ = true;
    } else if (const std::string requests = keys_.request(); key.starts_with(requests)) {
      if (!change.removed && change.lease != 0) handlers_.on_request(key.substr(requests.size()), change.lease);
    }
  }
  if (std::exchange(changes_, book_.changes()) != book_.changes()) has_news_ = true;
  if (call_ != 0 || !watcher_.is_current() || !std::exchange(has_news_, false) || changes_ == 0) return;
  // A rule's memory (the record of which application versions existed when the rule was set) is written without delay.
  // No command writes the memory, and this sidecar may have the only copy.
  const bool lacks_memory =
      std::any_of(book_.all().begin(), book_.all().end(),
                  [this](const share::VersionedRule& rule) { return missing_memory(rule).has_value(); });
  const Duration delay = lacks_memory ? Duration{} : kWriteBackAfter + rng_.below(kWriteBackSpread);
  write_at_ = earlier(write_at_, std::max(denied_until_, now + delay));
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
  // Drop this backend's old entry. The entry of a deleted key normally stays until the key is written again, which may
  // never happen. To bound the number of such entries, also drop those whose backend is not in `book_`.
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
  if (!is_hand_written(entry.stored, book_)) return handlers_.merge(with_stored_memory(entry.stored));
  entry.hand_written = as_next_version(entry.stored, book_);
  handlers_.merge(entry.hand_written);
  // A hand-written rule gets the current time as its version, but only in the copy that we write back to etcd. If our
  // watch is lagging, a newer rule may already exist, and in `book_` the current time would wrongly outrank that rule.
  // The write-back is safe, because its compare-and-swap fails in that case.
  entry.hand_written.version = std::max(entry.hand_written.version, unix_ms);
}

const RuleMirror::StoredMemory* RuleMirror::find_memory(std::string_view backend) const {
  for (const StoredMemory& stored : memories_) {
    if (stored.backend == backend) return &stored;
  }
  return nullptr;
}

share::VersionedRule RuleMirror::with_stored_memory(share::VersionedRule rule) const {
  const StoredMemory* const stored = find_memory(rule.backend);
  if (stored != nullptr && stored->value) rule.memory = read_memory_value(rule, *stored->value);
  return rule;
}

void RuleMirror::on_memory(std::string_view backend, const Watcher::Change& change) {
  std::erase_if(memories_, [backend](const StoredMemory& each) { return each.backend == backend; });
  if (change.removed) return;
  StoredMemory& stored = memories_.emplace_back();
  stored.backend = backend;
  if (!change.too_long) stored.value = change.value;
  const Entry* const entry = find(backend);
  if (entry != nullptr && entry->hand_written.version == 0) handlers_.merge(with_stored_memory(entry->stored));
}

std::optional<RuleMirror::Write> RuleMirror::missing_rule(const share::VersionedRule& known) {
  const Entry* const entry = find(known.backend);
  const share::VersionedRule& rule =
      entry != nullptr && entry->hand_written.is_newer_than(known) ? entry->hand_written : known;
  if (entry == nullptr ? rule.text.empty() : entry->is_too_long || !rule.is_newer_than(entry->stored))
    return std::nullopt;
  Write write{keys_.rule(rule.backend), std::nullopt, rule_value(rule)};
  if (entry != nullptr && entry->value) write.expected = *entry->value;
  return write;
}

std::optional<RuleMirror::Write> RuleMirror::missing_memory(const share::VersionedRule& known) {
  const Entry* const entry = find(known.backend);
  if (!known.memory || entry == nullptr || known.is_newer_than(entry->stored)) return std::nullopt;
  const StoredMemory* const stored = find_memory(known.backend);
  if ((stored != nullptr && !stored->value) ||
      with_stored_memory({known.backend, known.version, known.text}).memory == known.memory)
    return std::nullopt;
  Write write{keys_.memory(known.backend), std::nullopt, memory_value(known, *known.memory)};
  if (stored != nullptr && stored->value) write.expected = *stored->value;
  return write;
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
    std::optional<Write> write = missing_rule(known);
    if (!write) write = missing_memory(known);
    if (!write) continue;
    last_written_ = known.backend.view();
    const SwapRequest request{.key = write->key, .expected = write->expected, .value = write->value};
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
