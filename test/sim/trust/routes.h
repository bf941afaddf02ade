// Routes runs a proxy's real route::Router behind its sidecar, and shows the Judge where sample requests would go.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/router.h"
#include "sidecar/core.h"
#include "sidecar/routes/declared_routes.h"
#include "sidecar/routes/route_admission.h"
#include "sim/trust/node.h"

namespace shoal::test::tokens {

class Routes final : public sidecar::RouteJudge {
 public:
  /// `saved` holds the routes of the machine's last proxy. `stage` and `core` must outlive this object.
  Routes(Stage& stage, std::size_t machine, const sidecar::Core& core, const route::RouteTable::Rows& saved);
  virtual ~Routes() = default;

  void on_announcement(std::string_view node, Bytes payload, trust::TokenId token);
  /// Checks the sample requests, and returns the records that the core must look at again.
  [[nodiscard]] std::vector<std::uint32_t> poll();
  void set_permits(sidecar::RouteAdmission::PermitOf permit_of) { admission_.set_permits(std::move(permit_of)); }
  [[nodiscard]] route::Router& router() { return router_; }

  [[nodiscard]] bool admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) override;
  void amend(const sidecar::TaskRecord& /*record*/, announce::Standing& /*standing*/) const override {}

 private:
  Stage& stage_;
  const std::size_t machine_;
  const sidecar::Core& core_;
  route::Router router_;
  sidecar::DeclaredRoutes declared_{4 * kMembersMax};
  sidecar::RouteAdmission admission_{core_, declared_, router_};
  route::Routes published_;
  std::uint64_t published_changes_ = 0;
  std::vector<std::uint32_t> news_;
};

}  // namespace shoal::test::tokens
