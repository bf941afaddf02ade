#include "app/gossip/admission_driver.h"

#include <utility>

#include "app/common/host_settings.h"

namespace shoal::app {

void AdmissionDriver::start(const IpAddress& advertised) {
  is_started_ = true;
  if (config_.gossip.is_loopback_by_default) {
    log_.info("gossip stays on this machine",
              {{"hint", "to let other machines join, set a gossip key, or set gossip.advertise to a private address"}});
  }
  update(advertised);
}

void AdmissionDriver::update(const IpAddress& advertised) {
  if (!is_started_) return;
  admission_.on_host(host_addresses(), advertised);
  apply();
}

void AdmissionDriver::on_seed(std::string_view seed, std::span<const Endpoint> addresses) {
  const auto has_member = [this](const IpAddress& address) {
    const serf::Members& members = runner_.node().members();
    for (const serf::Slot slot : members.slots()) {
      if (members[slot].status == serf::Status::kAlive && same_host(members[slot].endpoint().addr, address))
        return true;
    }
    return false;
  };
  if (is_started_ && admission_.on_seed(seed, addresses, has_member)) apply();
}

void AdmissionDriver::on_member_alive(const serf::Member& member) {
  const bool is_own_sidecar = config_.role == config::Role::kTask && member.role() == MemberRole::kSidecar;
  if (is_started_ && is_own_sidecar && admission_.on_sidecar(member.endpoint().addr)) apply();
}

void AdmissionDriver::apply() {
  swim::AllowedRanges ranges;
  for (const Cidr& range : admission_.ranges()) ranges.push_back(range);
  runner_.node().set_allow(ranges);

  const std::optional<admin::Finding> found = admission_.exposure();
  const std::string seen = found ? found->seen : "";
  if (std::exchange(logged_, seen) == seen || !found) return;
  if (found->severity == admin::kError) {
    log_.warn("gossip is open to strangers",
              {{"reason", found->seen}, {"impact", found->matters}, {"fix", found->fix}});
  } else {
    log_.info("gossip is open to the private network", {{"reason", found->seen}, {"fix", found->fix}});
  }
}

}  // namespace shoal::app
