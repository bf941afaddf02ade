#include "config/checks.h"

#include <algorithm>
#include <utility>

#include "config/placeholders.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::config {
namespace {

constexpr std::size_t kHostBytesMax = 255;

std::string read_check_port(std::string_view text, Check& out) {
  out.port = 0;
  out.service.clear();
  if (text.find_first_not_of("0123456789+-.:") != std::string_view::npos) {
    out.service = text;  // The name is validated later, when all services are known.
    return {};
  }
  std::int64_t number = 0;
  const std::string wrong = read_integer(text, 1, 65535, number);
  out.port = static_cast<std::uint16_t>(number);
  return wrong.empty() ? wrong : wrong + ", or the name of a service";
}

/// Allows only the characters of a host and port, because the value is copied unescaped into the Host header.
std::string read_check_host(std::string_view text, Check& out) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:[]";
  out.host = text;
  if (!text.empty() && text.size() <= kHostBytesMax && text.find_first_not_of(kAllowed) == std::string_view::npos) {
    return {};
  }
  return "is not a Host header; write a name, with or without a port, such as www.example.com";
}

/// Parses "204", "200-299" or "2xx" into `out`. Returns false if `word` is invalid.
bool add_statuses(std::string_view word, StatusSet& out) {
  std::string first(trimmed(word.substr(0, word.find('-'))));
  std::string last(trimmed(word.substr(word.find('-') + 1)));
  if (word.size() == 3 && lowered(word.substr(1)) == "xx") {
    first.replace(1, 2, "00");
    last.replace(1, 2, "99");
  }
  std::int64_t from = 0;
  std::int64_t to = 0;
  if (!read_integer(first, StatusSet::kLowest, StatusSet::kHighest, from).empty()) return false;
  if (!read_integer(last, from, StatusSet::kHighest, to).empty()) return false;
  out.add(static_cast<int>(from), static_cast<int>(to));
  return true;
}

std::string read_check_statuses(const Words& words, Check& out) {
  constexpr std::string_view kForms = "; write statuses from 100 to 599 and ranges, such as 200,204,300-399 or 2xx";
  if (words.empty()) return std::string("is empty").append(kForms);
  out.statuses = StatusSet::none();
  for (const std::string& word : words) {
    if (!add_statuses(word, out.statuses)) return ("has " + in_quotes(word)).append(kForms);
  }
  return {};
}

/// CheckRules validates the checks of one service, or those of the [worker] table if `service` is null.
class CheckRules {
 public:
  CheckRules(const Config& config, const Service* service, std::vector<CheckProblem>& out)
      : config_(config), service_(service), out_(out) {}

  /// `name` is "ready" or "health".
  void judge(const std::string& name, const Check& check, bool is_http, bool is_tcp, bool is_command) {
    const std::string how = (service_ == nullptr ? "worker." : "") + name;
    const std::string needs_http = "has no effect without " + how + " = \"http:/path\"";
    if (check.has_port() && !is_http && !is_tcp) add(name + "_port", needs_http + " or \"tcp\"", false);
    if (!check.host.empty() && !is_http) add(name + "_host", needs_http, false);
    if (check.statuses != StatusSet() && !is_http) add(name + "_status", needs_http, false);
    if (!check.command.empty() && !is_command) {
      add(name + "_command", "has no effect without " + how + " = \"command\"", false);
    }
    if (check.command.empty() && is_command) add(name, "needs " + how + "_command, the program to run");
    for (const std::string& word : check.command) {
      const std::string_view unknown = placeholder_without_service(word, config_.task.services);
      if (!unknown.empty())
        add(name + "_command", "has " + std::string(unknown) + ", and task.service has no such name");
    }
    if (!check.service.empty() && service_at(check) == nullptr) {
      add(name + "_port", "is neither a number from 1 to 65535 nor the name of a service in task.service");
    } else if (is_tcp && connects_to_passed_socket(check)) {
      // shoal keeps the listening socket open, so the kernel completes connections even if no worker accepts them.
      add(name, name == "ready" ? "proves nothing where shoal listens for the worker: connections succeed before it "
                                  "runs; use auto, which sees the worker accept, or http:/path"
                                : "proves nothing where shoal listens for the worker: connections succeed although it "
                                  "hangs; use queue, which sees whether it accepts, or http:/path");
    }
  }

  void judge(Ready ready, const Check& check) {
    judge("ready", check, ready == Ready::kHttp, ready == Ready::kTcp, ready == Ready::kCommand);
  }
  void judge(WorkerHealth health, const Check& check) {
    judge("health", check, health == WorkerHealth::kHttp, health == WorkerHealth::kTcp,
          health == WorkerHealth::kCommand);
  }

  void add(const std::string& key, const std::string& text, bool is_error = true) {
    if (service_ == nullptr) return out_.push_back({"worker." + key, text, is_error});
    out_.push_back({"task.service", key + " of the service " + service_->name + " " + text, is_error});
  }

