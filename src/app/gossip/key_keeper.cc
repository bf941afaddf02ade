#include "app/gossip/key_keeper.h"

#include <algorithm>
#include <utility>

#include "app/common/trust_settings.h"
#include "base/hash.h"
#include "gossip/seed_hint.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr mode_t kMemoryMode = 0600;
// Each token that a user has ever run has a file. Beyond this many, the oldest are removed.
constexpr std::size_t kRememberedTokensMax = 256;

std::vector<std::string> keys_in(const wire::Keyring& ring) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < ring.size(); ++i) out.emplace_back(as_text(ring[i].raw()));
  return out;
}

std::string memory_path_of(const config::Config& config, const trust::Options& options) {
  if (options.is_proxy()) return history_path(config.trust);
  const trust::Grant& grant = options.credential.grant;
  return trust::is_proxy(grant) || config.trust.cache_dir.empty() ? "" : remembered_keys_path(config.trust, grant.id);
}

void remove_oldest_memories(const std::string& directory) {
  const Result<std::vector<std::string>> names = reactor::regular_files_in(directory, 16 * kRememberedTokensMax);
  if (!names.ok() || names.value().size() <= kRememberedTokensMax) return;
  std::vector<std::pair<std::int64_t, std::string>> files;
  for (const std::string& name : names.value()) {
    const std::string path = std::string(directory).append("/").append(name);
    if (name.starts_with(kRememberedKeysPrefix)) files.emplace_back(-reactor::mark_of(path).changed_ns, path);
  }
  std::sort(files.begin(), files.end());
  for (std::size_t i = kRememberedTokensMax; i < files.size(); ++i) reactor::remove_file(files[i].second);
}

}  // namespace

KeyKeeper::KeyKeeper(reactor::Loop& loop, const config::Config& config, Log& log, NodeRunner& runner,
                     ClusterJoiner& joiner, KeyManager& keys, TrustDriver& trust, gossip::TroubleLog& troubles)
    : loop_(loop),
      config_(config),
      log_(log),
      runner_(runner),
      joiner_(joiner),
      keys_(keys),
      trust_(trust),
      troubles_(troubles),
      path_(memory_path_of(config, trust.guard().options())),
      history_(trust.history_at_start()),
      follower_(loop.now(), trust.guard(), trust.ledger(), config.gossip.label, keys_in(runner.node().keyring()),
                epoch_at_start()),
      courier_(loop, [this](const auto& fetch, std::string_view answer) { on_answer(fetch, answer); }),
      file_(loop, log, path_, [this] { return write_file(); }),
      timer_(loop, [this] { advance(); }) {
  if (is_proxy()) {
    history_.set_secrets(trust.guard().options().roots);
    std::erase_if(history_.seeds, [&trust](const auto& row) { return trust.ledger().find(row.first) == nullptr; });
    runner.serve_key_requests(
        [this](std::string_view request, const IpAddress& from) { return answer(request, from); });
  } else {
    follower_.recall(config.trust.remembered_proxies);
    const Result<trust::Token> token = trust::parse_token(config.trust.token);
    const std::vector<std::string> seeds = token.ok() ? token.value().way.seeds : std::vector<std::string>();
    trust.drive([&seeds](trust::Guard& guard, Instant) { guard.set_seeds(trust::digests_of_seeds(seeds)); });
  }
  trust.set_on_settled([this] { on_guard_settled(); });
  advance();
}

std::uint32_t KeyKeeper::epoch_at_start() const {
  if (!is_proxy()) return 0;
  const std::vector<std::string> keys = keys_in(runner_.node().keyring());
  if (!history_.keys) return has_changed_own_keyring(config_, trust_.guard().options().roots, keys) ? 1 : 0;
  // A keyring file follows each change, so it differs only if the operator has edited it.
  if (history_.keys->digest == trust::digest_of_keys(keys) || !config_.gossip.keyring_file.empty()) {
    return history_.keys->epoch;
  }
  if (history_.keys->epoch > 0) {
    log_.warn("gossip.key is not what `shoal keys` has left; if it is an old key, revoked members can gossip again");
  }
  return 0;
}

