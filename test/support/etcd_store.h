// Provides a fake etcd for tests. EtcdStore responds like etcd 3.4.23, and EtcdCalls is a client's connection to it.
//
// A test compares the fake's responses byte for byte with vectors/etcd/3.4.23.txt, which was recorded from a real etcd.
// Nothing runs in the background, and the caller supplies the current time.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/calls.h"

namespace shoal::test {

/// EtcdStore holds the keys and leases. Copy the object to take a snapshot, and assign the copy back to restore it.
class EtcdStore {
 public:
  struct Answer {
    etcd::Code code = etcd::Code::kOk;
    std::string text;     // Holds the error message if `code` is not kOk.
    std::string message;  // Holds the encoded response if `code` is kOk.
  };

  std::uint64_t cluster_id = 0xc0ffee;
  std::uint64_t member_id = 0xabcdef;
  std::uint64_t raft_term = 2;

  // These methods change the store directly, as an operator would with etcdctl.
  void put(std::string_view key, std::string_view value, std::int64_t lease = 0);
  bool remove(std::string_view key);
  void put_unheard(std::string_view key, std::string_view value);  // Writes a key without notifying any watch.
  /// Writes the key `prefix` + name for each name, and then expires their shared lease. All deletions have the same
  /// revision.
  void put_and_expire(std::string_view prefix, const std::vector<std::string>& names);
  void compact(std::int64_t revision);
  /// Expires the leases that are due at `now`. All keys of a lease are deleted in one revision.
  void pass(Instant now);
  /// Resets every lease to its full TTL, as etcd does after a leader election or a restore.
  void renew(Instant now);

  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] std::int64_t compacted() const { return compacted_; }
  /// Returns the keys that start with `prefix`, and their values. The prefix is removed from the keys.
  [[nodiscard]] std::map<std::string, std::string> below(std::string_view prefix) const;
  [[nodiscard]] std::int64_t lease_of(std::string_view key) const;
  [[nodiscard]] std::size_t leases() const { return leases_.size(); }

  /// Handles one request. The supported methods are Range, Put, LeaseGrant, LeaseRevoke, LeaseTimeToLive,
  /// LeaseKeepAlive (a single message) and Txn (only the compare-and-swap that SwapRequest encodes).
  [[nodiscard]] Answer answer(Instant now, etcd::Method method, Bytes request);

  /// Watch holds the server's state for one watch stream.
  struct Watch {
    std::string key, range_end;
    std::int64_t next = 0;
    bool is_created = false;
    bool is_canceled = false;
    bool fragment = false;
    std::deque<std::string> waiting{};
  };
  [[nodiscard]] static Watch open_watch(Bytes request);
  /// Stores the watch's next response in `message`. Returns false if no response is pending.
  [[nodiscard]] bool next_answer(Watch& watch, std::string& message) const;
  /// Returns a progress notification, which etcd sends periodically on an idle watch.
  [[nodiscard]] std::string progress() const;
  /// Returns a response that both creates and cancels a watch. etcd sends this if the client lacks permission or a
  /// valid token.
  [[nodiscard]] std::string refusal_of_watch(std::string_view reason) const;

  // Watch responses larger than this are split into fragments, if the client allows it.
  std::size_t fragment_bytes = 2u << 20;
  std::int64_t revisions_at_once = 1000;  // A watch response contains at most this many revisions.

 private:
  struct Value {
    std::string text;
    std::int64_t created = 0, changed = 0, version = 0, lease = 0;
  };
  using Keys = std::map<std::string, Value, std::less<>>;
  struct Change {
    std::int64_t revision = 0;
    std::string key;
    Value value;
    bool removed = false;
  };
  struct Lease {
    std::int64_t seconds = 0;
    Instant end{};
  };

  [[nodiscard]] std::string header(std::int64_t revision) const;
  [[nodiscard]] std::string header() const { return header(revision_); }
  [[nodiscard]] static std::string encoded(std::string_view key, const Value& value);
  [[nodiscard]] Keys keys_at(std::int64_t revision) const;
  void end_lease(std::int64_t id);
  void cut(Watch& watch, const std::vector<std::string>& events) const;

