// An etcd for unit tests: a store that answers as etcd 3.4.23 does, and the Calls that reach it.
//
// The answers are compared, byte by byte, with vectors/etcd/3.4.23.txt, a recording of the real one. Time comes from
// the test; nothing happens outside of the calls here.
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

/// A copy is a snapshot; to assign it back restores it.
class EtcdStore {
 public:
  struct Answer {
    etcd::Code code = etcd::Code::kOk;
    std::string text;     // Of a refusal.
    std::string message;  // Else.
  };

  std::uint64_t cluster_id = 0xc0ffee;
  std::uint64_t member_id = 0xabcdef;
  std::uint64_t raft_term = 2;

  // By hand, as etcdctl does it.
  void put(std::string_view key, std::string_view value, std::int64_t lease = 0);
  bool remove(std::string_view key);
  void put_unheard(std::string_view key, std::string_view value);  // No watch is told of it.
  /// All of them under one lease, which ends: one revision for all.
  void put_and_expire(std::string_view prefix, const std::vector<std::string>& names);
  void compact(std::int64_t revision);
  /// Leases whose time has come end, each with all its keys in one revision.
  void pass(Instant now);
  /// All leases get their full time once more: a new leader, a restored store.
  void renew(Instant now);

  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] std::int64_t compacted() const { return compacted_; }
  /// Key and value of all below the prefix, without it.
  [[nodiscard]] std::map<std::string, std::string> below(std::string_view prefix) const;
  [[nodiscard]] std::int64_t lease_of(std::string_view key) const;
  [[nodiscard]] std::size_t leases() const { return leases_.size(); }

  /// Range, Put, a Txn as SwapRequest has it, LeaseGrant, LeaseRevoke, LeaseTimeToLive; and one request of
  /// LeaseKeepAlive.
  [[nodiscard]] Answer answer(Instant now, etcd::Method method, Bytes request);

  /// One watch, from its request on.
  struct Watch {
    std::string key, range_end;
    std::int64_t next = 0;
    bool is_created = false;
    bool is_canceled = false;
    bool fragment = false;
    std::deque<std::string> waiting{};
  };
  [[nodiscard]] static Watch open_watch(Bytes request);
  /// Its next answer; false when there is none now.
  [[nodiscard]] bool next_answer(Watch& watch, std::string& message) const;
  /// What is sent now and then where nothing happens.
  [[nodiscard]] std::string progress() const;
  /// Created and canceled at once: no permission, or no valid token.
  [[nodiscard]] std::string refusal_of_watch(std::string_view reason) const;

  std::size_t fragment_bytes = 2u << 20;  // An answer to a watch is cut behind so many.
  std::int64_t revisions_at_once = 1000;  // In one that catches up.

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
  std::vector<Change> history_;  // Of all revisions.
  std::map<std::int64_t, Lease> leases_;
  std::int64_t revision_ = 1;
  std::int64_t compacted_ = 0;
  std::int64_t last_lease_ = 0x1000;
};

/// A connection to a store, or none. Answers come when `run` is called, and not inside any other call.
class EtcdCalls final : public etcd::Calls {
 public:
  explicit EtcdCalls(EtcdStore& store) : store_(&store) {}

  /// Answers what can be answered, until nothing is left to say. REQUIRES: that it ends.
  void run(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  // Weather.
  void connect(bool up);                             // Down: what was sent ends, what was not waits.
  void freeze(bool frozen) { is_frozen_ = frozen; }  // The connection is there, and nobody answers.
  void lose_quorum(bool lost) { is_alone_ = lost; }  // This member answers what it can answer alone.
  void refuse(etcd::Method method, etcd::Code code, std::string_view text);  // The next one.
  void damage_next() { damages_ = true; }                                    // The next answer cannot be decoded.
  void cancel_next_watch(std::string_view reason) { cancel_reason_ = reason; }
  void cut_after(std::size_t answers) { answers_left_ = answers; }  // The connection is lost, and made anew.
  void send_progress();

  [[nodiscard]] std::size_t open() const { return calls_.size(); }
  [[nodiscard]] std::size_t started(etcd::Method method) const;
  [[nodiscard]] std::size_t times_left() const { return times_left_; }
  std::size_t calls_max = 16;
  std::function<void()> after_answer;  // What happens in the cluster meanwhile.

  [[nodiscard]] etcd::CallId start(Instant now, etcd::Method method, Bytes request,
                                   etcd::CallHandler& handler) override;
  void cancel(etcd::CallId call) override;
  void leave_endpoint(Instant now, std::string_view why) override;

 private:
  struct Call {
    etcd::CallId id = 0;
    etcd::Method method{};
    etcd::CallHandler* handler = nullptr;
    std::vector<std::string> requests;  // Not answered yet.
    Instant deadline = kNever;
    bool was_sent = false;
    bool is_lost = false;  // With its connection.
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
