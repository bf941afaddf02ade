#include "etcd/key_table.h"

#include "doctest/doctest.h"

namespace shoal::etcd::key_table_test {
namespace {

constexpr KeyTable::Limits kLimits{.keys_max = 4, .value_bytes_max = 10, .bytes_max = 30};

/// Takes all pending changes from `table`. Formats a put as "+name=value" or "+name too long", and a removal as
/// "-name".
std::string changes(KeyTable& table) {
  std::string out;
  while (const KeyTable::Key* const key = table.take_change()) {
    out += out.empty() ? "" : " ";
    out += key->removed ? "-" + key->name : "+" + key->name + (key->too_long ? " too long" : "=" + key->value);
  }
  return out;
}

void read(KeyTable& table, const std::vector<std::pair<std::string, std::string>>& keys) {
  table.begin_reading();
  for (const auto& [name, value] : keys) table.read(name, value);
  table.end_reading(keys.size());
}

}  // namespace

TEST_CASE("each key is told once, as it is now, in the order in which they changed first") {
  KeyTable table(kLimits, 1);
  table.put("a", "1", true);
  table.put("b", "1", true);
  table.put("a", "2", false);
  CHECK(changes(table) == "+a=2 +b=1");
  table.put("b", "2", false);
  table.put("a", "3", false);
  table.remove("b");
  CHECK(changes(table) == "-b +a=3");
  table.put("a", "3", false);
  CHECK(changes(table).empty());
}

TEST_CASE("what comes and goes before anybody asked is not told, and leaves nothing behind") {
  KeyTable table(kLimits, 1);
  for (int i = 0; i < 1000; ++i) {
    table.put(std::to_string(i), "1", true);
    table.remove(std::to_string(i));
  }
  CHECK(table.size() == 0);
  CHECK(table.left_out() == 0);
  CHECK(changes(table).empty());
}

TEST_CASE("a key that goes and comes back is told as it is") {
  KeyTable table(kLimits, 1);
  table.put("a", "1", true);
  CHECK(changes(table) == "+a=1");
  table.remove("a");
  table.put("a", "2", true);
  CHECK(changes(table) == "+a=2");
  CHECK(table.size() == 1);
}

TEST_CASE("a reading changes nothing until its end, and then what differs: first who is new, then who is gone") {
  KeyTable table(kLimits, 1);
  read(table, {{"a", "1"}, {"b", "1"}, {"c", "1"}});
  CHECK(changes(table) == "+a=1 +b=1 +c=1");
  table.begin_reading();
  table.read("b", "1");
  table.read("c", "2");
  table.read("d", "1");
  CHECK(changes(table).empty());
  table.end_reading(3);
  CHECK(changes(table) == "+c=2 +d=1 -a");
  table.begin_reading();
  table.read("b", "9");
  table.begin_reading();  // Starting again discards the unfinished read, including b=9.
  for (const char* name : {"b", "d"}) table.read(name, "1");
  table.read("c", "2");
  table.end_reading(3);
  CHECK(changes(table).empty());
}

TEST_CASE("no more bytes than there is room for: a value that grows is too long, a new key is left out") {
  KeyTable table(kLimits, 1);
  for (const char* name : {"a", "b", "c"}) table.put(name, "12345", true);
  CHECK(changes(table) == "+a=12345 +b=12345 +c=12345");
  table.put("a", "1234567890", false);
  table.put("b", "1234567890", false);
  table.put("c", "1234567890", false);
  CHECK(changes(table) == "+a=1234567890 +b=1234567890 +c too long");
  table.put("d", "1234567890", true);
  CHECK(table.left_out() == 1);
  table.remove("a");
  CHECK(table.has_room_again());
  read(table, {{"b", "1234567890"}, {"c", "1"}, {"d", "1234567890"}});
  CHECK(changes(table) == "-a +c=1 +d=1234567890");
  CHECK(table.left_out() == 0);
}

TEST_CASE("another lease under the same value is known, and is no change") {
  KeyTable table(kLimits, 1);
  table.put("a", "1", true, 7);
  CHECK(!changes(table).empty());
  table.put("a", "1", false, 8);
  CHECK(table.lease_of("a") == 8);
  table.begin_reading();
  table.read("a", "1", 9);
  table.end_reading(1);
  CHECK(table.lease_of("a") == 9);
  CHECK(table.lease_of("b") == 0);
  CHECK(changes(table).empty());
}

}  // namespace shoal::etcd::key_table_test