  [[nodiscard]] Answer range(Bytes request) const;
  [[nodiscard]] Answer put(Bytes request);
  [[nodiscard]] Answer swap(Bytes request);
  [[nodiscard]] Answer grant(Instant now, Bytes request);
  [[nodiscard]] Answer revoke(Bytes request);
  [[nodiscard]] Answer time_to_live(Instant now, Bytes request) const;
  [[nodiscard]] Answer keep_alive(Instant now, Bytes request);

  Keys keys_;
  std::vector<Change> history_;  // Holds the changes, even those of compacted revisions. put_unheard() adds no entry.
  std::map<std::int64_t, Lease> leases_;
  std::int64_t revision_ = 1;
  std::int64_t compacted_ = 0;
  std::int64_t last_lease_ = 0x1000;
};

/// EtcdCalls simulates a client's connection to an EtcdStore. Responses are delivered only from within run().
class EtcdCalls final : public etcd::Calls {
 public:
  explicit EtcdCalls(EtcdStore& store) : store_(&store) {}

  /// Delivers responses until none is pending. An assertion fails if the handlers keep starting new calls forever.
  void run(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  // ---- fault injection
  // Brings the connection up or down. When it goes down, calls that were already sent fail, and unsent calls wait.
  void connect(bool up);
  void freeze(bool frozen) { is_frozen_ = frozen; }  // A frozen etcd keeps the connection open but does not respond.
  void lose_quorum(bool lost) { is_alone_ = lost; }  // Without a quorum, etcd serves only serializable reads.
  // Makes the next call of `method` fail with the given error.
  void refuse(etcd::Method method, etcd::Code code, std::string_view text);
  void damage_next() { damages_ = true; }  // Corrupts the next response so that it cannot be decoded.
  void cancel_next_watch(std::string_view reason) { cancel_reason_ = reason; }
  // Drops the connection after `answers` more responses, and reconnects immediately.
  void cut_after(std::size_t answers) { answers_left_ = answers; }
  void send_progress();

  [[nodiscard]] std::size_t open() const { return calls_.size(); }
  [[nodiscard]] std::size_t started(etcd::Method method) const;
  [[nodiscard]] std::size_t endpoint_switches() const { return times_left_; }
  std::size_t calls_max = 16;
  // This hook runs after each response, so that a test can change the store between two responses.
  std::function<void()> after_answer;

  [[nodiscard]] etcd::CallId start(Instant now, etcd::Method method, Bytes request,
                                   etcd::CallHandler& handler) override;
  void cancel(etcd::CallId call) override;
  void leave_endpoint(Instant now, std::string_view why) override;

 private:
  struct Call {
    etcd::CallId id = 0;
    etcd::Method method{};
    etcd::CallHandler* handler = nullptr;
    std::vector<std::string> requests;  // These requests have not been answered yet.
    Instant deadline = kNever;
    bool was_sent = false;
    bool is_lost = false;  // True if the connection that carried this call was lost.
    bool wants_progress = false;
    EtcdStore::Watch watch;
  };
  [[nodiscard]] Call* find(etcd::CallId id);
  void lose_sent();
  bool serve(Instant now, etcd::CallId id);
  bool end(Instant now, etcd::CallId id, etcd::Code code, std::string_view text);
  bool tell(Instant now, etcd::CallId id, const std::string& message);

  EtcdStore* store_;
  std::vector<Call> calls_;
  std::map<etcd::Method, std::size_t> started_;
  std::map<etcd::Method, std::pair<etcd::Code, std::string>> refusals_;
  etcd::CallId last_ = 0;
  bool is_up_ = true, is_frozen_ = false, damages_ = false, is_alone_ = false;
  std::string cancel_reason_;
  std::size_t answers_left_ = SIZE_MAX;
  std::size_t times_left_ = 0;
};

}  // namespace shoal::test
