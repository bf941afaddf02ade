// Plain structs as JSON objects, both ways, by one list of names. For each struct there is, in this namespace,
//
//   template <typename V>
//   void visit(V& v, Row& x) { v("name", x.name); v("rows", x.rows); ... }
//
// A field may be a text, a whole number, a bool, such a struct, a vector of these, or optional: then it is left out
// while it is empty. A vector of pairs of texts is an object, and an OpenEnum is its word.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "admin/open_enum.h"
#include "base/json.h"

namespace shoal::admin {

struct FieldWriter {
  JsonWriter& w;

  template <typename T>
  void operator()(std::string_view name, std::optional<T>& x) {
    if (x) (*this)(name, *x);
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

/// Reads the value of the member `key` into the field of that name.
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
    rows.clear();  // A key that stands there twice.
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

/// The whole struct as one object. By value, for the visitor takes both ways by reference.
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

/// False when the text is no such object; then `out` may hold anything. Members without a field are passed over.
template <typename T>
[[nodiscard]] bool read_object_json(std::string_view text, T& out) {
  JsonReader r(text);
  read_object(r, out);
  return r.at_end();
}

/// An object with one member, a list of rows.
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

/// As read_object_json.
template <typename T>
[[nodiscard]] bool read_rows_json(std::string_view text, std::string_view name, std::vector<T>& out) {
  NamedRows<T> read{name, {}};
  const bool is_read = read_object_json(text, read);
  out = std::move(read.rows);
  return is_read;
}

}  // namespace shoal::admin
