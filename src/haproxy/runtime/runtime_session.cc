#include "haproxy/runtime/runtime_session.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "haproxy/runtime/reply_texts.h"

namespace shoal::haproxy {
namespace {

constexpr std::size_t kProbeReplyBytesMax = 16 * 1024;  // `show info` has 1.3 kB.
constexpr std::size_t kFeedBytes = 8 * 1024;
constexpr Duration kSteadyAfter = 1s;         // A session that lasted so long was one.
constexpr std::uint32_t kSoonInARowMost = 8;  // Connects without a back-off, with no such session between them.
constexpr Duration kWatchIsNewFor = 10min;
constexpr Duration kReloadTakes = 1s;  // For as long a master may be away, and then lead to its old worker.
constexpr std::string_view kCurrentWorker = "@1 ";
constexpr std::string_view kShowInfoAndFilesLine = "show info;show env HAPROXY_CFGFILES\n";
constexpr std::string_view kFilesAre = "\nHAPROXY_CFGFILES=";

bool is_old(Stream stream) { return stream != Stream::kMain && stream != Stream::kProbe; }
std::size_t slot_of(Stream stream) {
  return static_cast<std::size_t>(stream) - static_cast<std::size_t>(Stream::kOld1);
}
Stream stream_of(std::size_t slot) { return static_cast<Stream>(slot + static_cast<std::size_t>(Stream::kOld1)); }

bool is_table(CommandKind kind) {
  return kind == CommandKind::kShowBackend || kind == CommandKind::kShowServersState ||
         kind == CommandKind::kShowStat || kind == CommandKind::kShowCounts || kind == CommandKind::kShowPools ||
         kind == CommandKind::kShowBackendCounts || kind == CommandKind::kShowQueues ||
         kind == CommandKind::kShowSessions || kind == CommandKind::kShowBackendTraffic ||
         kind == CommandKind::kShowFailures;
}

}  // namespace

RuntimeSession::RuntimeSession(const SessionOptions& options, Rng rng, Instant now)
    : options_(options),
      framing_{options.is_master},
      rng_(rng),
      reconnect_at_(now),
      backoff_(options.backoff_min, options.backoff_max),
      batch_(options.batch_commands_max),
      replies_(options.reply_bytes_max),
      probe_reply_(kProbeReplyBytesMax),
      retired_(kOldMax),
      watch_id_(static_cast<std::uint32_t>(rng.next()) | 1) {
  for (std::size_t i = 0; i < kOldMax; ++i) retired_.emplace_back(options.retired, options.reply_bytes_max);
}

void RuntimeSession::start_connect(Instant now, SessionOutbox& out) {
  stage_ = Stage::kConnecting;
  answer_until_ = now + options_.connect_deadline;
  reconnect_at_ = kNever;
  framing_.is_master = options_.is_master;
  replies_begin_ = replies_size_ = scanned_ = 0;
  out.connect(Stream::kMain);
}

void RuntimeSession::on_connected(Instant now, Stream stream, SessionOutbox& out) {
  SHOAL_ASSERT(out.events.empty());
  if (is_old(stream)) {
    ByteWriter line(out.free_space(stream));
    retired_[slot_of(stream)].on_connected(now, line);
    return out.grow(stream, line.size());
  }
  if (stream == Stream::kProbe) {
    if (probe_stage_ != ProbeStage::kConnecting) return;
    probe_stage_ = ProbeStage::kReading;
    probe_size_ = 0;
    auto& effects = out.at(Stream::kProbe);
    ByteWriter line(out.free_space(Stream::kProbe));
    line.put(options_.asks_for_files && !files_asked_ ? kShowInfoAndFilesLine : kShowInfoLine);
    effects.size_bytes += line.size();
    return;
  }
  if (stage_ != Stage::kConnecting) return;
  nobody_since_ = kNever;
  stage_ = Stage::kGreeting;
  answer_until_ = now + options_.command_deadline;
  send_line(kPromptLine, out);
}

void RuntimeSession::on_connect_failed(Instant now, Stream stream, std::string_view text, bool nobody_listens,
                                       SessionOutbox& out) {
  SHOAL_ASSERT(out.events.empty());
  if (is_old(stream)) return on_closed(now, stream, out);
  // A probe that is refused says nothing about the process on the main stream; that one is watched by itself.
  if (stream == Stream::kProbe) return end_probe(now);
  if (stage_ != Stage::kConnecting) return;
  // A process that has only fallen silent may go on without its listening socket.
  nobody_since_ = nobody_listens && !lost_silent_ ? earlier(nobody_since_, now) : kNever;
  lose(now, text, false, out);
}

void RuntimeSession::on_closed(Instant now, Stream stream, SessionOutbox& out) {
  SHOAL_ASSERT(out.events.empty());
  if (is_old(stream)) {
    RetiredEffects effects;
    retired_[slot_of(stream)].on_closed(now, effects);
    if (effects.ended && !options_.is_master) begin_watch(now);  // Most likely it has exited, but that is not known.
    return apply(slot_of(stream), effects, out);
  }
  if (stream == Stream::kProbe) {
    if (probe_stage_ == ProbeStage::kReading) take_probe(now, out);
    return end_probe(now);
  }
  if (stage_ == Stage::kWaiting) return;
  lose(now, "HAProxy closed the connection", stage_ == Stage::kReady, out, false, Loss::kClosedByHaproxy);
}

void RuntimeSession::on_bytes(Instant now, Stream stream, Bytes bytes, SessionOutbox& out) {
  SHOAL_ASSERT(out.events.empty());
  if (is_old(stream)) {
    RetiredEffects effects;
    ByteWriter lines(out.free_space(stream));
    retired_[slot_of(stream)].on_bytes(now, bytes, lines, effects);
    out.grow(stream, lines.size());
    return apply(slot_of(stream), effects, out);
  }
  if (stream == Stream::kProbe) {
    if (probe_stage_ != ProbeStage::kReading) return;
    const std::size_t taken = std::min(bytes.size(), probe_reply_.size() - probe_size_);
    if (taken > 0) std::memcpy(probe_reply_.bytes().data() + probe_size_, bytes.data(), taken);
    probe_size_ += taken;
    return;
  }
  if (stage_ == Stage::kWaiting || stage_ == Stage::kConnecting) return;
  compact();
  if (bytes.size() > replies_.size() - replies_size_) return lose(now, "HAProxy's response is too long", false, out);
  if (!bytes.empty()) std::memcpy(replies_.bytes().data() + replies_size_, bytes.data(), bytes.size());
  replies_size_ += bytes.size();
  if (stage_ == Stage::kGreeting) return take_greeting(now, out);
  if (stage_ == Stage::kEntering) return take_worker_greeting(now, out);
  take_replies(now, out);
}

/// Frees what was taken in the last input; only now, because that input's events borrowed it.
void RuntimeSession::compact() {
  if (replies_begin_ == 0) return;
  std::uint8_t* memory = replies_.bytes().data();
  std::memmove(memory, memory + replies_begin_, replies_size_ - replies_begin_);
  replies_size_ -= replies_begin_;
  scanned_ -= replies_begin_;
  replies_begin_ = 0;
}

void RuntimeSession::take_replies(Instant now, SessionOutbox& out) {
  while (stage_ != Stage::kWaiting && stage_ != Stage::kConnecting) {
    const std::string_view all = as_text(Bytes(replies_.bytes()).first(replies_size_));
    const auto end = framing_.find(all, scanned_);
    if (!end) {
      scanned_ = framing_.resume_at(all, replies_begin_);
      if (options_.is_master && !framing_.is_master && ends_with_master_prompt(all.substr(replies_begin_))) {
        lose(now, "HAProxy's worker has exited", true, out);
      }
      return;
    }
    const std::string_view reply = all.substr(replies_begin_, end->size - replies_begin_);
    replies_begin_ = scanned_ = end->next;
    take_reply(now, without_severity(reply), out);
  }
}

void RuntimeSession::take_reply(Instant now, std::string_view reply, SessionOutbox& out) {
  switch (stage_) {
    case Stage::kWaiting:
    case Stage::kConnecting:
    case Stage::kEntering:
    case Stage::kGreeting: SHOAL_UNREACHABLE();
    case Stage::kIdentifying: return take_first_info(now, reply, out);
    case Stage::kLevel:
      level_ = parse_level(reply);
      if (!traits_->experimental) return become_ready(now, out);
      stage_ = Stage::kExperimental;
      answer_until_ = now + options_.command_deadline;
      return send_line(kExperimentalLine, out);
    case Stage::kExperimental: return become_ready(now, out);  // A refusal is one of the level, which is told.
    case Stage::kReady: break;
  }
  if (watch_open_) {
    watch_open_ = false;
    answer_until_ = in_batch_ ? now + options_.command_deadline : kNever;
    watch_at_ = in_batch_ ? kNever : now + watch_interval(now);  // A batch has its own two looks.
    return take_info(now, reply, out);
  }
  if (!in_batch_ || lines_answered_ == lines_sent_) {
    return lose(now, "HAProxy sent an unexpected response", false, out);
  }
  take_batch_reply(now, reply, out);
}

void RuntimeSession::take_batch_reply(Instant now, std::string_view reply, SessionOutbox& out) {
  const std::size_t line = lines_answered_++;
  command_times_.add(now - (answer_until_ - options_.command_deadline));
  answer_until_ = now + options_.command_deadline;
  const bool is_last = line == batch_.size() + 1;
  if (line == 0 || is_last) {
    take_info(now, reply, out);
    if (stage_ != Stage::kReady) return;
  } else {
    const Command& command = batch_[line - 1];
    // The master ends an answer with its prompt also when the worker has died in the middle of it; every table ends
    // with an empty line.
    if (framing_.is_master && is_table(command.kind) && (reply.empty() || reply.back() != '\n')) {
      return lose(now, "HAProxy's response was truncated", false, out);
    }
    SessionEvent& event = out.events.push_back(SessionEvent{SessionEvent::Kind::kReply});
    event.command = command.kind;
    event.outcome = judge(command.kind, reply);
    event.tag = command.tag;
    event.text = reply;
  }
  if (!is_last) return send_more(now, out);
  in_batch_ = false;
  has_worked_ = true;
  batch_.clear();
  answer_until_ = kNever;
  watch_at_ = now + watch_interval(now);
  out.events.push_back(SessionEvent{SessionEvent::Kind::kBatchDone});
}

bool RuntimeSession::is_same_process(const Info& info) const { return haproxy::is_same_process(info, info_); }

void RuntimeSession::take_info(Instant now, std::string_view reply, SessionOutbox& out) {
  const auto info = parse_info(reply);
  if (!info) return lose(now, "HAProxy's `show info` cannot be read", false, out);
  if (info->stopping) {
    return lose(now, "this HAProxy process is stopping, for a reload or a shutdown", true, out, true,
                Loss::kHaproxyStops);
  }
  if (!is_same_process(*info)) return lose(now, "another HAProxy process answers", true, out);
  info_ = *info;
  if (info->connection_rate > 0 || info->connections > 0U) traffic_at_ = now;
}

/// The first prompt. It has no answer before it, and tells whose socket this is.
void RuntimeSession::take_greeting(Instant now, SessionOutbox& out) {
  const Greeting greeting = parse_greeting(as_text(Bytes(replies_.bytes()).first(replies_size_)));
  if (greeting == Greeting::kIncomplete) return;
  if (greeting == Greeting::kMaster && !framing_.is_master) {
    return lose(now, "this is the socket of HAProxy's master; write master@ in front of it in haproxy.socket", false,
                out);
  }
  if (greeting == Greeting::kWorker && framing_.is_master) {
    return lose(now, "this is not the socket of HAProxy's master; leave out master@ in haproxy.socket", false, out);
  }
  replies_begin_ = scanned_ = replies_size_;
  stage_ = Stage::kIdentifying;
  answer_until_ = now + options_.command_deadline;
  send_line(kShowInfoLine, out);
}

void RuntimeSession::take_first_info(Instant now, std::string_view reply, SessionOutbox& out) {
  const auto info = parse_info(reply);
  if (!info) return lose(now, "HAProxy's `show info` cannot be read", false, out);
  if (info->stopping)
    return lose(now, "only a stopping HAProxy process answers", false, out, false, Loss::kHaproxyStops);
  new_info_ = *info;
  if (options_.is_master && known_ && is_same_process(new_info_) && now < reload_until_) {
    return lose(now, "HAProxy's master has no new worker yet", false, out);
  }
  traits_ = &traits_of(new_info_.version.view());
  if (!framing_.is_master || !traits_->worker_session) return ask_for_level(now, out);
  stage_ = Stage::kEntering;
  answer_until_ = now + options_.command_deadline;
  send_line(kWorkerSessionLine, out);
}

/// From here on the connection is as one to the worker's own socket, and the master closes it at a reload.
void RuntimeSession::take_worker_greeting(Instant now, SessionOutbox& out) {
  const std::string_view text = as_text(Bytes(replies_.bytes()).first(replies_size_)).substr(replies_begin_);
  if (ends_with_master_prompt(text)) return lose(now, "HAProxy's master has no worker", false, out);
  if (parse_greeting(text) != Greeting::kWorker) return;
  replies_begin_ = scanned_ = replies_size_;
  framing_.is_master = false;
  ask_for_level(now, out);
}

void RuntimeSession::ask_for_level(Instant now, SessionOutbox& out) {
  stage_ = Stage::kLevel;
  answer_until_ = now + options_.command_deadline;
  send_line(kShowLevelLine, out);
}

void RuntimeSession::become_ready(Instant now, SessionOutbox& out) {
  SessionEvent up{SessionEvent::Kind::kUp};
  up.replaced = known_ && !is_same_process(new_info_);
  // The master drops its connections at a reload and says nothing of the old worker.
  if (up.replaced && options_.is_master) retire_process(now, out);
  // Where nobody has listened in between, HAProxy was started again and not reloaded.
  if (up.replaced && !was_retired_ && nobody_since_ == kNever) begin_watch(now);
  if (!known_) watch_is_new_until_ = now + kWatchIsNewFor;
  was_retired_ = false;
  if (up.replaced) {
    ++replacements_;
    files_told_nothing_ = files_told_nothing_ || is_calm(now);
    files_watched_ = files_watched_ && !files_told_nothing_;
    files_asked_ = false;
  }
  if (known_) ++reconnects_;
  info_ = new_info_;
  known_ = true;
  stage_ = Stage::kReady;
  ready_since_ = now;
  has_worked_ = false;
  nobody_since_ = kNever;
  lost_silent_ = false;
  answer_until_ = kNever;
  down_text_.clear();
  watch_at_ = now + watch_interval(now);
  // `@1` reaches the current worker without that, and a session with it ends at a reload.
  probe_at_ = options_.is_master ? kNever : now + rng_.jittered(probe_interval(now));
  up.text = info_.version.view();
  out.events.push_back(up);
}

std::size_t RuntimeSession::find_free_slot(SessionOutbox& out) {
  std::size_t oldest = 0;
  for (std::size_t i = 0; i < kOldMax; ++i) {
    if (!retired_[i].is_active()) return i;
    if (retired_[i].since() < retired_[oldest].since()) oldest = i;
  }
  retired_[oldest].stop();
  RetiredEffects effects;
  effects.ended = true;
  effects.why = "too many old processes at once";
  apply(oldest, effects, out);
  return oldest;
}

/// The connected process becomes an old one.
void RuntimeSession::retire_process(Instant now, SessionOutbox& out) {
  for (std::size_t i = 0; i < kOldMax; ++i) {
    if (retired_[i].is_active() && is_same_process(retired_[i].process())) return;
  }
  auto& main = out.at(Stream::kMain);
  // Commands that the shell does not have yet would have to be taken back; that never comes together.
  if (!options_.is_master && main.size_bytes > 0) return out.close(Stream::kMain);
  was_retired_ = true;
  const std::size_t slot = find_free_slot(out);
  RetiredProcess& retired = retired_[slot];
  SessionEvent event{SessionEvent::Kind::kRetired};
  event.slot = static_cast<std::uint8_t>(slot);
  event.text = info_.version.view();
  out.events.push_back(event);
  if (options_.is_master) {
    retired.reach(now, info_);
    return out.connect(stream_of(slot));
  }
  const std::size_t unanswered = lines_sent_ - lines_answered_ + (watch_open_ ? 1 : 0);
  retired.take_over(now, info_, static_cast<std::uint32_t>(unanswered));
  out.hands_over_ = stream_of(slot);
  // What has come of those answers already.
  RetiredEffects effects;
  ByteWriter nothing(MutableBytes{});
  Bytes rest = Bytes(replies_.bytes()).subspan(replies_begin_, replies_size_ - replies_begin_);
  for (; !rest.empty() && !effects.ended; rest = rest.subspan(std::min(rest.size(), kFeedBytes))) {
    retired.on_bytes(now, rest.first(std::min(rest.size(), kFeedBytes)), nothing, effects);
  }
  apply(slot, effects, out);
}

void RuntimeSession::apply(std::size_t slot, const RetiredEffects& effects, SessionOutbox& out) {
  for (std::size_t i = 0; i < effects.counts.size(); ++i) {
    SessionEvent event{SessionEvent::Kind::kOldCount};
    event.slot = static_cast<std::uint8_t>(slot);
    event.tag = effects.counts[i].tag;
    event.in_flight = effects.counts[i].in_flight;
    out.events.push_back(event);
  }
  const auto tell = [&](SessionEvent::Kind kind, std::string_view text) {
    if (!text.empty()) out.events.push_back({.kind = kind, .slot = static_cast<std::uint8_t>(slot), .text = text});
  };
  tell(SessionEvent::Kind::kOldTable, effects.table);
  tell(SessionEvent::Kind::kOldTraffic, effects.traffic);
  if (effects.connects) out.connect(stream_of(slot));
  if (!effects.ended) return;
  if (!effects.is_finished) ++old_given_up_;
  out.close(stream_of(slot));
  SessionEvent event{SessionEvent::Kind::kOldGone};
  event.slot = static_cast<std::uint8_t>(slot);
  event.finished = effects.is_finished;
  event.text = effects.why;
  out.events.push_back(event);
}

bool RuntimeSession::has_old() const {
  for (std::size_t i = 0; i < kOldMax; ++i) {
    if (retired_[i].is_active()) return true;
  }
  return false;
}

std::uint32_t RuntimeSession::processes() const {
  const auto hash = [](const Info& process) { return mix64(process.pid << 32 ^ process.start_time_sec); };
  std::uint64_t sum = hash(info_);
  for (const RetiredProcess& old : retired_) sum += old.is_active() ? hash(old.process()) : 0;
  return known_ ? static_cast<std::uint32_t>(sum) | 1 : 0;
}

void RuntimeSession::begin_watch(Instant now) {
  watch_id_ += static_cast<std::uint32_t>(mix64(static_cast<std::uint64_t>(to_ms(now - Instant{})))) | 1;
  watch_is_new_until_ = now + kWatchIsNewFor;
}

bool RuntimeSession::has_unanswered_changes() const {
  // Line 0 is `show info`.
  const std::size_t end = in_batch_ ? std::min(lines_sent_, batch_.size() + 1) : 0;
  for (std::size_t line = std::max<std::size_t>(lines_answered_, 1); line < end; ++line) {
    const CommandKind kind = batch_[line - 1].kind;
    if (!is_table(kind) && kind != CommandKind::kWaitForThreads && kind != CommandKind::kGetHold) return true;
  }
  return false;
}

void RuntimeSession::lose(Instant now, std::string_view why, bool soon, SessionOutbox& out, bool is_alive, Loss loss) {
  const bool unanswered = has_unanswered_changes();
  const bool was_ready = stage_ == Stage::kReady;
  down_text_.assign_cut(why);
  if (is_alive && was_ready) retire_process(now, out);
  if (out.hands_over_.has_value()) {
    out.at(Stream::kMain).size_bytes = 0;
  } else {
    out.close(Stream::kMain);
  }
  stage_ = Stage::kWaiting;
  answer_until_ = kNever;
  watch_at_ = kNever;
  watch_open_ = false;
  in_batch_ = false;
  batch_.clear();
  lines_sent_ = lines_answered_ = 0;
  if (probe_stage_ != ProbeStage::kIdle) out.close(Stream::kProbe);
  probe_stage_ = ProbeStage::kIdle;
  probe_at_ = kNever;
  probe_until_ = kNever;
  if (was_ready) reload_until_ = now + kReloadTakes;
  if (was_ready || (told_text_ != down_text_ && now >= reload_until_)) {
    told_text_ = down_text_;
    SessionEvent down{SessionEvent::Kind::kDown};
    down.text = down_text_.view();
    down.unanswered = unanswered;
    down.loss = loss;
    out.events.push_back(down);
  }
  // One that greets and is gone again, or is another process each time, is not run after in a tight loop.
  // After reloads in quick succession each process has to get its servers at once.
  const bool was_steady = was_ready && (has_worked_ || now - ready_since_ >= kSteadyAfter);
  if (was_steady) {
    backoff_.reset();
    soon_in_a_row_ = 0;
  }
  if (soon && soon_in_a_row_ < kSoonInARowMost) {
    ++soon_in_a_row_;
    return start_connect(now, out);
  }
  reconnect_at_ = now + rng_.jittered(backoff_.take());
}

bool RuntimeSession::add(const Command& command) {
  SHOAL_ASSERT(can_begin());
  std::uint8_t memory[kLineBytesMax];
  ByteWriter line{MutableBytes(memory)};
  if (batch_.full() || !encode(command, line)) return false;
  batch_.push_back(command);
  return true;
}

void RuntimeSession::begin_batch(Instant now, SessionOutbox& out) {
  SHOAL_ASSERT(can_begin());
  in_batch_ = true;
  lines_sent_ = lines_answered_ = 0;
  watch_at_ = kNever;
  if (!watch_open_) answer_until_ = now + options_.command_deadline;
  send_more(now, out);
}

void RuntimeSession::send_more(Instant now, SessionOutbox& out) {
  const std::size_t lines = batch_.size() + 2;
  while (lines_sent_ < lines && lines_sent_ - lines_answered_ < options_.window) {
    MutableBytes space = out.free_space(Stream::kMain);
    if (space.size() < kLineBytesMax + kCurrentWorker.size()) break;
    if (lines_sent_ == 0 || lines_sent_ == lines - 1) {
      send_line(kShowInfoLine, out);
    } else {
      ByteWriter line(space);
      const std::string_view worker = framing_.is_master ? kCurrentWorker : "";
      SHOAL_ASSERT(encode_for(worker, batch_[lines_sent_ - 1], line));  // `add` has tried it.
      out.at(Stream::kMain).size_bytes += line.size();
    }
    ++lines_sent_;
  }
  if (answer_until_ == kNever) answer_until_ = now + options_.command_deadline;
}

void RuntimeSession::send_line(std::string_view line, SessionOutbox& out) {
  ByteWriter writer(out.free_space(Stream::kMain));
  // These are the master's own: it keeps the mode of its session for the workers.
  const bool is_masters = line == kPromptLine || line == kExperimentalLine || line == kWorkerSessionLine;
  if (framing_.is_master && !is_masters) writer.put(kCurrentWorker);
  writer.put(line);
  SHOAL_ASSERT(writer.ok());
  out.at(Stream::kMain).size_bytes += writer.size();
}

void RuntimeSession::start_probe(Instant now, SessionOutbox& out) {
  probe_stage_ = ProbeStage::kConnecting;
  probe_at_ = kNever;
  probe_until_ = now + options_.connect_deadline;
  out.connect(Stream::kProbe);
}

/// The fresh connection has said all; without a prompt HAProxy closes after its answer.
void RuntimeSession::take_probe(Instant now, SessionOutbox& out) {
  const std::string_view reply = as_text(Bytes(probe_reply_.bytes()).first(probe_size_));
  const auto info = parse_info(reply);
  if (!info || info->stopping || stage_ != Stage::kReady) return;
  if (is_same_process(*info)) return take_files(reply);
  probe_stage_ = ProbeStage::kIdle;
  lose(now, "a fresh connection reaches another HAProxy process", true, out, true);
}

void RuntimeSession::take_files(std::string_view reply) {
  if (!options_.asks_for_files || std::exchange(files_asked_, true)) return;
  const std::size_t begin = reply.find(kFilesAre);
  const std::string_view files = begin == std::string_view::npos ? "" : reply.substr(begin + kFilesAre.size());
  if (!config_files_.assign(files.substr(0, files.find('\n')))) config_files_.clear();
}

void RuntimeSession::watch_files(Instant now, bool is_watched) {
  files_watched_ = is_watched && !files_told_nothing_;
  touched_until_ = now + options_.touched_for;  // Somebody may have opened them just before.
}

void RuntimeSession::on_files_touched(Instant now) {
  touched_until_ = now + options_.touched_for;
  if (watch_at_ != kNever) watch_at_ = earlier(watch_at_, now + options_.watch_interval);
  if (probe_at_ != kNever) probe_at_ = earlier(probe_at_, now + rng_.jittered(options_.probe_interval));
}

void RuntimeSession::end_probe(Instant now) {
  probe_stage_ = ProbeStage::kIdle;
  probe_until_ = kNever;
  probe_at_ = stage_ == Stage::kReady ? now + rng_.jittered(probe_interval(now)) : kNever;
}

std::string_view RuntimeSession::silence() const {
  switch (stage_) {
    case Stage::kWaiting:
    case Stage::kReady: break;
    case Stage::kConnecting: return "connecting timed out";
    case Stage::kGreeting:  // An eleventh connection is accepted by the kernel and waits there.
    case Stage::kIdentifying:
    case Stage::kEntering:
    case Stage::kLevel:
    case Stage::kExperimental:
      return "connected, but HAProxy does not answer: the socket is at its connection limit (raise `stats maxconn`, 10 "
             "by default), or HAProxy is frozen";
  }
  return "HAProxy did not answer in time";
}

void RuntimeSession::on_deadline(Instant now, SessionOutbox& out) {
  SHOAL_ASSERT(out.events.empty());
  if (now >= watch_is_new_until_) watch_id_ = 0;
  if (now >= answer_until_) {
    lost_silent_ = lost_silent_ || stage_ == Stage::kReady;
    lose(now, silence(), false, out);
  }
  if (stage_ == Stage::kWaiting && now >= reconnect_at_) start_connect(now, out);
  if (now >= watch_at_ && !in_batch_ && !watch_open_ && stage_ == Stage::kReady) {
    watch_open_ = true;
    watch_at_ = kNever;
    answer_until_ = now + options_.command_deadline;
    send_line(kShowInfoLine, out);
  }
  if (now >= probe_until_) {
    out.close(Stream::kProbe);
    end_probe(now);
  }
  if (now >= probe_at_ && stage_ == Stage::kReady) start_probe(now, out);
  for (std::size_t slot = 0; slot < kOldMax; ++slot) {
    if (now < retired_[slot].next_deadline()) continue;
    RetiredEffects effects;
    ByteWriter lines(out.free_space(stream_of(slot)));
    retired_[slot].set_has_successor(nobody_since_ == kNever || !is_same_process(retired_[slot].process()));
    retired_[slot].on_deadline(now, lines, effects);
    out.grow(stream_of(slot), lines.size());
    apply(slot, effects, out);
  }
}

Instant RuntimeSession::next_deadline() const {
  Instant next = earlier(answer_until_, earlier(watch_at_, earlier(probe_at_, probe_until_)));
  if (stage_ == Stage::kWaiting) next = earlier(next, reconnect_at_);
  for (std::size_t slot = 0; slot < kOldMax; ++slot) next = earlier(next, retired_[slot].next_deadline());
  return next;
}

}  // namespace shoal::haproxy
