// The last good pool as a file's text: which servers were wanted in rotation when it was written. A sidecar that starts
// together with its HAProxy serves from it until gossip has found the tasks again; from then on only gossip counts.
//
//   {"version": 1, "written_ms": 1700000000000, "servers": [{"node": "web-1", "pool": "web", "start_id": "5",
//     "addr": "10.0.0.7", "port": 8080, "weight": 100, "gossip_port": 7947, "worker": "child"}]}
//
// A backend beside its task's first one has "further": true.
// There may be "rules": [{"backend": "web", "version": 1700000000000, "rule": "version=v2 5%"}] and "tags": {"web-1":
// {"version": "v2"}}, which stand before the servers, so that a damaged file has no server without them.
// A rule may have a "memory" (share/rule_memory.h). A rule from the settings is saved for its memory alone, and has the
// version 0, which no book takes.
// A backup has "backup_weight" for "weight".
// A server with "protected": true or "tls": true has "guarded_weight" for "weight", and "backup": true if it is a
// backup too.
// A task with a token has "token", which is the token's id as a number.
// "tenures" lists the ports that services with tokens keep (tenures.h). Its hashes are decimal strings.
// Nothing in it is believed unseen: each place is connected to before HAProxy hears of it (haproxy.verify), and each
// task asked at its gossip port.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "announce/messages.h"
#include "base/endpoint.h"
#include "share/rule_book.h"
#include "sidecar/tasks/tenures.h"

namespace shoal::sidecar {

struct LastServer {
  announce::NodeName node;
  IpAddress addr;
  announce::Announcement word;    // Its state is kReady, its seq 0: any word of that start is newer.
  std::uint16_t gossip_port = 0;  // Where its task answers solicits; 0 = not known, or it does not.
  std::uint64_t token = 0;        // This is the id of the task's token, or 0.
};

struct LastTags {
  std::string node;
  std::vector<std::pair<std::string, std::string>> tags;
};

struct LastPool {
  std::int64_t written_ms = 0;  // Unix time.
  std::vector<LastServer> servers;
  std::vector<share::VersionedRule> rules;  // For a RuleBook to judge.
  std::vector<LastTags> tags;               // Of the tasks whose weights depend on them.
  std::vector<SavedTenure> tenures{};
};

[[nodiscard]] std::string to_json(const LastPool& pool);
/// Nothing when the bytes are no such file, or of a later version. Servers that cannot be (a bad address, an empty
/// name) and those over `servers_max` are left out; of a damaged file those before the damage are taken.
[[nodiscard]] std::optional<LastPool> last_pool_from_json(std::string_view bytes, std::size_t servers_max);

}  // namespace shoal::sidecar
