#include "app/doctor/doctor.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "admin/findings.h"
#include "admin/haproxies.h"
#include "app/cli/client/shoal_choice.h"
#include "app/common/host_settings.h"
#include "app/doctor/doctor_config.h"
#include "app/doctor/doctor_diff.h"
#include "app/doctor/unit_survey.h"
#include "app/haproxy/file_preflight.h"
#include "app/haproxy/haproxy_look.h"
#include "cli/show/cluster_findings.h"
#include "cli/show/findings_text.h"
#include "config/config.h"
#include "doctor/host_findings.h"
#include "doctor/shared_secrets.h"
#include "gossip/admission.h"
#include "reactor/dns/resolver.h"
#include "reactor/fs/file.h"
#include "reactor/net/connect_probe.h"
#include "reactor/net/tcp_table.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

using admin::Finding;
using Findings = std::vector<Finding>;

// This is the connect timeout for an address in gossip.join. It allows for one lost SYN, which Linux resends after 1 s.
constexpr Duration kSeedWait = 2s;
constexpr Duration kStopMostOnEcs = 120s;  // Fargate gives a container at most this long to stop.

/// Strips the prefix "PLACE: " from `text`, because a finding prints the location of the problem separately.
std::string without_place(const std::string& text, const std::string& place) {
  const std::string start = place + ": ";
  return text.rfind(start, 0) == 0 ? text.substr(start.size()) : text;
}

Finding told(const config::Problem& problem, std::string matters, admin::Severity severity) {
  const std::string text = problem.place.empty() ? problem.text : without_place(problem.text, problem.place);
  return {text == problem.text ? "settings" : problem.place, text, std::move(matters), "", severity};
}

void add_problems(const config::Loaded& loaded, const char* errors_matter, Findings& out) {
  for (const config::Problem& error : loaded.errors) out.push_back(told(error, errors_matter, admin::kError));
  for (const config::Problem& warning : loaded.warnings)
    out.push_back(told(warning, "the setting may not work as intended", admin::kWarning));
}

void look_at_settings(const config::Loaded& loaded, Findings& out) {
  add_problems(loaded, "shoal will not start", out);
  // Check task.stop_timeout only on ECS. Other platforms rarely reveal how long they allow a process for shutdown.
  const bool is_ecs = reactor::environment_variable("ECS_CONTAINER_METADATA_URI_V4").has_value();
  if (loaded.errors.empty() && is_ecs && loaded.config.task.stop_timeout > kStopMostOnEcs) {
    out.push_back({"task.stop_timeout", "exceeds Fargate's limit of 120 s", "a drain can be cut off by SIGKILL",
                   "set it, and the task definition's stopTimeout, to 120s or less"});
  }
}

/// Checks that the seeds (the addresses in gossip.join) resolve and accept connections. This is needed only when no
/// shoal is running on this host, because a running shoal would already have tried them.
class SeedProbe {
 public:
  SeedProbe(const config::Gossip& gossip, Findings& out)
      : gossip_(gossip),
        out_(out),
        resolver_(loop_, [this](const reactor::Resolved& answer) { on_resolved(answer); }),
        probes_(
            loop_, [this](std::uint64_t, const Endpoint& to, reactor::ProbeResult result) { on_probed(to, result); },
            kMost),
        timer_(loop_, [this] { loop_.stop(); }) {}

  void run() {
    for (std::size_t i = 0; i < gossip_.join.size(); ++i) {
      const config::Seed& seed = gossip_.join[i];
      const Instant until = loop_.now() + kLookupWait;
      bool begun = true;
      if (seed.kind == config::Seed::Kind::kAddress) {
        probe(seed.address);
        continue;
      }
      begun = seed.kind == config::Seed::Kind::kHost ? resolver_.resolve_host(i, seed.host, seed.port, until)
                                                     : resolver_.resolve_srv(i, seed.host, until);
      waits_ += begun ? 1 : 0;
    }
    if (waits_ == 0) return;
    timer_.at(loop_.now() + kLookupWait + kSeedWait);
    loop_.run();
    timer_.stop();
  }