 private:
  /// Returns true if the check would connect to a listening socket that shoal passes to the worker. A check without a
  /// port of its own gives false if worker.socket is "auto". Only at run time do we learn whether such a worker uses
  /// the passed socket, and the check is adjusted then.
  [[nodiscard]] bool connects_to_passed_socket(const Check& check) const {
    if (!check.has_port()) return config_.worker.socket == WorkerSocket::kPass;
    return config_.worker.gets_socket() && service_at(check) != nullptr;
  }

  [[nodiscard]] const Service* service_at(const Check& check) const {
    for (const Service& service : config_.task.services) {
      if (check.port != 0 ? check.port == service.listen.port : check.service == service.name) return &service;
    }
    return nullptr;
  }

  const Config& config_;
  const Service* service_;
  std::vector<CheckProblem>& out_;
};

}  // namespace

std::string read_side_command(Words words, std::string_view what, std::vector<std::string>& out) {
  if (!words.empty() && words[0] == "CMD-SHELL") {
    if (words.size() != 2) return "needs one string after CMD-SHELL: the command line for /bin/sh";
    words = {"/bin/sh", "-c", words[1]};
  } else if (!words.empty() && words[0] == "CMD") {
    words.erase(words.begin());
  }
  if (std::string wrong = check_command(words); !wrong.empty()) return wrong;
  if (std::any_of(words.begin(), words.end(), &names_fd))
    return "has {fd}, but " + std::string(what) + " gets no socket; write {port}";
  if (words.size() == 1 && words[0].find(' ') < words[0].find('/')) {
    return "is a single string, and no shell splits it; list each argument separately, or write [\"CMD-SHELL\", " +
           in_quotes(words[0]) + "]";
  }
  out = std::move(words);
  return {};
}

std::string read_check(std::string_view field, const Words& words, Check& out) {
  if (field == "port") return read_check_port(words[0], out);
  if (field == "host") return read_check_host(words[0], out);
  return field == "status" ? read_check_statuses(words, out) : read_side_command(words, "a check", out.command);
}

std::vector<CheckProblem> settle_checks(Config& config) {
  const std::string needs_queue =
      config.task.attach ? "needs a worker that shoal starts, not task.attach" : "needs worker.socket = \"pass\"";
  const std::string no_queue = needs_queue + ": shoal cannot see the queue of the worker's own socket";
  std::vector<CheckProblem> out;
  Worker& worker = config.worker;
  if (worker.ready == Ready::kAuto && !worker.ready_check.command.empty()) worker.ready = Ready::kCommand;
  const bool has_queue = worker.gets_socket();
  bool is_watched = worker.health != WorkerHealth::kOff;
  for (Service& service : config.task.services) {
    const bool connects_to_service = service.health == WorkerHealth::kTcp && !service.health_check.has_port();
    if (connects_to_service && worker.socket == WorkerSocket::kPass) {
      service.health = WorkerHealth::kQueue;
    }
    if (!has_queue && service.health == WorkerHealth::kQueue) {
      out.push_back({"task.service", "has health = \"queue\", which " + needs_queue + "; use tcp"});
    }
    CheckRules rules(config, &service, out);
    rules.judge(service.ready.value_or(Ready::kAuto), service.ready_check);
    rules.judge(service.health.value_or(WorkerHealth::kOff), service.health_check);
    is_watched = is_watched || service.health.value_or(WorkerHealth::kOff) != WorkerHealth::kOff;
  }
  CheckRules rules(config, nullptr, out);
  rules.judge(worker.ready, worker.ready_check);
  rules.judge(worker.health, worker.health_check);
  if (!config.task.services.empty()) {
    const Service& first = config.task.services.front();
    if (first.health && worker.health != WorkerHealth::kOff) {
      rules.add("health", "applies to the first service, which has its own health in task.service; set one of the two");
    }
    if (first.ready && worker.ready != Ready::kAuto) {
      rules.add("ready", "applies to the first service, which has its own ready in task.service; set one of the two");
    }
  }
  if (!has_queue && worker.health == WorkerHealth::kQueue) rules.add("health", no_queue + "; use tcp");
  if (!has_queue && config.task.adaptive_weight) out.push_back({"task.adaptive_weight", no_queue});
  if (worker.ready == Ready::kDelay && !config.task.attach && worker.ready_timeout <= worker.ready_delay) {
    rules.add("ready", "is not shorter than worker.ready_timeout, so the worker would never be ready");
  }
  if (worker.health == WorkerHealth::kQueue) {
    rules.add("health_timeout",
              "has no effect with worker.health = \"queue\": a failure is a whole worker.health_interval of waiting",
              false);
  }
  for (const char* key : {"health_interval", "health_timeout", "health_rise", "health_fall", "health_action"}) {
    if (!is_watched) rules.add(key, "has no effect: worker.health is off", false);
  }
  return out;
}

}  // namespace shoal::config
