#include "status/routes/mixed_backend_finding.h"

#include <string>
#include <utility>

namespace shoal::status {

admin::Finding mixed_finding(const route::MixedBackend& backend) {
  std::string fix =
      "give each service a backend of its own (--backend, SHOAL_TASK_BACKEND), or leave that out so that its route "
      "names one; then free each route that moves with `shoal routes --remove`";
  if (backend.tasks.begin()->first.empty()) {
    fix +=
        ". If the tasks without a route are meant to serve these routes, give them one too, or name it in proxy.routes";
  }
  return {"backend " + backend.name,
          "its tasks have no route in common: " + describe_tasks(backend),
          "every task of a backend gets the requests of all its routes, so requests reach the wrong service",
          std::move(fix),
          admin::kError,
          backend.name};
}

}  // namespace shoal::status
