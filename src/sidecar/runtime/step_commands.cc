#include "sidecar/runtime/step_commands.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "sidecar/table/slow_start.h"

namespace shoal::sidecar {
namespace {

using haproxy::AdminState;
using haproxy::CommandKind;

class StepWriter {
 public:
  StepWriter(const PlannedStep& planned, const Server& server, const StepContext& context, StepCommands& out)
      : planned_(planned),
        server_(server),
        saved_(server.saved.observed()),
        context_(context),
        slot_(context.slot),
        out_(out) {
    command_.tag = planned.row;
    command_.backend = server.backend;
    command_.server = context.name;
    command_.options = &context.server_options;
    command_.cookie_secret = context.cookie_secret;
    phase_ = brings_in(planned.step) ? Phase::kAdd : Phase::kRemove;
    is_new_ = planned.step == Step::kAdd && slot_ == nullptr;
    has_check_ = context.may_check && (is_new_            ? context.server_options.has_check()
                                       : slot_ != nullptr ? slot_->row.has_check
                                                          : server.observed().has_check);
    stays_down_ = saved_.is_down() && (has_check_ || !saved_.has_check);
    is_gated_ = stays_down_ || (has_check_ && waits_for_check(server, context.check_first));
    const bool gets_init_state =
        is_gated_ && has_check_ && context.check_first && context.traits.gate == haproxy::Gate::kInitState;
    has_init_state_ = is_new_ ? gets_init_state : server.check.has_init_state();
  }

  void write() {
    switch (planned_.step) {
      case Step::kNone: return;
      case Step::kAdd: return slot_ != nullptr ? fill_slot() : add_server();
      case Step::kBringUp: return enable();
      case Step::kSetWeight: return change_weight();
      case Step::kRestore: return restore();
      case Step::kTakeOut: return take_out(AdminState::kMaint);
      case Step::kDrain: return take_out(AdminState::kDrain);
      case Step::kCloseMark: return set_state(AdminState::kMaint);
      case Step::kOpenMark: return set_state(AdminState::kDrain);
      case Step::kDelete: return add(CommandKind::kDelServer);
      case Step::kStopCheck: return add(CommandKind::kDisableHealth);
      case Step::kStartCheck: return add(CommandKind::kEnableHealth);
      case Step::kPurgeIdle: set_state(AdminState::kDrain); return set_state(AdminState::kMaint);
    }
  }

 private:
  /// Sets the address of a `server-template` slot. The slot is enabled later, once the server table shows the address,
  /// because HAProxy 3.0 applies the change only a moment after it replies.
  void fill_slot() {
    command_.address = context_.endpoint;
    if (slot_->row.weight > 0) set_weight(0);
    if (planned_.state == AdminState::kMaint && !slot_->in_maintenance()) set_state(AdminState::kMaint);
    add(CommandKind::kSetAddress);
  }

  void add_server() {
    command_.address = context_.endpoint;
    command_.id = server_.preferred_id();
    command_.init_down = has_init_state_;
    command_.default_options = context_.default_options;
    command_.speaks_http2 = context_.speaks_http2;
    command_.speaks_tls = context_.speaks_tls;
    command_.omit_check = context_.omits_check;
    command_.omit_slowstart = SlowStart::skips_haproxys_ramp(server_);
    add(CommandKind::kAddServer);
    enable();
  }

  void restore() {
    // Set weight 0 first. Otherwise the server could get requests before it reaches its saved state, or shoal's own
    // maintenance would look like an operator's, which is recognized by a weight above 0.
    const bool keeps_weight = planned_.weight > 0 && planned_.state != AdminState::kReady;
    if (server_.observed().weight > 0 && !keeps_weight) set_weight(0);
    enable();
  }

  /// Brings the server into the planned state. The weight is set last, so that no request arrives in between.
  void enable() {
    // Leave a slot's health check as haproxy.cfg or an operator has set it.
    if (slot_ == nullptr && has_check_ && !saved_.is_check_disabled) add(CommandKind::kEnableHealth);
    if (planned_.state != AdminState::kMaint) {
      leave_maintenance();
    } else if (!is_new_) {
      set_state(AdminState::kMaint);
    }
    // HAProxy does not report whether a backend's cookies are dynamic. These commands are harmless if they are not.
    if (is_new_ && (context_.backend == nullptr || context_.backend->has_cookie)) {
      phase_ = Phase::kCookies;
      if (context_.needs_cookie_key) add(CommandKind::kSetCookieKey);
      if (context_.needs_cookie_key || !context_.traits.sets_cookie) add(CommandKind::kEnableCookies);
    }
    if (planned_.weight == 0) return;
    if (planned_.state == AdminState::kReady) return serve();
    phase_ = Phase::kAdd;
    // We are restoring a drain or maintenance that an operator has set. Restore the weight too, because with weight 0
    // the state would look like shoal's own.
    set_weight(planned_.weight);
  }

