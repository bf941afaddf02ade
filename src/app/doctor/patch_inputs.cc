#include "app/doctor/patch_inputs.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>
#include <utility>

#include "admin/servers.h"
#include "admin/status.h"
#include "app/cli/client/shoal_choice.h"
#include "app/doctor/doctor_config.h"
#include "app/inspect/config_check.h"
#include "base/base64.h"
#include "base/saved_text.h"
#include "cli/command_line.h"
#include "config/limits.h"
#include "config/text.h"
#include "doctor/config_findings.h"
#include "haproxy/config/config_origin.h"
#include "haproxy/config/config_template.h"
#include "haproxy/cookie_key.h"
#include "haproxy/words.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/input_file.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

constexpr const char* kIsProxysOwn = "`shoal proxy` writes its configuration itself; add your lines with proxy.lines";

struct RunningSidecar {
  std::string socket;
  admin::SidecarStatus status;
};

/// Sets `failure` if a process listens on one of the sockets, but does not give its status.
std::vector<RunningSidecar> sidecars_at(Client& client, const std::vector<std::string>& sockets,
                                        std::optional<Error>& failure) {
  auto statuses = client.ask_each<admin::Status>(sockets, request::kStatus);
  std::vector<RunningSidecar> out;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    if (statuses[i].ok() && statuses[i]->sidecar) out.push_back({sockets[i], std::move(*statuses[i]->sidecar)});
    if (!statuses[i].ok() && statuses[i].error().code != kExitUnavailable) failure = statuses[i].error();
  }
  return out;
}

std::vector<admin::BackendSetup> backends_in_use(Client sidecar, const config::Haproxy& settings) {
  const auto servers = sidecar.ask<std::vector<admin::Server>>(request::kServers);
  if (!servers.ok()) return {};
  admin::SidecarSetup setup;
  const std::vector<std::string>& allowed = settings.backends;
  for (const admin::Server& server : servers.value()) {
    if (!allowed.empty() && std::find(allowed.begin(), allowed.end(), server.pool) == allowed.end()) continue;
    admin::BackendSetup& backend = doctor::backend_in(setup, settings, server.pool);
    if (server.state != admin::ServerState::kGone)
      doctor::count_task(backend, static_cast<std::uint16_t>(server.weight));
  }
  return setup.backends;
}

/// Returns the path with symlinks resolved, because `patch` does not follow them. Returns an empty string if the file
/// is in another container.
std::string patchable_path(const std::string& path) {
  const std::string real = reactor::real_path(path);
  return !real.starts_with("/proc/") && reactor::is_same_file(real, path) ? real : "";
}

std::string listed(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out.append(out.empty() ? "" : ", ").append(name);
  return config::abridged(out);
}

class InputFinder {
 public:
  InputFinder(const DoctorOptions& command, Client& client, const HaproxyProgram& program,
              std::vector<std::string>& notes)
      : command_(command), client_(client), program_(program), notes_(notes) {
    out_.settings = client.loaded;
    for (const std::string_view variable : reactor::environment()) out_.variables.emplace_back(variable);
  }

  Result<doctor::PatchInputs> find() {
    std::array<std::uint8_t, haproxy::kCookieKeySize / 4 * 3> random{};
    reactor::fill_with_entropy(random);
    out_.new_cookie_key = base64_text(random);
    const std::vector<RunningSidecar> sidecars =
        command_.paths.empty() ? sidecars_at(client_, control_sockets_here(client_.host, out_.settings), unanswered_)
                               : std::vector<RunningSidecar>();
    if (sidecars.size() > 1) return Error{EINVAL, "several sidecars run here; choose one with -c or --control-socket"};
    if (!sidecars.empty()) sidecar_ = sidecars.front();
    if (sidecar_ ? sidecar_->status.is_proxy : out_.settings.config.proxy.is_on) return Error{EINVAL, kIsProxysOwn};
    find_settings();
    const std::size_t count = sidecar_                 ? sidecar_->status.proxies.size()
                              : command_.paths.empty() ? settings().sockets.size()
                                                       : 1;
    for (std::size_t i = 0; i < count; ++i) {
      if (Result<void> added = add_target(i); !added.ok()) return added.error();
    }
    return std::move(out_);
  }

