#include "share/deployment_record.h"

#include "base/hash.h"
#include "share/rule_memory.h"

namespace shoal::share {
namespace {

// From the lowest bit upwards, a record has a hash of the command, a hash of the version, the bits for is_starting()
// and is_unjudged(), and a counter. The hashes are short because a rule must fit into one gossip query, and because a
// command may hold secrets.
constexpr unsigned kRecordHashBits = 20;
constexpr std::uint64_t kRecordHashMask = (std::uint64_t{1} << kRecordHashBits) - 1;
constexpr std::uint64_t kRecordStarting = std::uint64_t{1} << (2 * kRecordHashBits);
constexpr std::uint64_t kRecordUnjudged = 2 * kRecordStarting;
constexpr std::uint64_t kRecordCountOne = 2 * kRecordUnjudged;

std::uint64_t hash_of_command(std::span<const std::string> command) {
  std::uint64_t hash = 0;
  for (const std::string& word : command) hash = hash64(as_bytes(word), hash);
  return hash & kRecordHashMask;
}

std::uint64_t hash_of_version(const Share& version) { return version_id(version.tag, version.value) & kRecordHashMask; }

}  // namespace

DeploymentRecord DeploymentRecord::next(const Share& version, std::span<const std::string> command) const {
  const std::uint64_t count = (packed_ / kRecordCountOne + 1) * kRecordCountOne;
  return DeploymentRecord(count | kRecordStarting | hash_of_version(version) << kRecordHashBits |
                          hash_of_command(command));
}

DeploymentRecord DeploymentRecord::opened() const {
  return DeploymentRecord((packed_ | kRecordUnjudged) + kRecordCountOne);
}

DeploymentRecord DeploymentRecord::ended() const {
  return DeploymentRecord((inherited().packed_ & ~kRecordUnjudged) + kRecordCountOne);
}

DeploymentRecord DeploymentRecord::inherited() const { return DeploymentRecord(packed_ & ~kRecordStarting); }

bool DeploymentRecord::is_of(const Share& version) const {
  return packed_ != 0 && (packed_ >> kRecordHashBits & kRecordHashMask) == hash_of_version(version);
}

bool DeploymentRecord::has_command(std::span<const std::string> command) const {
  return (packed_ & kRecordHashMask) == hash_of_command(command);
}

bool DeploymentRecord::is_starting(const Share& version) const {
  return is_of(version) && (packed_ & kRecordStarting) != 0;
}

bool DeploymentRecord::is_unjudged(const Share& version) const {
  return is_of(version) && (packed_ & kRecordUnjudged) != 0;
}

}  // namespace shoal::share
