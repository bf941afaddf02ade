// A backend with backups (task.backup): they get requests only while no active server can, and then only the first by
// name. Pure.
//
// HAProxy's `backup` does most of this. Three things are left:
//
//   Order   HAProxy prefers the backup that was added first. One that it would wrongly prefer gets weight 0.
//   Slots   A slot cannot become a `backup`. Only the servers whose turn it is have a weight.
//   Wait    No backup is opened before those that precede it, as when a new process is being filled.
//
// Active servers and backups each have a floor of their own, and rules for shares apply to the active ones alone.
#pragma once

#include <cstdint>
#include <span>

#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// What HAProxy's present process has of a server.
struct Listing {
  static constexpr std::uint32_t kLast = UINT32_MAX;

  std::uint32_t line = kLast;  // In its table.
  bool is_slot = false;
  bool is_up = false;        // Neither maintenance nor a check keeps it from serving, if it has a weight.
  bool is_expected = false;  // If it does not serve yet, that is worth waiting for.
  bool is_new = false;       // Neither this process nor the previous one has enabled it.
};

struct BackupPolicy {
  std::size_t active = 0;          // So many of the servers are active. The backups follow, in their order.
  bool uses_all = false;           // `option allbackups`
  bool has_static_server = false;  // A `server` line of haproxy.cfg serves, and precedes all backups.
};

struct BackupSummary {
  BackendSummary active;
  BackendSummary backups;
};

/// In place of `decide`. REQUIRES: all spans have the same size.
BackupSummary decide_with_backups(const BackendPolicy& policy, const BackupPolicy& backups,
                                  std::span<const Candidate> servers, std::span<const Listing> listings,
                                  std::span<Decision> out, share::WeightPlan& plan);

}  // namespace shoal::sidecar
