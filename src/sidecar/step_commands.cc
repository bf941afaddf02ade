#include "sidecar/step_commands.h"

#include <utility>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

using haproxy::AdminState;
using haproxy::CommandKind;

class StepWriter {
 public:
  StepWriter(const PlannedStep& planned, const Server& server, const StepContext& context, StepCommands& out)
      : planned_(planned), server_(server), context_(context), slot_(context.slot), out_(out) {
    command_.tag = planned.row;
    command_.backend = server.backend;
    command_.server = context.name;
    command_.options = &context.server_options;
    phase_ = brings_in(planned.step) ? Phase::kAdd : Phase::kRemove;
    is_new_ = planned.step == Step::kAdd && slot_ == nullptr;
    has_check_ = context.may_check && (is_new_            ? context.server_options.has_check()
                                       : slot_ != nullptr ? slot_->row.has_check
                                                          : server.observed().has_check);
    // One that was in rotation has passed its check already: a restarted HAProxy gets it back at once.
    is_gated_ = context.check_first && !server.was_in_rotation() && has_check_;
    has_init_state_ =
        is_new_ ? is_gated_ && context.traits.gate == haproxy::Gate::kInitState : server.check.has_init_state();
  }

  void write() {
    switch (planned_.step) {
      case Step::kNone: return;
      case Step::kAdd: return slot_ != nullptr ? fill_slot() : add_server();
      case Step::kBringUp: return enable();
      case Step::kSetWeight: return change_weight();
      case Step::kTakeOut: return take_out(AdminState::kMaint);
      case Step::kDrain: return take_out(AdminState::kDrain);
      case Step::kDelete: return add(CommandKind::kDelServer);
      case Step::kPurgeIdle: set_state(AdminState::kDrain); return set_state(AdminState::kMaint);
    }
  }

 private:
  /// Enabling is a step of its own: 3.0 changes the address a moment after its reply, so the table has to show it.
  void fill_slot() {
    command_.address = context_.endpoint;
    if (slot_->row.weight > 0) set_weight(0);
    add(CommandKind::kSetAddress);
  }

  void add_server() {
    command_.address = context_.endpoint;
    command_.id = server_.preferred_id();
    command_.init_down = has_init_state_;
    command_.omit_check = context_.omits_check;
    add(CommandKind::kAddServer);
    enable();
  }

  /// The weight stays 0 until the end, so that no request comes in between.
  void enable() {
    if (slot_ != nullptr) {
      set_state(AdminState::kReady);  // Its checks are the configuration's, or an operator's.
    } else {
      if (has_check_) add(CommandKind::kEnableHealth);
      add(CommandKind::kEnableServer);
    }
    if (is_gated_ && !has_init_state_) add(CommandKind::kSetHealthDown);
    const PoolFact* const backend = context_.backend;
    const bool may_be_leastconn = backend == nullptr || backend->algorithm.view() == "leastconn";
    if (is_new_ && !is_gated_ && context_.traits.serves_first && may_be_leastconn) {
      set_weight(1);
      set_weight(0);
    }
    // HAProxy does not show whether a backend's cookies are dynamic; these commands do not change other cookies.
    if (is_new_ && (backend == nullptr || backend->has_cookie)) {
      phase_ = Phase::kCookies;
      if (context_.needs_cookie_key) add(CommandKind::kSetCookieKey);
      if (context_.needs_cookie_key || !context_.traits.sets_cookie) add(CommandKind::kEnableCookies);
    }
    serve();
  }

  void change_weight() {
    if (is_gated_ && server_.observed().weight == 0) {  // An earlier batch broke off before it had closed the gate.
      if (slot_ == nullptr) add(CommandKind::kEnableHealth);
      if (!has_init_state_) add(CommandKind::kSetHealthDown);
    }
    serve();
  }

  /// HAProxy gives a backend's queue to a server that ends a request or comes up with a weight. One that gets its
  /// weight later would see none of it, and with roundrobin no new request either; `set maxconn` makes it look at the
  /// queue.
  void serve() {
    phase_ = Phase::kServe;
    set_weight(planned_.weight);
    command_.maxconn = slot_ == nullptr && !is_gated_ ? context_.server_options.connections_max() : 0;
    if (command_.maxconn > 0 && server_.observed().weight == 0) add(CommandKind::kSetMaxconn);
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
  void add(CommandKind kind) {
    command_.kind = kind;
    out_.push_back(StepCommand{command_, phase_});
  }

  const PlannedStep& planned_;
  const Server& server_;
  const StepContext& context_;
  const Slot* slot_;
  StepCommands& out_;
  haproxy::Command command_;
  Phase phase_;
  bool is_new_;
  bool has_check_;
  bool is_gated_;
  bool has_init_state_;
};

}  // namespace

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