  /// Returns `error`, which find() has given, with an exit code. If the sidecar may be a shoal that has not answered,
  /// that is the likelier cause, so its error is returned instead.
  [[nodiscard]] Error with_exit_code(const Error& error) const {
    if (sidecar_ || !unanswered_) return {kExitUnavailable, error.message};
    return {unanswered_->code, unanswered_->message + "; without that shoal: " + error.message};
  }

  /// Returns true if an HAProxy's pid or connection state, as the sidecar reports it, has changed since `find` began.
  [[nodiscard]] bool has_missed_a_reload() const {
    std::optional<Error> ignored;
    const std::vector<RunningSidecar> now =
        sidecar_ ? sidecars_at(client_, {sidecar_->socket}, ignored) : std::vector<RunningSidecar>();
    const auto is_same = [](const admin::ProxyRow& a, const admin::ProxyRow& b) {
      return a.pid == b.pid && a.connected == b.connected;
    };
    return !now.empty() && !std::equal(now[0].status.proxies.begin(), now[0].status.proxies.end(),
                                       sidecar_->status.proxies.begin(), sidecar_->status.proxies.end(), is_same);
  }

 private:
  [[nodiscard]] const config::Haproxy& settings() const { return out_.settings.config.haproxy; }

  void find_settings() {
    std::string path = command_.file;
    if (sidecar_) follow_sidecar(path);
    if (!command_.paths.empty() && path.empty()) {
      path = reactor::real_path(command_.paths.front());
      path = path.substr(0, path.rfind('/')) + "/shoal.toml";
      if (!reactor::owner_of(path)) return use_settings({path, EditedText("role = \"sidecar\"\n"), true});
    }
    const std::string real = reactor::descriptor_named(path) ? "" : patchable_path(path);
    const Result<std::string> text = reactor::read_file(real, config::kFileBytesMax);
    if (text.ok()) return use_settings({real, EditedText(text.value())});
    if (config::Loaded without_file = out_.load_settings(); path.empty() && without_file.errors.empty())
      out_.settings = std::move(without_file);
  }

  void use_settings(doctor::PatchFile file) {
    out_.settings_file = out_.files.size();
    out_.files.push_back(std::move(file));
    config::Loaded loaded = out_.load_settings();
    if (loaded.errors.empty()) {
      out_.settings = std::move(loaded);
      return;
    }
    notes_.push_back("the settings are left alone, because a sidecar would refuse them: " + loaded.errors.front().text);
    out_.settings_file.reset();
    out_.files.pop_back();
  }

  /// Adopts the running sidecar's flags and environment, read from /proc, and sets `path` to its settings file.
  void follow_sidecar(std::string& path) {
    const pid_t pid = client_.host.process_at(sidecar_->socket);
    std::vector<std::string> words = haproxy::split_list(reactor::text_of(pid, "cmdline"), '\0');
    // Drop leading arguments until the rest can be parsed. This removes the program's name, and any arguments added by
    // a parent shoal process.
    while (!words.empty() &&
           !std::holds_alternative<cli::Invocation>(cli::parse_command_line(command_.commands, words)))
      words.erase(words.begin());
    const auto parsed = cli::parse_command_line(command_.commands, words);
    const auto* const started = std::get_if<cli::Invocation>(&parsed);
    const std::string process = "/proc/" + std::to_string(pid);
    const std::string file =
        started == nullptr || started->file.empty()
            ? ""
            : patchable_path(process + (started->file.starts_with('/') ? "/root" : "/cwd/") + started->file);
    if (started == nullptr || file.empty() != started->file.empty()) {
      if (path.empty()) notes_.emplace_back("the sidecar's settings cannot be seen from here; name its file with -c");
      return;
    }
    if (!path.empty() && !reactor::is_same_file(path, file)) return;
    path = file;
    out_.flags = started->flags;
    if (const std::string all = reactor::text_of(pid, "environ"); !all.empty())
      out_.variables = haproxy::split_list(all, '\0');
  }

