// Replays bytes recorded from a real etcd, and tests that the client reports the same results however they are split.
#include <algorithm>
#include <fstream>

#include "client_stage.h"
#include "doctest/doctest.h"
#include "etcd/client.h"
#include "etcd/messages.h"
#include "support/source_path.h"

namespace shoal::etcd::recorded_connection_test {
namespace {

using Lines = ClientStage::Lines;

std::vector<std::string> read_recording(const char* name) {
  std::ifstream file(source_path("test/vectors/etcd/") + name);
  REQUIRE(file.good());
  std::vector<std::string> out;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("#")) continue;
    std::string& bytes = out.emplace_back();
    for (std::size_t i = 0; i + 1 < line.size(); i += 2) {
      bytes += static_cast<char>(std::stoi(line.substr(i, 2), nullptr, 16));
    }
  }
  return out;
}

/// Starts the same calls as in the recording, and gives the client each of `pieces` as one read from the socket.
/// Returns the client's callbacks, as lines of the form "CALL_ID: MESSAGE" or "CALL_ID ends: STATUS".
Lines hear(const std::vector<std::string>& pieces) {
  ClientStage stage;
  stage.accepts = false;
  for (const Method method :
       {Method::kWatch, Method::kLeaseGrant, Method::kPut, Method::kPut, Method::kLeaseKeepAlive, Method::kRange}) {
    REQUIRE(stage.start(method, "") != 0);
  }
  stage.settle();
  stage.client.on_connected(stage.now);
  for (const std::string& piece : pieces) {
    stage.client.sent(stage.client.output().size());
    stage.client.on_bytes(stage.now, as_bytes(piece));
  }
  return stage.listener.take();
}

}  // namespace

TEST_CASE("a real etcd is understood however its words are cut") {
  const std::vector<std::string> recorded = read_recording("connection-3.4.23.txt");
  REQUIRE(recorded.size() > 1);
  const Lines whole = hear(recorded);
  REQUIRE(whole.size() == 10);

  // Check the contents of the responses, in the order in which they arrived.
  RangeResponse range;
  REQUIRE(whole[0].starts_with("6: "));
  REQUIRE(decode(as_bytes(whole[0]).subspan(3), range));
  CHECK(range.count == 0);
  LeaseKeepAliveResponse alive;
  REQUIRE(whole[1].starts_with("5: "));
  REQUIRE(decode(as_bytes(whole[1]).subspan(3), alive));
  CHECK(alive.id == 77);
  CHECK(alive.ttl == 0);
  CHECK(whole.back() == "4 ends: 5 etcdserver: requested lease not found");

  // Split everything except the first piece, which holds etcd's HTTP/2 SETTINGS frame. The client sends its requests
  // only after that frame, so a response in the same read would arrive before its request was sent.
  std::string rest;
  for (std::size_t i = 1; i < recorded.size(); ++i) rest += recorded[i];
  std::vector<std::string> bytes = {recorded[0]};
  for (const char byte : rest) bytes.emplace_back(1, byte);
  Lines sorted = whole;
  std::sort(sorted.begin(), sorted.end());
  const auto same = [&](const std::vector<std::string>& pieces) {
    Lines heard = hear(pieces);
    // Ignore the order. The client reports finished calls at the end of each read, so the order depends on the split.
    std::sort(heard.begin(), heard.end());
    return heard == sorted;
  };
  CHECK(same(bytes));
  for (std::size_t cut = 0; cut <= rest.size(); ++cut) {
    CAPTURE(cut);
    REQUIRE(same({recorded[0], rest.substr(0, cut), rest.substr(cut)}));
  }
}

}  // namespace shoal::etcd::recorded_connection_test
