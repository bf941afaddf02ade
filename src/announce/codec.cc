#include "announce/codec.h"

#include <algorithm>
#include <cstring>

#include "announce/message_io.h"
#include "base/check.h"
#include "shoal.pb.h"

namespace shoal::announce {
namespace {

static_assert(shoal_v1_AnnounceRequest_size <= kPayloadBytesMax);
static_assert(shoal_v1_AnnounceResponse_size <= kPayloadBytesMax);
static_assert(shoal_v1_DepartRequest_size <= kPayloadBytesMax);
static_assert(shoal_v1_DepartResponse_size <= kPayloadBytesMax);
static_assert(shoal_v1_SolicitRequest_size <= kPayloadBytesMax);
static_assert(shoal_v1_SteerRequest_size <= kPayloadBytesMax);
static_assert(shoal_v1_SteerResponse_size <= kPayloadBytesMax);

constexpr std::uint32_t kPortMax = 65535;
constexpr std::uint32_t kWeightMax = 256;
constexpr std::uint32_t kWeightDefault = 100;

struct Word {
  TaskState state;
  std::string_view text;
};
constexpr Word kWords[] = {
    {TaskState::kReady, "ready"},
    {TaskState::kUnready, "unready"},
    {TaskState::kDeparting, "departing"},
};

/// "ready" of a backup. A sidecar that does not know backups must not make an active server of it.
constexpr std::string_view kReadyBackup = "backup";

/// "ready" of a task that is protected or speaks TLS. A sidecar that knows neither must not send it requests.
constexpr std::string_view kReadyGuarded = "guarded";

TaskState state_of(std::string_view text, const BackendRole& role) {
  // A task that is guarded for no reason that we know needs something that only a later version does.
  if (text == kReadyBackup || (text == kReadyGuarded && role.is_guarded())) return TaskState::kReady;
  for (const Word& word : kWords) {
    if (word.text == text) return word.state;
  }
  return TaskState::kUnknown;
}

std::string_view text_of(TaskState state, const BackendRole& role) {
  if (state == TaskState::kReady && role.is_guarded()) return kReadyGuarded;
  if (state == TaskState::kReady && role.is_backup) return kReadyBackup;
  for (const Word& word : kWords) {
    if (word.state == state) return word.text;
  }
  return "unknown";
}

bool is_control(std::uint8_t byte) { return byte < 0x20 || byte == 0x7f; }

// nanopb gives strings as C strings, so a NUL inside would cut one silently: the raw bytes are looked at instead.
// `fields`: the numbers of the message's string fields in which no control byte may be.
bool strings_are_clean(Bytes payload, std::initializer_list<std::uint32_t> fields) {
  pb_istream_t stream = pb_istream_from_buffer(payload.data(), payload.size());
  pb_wire_type_t type = PB_WT_VARINT;
  std::uint32_t field = 0;
  bool is_end = false;
  while (pb_decode_tag(&stream, &type, &field, &is_end)) {
    if (type != PB_WT_STRING || std::find(fields.begin(), fields.end(), field) == fields.end()) {
      if (!pb_skip_field(&stream, type)) return false;
      continue;
    }
    std::uint32_t size = 0;
    if (!pb_decode_varint32(&stream, &size) || size > stream.bytes_left) return false;
    const Bytes text = payload.subspan(payload.size() - stream.bytes_left, size);
    if (std::any_of(text.begin(), text.end(), is_control)) return false;
    if (!pb_read(&stream, nullptr, size)) return false;
  }
  return is_end;
}

template <typename Message>
bool decode(Bytes payload, const pb_msgdesc_t* fields, Message& message) {
  pb_istream_t stream = pb_istream_from_buffer(payload.data(), payload.size());
  return pb_decode(&stream, fields, &message);
}

template <typename Message>
Bytes encode(MutableBytes memory, const pb_msgdesc_t* fields, const Message& message) {
  SHOAL_ASSERT(memory.size() >= kPayloadBytesMax);
  pb_ostream_t stream = pb_ostream_from_buffer(memory.data(), memory.size());
  SHOAL_ASSERT(pb_encode(&stream, fields, &message));
  return Bytes(memory).first(stream.bytes_written);
}

template <std::size_t kSize>
void set_text(char (&to)[kSize], std::string_view from) {
  SHOAL_ASSERT(from.size() < kSize);
  if (!from.empty()) std::memcpy(to, from.data(), from.size());
  to[from.size()] = '\0';
}

std::string_view text_in(const char* from) { return from; }

// An answer's reason is for people, so it is mended rather than refused.
ReasonText reason_text_of(const char* from) {
  ReasonText out;
  for (const char c : text_in(from)) {
    const char shown = is_control(static_cast<std::uint8_t>(c)) ? ' ' : c;
    SHOAL_ASSERT(out.append({&shown, 1}));
  }
  return out;
}

Reason reason_of(const shoal_v1_ReasonCode& code) {
  const std::uint32_t number = number_of(code);
  if (number == shoal_v1_ReasonCode_REASON_NONE) return Reason::kNone;
  if (number == shoal_v1_ReasonCode_REASON_FIX) return Reason::kFix;
  return Reason::kRetry;
}

shoal_v1_ReasonCode code_of(Reason reason) {
  switch (reason) {
    case Reason::kNone: return shoal_v1_ReasonCode_REASON_NONE;
    case Reason::kRetry: return shoal_v1_ReasonCode_REASON_RETRY;
    case Reason::kFix: return shoal_v1_ReasonCode_REASON_FIX;
  }
  SHOAL_UNREACHABLE();
}

/// The Go prototype's tasks say this when they were given no pool.
constexpr std::string_view kNoPoolOfGo = "<none_backend>";

template <std::size_t kSize>
bool read_pool(const char (&raw)[kSize], PoolName& out) {
  return text_in(raw) == kNoPoolOfGo || out.assign(text_in(raw));
}

}  // namespace

Bytes encode(const Announcement& message, MutableBytes memory) {
  shoal_v1_AnnounceRequest raw = shoal_v1_AnnounceRequest_init_zero;
  raw.port = message.port;
  set_text(raw.backend, message.pool);
  set_text(raw.state, text_of(message.state, message.role));
  raw.backup = message.role.is_backup;
  raw.alternative = message.role.is_alternative;
  // A task with options but no routes sets `has_options` instead of `has_routes`, unless it is protected.
  raw.has_options = message.role.has_only_options && !message.role.is_protected;
  raw.has_routes = message.role.has_routes && !raw.has_options;
  // The longest announcement has no room for this beside the longest state, in which no sidecar serves the task.
  raw.is_protected = message.role.is_protected && message.state != TaskState::kDeparting;
  raw.tls = message.role.speaks_tls;
  raw.http2 = message.role.speaks_http2;
  raw.warm_up_seconds = message.role.warm_up.seconds;
  raw.worker_id = message.role.warm_up.worker_id;
  raw.weight = message.weight;
  raw.start_id = message.generation.start_id;
  raw.seq = message.generation.seq;
  raw.nonce = message.nonce;
  raw.further = message.further;
  raw.has_moved = message.has_moved;
  // A task that has moved has a port, and the longest announcement has no room for both fields.
  raw.bound_port = message.has_moved ? 0 : message.bound_port;
  raw.backends = message.backends;
  raw.worker = static_cast<shoal_v1_WorkerKind>(message.worker);
  return encode(memory, shoal_v1_AnnounceRequest_fields, raw);
}

std::optional<Announcement> decode_announcement(Bytes payload) {
  shoal_v1_AnnounceRequest raw = shoal_v1_AnnounceRequest_init_zero;
  if (!strings_are_clean(payload, {shoal_v1_AnnounceRequest_backend_tag, shoal_v1_AnnounceRequest_state_tag})) {
    return std::nullopt;
  }
  if (!decode(payload, shoal_v1_AnnounceRequest_fields, raw)) return std::nullopt;
  if (raw.port > kPortMax || raw.weight > kWeightMax) return std::nullopt;
  if (raw.bound_port > kPortMax || raw.backends > UINT16_MAX) return std::nullopt;
  Announcement out;
  out.port = static_cast<std::uint16_t>(raw.port);
  if (!read_pool(raw.backend, out.pool)) return std::nullopt;
  out.weight = static_cast<std::uint16_t>(raw.weight == 0 ? kWeightDefault : raw.weight);
  out.generation = {raw.start_id, raw.seq};
  out.nonce = raw.nonce;
  out.has_moved = raw.has_moved;
  out.role = {.is_backup = raw.backup || text_in(raw.state) == kReadyBackup,
              .is_alternative = raw.alternative,
              .has_routes = raw.has_routes || raw.has_options || raw.is_protected,
              .speaks_http2 = raw.http2 && !raw.tls,
              .has_only_options = raw.has_options && !raw.is_protected,
              .is_protected = raw.is_protected,
              .speaks_tls = raw.tls};
  out.state = state_of(text_in(raw.state), out.role);
  out.role.warm_up = {static_cast<std::uint16_t>(std::min<std::uint32_t>(raw.warm_up_seconds, WarmUp::kSecondsMax)),
                      static_cast<std::uint16_t>(raw.worker_id % WarmUp::kWorkerIds)};
  out.further = raw.further;
  out.bound_port = static_cast<std::uint16_t>(raw.has_moved ? 0 : raw.bound_port);
  out.backends = static_cast<std::uint16_t>(raw.backends);
  if (number_of(raw.worker) <= shoal_v1_WorkerKind_WORKER_ATTACHED) out.worker = static_cast<WorkerKind>(raw.worker);
  return out;
}

Bytes encode(const AnnounceAnswer& message, MutableBytes memory) {
  shoal_v1_AnnounceResponse raw = shoal_v1_AnnounceResponse_init_zero;
  raw.accepted = message.accepted;
  set_text(raw.reason, message.reason_text);
  raw.pending = message.pending;
  raw.code = code_of(message.reason);
  set_text(raw.server, message.server);
  raw.proxies_up = message.proxies_up;
  raw.proxies_total = message.proxies_total;
  raw.watch_id = message.watch.id;
  raw.processes = message.watch.processes;
  raw.proxies_in_rotation = message.proxies_in_rotation;
  raw.takes_lifelines = message.takes_lifelines;
  raw.move = static_cast<shoal_v1_MoveStage>(message.move);
  raw.holds = message.holds;
  raw.by_operator = message.by_operator;
  raw.idle = static_cast<shoal_v1_Idle>(message.idle);
  return encode(memory, shoal_v1_AnnounceResponse_fields, raw);
}

std::optional<AnnounceAnswer> decode_announce_answer(Bytes payload) {
  shoal_v1_AnnounceResponse raw = shoal_v1_AnnounceResponse_init_zero;
  if (!strings_are_clean(payload, {shoal_v1_AnnounceResponse_server_tag})) return std::nullopt;
  if (!decode(payload, shoal_v1_AnnounceResponse_fields, raw)) return std::nullopt;
  AnnounceAnswer out;
  out.accepted = raw.accepted;
  out.pending = raw.pending;
  out.reason = reason_of(raw.code);
  out.reason_text = reason_text_of(raw.reason);
  out.by_operator = raw.by_operator;
  if (!out.server.assign(text_in(raw.server))) return std::nullopt;
  out.proxies_up = raw.proxies_up;
  out.proxies_total = raw.proxies_total;
  out.watch = {raw.watch_id, raw.processes};
  out.proxies_in_rotation = raw.proxies_in_rotation;
  out.takes_lifelines = raw.takes_lifelines;
  if (number_of(raw.move) <= shoal_v1_MoveStage_MOVE_DONE) out.move = static_cast<MoveStage>(raw.move);
  out.holds = raw.holds;
  if (number_of(raw.idle) <= shoal_v1_Idle_IDLE_EJECTED) out.idle = static_cast<Idle>(raw.idle);
  return out;
}

Bytes encode(const Departure& message, MutableBytes memory) {
  shoal_v1_DepartRequest raw = shoal_v1_DepartRequest_init_zero;
  raw.port = message.port;
  raw.timeout_seconds = message.timeout_seconds;
  raw.start_id = message.generation.start_id;
  raw.seq = message.generation.seq;
  set_text(raw.backend, message.pool);
  raw.returns = message.returns;
  raw.has_moved = message.has_moved;
  raw.holds_requests = message.holds_requests;
  raw.backup = message.is_backup;
  raw.further = message.further;
  return encode(memory, shoal_v1_DepartRequest_fields, raw);
}

std::optional<Departure> decode_departure(Bytes payload) {
  shoal_v1_DepartRequest raw = shoal_v1_DepartRequest_init_zero;
  if (!strings_are_clean(payload, {shoal_v1_DepartRequest_addr_tag, shoal_v1_DepartRequest_backend_tag})) {
    return std::nullopt;
  }
  if (!decode(payload, shoal_v1_DepartRequest_fields, raw)) return std::nullopt;
  if (raw.port > kPortMax) return std::nullopt;
  Departure out;
  out.port = static_cast<std::uint16_t>(raw.port);
  if (!read_pool(raw.backend, out.pool)) return std::nullopt;
  out.timeout_seconds = raw.timeout_seconds;
  out.returns = raw.returns;
  out.has_moved = raw.has_moved;
  out.holds_requests = raw.holds_requests;
  out.is_backup = raw.backup;
  out.further = raw.further;
  out.generation = {raw.start_id, raw.seq};
  return out;
}

Bytes encode(const DepartAnswer& message, MutableBytes memory) {
  shoal_v1_DepartResponse raw = shoal_v1_DepartResponse_init_zero;
  raw.accepted = message.accepted;
  set_text(raw.reason, message.reason_text);
  raw.pending = message.pending;
  raw.code = code_of(message.reason);
  set_text(raw.server, message.server);
  raw.drained = message.drained;
  raw.in_flight = message.in_flight;
  raw.others = static_cast<shoal_v1_Others>(message.others);
  raw.by_operator = message.by_operator;
  raw.proxies_up = message.proxies_up;
  raw.proxies_total = message.proxies_total;
  raw.watch_id = message.watch.id;
  raw.processes = message.watch.processes;
  return encode(memory, shoal_v1_DepartResponse_fields, raw);
}

std::optional<DepartAnswer> decode_depart_answer(Bytes payload) {
  shoal_v1_DepartResponse raw = shoal_v1_DepartResponse_init_zero;
  if (!strings_are_clean(payload, {shoal_v1_DepartResponse_server_tag})) return std::nullopt;
  if (!decode(payload, shoal_v1_DepartResponse_fields, raw)) return std::nullopt;
  DepartAnswer out;
  out.accepted = raw.accepted;
  out.pending = raw.pending;
  out.drained = raw.drained;
  out.in_flight = raw.in_flight;
  if (number_of(raw.others) <= shoal_v1_Others_OTHERS_NONE) out.others = static_cast<Others>(raw.others);
  out.reason = reason_of(raw.code);
  out.reason_text = reason_text_of(raw.reason);
  out.by_operator = raw.by_operator;
  if (!out.server.assign(text_in(raw.server))) return std::nullopt;
  out.proxies_up = raw.proxies_up;
  out.proxies_total = raw.proxies_total;
  out.watch = {raw.watch_id, raw.processes};
  return out;
}

Bytes encode(const Solicitation& message, MutableBytes memory) {
  shoal_v1_SolicitRequest raw = shoal_v1_SolicitRequest_init_zero;
  raw.nonce = message.nonce;
  return encode(memory, shoal_v1_SolicitRequest_fields, raw);
}

std::optional<Solicitation> decode_solicitation(Bytes payload) {
  shoal_v1_SolicitRequest raw = shoal_v1_SolicitRequest_init_zero;
  if (!decode(payload, shoal_v1_SolicitRequest_fields, raw)) return std::nullopt;
  return Solicitation{raw.nonce};
}

Bytes encode(const Steering& message, MutableBytes memory) {
  shoal_v1_SteerRequest raw = shoal_v1_SteerRequest_init_zero;
  switch (message.wish) {
    case Wish::kNone: raw.wish = shoal_v1_Wish_WISH_NONE; break;
    case Wish::kDrain: raw.wish = shoal_v1_Wish_WISH_DRAIN; break;
    case Wish::kMaint: raw.wish = shoal_v1_Wish_WISH_MAINT; break;
  }
  raw.stop = message.stop;
  if (message.weight > 0) raw = {shoal_v1_Wish_WISH_WEIGHT, false, message.weight};
  return encode(memory, shoal_v1_SteerRequest_fields, raw);
}

std::optional<Steering> decode_steering(Bytes payload) {
  shoal_v1_SteerRequest raw = shoal_v1_SteerRequest_init_zero;
  if (!decode(payload, shoal_v1_SteerRequest_fields, raw)) return std::nullopt;
  switch (number_of(raw.wish)) {
    case shoal_v1_Wish_WISH_NONE: return Steering{Wish::kNone, raw.stop};
    case shoal_v1_Wish_WISH_DRAIN: return Steering{Wish::kDrain, raw.stop};
    case shoal_v1_Wish_WISH_MAINT: return Steering{Wish::kMaint, raw.stop};
    case shoal_v1_Wish_WISH_WEIGHT:
      if (raw.weight == 0 || raw.weight > kWeightMax || raw.stop) return std::nullopt;
      return Steering{Wish::kNone, false, static_cast<std::uint16_t>(raw.weight)};
    default: return std::nullopt;
  }
}

Bytes encode(const SteeringAnswer& message, MutableBytes memory) {
  shoal_v1_SteerResponse raw = shoal_v1_SteerResponse_init_zero;
  raw.accepted = message.accepted;
  set_text(raw.reason, message.reason_text);
  if (message.refusal == ErrorKind::kStopping) raw.refusal = shoal_v1_SteerRefusal_STEER_STOPPING;
  if (message.refusal == ErrorKind::kDenied) raw.refusal = shoal_v1_SteerRefusal_STEER_DENIED;
  return encode(memory, shoal_v1_SteerResponse_fields, raw);
}

std::optional<SteeringAnswer> decode_steering_answer(Bytes payload) {
  shoal_v1_SteerResponse raw = shoal_v1_SteerResponse_init_zero;
  if (!decode(payload, shoal_v1_SteerResponse_fields, raw)) return std::nullopt;
  SteeringAnswer out{raw.accepted, reason_text_of(raw.reason)};
  if (number_of(raw.refusal) == shoal_v1_SteerRefusal_STEER_STOPPING) out.refusal = ErrorKind::kStopping;
  if (number_of(raw.refusal) == shoal_v1_SteerRefusal_STEER_DENIED) out.refusal = ErrorKind::kDenied;
  return out;
}

Bytes encode_servers_request(std::uint32_t from, MutableBytes memory) {
  shoal_v1_ServersRequest raw = shoal_v1_ServersRequest_init_zero;
  raw.from = from;
  return encode(memory, shoal_v1_ServersRequest_fields, raw);
}

std::optional<std::uint32_t> decode_servers_request(Bytes payload) {
  shoal_v1_ServersRequest raw = shoal_v1_ServersRequest_init_zero;
  if (!decode(payload, shoal_v1_ServersRequest_fields, raw)) return std::nullopt;
  return raw.from;
}

Bytes encode(const ServersAnswer& message, MutableBytes memory) {
  shoal_v1_ServersResponse raw = shoal_v1_ServersResponse_init_zero;
  raw.next = message.next;
  raw.list_id = message.list_id;
  raw.age_ms = message.age_ms;
  set_text(raw.doubt, message.doubt);
  for (const ServerNote& note : message.servers) {
    shoal_v1_Server& to = raw.servers[raw.servers_count++];
    set_text(to.node, note.node);
    set_text(to.backend, note.pool);
    set_text(to.server, note.server);
    set_text(to.address, note.address);
    to.weight = note.weight;
    set_text(to.state, note.state);
    set_text(to.reason, note.reason);
    to.proxies = note.proxies;
    to.proxies_in_rotation = note.proxies_in_rotation;
    to.is_counted = note.is_counted;
    to.requests_now = note.requests_now;
    to.requests = note.requests;
    set_text(to.key, note.key);
    set_text(to.told_by, note.told_by);
    to.is_measured = note.is_measured;
    to.window_ms = note.window_ms;
    to.recent_requests = note.recent_requests;
    to.recent_errors = note.recent_errors;
    to.recent_retries = note.recent_retries;
    to.response_ms_plus_one = note.response_ms_plus_one;
    to.unanswered = note.unanswered;
    to.waiting = note.waiting;
    to.recent_4xx = note.recent_4xx;
    for (const std::uint32_t total : note.totals) to.totals[to.totals_count++] = total;
    to.by_hand = note.by_hand;
    to.backup = note.backup;
    to.proxies_excused = note.proxies_excused;
    to.lacks_spare_slot = note.lacks_spare_slot;
    to.is_backend_in_maintenance = note.is_backend_in_maintenance;
    to.is_warming_up = note.is_warming_up;
    to.proxies_standby = note.proxies_standby;
    const Bytes tags = note.tags.view();
    to.tags.size = static_cast<pb_size_t>(tags.size());
    std::copy(tags.begin(), tags.end(), to.tags.bytes);
  }
  pb_ostream_t stream = pb_ostream_from_buffer(memory.data(), std::min(memory.size(), kServersBytesMax));
  if (!pb_encode(&stream, shoal_v1_ServersResponse_fields, &raw)) return {};
  return Bytes(memory).first(stream.bytes_written);
}

std::optional<ServersAnswer> decode_servers_answer(Bytes payload) {
  shoal_v1_ServersResponse raw = shoal_v1_ServersResponse_init_zero;
  if (!decode(payload, shoal_v1_ServersResponse_fields, raw)) return std::nullopt;
  ServersAnswer out;
  out.next = raw.next;
  out.list_id = raw.list_id;
  out.age_ms = raw.age_ms;
  out.doubt.assign_cut(text_in(raw.doubt));
  for (std::size_t i = 0; i < raw.servers_count; ++i) {
    const shoal_v1_Server& from = raw.servers[i];
    ServerNote& note = out.servers.push_back({});
    note.node.assign_cut(text_in(from.node));
    note.pool.assign_cut(text_in(from.backend));
    note.server.assign_cut(text_in(from.server));
    note.address.assign_cut(text_in(from.address));
    note.weight = from.weight;
    note.state.assign_cut(text_in(from.state));
    note.reason = reason_text_of(from.reason);
    note.proxies = from.proxies;
    note.proxies_in_rotation = from.proxies_in_rotation;
    note.is_counted = from.is_counted;
    note.requests_now = from.requests_now;
    note.requests = from.requests;
    note.key.assign_cut(text_in(from.key));
    note.told_by.assign_cut(text_in(from.told_by));
    note.is_measured = from.is_measured;
    note.window_ms = from.window_ms;
    note.recent_requests = from.recent_requests;
    note.recent_errors = from.recent_errors;
    note.recent_retries = from.recent_retries;
    note.response_ms_plus_one = from.response_ms_plus_one;
    note.unanswered = from.unanswered;
    note.waiting = from.waiting;
    note.recent_4xx = from.recent_4xx;
    for (std::size_t at = 0; at < from.totals_count; ++at) note.totals.push_back(from.totals[at]);
    note.by_hand = from.by_hand;
    note.backup = from.backup;
    note.proxies_excused = from.proxies_excused;
    note.lacks_spare_slot = from.lacks_spare_slot;
    note.is_backend_in_maintenance = from.is_backend_in_maintenance;
    note.is_warming_up = from.is_warming_up;
    note.proxies_standby = from.proxies_standby;
    if (!note.tags.assign(Bytes(from.tags.bytes, from.tags.size))) return std::nullopt;
  }
  return out;
}

std::string_view to_text(Wish wish) {
  switch (wish) {
    case Wish::kNone: return "";
    case Wish::kDrain: return "drain";
    case Wish::kMaint: return "maint";
  }
  SHOAL_UNREACHABLE();
}

Wish wish_of(std::string_view text) {
  if (text == to_text(Wish::kDrain)) return Wish::kDrain;
  if (text == to_text(Wish::kMaint)) return Wish::kMaint;
  return Wish::kNone;
}

}  // namespace shoal::announce
