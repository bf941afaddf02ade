#include "task/release_links.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

#include "base/rng.h"

namespace shoal::task::release_links_test {
namespace {

using Words = std::vector<std::string>;

struct Disk {
  Words pinned_after_move(Words words) {
    for (const std::string& word : words) remembered.add_word(word, "/srv/web", reader);
    links["/srv/web/current"] = "releases/42";
    remembered.pin(words, reader);
    return words;
  }

  std::map<std::string, std::string> links{{"/srv/web/current", "releases/41"},
                                           {"/srv/web/releases/41/venv/python", "/usr/bin/python3"},
                                           {"/opt/app", "../srv/web/current/app"},
                                           {"/loop", "loop"}};
  std::set<std::string> removed;
  LinkReader reader{[this](const std::string& path) { return links.contains(path) ? links[path] : ""; },
                    [this](const std::string& path) { return !removed.contains(path); }};
  ReleaseLinks remembered;
};

}  // namespace

TEST_CASE_FIXTURE(Disk, "paths are resolved through chains of links, and a loop ends") {
  CHECK(reader.resolve("/opt//app/./x") == "/srv/web/releases/41/app/x");
  CHECK(reader.resolve("/srv/web/current/..") == "/srv/web/releases");
  CHECK(reader.resolve("/..") == "/");
  CHECK(reader.resolve("/loop/x") == "/loop/x");
  remembered.add_path("/opt/app", reader);
  REQUIRE(remembered.find("/srv/web/current") != nullptr);
  CHECK(remembered.find("/srv/web/current")->restoring_command() == "ln -sfn releases/41 /srv/web/current");
}

TEST_CASE("the command that puts a link back is safe to paste") {
  CHECK(ReleaseLink{"/srv/it's mine", "-1$(x)", "", ""}.restoring_command() ==
        R"(ln -sfn './-1$(x)' '/srv/it'\''s mine')");
}

TEST_CASE_FIXTURE(Disk, "only a link that has moved is replaced, wherever it stands in a word") {
  CHECK(pinned_after_move({"/srv/web/current/venv/python", "--chdir=current", "cd /opt/app && exec ./current/x",
                           "PATH=/bin:/srv/web/current/bin", "/srv/web/currently", "/old/srv/web/current"}) ==
        Words{"/srv/web/releases/41/venv/python", "--chdir=/srv/web/releases/41",
              "cd /srv/web/releases/41/app && exec /srv/web/releases/41/x", "PATH=/bin:/srv/web/releases/41/bin",
              "/srv/web/currently", "/old/srv/web/current"});
}

TEST_CASE_FIXTURE(Disk, "a link is not replaced by a release that has been removed") {
  removed.insert("/srv/web/releases/41");
  CHECK(pinned_after_move({"/srv/web/current/server"}) == Words{"/srv/web/current/server"});
}

TEST_CASE("no word changes while no link has moved, and a resolved path resolves to itself") {
  const Words parts{"/", "/", "srv", "web", "current", "..", ".", " ", "=", "'", "opt", "app", "/srv/web/", "/loop"};
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    Disk disk;
    std::string word;
    for (int i = 0; i < round % 12; ++i) word += parts[rng.below(parts.size())];
    CAPTURE(word);
    disk.remembered.add_word(word, "/srv/web", disk.reader);
    Words words{word};
    disk.remembered.pin(words, disk.reader);
    CHECK(words[0] == word);
    const std::string resolved = disk.reader.resolve("/" + word);
    if (word.find("loop") == std::string::npos) CHECK(disk.reader.resolve(resolved) == resolved);
  }
}

}  // namespace shoal::task::release_links_test
