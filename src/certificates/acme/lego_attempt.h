// LegoAttempt decides how one step of OrderPlanner is carried out with the ACME client lego. The caller does the I/O,
// starting with `lego --help`, reports each result, and is told what to do next:
//
//   read lego's help -> fill the workspace -> run lego -> keep the account and the certificate
//
// The workspace is the directory in which lego works on copies of the stored files. Two failures are mended at once by
// another run. If the authority will not replace the present certificate, lego orders one without naming it. If the
// authority does not accept the account, lego registers a new one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "certificates/acme/lego.h"
#include "certificates/acme/lego_output.h"
#include "certificates/acme/order_planner.h"

namespace shoal::certificates {

class LegoAttempt {
 public:
  enum class Action : std::uint8_t {
    kReadRenewHelp,   // The caller runs `lego renew --help`.
    kFillWorkspace,   // The caller copies in the files that uses_stored_account() and certificate_to_copy() name.
    kReplaceAccount,  // The caller warns that the account does not work, and then acts as for kFillWorkspace.
    // The caller registers the account itself, because this lego takes the secret of an external account binding only
    // on its command line.
    kRegisterAccount,
    kRunLego,
    kFinish,  // The attempt is over, and outcome() has its result.
  };

  /// `settings` must outlive this object. REQUIRES: the step is not OrderStep::Kind::kRetire.
  LegoAttempt(const config::Acme& settings, const OrderStep& step, bool may_replace_account, std::string workspace,
              std::string webroot);

  [[nodiscard]] Action on_help(LegoEnd end, std::string_view output);
  [[nodiscard]] Action on_renew_help(std::string_view output);
  /// `has_account` is true if the workspace has an account. `ca_file_error` is empty unless acme.ca_file is unreadable.
  [[nodiscard]] Action on_filled(bool has_account, std::string_view ca_file_error);
  /// The caller goes on to store the account's key, fills the workspace with that account, and calls on_filled().
  void on_registered();
  [[nodiscard]] Action on_registration_failed(bool is_refused, std::string_view error);
  /// Returns the longest time for which lego may run, whatever it prints.
  [[nodiscard]] Duration timeout() const;
  /// Returns how the run counts if lego must be killed now, or nothing if it may go on.
  [[nodiscard]] std::optional<LegoEnd> early_end(Duration elapsed, std::string_view output) const;
  /// The caller goes on to store the account and the certificate that lego has written, and calls on_kept().
  void on_exit(LegoEnd end, std::string_view output);
  /// Turns the results of storing both into the argument of on_kept(), or the error for on_storage_failed(). The error
  /// ENOENT in `certificate` means that lego has written none.
  [[nodiscard]] static Result<bool> is_issued(const Result<void>& account, const Result<Certificate>& certificate);
  [[nodiscard]] Action on_kept(bool is_issued);
  [[nodiscard]] Action on_storage_failed(std::string_view error) { return fail(Cause::kStorage, error); }

  [[nodiscard]] const LegoAbilities& abilities() const { return lego_; }
  [[nodiscard]] const LegoCall& call() const { return call_; }
  [[nodiscard]] bool uses_stored_account() const { return uses_stored_account_; }
  /// Returns the name whose present certificate lego needs, or an empty string.
  [[nodiscard]] std::string certificate_to_copy() const { return call_.task == LegoTask::kOrder ? "" : call_.name; }
  [[nodiscard]] const OrderOutcome& outcome() const { return outcome_; }

 private:
  [[nodiscard]] Action begin();
  [[nodiscard]] Action retry_or_finish();
  [[nodiscard]] Action fail(Cause cause, std::string_view text);

  const config::Acme& settings_;
  std::string help_;
  LegoAbilities lego_;
  LegoCall call_;
  OrderOutcome outcome_;
  bool may_replace_account_;
  bool uses_stored_account_ = true;
  bool has_account_ = false;       // True if the workspace had an account before lego ran.
  bool has_placed_order_ = false;  // True if lego's last output shows that the authority has accepted an order.
};

}  // namespace shoal::certificates
