// KeyTable is a watcher's local copy of the keys in etcd, with a queue of the changes that the caller has not yet
// taken.
//
// A single change takes constant time and a full read takes linear time, whatever keys etcd contains. `Limits` bounds
// the memory. When the table is full, existing keys stay, and new keys are left out and counted.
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
    std::size_t value_bytes_max = 0;  // A longer value is dropped, and its key is marked `too_long`.
    std::size_t bytes_max = 0;        // This limits the total size of all names and values.
  };
  static constexpr std::size_t kNameBytesMax = 1024;  // A key with a longer name is left out.

  struct Key {
    std::string name;
    std::string value;
    bool too_long = false;
    bool removed = false;
    // True if the key was removed because a full read did not return it. This is meaningful only if `removed` is set.
    bool is_missing = false;
    std::int64_t lease = 0;  // This is 0 if the key has no lease. No change is queued if only the lease differs.
    Revisions revisions{};   // No change is queued if only the revisions differ.
    // The remaining fields are internal to KeyTable.
    bool is_queued = false;
    bool was_told = false;
    std::uint32_t reading = 0;  // This is the number of the last full read that returned the key.
  };

  KeyTable(const Limits& limits, std::uint64_t seed) : limits_(limits), index_(0, Hash{seed}) {}

  /// Records a write to a key. `created` is true if the key did not exist in etcd before the write.
  void put(std::string_view name, std::string_view value, bool created, std::int64_t lease = 0,
           Revisions revisions = {});
  void remove(std::string_view name);

  // Starts a full read, which reloads all keys from etcd. Call `read` for each key and then `end_reading`, which
  // applies the changes. Do not call `put` or `remove` in between.
  void begin_reading();
  void read(std::string_view name, std::string_view value, std::int64_t lease = 0, Revisions revisions = {});
  /// Returns true if the full read can stop early, because it has seen every known key and no more keys fit.
  [[nodiscard]] bool has_read_enough() const;
  /// Applies the full read, and removes the keys that it did not return. `total` is the number of keys in etcd.
  void end_reading(std::size_t total);

  /// Returns the key with the oldest queued change, or nullptr if there is none. The pointer is valid until the next
  /// call of any method.
  [[nodiscard]] const Key* take_change();

  /// Returns 0 if the key has no lease or does not exist.
  [[nodiscard]] std::int64_t lease_of(std::string_view name);
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t left_out() const { return left_out_; }
  /// Returns true if keys were left out and other keys have since been removed, so a new full read could add some.
  [[nodiscard]] bool has_room_again() const { return left_out_ > 0 && has_removed_; }

 private:
  using Keys = std::list<Key>;
  struct Hash {
    std::uint64_t seed;
    std::size_t operator()(std::string_view name) const { return hash64(as_bytes(name), seed); }
  };
  struct News {  // Holds a new or changed key that a full read found.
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
  Keys known_;    // These keys have no queued change.
  Keys changed_;  // These keys wait for `take_change`, oldest change first.
  Keys given_;    // Keeps alive the removed key that `take_change` last returned.
  std::unordered_map<std::string_view, Keys::iterator, Hash> index_;
  std::size_t size_ = 0;   // The count excludes removed keys that are still queued.
  std::size_t bytes_ = 0;  // This is the total size of the keys and values that `size_` counts.
  std::size_t left_out_ = 0;
  bool has_removed_ = false;  // True if a key was removed during or after the last full read.

  std::uint32_t reading_ = 0;
  std::vector<News> news_;
  std::size_t seen_ = 0;       // Counts the known keys that the current full read has returned.
  std::size_t new_keys_ = 0;   // Counts the keys that `news_` will add.
  std::size_t new_bytes_ = 0;  // Counts the bytes that `news_` will add.
};

}  // namespace shoal::etcd