  LocatedConfig locate(std::size_t index, bool& is_running) const {
    config::Haproxy named = settings();
    if (command_.paths.empty()) {
      is_running = true;
      if (sidecar_ && sidecar_->status.proxies[index].connected)
        return locate_config_of(sidecar_->status.proxies[index], named);
      const auto running = index < named.sockets.size() ? ask_haproxy(named.sockets[index]) : std::nullopt;
      if (running) return locate_config(*running, named);
    }
    is_running = false;
    if (!command_.paths.empty()) named.config_paths = command_.paths;
    LocatedConfig out = locate_config(named);
    if (!out.is_found() && command_.paths.empty() && !named.template_file.empty()) {
      named.config_paths = {named.template_file};
      out = locate_config(named);
    }
    out.environment.version = program_.version;
    out.environment.variables = out_.variables;
    return out;
  }

  Result<void> add_target(std::size_t index) {
    bool is_running = false;
    const LocatedConfig located = locate(index, is_running);
    if (!located.is_found() && !command_.paths.empty()) return Error{ENOENT, located.problem};
    if (!located.is_found()) {
      return Error{ENOENT, (located.problem.empty() ? "HAProxy does not answer" : located.problem) +
                               "; name its files: shoal doctor --diff /etc/haproxy/haproxy.cfg"};
    }
    doctor::PatchTarget target;
    target.environment = located.environment;
    target.directory = patchable_path(located.paths.directory);
    target.has_lua = program_.has_lua || program_.version != located.environment.version;
    target.is_hidden_from_sidecar = located.is_hidden_from_sidecar;
    const bool is_other_socket = sidecar_ && (index >= settings().sockets.size() ||
                                              settings().sockets[index].text != sidecar_->status.proxies[index].socket);
    target.socket = is_other_socket ? settings().sockets.size() : index;
    const Result<std::vector<std::string>> names = located.paths.file_names();
    if (!names.ok()) return names.error();
    for (const std::string& name : names.value()) {
      if (Result<void> added = add_file(located.paths.path_of(name), is_running, target); !added.ok()) return added;
      const std::optional<uid_t> owner = reactor::owner_of(out_.files[target.files.back()].path);
      target.is_trusted &= !(is_running || sidecar_) || (owner && reactor::is_trusted_uid(*owner));
    }
    target.is_trusted &= !is_running || reactor::is_trusted_uid(reactor::owner_of(target.directory).value_or(0));
    const haproxy::Configuration config = out_.configuration_of(target);
    if (config.sections().empty())
      return Error{EINVAL, located.loaded.summary() + " has no section of HAProxy's; shoal's settings go after -c"};
    target.hold_script = find_hold_script(located, config);
    if (sidecar_) target.in_use = backends_in_use(client_.at(sidecar_->socket), settings());
    if (Result<void> chosen = choose_backends(config, target); !chosen.ok()) return chosen;
    out_.targets.push_back(std::move(target));
    return {};
  }

