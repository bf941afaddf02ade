// CookieRoutes finds the rules that depend on the value of a persistence cookie. For example:
//
//   frontend www
//       use_backend blue if { req.cook(SRV) -m beg blue }
//   backend blue
//       cookie SRV insert indirect
//       server one 10.0.0.1:80 cookie blue1
//
// A task's cookie value is a hash of its address, so the rule stops matching when tasks replace the `server` line.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/advice/config_review.h"

namespace shoal::haproxy {

struct CookieRoute {
  const ConfigSection* section = nullptr;
  const ConfigLine* line = nullptr;
  std::string_view cookie;
  const ReviewedBackend* backend = nullptr;  // The rule cannot recognize the clients of this backend's tasks.
  bool is_certain = false;  // True if the rule names the value of one of that backend's `server` lines.
};

class CookieRoutes {
 public:
  explicit CookieRoutes(const ConfigReview& review);

  /// Returns the rules that expect a value which tasks do not have.
  [[nodiscard]] const std::vector<CookieRoute>& broken() const { return broken_; }
  /// Returns true if any rule depends on the cookie's value, so that a fix must not change the servers' values.
  [[nodiscard]] bool reads(std::string_view cookie) const { return read_.contains(cookie); }

 private:
  struct Value {
    std::string_view text;
    const ReviewedBackend* lacked_by = nullptr;  // This is the server's backend, if tasks share or take its requests.
  };
  struct Cookie {
    const ReviewedBackend* first_with_hashes = nullptr;  // This backend's tasks get no value from the file.
    std::vector<Value> values;
  };
  /// A Comparison is what one ACL or expression does with the cookie. It has no patterns if we cannot list them.
  struct Comparison {
    std::string_view cookie;
    std::string_view method;
    std::vector<std::string_view> patterns;
  };

  void add_backend(const Configuration& config, const ReviewedBackend& backend);
  void add_rule(const ConfigSection& section, const ConfigLine& line);
  void add_comparison(const ConfigSection& section, const ConfigLine& line, const Comparison& comparison);
  [[nodiscard]] std::string_view cookie_read_by(std::string_view expression) const;
  [[nodiscard]] std::vector<Comparison> comparisons_at(const ConfigLine& line, std::size_t index) const;

  std::map<std::string_view, Cookie> cookies_;
  std::map<std::string_view, std::string_view> variables_;  // Maps a variable to the cookie that a rule copies into it.
  std::set<std::string_view> read_;
  std::vector<CookieRoute> broken_;
};

}  // namespace shoal::haproxy
