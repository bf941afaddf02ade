#include "base/edited_text.h"

#include <doctest/doctest.h>

namespace edited_text_test {

using shoal::EditedText;

bool is_secret(std::string_view line) { return line.starts_with("key"); }

TEST_CASE("new lines get the line ending of their neighbours, and keep their order") {
  EditedText text("a\r\nb\nc");
  text.insert_after(1, "x");
  text.insert_after(0, "top");
  text.insert_after(1, "y");
  text.insert_after(3, "end");
  text.replace(1, "A");
  text.commit();
  CHECK(text.text() == "top\r\nA\r\nx\r\ny\r\nb\nc\nend\n");
}

TEST_CASE("near changes share a hunk, and an edit that is taken back is none") {
  EditedText text("1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n11");
  text.replace(5, "five");
  text.replace(5, "5");
  CHECK(text.hunks(is_secret).empty());
  text.remove(1);
  text.insert_after(2, "x");
  text.end_last_line();
  text.commit();
  CHECK(text.hunks(is_secret) ==
        "@@ -1,5 +1,5 @@\n-1\n 2\n+x\n 3\n 4\n 5\n@@ -8,4 +8,4 @@\n 8\n 9\n 10\n-11\n\\ No newline at end of "
        "file\n+11\n");
}

TEST_CASE("the context of a hunk ends before a secret") {
  EditedText text("1\n2\n3\nkey\n5\n");
  text.insert_after(2, "x");
  text.insert_after(4, "y");
  text.commit();
  CHECK(text.hunks(is_secret) == "@@ -2,2 +2,3 @@\n 2\n+x\n 3\n@@ -4,0 +6,1 @@\n+y\n");
}

}  // namespace edited_text_test
