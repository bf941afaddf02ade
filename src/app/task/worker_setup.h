// Creates a task's Worker and its supervisor's options from the settings. The Worker is either a program that shoal
// starts, or a server that something else starts (task.attach).
#pragma once

#include <memory>

#include "app/common/process.h"
#include "app/worker/worker.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "task/renewer.h"
#include "task/supervisor.h"

namespace shoal::app {

/// Call this before the process starts any child process.
[[nodiscard]] std::unique_ptr<Worker> make_worker(reactor::Loop& loop, const config::Config& config, ProcessLog& log,
                                                  Rng rng, WorkerHandler& handler);

[[nodiscard]] task::Supervisor::Options supervisor_options(const config::Config& config);
/// Passes on those settings of the supervisor and the renewer that a reload may have changed.
void follow_settings(task::Supervisor& supervisor, task::Renewer& renewer, const config::Worker& worker);

}  // namespace shoal::app