 private:
  static constexpr std::size_t kMost = 64;
  static constexpr Duration kLookupWait = 12s;  // This exceeds the total DNS timeout with resolv.conf's defaults.

  void probe(const Endpoint& to) {
    if (probes_.start(++last_, to, loop_.now() + kSeedWait)) ++waits_;
  }
  void done() {
    if (--waits_ == 0) loop_.stop();
  }
  void on_resolved(const reactor::Resolved& answer) {
    if (answer.endpoints.empty()) {
      out_.push_back(
          {"gossip.join",
           "the seed " + gossip_.join[answer.token].text + " cannot be resolved: " + std::string(answer.error.view()),
           "shoal cannot join through this seed", "correct the name, or the DNS of this host"});
    }
    for (const Endpoint& to : answer.endpoints) probe(to);
    done();
  }
  void on_probed(const Endpoint& to, reactor::ProbeResult result) {
    if (result != reactor::ProbeResult::kConnected) {
      out_.push_back({"gossip.join",
                      "cannot connect to the seed " + std::string(to_text(to).view()) +
                          (result == reactor::ProbeResult::kTimedOut ? ": timed out"
                                                                     : ": connection refused, or no route to host"),
                      "shoal cannot join through this seed",
                      "check that a member runs there, and that the firewall allows TCP and UDP"});
    }
    done();
  }

  const config::Gossip& gossip_;
  Findings& out_;
  reactor::Loop loop_;
  reactor::Resolver resolver_;
  reactor::ConnectProbes probes_;
  reactor::Timer timer_;
  std::size_t waits_ = 0;
  std::uint64_t last_ = 0;
};

/// Reports settings that would let outsiders join the cluster. The message mentions this command's environment, because
/// the real service may get a gossip key from an environment that this command cannot see.
void look_at_exposure(const config::Config& config, Findings& out) {
  gossip::Admission admission(config);
  admission.on_host(host_addresses(), config.gossip.advertise.addr);
  std::optional<Finding> found = admission.exposure();
  if (!found || found->severity != admin::kError) return;
  found->seen.insert(0, "with these settings and this command's environment, ");
  out.push_back(std::move(*found));
}

/// A shoal that cannot get its gossip port exits before it answers, and its supervisor may restart it for ever.
void look_at_gossip_port(const config::Gossip& gossip, Findings& out) {
  const std::uint16_t port = gossip.enabled ? gossip.bind.port.value_or(0) : 0;
  if (port == 0) return;
  bool is_taken = false;
  static_cast<void>(reactor::each_listener_at(port, [&](const reactor::PortListener& other) {
    is_taken = is_taken || gossip.bind.addr.is_unspecified() || other.takes(gossip.bind.addr);
  }));
  if (!is_taken) return;
  out.push_back({"gossip.bind", "port " + std::to_string(port) + " is in use",
                 "shoal cannot start with these settings, unless it has that port already",
                 "stop the program that has the port, or choose another port"});
}

void look_without_a_shoal(const config::Loaded& loaded, Findings& out) {
  out.push_back({"shoal", "none answers on this host", "checks that need a running shoal were skipped",
                 "start it, or name its control socket with --control-socket"});
  if (loaded.config.role) {
    look_at_gossip_port(loaded.config.gossip, out);
    look_at_exposure(loaded.config, out);
  }
  if (loaded.config.gossip.enabled) SeedProbe(loaded.config.gossip, out).run();
  // Skip the HAProxy checks for `shoal proxy`, whose HAProxy runs only while the proxy does.
  if (loaded.config.role_as_written() != config::Role::kSidecar) return;
  for (const config::RuntimeSocket& socket : loaded.config.haproxy.sockets) {
    reactor::Loop loop;
    HaproxyLook::Answer found = HaproxyLook::Answer::kSilent;
    HaproxyLook look(loop, socket, [&](HaproxyLook::Answer answer, pid_t) {
      found = answer;
      loop.stop();
    });
    look.start();
    loop.run();
    if (found == HaproxyLook::Answer::kHaproxy) continue;
    const std::string seen = found == HaproxyLook::Answer::kNobody   ? "nothing is listening on HAProxy's socket"
                             : found == HaproxyLook::Answer::kSilent ? "HAProxy's socket does not answer"
                                                                     : look.failure();
    out.push_back(
        {socket.text, seen, "the sidecar cannot update this HAProxy",
         "check that HAProxy is running, that `stats socket` names this socket, and that this user can write to it",
         admin::kError});
  }
  check_configs_by_settings(loaded.config.haproxy, out);
}

