#include "base/lazy_array.h"

#include <doctest/doctest.h>

#include <iterator>
#include <utility>

namespace shoal::lazy_array_test {
namespace {

struct Value {
  int number = 7;  // The default is nonzero so that a constructed value differs from untouched memory.
};

TEST_CASE("a lazy array makes values up to the highest index written to, and none for reading") {
  LazyArray<Value> array(100);
  CHECK(std::as_const(array)[99].number == 7);
  CHECK(array.made() == 0);
  array[3].number = 1;
  CHECK(array.made() == 4);
  CHECK(std::distance(array.begin(), array.end()) == 4);
  CHECK(std::as_const(array)[2].number == 7);
  CHECK(std::as_const(array)[3].number == 1);
  CHECK(std::as_const(array)[4].number == 7);
}

TEST_CASE("the values of a lazy array stay in place when it grows and when it is reset") {
  LazyArray<Value> array(100);
  Value& first = array[0];
  first.number = 1;
  array[99].number = 2;
  CHECK(&array[0] == &first);
  CHECK(first.number == 1);
  array.reset();
  CHECK(first.number == 7);
  CHECK(array[99].number == 7);
}

}  // namespace
}  // namespace shoal::lazy_array_test