void KeyKeeper::on_guard_settled() {
  const std::uint64_t state = follower_.state_of_proxies();
  const std::uint64_t revocations = trust_.ledger().revocations();
  const bool has_revocation = std::exchange(revocations_seen_, revocations) != revocations;
  if (has_revocation) history_.has_revocations = follower_.revocations() > 0;
  if (is_proxy() && !has_had_ledger_) has_had_ledger_ = follower_.has_ledger_of_live_proxy();
  if (std::exchange(state_of_proxies_, state) != state || has_revocation || trust_.guard().has_seed_reports()) {
    timer_.at(loop_.now());
  }
}

void KeyKeeper::advance() {
  while (courier_.has_room()) {
    std::optional<trust::KeyFollower::Fetch> fetch = follower_.poll(loop_.now());
    if (!fetch) break;
    if (!config_.node.local || fetch->from.addr.is_loopback()) courier_.send(std::move(*fetch));
  }
  while (const auto event = wrong_keys_.take_due(loop_.now())) troubles_.on_foreign(loop_.now(), *event);
  timer_.at(earlier(courier_.has_room() ? follower_.next_deadline() : kNever, wrong_keys_.next_deadline()));
  const auto reports = trust_.drive([this](trust::Guard& guard, Instant) {
    guard.set_keys_mark(follower_.mark());
    return guard.take_seed_reports();
  });
  for (const auto& [id, seeds] : reports) note_seeds(id, seeds);
  tell_node_who_may_list_keys();
  save_if_changed();
}

void KeyKeeper::on_keys_changed(bool is_commanded) {
  follower_.set_keys(keys_in(runner_.node().keyring()), is_commanded);
  advance();
}

bool KeyKeeper::on_join(const serf::JoinEvent& join) {
  if (join.ok && !joiner_.joined()) follower_.forget_recalled();
  if (join.ok || !join.tried || gossip::seed_fault_of(join.error.view()) != gossip::SeedFault::kKey) return false;
  timer_.at(loop_.now());
  return follower_.on_wrong_key(loop_.now(), join.to);
}

void KeyKeeper::on_wrong_key(const serf::ForeignEvent& event) {
  // Only a proxy learns whether the sender then fetches the current key, so a task leaves the report to its proxies.
  if (!is_proxy() && trust_.guard().has_live_proxy()) return;
  wrong_keys_.hold(loop_.now(), event);
  // The sender may be a proxy that this task has known before its restart, and that none of its seeds leads to.
  const bool may_be_proxy = !is_proxy();
  if (may_be_proxy) follower_.on_wrong_key(loop_.now(), event.from);
  timer_.at(may_be_proxy ? loop_.now() : earlier(timer_.deadline(), wrong_keys_.next_deadline()));
}

std::string KeyKeeper::answer(std::string_view request, const IpAddress& from) {
  trust::KeyFollower::Answer answer = follower_.answer(loop_.now(), request);
  if (answer.has_keys) wrong_keys_.on_fetched(from);
  timer_.at(loop_.now());
  return std::move(answer.message);
}

void KeyKeeper::on_answer(const trust::KeyFollower::Fetch& fetch, std::string_view answer) {
  const std::string refusal_before = follower_.refusal();
  const trust::KeyFollower::Outcome outcome = follower_.on_answer(loop_.now(), fetch, answer);
  if (!follower_.refusal().empty() && follower_.refusal() != refusal_before) {
    log_.warn("no session with a proxy", {{"addr", to_text(fetch.from)}, {"reason", follower_.refusal()}});
    trust_.drive([this](trust::Guard& guard, Instant) { guard.on_keys_refused(follower_.refusal()); });
  }
  if (outcome.has_new_keys) {
    log_.info("gossip keys fetched from a proxy", {{"addr", to_text(fetch.from)}});
    wrong_keys_.on_fetched(fetch.from.addr);
    keys_.take_keys(runner_, follower_.keys());
  }
  has_given_way_ = has_given_way_ || (outcome.has_new_keys && outcome.should_join);
  if (outcome.should_join) joiner_.join_address(fetch.from);
  timer_.at(loop_.now());
}

