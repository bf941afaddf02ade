// What the parts of config_advice share: the backends that shoal fills, their `server` lines, and the findings so far.
#pragma once

#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/advice/config_advice.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

/// The text of a finding. In `seen` and `fix`, %0 stands for the section's name and %1 to %9 for the arguments.
struct AdviceText {
  Severity severity;
  const char* seen;
  const char* matters;
  const char* fix;
  bool can_crash_haproxy = false;  // In the releases that have Traits::fault.
};

/// A `server` or `server-template` line.
struct ServerLine {
  enum class Kind : std::uint8_t {
    kStatic,
    kAdopted,   // Static until a task has its address: haproxy.adopt.
    kShoal,     // A slot, or written by shoal.
    kHandOver,  // Leads to HAProxy's next process.
  };
  const ConfigLine* line = nullptr;
  Kind kind = Kind::kStatic;
  std::uint32_t count = 1;  // More for a template.
  std::uint32_t weight = 1;
  ServerWords words;                      // Those of `default-server` included.
  const ConfigLine* chosen_by = nullptr;  // The `use-server` line of a hand-over.

  [[nodiscard]] bool is_foreign() const { return kind == Kind::kStatic || kind == Kind::kAdopted; }
  /// Not shoal's, and gets a share of the requests.
  [[nodiscard]] bool shares_load() const;
};

/// A `backend` or `listen` section.
struct ReviewedBackend {
  const ConfigSection* section = nullptr;
  const BackendUse* use = nullptr;  // Null if shoal has nothing to do with it.
  std::vector<ServerLine> servers;
  ServerWords default_server;
  bool is_http = false;
  bool is_empty_at_start = false;  // A new process has no active server here until shoal has acted.
  // The frontends that name it; a `listen` with a `bind` is among its own.
  std::vector<const ConfigSection*> frontends;
  const ConfigSection* hand_over_frontend = nullptr;
};

class ConfigReview {
 public:
  ConfigReview(const Configuration& configuration, const SidecarUse& use) : config(configuration), sidecar(use) {}

  void read_backends();
  /// Null if there is none of that name.
  [[nodiscard]] ReviewedBackend* backend(std::string_view name);
  [[nodiscard]] ServerLine::Kind kind_of(std::string_view server_name) const;
  /// The arguments of the line that is in force; empty if there is none.
  [[nodiscard]] std::string value(const ConfigSection& section, std::string_view keyword) const;
  /// The section's lines, after those of its defaults.
  [[nodiscard]] std::vector<const ConfigLine*> lines_of(const ConfigSection& section) const;
  /// An error becomes a warning if the section or its defaults could not be read for certain.
  void report(const AdviceText& text, const ConfigSection& section, const ConfigLine& line,
              std::initializer_list<std::string_view> arguments = {});

  const Configuration& config;
  const SidecarUse& sidecar;
  std::vector<ReviewedBackend> backends;
  std::set<const ConfigLine*> hand_over_binds;
  std::vector<const ConfigSection*> dynamic_frontends;  // They compute a backend's name, so they may lead to any.
  std::vector<ConfigAdvice> findings;

 private:
  void read_servers(ReviewedBackend& backend) const;

  std::map<std::string_view, std::size_t> index_;
};

/// The word after the last `keyword` of the line; empty if there is none.
[[nodiscard]] std::string_view word_after(const ConfigLine& line, std::string_view keyword);
/// Adds to a list for people: "a, b".
void add_to_list(std::string& list, std::string_view item);

// The parts, each in the file config_advice_SUBJECT.cc.
void review_servers(ConfigReview& review);
void review_hand_over(ConfigReview& review);
void review_routing(ConfigReview& review);  // After the hand-over, whose frontends are no routes for clients.
void review_hold(ConfigReview& review);     // After the routing.
void review_retries(ConfigReview& review);  // After the routing.

}  // namespace shoal::haproxy