  /// Adds a configuration file to `target`. If the sidecar generates the file, adds its template instead.
  Result<void> add_file(const std::string& name, bool is_running, doctor::PatchTarget& target) {
    bool is_template =
        reactor::is_same_file(name, settings().config_file) || reactor::is_same_file(name, settings().template_file);
    const std::string path = patchable_path(is_template ? settings().template_file : name);
    if (path.empty())
      return Error{ENOENT, (is_template ? settings().template_file : name) +
                               " cannot be patched from here; name your copy: shoal doctor --diff FILE"};
    const auto known = std::find_if(out_.files.begin(), out_.files.end(),
                                    [&](const doctor::PatchFile& file) { return file.path == path; });
    target.files.push_back(known - out_.files.begin());
    if (known != out_.files.end()) return {};
    const Result<ConfigFiles> read = ConfigFiles::read({{path}});
    if (!read.ok()) return read.error();
    const std::string& bytes = read.value().files.front().text;
    if (const auto saved = text_from_file(bytes); !saved.ok()) return Error{EINVAL, path + " " + saved.error().message};
    if (bytes.find('\0') != std::string::npos) return Error{EINVAL, path + " has a NUL byte; save it as UTF-8"};
    EditedText text(bytes);
    if (Result<void> editable = check_origin(path, bytes, is_running); !editable.ok()) return editable;
    if (!is_template && haproxy::ConfigTemplate::parse(bytes, settings().server_prefix).ok()) {
      // The file has shoal's template marker. If the settings name a template, and the file was not found through a
      // running HAProxy, assume that it is the user's copy of that template.
      is_template = !settings().template_file.empty() && !is_running;
      if (!is_template) {
        notes_.push_back(path +
                         " has the line `# shoal: servers`, so it is a template for shoal or was written from one; if "
                         "a sidecar writes it, name that sidecar's settings with -c");
      }
    }
    if (!is_template && bytes.starts_with(kByteOrderMark)) {
      text.replace(1, text.line(1).substr(kByteOrderMark.size()));
      notes_.push_back(path +
                       " begins with a byte order mark, which HAProxy refuses; `shoal doctor --diff` removes it");
    }
    out_.files.push_back({path, std::move(text), false, is_template});
    return {};
  }

  /// Rejects another tool's template, which cannot be analysed as HAProxy configuration. Warns about a generated file,
  /// because its generator would overwrite the patch.
  Result<void> check_origin(const std::string& path, std::string_view bytes, bool is_running) {
    if (bytes.starts_with("# Written by `shoal proxy`") && !is_running) return Error{EINVAL, kIsProxysOwn};
    const auto quoted = [](const haproxy::FoundWords& found) {
      return " (line " + std::to_string(found.line) + " has " + config::in_quotes(found.words) + ")";
    };
    if (const auto placeholder = is_running ? std::nullopt : haproxy::find_placeholder(bytes)) {
      return Error{EINVAL, path + " is a template" + quoted(*placeholder) +
                               "; name a file that was made from it, and carry the changes over to the template"};
    }
    if (const auto comment = haproxy::find_generator_comment(bytes)) {
      notes_.push_back(path + " is generated" + quoted(*comment) +
                       ", so changes to it will be overwritten; make them in what it is generated from");
    }
    return {};
  }

  Result<void> choose_backends(const haproxy::Configuration& config, doctor::PatchTarget& target) {
    haproxy::SidecarUse use;
    use.server_prefix = settings().server_prefix;
    const std::vector<haproxy::CandidateBackend> candidates = haproxy::candidate_backends(config, use);
    std::vector<std::string> all;
    all.reserve(candidates.size());
    for (const haproxy::CandidateBackend& candidate : candidates) all.push_back(candidate.name);
    std::set<std::string> chosen(command_.backends.begin(), command_.backends.end());
    for (const std::string& name : chosen) {
      if (config.backend(name) == nullptr)
        return Error{EINVAL,
                     "--backend " + config::in_quotes(name) + ": there is none of that name, only " + listed(all)};
    }
    if (target.in_use.empty()) {
      for (const admin::BackendSetup& named : doctor::setup_of(settings(), "").backends) {
        if (config.backend(named.name) != nullptr) chosen.insert(named.name);
      }
      if (all.size() == 1 && settings().backends.empty()) target.only_backend = all.front();
      if (command_.backends.empty() && settings().backends.empty()) {
        guess_backends(candidates, chosen);
        name_doubtful_backends(config, chosen);
      }
      if (chosen.empty()) notes_.emplace_back("no backend is prepared for tasks; name one with --backend");
    }
    target.to_fill.assign(chosen.begin(), chosen.end());
    std::vector<std::string> with_servers;
    for (const haproxy::CandidateBackend& candidate : candidates) {
      if (candidate.has_servers && chosen.contains(candidate.name)) with_servers.push_back(candidate.name);
    }
    if (!with_servers.empty())
      notes_.push_back("the `server` lines of " + listed(with_servers) +
                       " stay; delete each once tasks have taken its place, but keep the new `server next`");
    return {};
  }

