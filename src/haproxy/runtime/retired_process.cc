#include "haproxy/runtime/retired_process.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/words.h"
#include "haproxy/runtime/reply_texts.h"
#include "haproxy/runtime/session_list.h"
#include "haproxy/versions.h"

namespace shoal::haproxy {
namespace {

constexpr std::uint32_t kListingsMax = 32;
constexpr std::uint32_t kShutdownsPerListing = 64;
constexpr std::uint32_t kHandOverServerId = 1048576;  // The id of `server next` in packaging/haproxy.cfg.
constexpr std::string_view kLastRequestEnded = "its last request has ended";

}  // namespace

RetiredProcess::RetiredProcess(const RetiredOptions& options, std::size_t reply_bytes_max)
    : options_(options), poll_(options.poll_min), watched_(kWatchedMax), reply_(reply_bytes_max) {}

void RetiredProcess::take_over(Instant now, const Info& process, std::uint32_t unanswered) {
  process_ = process;
  framing_.is_master = false;
  since_ = now;
  clients_moved_at_ = now + options_.clients_move;
  away_since_ = kNever;
  watched_.clear();
  poll_ = options_.poll_min;
  unanswered_ = unanswered;
  wants_table_ = keeps_lease_ = has_lost_server_ = is_finished_ = false;
  meter_at_ = kNever;
  has_successor_ = true;
  listings_left_ = 0;
  reply_size_ = 0;
  stage_ = unanswered > 0 ? Stage::kSkipping : Stage::kIdle;
  answer_until_ = unanswered > 0 ? now + options_.answer_deadline : kNever;
  poll_at_ = now;
}

void RetiredProcess::reach(Instant now, const Info& process) {
  take_over(now, process, 0);
  framing_.is_master = true;
  stage_ = Stage::kConnecting;
  answer_until_ = now + options_.answer_deadline;
}

void RetiredProcess::on_connected(Instant now, ByteWriter& out) {
  if (stage_ != Stage::kConnecting) return;
  stage_ = Stage::kGreeting;
  answer_until_ = now + options_.answer_deadline;
  out.put(kPromptLine);
}

bool RetiredProcess::watch(Instant now, const BackendName& backend, const ServerName& server, std::uint32_t id,
                           std::uint32_t tag, std::uint32_t backend_id) {
  SHOAL_ASSERT(is_active());
  has_lost_server_ = true;
  for (std::size_t i = 0; watched_.full() && i < watched_.size() && stage_ != Stage::kAsking; ++i) {
    if (watched_[i].is_done) watched_.swap_erase(i--);
  }
  if (watched_.full()) return false;
  watched_.push_back(Watched{backend, server, id, tag, backend_id});
  poll_ = options_.poll_min;
  poll_at_ = std::min(poll_at_, now);
  return true;
}

void RetiredProcess::meter(Duration pause, bool with_hand_over) {
  meter_at_ = since_;
  meter_pause_ = pause;
  meters_hand_over_ = with_hand_over;
}

void RetiredProcess::meter_now(Instant now) {
  if (meter_at_ == kNever) return;
  meter_at_ = now;
  if (stage_ == Stage::kIdle) poll_at_ = earlier(poll_at_, now);
}

bool RetiredProcess::shut_down(std::uint32_t tag, bool needs_retry) {
  const bool list_fits = session_list_fits(process_, reply_.size());
  if (!is_active() || !list_fits || (needs_retry && !retries_after_shutdown(process_.version.view()))) return false;
  for (Watched& watched : watched_) {
    if (watched.tag != tag || watched.is_done) continue;
    listings_left_ = kListingsMax;
    return watched.shuts_down = true;
  }
  return false;
}

/// A stopping process refuses `shutdown sessions server`, but ends single sessions.
void RetiredProcess::take_sessions(Instant now, std::string_view reply, ByteWriter& out) {
  unanswered_ = 0;
  while (!reply.empty() && unanswered_ < kShutdownsPerListing) {
    const std::optional<ListedSession> listed = parse_session(take_until(reply, '\n'));
    if (!listed || listed->is_connecting) continue;
    for (const Watched& watched : watched_) {
      if (!watched.shuts_down || watched.backend != listed->backend || watched.server != listed->server) continue;
      put_prefix(out);
      out.put("shutdown session ");
      out.put(listed->id);
      out.put("\n");
      ++unanswered_;
      break;
    }
  }
  if (unanswered_ < kShutdownsPerListing || listings_left_ == 0) {
    listings_left_ = 0;
    for (Watched& watched : watched_) watched.shuts_down = false;
  }
  stage_ = Stage::kSkipping;
  if (unanswered_ == 0) become_idle(now);
}

void RetiredProcess::put_prefix(ByteWriter& out) const {
  if (!framing_.is_master) return;
  out.put("@!");
  put_decimal(out, process_.pid);
  out.put(" ");
}

void RetiredProcess::put_unread(const Command& command, ByteWriter& out) {
  std::uint8_t memory[32];
  ByteWriter prefix{MutableBytes(memory)};
  put_prefix(prefix);
  SHOAL_ASSERT(encode_for(as_text(prefix.written()), command, out));
  ++unread_;
}

/// A round: the lease; the counters of some watched servers, once its threads have ended what they do; the process.
void RetiredProcess::ask(Instant now, ByteWriter& out) {
  stage_ = Stage::kAsking;
  answer_until_ = now + options_.answer_deadline;
  poll_at_ = kNever;
  Command command;
  if (std::exchange(wants_table_, false)) {
    stage_ = Stage::kReadingTable;
    command.kind = CommandKind::kShowServersState;
    put_prefix(out);
    SHOAL_ASSERT(encode(command, out));
    return;
  }
  if (now >= meter_at_) {
    stage_ = Stage::kMetering;
    command.kind = CommandKind::kShowBackendTraffic;
    command.id = meters_hand_over_ ? kHandOverServerId : 0;
    put_prefix(out);
    SHOAL_ASSERT(encode(command, out));
    return;
  }
  if (listings_left_ > 0) {
    --listings_left_;
    stage_ = Stage::kListing;
    put_prefix(out);
    return out.put("show sess\n");
  }
  answered_ = asked_ = unread_ = 0;
  for (std::size_t i = watched_.size(); i > 0; --i) {
    if (watched_[i - 1].is_done) watched_.swap_erase(i - 1);
  }
  round_size_ = watched_.size();
  if (first_asked_ >= round_size_) first_asked_ = 0;
  asked_ = std::min(round_size_, RetiredEffects::kQuestionsMax);
  if (keeps_lease_) {
    const Assignment lease = has_lost_server_ && has_successor_ ? Assignment::kEndLease : Assignment::kRenewLease;
    put_unread({CommandKind::kUnlockVariables}, out);
    put_unread({.kind = CommandKind::kSetVariable, .assignment = lease}, out);
  }
  if (asked_ > 0) put_unread({CommandKind::kWaitForThreads}, out);
  command.kind = CommandKind::kShowStat;
  for (std::size_t i = 0; i < asked_; ++i) {
    const Watched& watched = watched_[(first_asked_ + i) % round_size_];
    command.backend = watched.backend;
    command.backend_id = watched.backend_id;
    command.id = watched.id;
    put_prefix(out);
    SHOAL_ASSERT(encode(command, out));
  }
  put_prefix(out);
  out.put(kShowInfoLine);
  SHOAL_ASSERT(out.ok());
}

void RetiredProcess::on_bytes(Instant now, Bytes bytes, ByteWriter& out, RetiredEffects& effects) {
  if (stage_ == Stage::kNone || stage_ == Stage::kAway || stage_ == Stage::kConnecting) return;
  if (bytes.size() > reply_.size() - reply_size_) {
    return end(false, "its response is too long", effects);
  }
  std::size_t scanned = framing_.resume_at(as_text(Bytes(reply_.bytes()).first(reply_size_)), 0);
  if (!bytes.empty()) std::memcpy(reply_.bytes().data() + reply_size_, bytes.data(), bytes.size());
  reply_size_ += bytes.size();
  std::string_view text = as_text(Bytes(reply_.bytes()).first(reply_size_));
  if (stage_ == Stage::kGreeting) {
    const Greeting greeting = parse_greeting(text);
    if (greeting == Greeting::kIncomplete) return;
    if (greeting == Greeting::kWorker) return end(false, "not a master socket", effects);
    reply_size_ = 0;
    return ask(now, out);
  }
  while (stage_ != Stage::kNone) {
    const auto reply_end = framing_.find(text, std::exchange(scanned, 0));
    if (!reply_end) break;
    const std::string_view reply = text.substr(0, reply_end->size);
    take_reply(now, without_severity(reply), out, effects);
    text.remove_prefix(reply_end->next);
  }
  // What is skipped may be a table of any size.
  if (stage_ == Stage::kSkipping) text.remove_prefix(framing_.resume_at(text, 0));
  if (!text.empty()) effects.table = effects.traffic = {};  // Nothing else was asked, and the rest would overwrite it.
  if (text.size() != reply_size_) std::memmove(reply_.bytes().data(), text.data(), text.size());
  reply_size_ = text.size();
}

void RetiredProcess::take_reply(Instant now, std::string_view reply, ByteWriter& out, RetiredEffects& effects) {
  if (stage_ == Stage::kIdle) return end(false, "it sent an unexpected response", effects);
  if (stage_ == Stage::kSkipping) {
    answer_until_ = now + options_.answer_deadline;
    if (--unanswered_ == 0) become_idle(now);
    return;
  }
  away_since_ = kNever;
  // 2.6 hangs up after these words, 3.x stays and leaves out what was asked besides.
  if (framing_.is_master && is_no_such_worker(reply)) return end(true, "it has exited", effects);
  answer_until_ = now + options_.answer_deadline;
  if (stage_ == Stage::kReadingTable) {
    effects.table = reply;
    return become_idle(now);
  }
  if (stage_ == Stage::kMetering) {
    effects.traffic = reply;
    meter_at_ = now + meter_pause_;
    return is_finished_ ? end(true, kLastRequestEnded, effects) : become_idle(now);
  }
  if (stage_ == Stage::kListing) return take_sessions(now, reply, out);
  if (unread_ > 0) {
    --unread_;
    return;
  }
  if (answered_ < asked_) return take_count(now, reply, effects);
  take_info(now, reply, effects);
}

void RetiredProcess::take_count(Instant now, std::string_view reply, RetiredEffects& effects) {
  Watched& watched = watched_[(first_asked_ + answered_++) % round_size_];
  const auto counters = parse_counters(reply, watched.backend.view(), watched.server.view());
  // Without a row this process never had the server; anything else that is no table counts as not known.
  if (!counters && judge(CommandKind::kShowStat, reply) != Outcome::kDone) return;
  const std::uint64_t in_flight = counters ? counters->queued + counters->sessions : 0;
  watched.is_idle = in_flight == 0;
  watched.is_done = watched.is_idle && (!counters || now >= clients_moved_at_);
  const bool is_news = watched.is_idle ? watched.is_done : in_flight != watched.in_flight;
  watched.in_flight = in_flight;
  if (is_news) effects.counts.push_back({watched.tag, in_flight});
}

void RetiredProcess::take_info(Instant now, std::string_view reply, RetiredEffects& effects) {
  const auto info = parse_info(reply);
  if (!info) return end(false, "its `show info` cannot be read", effects);
  if (!is_same_process(*info, process_)) return end(true, "another process answers", effects);
  process_.connections = info->connections;
  bool has_requests = false;
  bool waits_for_clients = false;
  for (const Watched& watched : watched_) {
    has_requests = has_requests || !watched.is_idle;
    waits_for_clients = waits_for_clients || (watched.is_idle && !watched.is_done);
  }
  if (info->stopping && info->connections == std::uint64_t{0} && !has_requests) {
    if (meter_at_ == kNever) return end(true, kLastRequestEnded, effects);
    is_finished_ = true;
    meter_at_ = now;
    return become_idle(now);
  }
  first_asked_ += asked_;
  poll_ = has_requests || waits_for_clients ? std::min(poll_ * 2, options_.poll_max) : options_.poll_max;
  const Instant next = earlier(now + poll_, meter_at_);
  become_idle(waits_for_clients && now < clients_moved_at_ ? earlier(next, clients_moved_at_) : next);
}

void RetiredProcess::become_idle(Instant until) {
  stage_ = Stage::kIdle;
  answer_until_ = kNever;
  poll_at_ = until;
}

void RetiredProcess::on_closed(Instant now, RetiredEffects& effects) {
  if (stage_ == Stage::kNone) return;
  // A worker keeps its runtime connections to its end.
  if (!framing_.is_master) return end(true, "it has exited", effects);
  // The master closes its own at the next reload, which says nothing of this worker.
  away_since_ = earlier(away_since_, now);
  if (now >= away_since_ + options_.master_returns) return end(true, "it exited with its master", effects);
  stage_ = Stage::kAway;
  answer_until_ = kNever;
  poll_at_ = now + options_.connect_gap;
  reply_size_ = 0;
}

void RetiredProcess::on_deadline(Instant now, ByteWriter& out, RetiredEffects& effects) {
  if (stage_ == Stage::kNone) return;
  if (now >= since_ + options_.lifetime_max) return end(false, "timed out waiting for it to exit", effects);
  if (now >= answer_until_) return end(false, "it does not answer", effects);
  if (stage_ == Stage::kIdle && now >= poll_at_) return ask(now, out);
  if (stage_ != Stage::kAway || now < poll_at_) return;
  stage_ = Stage::kConnecting;
  answer_until_ = now + options_.answer_deadline;
  effects.connects = true;
}

Instant RetiredProcess::next_deadline() const {
  if (stage_ == Stage::kNone) return kNever;
  const Instant next = earlier(answer_until_, since_ + options_.lifetime_max);
  return stage_ == Stage::kIdle || stage_ == Stage::kAway ? earlier(next, poll_at_) : next;
}

void RetiredProcess::end(bool is_finished, std::string_view why, RetiredEffects& effects) {
  stage_ = Stage::kNone;
  effects.ended = true;
  effects.is_finished = is_finished;
  effects.why = why;
}

}  // namespace shoal::haproxy