  void leave_maintenance() {
    const bool drains = planned_.state == AdminState::kDrain;
    const bool may_be_leastconn = context_.backend == nullptr || context_.backend->algorithm.view() == "leastconn";
    // Before 3.2, HAProxy with leastconn can hang or crash if a cookie sends a request to a server that has never had a
    // weight above 0. So give a new server weight 1 for a moment. A server that starts as down (`is_gated_`) is safe,
    // because it has its real weight by the time it comes up. The exception is a drained server, whose weight may stay
    // 0.
    const bool needs_weight_once =
        is_new_ && (!is_gated_ || drains) && context_.traits.serves_first && may_be_leastconn;
    if (!drains || needs_weight_once) {
      slot_ != nullptr || planned_.step == Step::kRestore ? set_state(AdminState::kReady)
                                                          : add(CommandKind::kEnableServer);
    }
    if (needs_weight_once) {
      set_weight(1);
      set_weight(0);
    }
    if (drains) set_state(AdminState::kDrain);
    close_gate();
    // A slot may be down only because its check ran against the template's placeholder address.
    const bool is_wrongly_down = slot_ != nullptr && saved_.is_up() && server_.observed().is_down();
    // HAProxy marks a newly enabled server down at its first failed check, regardless of `fall`. `health up` prevents
    // that.
    const bool had_full_health = has_check_ && saved_.has_full_health() && !server_.observed().is_down();
    if (is_wrongly_down || had_full_health) set_health(haproxy::Health::kUp);
  }

  void close_gate() {
    constexpr std::uint8_t kStopping = 3;
    if (!stays_down_ && (!is_gated_ || has_init_state_)) return;
    set_health(saved_.op_state == kStopping ? haproxy::Health::kStopping : haproxy::Health::kDown);
  }

  void change_weight() {
    if (planned_.weight == 0) {  // The server goes on standby.
      phase_ = Phase::kRemove;
      return set_weight(0);
    }
    // If the server must pass its health check first, mark it down before it gets a weight. The batch that enabled it
    // may have been interrupted before doing so.
    if (is_gated_ && server_.observed().weight == 0) {
      if (slot_ == nullptr) add(CommandKind::kEnableHealth);
      close_gate();
    }
    serve();
  }

  /// Gives the server its weight, and makes it take queued requests. HAProxy dequeues only when a server finishes a
  /// request or comes up with a weight. A server that gets its weight later would get no queued request, and with
  /// roundrobin no new request either. `set maxconn` triggers the dequeuing.
  void serve() {
    phase_ = Phase::kServe;
    const haproxy::ServerOptions& options = context_.server_options;
    const bool had_weight = server_.observed().weight > 0 && planned_.step != Step::kRestore;
    command_.maxconn = slot_ == nullptr ? options.connections_max() : 0;
    // When shoal emulates `slowstart` (slow_start.h), `maxconn` rises with the weight. Set it even at full weight,
    // because this or an earlier sidecar may have lowered it. Send it before the weight. Only the weight is read back,
    // so in this order a correct weight proves that both commands arrived.
    if (command_.maxconn > 0 && options.slowstart() > Duration{} && !options.has_minconn()) {
      const std::uint64_t full_weight = std::max(planned_.weight, planned_.full_weight);
      command_.maxconn = static_cast<std::uint32_t>(
          std::max<std::uint64_t>(1, std::uint64_t{command_.maxconn} * planned_.weight / full_weight));
      if (!is_new_ || planned_.weight < full_weight) add(CommandKind::kSetMaxconn);
    }
    set_weight(planned_.weight);
    if (command_.maxconn > 0 && !had_weight && !is_gated_) add(CommandKind::kSetMaxconn);
  }

  void take_out(AdminState state) {
    if (server_.observed().weight > 0) set_weight(0);
    set_state(state);
  }

  void set_weight(std::uint16_t weight) {
    command_.weight = weight;
    add(CommandKind::kSetWeight);
  }
  void set_state(AdminState state) {
    command_.state = state;
    add(CommandKind::kSetState);
  }
  void set_health(haproxy::Health health) {
    command_.health = health;
    add(CommandKind::kSetHealth);
  }
  void add(CommandKind kind) {
    command_.kind = kind;
    out_.push_back(StepCommand{command_, phase_});
  }

  const PlannedStep& planned_;
  const Server& server_;
  const Observed& saved_;
  const StepContext& context_;
  const Slot* slot_;
  StepCommands& out_;
  haproxy::Command command_;
  Phase phase_;
  bool is_new_;
  bool has_check_;
  bool stays_down_;
  bool is_gated_;
  bool has_init_state_;
};

}  // namespace

bool waits_for_check(const Server& server, bool check_first) {
  const Observed& last = server.last_known();
  if (server.saved.exists()) return last.is_down() || (check_first && !last.is_up());
  return check_first && !server.was_in_rotation() && !(last.is_up() && last.has_passed_check);
}

StepCommands commands_of(const PlannedStep& planned, const Server& server, const StepContext& context) {
  StepCommands out;
  StepWriter(planned, server, context, out).write();
  return out;
}

bool log_dry_run(const StepCommands& commands, std::uint8_t instance, std::uint64_t& last_hash,
                 FixedVector<WouldSend>& lines) {
  if (lines.capacity() - lines.size() < commands.size()) return false;
  const std::size_t size_before = lines.size();
  std::uint64_t hash = 1;
  for (const StepCommand& next : commands) {
    std::uint8_t memory[WouldSend::Text::capacity()];
    ByteWriter writer(memory);
    static_cast<void>(haproxy::encode(next.command, writer));
    std::string_view text = as_text(writer.written());
    while (text.ends_with('\n')) text.remove_suffix(1);
    hash = hash64(as_bytes(text), hash);
    WouldSend& line = lines.emplace_back();
    line.proxy = instance;
    line.text.assign_cut(text);
  }
  const bool is_repeated = std::exchange(last_hash, hash) == hash;
  while (is_repeated && lines.size() > size_before) lines.pop_back();
  return true;
}

}  // namespace shoal::sidecar