struct Asked {
  std::size_t answered = 0;
  std::size_t silent = 0;  // Counts the control sockets that are in use but gave no valid response.
};

/// Collects the findings of each shoal process that listens on one of the control sockets in `sockets`.
Asked look_at_shoals(Client& client, const std::vector<std::string>& sockets, UnitSurvey& units, Findings& out) {
  const auto answers = client.ask_each<Findings>(sockets, request::kFindings);
  Asked asked;
  std::vector<std::string> answering;
  std::vector<Findings> of_each;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    if (answers[i].ok()) {
      answering.push_back(sockets[i]);
      of_each.push_back(answers[i].value());
      continue;
    }
    const Error& error = answers[i].error();
    if (error.kind == ErrorKind::kAbsent) continue;
    ++asked.silent;
    const bool hangs = error.kind == ErrorKind::kSilent;
    out.push_back({sockets[i], without_place(error.message, sockets[i]), "its checks were skipped",
                   hangs ? "check whether the process has just exited, is stopped (SIGSTOP) or starved of CPU" : ""});
  }
  const auto statuses = client.ask_each<admin::Status>(answering, request::kStatus);
  for (std::size_t i = 0; i < answering.size(); ++i) {
    if (statuses[i].ok()) units.on_node(statuses[i].value().name, client.host.process_at(answering[i]));
    const std::optional<admin::SidecarStatus> sidecar = statuses[i].ok() ? statuses[i].value().sidecar : std::nullopt;
    complete_config_findings(client.loaded.config.haproxy, sidecar.value_or(admin::SidecarStatus()), of_each[i]);
    // Every shoal on this host reports the same finding about its private network, so doctor shows it once.
    std::erase_if(of_each[i], [&out](const Finding& finding) {
      return finding.about == gossip::kAboutExposure && finding.severity == admin::kInfo &&
             admin::has_finding(out, finding);
    });
    // They also all report the same absent sidecars.
    std::erase_if(of_each[i],
                  [&out](const Finding& finding) { return finding.is_of_cluster && admin::has_finding(out, finding); });
    for (Finding& finding : of_each[i]) finding.is_of_cluster.reset();
    out.insert(out.end(), of_each[i].begin(), of_each[i].end());
  }
  asked.answered = answering.size();
  return asked;
}

/// Only root can read the file, and only hosts with the shipped systemd units have it.
void look_at_shared_environment(Findings& out) {
  constexpr std::size_t kSizeMax = std::size_t{1} << 20;
  const Result<std::string> bytes = reactor::read_file(std::string(doctor::kSharedEnvironmentFile), kSizeMax);
  if (!bytes.ok()) return;
  for (Finding& finding : doctor::shared_secret_findings(bytes.value())) out.push_back(std::move(finding));
}

