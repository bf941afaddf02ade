#include "gossip/trouble_log.h"

#include "gossip/seed_hint.h"

namespace shoal::gossip {
namespace {

// These are the minimum intervals between repeated warnings. The problems usually last until an operator fixes them,
// and would otherwise flood the log.
constexpr Duration kConflictPause = 30s;
constexpr Duration kBlockedPause = 1h;
constexpr Duration kForeignPause = 10min;

/// Returns what the operator should check when gossip is refused for this reason.
std::string_view hint_at(swim::Refusal why, const config::Trust& trust) {
  if (trust.is_on() && (why == swim::Refusal::kNotEncrypted || why == swim::Refusal::kBadKey)) {
    return "the peer lacks this cluster's gossip key, as it should if its token is revoked; otherwise give a task a "
           "new token in SHOAL_TOKEN, and a proxy this one's secret and key";
  }
  if (why == swim::Refusal::kEncrypted) {
    return "the peer encrypts and this node has no key: set gossip.key or gossip.keyring_file";
  }
  if (why == swim::Refusal::kNotEncrypted)
    return "the peer does not encrypt and this node does: give it the cluster's key";
  if (why == swim::Refusal::kBadKey) {
    return "no installed key decrypts it: give both the same gossip.key, or rotate with `shoal keys`";
  }
  return "the labels differ: set the same gossip.label on both, or keep the clusters apart";
}

}  // namespace

void TroubleLog::on_conflict(Instant now, const serf::ConflictEvent& conflict) {
  troubles_.note(
      now, "conflict",
      {std::string(conflict.name.view()),
       "two members have this name, at " + std::string(to_text(conflict.existing).view()) + " and " +
           std::string(to_text(conflict.other).view()),
       "one of them is not seen by the others", "give each its own node.name, or leave it unset", admin::kError},
      {.renamed = conflict.other, .member = std::string(conflict.name.view())});
  // Rate-limit the warning, because every "alive" message from the conflicting node triggers this event.
  if (now < conflict_after_) return;
  conflict_after_ = now + kConflictPause;
  log_.warn("name conflict: another node uses a member's name; give each node its own node.name",
            {{"node", conflict.name}, {"member", to_text(conflict.existing)}, {"other", to_text(conflict.other)}});
}

void TroubleLog::on_rename(const serf::RenameEvent& rename, const Endpoint& own) {
  if (rename.moved) {
    log_.warn("another address of this host is told from now on, under a new name",
              {{"name", rename.old_name},
               {"new_name", rename.new_name},
               {"advertise", to_text(own)},
               {"reason", "advertise address changed"}});
    return;
  }
  if (rename.other.addr.empty()) {
    log_.error(
        "somebody forged news about this node that it cannot contradict under its name; it goes on under a new one: "
        "encrypt gossip (gossip.key), or change the cluster's key if it is",
        {{"name", rename.old_name},
         {"new_name", rename.new_name},
         {"reason", "cannot refute a message with the maximum incarnation"}});
    return;
  }
  log_.error(
      "another node has this node's name and the cluster knows it by that; this node goes on under a new one: "
      "give each node its own node.name, or none",
      {{"name", rename.old_name}, {"new_name", rename.new_name}, {"other", to_text(rename.other)}});
}

void TroubleLog::on_blocked(Instant now, const serf::BlockedEvent& blocked, const Endpoint& own) {
  troubles_.note(now, blocked.name.view(),
                 {std::string(blocked.name.view()),
                  "it answers over TCP and not over UDP, at " + std::string(to_text(blocked.endpoint).view()) +
                      "; this node advertises " + std::string(to_text(own).view()),
                  "updates spread slowly, and healthy members may be declared failed",
                  "open UDP as well, both ways; behind NAT set gossip.advertise"},
                 {.member = std::string(blocked.name.view())});
  if (now < blocked_after_) {
    return log_.debug("a member answers over TCP only", {{"node", blocked.name}, {"addr", to_text(blocked.endpoint)}});
  }
  blocked_after_ = now + kBlockedPause;
  log_.warn(
      "a member answers over TCP but not over UDP; it stays a member, but news travels slowly. Usual cause: a "
      "firewall or security group that lets only TCP through to or from this port, or a gossip.advertise (own_addr) "
      "that it cannot reach: behind NAT that has to be set",
      {{"node", blocked.name},
       {"addr", to_text(blocked.endpoint)},
       {"port", blocked.endpoint.port},
       {"own_addr", to_text(own)}});
}

void TroubleLog::on_not_allowed(Instant now, const IpAddress& address) {
  const std::string text(to_text(address).view());
  const bool is_local = admission_.is_for_this_host();
  if (is_local || admission_.ignores(address)) {
    const char* const reason = is_local ? "it is not on this machine" : "its address is public, and gossip has no key";
    const std::string fix =
        "if it belongs here, give every member the same gossip key" +
        (is_local ? ", and none of them --local" : ", or admit it with " + admission_.line_that_admits(address));
    troubles_.note(now, "stranger", {text, std::string("this node refuses it: ") + reason, "", fix},
                   {.allowed = address});
    if (!refused_networks_.is_news(now, address)) return;
    return log_.warn("a stranger was refused", {{"from", text}, {"reason", reason}, {"fix", fix}});
  }
  troubles_.note(now, "allow " + std::to_string(RefusedNetworks::network_of(address)),
                 {text, "its address is outside gossip.allow, and this node refuses it as a member",
                  "a sidecar that refuses a task's address gives it no requests",
                  "add its network to gossip.allow, then send shoal SIGHUP"},
                 {.allowed = address});
  if (!refused_networks_.is_news(now, address)) return;
  log_.warn("an address outside gossip.allow is refused as a member; add its network there if it belongs here",
            {{"from", text}});
}

void TroubleLog::on_foreign(Instant now, const serf::ForeignEvent& foreign) {
  if (foreign.why == swim::Refusal::kNotAllowed) return on_not_allowed(now, foreign.from.addr);
  const std::string_view hint = hint_at(foreign.why, config_.trust);
  troubles_.note(now, swim::to_text(foreign.why),
                 {std::string(to_text(foreign.from).view()),
                  "its gossip cannot be read: " + std::string(swim::to_text(foreign.why)),
                  "the two do not see each other", std::string(hint)},
                 {.joined = foreign.from.addr});
  Instant& after = foreign_after_[static_cast<std::size_t>(foreign.why)];
  if (now < after) return;
  after = now + kForeignPause;
  log_.warn("gossip that cannot be read was refused",
            {{"from", to_text(foreign.from)}, {"reason", swim::to_text(foreign.why)}, {"hint", hint}});
}

void TroubleLog::on_seed_unresolved(Instant now, const std::string& seed, std::string_view reason) {
  troubles_.note(now, "seed " + seed,
                 {"gossip.join", "the seed " + seed + " cannot be resolved: " + std::string(reason),
                  GossipTroubles::kAlone, "correct the name, or the DNS of this host"},
                 {.seed = seed});
  if (!seed_trouble_.is_news(now, seed, reason)) return;
  log_.warn("cannot resolve a seed yet; tried again for ever", {{"seed", seed}, {"reason", reason}});
}

void TroubleLog::on_join_failed(Instant now, const serf::JoinEvent& join, bool has_joined, bool is_alone) {
  const AddressText address = to_text(join.to);
  const std::string_view reason = join.error.view();
  const bool needs_this_seed = !has_joined && join.tried && !join.is_rejoin;
  const bool has_token = !config_.trust.token.empty();
  const SeedFault fault = seed_fault_of(reason);
  const std::string_view hint =
      config_.node.local && fault == SeedFault::kNobodyThere ? kNobodyOnLoopback : hint_at_seed(fault, has_token);
  if (needs_this_seed && is_alone) {
    const std::string seed(address.view());
    admin::Finding finding{"gossip.join", "the seed " + seed + " cannot be joined: " + std::string(reason),
                           GossipTroubles::kAlone, std::string(hint)};
    finding.names_gossip_key = hint_names_gossip_key(fault, has_token);
    troubles_.note(now, "seed " + seed, finding, {.seed = seed});
  }
  if (needs_this_seed && seed_trouble_.is_news(now, address.view(), reason)) {
    log_.warn("cannot reach a seed yet; tried again for ever", {{"seed", address}, {"reason", reason}, {"hint", hint}});
  } else {
    log_.debug("push/pull failed", {{"peer", address}, {"reason", reason}});
  }
}

void TroubleLog::on_joined() {
  troubles_.forget_seeds();
  seed_trouble_.clear();
}

void TroubleLog::on_member_alive(const serf::MemberEvent& event, const Endpoint& at) {
  // Another member is alive, so a failing seed (an address in gossip.join) does not isolate this node.
  troubles_.forget_seeds();
  if (event.kind == serf::MemberEventKind::kJoin) troubles_.on_member_joined(event.name.view(), at);
}

void TroubleLog::on_settings_changed() {
  troubles_.forget_seeds();  // Seeds that are still configured will be retried, and reported again if they fail.
  troubles_.on_allowed(admission_.ranges());
  refused_networks_ = {};  // One address of a network may have been admitted, and the next one needs a line too.
}

}  // namespace shoal::gossip
