#include "app/cli/renew_driver.h"

#include <utility>

#include "admin/output_lines.h"
#include "app/cli/client/share_client.h"
#include "app/cli/own_token.h"
#include "app/cli/renew_targets.h"
#include "base/safe_text.h"
#include "config/text.h"
#include "reactor/process/subprocess.h"
#include "reactor/signals.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// journald may need this long to store a worker's last lines.
constexpr Duration kJournalDelay = 300ms;
// The timeout for journalctl is short, because its output only adds detail to an error message.
constexpr Duration kJournalWait = 3s;

/// Fetches the worker's last output with journalctl. A task under systemd lacks permission to read the journal, but the
/// operator who runs this command usually has it.
void read_journal(Host& host, admin::LastOutput& output) {
  reactor::SpawnOptions command;
  command.argv = cli::journal_command(output);
  if (command.argv.empty() || !output.lines.empty()) return;
  for (const char* flag : {"--output=cat", "--quiet", "--no-pager", "--all", "--reverse"})
    command.argv.emplace_back(flag);
  command.env = {"PATH=" + std::string(reactor::environment_variable("PATH").value_or("/usr/bin:/bin"))};
  command.without_stdin = true;
  host.pause(kJournalDelay);
  const reactor::ProcessResult result = reactor::run_to_end(std::move(command), kJournalWait);
  if (!result.succeeded()) return;
  // Restore the chronological order. We passed --reverse because run_to_end() keeps only the start of a long output.
  std::string text;
  for (const std::string_view line : config::split(result.output, '\n')) text.insert(0, "\n").insert(0, line);
  output.lines = admin::last_output_lines(text);
}

class RenewDriver final : public cli::RenewClient {
 public:
  RenewDriver(Client client, const RenewRun& run) : client_(std::move(client)), run_(run) {}

  std::unique_ptr<RenewClient> at(const std::string& socket) override {
    return std::make_unique<RenewDriver>(client_.at(socket), run_);
  }
  [[nodiscard]] const std::string& socket() const override { return client_.socket(); }
  void reconnect() override { client_.reconnect(); }

  Instant now() override { return client_.host.now(); }
  void pause(Duration time) override { client_.host.pause(time); }
  Result<bool> poll(const Pace& pace, const std::function<Result<bool>()>& is_done) override {
    return client_.poll(pace, is_done);
  }
  cli::TokenTime token_time() override { return app::token_time(client_); }

  Result<cli::ClusterSnapshot> cluster() override { return client_.cluster(); }
  Result<cli::ClusterSnapshot> fresh_cluster() override { return client_.fresh_cluster(); }
  std::string await_all_sidecars() override { return ShareClient(client_, {}).await_all_sidecars(); }

  std::uint64_t new_request(const std::string& task) override {
    client_.host.say_if_interrupted("the renewal of " + task + " is not cancelled, and no further task is renewed");
    // The id must be nonzero and fit into 63 bits, because our JSON writer uses signed integers.
    return (reactor::entropy_u64() >> 1U) | 1U;
  }
  Result<admin::RenewReport> begin(const std::string& task, std::uint64_t id) override {
    if (run_.variables) return ask_to_reload(client_, task, id, *run_.variables);
    return ask(task, run_.is_reload ? admin::RenewAction::kReload : admin::RenewAction::kBegin, id);
  }
  Result<admin::RenewReport> ask(const std::string& task, admin::RenewAction action, std::uint64_t id) override {
    return ask_about_renewal(client_, task, action, id);
  }
  Result<void> put_into_maintenance(const std::string& task) override {
    const Result<std::string> done = client_.call(request::kSteer, to_json(admin::SteerRequest{task, "maint", false}));
    return done.ok() ? Result<void>() : done.error();
  }
  void add_lines_from_journal(admin::LastOutput& output) override { read_journal(client_.host, output); }

  void say(const std::string& step) override {
    if (!client_.format.json) static_cast<void>(client_.host.print(plain_text(step) + "\n"));
  }
  void print_warning(const std::string& problem) override {
    client_.host.print_problem(plain_text("warning: " + problem));
  }

 private:
  Client client_;
  const RenewRun& run_;
};

}  // namespace

cli::Outcome run_renew(Client& client, const RenewRun& run, std::vector<cli::TaskRenewal> tasks) {
  reactor::ignore_sigpipe();  // A closed stdout pipe must not kill the command with only some tasks renewed.
  RenewDriver driver(client, run);
  cli::renew_in_turn(driver, run, tasks);
  return cli::tell_renewals(tasks, client.format);
}

}  // namespace shoal::app
