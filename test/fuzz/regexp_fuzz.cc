// Fuzzes the regular expressions of tag filters. shoal must agree with RE2 on whether an expression is valid and on
// whether it matches.
#include "base/check.h"
#include "input.h"
#include "support/beside_re2.h"
#include "target.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace shoal;
  fuzz::Input in(data, size);
  const std::string expression = fuzz::copy_of(in.short_bytes());
  SHOAL_ASSERT(agrees_with_re2(expression, fuzz::copy_of(in.rest())));
  return 0;
}
