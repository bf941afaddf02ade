#include "app/proxy/routes/known_peers.h"

#include <utility>

#include "announce/messages.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/words.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

// A start contacts all saved sidecars at once, and must leave some of gossip's 8 outbound connections to the seeds.
constexpr std::size_t kKnownPeersMax = 4;

std::string peers_heading(const config::Config& config) {
  std::string line = "# shoal peers 1";
  for (const config::Seed& seed : config.gossip.join) line.append(" ").append(seed.text);
  return line;
}

}  // namespace

std::vector<KnownPeers::Peer> KnownPeers::load(const config::Config& config) {
  std::vector<Peer> peers;
  const Result<std::string> text = reactor::read_file(proxy::Files(config.proxy.dir).peers, kStateFileSizeMax);
  std::string_view rest = text.ok() && config.gossip.enabled ? std::string_view(text.value()) : std::string_view();
  if (take_until(rest, '\n') != peers_heading(config)) return peers;
  while (!rest.empty() && peers.size() < kKnownPeersMax) {
    std::string_view line = take_until(rest, '\n');
    const std::optional<Endpoint> address = Endpoint::parse(take_until(line, ' '));
    if (address && !line.empty() && announce::NodeName().assign(line)) peers.push_back({std::string(line), *address});
  }
  return peers;
}

KnownPeers::KnownPeers(reactor::Loop& loop, const config::Config& config)
    : config_(config),
      file_(proxy::Files(config.proxy.dir).peers),
      peers_(load(config)),
      saving_(loop, [this](const Result<void>& /*saved*/) { save(); }) {
  saving_.set_path(file_);
}

void KnownPeers::add(Peer peer) {
  for (const Peer& known : peers_) {
    if (known.name == peer.name && same_place(known.address, peer.address)) return;
  }
  std::erase_if(peers_,
                [&](const Peer& old) { return old.name == peer.name || same_place(old.address, peer.address); });
  if (peers_.size() == kKnownPeersMax) peers_.erase(peers_.begin());
  peers_.push_back(std::move(peer));
  has_news_ = true;
  save();
}

void KnownPeers::save() {
  if (saving_.is_running() || !std::exchange(has_news_, false)) return;
  std::string text = peers_heading(config_) + "\n";
  for (const Peer& peer : peers_) text.append(to_text(peer.address).view()).append(" ").append(peer.name).append("\n");
  saving_.start([&] { return update_file(file_, text, kPublicFile); });
}

}  // namespace shoal::app
