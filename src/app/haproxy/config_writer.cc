#include "app/haproxy/config_writer.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "app/haproxy/pool_file.h"
#include "base/hash.h"
#include "reactor/system.h"
#include "sidecar/file_servers.h"
#include "sidecar/last_pool.h"
#include "sidecar/registry.h"

namespace shoal::app {
namespace {

constexpr Duration kQuiet = 250ms;
constexpr Duration kMost = 2s;
constexpr Duration kLookAtFiles = 1s;
constexpr Duration kRefresh = 5s;        // For what changes by time alone.
constexpr Duration kWeightsEvery = 60s;  // With adaptive weights they change all the time.
constexpr Duration kRetryFirst = 5s;
constexpr Duration kRetryMost = 60s;
constexpr Duration kCheckMost = 30s;  // 10,000 servers take a second; names that HAProxy resolves may take longer.
constexpr std::size_t kReadMost = std::size_t{16} << 20;
constexpr const char* kLastGood = ".last";

std::string_view name_in(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

ConfigWriter::ConfigWriter(reactor::Loop& loop, const config::Config& config, Log& log)
    : loop_(loop),
      haproxy_(config.haproxy),
      config_(config),
      log_(log),
      check_(loop),
      reload_(loop, config, log),
      timer_(loop, [this] { on_timer(); }) {}

void ConfigWriter::follow(const sidecar::Core& core) {
  if (haproxy_.config_file.empty()) return;
  core_ = &core;
  reload_.follow(core);
  reaper_ = std::make_unique<reactor::Reaper>(
      loop_, [this](pid_t pid, const reactor::ExitStatus& status) { static_cast<void>(on_child_exit(pid, status)); });
  read_file();
  read_template();
  due_ = look_at_files_ = refresh_at_ = loop_.now();
  timer_.at(loop_.now());
}

void ConfigWriter::prepare(std::function<void()> done) {
  prepared_ = std::move(done);
  if (!haproxy_.config_file.empty()) {
    read_file();
    read_template();
  }
  due_ = loop_.now();
  timer_.at(loop_.now());
}

void ConfigWriter::prepared() {
  if (prepared_) std::exchange(prepared_, nullptr)();
}

void ConfigWriter::look() {
  if (core_ == nullptr) return;
  reload_.look();
  if (std::exchange(seen_changes_, core_->file_changes()) == core_->file_changes()) return;
  if (changed_since_ == kNever) changed_since_ = loop_.now();
  due_ = std::min(loop_.now() + kQuiet, changed_since_ + kMost);
  timer_.at(std::min(due_, look_at_files_));
}

void ConfigWriter::reread() {
  if (core_ == nullptr) return;
  template_mark_ = {};
  look_at_files_ = loop_.now();
  timer_.at(loop_.now());
}

void ConfigWriter::close() {
  core_ = nullptr;
  reload_.close();
  check_.stop();
  staged_.drop();
  timer_.stop();
}

void ConfigWriter::on_timer() {
  const Instant now = loop_.now();
  if (core_ != nullptr && now >= look_at_files_) {
    look_at_files_ = now + kLookAtFiles;
    if (!check_.is_running()) {
      if (!(reactor::mark_of(haproxy_.template_file) == template_mark_)) read_template();
      if (!(reactor::mark_of(haproxy_.config_file) == file_mark_)) read_file();  // Somebody else has written it.
    }
    if (now >= refresh_at_) {
      due_ = std::min(due_, now);
      compare_with_haproxy();
    }
  }
  if (now >= due_ && !check_.is_running()) write_next();
  if (core_ != nullptr) timer_.at(check_.is_running() ? look_at_files_ : std::min(due_, look_at_files_));
}

/// What an earlier life of ours wrote is a template too, until a better one has been read.
void ConfigWriter::read_file() {
  file_mark_ = reactor::mark_of(haproxy_.config_file);
  file_hash_ = 0;
  due_ = std::min(due_, loop_.now());
  const auto bytes = reactor::read_file(haproxy_.config_file, kReadMost);
  if (!bytes.ok()) return;
  file_hash_ = hash64(as_bytes(std::string_view(bytes.value())));
  auto parsed = haproxy::ConfigTemplate::parse(bytes.value(), haproxy_.server_prefix);
  if (!parsed.ok()) return;
  standing_ = parsed.value().found();
  if (!good_) good_ = std::move(parsed.value());
}

void ConfigWriter::read_template() {
  template_mark_ = reactor::mark_of(haproxy_.template_file);
  const auto bytes = reactor::read_file(haproxy_.template_file, kReadMost);
  if (!bytes.ok()) return tell_fault("haproxy.template cannot be read", bytes.error().message);
  auto parsed = haproxy::ConfigTemplate::parse(bytes.value(), haproxy_.server_prefix);
  if (!parsed.ok()) {
    return tell_fault("haproxy.template cannot be used", haproxy_.template_file + ": " + parsed.error().message);
  }
  next_ = std::move(parsed.value());
  due_ = std::min(due_, loop_.now());
}

// ---- one write

std::vector<haproxy::FileServer> ConfigWriter::wanted_servers() const {
  if (core_ == nullptr) return good_ ? standing_ : last_pool();  // An empty file of ours is the truth of its time.
  std::vector<sidecar::SaidForFile> said;
  core_->each_for_file([&said](const haproxy::FileServer& server, sidecar::InFile in_file) {
    said.push_back({server, in_file});
  });
  const sidecar::Knows knows = !core_->knows_all(loop_.now()) ? sidecar::Knows::kNotAll
                               : core_->has_read_a_table()    ? sidecar::Knows::kEverything
                                                              : sidecar::Knows::kTasks;
  return sidecar::servers_for_file(said, standing_, knows, haproxy_.removal_floor);
}

std::vector<haproxy::FileServer> ConfigWriter::last_pool() const {
  if (haproxy_.state_file.empty()) return {};
  const auto bytes = reactor::read_file(haproxy_.state_file, kReadMost);
  const auto pool = bytes.ok() ? sidecar::last_pool_from_json(bytes.value(), config_.gossip.members_max) : std::nullopt;
  const std::int64_t most = std::chrono::duration_cast<std::chrono::milliseconds>(PoolFile::kAgeMost).count();
  if (!pool || reactor::wall_clock_ms() - pool->written_ms > most) return {};
  sidecar::RegistryOptions options;
  options.members_max = options.tombstones_max = 1;
  SHOAL_ASSERT(options.server_prefix.assign(haproxy_.server_prefix));
  const sidecar::Registry names(options);
  std::vector<haproxy::FileServer> out;
  for (const sidecar::LastServer& server : pool->servers) {
    const auto name = haproxy::BackendName::parse(server.word.pool);
    if (!name) continue;
    out.push_back({*name, names.server_name(server.node, server.word.generation.start_id, server.word.port),
                   Endpoint{server.addr, server.word.port}, server.word.weight});
  }
  return out;
}

std::string_view ConfigWriter::options_of(std::string_view pool) const {
  for (const config::PoolOptions& of_pool : haproxy_.pools) {
    if (of_pool.pool == pool) return of_pool.server_options;
  }
  return haproxy_.server_options;
}

void ConfigWriter::write_next() {
  due_ = changed_since_ = kNever;
  refresh_at_ = loop_.now() + kRefresh;
  const haproxy::ConfigTemplate* const source = next_ ? &*next_ : good_ ? &*good_ : nullptr;
  if (source == nullptr) return prepared();
  in_rendered_ = wanted_servers();
  drop_unmarked(*source);
  hold_weights();
  rendered_ = source->render(in_rendered_, [this](std::string_view pool) { return options_of(pool); });
  if (hash64(as_bytes(std::string_view(rendered_.text))) == file_hash_) {
    template_is_good();
    return prepared();
  }
  if (haproxy_.dry_run && core_ != nullptr) {
    log_.info("dry run: would write HAProxy's configuration file",
              {{"file", haproxy_.config_file}, {"servers", in_rendered_.size()}});
    file_hash_ = hash64(as_bytes(std::string_view(rendered_.text)));
    standing_ = std::move(in_rendered_);
    return;
  }
  const auto written = staged_.write(haproxy_.config_file, rendered_.text, haproxy_.template_file);
  if (!written.ok()) {
    tell_fault("HAProxy's configuration file cannot be written; it stays as it was", written.error().message);
    return retry_later();
  }
  check_.start(check_command(), kCheckMost, [this](const ShortCommand::Answer& answer) { on_checked(answer); });
}

/// As HAProxy is started, where shoal starts it: its other files belong to the whole.
std::vector<std::string> ConfigWriter::check_command() const {
  const std::vector<std::string>& command = haproxy_.command;
  const auto program = std::find_if(command.begin(), command.end(), [](const std::string& word) {
    return name_in(word).substr(0, 7) == "haproxy" && word.find('=') == std::string::npos;
  });
  std::vector<std::string> out = {program == command.end() ? "haproxy" : *program, "-c"};
  const std::size_t bare = out.size();
  bool is_named = false;
  for (auto word = program; word != command.end() && word + 1 != command.end(); ++word) {
    if (*word != "-f" && *word != "-C") continue;
    const bool is_ours = word[1] == haproxy_.config_file;
    is_named = is_named || is_ours;
    out.push_back(*word);
    out.push_back(is_ours ? staged_.name() : word[1]);
  }
  if (is_named) return out;
  out.resize(bare);
  out.insert(out.end(), {"-f", staged_.name()});
  return out;
}

void ConfigWriter::on_checked(const ShortCommand::Answer& answer) {
  if (answer.is_missing()) {
    if (!std::exchange(unchecked_told_, true)) {
      log_.warn("no haproxy program is here to check the configuration file, which is written without",
                {{"reason", answer.said}, {"fix", "have the `haproxy` of your version in the sidecar's PATH"}});
    }
  } else if (answer.timed_out) {
    return refuse("`haproxy -c` has not ended within 30 s");
  } else if (answer.status != 0) {
    const std::string why = haproxy::retell_faults(answer.said, staged_.name(), haproxy_.template_file, rendered_);
    return refuse(why.empty() ? "`haproxy -c` ends with status " + std::to_string(answer.status) : why);
  }
  take_place();
}

void ConfigWriter::take_place() {
  const auto placed = staged_.take_place(kLastGood);
  if (!placed.ok()) {
    tell_fault("HAProxy's configuration file cannot be written; it stays as it was", placed.error().message);
    return retry_later();
  }
  file_hash_ = hash64(as_bytes(std::string_view(rendered_.text)));
  file_mark_ = reactor::mark_of(haproxy_.config_file);
  weights_from_ = loop_.now() + kWeightsEvery;
  standing_ = std::move(in_rendered_);
  log_.info("HAProxy's configuration file is written", {{"file", haproxy_.config_file}, {"servers", standing_.size()}});
  template_is_good();
  if (core_ != nullptr && haproxy_.mode == config::Mode::kReload) reload_.want();
  prepared();
  timer_.at(std::min(due_, look_at_files_));
}

void ConfigWriter::template_is_good() {
  if (next_) good_ = std::exchange(next_, std::nullopt);
  if (core_ != nullptr && haproxy_.mode == config::Mode::kReload && !std::exchange(advised_, true)) advise();
  retry_after_ = {};
  fault_told_.clear();
}

/// HAProxy does not take what was rendered.
void ConfigWriter::refuse(const std::string& why) {
  staged_.drop();
  tell_fault("HAProxy refuses the configuration file that haproxy.template makes; the file stays as it was", why);
  if (next_ && good_) {  // The servers go on changing, in the template of before.
    next_.reset();
    due_ = loop_.now();
    timer_.at(due_);
    return;
  }
  retry_later();
}

void ConfigWriter::retry_later() {
  retry_after_ = std::clamp(retry_after_ * 2, kRetryFirst, kRetryMost);
  due_ = loop_.now() + retry_after_;
  prepared();
  if (core_ != nullptr) timer_.at(std::min(due_, look_at_files_));
}

/// Once for each.
void ConfigWriter::tell_fault(std::string_view words, const std::string& reason) {
  if (std::exchange(fault_told_, reason) == reason) return;
  log_.error(words, {{"reason", reason}});
}

void ConfigWriter::drop_unmarked(const haproxy::ConfigTemplate& source) {
  std::erase_if(in_rendered_, [&](const haproxy::FileServer& server) {
    if (source.has_pool(server.pool.view())) return false;
    if (unmarked_told_.emplace(server.pool.view()).second) {
      log_.warn("a backend with tasks has no marker in haproxy.template: HAProxy begins without its servers",
                {{"backend", server.pool.view()}, {"fix", "write `# shoal: servers` into that backend's section"}});
    }
    return true;
  });
}

void ConfigWriter::hold_weights() {
  if (loop_.now() >= weights_from_ || in_rendered_.size() != standing_.size()) return;
  const auto place_of = [](const haproxy::FileServer& s) { return std::tuple(s.pool.view(), s.name.view()); };
  const auto by_place = [&](const auto& a, const auto& b) { return place_of(a) < place_of(b); };
  std::sort(in_rendered_.begin(), in_rendered_.end(), by_place);
  std::sort(standing_.begin(), standing_.end(), by_place);
  const bool is_same =
      std::equal(in_rendered_.begin(), in_rendered_.end(), standing_.begin(),
                 [&](const auto& a, const auto& b) { return place_of(a) == place_of(b) && a.address == b.address; });
  if (is_same) in_rendered_ = standing_;
}

/// What a reload without a failed request needs, as far as the template shows it.
void ConfigWriter::advise() const {
  if (!good_->says("option idle-close-on-response")) {
    log_.warn("a reload may cost requests on connections that clients keep",
              {{"fix", "write `option idle-close-on-response` into the template's `defaults`"}});
  }
  if (!good_->says("hard-stop-after")) {
    log_.warn("an old process of HAProxy may stay for as long as a client keeps its connection",
              {{"fix", "write `hard-stop-after 60s` into the template's `global`"}});
  }
  if (!haproxy_.reload_command.empty() && !good_->says("expose-fd listeners")) {
    log_.warn("a reload by a new process with -sf costs connections unless it takes the listening sockets over",
              {{"fix", "write `expose-fd listeners` behind the template's `stats socket`, and start with -x SOCKET"}});
  }
}

/// Whether HAProxy is older than its file, or lacks a server of it: a reload may have been lost, with us or with
/// HAProxy. Once for each content of the file: one that HAProxy never shows is not the one that it loads.
void ConfigWriter::compare_with_haproxy() {
  const bool is_settled = !haproxy_.dry_run && !reload_.is_wanted() && !check_.is_running() && changed_since_ == kNever;
  if (haproxy_.mode != config::Mode::kReload || !is_settled || file_hash_ == 0) return;
  const auto written_sec = static_cast<std::uint64_t>(file_mark_.changed_ns / 1'000'000'000);
  bool is_older = false;
  for (std::size_t i = 0; i < core_->proxies(); ++i) {
    is_older = is_older || (core_->proxy_up(i) && core_->session(i).info().start_time_sec < written_sec);
  }
  if (!is_older && core_->shows(standing_)) return;
  if (std::exchange(reloaded_for_, file_hash_) != file_hash_) return reload_.want();
  if (std::exchange(differs_told_, file_hash_) == file_hash_) return;
  log_.error("HAProxy has been reloaded and does not have what its configuration file says; does it load that one?",
             {{"file", haproxy_.config_file}});
}

}  // namespace shoal::app
