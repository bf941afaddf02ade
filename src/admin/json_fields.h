// Converts plain structs to and from JSON objects. Each struct lists its fields once, in a function in this namespace:
//
//   template <typename V>
//   void visit(V& v, Row& x) { v("name", x.name); v("rows", x.rows); ... }
//
// A field may be a string, an integer, a bool, another struct with a `visit` function, or a vector or optional of these
// types. An empty optional is omitted. A vector of string pairs becomes a JSON object, and an OpenEnum becomes a
// string. An ErrorKind becomes its code (admin/api_error.h), and is omitted if it is kOther.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "admin/api_error.h"
#include "admin/open_enum.h"
#include "base/json.h"

namespace shoal::admin {

struct FieldWriter {
  JsonWriter& w;

  template <typename T>
  void operator()(std::string_view name, std::optional<T>& x) {
    if (x) (*this)(name, *x);
  }
  void operator()(std::string_view name, ErrorKind& kind) {
    if (kind != ErrorKind::kOther) w.text(name, code_of(kind));
  }
  template <typename T>
  void operator()(std::string_view name, T& x) {
    w.key(name);
    value(x);
  }

 private:
  void value(std::string& x) { w.text(x); }
  template <typename Enum>
  void value(OpenEnum<Enum>& x) {
    w.text(x.text());
  }
  void value(std::vector<std::pair<std::string, std::string>>& pairs) {
    w.begin_object();
    for (const auto& [name, text] : pairs) w.text(name, text);
    w.end_object();
  }
  template <typename T>
  void value(std::vector<T>& rows) {
    w.begin_array();
    for (T& row : rows) value(row);
    w.end_array();
  }
  template <typename T>
  void value(T& x) {
    if constexpr (std::is_same_v<T, bool>) {
      w.boolean(x);
    } else if constexpr (std::is_integral_v<T>) {
      w.number(static_cast<std::int64_t>(x));
    } else {
      w.begin_object();
      visit(*this, x);
      w.end_object();
    }
  }
};

template <typename T>
void read_object(JsonReader& r, T& x);

/// FieldReader reads the value of the JSON member `key` into the struct's field of the same name.
struct FieldReader {
  JsonReader& r;
  std::string_view key;
  bool taken = false;

  template <typename T>
  void operator()(std::string_view name, T& x) {
    if (taken || name != key) return;
    taken = true;
    value(x);
  }

 private:
  void value(std::string& x) { r.text(x); }
  void value(ErrorKind& kind) {
    std::string code;
    r.text(code);
    kind = kind_of_code(code);
  }
  template <typename Enum>
  void value(OpenEnum<Enum>& x) {
    std::string word;
    r.text(word);
    x.decode(word);
  }
  void value(std::vector<std::pair<std::string, std::string>>& pairs) {
    pairs.clear();
    r.object([&](std::string_view name) { r.text(pairs.emplace_back(std::string(name), std::string()).second); });
  }
  template <typename T>
  void value(std::optional<T>& x) {
    value(x.emplace());
  }
  template <typename T>
  void value(std::vector<T>& rows) {
    rows.clear();  // If the JSON repeats a key, the last value wins.
    r.array([&] { value(rows.emplace_back()); });
  }
  template <typename T>
  void value(T& x) {
    if constexpr (std::is_same_v<T, bool>) {
      r.boolean(x);
    } else if constexpr (std::is_integral_v<T>) {
      r.number(x);
    } else {
      read_object(r, x);
    }
  }
};

template <typename T>
void read_object(JsonReader& r, T& x) {
  r.object([&](std::string_view key) {
    FieldReader reader{r, key};
    visit(reader, x);
    if (!reader.taken) r.skip();
  });
}

/// Returns `x` as a JSON object. `x` is copied because `visit`, which also serves parsing, needs a non-const reference.
template <typename T>
[[nodiscard]] std::string object_json(T x) {
  std::string out;
  JsonWriter w(out);
  w.begin_object();
  FieldWriter writer{w};
  visit(writer, x);
  w.end_object();
  return out;
}

/// Returns false if `text` cannot be parsed, in which case `out` is unspecified. Unknown JSON members are ignored.
template <typename T>
[[nodiscard]] bool read_object_json(std::string_view text, T& out) {
  JsonReader r(text);
  read_object(r, out);
  return r.at_end();
}

/// NamedRows represents a JSON object of the form {"NAME": [ROW, ...]}.
template <typename T>
struct NamedRows {
  std::string_view name;
  std::vector<T> rows;
};

template <typename V, typename T>
void visit(V& v, NamedRows<T>& x) {
  v(x.name, x.rows);
}

template <typename T>
[[nodiscard]] std::string rows_json(std::string_view name, const std::vector<T>& rows) {
  return object_json(NamedRows<T>{name, rows});
}

/// Parses {"NAME": [ROW, ...]}. Returns false on failure, in which case `out` is unspecified.
template <typename T>
[[nodiscard]] bool read_rows_json(std::string_view text, std::string_view name, std::vector<T>& out) {
  NamedRows<T> read{name, {}};
  const bool is_read = read_object_json(text, read);
  out = std::move(read.rows);
  return is_read;
}

}  // namespace shoal::admin
