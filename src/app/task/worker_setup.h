// What the settings make of a task's server: a worker that shoal starts, or one that it attaches to.
#pragma once

#include <memory>

#include "app/common/process.h"
#include "app/worker/worker.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "task/supervisor.h"

namespace shoal::app {

/// To be called before the process has a child.
[[nodiscard]] std::unique_ptr<Worker> make_worker(reactor::Loop& loop, const config::Config& config, ProcessLog& log,
                                                  Rng rng, WorkerHandler& handler);

[[nodiscard]] task::Supervisor::Options supervisor_options(const config::Config& config);

}  // namespace shoal::app
