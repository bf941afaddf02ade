// PeerSync copies the route tables of the other proxies. It polls each peer every few seconds for the changes since
// that peer's last response. It polls at once if the peer reports that its table has changed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/backoff.h"
#include "base/rng.h"
#include "base/time.h"
#include "route/router.h"

namespace shoal::route {

struct PageRequest {
  std::uint64_t table = 0;  // `table` and `after` repeat Page::table and Page::last from the previous response.
  std::uint64_t after = 0;
  bool has_news = false;  // True if the sender's own table has changed, so the receiver should poll the sender.
};

struct Page {
  // A Page is a response with some of a table's changes. Up to this size of `entries`, it fits into one gossip message.
  static constexpr std::size_t kSizeMax = 600;

  // Identifies the responder's route table, and changes at each restart. It is 0 if the responder keeps no routes.
  std::uint64_t table = 0;
  std::uint64_t last = 0;  // This is the sequence number of the last change in `entries`.
  bool has_more = false;
  std::string entries;  // Each line is one route, formatted by entry_line().
};

class PeerSync {
 public:
  // Changes are reported at once, so this interval only bounds the delay if such a report is lost.
  static constexpr Duration kInterval = 5s;
  // At most this many requests are in flight at once, so that a change causes no burst of queries in a large cluster.
  static constexpr std::size_t kRequestsMax = 8;

  /// The caller sends each Request to `node`, and must then call on_answer(), even if no response arrives.
  struct Request {
    std::string node;
    PageRequest page;
  };

  /// `router` must outlive this object.
  PeerSync(Router& router, Rng rng) : router_(router), rng_(rng), table_id_(rng_.next() | 1) {}

  /// Starts polling `node`, the sidecar of another proxy, if it is alive. Forgets it otherwise.
  void on_sidecar(Instant now, std::string_view node, bool is_alive);
  [[nodiscard]] Page answer(Instant now, std::string_view node, const PageRequest& request);
  /// Completes a request. `page` is null if the peer did not respond.
  void on_answer(Instant now, std::int64_t unix_ms, std::string_view node, const Page* page);

  /// Returns the next request to send. Call this until it returns nullopt, after every input, after every change to the
  /// route table, and at next_deadline().
  [[nodiscard]] std::optional<Request> poll(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  /// Returns true if the first poll of some peer has not finished, or if a peer has more pages to send.
  [[nodiscard]] bool is_catching_up() const;

 private:
  struct Peer {
    PageRequest position;
    Instant due{};
    std::uint64_t told_changes = 0;  // This was our table's change count when we last sent this peer a request.
    DoublingWait retry{1s, 30s};
    bool is_asked = false;
    bool has_more = true;
    bool keeps_routes = false;
  };

  Router& router_;
  Rng rng_;
  const std::uint64_t table_id_;
  std::map<std::string, Peer, std::less<>> peers_;
  std::size_t requests_ = 0;
};

}  // namespace shoal::route
