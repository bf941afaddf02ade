// Exposition writes metrics in Prometheus' text format (version 0.0.4), which every scraper reads.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/histogram.h"
#include "base/time.h"

namespace shoal::admin {

class Exposition {
 public:
  static constexpr std::string_view kContentType = "text/plain; version=0.0.4; charset=utf-8";

  /// A label's value may be any text. Newlines, quotes and backslashes are escaped on output.
  struct Label {
    std::string_view name;
    std::string_view value;
  };
  using Labels = std::initializer_list<Label>;

  // Each of these three functions starts a metric, to which the values written afterwards belong. `help` must be a
  // single line.
  void gauge(std::string_view name, std::string_view help) { begin(name, "gauge", help); }
  void counter(std::string_view name, std::string_view help) { begin(name, "counter", help); }
  void histogram(std::string_view name, std::string_view help) { begin(name, "histogram", help); }

  void value(Labels labels, std::uint64_t value);
  void value(std::uint64_t number) { value({}, number); }
  void seconds(Labels labels, Duration value);
  /// REQUIRES: whole > 0.
  void ratio(Labels labels, std::uint32_t part, std::uint32_t whole);
  void value(Labels labels, const Histogram& times);

  [[nodiscard]] const std::string& text() const { return out_; }

 private:
  void begin(std::string_view name, std::string_view type, std::string_view help);
  void start(std::string_view suffix, Labels labels, std::string_view limit = {});
  void number(std::uint64_t value);
  void number(Duration value);

  std::string out_;
  std::string_view name_;
};

}  // namespace shoal::admin