  /// Guesses which backends tasks will join, and adds them to `chosen`. Candidates that have no servers or are already
  /// set up for tasks are always added. Other candidates that receive requests are added only if `chosen` was empty and
  /// no candidate is set up for tasks.
  void guess_backends(const std::vector<haproxy::CandidateBackend>& candidates, std::set<std::string>& chosen) {
    const std::size_t named = chosen.size();
    const bool takes_all = named == 0 && std::none_of(candidates.begin(), candidates.end(),
                                                      [](const auto& one) { return one.is_prepared; });
    for (const haproxy::CandidateBackend& candidate : candidates) {
      if ((takes_all && candidate.gets_requests) || candidate.is_prepared || !candidate.has_servers)
        chosen.insert(candidate.name);
    }
    if (chosen.size() > named && candidates.size() > 1) {
      notes_.push_back("tasks are taken to fill " + listed({chosen.begin(), chosen.end()}) +
                       "; choose otherwise with --backend");
    }
  }

  /// Adds a note that lists the skipped backends that have no servers, but have a 503 page or conditional rules. Such a
  /// backend may exist only to send fixed responses, but the user may also have just emptied it to make room for tasks.
  void name_doubtful_backends(const haproxy::Configuration& config, const std::set<std::string>& chosen) {
    std::vector<std::string> names;
    for (const haproxy::ConfigSection& section : config.sections()) {
      if (!section.is_backend() || chosen.contains(section.name)) continue;
      bool is_doubtful = false;
      bool is_clear = false;
      for (const haproxy::ConfigLine& line : section.lines) {
        is_clear |=
            haproxy::is_one_of(line.word(0), "server server-template stats monitor-uri use_backend default_backend");
        is_doubtful |= line.starts_with("errorfile 503") || haproxy::is_one_of("if", line.text()) ||
                       haproxy::is_one_of("unless", line.text());
      }
      if (is_doubtful && !is_clear) names.push_back(section.name);
    }
    if (!names.empty())
      notes_.push_back("no tasks are expected in " + listed(names) +
                       ", where HAProxy has answers of its own; choose otherwise with --backend");
  }

  const DoctorOptions& command_;
  Client& client_;
  const HaproxyProgram& program_;
  std::vector<std::string>& notes_;
  std::optional<RunningSidecar> sidecar_;
  std::optional<Error> unanswered_;
  doctor::PatchInputs out_;
};

}  // namespace

Result<doctor::PatchInputs> gather_patch_inputs(const DoctorOptions& command, Client& client,
                                                const HaproxyProgram& program, std::vector<std::string>& notes) {
  // A reload can end the HAProxy process that we are inspecting, so retry. The limit ends the loop if reloads never
  // stop.
  constexpr int kAttemptsMax = 4;
  const std::size_t earlier_notes = notes.size();
  for (int attempt = 1;; ++attempt) {
    InputFinder finder(command, client, program, notes);
    Result<doctor::PatchInputs> inputs = finder.find();
    if (inputs.ok()) return inputs;
    if (attempt == kAttemptsMax || !finder.has_missed_a_reload()) return finder.with_exit_code(inputs.error());
    notes.resize(earlier_notes);
  }
}

}  // namespace shoal::app
