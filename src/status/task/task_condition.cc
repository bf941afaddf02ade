#include "status/task/task_condition.h"

#include "base/check.h"

namespace shoal::status {

admin::TaskState task_state_of(task::Supervisor::State state) {
  using State = task::Supervisor::State;
  switch (state) {
    case State::kIdle: return admin::TaskState::kIdle;
    case State::kSpawning: return admin::TaskState::kSpawning;
    case State::kStarting: return admin::TaskState::kStarting;
    case State::kReady: return admin::TaskState::kReady;
    case State::kUnhealthy: return admin::TaskState::kUnhealthy;
    case State::kChanging: return admin::TaskState::kChanging;
    case State::kEnding: return admin::TaskState::kEnding;
    case State::kBackingOff: return admin::TaskState::kBackingOff;
    case State::kDraining: return admin::TaskState::kDraining;
    case State::kLeavingFirst: return admin::TaskState::kLeavingFirst;
    case State::kStopping: return admin::TaskState::kStopping;
    case State::kKilling: return admin::TaskState::kKilling;
    case State::kLeaving: return admin::TaskState::kLeaving;
    case State::kDone: return admin::TaskState::kDone;
    case State::kCount: break;
  }
  SHOAL_UNREACHABLE();
}

admin::WorkerPhase worker_phase_of(task::Supervisor::State state, bool runs) {
  using State = task::Supervisor::State;
  using Phase = admin::WorkerPhase;
  switch (state) {
    case State::kIdle: return Phase::kNone;
    case State::kSpawning:
    case State::kStarting: return Phase::kStarting;
    case State::kReady:
    // kChanging is the last step in replacing a worker, when the new worker is already ready.
    case State::kChanging: return Phase::kReady;
    case State::kUnhealthy: return Phase::kUnhealthy;
    case State::kEnding:
    case State::kBackingOff: return Phase::kGone;
    case State::kDraining:
    case State::kLeavingFirst:
    case State::kStopping:
    case State::kKilling:
    case State::kLeaving:
    case State::kDone:
    case State::kCount: return runs ? Phase::kReady : Phase::kGone;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::status