void KeyKeeper::tell_node_who_may_list_keys() {
  const trust::Roster& roster = trust_.guard().roster();
  std::vector<Endpoint> proxies;
  for (const trust::PeerId id : roster.proxies()) {
    const trust::Peer& peer = roster.peers().find(id)->second;
    if (peer.is_alive()) proxies.push_back(peer.identity.address);
  }
  runner_.node().set_key_readers(proxies);
}

// ---- seeds

void KeyKeeper::on_token_made(trust::TokenId id, const std::vector<std::string>& seeds) {
  note_seeds(id, trust::digests_of_seeds(seeds));
  save_if_changed();
}

void KeyKeeper::note_seeds(trust::TokenId id, const trust::SeedDigests& seeds) {
  if (seeds.empty() || trust_.ledger().find(id) == nullptr) return;
  // Any other address may be that of a load balancer, or lead to a proxy through NAT.
  std::vector<Endpoint> proxies = trust_.ledger().proxies();
  proxies.push_back(runner_.node().swim().self().endpoint());
  const auto is_a_proxys = [&proxies](std::uint32_t seed) {
    return std::any_of(proxies.begin(), proxies.end(),
                       [seed](const Endpoint& proxy) { return trust::digest_of_seed(proxy) == seed; });
  };
  if (std::all_of(seeds.begin(), seeds.end(), is_a_proxys)) history_.seeds[id] = seeds;
}

void KeyKeeper::find_trouble(std::vector<admin::Finding>& out) const {
  const std::vector<std::uint8_t>& own_key = config_.gossip.key;
  if (is_proxy() && has_given_way_ && !own_key.empty() && !runner_.node().keyring().is_primary(own_key)) {
    out.push_back({"gossip.key", "this proxy gossips with the key of the other proxies instead",
                   "the cluster changes to gossip.key if all proxies restart at once",
                   "set gossip.key to the key that `shoal keys list` shows, and change keys only with `shoal keys`"});
  }
  const std::vector<Endpoint>& known = trust_.ledger().proxies();
  if (!has_had_ledger_ && !known.empty() && !trust_.guard().is_catching_up(loop_.now())) {
    out.push_back({"the proxy at " + std::string(to_text(known.back()).view()),
                   "this proxy has known it, but has heard from no other proxy since its own start",
                   "a token that was revoked while this proxy was away works here, and so does the old gossip key",
                   "start that proxy; if it is gone for good, check `shoal token list` and `shoal keys list`"});
    out.back().is_about_phrase = true;
  }
  if (is_proxy()) return trust_.report().add_seed_findings(history_.seeds, out);
  if (follower_.refusal().empty()) return;
  out.push_back({"trust.token", "a proxy withholds the gossip key: " + follower_.refusal(),
                 "this task cannot join, and gets no requests", "", admin::kError});
}

// ---- the file

void KeyKeeper::save_if_changed() {
  if (is_proxy() && !follower_.keys().empty()) history_.keys = follower_.mark();
  // Until a proxy has answered, there is nothing that the token does not say, or that the file does not have already.
  if (path_.empty() || (!is_proxy() && !trust_.guard().has_live_proxy())) return;
  const std::string state = is_proxy() ? history_.file_text() : announce::encoded(follower_.memory());
  const std::uint64_t hash = hash64(as_bytes(state));
  if (std::exchange(saved_hash_, hash) != hash) file_.on_changed();
}

Result<void> KeyKeeper::write_file() const {
  if (is_proxy()) return reactor::replace_file(path_, history_.file_text(), kMemoryMode);
  if (Result<void> made = reactor::make_directories(config_.trust.cache_dir, 0700); !made.ok()) return made;
  remove_oldest_memories(config_.trust.cache_dir);
  wire::Digest entropy{};
  reactor::fill_with_entropy(entropy);
  const trust::Credential& own = trust_.guard().options().credential;
  return reactor::replace_file(path_, trust::remembered_keys_text(own, follower_.memory(), entropy), kMemoryMode);
}

}  // namespace shoal::app
