#include "etcd/key_table.h"

#include <iterator>

namespace shoal::etcd {

KeyTable::Key* KeyTable::find(std::string_view name) {
  const auto at = index_.find(name);
  return at == index_.end() || at->second->removed ? nullptr : &*at->second;
}

std::int64_t KeyTable::lease_of(std::string_view name) {
  const Key* const key = find(name);
  return key == nullptr ? 0 : key->lease;
}

bool KeyTable::has_place(std::size_t more_keys, std::size_t more_bytes) const {
  return size_ + more_keys <= limits_.keys_max && bytes_ + more_bytes <= limits_.bytes_max;
}

void KeyTable::put(std::string_view name, std::string_view value, bool created, std::int64_t lease,
                   Revisions revisions) {
  Key* key = find(name);
  const bool too_long = value.size() > limits_.value_bytes_max;
  const std::size_t bytes = too_long ? 0 : value.size();
  if (key != nullptr) {
    const std::size_t before = key->value.size();
    key->lease = lease;
    key->revisions = revisions;
    return set(*key, value, too_long || (bytes > before && !has_place(0, bytes - before)));
  }
  if (name.size() > kNameBytesMax || !has_place(1, name.size() + bytes)) {
    if (created) ++left_out_;
    return;
  }
  if (!created && left_out_ > 0) --left_out_;
  key = &add(name);
  key->lease = lease;
  key->revisions = revisions;
  set(*key, value, too_long);
}

void KeyTable::remove(std::string_view name) {
  if (const auto at = index_.find(name); at != index_.end() && !at->second->removed) {
    remove(at->second, false);
  } else if (left_out_ > 0) {
    --left_out_;
  }
}

KeyTable::Key& KeyTable::add(std::string_view name) {
  ++size_;
  bytes_ += name.size();
  auto at = index_.find(name);
  if (at == index_.end()) {
    const Keys::iterator key = changed_.emplace(changed_.end());
    key->name = name;
    key->is_queued = true;
    at = index_.emplace(key->name, key).first;
  }
  return *at->second;
}

void KeyTable::set(Key& key, std::string_view value, bool too_long) {
  const std::string_view kept = too_long ? std::string_view() : value;
  if (!key.removed && key.was_told && key.too_long == too_long && key.value == kept) return;
  bytes_ += kept.size() - key.value.size();
  key.value = kept;
  key.too_long = too_long;
  key.removed = false;
  if (!key.is_queued) queue(index_.find(key.name)->second);
}

void KeyTable::remove(Keys::iterator key, bool is_missing) {
  --size_;
  bytes_ -= key->name.size() + key->value.size();
  has_removed_ = true;
  if (!key->was_told) {  // The caller never saw this key, so its removal need not be reported.
    index_.erase(key->name);
    changed_.erase(key);
    return;
  }
  key->value.clear();
  key->too_long = false;
  key->removed = true;
  key->is_missing = is_missing;
  if (!key->is_queued) queue(key);
}

void KeyTable::queue(Keys::iterator key) {
  key->is_queued = true;
  changed_.splice(changed_.end(), known_, key);
}

void KeyTable::begin_reading() {
  ++reading_;
  news_ = {};
  seen_ = new_keys_ = new_bytes_ = 0;
}

void KeyTable::read(std::string_view name, std::string_view value, std::int64_t lease, Revisions revisions) {
  Key* const key = find(name);
  bool too_long = value.size() > limits_.value_bytes_max;
  std::size_t bytes = too_long ? 0 : value.size();
  if (key != nullptr) {
    key->reading = reading_;
    key->lease = lease;
    key->revisions = revisions;
    ++seen_;
    if (key->too_long == too_long && key->value == value.substr(0, bytes)) return;
    too_long = too_long || !has_place(0, new_bytes_ + bytes);
    if (too_long) bytes = 0;
  } else {
    bytes += name.size();
    if (name.size() > kNameBytesMax || !has_place(new_keys_ + 1, new_bytes_ + bytes)) return;
    ++new_keys_;
  }
  new_bytes_ += bytes;
  news_.push_back({std::string(name), too_long ? std::string() : std::string(value), too_long, lease, revisions});
}

bool KeyTable::has_read_enough() const { return seen_ == size_ && size_ + new_keys_ >= limits_.keys_max; }

void KeyTable::end_reading(std::size_t total) {
  for (const News& news : news_) {
    Key* const known = find(news.name);
    Key& key = known != nullptr ? *known : add(news.name);
    key.reading = reading_;
    key.lease = news.lease;
    key.revisions = news.revisions;
    set(key, news.value, news.too_long);
  }
  news_ = {};
  has_removed_ = false;
  // `remove` moves keys from `known_` to the end of `changed_`, so this loop can visit a removed key again.
  for (Keys* keys : {&known_, &changed_}) {
    for (auto key = keys->begin(); key != keys->end();) {
      const auto next = std::next(key);
      if (key->reading != reading_ && !key->removed) remove(key, true);
      key = next;
    }
  }
  left_out_ = total > size_ ? total - size_ : 0;
}

const KeyTable::Key* KeyTable::take_change() {
  given_.clear();
  if (changed_.empty()) return nullptr;
  const Keys::iterator key = changed_.begin();
  key->is_queued = false;
  key->was_told = !key->removed;
  if (key->removed) index_.erase(key->name);
  Keys& to = key->removed ? given_ : known_;
  to.splice(to.end(), changed_, key);
  return &*key;
}

}  // namespace shoal::etcd
