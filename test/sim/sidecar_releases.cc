#include "sim/sidecar_releases.h"

#include <array>

namespace shoal::test {

TaskKind Releases::draw_kind() {
  TaskKind kind;
  if (world_.options().has_rules) kind.version = world_.rng().below(std::uint64_t{released_});
  if (world_.options().has_backups()) kind.is_backup = world_.rng().chance_ppm(world_.options().backup_ppm);
  return kind;
}

std::vector<std::size_t> Releases::draw_group() {
  const std::string backend = draw_backend();
  const std::size_t version = draw_kind().version;
  const bool takes_all = world_.rng().one_in(4);
  std::vector<std::size_t> group;
  for (std::size_t which = 0; which < world_.starts().size(); ++which) {
    const Start& start = world_.starts()[which];
    if (!start.task_lives || start.pool != backend || start.kind.is_backup) continue;
    if (takes_all || start.kind.version == version) group.push_back(which);
  }
  return group;
}

std::size_t Releases::release_last_version() {
  released_ = kTaskVersions.size();
  return released_ - 1;
}

std::string Releases::draw_backend() {
  return kBackendsWithTasks[world_.rng().below(std::uint64_t{kBackendsWithTasks.size()})];
}

share::Rule Releases::draw_change(std::size_t versions, std::uint16_t amount) {
  share::Rule change;
  change.shares.push_back(version_share(world_.rng().below(std::uint64_t{versions}), amount));
  change.moves_clients = world_.rng().one_in(amount == 0 ? 2 : 5);
  return change;
}

void Releases::set_first_rules() {
  if (!world_.options().has_rules) return;
  for (const char* const backend : kBackendsWithTasks) {
    if (!world_.rng().one_in(3)) switch_version_of(backend);
  }
  if (world_.rng().one_in(2)) released_ = kTaskVersions.size();
}

void Releases::set_partial_share() {
  constexpr std::array<std::uint16_t, 5> kAmounts{50, 500, 2500, 5000, 9000};
  const std::string backend = draw_backend();
  const std::uint16_t amount = kAmounts[world_.rng().below(std::uint64_t{kAmounts.size()})];
  world_.rules().command(backend, draw_change(kTaskVersions.size(), amount));
}

/// Gives a random version 100% of the traffic. shoal rejects this while another version has a partial share, so partial
/// shares are set to 0% first.
void Releases::switch_version_of(const std::string& backend) {
  const share::Rule change = draw_change(released_, share::kWhole);
  share::Rule zeros;
  for (const share::Share& named : world_.rules().of(backend).rule.shares) {
    const bool is_partial = named.amount > 0 && named.amount < share::kWhole;
    if (is_partial && change.find(named) == nullptr) zeros.shares.push_back({named.tag, named.value, 0});
  }
  if (!zeros.empty()) world_.rules().command(backend, zeros);
  world_.rules().command(backend, change);
}

void Releases::set_zero_share() {
  const std::string backend = draw_backend();
  world_.rules().command(backend, draw_change(kTaskVersions.size(), 0));
}

void Releases::clear_rule() { world_.rules().command(draw_backend(), {}); }

}  // namespace shoal::test
