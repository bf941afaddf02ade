#include "admin/haproxies.h"

#include "base/safe_text.h"

namespace shoal::admin {
namespace {

std::string absence_fix(std::string_view sidecar) {
  return "start the sidecar, or run `shoal force-leave " + plain_text(sidecar) + "` if its HAProxy is gone for good";
}

}  // namespace

const ListedHaproxy* Haproxies::find(std::string_view sidecar) const {
  for (const ListedHaproxy& haproxy : listed) {
    if (haproxy.sidecar == sidecar) return &haproxy;
  }
  return nullptr;
}

std::string absence_text(std::string_view sidecar) {
  return "it does not answer, and its HAProxy may still be serving; " + absence_fix(sidecar);
}

Finding absence_finding(const ListedHaproxy& haproxy) {
  return {plain_text(haproxy.sidecar),
          std::string(haproxy.has_failed ? "gossip reports it as failed" : "this sidecar is absent") +
              ", and its HAProxy may still be serving",
          "that HAProxy follows no change of tasks or shares, so `shoal deploy` and `shoal renew` refuse to run",
          absence_fix(haproxy.sidecar)};
}

}  // namespace shoal::admin
