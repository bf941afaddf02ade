#include "trust/history.h"

#include <doctest/doctest.h>

namespace shoal::trust::history_test {

TEST_CASE("A history is read as it was written, and a file that is cut off has no wrong line") {
  History history{.keys = announce::KeysMark{3, 123456}, .has_revocations = true, .seeds = {{0xabc, {17, 42}}}};
  history.set_secrets({"one", "two"});
  const std::string text = history.file_text();
  CHECK(History::from_file(text).file_text() == text);
  for (std::size_t size = 0; size < text.size(); ++size) {
    const History cut = History::from_file(text.substr(0, size));
    CHECK(text.starts_with(cut.file_text()));
  }
}

TEST_CASE("The secrets count as replaced only if none is left") {
  History history;
  CHECK_FALSE(history.has_only_other_secrets({"one"}));
  history.set_secrets({"one", "two"});
  CHECK_FALSE(history.has_only_other_secrets({"three", "two"}));
  CHECK(history.has_only_other_secrets({"three"}));
}

TEST_CASE("Only a few addresses make a token depend on certain proxies") {
  CHECK(digests_of_seeds({"10.0.0.1:7946", "[fd00::2]:7946"}).size() == 2);
  CHECK(digests_of_seeds({"10.0.0.1:7946", "proxy.internal"}).empty());
  CHECK(digests_of_seeds(std::vector<std::string>(5, "10.0.0.1:7946")).empty());
}

}  // namespace shoal::trust::history_test
