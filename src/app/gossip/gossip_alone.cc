// gossip.enabled = false: the node that everybody asks for names, tags and members is there, and alone.
#include <algorithm>
#include <array>
#include <utility>

#include "app/gossip/gossip_driver.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr Duration kResolveWait = 1s;

}  // namespace

void GossipDriver::start_alone(const Tags& tags) {
  seeds_ = std::make_unique<serf::Seeds>(serf::SeedOptions{.seeds = 0}, Rng(reactor::entropy_u64()));
  joined_ = true;
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  become_alone(encode_meta(tags, memory));
  watch_address();
}

void GossipDriver::become_alone(Bytes meta) {
  serf::NodeOptions options;
  SHOAL_ASSERT(options.swim.name.assign(config_.node.name));
  options.swim.advertise = advertise_;
  options.swim.members_max = kMembersAlone;
  reactor::fill_with_entropy(options.swim.nonce_seed);
  node_.reset();  // Before its texts.
  texts_ = std::make_unique<TextStore>(swim::texts_max(options.swim.members_max), reactor::entropy_u64());
  node_ = std::make_unique<serf::Node>(options, *texts_, Rng(reactor::entropy_u64()), loop_.now());
  drive([&](Instant now) { node_->start(now, meta, outbox_); });
}

/// The name stays: nobody has heard of it with another address.
void GossipDriver::move_alone() {
  log_.warn("another address of this host is told from now on", {{"own_addr", to_text(advertise_.addr)}});
  std::array<std::uint8_t, swim::kMetaBytesMax> memory;
  const serf::Member* const self = node_->members().get(node_->name());
  const Bytes meta = self == nullptr ? Bytes{} : self->meta();
  std::copy(meta.begin(), meta.end(), memory.begin());
  become_alone(Bytes(memory).first(meta.size()));
  handler_.on_renamed();
}

/// For settle_address: the proxies are where etcd is, as far as anybody here can know.
void GossipDriver::find_way_to_etcd() {
  for (const config::EtcdEndpoint& endpoint : config_.etcd.endpoints) {
    if (const auto addr = IpAddress::parse(endpoint.host)) etcd_places_.push_back({*addr, endpoint.port});
  }
  if (!etcd_places_.empty()) return settle_address(etcd_places_);
  const Instant deadline = loop_.now() + kResolveWait;
  address_timer_.at(deadline);
  for (std::size_t i = 0; i < config_.etcd.endpoints.size(); ++i) {
    const config::EtcdEndpoint& endpoint = config_.etcd.endpoints[i];
    static_cast<void>(resolver_.resolve_host(i, endpoint.host, endpoint.port, deadline));
  }
}

void GossipDriver::on_etcd_resolved(const reactor::Resolved& answer) {
  if (answer.endpoints.empty()) return;  // Whoever connects there says so.
  etcd_places_.insert(etcd_places_.end(), answer.endpoints.begin(), answer.endpoints.end());
  if (node_ == nullptr) settle_address(etcd_places_);
}

}  // namespace shoal::app