Asked look_at_host(Client& client, Findings& out) {
  const config::Loaded& loaded = client.loaded;
  UnitSurvey units;
  // A command that names one control socket asks only about that process.
  if (loaded.config.control.kind == config::Control::Kind::kAuto)
    out.insert(out.end(), units.findings().begin(), units.findings().end());
  look_at_shared_environment(out);
  std::vector<std::string> sockets = control_sockets_here(client.host, loaded);
  const Asked asked = look_at_shoals(client, sockets, units, out);
  std::vector<ControlPlace> closed;
  if (loaded.config.control.kind == config::Control::Kind::kAuto) closed = client.host.find_shoals(loaded).denied;
  for (const ControlPlace& place : closed) {
    out.push_back(doctor::other_user_finding(place.socket, asked.answered > 0));
    sockets.push_back(place.socket);
  }
  doctor::RolesOnHost roles;
  for (const ControlPlace& place : fitting_places(sockets, loaded))
    (place.role == "task" ? roles.has_task : roles.has_sidecar) = true;
  doctor::correct_absences(roles, out);
  units.name_units(out);
  if (asked.answered + asked.silent > 0 || !closed.empty()) return asked;
  look_without_a_shoal(loaded, out);
  config::Loaded files = loaded;
  files.warnings.clear();
  if (!loaded.config.proxy.is_on) check_written_file(files);
  add_problems(files, "HAProxy gets no servers", out);
  return asked;
}

/// Reports the routes that the proxies protect differently, which no single proxy can notice.
void compare_protections(Client& client, std::vector<admin::Finding>& found) {
  constexpr std::size_t kComparedRoutesMax = 16;  // Each route takes a query to all proxies.
  Result<admin::ClusterReport> merged = client.reports(std::string(admin::kAskRoutes));
  if (!merged.ok()) return;
  const admin::RouteList all{std::move(merged->routes)};
  const std::vector<std::string>& disputed = merged->disputed;
  // Each query would wait for a silent proxy until its timeout.
  const bool is_slow =
      std::any_of(merged->sidecars.begin(), merged->sidecars.end(), [](const auto& one) { return one.is_silent; });
  std::size_t compared = 0;
  for (; compared < std::min(disputed.size(), is_slow ? 1 : kComparedRoutesMax); ++compared) {
    const Result<admin::ClusterReport> each = client.reports(std::string(admin::kAskRoute) + disputed[compared]);
    if (!each.ok()) break;
    cli::add_protection_finding(disputed[compared], each.value(), all, found);
  }
  if (compared == disputed.size()) return;
  found.push_back({"cluster", "the proxies disagree about " + std::to_string(disputed.size()) + " of the routes",
                   "the protection of some of those routes was not compared", cli::kAlignProxies});
}

}  // namespace

cli::Outcome run_doctor(const DoctorOptions& command, Client& client, const std::vector<std::string>& cluster_errors) {
  const config::Loaded& loaded = client.loaded;
  Findings found;
  Asked asked;
  look_at_settings(loaded, found);
  if (loaded.errors.empty() && !command.paths.empty()) {
    check_named_files(command, client, found);
  } else if (loaded.errors.empty()) {
    asked = look_at_host(client, found);
  }
  std::string why;
  for (const std::string& error : cluster_errors) why += (why.empty() ? "" : "; ") + error;
  if (!why.empty())
    found.push_back({"cluster", "it cannot be asked: " + why, "its proxies and sidecars were not checked", ""});
  const std::string count =
      std::to_string(asked.answered) + (asked.answered == 1 ? " shoal checked" : " shoals checked");
  // If several shoal processes responded, label each finding with its node, to show whose settings or worker it
  // concerns.
  return cli::tell_findings(found, command.paths.empty() ? count : "only the files were checked", asked.answered > 1,
                            client.format);
}

cli::Outcome run_doctor_in_cluster(Client& client, std::vector<admin::Finding> found) {
  if (auto failure = client.connect()) return *failure;
  const Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskFindings));
  if (!report.ok()) return cli::failed(report.error());
  add_problems(client.loaded, "", found);
  const std::size_t answered = cli::add_cluster_findings(report.value(), found);
  if (answered > 1) compare_protections(client, found);
  return cli::tell_findings(found,
                            std::to_string(answered) + " of " + std::to_string(report.value().sidecars.size()) +
                                " proxies and sidecars checked",
                            true, client.format);
}

}  // namespace shoal::app
