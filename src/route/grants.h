// Decides whether a task may have a route for its backend:
//
//   if the route is                             the claim is
//   fixed in the proxy's settings               granted if the settings name the task's backend, otherwise refused
//   free, or owned by the task's backend        granted
//   owned by another backend that has tasks     refused
//   owned by another backend without tasks      granted, once this proxy is sure that the owner has no tasks
//
// A backend may have custom haproxy.cfg lines, for example to require a password. A route must not lose that
// protection, so a backend gets a route only if it has all the custom lines of the current owner. This proxy may have
// lost its record of the owner, so the lines of the likely owner are required too. That is the backend named after the
// route, such as "app.example.com:api" for app.example.com/api.
//
// A variant that its token does not name takes nothing from another backend: neither the route, nor requests
// (variant_order.h). It gives way to a task whose token does name it.
#pragma once

#include <cstdint>
#include <string>

#include "route/facts.h"

namespace shoal::route {

enum class Outcome : std::uint8_t { kHeld, kFree, kWaits, kRefused, kGuarded };

struct Weighing {
  Outcome outcome = Outcome::kRefused;
  std::string refusal{};
  // True if the task must get no requests at all, because its backend owns the route with options that conflict with
  // the task's.
  bool bars_task = false;
};

[[nodiscard]] Weighing weigh(const Facts& facts, TaskId id, const Task& task, const std::string& route,
                             const Target& wanted);
/// Returns why the task may not join its backend, whatever routes it claims, or an empty string.
[[nodiscard]] std::string objection_to_task(const Facts& facts, const Claimant& claimant);
/// Returns a message if one of the task's routes needs an authentication that the proxy does not define.
[[nodiscard]] std::string unknown_auth_of(const Rules& rules, const Claimant& claimant);
/// Returns true if the default backend's tasks get the default route without asking for it. With proxy.domains, they
/// do so only if the operator has chosen that, or if their backend has the route already.
[[nodiscard]] bool gives_default_route(const Facts& facts);
/// Returns true if the entry's backend must wait before it changes the entry's options to `wanted`.
[[nodiscard]] bool may_harm_unknown_tasks(const Facts& facts, const Entry& entry, const Options& wanted);
/// Returns true if the task must leave a free route alone for now.
[[nodiscard]] bool defers(const Facts& facts, const Claimant& claimant, bool is_essential, bool is_routed);

}  // namespace shoal::route
