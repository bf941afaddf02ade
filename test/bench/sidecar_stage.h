// SidecarStage runs a sidecar in virtual time against an in-memory HAProxy that responds instantly. While `counts` is
// true, callgrind counts the sidecar's instructions, but never those of the fake HAProxy.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "announce/codec.h"
#include "bench/counted.h"
#include "sidecar/sidecar.h"
#include "support/fake_haproxy.h"

namespace shoal::bench {

class SidecarStage {
 public:
  struct Reply {
    std::uint64_t ref = 0;
    std::vector<std::uint8_t> payload;
  };
  struct Asked {
    std::uint64_t token = 0;
    std::string node;
    std::vector<std::uint8_t> payload;
  };

  /// `looks` is the interval at which the sidecar reads HAProxy's whole server table.
  SidecarStage(std::uint32_t members_max, Duration looks)
      : sidecar_(options(members_max, looks), {}, Rng(5), now), out_(1, haproxy::SessionOptions{}, {}) {
    tell([&] { sidecar_.on_deadline(now, out_); });
  }

  /// Calls `input`, which passes an event to the sidecar, then runs the resulting exchange with HAProxy to completion.
  template <typename F>
  void tell(const F& input) {
    give(input);
    drain();
    while (!inputs_.empty()) {
      const std::function<void()> next = inputs_.front();
      inputs_.pop_front();
      give(next);
      drain();
    }
  }
  /// Advances the clock to `end`, and fires the sidecar's timers on the way.
  void run_until(Instant end) {
    while (sidecar_.next_deadline() <= end) {
      now = std::max(now, sidecar_.next_deadline());
      tell([&] { sidecar_.on_deadline(now, out_); });
    }
    now = end;
  }

  void meet(std::string_view node, const Endpoint& gossip) {
    tell([&] { sidecar_.on_member(now, {node, gossip, MemberStatus::kAlive, true, true, {}}, out_); });
  }
  void hear(const sidecar::Query& query) {
    tell([&] { sidecar_.on_query(now, query, out_); });
  }
  void hear_answer(std::uint64_t token, std::string_view from, Bytes payload) {
    tell([&] { sidecar_.on_solicit_answer(now, token, from, payload, out_); });
  }

  std::size_t serving() { return haproxy_.serving("shoal"); }
  std::uint64_t looks() const { return looks_; }

  bool counts = false;
  Instant now{};
  std::vector<Reply> replies;  // Collects the sidecar's responses to queries.
  std::deque<Asked> asked;     // Collects the queries in which the sidecar asks a task to announce itself.

 private:
  static sidecar::Options options(std::uint32_t members_max, Duration looks) {
    sidecar::Options out;
    out.sockets.push_back(FixedString<128>("/run/haproxy.sock"));
    out.registry.members_max = out.registry.tombstones_max = members_max;
    out.reconcile_interval = looks;
    out.server_options = *haproxy::ServerOptions::parse("check inter 2s");
    return out;
  }
  template <typename F>
  void give(const F& input) {
    if (counts) return counted(input);
    input();
  }
  template <typename Input>
  void later(const Input& input) {
    inputs_.push_back([this, input] { sidecar_.tell_core(out_, input); });
  }
  void drain() {
    for (const sidecar::Connect& connect : out_.haproxy.connects) {
      later([this, id = connect.id](auto& core, auto& out) {
        core.on_connect_result(now, id, sidecar::ConnectResult::kConnected, out);
      });
    }
    haproxy::SessionOutbox& session = out_.haproxy.session(0);
    for (std::size_t i = 0; i < haproxy::kStreams; ++i) carry_out(session, static_cast<haproxy::Stream>(i));
    for (const sidecar::TaskEffect& effect : out_.tasks.effects()) {
      if (const auto* answer = std::get_if<sidecar::Answer>(&effect)) {
        replies.push_back({answer->query_ref, {answer->payload.begin(), answer->payload.end()}});
      } else if (const auto* solicit = std::get_if<sidecar::Solicit>(&effect)) {
        asked.push_back(
            {solicit->token, std::string(solicit->node.view()), {solicit->payload.begin(), solicit->payload.end()}});
      }
    }
    out_.clear();
  }
  void carry_out(haproxy::SessionOutbox& session, haproxy::Stream stream) {
    int& line = lines_[static_cast<std::size_t>(stream)];
    if (session.wants_close(stream) && line != 0) {
      haproxy_.close(line);
      line = 0;
    }
    if (session.wants_connect(stream)) {
      line = haproxy_.open();
      later([this, stream](auto& core, auto& out) { core.on_connected(now, 0, stream, out); });
    }
    const std::string_view text = as_text(session.to_write(stream));
    if (text.empty()) return;
    if (text.find("show servers state") != std::string_view::npos) ++looks_;
    const test::FakeHaproxy::Answer answer = haproxy_.feed(line, text);
    later([this, stream, bytes = answer.bytes](auto& core, auto& out) {
      core.on_bytes(now, 0, stream, as_bytes(bytes), out);
    });
    haproxy_.received.clear();
  }

  sidecar::Sidecar sidecar_;
  sidecar::SidecarOutbox out_;
  test::FakeHaproxy haproxy_;
  std::array<int, haproxy::kStreams> lines_{};
  std::deque<std::function<void()>> inputs_;
  std::uint64_t looks_ = 0;
};

}  // namespace shoal::bench
