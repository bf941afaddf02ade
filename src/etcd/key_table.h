// The keys that a watcher knows, and of which somebody has yet to be told.
//
// A change takes constant time, a whole reading linear time, whatever stands in the store. Memory is bounded by Limits:
// who is known keeps its place, who is new and finds none is left out and counted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "etcd/revisions.h"

namespace shoal::etcd {

class KeyTable {
 public:
  struct Limits {
    std::size_t keys_max = 0;
    std::size_t value_bytes_max = 0;  // A longer value is kept as too long, without its text.
    std::size_t bytes_max = 0;        // Of all names and values.
  };
  static constexpr std::size_t kNameBytesMax = 1024;  // A longer one is left out.

  struct Key {
    std::string name;
    std::string value;
    bool too_long = false;
    bool removed = false;
    bool is_missing = false;  // With `removed`: a reading did not meet it.
    std::int64_t lease = 0;   // 0: none. Another lease alone is no change.
    Revisions revisions{};    // Likewise.
    // The table's own.
    bool is_queued = false;
    bool was_told = false;
    std::uint32_t reading = 0;  // The last one that it was in.
  };

  KeyTable(const Limits& limits, std::uint64_t seed) : limits_(limits), index_(0, Hash{seed}) {}

  /// The store has this now. `created`: it had no such key before.
  void put(std::string_view name, std::string_view value, bool created, std::int64_t lease = 0,
           Revisions revisions = {});
  void remove(std::string_view name);

  // A whole reading: changes nothing until its end. No `put` and no `remove` between begin and end.
  void begin_reading();
  void read(std::string_view name, std::string_view value, std::int64_t lease = 0, Revisions revisions = {});
  /// All that are known have been seen and no other one finds a place: the rest need not be read.
  [[nodiscard]] bool has_read_enough() const;
  /// The store has `total` keys. Those that the reading did not meet are removed.
  void end_reading(std::size_t total);

  /// The next key that has changed since it was last given, in the order of the changes; nullptr: none. Valid until the
  /// next call of anything here.
  [[nodiscard]] const Key* take_change();

  /// 0: it has none, or there is no such key.
  [[nodiscard]] std::int64_t lease_of(std::string_view name);
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t left_out() const { return left_out_; }
  /// Some are left out, and others have gone since: a reading would find some of them a place.
  [[nodiscard]] bool has_room_again() const { return left_out_ > 0 && has_removed_; }

 private:
  using Keys = std::list<Key>;
  struct Hash {
    std::uint64_t seed;
    std::size_t operator()(std::string_view name) const { return hash64(as_bytes(name), seed); }
  };
  struct News {  // What a reading found to differ.
    std::string name;
    std::string value;
    bool too_long = false;
    std::int64_t lease = 0;
    Revisions revisions{};
  };

  [[nodiscard]] Key* find(std::string_view name);
  [[nodiscard]] bool has_place(std::size_t more_keys, std::size_t more_bytes) const;
  Key& add(std::string_view name);
  void set(Key& key, std::string_view value, bool too_long);
  void remove(Keys::iterator key, bool is_missing);
  void queue(Keys::iterator key);

  Limits limits_;
  Keys known_;    // Told as they are.
  Keys changed_;  // To be told; the oldest change is first.
  Keys given_;    // The removed one that was given last.
  std::unordered_map<std::string_view, Keys::iterator, Hash> index_;
  std::size_t size_ = 0;   // Without those that are removed and not yet told.
  std::size_t bytes_ = 0;  // Theirs.
  std::size_t left_out_ = 0;
  bool has_removed_ = false;  // By the last reading, or since.

  std::uint32_t reading_ = 0;
  std::vector<News> news_;
  std::size_t seen_ = 0;       // Of those that are known.
  std::size_t new_keys_ = 0;   // In `news_`.
  std::size_t new_bytes_ = 0;  // In `news_`.
};

}  // namespace shoal::etcd
